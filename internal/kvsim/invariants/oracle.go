package invariants

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"sort"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// writeRecord is the oracle's record of a write. It is created when the write is assigned its dot (replica id and
// sequence number).
type writeRecord struct {
	operation    int32 // plan index of the operation that requested it
	key          string
	slot         shard.Slot // slot of the key
	order        writeOrder
	context      causal.Context // as stored; zero if it was overwritten in the same step and never visible
	at           core.Position  // disk position of the step that created it
	made         netsim.Time    // creation time
	told         bool           // revealed to a client
	destroyed    bool           // faults or removals destroyed every durable copy
	wasDestroyed bool           // like destroyed, but stays set if a message in flight brings the write back
	collected    bool           // its tombstone was collected, so no server of its slot has an older version
}

// writeOrder is the position of a write among the writes of its key, in the order that core uses for versions.
type writeOrder struct {
	clock hlc.Time
	dot   causal.Dot
}

func orderOf(v *store.Version) writeOrder { return writeOrder{v.Clock(), v.Dot} }

func (o writeOrder) compare(p writeOrder) int {
	return cmp.Or(
		cmp.Compare(o.clock, p.clock),
		cmp.Compare(o.dot.Replica, p.dot.Replica),
		cmp.Compare(o.dot.Seq, p.dot.Seq),
	)
}

// oracle holds global knowledge that no node has: every write ever made, and everything that was revealed to a peer
// or client.
type oracle struct {
	writes    [][]writeRecord        // by replica id, sorted by sequence number
	byKey     [][]causal.Dot         // by key index
	collected [][]causal.Dot         // by key index: deletions whose tombstones some node collected
	revived   map[string]netsim.Time // when an import first restored a deleted key; see resurrectsKey
	dotOf     []causal.Dot           // by plan index: the resulting write, or zero

	// lastHeartbeat caches each server's last delivered heartbeat. The same heartbeat goes to all peers, and need
	// only be processed once. The cache is cleared whenever the oracle forgets something or adds incarnations or
	// replicas.
	lastHeartbeat []wire.Message

	clock        int64                // latest time that any server has used or read from its clock, in milliseconds
	lives        []view.IncarnationID // by server: the current incarnation
	lifeShown    []bool               // by server: a message from that incarnation was delivered
	incarnations []incarnationRecord  // all incarnations, in order of creation
	replicas     []replicaRecord      // by replica id: all that were ever assigned
	newest       *view.Configuration  // the newest that any server has adopted
	lowered      bool                 // the newest configuration lowered a dead replica's last sequence number
	founded      bool
	founder      int  // the server that bootstrapped first
	witnessed    bool // another node or a client knows of the bootstrap, so it must survive a crash
	cluster      token.ClusterID
	tokens       token.Codec
}

// incarnationRecord records on which server an incarnation ran.
type incarnationRecord struct {
	life   view.IncarnationID
	server int
}

// replicaRecord is the history of a replica id.
type replicaRecord struct {
	life   view.IncarnationID // zero for a shard log, or if not yet assigned
	log    *logHistory        // set for a shard log
	server int                // server of that incarnation
	shown  uint64             // highest sequence number that was revealed
	fixed  bool               // the replica is dead, and finals holds its last valid sequence numbers
	finals []view.FinalSeqInSlots
}

// isWritableBy reports whether an incarnation may write under the replica id.
func (of *replicaRecord) isWritableBy(life view.IncarnationID) bool {
	return of.life == life || of.log != nil && slices.Contains(of.log.voters, life)
}

func (g *oracle) reset(servers, keys, operations int) {
	g.writes, g.byKey, g.collected = resetLists(g.writes, servers+1), resetLists(g.byKey, keys), resetLists(g.collected, keys)
	g.revived = nil
	g.lifeShown, g.lastHeartbeat = resize(g.lifeShown, servers), resize(g.lastHeartbeat, servers)
	for i := range servers {
		g.forgetRevealedState(i)
	}
	g.dotOf = resize(g.dotOf, operations)
	clear(g.dotOf)
	g.lives = resize(g.lives, servers)
	clear(g.lives)
	g.incarnations, g.replicas, g.newest = g.incarnations[:0], g.replicas[:0], nil
	g.clock, g.lowered = 0, false
	g.founded, g.founder, g.witnessed, g.cluster, g.tokens = false, 0, false, 0, token.Codec{}
}

