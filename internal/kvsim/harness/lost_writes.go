package harness

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// This file tracks lost writes, and deletions whose tombstones have been collected.

// Loss records that an incarnation has ended without handing over its data: its disk was destroyed, it died, or it was
// removed while it could not be reached.
type Loss struct {
	At   netsim.Time
	Life view.IncarnationID
	// Unmounted is true if an Unmount fault was the cause, which alone must not cost any command.
	Unmounted bool
	// Removed is true if the disk was intact, and no operator forced the removal. Such losses alone must not cost any
	// write that a majority had.
	Removed bool
}

// recordLoss adds to r.Losses, unless the incarnation is already there.
func (r *Run) recordLoss(life view.IncarnationID, at netsim.Time) {
	if !slices.ContainsFunc(r.Losses, func(l Loss) bool { return l.Life == life }) {
		r.Losses = append(r.Losses, Loss{
			At:        at,
			Life:      life,
			Unmounted: slices.Contains(r.Impact.volumes.lives, life),
			Removed:   r.isRemovedWithoutForce(life),
		})
		slices.SortStableFunc(r.Losses, func(a, b Loss) int { return cmp.Compare(a.At, b.At) })
	}
}

// isRemovedWithoutForce reports whether an incarnation has ended although its node still has its disk, and no operator
// has tried to force its removal.
func (r *Run) isRemovedWithoutForce(life view.IncarnationID) bool {
	s := r.Servers[r.Known.ServerOf(life)]
	isForced := func(c *Call) bool { return c.Change().Force && slices.Contains(c.Change().Addresses, r.Names[s.Index]) }
	hasDisk := s != nil && s.Life == life && !s.IsWiped() && !r.IsDead(s.Index) && !slices.Contains(r.Impact.doomed, life)
	return hasDisk && r.Known.Newest != nil && r.Known.Newest.HasEnded(life) && !slices.ContainsFunc(r.AdminCalls, isForced)
}

// recordLostDisk records the loss of the disk on which the process s has run. A node that never started loses nothing.
func (r *Run) recordLostDisk(s *Server) {
	if s.Stopping.EndedAt != 0 {
		r.recordLoss(s.Life, s.Stopping.EndedAt)
	}
}

// recordLastSeqs records the last sequence numbers that a configuration has fixed for dead replicas. Their later writes
// are lost.
func (g *Knowledge) recordLastSeqs(c *view.Configuration) {
	for a := range c.Writers {
		if !a.Dead || !a.Fixed {
			continue
		}
		of := &g.Replicas[a.Replica]
		if of.Fixed && !slices.Equal(of.Finals, a.Finals) {
			g.lowered = true
		}
		of.Fixed, of.Finals = true, a.Finals
	}
}

// recordRetiredDeadReplicas handles dead replicas that retired as soon as their last sequence numbers were fixed, so
// that no observed configuration contains those numbers. Only the writes that some member held survive.
func (r *Run) recordRetiredDeadReplicas(before, now *view.Configuration) {
	for a := range before.Writers {
		of := r.Known.Replica(a.Replica)
		isDead := now.HasEnded(of.Life)
		if l := before.Log(a.Replica); l != nil {
			isDead = !now.IsQuorum(l, func(int) bool { return true })
		}
		if of.Fixed || now.Assignment(a.Replica) != nil || !isDead {
			continue
		}
		of.Fixed = true
		of.Finals = []view.FinalSeqInSlots{{Slots: shard.All(), Seq: r.Known.LastSeqOf(a.Replica)}}
		for dot, w := range r.Known.WritesOf(a.Replica, 0) {
			w.destroyed = w.destroyed || !slices.ContainsFunc(r.diskHolders(), func(s *Server) bool {
				return s != nil && now.MemberOf(s.Life) >= 0 && !s.IsWiped() && s.Have.At(w.Slot).Covers(dot)
			})
		}
	}
}

// IsWriteLost reports whether a write is lost, either because the cluster has determined that no remaining node holds
// it, or because faults destroyed every copy.
func (g *Knowledge) IsWriteLost(dot causal.Dot) bool {
	w := g.LookupWrite(dot)
	return w != nil && (w.destroyed || g.IsDeclaredLost(dot, w))
}

// IsDeclaredLost reports whether the cluster has determined that no remaining node holds a write.
func (g *Knowledge) IsDeclaredLost(dot causal.Dot, w *Write) bool {
	of := g.Replica(dot.Replica)
	if of == nil || !of.Fixed {
		return false
	}
	for i := range of.Finals {
		if of.Finals[i].Slots.Has(w.Slot) {
			return dot.Seq > of.Finals[i].Seq
		}
	}
	return true
}

