package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Which writes count no more, and which deletions are there without a tombstone.

// noteFinals notes what a configuration says of the writes of dead replicas.
func (g *oracle) noteFinals(c *view.Configuration) {
	for a := range each(c.Assignments) {
		if !a.Dead || !a.Fixed {
			continue
		}
		of := &g.replicas[a.Replica]
		if of.fixed && !slices.Equal(of.finals, a.Finals) {
			g.lowered = true
		}
		of.fixed, of.finals = true, a.Finals
	}
}

// noteRetiredDead notes what counts of the writes of dead replicas that have retired, for those where it was
// settled and acted on at once, so that no configuration says it: what the members held.
func (r *run) noteRetiredDead(before, now *view.Configuration) {
	for i := range before.Assignments {
		id := before.Assignments[i].Replica
		of := r.oracle.replica(id)
		if of.fixed || now.Assignment(id) != nil || !now.HasEnded(of.life) {
			continue
		}
		of.fixed, of.finals = true, []view.Extent{{Slots: shard.All(), Seq: r.oracle.made(id)}}
		for seq := uint64(1); seq <= r.oracle.made(id); seq++ {
			dot := causal.Dot{Replica: id, Seq: seq}
			w := r.oracle.lookup(dot)
			w.destroyed = w.destroyed || !slices.ContainsFunc(r.servers, func(s *server) bool {
				return s != nil && now.MemberOf(s.life) >= 0 && !s.wiped() && s.have.At(w.slot).Covers(dot)
			})
		}
	}
}

// lost tells whether a write counts no more: the store has found out that nobody who is left holds it, or
// the world has destroyed every copy.
func (g *oracle) lost(dot causal.Dot) bool {
	w := g.lookup(dot)
	return w != nil && (w.destroyed || g.givenUp(dot, w))
}

// givenUp tells whether the store has found out that nobody who is left holds a write.
func (g *oracle) givenUp(dot causal.Dot, w *write) bool {
	of := g.replica(dot.Replica)
	if of == nil || !of.fixed {
		return false
	}
	for i := range of.finals {
		if of.finals[i].Slots.Has(w.slot) {
			return dot.Seq > of.finals[i].Seq
		}
	}
	return true
}

// erased tells whether the history is judged without a write: it is lost, and was no deletion that has done its work. What such a
// one has removed stays away, whoever loses the memory of it later.
func (g *oracle) erased(dot causal.Dot) bool { return g.lost(dot) && !g.lookup(dot).collected }

// anyLost tells whether there are writes that count no more.
func (g *oracle) anyLost() bool {
	for dot := range g.all {
		if g.lost(dot) {
			return true
		}
	}
	return false
}

// noteDestroyed marks the writes of which no durable copy is left. It is called when a memory has been
// lost: by a fault, or because its node was deleted.
func (r *run) noteDestroyed() {
	if !r.bereaved() {
		return
	}
	for dot, w := range r.oracle.all {
		w.destroyed = w.destroyed || !slices.ContainsFunc(r.servers, func(s *server) bool { return r.survives(s, w, dot) })
	}
}

// survives tells whether a server surely holds a write, or what beats it, for as long as it lives.
func (r *run) survives(s *server, w *write, dot causal.Dot) bool {
	if s == nil || r.dead(s.index) || r.oracle.newest == nil || r.oracle.newest.HasEnded(s.life) || !r.keepsSlot(s, w.slot) {
		return false
	}
	if s.synced.At(w.slot).Covers(dot) {
		return true
	}
	if of := r.oracle.replica(dot.Replica); of != nil && of.life == s.life && r.world.Up(s.id()) && s.machine.Have().At(w.slot).Covers(dot) {
		return true // just made: if a crash takes it, nobody has seen it
	}
	c := s.syncedUnder
	if c == nil || dot.Replica >= c.NextReplica || c.Assignment(dot.Replica) != nil {
		return false
	}
	// It has retired: whoever is ready has it all. Of what is closed nobody can tell whether it ever was.
	for _, a := range c.AssignmentsOf(s.life) {
		if a.Slots.Has(w.slot) && (a.Stage == view.Serving || a.Stage == view.Prepared) {
			return true
		}
	}
	return false
}

// keepsSlot tells whether a server goes on holding a slot when it learns of the newest configuration. What has retired
// there it gives up, though it does not know yet: who serves the slot has said that it has all of it, and may have
// lost its memory since.
func (r *run) keepsSlot(s *server, slot shard.Slot) bool {
	return s.adopted != nil && slices.ContainsFunc(r.oracle.newest.AssignmentsOf(s.life), func(a *view.Assignment) bool {
		return a.Slots.Has(slot) && s.adopted.Assignment(a.Replica) != nil
	})
}