// forgetRevealedState forgets what a server has revealed, when it starts a new incarnation.
func (g *oracle) forgetRevealedState(server int) {
	g.lifeShown[server] = false
	clear(g.lastHeartbeat)
}

// resize returns s with length n, reusing its elements and memory.
func resize[T any](s []T, n int) []T {
	return slices.Grow(s[:0], n)[:n]
}

// resetLists returns n empty lists, reusing the memory of lists.
func resetLists[T any](lists [][]T, n int) [][]T {
	lists = resize(lists, n)
	for i := range lists {
		lists[i] = lists[i][:0]
	}
	return lists
}

// allWrites yields every write that was made.
func (g *oracle) allWrites(yield func(causal.Dot, *writeRecord) bool) {
	for id := range g.writes {
		for dot, w := range g.writesOf(causal.ReplicaID(id), 0) {
			if !yield(dot, w) {
				return
			}
		}
	}
}

// writesOf yields the writes of a replica id whose sequence numbers are greater than after, in order.
func (g *oracle) writesOf(id causal.ReplicaID, after uint64) iter.Seq2[causal.Dot, *writeRecord] {
	return func(yield func(causal.Dot, *writeRecord) bool) {
		if int(id) >= len(g.writes) {
			return
		}
		for w := range pointersTo(g.writes[id][g.countWritesUpTo(id, after):]) {
			if !yield(w.order.dot, w) {
				return
			}
		}
	}
}

// countWritesUpTo returns the number of writes of a replica id up to seq. Only a shard log skips sequence numbers.
func (g *oracle) countWritesUpTo(id causal.ReplicaID, seq uint64) int {
	if int(id) >= len(g.writes) {
		return 0
	}
	all := g.writes[id]
	if g.log(id) == nil {
		return int(min(seq, uint64(len(all))))
	}
	return sort.Search(len(all), func(i int) bool { return all[i].order.dot.Seq > seq })
}

// addIncarnation records the current incarnation of a server.
func (g *oracle) addIncarnation(incarnation view.IncarnationID, server int) {
	g.lives[server] = incarnation
	clear(g.lastHeartbeat)
	if g.serverOf(incarnation) < 0 {
		g.incarnations = append(g.incarnations, incarnationRecord{life: incarnation, server: server})
	}
}

// serverOf returns the server of a current or past incarnation, or -1.
func (g *oracle) serverOf(incarnation view.IncarnationID) int {
	for i := range g.incarnations {
		if g.incarnations[i].life == incarnation {
			return g.incarnations[i].server
		}
	}
	return -1
}

// observeBootstrap reports whether c is the bootstrap of a new cluster, and if so resets the oracle's state for it.
func (g *oracle) observeBootstrap(server int, c *view.Configuration) bool {
	if g.founded && (server != g.founder || g.witnessed || c.Cluster == g.cluster) {
		return false
	}
	g.founder, g.founded, g.witnessed, g.cluster, g.tokens = server, true, false, c.Cluster, c.Tokens
	for id := range g.writes { // replica ids restart, since no node knows the old cluster
		g.dropWritesAfter(causal.ReplicaID(id), 0)
	}
	g.replicas, g.newest = g.replicas[:0], nil
	return true
}

// recordAdoptedConfig records that a server has adopted a configuration.
func (g *oracle) recordAdoptedConfig(server int, c *view.Configuration) {
	clear(g.lastHeartbeat)
	g.witnessed = g.witnessed || server != g.founder
	if c.Cluster != g.cluster || g.newest != nil && c.Index <= g.newest.Index {
		return
	}
	g.newest = c
	for a := range c.Writers {
		for int(a.Replica) >= len(g.replicas) {
			g.replicas = append(g.replicas, replicaRecord{})
		}
		if g.replica(a.Replica) != nil {
			continue
		}
		g.replicas[a.Replica] = replicaRecord{life: a.Life, server: g.serverOf(a.Life)}
		if l := c.Log(a.Replica); l != nil {
			g.replicas[a.Replica].log = &logHistory{id: l.Replica, voters: l.Voters}
		}
	}
}