// IsOmittedFromHistory reports whether a write is omitted from the checked history. That applies to lost writes, except
// for deletions whose tombstones were collected: the data they removed stays removed, even if the deletion is lost
// later.
func (g *Knowledge) IsOmittedFromHistory(dot causal.Dot) bool {
	return g.IsWriteLost(dot) && !g.LookupWrite(dot).Collected
}

// HasLostWrites reports whether any write is lost.
func (g *Knowledge) HasLostWrites() bool {
	for dot := range g.AllWrites {
		if g.IsWriteLost(dot) {
			return true
		}
	}
	return false
}

// HasLostWriteOf reports whether a write of an acknowledged request is or was lost, under one of the selected replica
// ids. The causal token in the response identifies the request's writes.
func (r *Run) HasLostWriteOf(request core.RequestID, response *shell.Response, among func(*ReplicaRecord) bool) bool {
	before, after := r.CallOf(request).Need, causal.Context{}
	_, _, _ = r.Known.Tokens.Merge(&after, string(response.Token), nil, nil) // a node has issued it
	for _, last := range after.Vector {
		of := r.Known.Replica(last.Replica) // nil if a false sync has undone its assignment
		for dot, w := range r.Known.WritesOf(last.Replica, before.Vector.Get(last.Replica)) {
			if dot.Seq <= last.Seq && of != nil && among(of) && (w.WasDestroyed || r.Known.IsWriteLost(dot)) {
				return true
			}
		}
	}
	return false
}

// HasWrittenSince reports whether an incarnation has made a write since a time. One that was removed may not know that.
func (g *Knowledge) HasWrittenSince(life view.IncarnationID, since netsim.Time) bool {
	for dot, w := range g.AllWrites {
		of := g.Replica(dot.Replica) // nil if the configuration that assigned it is lost
		if w.Made >= since && of != nil && of.Life == life {
			return true
		}
	}
	return false
}

// markDestroyedWrites marks the writes that have no durable copy left. It is called when a node loses its data, through
// a fault or through its removal.
func (r *Run) markDestroyedWrites() {
	if !r.MayHaveLostWrites() {
		return
	}
	holders := r.diskHolders()
	for dot, w := range r.Known.AllWrites {
		w.destroyed = w.destroyed || !slices.ContainsFunc(holders, func(s *Server) bool { return r.IsWriteSafeOn(s, w, dot) })
		w.WasDestroyed = w.WasDestroyed || w.destroyed
	}
}

// IsWriteSafeOn reports whether a server is certain to hold a write, or a newer one, for the rest of its incarnation.
func (r *Run) IsWriteSafeOn(s *Server, w *Write, dot causal.Dot) bool {
	if s == nil || r.IsDead(s.Index) || r.Known.Newest == nil || r.Known.Newest.HasEnded(s.Life) || !r.WillKeepSlot(s, w.Slot) {
		return false
	}
	if s.HasDurablyApplied(w.Slot, dot) {
		return true
	}
	if of := r.Known.Replica(dot.Replica); of != nil && of.isWritableBy(s.Life) && r.World.Up(s.ID()) && s.Machine.Applied().At(w.Slot).Covers(dot) {
		return true // just written; if a crash loses it, it was never revealed
	}
	c := s.syncedUnder
	if c == nil || dot.Replica >= c.NextReplica || c.Assignment(dot.Replica) != nil {
		return false
	}
	// The replica id has retired, so every ready owner has all its writes. Whether a closed assignment was ever ready
	// is unknown.
	for _, a := range c.AssignmentsOf(s.Life) {
		if a.Slots.Has(w.Slot) && (a.Stage == view.Serving || a.Stage == view.Prepared) {
			return true
		}
	}
	return false
}

// WillKeepSlot reports whether a server will still hold a slot after it learns of the newest configuration. It will
// drop the slots of assignments that have retired there, even though it does not know that yet: the serving owner
// reported that it has all their data, and may have lost it since.
func (r *Run) WillKeepSlot(s *Server, slot shard.Slot) bool {
	return s.Adopted != nil && slices.ContainsFunc(r.Known.Newest.AssignmentsOf(s.Life), func(a *view.Assignment) bool {
		return a.Slots.Has(slot) && s.Adopted.Assignment(a.Replica) != nil
	})
}

// DroppedTombstone returns the deletion that a server's missing entry for a key represents: the latest one whose
// tombstone the server collected, or never received because its source had collected it. It returns nil if there is
// none.
func (r *Run) DroppedTombstone(s *Server, key string) (last *Write) {
	if r.Cluster.Core.KeepTombstones {
		return nil
	}
	for _, dot := range r.Known.Collected[r.KeyIndex(key)] {
		w := r.Known.LookupWrite(dot)
		if w != nil && (last == nil || last.Order.Compare(w.Order) < 0) && hasApplied(s.Machine, w, dot) {
			last = w
		}
	}
	return last
}

