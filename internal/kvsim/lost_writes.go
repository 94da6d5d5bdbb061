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

// This file tracks lost writes, and deletions whose tombstones have been collected.

// noteFinals records which writes of dead replicas count, according to a configuration.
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

// noteRetiredDead handles dead replicas whose finals were fixed and retired at once, so that no observed
// configuration contains them. The writes that count are those that the members held.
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

// lost reports whether a write no longer counts, either because the cluster has determined that no remaining node
// holds it, or because faults destroyed every copy.
func (g *oracle) lost(dot causal.Dot) bool {
	w := g.lookup(dot)
	return w != nil && (w.destroyed || g.givenUp(dot, w))
}

// givenUp reports whether the cluster has determined that no remaining node holds a write.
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

// erased reports whether a write is omitted from the checked history. That applies to lost writes, except for
// deletions whose tombstones were collected: the data they removed stays removed, even if the deletion is lost later.
func (g *oracle) erased(dot causal.Dot) bool { return g.lost(dot) && !g.lookup(dot).collected }

// anyLost reports whether any write is lost.
func (g *oracle) anyLost() bool {
	for dot := range g.all {
		if g.lost(dot) {
			return true
		}
	}
	return false
}

// noteDestroyed marks the writes that have no durable copy left. It is called when a node loses its data, through a
// fault or through its removal.
func (r *run) noteDestroyed() {
	if !r.bereaved() {
		return
	}
	for dot, w := range r.oracle.all {
		w.destroyed = w.destroyed || !slices.ContainsFunc(r.servers, func(s *server) bool { return r.survives(s, w, dot) })
	}
}

// survives reports whether a server is certain to hold a write, or a newer one, for the rest of its incarnation.
func (r *run) survives(s *server, w *write, dot causal.Dot) bool {
	if s == nil || r.dead(s.index) || r.oracle.newest == nil || r.oracle.newest.HasEnded(s.life) || !r.keepsSlot(s, w.slot) {
		return false
	}
	if s.synced.At(w.slot).Covers(dot) {
		return true
	}
	if of := r.oracle.replica(dot.Replica); of != nil && of.life == s.life && r.world.Up(s.id()) && s.machine.Applied().At(w.slot).Covers(dot) {
		return true // just written; if a crash loses it, it was never revealed
	}
	c := s.syncedUnder
	if c == nil || dot.Replica >= c.NextReplica || c.Assignment(dot.Replica) != nil {
		return false
	}
	// The replica id has retired, so every ready owner has all its writes. Whether a closed assignment was ever ready
	// is unknown.
	for _, a := range c.AssignmentsOf(s.life) {
		if a.Slots.Has(w.slot) && (a.Stage == view.Serving || a.Stage == view.Prepared) {
			return true
		}
	}
	return false
}

// keepsSlot reports whether a server will still hold a slot after it learns of the newest configuration. It will drop
// the slots of assignments that have retired there, even though it does not know that yet: the serving owner reported
// that it has all their data, and may have lost it since.
func (r *run) keepsSlot(s *server, slot shard.Slot) bool {
	return s.adopted != nil && slices.ContainsFunc(r.oracle.newest.AssignmentsOf(s.life), func(a *view.Assignment) bool {
		return a.Slots.Has(slot) && s.adopted.Assignment(a.Replica) != nil
	})
}

// droppedTombstone returns the deletion that a server's missing entry for a key represents: the latest one whose
// tombstone the server collected, or never received because its source had collected it. It returns nil if there is
// none.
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

// hasApplied reports whether a machine claims to hold a write or a newer one.
func hasApplied(m *core.Machine, w *write, dot causal.Dot) bool {
	c := m.Configuration()
	if c == nil { // no longer a member, so it claims nothing
		return true
	}
	return m.Applied().At(w.slot).Covers(dot) || dot.Replica < c.NextReplica && c.Assignment(dot.Replica) == nil && holds(m, w.slot)
}

// hasAtLeast reports whether a server holds a write or a newer one.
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

// revives reports whether a write is an import made after a deletion whose tombstone has been collected.
func (r *run) revives(dot causal.Dot, gone *write) bool {
	w := r.oracle.lookup(dot)
	return w != nil && r.isImport(w.operation) && w.made > gone.made && r.excused(backupRevives, 0)
}

// attachTombstone fills in the deletion behind a "not found" response, as the executing server would have if it had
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

// noteReply is like attachTombstone, for a reply to another server.
func (s *server) noteReply(m *wire.Message, b *wire.Reply) {
	r := s.run
	if shown(b.Status, b.Value) != wire.StatusNotFound || b.Dot != (causal.Dot{}) {
		return
	}
	at := forward{m.To, b.Counter}
	f := r.forwards[at]
	if f.request == 0 {
		return // an internal request
	}
	if gone := r.droppedTombstone(s, r.plan[f.request-1].Key); gone != nil {
		f.gone = gone.order.dot
		r.forwards[at] = f
	}
}

// expires returns the expiry time of a write, or zero if it never expires.
func (r *run) expires(w *write) hlc.Time {
	if w.version != nil {
		return w.version.Expires()
	}
	if ttl := r.plan[w.operation].TTL; ttl != 0 {
		return w.order.clock + hlc.At(int64(ttl)*1000)
	}
	return 0
}

// hasExpired reports whether a "not found" response names a value that has expired. For a deletion, the status may
// also be "unconfirmed".
func (r *run) hasExpired(response *core.Response) bool {
	w := r.oracle.lookup(response.Dot)
	if w == nil || r.expires(w) == 0 {
		return false
	}
	asked := r.plan[response.ID-1].Op
	return shown(response.Status, response.Value) == wire.StatusNotFound || response.Status == wire.StatusUnconfirmed && asked == wire.OpDelete
}