// newestConfigIndex returns the index of the newest configuration, or zero if there is none.
func (g *oracle) newestConfigIndex() uint64 {
	if g.newest == nil {
		return 0
	}
	return g.newest.Index
}

// replica returns the history of a replica id, or nil if it was never assigned.
func (g *oracle) replica(id causal.ReplicaID) *replicaRecord {
	if int(id) >= len(g.replicas) || g.replicas[id].life == 0 && g.replicas[id].log == nil {
		return nil
	}
	return &g.replicas[id]
}

// lastSeqOf returns the sequence number of the last write of a replica id, or zero if it has none.
func (g *oracle) lastSeqOf(id causal.ReplicaID) uint64 {
	if int(id) >= len(g.writes) || len(g.writes[id]) == 0 {
		return 0
	}
	return g.writes[id][len(g.writes[id])-1].order.dot.Seq
}

// lookupWrite returns the write with the given dot, or nil if there is none.
func (g *oracle) lookupWrite(dot causal.Dot) *writeRecord {
	if n := g.countWritesUpTo(dot.Replica, dot.Seq); n > 0 && g.writes[dot.Replica][n-1].order.dot == dot {
		return &g.writes[dot.Replica][n-1]
	}
	return nil
}

// checkNextDot returns an error unless dot is the next in its replica's sequence, or an unused one of a shard log.
func (g *oracle) checkNextDot(dot causal.Dot) error {
	switch made, l := g.lastSeqOf(dot.Replica), g.log(dot.Replica); {
	case dot.Replica == 0 || dot.Seq == 0:
		return fmt.Errorf("a write has the invalid dot %s", dot)
	case l != nil && g.lookupWrite(dot) == nil && l.lookupProposal(dot.Seq) == nil: // a deposed leader may propose lower ones
	case l != nil || dot.Seq <= made:
		return fmt.Errorf("two writes have the dot %s", dot)
	case dot.Seq != made+1:
		return fmt.Errorf("a write has the dot %s, but only %s came before it", dot, words.Counted(int(made), "write"))
	}
	return nil
}

// addWrite records a write whose dot has passed checkNextDot.
func (g *oracle) addWrite(dot causal.Dot, w writeRecord, key int) {
	for int(dot.Replica) >= len(g.writes) {
		g.writes = append(g.writes, nil)
	}
	w.order.dot = dot
	g.writes[dot.Replica], g.byKey[key] = append(g.writes[dot.Replica], w), append(g.byKey[key], dot)
}

// dropWritesAfter drops the writes of a replica after seq, which a crash lost before they were revealed.
func (g *oracle) dropWritesAfter(replica causal.ReplicaID, seq uint64) {
	if g.lastSeqOf(replica) <= seq {
		return
	}
	stream, kept := g.writes[replica], g.countWritesUpTo(replica, seq)
	for _, w := range stream[kept:] {
		if g.dotOf[w.operation].Replica == replica && g.dotOf[w.operation].Seq > seq {
			g.dotOf[w.operation] = causal.Dot{}
		}
	}
	clear(stream[kept:])
	g.writes[replica] = stream[:kept]
	gone := func(dot causal.Dot) bool { return dot.Replica == replica && dot.Seq > seq }
	for key := range g.byKey {
		g.byKey[key], g.collected[key] = slices.DeleteFunc(g.byKey[key], gone), slices.DeleteFunc(g.collected[key], gone)
	}
}

// latestCoveredWrite returns the latest write of a key that a vector covers and that is not lost, or nil.
func (g *oracle) latestCoveredWrite(key int, covered causal.Vector) *writeRecord {
	var best *writeRecord
	for _, dot := range g.byKey[key] {
		if !covered.Covers(dot) || g.isWriteLost(dot) {
			continue
		}
		w := g.lookupWrite(dot)
		if w != nil && g.revived[w.key] == 0 && (best == nil || best.order.compare(w.order) < 0) {
			best = w
		}
	}
	return best
}