// hasApplied reports whether a machine claims to hold a write or a newer one.
func hasApplied(m *core.Machine, w *Write, dot causal.Dot) bool {
	c := m.Configuration()
	if c == nil { // no longer a member, so it claims nothing
		return true
	}
	return m.Applied().At(w.Slot).Covers(dot) || dot.Replica < c.NextReplica && c.Assignment(dot.Replica) == nil && IsSlotAssigned(m, w.Slot)
}

// HasWriteOrNewer reports whether a server holds a write, or a version that has replaced or merged it. The versions of
// system keys are not all in the store, so for those it trusts the applied vector.
func (r *Run) HasWriteOrNewer(s *Server, w *Write) bool {
	if shard.IsSystemKey(w.Key) {
		return s.Machine.Configuration() != nil && hasApplied(s.Machine, w, w.Order.Dot)
	}
	v := s.Lookup(w.Key)
	if v != nil && w.isReflectedIn(v) {
		return true
	}
	gone := r.DroppedTombstone(s, w.Key)
	switch {
	case gone == nil:
		return false
	case w.notes != nil || gone.notes != nil || v != nil && len(v.Notes) > 0: // timestamps do not say which updates a tombstone has merged
		return w.Made <= gone.collectedAt
	default:
		return gone.Order.Compare(w.Order) >= 0 && (v == nil || r.RevivesDeletedKey(v.Dot, gone))
	}
}

// RevivesDeletedKey reports whether a write is an import made after a deletion whose tombstone has been collected.
func (r *Run) RevivesDeletedKey(dot causal.Dot, gone *Write) bool {
	w := r.Known.LookupWrite(dot)
	return w != nil && w.Imported != nil && w.Made > gone.Made && r.Exempt(BackupRevives, 0)
}

// attachTombstone fills in the deletion behind a "not found" response, as the executing server would have if it had
// kept the tombstone.
func (s *Server) attachTombstone(c *Call, response *core.Response) {
	if c == nil || !c.Delivered || !c.Request.Op.AppliesToKey() || EquivalentReadStatus(response.Status, response.Value) != wire.StatusNotFound || response.Dot != (causal.Dot{}) {
		return
	}
	gone := s.deletionBehindNotFound(c)
	if w := s.Run.Known.LookupWrite(gone); w != nil {
		response.Dot, response.Clock = gone, w.Order.Clock
		c.TombstoneDropped = true
	}
}

// deletionBehindNotFound returns the deletion whose tombstone the executing server had collected when it did not find
// the key of a request, or the zero Dot. That server is s, unless s is relaying a reply.
func (s *Server) deletionBehindNotFound(c *Call) causal.Dot {
	r := s.Run
	if b, ok := ReceivedBody[*wire.Reply](r); ok && EquivalentReadStatus(b.Status, b.Value) == wire.StatusNotFound {
		if f := r.Forwards[ForwardID{s.Life, b.Counter}]; f.Call == c {
			return f.gone
		}
	}
	if gone := r.DroppedTombstone(s, c.Request.Key); gone != nil {
		return gone.Order.Dot
	}
	return causal.Dot{}
}

// recordTombstoneOfReply is like attachTombstone, for a reply to another server.
func (s *Server) recordTombstoneOfReply(m *wire.Message, b *wire.Reply) {
	r := s.Run
	if EquivalentReadStatus(b.Status, b.Value) != wire.StatusNotFound || b.Dot != (causal.Dot{}) {
		return
	}
	at := ForwardID{m.To, b.Counter}
	f := r.Forwards[at]
	if f.Call == nil || !f.Call.Request.Op.AppliesToKey() {
		return // an internal request, or a part of a page whose counter was reused after a disk lost data
	}
	if gone := s.deletionBehindNotFound(f.Call); gone != (causal.Dot{}) {
		f.gone = gone
		r.Forwards[at] = f
	}
}

// IsExpiredResponse reports whether a "not found" response names a value that has expired. For a deletion, the status
// may also be "unconfirmed".
func (r *Run) IsExpiredResponse(response *core.Response) bool {
	w := r.Known.LookupWrite(response.Dot)
	if w == nil || w.Expires() == 0 {
		return false
	}
	asked := r.CallOf(response.ID).Request.Op
	return EquivalentReadStatus(response.Status, response.Value) == wire.StatusNotFound || response.Status == wire.StatusUnconfirmed && asked == wire.OpDelete
}
