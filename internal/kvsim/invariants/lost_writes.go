package invariants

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

// recordLastSeqs records the last sequence numbers that a configuration has fixed for dead replicas. Their later writes
// are lost.
func (g *oracle) recordLastSeqs(c *view.Configuration) {
	for a := range c.Writers {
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

// recordRetiredDeadReplicas handles dead replicas that retired as soon as their last sequence numbers were fixed, so
// that no observed configuration contains those numbers. Only the writes that some member held survive.
func (r *run) recordRetiredDeadReplicas(before, now *view.Configuration) {
	for a := range before.Writers {
		of := r.oracle.replica(a.Replica)
		isDead := now.HasEnded(of.life)
		if l := before.Log(a.Replica); l != nil {
			isDead = !now.IsQuorum(l, func(int) bool { return true })
		}
		if of.fixed || now.Assignment(a.Replica) != nil || !isDead {
			continue
		}
		of.fixed, of.finals = true, []view.FinalSeqInSlots{{Slots: shard.All(), Seq: r.oracle.lastSeqOf(a.Replica)}}
		for dot, w := range r.oracle.writesOf(a.Replica, 0) {
			w.destroyed = w.destroyed || !slices.ContainsFunc(r.servers, func(s *server) bool {
				return s != nil && now.MemberOf(s.life) >= 0 && !s.isWiped() && s.have.At(w.slot).Covers(dot)
			})
		}
	}
}

// isWriteLost reports whether a write is lost, either because the cluster has determined that no remaining node holds
// it, or because faults destroyed every copy.
func (g *oracle) isWriteLost(dot causal.Dot) bool {
	w := g.lookupWrite(dot)
	return w != nil && (w.destroyed || g.isDeclaredLost(dot, w))
}

// isDeclaredLost reports whether the cluster has determined that no remaining node holds a write.
func (g *oracle) isDeclaredLost(dot causal.Dot, w *writeRecord) bool {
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

// isOmittedFromHistory reports whether a write is omitted from the checked history. That applies to lost writes, except
// for deletions whose tombstones were collected: the data they removed stays removed, even if the deletion is lost
// later.
func (g *oracle) isOmittedFromHistory(dot causal.Dot) bool {
	return g.isWriteLost(dot) && !g.lookupWrite(dot).collected
}

// hasLostWrites reports whether any write is lost.
func (g *oracle) hasLostWrites() bool {
	for dot := range g.allWrites {
		if g.isWriteLost(dot) {
			return true
		}
	}
	return false
}

// markDestroyedWrites marks the writes that have no durable copy left. It is called when a node loses its data, through
// a fault or through its removal.
func (r *run) markDestroyedWrites() {
	if !r.mayHaveLostWrites() {
		return
	}
	for dot, w := range r.oracle.allWrites {
		w.destroyed = w.destroyed || !slices.ContainsFunc(r.servers, func(s *server) bool { return r.isWriteSafeOn(s, w, dot) })
		w.wasDestroyed = w.wasDestroyed || w.destroyed
	}
}

// isWriteSafeOn reports whether a server is certain to hold a write, or a newer one, for the rest of its incarnation.
func (r *run) isWriteSafeOn(s *server, w *writeRecord, dot causal.Dot) bool {
	if s == nil || r.isDead(s.index) || r.oracle.newest == nil || r.oracle.newest.HasEnded(s.life) || !r.willKeepSlot(s, w.slot) {
		return false
	}
	if s.synced.At(w.slot).Covers(dot) {
		return true
	}
	if of := r.oracle.replica(dot.Replica); of != nil && of.isWritableBy(s.life) && r.world.Up(s.id()) && s.machine.Applied().At(w.slot).Covers(dot) {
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

// willKeepSlot reports whether a server will still hold a slot after it learns of the newest configuration. It will
// drop the slots of assignments that have retired there, even though it does not know that yet: the serving owner
// reported that it has all their data, and may have lost it since.
func (r *run) willKeepSlot(s *server, slot shard.Slot) bool {
	return s.adopted != nil && slices.ContainsFunc(r.oracle.newest.AssignmentsOf(s.life), func(a *view.Assignment) bool {
		return a.Slots.Has(slot) && s.adopted.Assignment(a.Replica) != nil
	})
}

// droppedTombstone returns the deletion that a server's missing entry for a key represents: the latest one whose
// tombstone the server collected, or never received because its source had collected it. It returns nil if there is
// none.
func (r *run) droppedTombstone(s *server, key string) (last *writeRecord) {
	if r.scenario.Core.KeepTombstones {
		return nil
	}
	for _, dot := range r.oracle.collected[r.keyIndex(key)] {
		w := r.oracle.lookupWrite(dot)
		if w != nil && (last == nil || last.order.compare(w.order) < 0) && hasApplied(s.machine, w, dot) {
			last = w
		}
	}
	return last
}

// hasApplied reports whether a machine claims to hold a write or a newer one.
func hasApplied(m *core.Machine, w *writeRecord, dot causal.Dot) bool {
	c := m.Configuration()
	if c == nil { // no longer a member, so it claims nothing
		return true
	}
	return m.Applied().At(w.slot).Covers(dot) || dot.Replica < c.NextReplica && c.Assignment(dot.Replica) == nil && isSlotAssigned(m, w.slot)
}

// hasWriteOrNewer reports whether a server holds a write or a newer one.
func (r *run) hasWriteOrNewer(s *server, w *writeRecord) bool {
	v := s.machine.Lookup(w.key)
	if v != nil && orderOf(v).compare(w.order) >= 0 {
		return true
	}
	gone := r.droppedTombstone(s, w.key)
	return gone != nil && gone.order.compare(w.order) >= 0 && (v == nil || r.revivesDeletedKey(v.Dot, gone))
}

// revivesDeletedKey reports whether a write is an import made after a deletion whose tombstone has been collected.
func (r *run) revivesDeletedKey(dot causal.Dot, gone *writeRecord) bool {
	w := r.oracle.lookupWrite(dot)
	return w != nil && r.isImport(w.operation) && w.made > gone.made && r.exempt(backupRevives, 0)
}

// attachTombstone fills in the deletion behind a "not found" response, as the executing server would have if it had
// kept the tombstone.
func (s *server) attachTombstone(response *core.Response) {
	if equivalentReadStatus(response.Status, response.Value) != wire.StatusNotFound || response.Dot != (causal.Dot{}) {
		return
	}
	gone := s.deletionBehindNotFound(uint64(response.ID))
	if w := s.run.oracle.lookupWrite(gone); w != nil {
		response.Dot, response.Clock = gone, w.order.clock
		s.run.opStates[response.ID-1].tombstoneDropped = true
	}
}

// deletionBehindNotFound returns the deletion whose tombstone the executing server had collected when it did not find
// the key of a request, or the zero Dot. That server is s, unless s is relaying a reply.
func (s *server) deletionBehindNotFound(request uint64) causal.Dot {
	r := s.run
	if b, ok := receivedBody[*wire.Reply](r); ok && equivalentReadStatus(b.Status, b.Value) == wire.StatusNotFound {
		if f := r.forwards[forwardID{s.life, b.Counter}]; f.request == request {
			return f.gone
		}
	}
	if gone := r.droppedTombstone(s, r.plan[request-1].Key); gone != nil {
		return gone.order.dot
	}
	return causal.Dot{}
}

// recordTombstoneOfReply is like attachTombstone, for a reply to another server.
func (s *server) recordTombstoneOfReply(m *wire.Message, b *wire.Reply) {
	r := s.run
	if equivalentReadStatus(b.Status, b.Value) != wire.StatusNotFound || b.Dot != (causal.Dot{}) {
		return
	}
	at := forwardID{m.To, b.Counter}
	f := r.forwards[at]
	if f.request == 0 || f.request > uint64(len(r.plan)) {
		return // an internal request, or a part of a page whose counter was reused after a disk lost data
	}
	if gone := s.deletionBehindNotFound(f.request); gone != (causal.Dot{}) {
		f.gone = gone
		r.forwards[at] = f
	}
}

// expiryTime returns the expiry time of a write, or zero if it never expires.
func (r *run) expiryTime(w *writeRecord) hlc.Time {
	if ttl := r.plan[w.operation].TTL; ttl != 0 {
		return w.order.clock + hlc.At(int64(ttl)*1000)
	}
	return 0
}

// isExpiredResponse reports whether a "not found" response names a value that has expired. For a deletion, the status
// may also be "unconfirmed".
func (r *run) isExpiredResponse(response *core.Response) bool {
	w := r.oracle.lookupWrite(response.Dot)
	if w == nil || r.expiryTime(w) == 0 {
		return false
	}
	asked := r.plan[response.ID-1].Op
	return equivalentReadStatus(response.Status, response.Value) == wire.StatusNotFound || response.Status == wire.StatusUnconfirmed && asked == wire.OpDelete
}

// mayBeLost reports whether lost disks explain a wrong value in a key that gets only conditional writes. A write that a
// quorum has accepted must survive the loss of any one disk.
func (r *run) mayBeLost(key string) bool {
	if r.oracle.newest == nil {
		return false // the cluster never formed
	}
	losses := max(r.impact.wipes+r.world.Killed().Len(), len(r.oracle.newest.Ended))
	for dot, w := range r.oracle.allWrites {
		if w.key == key && r.oracle.isWriteLost(dot) {
			return (losses > 1 || r.impact.hadSoleOwner) && r.mayHaveLostWrites()
		}
	}
	return false
}
