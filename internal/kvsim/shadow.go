package kvsim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// write is what the harness knows of a dot from the moment it was minted.
type write struct {
	operation int32 // index of the operation that asked for it
	key       string
	slot      shard.Slot // of the key
	order     order
	context   causal.Context // as stored; zero if it was overwritten in its own step, unseen
	version   *store.Version // of a key that is not plain, see made.go
	at        core.Position  // of the step that made it, on the disk of its node
	server    int            // index of its node
	made      netsim.Time    // when its node made it
	told      bool           // to a client
	destroyed bool           // every durable copy was, by intention
	collected bool           // somebody dropped its tombstone: all who serve its slot have nothing left that it beats
}

// order places a write among the writes of its key, as core's versions are ordered.
type order struct {
	clock hlc.Time
	dot   causal.Dot
}

func orderOf(v *store.Version) order { return order{v.Clock(), v.Dot} }

func (o order) compare(p order) int {
	return cmp.Or(
		cmp.Compare(o.clock, p.clock),
		cmp.Compare(o.dot.Replica, p.dot.Replica),
		cmp.Compare(o.dot.Seq, p.dot.Seq),
	)
}

// oracle is knowledge that no node has: all writes ever minted, and what was shown to anyone.
type oracle struct {
	writes    [][]write      // by replica id, then by sequence number - 1
	byKey     [][]causal.Dot // by index of the key
	others    map[string]int // the indexes of the keys that are not plain
	collected [][]causal.Dot // likewise: deletions whose tombstones somebody dropped
	shown     []causal.Coverage
	// shown[server] is what the present life of the server claimed in messages that somebody
	// received: a crash must not take it back.
	left    []droppedSlots // by server: slots that it was not in charge of all the time
	answers [][]causal.Dot // by server: versions of its own that its present life answered with
	expired [][]causal.Dot // by server: versions that its present life has called expired
	dotOf   []causal.Dot   // by operation: the write it became, zero for none

	// lastHeartbeat is, by server, its heartbeat that arrived last. That goes to all, and says nothing new the
	// second time. What lowers the knowledge of the shadow, or adds lives or replicas, clears this.
	lastHeartbeat []wire.Message

	clock          int64               // the latest time that a server has gone by, or its clock has shown, in milliseconds
	lives          []view.LifeID       // by server: the present one
	lifeShown      []bool              // by server: somebody received a message of that life
	incarnations   []incarnation       // of all lives, in the order in which they began
	replicas       []replica           // by replica id: every one that ever was assigned
	newest         *view.Configuration // of all that any server has put in force
	grantedEntries []grantedEntry      // in the order in which they were seen
	reshards       []reshardSeen       // changes of the last reshard, likewise
	lowered        bool                // the newest one takes back what was said of the writes of a dead replica
	founded        bool
	founder        int  // the server that was formed first
	witnessed      bool // somebody else knows of the founding: a crash must not take it back
	cluster        token.ClusterID
	tokens         token.Codec
}

// droppedSlots says until when what a server says of some slots means nothing for later.
type droppedSlots struct {
	slots shard.Set
	epoch uint64
}

// incarnation says where a life began.
type incarnation struct {
	life   view.LifeID
	server int
	joined span // where the log made it a member; the zero value: nowhere, or the store was founded with it
	unseen bool // and ended it before anybody saw that, if it did at all
}

// replica is the history of a replica id.
type replica struct {
	life   view.LifeID // zero: not assigned yet
	server int         // of that life
	shown  uint64      // the last of its writes that somebody saw a sign of
	fixed  bool        // it is dead, and finals say which of its writes count
	finals []view.Extent
}

func (g *oracle) reset(servers, keys, operations int) {
	g.writes, g.byKey, g.collected = emptied(g.writes, servers+1), emptied(g.byKey, keys), emptied(g.collected, keys)
	g.shown, g.others = resize(g.shown, servers), nil
	g.answers, g.expired, g.left = resize(g.answers, servers), resize(g.expired, servers), resize(g.left, servers)
	g.lifeShown, g.lastHeartbeat = resize(g.lifeShown, servers), resize(g.lastHeartbeat, servers)
	for i := range g.shown {
		g.resetShown(i)
	}
	g.dotOf = resize(g.dotOf, operations)
	clear(g.dotOf)
	g.lives = resize(g.lives, servers)
	clear(g.lives)
	g.incarnations, g.replicas, g.newest = g.incarnations[:0], g.replicas[:0], nil
	g.clock, g.grantedEntries, g.reshards, g.lowered = 0, g.grantedEntries[:0], g.reshards[:0], false
	g.founded, g.founder, g.witnessed, g.cluster, g.tokens = false, 0, false, 0, token.Codec{}
}