// droppedTombstone is the deletion that it stands for when a server has nothing for a key: the last one whose tombstone it has dropped,
// or has not got from somebody who had. It is nil if there is none.
func (r *run) droppedTombstone(s *server, key string) (last *write) {
	if r.scenario.Core.KeepTombstones {
		return nil
	}
	for _, dot := range r.oracle.collected[r.keyIndex(key)] {
		w := r.oracle.lookup(dot)
		if w != nil && (last == nil || last.order.compare(w.order) < 0) && hasApplied(s.machine, w, dot) {
			last = w
		}
	}
	return last
}

// hasApplied tells whether a machine holds a write, or what beats it, as far as it says itself.
func hasApplied(m *core.Machine, w *write, dot causal.Dot) bool {
	c := m.Configuration()
	if c == nil { // it does not belong to the store any more, and says nothing
		return true
	}
	return m.Have().At(w.slot).Covers(dot) || dot.Replica < c.NextReplica && c.Assignment(dot.Replica) == nil && holds(m, w.slot)
}

// hasAtLeast tells whether a server holds a write, or what beats it.
func (r *run) hasAtLeast(s *server, w *write) bool {
	if w.version != nil {
		return r.hasTxnVersion(s, w)
	}
	v := s.machine.Lookup(w.key)
	if v != nil && orderOf(v).compare(w.order) >= 0 {
		return true
	}
	gone := r.droppedTombstone(s, w.key)
	return gone != nil && gone.order.compare(w.order) >= 0 && (v == nil || r.revives(v.Dot, gone))
}

// revives tells whether a write is an import that was made after a deletion whose tombstone is dropped.
func (r *run) revives(dot causal.Dot, gone *write) bool {
	w := r.oracle.lookup(dot)
	return w != nil && r.isImport(w.operation) && w.made > gone.made && r.excused(backupRevives, 0)
}

// attachTombstone notes which deletion an answer stands for that says "nothing": what the server that ran the request would say, had it
// kept the tombstone.
func (s *server) attachTombstone(response *core.Response) {
	r := s.run
	if shown(response.Status, response.Value) != wire.StatusNotFound || response.Dot != (causal.Dot{}) || r.plan[response.ID-1].isTxn() {
		return
	}
	if b, ok := received[*wire.Reply](r); ok && shown(b.Status, b.Value) == wire.StatusNotFound {
		if f := r.forwards[forward{s.life, b.Counter}]; f.request == uint64(response.ID) {
			s.setTombstone(response, f.gone)
			return
		}
	}
	if gone := r.droppedTombstone(s, r.plan[response.ID-1].Key); gone != nil {
		s.setTombstone(response, gone.order.dot)
	}
}

func (s *server) setTombstone(response *core.Response, gone causal.Dot) {
	if w := s.run.oracle.lookup(gone); w != nil {
		response.Dot, response.Clock = gone, w.order.clock
		s.run.opStates[response.ID-1].tombstoneDropped = true
	}
}

// noteReply is attachTombstone for what a server answers another one.
func (s *server) noteReply(m *wire.Message, b *wire.Reply) {
	r := s.run
	if shown(b.Status, b.Value) != wire.StatusNotFound || b.Dot != (causal.Dot{}) {
		return
	}
	at := forward{m.To, b.Counter}
	f := r.forwards[at]
	if f.request == 0 {
		return // of an errand
	}
	if gone := r.droppedTombstone(s, r.plan[f.request-1].Key); gone != nil {
		f.gone = gone.order.dot
		r.forwards[at] = f
	}
}

// expires is when a write expires; zero: never.
func (r *run) expires(w *write) hlc.Time {
	if w.version != nil {
		return w.version.Expires()
	}
	if ttl := r.plan[w.operation].TTL; ttl != 0 {
		return w.order.clock + hlc.At(int64(ttl)*1000)
	}
	return 0
}

// hasExpired tells whether an answer that finds nothing names a value: one that has expired. Who deletes a key may also hear that few
// replicas know of that.
func (r *run) hasExpired(response *core.Response) bool {
	w := r.oracle.lookup(response.Dot)
	if w == nil || r.expires(w) == 0 {
		return false
	}
	asked := r.plan[response.ID-1].Op
	return shown(response.Status, response.Value) == wire.StatusNotFound || response.Status == wire.StatusUnconfirmed && asked == wire.OpDelete
}
