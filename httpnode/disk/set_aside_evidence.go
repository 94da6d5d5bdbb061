package disk

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// writeFate is the state of a write of an earlier incarnation in the cluster. A greater value is worse.
type writeFate int

const (
	replicated writeFate = iota // the cluster has had the write, so a key that is absent was deleted
	presumed                    // replicated, unless its key shows that an undetected rollback has reused its dot
	unproven
	lost
)

// lossEvidence finds the fate of a copy's writes from their ids, without reading any key of the cluster (SPEC §13).
type lossEvidence struct {
	old, current *core.StoredState
	membership   *view.Configuration // the last one that lists the old incarnation; nil if unknown or of another cluster
	hasHistory   bool                // the current configuration records all losses since membership
	wasReplaced  bool                // the member has continued as another incarnation, as it does after a rollback
	survived     shard.Set           // the slots that have had another owner ever since membership
}

func newLossEvidence(old, current *core.StoredState, membership *view.Configuration) *lossEvidence {
	e := &lossEvidence{old: old, current: current, membership: membership}
	if membership == nil {
		return e
	}
	was := membership.Members[membership.MemberOf(old.Incarnation)]
	e.wasReplaced = slices.ContainsFunc(current.Configuration.Members, func(m view.Member) bool {
		return m.Address == was.Address && m.Joined == was.Joined
	})
	e.hasHistory = !membership.AwaitsUpgrade()
	if e.hasHistory {
		e.survived = current.Configuration.SlotsOwnedSince(membership.Epoch)
		return e
	}
	for i := range membership.Assignments {
		if a := &membership.Assignments[i]; a.Stage == view.Serving && !e.hasEnded(a.Life) {
			e.survived = e.survived.Union(&a.Slots)
		}
	}
	return e
}

// awaitsFinals reports whether the cluster has yet to determine a final that concerns the copy, or to bring the
// old incarnation's own writes to all owners.
func (e *lossEvidence) awaitsFinals() bool {
	if e.membership == nil {
		return false
	}
	held := e.old.Applied.Slots()
	for a := range e.current.Configuration.Writers {
		if a.Dead && (!a.Fixed || a.Life == e.old.Incarnation) && a.Slots.Intersects(&held) {
			return true
		}
	}
	return false
}

// fateOf returns the worst fate of the writes in v.
func (e *lossEvidence) fateOf(v *store.Version) (fate writeFate) {
	slot := shard.SlotOf(v.Key)
	survived := e.survived.Has(slot)
	switch {
	case survived && (v.Clock() <= e.old.Watermark || e.wasHandedOver(slot)):
		return replicated
	case e.current.Complete.Has(slot) && v.Clock() > e.current.Watermark:
		return lost // unless the key shows otherwise: a tombstone that replaced v would still exist
	case !survived && e.hasHistory:
		return lost
	case !survived:
		return unproven
	}
	for _, dot := range v.Writes(nil) {
		fate = max(fate, e.fateOfDot(dot, slot))
	}
	if fate == unproven && e.isBelowSharedWatermark(v) {
		return replicated
	}
	return fate
}

func (e *lossEvidence) fateOfDot(dot causal.Dot, slot shard.Slot) writeFate {
	a := e.membership.Assignment(dot.Replica)
	if a == nil { // it had retired, so all owners had its writes
		return replicated
	}
	final, isDead := e.current.Configuration.FinalOfDeadReplica(dot.Replica, slot)
	wasWriting := a.Life == e.old.Incarnation && a.Stage != view.Closed
	// A node whose disk was rolled back reuses sequence numbers. Otherwise, the id under which it was writing is dead,
	// and it has all the writes of that id.
	mayBeReused := wasWriting && (e.wasReplaced || !isDead || final > e.old.Applied.At(slot).Get(dot.Replica))
	switch {
	case isDead && dot.Seq > final:
		return lost
	case mayBeReused:
		return unproven
	case wasWriting:
		return presumed
	case isDead, e.hasWriterSurvived(dot.Replica, slot):
		return replicated
	}
	return unproven
}

// isBelowSharedWatermark reports whether v is covered by a watermark on which the old incarnation has agreed.
func (e *lossEvidence) isBelowSharedWatermark(v *store.Version) bool {
	now := e.current
	return now.WatermarkEpoch <= e.membership.Epoch && v.Clock() <= now.Watermark && now.WatermarkVector.Covers(v.Dot)
}

// wasHandedOver reports whether the old incarnation has completed the handover of the slot. The replica id
// of a member that is removed without a handover retires too, but at least one epoch after that removal.
func (e *lossEvidence) wasHandedOver(slot shard.Slot) bool {
	for i := range e.membership.Assignments {
		a := &e.membership.Assignments[i]
		if a.Life != e.old.Incarnation || !a.Slots.Has(slot) {
			continue
		}
		if a.Stage != view.Closed || !e.current.Configuration.Retired(a.Replica, e.membership.Epoch+1) {
			return false
		}
	}
	return true
}

// hasWriterSurvived reports whether a replica id is known not to be dead, so that all its acknowledged writes count.
func (e *lossEvidence) hasWriterSurvived(id causal.ReplicaID, slot shard.Slot) bool {
	if e.membership == nil {
		return false
	}
	if e.hasHistory {
		_, isDead := e.current.Configuration.FinalOfDeadReplica(id, slot)
		return !isDead
	}
	if log := e.membership.Log(id); log != nil {
		return 2*len(slices.DeleteFunc(slices.Clone(log.Voters), e.hasEnded)) >= len(log.Voters)
	}
	a := e.membership.Assignment(id)
	return a == nil || !e.hasEnded(a.Life)
}

func (e *lossEvidence) hasEnded(life view.IncarnationID) bool {
	return life == e.old.Incarnation || e.current.Configuration.HasEnded(life)
}
