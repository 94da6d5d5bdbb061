package harness

import (
	"bytes"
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

// Write is the harness's record of a write. It is created when the write is assigned its dot (replica id and
// sequence number).
type Write struct {
	Call          *Call   // the PUT or DELETE that it executes, or nil
	Imported      *Import // the import that it executes, or nil
	Key           string
	Value         string
	Deleted       bool
	TTL           uint32
	notes         []byte     // see store.Version
	Confirmations int        // the number of replicas that its response has promised
	Slot          shard.Slot // slot of the key
	Order         WriteOrder
	Context       causal.Context // as stored; zero if it was overwritten in the same step and never visible
	At            core.Position  // disk position of the step that created it
	Made          netsim.Time    // creation time
	collectedAt   netsim.Time    // when a server last collected its tombstone
	outlives      []causal.Dot   // for an import: the deletions of its key from earlier epochs that were already collected
	Told          bool           // revealed to a client
	destroyed     bool           // faults or removals destroyed every durable copy
	WasDestroyed  bool           // like destroyed, but stays set if a message in flight brings the write back
	Collected     bool           // its tombstone was collected, so no server of its slot has an older version
}

// Supersedes reports whether w is other, or wins against it. A tombstone that some owner has collected loses against
// imports of later epochs, whatever their timestamps (§18, rule 7).
func (w *Write) Supersedes(other *Write) bool {
	return other.Order.Compare(w.Order) <= 0 && !slices.Contains(other.outlives, w.Order.Dot)
}

// version returns the write as a version.
func (w *Write) version() *store.Version {
	context := w.Context
	context.Clock = w.Order.Clock
	return &store.Version{Key: w.Key, Dot: w.Order.Dot, Context: causal.Pack(context), Value: []byte(w.Value), Deleted: w.Deleted, TTL: w.TTL, Notes: w.notes}
}

// isReflectedIn reports whether v, a version of the write's key, is the write itself, or has replaced or merged it.
func (w *Write) isReflectedIn(v *store.Version) bool {
	if len(w.notes)+len(v.Notes) == 0 {
		return OrderOf(v).Compare(w.Order) >= 0
	}
	if v.Context.Unpack().Vector.Covers(w.Order.Dot) {
		return true
	}
	merged := store.MergeVersions(v, w.version())
	return merged.Dot == v.Dot && merged.Deleted == v.Deleted && bytes.Equal(merged.Value, v.Value)
}

// Expires returns the expiry time of the write, or zero if it never expires.
func (w *Write) Expires() hlc.Time {
	if w.notes != nil {
		return w.version().Expires()
	}
	if w.TTL == 0 {
		return 0
	}
	return w.Order.Clock + hlc.At(int64(w.TTL)*1000)
}

// WriteOrder is the position of a write among the writes of its key, in the order that core uses for versions.
type WriteOrder struct {
	Clock hlc.Time
	Dot   causal.Dot
}

// OrderOf returns the position of a version.
func OrderOf(v *store.Version) WriteOrder { return WriteOrder{v.Clock(), v.Dot} }

// Compare returns -1, 0 or +1 if o comes before p, equals it or comes after it.
func (o WriteOrder) Compare(p WriteOrder) int {
	return cmp.Or(
		cmp.Compare(o.Clock, p.Clock),
		cmp.Compare(o.Dot.Replica, p.Dot.Replica),
		cmp.Compare(o.Dot.Seq, p.Dot.Seq),
	)
}

// Knowledge holds global knowledge that no node has: every write ever made, and everything that was revealed to a peer
// or client.
type Knowledge struct {
	Writes    [][]Write      // by replica id, sorted by sequence number
	ByKey     [][]causal.Dot // by key index
	Collected [][]causal.Dot // by key index: deletions whose tombstones some node collected
	// Replied holds the writes about which an owner has replied to a forwarded request, and which it therefore has on
	// disk.
	Replied map[causal.Dot]bool
	// Posted holds the keys that a POST or a strong read has named. A plain request for one of them may wait for a
	// command or a lock, or go through the shard log.
	Posted map[string]bool
	// Conditional holds the keys of conditional PUTs and DELETEs. A plain write of one of them may go through the shard log.
	Conditional map[string]bool

	Revived map[string]netsim.Time // when an import first restored a deleted key; see resurrectsKey

	// lastHeartbeat caches each server's last delivered heartbeat. The same heartbeat goes to all peers, and need
	// only be processed once. The cache is cleared whenever the harness forgets something or adds incarnations or
	// replicas.
	lastHeartbeat []wire.Message

	Clock        int64                // latest time that any server has used or read from its clock, in milliseconds
	lives        []view.IncarnationID // by server: the current incarnation
	lifeShown    []bool               // by server: a message from that incarnation was delivered
	incarnations []incarnationRecord  // all incarnations, in order of creation
	Replicas     []ReplicaRecord      // by replica id: all that were ever assigned
	Newest       *view.Configuration  // the newest that any server has adopted
	lowered      bool                 // the newest configuration lowered a dead replica's last sequence number
	Founded      bool
	founder      int  // the server that bootstrapped first
	Witnessed    bool // another node or a client knows of the bootstrap, so it must survive a crash
	Cluster      token.ClusterID
	Tokens       token.Codec
}

// incarnationRecord records on which server an incarnation ran.
type incarnationRecord struct {
	life   view.IncarnationID
	server int
}

// ReplicaRecord is the history of a replica id.
type ReplicaRecord struct {
	Life   view.IncarnationID // zero for a shard log, or if not yet assigned
	Log    *LogHistory        // set for a shard log
	Server int                // server of that incarnation
	shown  uint64             // highest sequence number that was revealed
	Fixed  bool               // the replica is dead, and finals holds its last valid sequence numbers
	Finals []view.FinalSeqInSlots
}

// isWritableBy reports whether an incarnation may write under the replica id.
func (of *ReplicaRecord) isWritableBy(life view.IncarnationID) bool {
	return of.Life == life || of.Log != nil && slices.Contains(of.Log.voters, life)
}

func (g *Knowledge) reset(servers, keys int) {
	g.Writes = resetLists(g.Writes, servers+1)
	g.ByKey = resetLists(g.ByKey, keys)
	g.Collected = resetLists(g.Collected, keys)
	g.Revived = nil
	g.Posted = nil
	g.Conditional = nil
	g.Replied = nil
	g.lifeShown = Resize(g.lifeShown, servers)
	g.lastHeartbeat = Resize(g.lastHeartbeat, servers)
	for i := range servers {
		g.forgetRevealedState(i)
	}
	g.lives = Resize(g.lives, servers)
	clear(g.lives)
	g.incarnations = g.incarnations[:0]
	g.Replicas = g.Replicas[:0]
	g.Newest = nil
	g.Clock = 0
	g.lowered = false
	g.Founded = false
	g.founder = 0
	g.Witnessed = false
	g.Cluster = 0
	g.Tokens = token.Codec{}
}

// forgetRevealedState forgets what a server has revealed, when it starts a new incarnation.
func (g *Knowledge) forgetRevealedState(server int) {
	g.lifeShown[server] = false
	clear(g.lastHeartbeat)
}

// Resize returns s with length n, reusing its elements and memory.
func Resize[T any](s []T, n int) []T {
	return slices.Grow(s[:0], n)[:n]
}

// resetLists returns n empty lists, reusing the memory of lists.
func resetLists[T any](lists [][]T, n int) [][]T {
	lists = Resize(lists, n)
	for i := range lists {
		lists[i] = lists[i][:0]
	}
	return lists
}

// AllWrites yields every write that was made.
func (g *Knowledge) AllWrites(yield func(causal.Dot, *Write) bool) {
	for id := range g.Writes {
		for dot, w := range g.WritesOf(causal.ReplicaID(id), 0) {
			if !yield(dot, w) {
				return
			}
		}
	}
}

// WritesAndProposals yields every write that was made, or that the leader of a shard log has proposed.
func (g *Knowledge) WritesAndProposals(yield func(*Write) bool) {
	for _, w := range g.AllWrites {
		if !yield(w) {
			return
		}
	}
	for _, of := range g.Replicas {
		for i := 0; of.Log != nil && i < len(of.Log.proposed); i++ {
			if !yield(&of.Log.proposed[i]) {
				return
			}
		}
	}
}

// WritesOf yields the writes of a replica id whose sequence numbers are greater than after, in order.
func (g *Knowledge) WritesOf(id causal.ReplicaID, after uint64) iter.Seq2[causal.Dot, *Write] {
	return func(yield func(causal.Dot, *Write) bool) {
		if int(id) >= len(g.Writes) {
			return
		}
		for w := range PointersTo(g.Writes[id][g.countWritesUpTo(id, after):]) {
			if !yield(w.Order.Dot, w) {
				return
			}
		}
	}
}

// countWritesUpTo returns the number of writes of a replica id up to seq. Only a shard log skips sequence numbers.
func (g *Knowledge) countWritesUpTo(id causal.ReplicaID, seq uint64) int {
	if int(id) >= len(g.Writes) {
		return 0
	}
	all := g.Writes[id]
	if g.Log(id) == nil {
		return int(min(seq, uint64(len(all))))
	}
	return sort.Search(len(all), func(i int) bool { return all[i].Order.Dot.Seq > seq })
}

// addIncarnation records the current incarnation of a server.
func (g *Knowledge) addIncarnation(incarnation view.IncarnationID, server int) {
	g.lives[server] = incarnation
	clear(g.lastHeartbeat)
	if g.ServerOf(incarnation) < 0 {
		g.incarnations = append(g.incarnations, incarnationRecord{life: incarnation, server: server})
	}
}

// ServerOf returns the server of a current or past incarnation, or -1.
func (g *Knowledge) ServerOf(incarnation view.IncarnationID) int {
	for i := range g.incarnations {
		if g.incarnations[i].life == incarnation {
			return g.incarnations[i].server
		}
	}
	return -1
}

// observeBootstrap reports whether c is the bootstrap of a new cluster, and if so resets the harness's state for it.
func (g *Knowledge) observeBootstrap(server int, c *view.Configuration) bool {
	if server != g.founder && c.Cluster == g.Cluster {
		g.Founded = true // a delayed message can revive a cluster that all nodes had forgotten
	}
	if g.Founded && (server != g.founder || g.Witnessed || c.Cluster == g.Cluster) {
		return false
	}
	g.founder, g.Founded, g.Witnessed, g.Cluster, g.Tokens = server, true, false, c.Cluster, c.Tokens
	for id := range g.Writes { // replica ids restart, since no node knows the old cluster
		g.dropWritesAfter(causal.ReplicaID(id), 0)
	}
	g.Replicas, g.Newest = g.Replicas[:0], nil
	return true
}

// recordAdoptedConfig records that a server has adopted a configuration.
func (g *Knowledge) recordAdoptedConfig(server int, c *view.Configuration) {
	clear(g.lastHeartbeat)
	g.Witnessed = g.Witnessed || server != g.founder
	if c.Cluster != g.Cluster || g.Newest != nil && c.Index <= g.Newest.Index {
		return
	}
	g.Newest = c
	for a := range c.Writers {
		for int(a.Replica) >= len(g.Replicas) {
			g.Replicas = append(g.Replicas, ReplicaRecord{})
		}
		if g.Replica(a.Replica) != nil {
			continue
		}
		g.Replicas[a.Replica] = ReplicaRecord{Life: a.Life, Server: g.ServerOf(a.Life)}
		if l := c.Log(a.Replica); l != nil {
			g.Replicas[a.Replica].Log = &LogHistory{id: l.Replica, voters: l.Voters}
		}
	}
}

// newestConfigIndex returns the index of the newest configuration, or zero if there is none.
func (g *Knowledge) newestConfigIndex() uint64 {
	if g.Newest == nil {
		return 0
	}
	return g.Newest.Index
}

// Replica returns the history of a replica id, or nil if it was never assigned.
func (g *Knowledge) Replica(id causal.ReplicaID) *ReplicaRecord {
	if int(id) >= len(g.Replicas) || g.Replicas[id].Life == 0 && g.Replicas[id].Log == nil {
		return nil
	}
	return &g.Replicas[id]
}

// LastSeqOf returns the sequence number of the last write of a replica id, or zero if it has none.
func (g *Knowledge) LastSeqOf(id causal.ReplicaID) uint64 {
	if int(id) >= len(g.Writes) || len(g.Writes[id]) == 0 {
		return 0
	}
	return g.Writes[id][len(g.Writes[id])-1].Order.Dot.Seq
}

// LookupWrite returns the write with the given dot, or nil if there is none.
func (g *Knowledge) LookupWrite(dot causal.Dot) *Write {
	if n := g.countWritesUpTo(dot.Replica, dot.Seq); n > 0 && g.Writes[dot.Replica][n-1].Order.Dot == dot {
		return &g.Writes[dot.Replica][n-1]
	}
	return nil
}

// CheckNextDot returns an error unless dot is the next in its replica's sequence, or an unused one of a shard log.
func (g *Knowledge) CheckNextDot(dot causal.Dot) error {
	switch made, l := g.LastSeqOf(dot.Replica), g.Log(dot.Replica); {
	case dot.Replica == 0 || dot.Seq == 0:
		return fmt.Errorf("a write has the invalid dot %s", dot)
	case l != nil && g.LookupWrite(dot) == nil && l.lookupProposal(dot.Seq) == nil: // a deposed leader may propose lower ones
	case l != nil || dot.Seq <= made:
		return fmt.Errorf("two writes have the dot %s", dot)
	case dot.Seq != made+1:
		return fmt.Errorf("a write has the dot %s, but only %s came before it", dot, words.Counted(int(made), "write"))
	}
	return nil
}

// addWrite records a write whose dot has passed CheckNextDot. key is the result of Run.KeyIndex.
func (g *Knowledge) addWrite(dot causal.Dot, w Write, key int) {
	for int(dot.Replica) >= len(g.Writes) {
		g.Writes = append(g.Writes, nil)
	}
	w.Order.Dot = dot
	if g.Writes[dot.Replica] = append(g.Writes[dot.Replica], w); key >= 0 {
		g.ByKey[key] = append(g.ByKey[key], dot)
	}
}

// dropWritesAfter drops the writes of a replica after seq, which a crash has lost. They were never revealed, unless a
// disk has lied.
func (g *Knowledge) dropWritesAfter(replica causal.ReplicaID, seq uint64) {
	if g.LastSeqOf(replica) <= seq {
		return
	}
	stream, kept := g.Writes[replica], g.countWritesUpTo(replica, seq)
	for _, w := range stream[kept:] {
		if w.Call != nil && w.Call.Write.Replica == replica && w.Call.Write.Seq > seq {
			w.Call.Write = causal.Dot{}
		}
	}
	clear(stream[kept:])
	g.Writes[replica] = stream[:kept]
	gone := func(dot causal.Dot) bool { return dot.Replica == replica && dot.Seq > seq }
	for key := range g.ByKey {
		g.ByKey[key], g.Collected[key] = slices.DeleteFunc(g.ByKey[key], gone), slices.DeleteFunc(g.Collected[key], gone)
	}
}

// undoWritesAfter drops the writes of a replica after seq. Once a disk has lied, it keeps the revealed ones in
// Call.Undone, since the history may contain a read of them.
func (r *Run) undoWritesAfter(replica causal.ReplicaID, seq uint64) {
	if r.Impact.DiskLied {
		for _, w := range r.Known.WritesOf(replica, seq) {
			if w.Call != nil && w.Told && w.Call.Undone == (WriteOrder{}) {
				w.Call.Undone = w.Order
			}
		}
	}
	r.Known.dropWritesAfter(replica, seq)
}

// LatestCoveredWrite returns the latest write of a key that a vector covers and that is not lost, or nil.
func (g *Knowledge) LatestCoveredWrite(key int, covered causal.Vector) *Write {
	var best *Write
	for _, dot := range g.ByKey[key] {
		if !covered.Covers(dot) || g.IsWriteLost(dot) {
			continue
		}
		w := g.LookupWrite(dot)
		if w != nil && g.Revived[w.Key] == 0 && (best == nil || best.Order.Compare(w.Order) < 0) {
			best = w
		}
	}
	return best
}