// resetShown forgets what a server has shown: it begins a new life.
func (g *oracle) resetShown(server int) {
	g.shown[server], g.answers[server], g.lifeShown[server] = g.shown[server][:0], g.answers[server][:0], false
	g.expired[server], g.left[server] = g.expired[server][:0], droppedSlots{}
	clear(g.lastHeartbeat)
}

// resize returns s with length n, old elements and their memory kept.
func resize[T any](s []T, n int) []T {
	return slices.Grow(s[:0], n)[:n]
}

// emptied returns n empty lists in the memory of old ones.
func emptied[T any](lists [][]T, n int) [][]T {
	lists = resize(lists, n)
	for i := range lists {
		lists[i] = lists[i][:0]
	}
	return lists
}

// all yields every write that was made.
func (g *oracle) all(yield func(causal.Dot, *write) bool) {
	for id := range g.writes {
		for i := range g.writes[id] {
			if !yield(causal.Dot{Replica: causal.ReplicaID(id), Seq: uint64(i + 1)}, &g.writes[id][i]) {
				return
			}
		}
	}
}

// addIncarnation notes that a server lives a life.
func (g *oracle) addIncarnation(life view.LifeID, server int) {
	g.lives[server] = life
	clear(g.lastHeartbeat)
	if g.serverOf(life) < 0 {
		g.incarnations = append(g.incarnations, incarnation{life: life, server: server})
	}
}

// serverOf is the server that lives or lived a life, -1 if there is none.
func (g *oracle) serverOf(life view.LifeID) int {
	for i := range g.incarnations {
		if g.incarnations[i].life == life {
			return g.incarnations[i].server
		}
	}
	return -1
}

// noteBootstrap begins anew if a server forms a store, and tells whether it does.
func (g *oracle) noteBootstrap(server int, c *view.Configuration) bool {
	if g.founded && (server != g.founder || g.witnessed || c.Cluster == g.cluster) {
		return false
	}
	g.founder, g.founded, g.witnessed, g.cluster, g.tokens = server, true, false, c.Cluster, c.Tokens
	for id := range g.writes { // of a store that no node knows any more: its ids begin anew
		g.forget(causal.ReplicaID(id), 0)
	}
	g.replicas, g.newest, g.grantedEntries, g.reshards = g.replicas[:0], nil, g.grantedEntries[:0], g.reshards[:0]
	for i := range g.incarnations {
		g.incarnations[i].joined, g.incarnations[i].unseen = span{}, false
	}
	return true
}

// adopted notes what a configuration says that a server has put in force.
func (g *oracle) adopted(server int, c *view.Configuration) {
	clear(g.lastHeartbeat)
	g.witnessed = g.witnessed || server != g.founder
	if c.Cluster != g.cluster || g.newest != nil && c.Index <= g.newest.Index {
		return
	}
	g.newest = c
	for a := range each(c.Assignments) {
		for int(a.Replica) >= len(g.replicas) {
			g.replicas = append(g.replicas, replica{})
		}
		if of := &g.replicas[a.Replica]; of.life == 0 {
			*of = replica{life: a.Life, server: g.serverOf(a.Life)}
		}
	}
}

// replica returns the history of a replica id, nil if nobody was ever assigned it.
func (g *oracle) replica(id causal.ReplicaID) *replica {
	if int(id) >= len(g.replicas) || g.replicas[id].life == 0 {
		return nil
	}
	return &g.replicas[id]
}

// made is the number of writes that were made under a replica id.
func (g *oracle) made(id causal.ReplicaID) uint64 {
	if int(id) >= len(g.writes) {
		return 0
	}
	return uint64(len(g.writes[id]))
}

// lookup returns the write that a dot names, nil if nobody minted it.
func (g *oracle) lookup(dot causal.Dot) *write {
	if int(dot.Replica) >= len(g.writes) || dot.Seq == 0 || dot.Seq > uint64(len(g.writes[dot.Replica])) {
		return nil
	}
	return &g.writes[dot.Replica][dot.Seq-1]
}

// checkNextDot tells why a dot cannot be that of the next write.
func (g *oracle) checkNextDot(dot causal.Dot) error {
	switch made := g.made(dot.Replica); {
	case dot.Replica == 0 || dot.Seq == 0:
		return fmt.Errorf("a write is named %s, which is no name", dot)
	case dot.Seq <= made:
		return fmt.Errorf("the name %s is given to two writes", dot)
	case dot.Seq != made+1:
		return fmt.Errorf("a write is named %s, but only %s came before it", dot, words.Counted(int(made), "write"))
	}
	return nil
}

// addWrite notes a write whose dot is admitted.
func (g *oracle) addWrite(dot causal.Dot, w write, key int) {
	for int(dot.Replica) >= len(g.writes) {
		g.writes = append(g.writes, nil)
	}
	g.writes[dot.Replica], g.byKey[key] = append(g.writes[dot.Replica], w), append(g.byKey[key], dot)
}

// forget drops the writes of a replica beyond seq: a crash took them before anybody saw them.
func (g *oracle) forget(replica causal.ReplicaID, seq uint64) {
	if int(replica) >= len(g.writes) || uint64(len(g.writes[replica])) <= seq {
		return
	}
	stream := g.writes[replica]
	for _, w := range stream[seq:] {
		if g.dotOf[w.operation].Replica == replica && g.dotOf[w.operation].Seq > seq {
			g.dotOf[w.operation] = causal.Dot{}
		}
	}
	clear(stream[seq:])
	g.writes[replica] = stream[:seq]
	gone := func(dot causal.Dot) bool { return dot.Replica == replica && dot.Seq > seq }
	for key := range g.byKey {
		g.byKey[key], g.collected[key] = slices.DeleteFunc(g.byKey[key], gone), slices.DeleteFunc(g.collected[key], gone)
	}
}

// latest is the last of the writes of a key that a vector covers; nil if it covers none.
func (g *oracle) latest(key int, covered causal.Vector) *write {
	var best *write
	for _, dot := range g.byKey[key] {
		if !covered.Covers(dot) || g.lost(dot) {
			continue
		}
		w := g.lookup(dot)
		if w != nil && (best == nil || best.order.compare(w.order) < 0) {
			best = w
		}
	}
	return best
}

// see notes what a server showed to somebody at an epoch: all that a coverage of its own covers.
func (g *oracle) see(server int, epoch uint64, claim causal.Coverage) {
	if left := &g.left[server]; epoch < left.epoch {
		slots := claim.Slots()
		slots = slots.Minus(&left.slots)
		claim = claim.Within(&slots)
	}
	if !g.shown[server].Equal(claim) { // it mostly is
		g.shown[server] = g.shown[server].Join(claim)
	}
}

// seeContext notes that somebody saw names of writes: each was durable where it was made before.
func (g *oracle) seeContext(dots causal.Vector) {
	for _, dot := range dots {
		g.seeDot(dot)
	}
}

func (g *oracle) seeDot(dot causal.Dot) {
	if of := g.replica(dot.Replica); of != nil {
		of.shown = max(of.shown, dot.Seq)
	}
}

// seePacked is seeContext for the context of a version.
func (g *oracle) seePacked(context causal.Packed) {
	for dot := range context.Dots {
		g.seeDot(dot)
	}
}

// observeMessage notes what a message that arrived says about its sender. One that an earlier life sent says
// nothing about the present one.
func (g *oracle) observeMessage(from int, m *wire.Message) {
	if beat, ok := m.Body.(*wire.Heartbeat); ok {
		last := &g.lastHeartbeat[from]
		if same, _ := last.Body.(*wire.Heartbeat); same == beat && last.From == m.From && last.Epoch == m.Epoch && last.Cluster == m.Cluster {
			return
		}
		*last = *m
	}
	present := g.lives[from] == m.From
	g.lifeShown[from] = g.lifeShown[from] || present
	g.witnessed = g.witnessed || m.Cluster != 0
	claims := func(have causal.Coverage, own bool) {
		if present && own {
			g.see(from, m.Epoch, have)
		}
		for i := range have {
			g.seeContext(have[i].Vector)
		}
	}
	switch b := m.Body.(type) {
	case *wire.Heartbeat:
		claims(b.Have, true)
	case *wire.Holdings:
		claims(b.Have, true)
		g.seeContext(b.Watermark.Vector)
	case *wire.Mandate:
		claims(b.Have, b.Answer)
	case *wire.Batch:
		g.seeDot(causal.Dot{Replica: b.Replica, Seq: b.To})
		for i := range b.Writes {
			g.seePacked(b.Writes[i].Context)
		}
	case *wire.Pull:
		g.seeContext(b.Have)
	case *wire.State:
		claims(b.To, true)
		for i := range b.Versions {
			g.seePacked(b.Versions[i].Context)
		}
	case *wire.Forward:
		g.seeContext(b.Context.Vector)
	case *wire.Reply:
		g.seePacked(b.Context)
	}
}
