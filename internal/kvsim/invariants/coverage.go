package invariants

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// isSlotAssigned reports whether a machine's configuration assigns a slot to it.
func isSlotAssigned(m *core.Machine, slot shard.Slot) bool {
	c := m.Configuration()
	return c != nil && slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool { return a.Life == m.Incarnation() && a.Slots.Has(slot) })
}

// minAppliedSeq returns the lowest sequence number of an assignment's replica that an applied vector has in any of the
// assignment's slots. held is false if the vector includes none of those slots.
func minAppliedSeq(applied causal.Coverage, a *view.Assignment) (least uint64, held bool) {
	for i := range applied {
		if applied[i].Slots.Intersects(&a.Slots) {
			if n := applied[i].Vector.Get(a.Replica); !held || n < least {
				least, held = n, true
			}
		}
	}
	return least, held
}

// minAppliedSeqInSlots returns the number of writes of a replica that an applied vector includes in all the given
// slots.
func minAppliedSeqInSlots(applied causal.Coverage, slots *shard.Set, id causal.ReplicaID) uint64 {
	if len(applied) == 1 && applied[0].Slots == *slots { // the common case
		return applied[0].Vector.Get(id)
	}
	return applied.MinVector(slots).Get(id)
}

// equalOnSharedSlots reports whether two applied vectors agree on the slots that both include.
func equalOnSharedSlots(a, b causal.Coverage) bool {
	for i := range a {
		for j := range b {
			if a[i].Slots.Intersects(&b[j].Slots) && !slices.Equal(a[i].Vector, b[j].Vector) {
				return false
			}
		}
	}
	return true
}

// withoutLaterSeals returns applied without the entries that follow the finals of the shard logs in c. These are empty,
// and no replica needs to fetch them (SPEC §22).
func withoutLaterSeals(c *view.Configuration, applied causal.Coverage) causal.Coverage {
	applied = applied.Clone()
	for i := range applied {
		slot, _ := applied[i].Slots.First()
		for dot := range pointersTo(applied[i].Vector) {
			if c != nil && c.Log(dot.Replica) != nil {
				dot.Seq = c.RequiredSeq(slot, *dot)
			}
		}
	}
	return applied
}

// holdsSlotAtStage reports whether, in configuration c, an incarnation holds a slot and has reached at least the given
// stage.
func holdsSlotAtStage(c *view.Configuration, incarnation view.IncarnationID, slot shard.Slot, from view.AssignmentStage) bool {
	if c == nil {
		return false
	}
	for a := range pointersTo(c.Assignments) {
		if a.Life == incarnation && a.Stage >= from && a.Stage != view.Closed && a.Slots.Has(slot) {
			return true
		}
	}
	return false
}

// checkWritesApplied returns an error unless s has applied the writes of dot's replica in (from, dot.Seq] that fall
// into the given slots.
func (r *run) checkWritesApplied(s *server, slots *shard.Set, from uint64, dot causal.Dot) error {
	if r.oracle.log(dot.Replica) == nil && dot.Seq > max(from, r.oracle.lastSeqOf(dot.Replica)) {
		return fmt.Errorf("%s covers %s, which was never written", r.names[s.index], dot)
	}
	for covered, w := range r.oracle.writesOf(dot.Replica, from) {
		if covered.Seq > dot.Seq {
			break
		}
		if !slots.Has(w.slot) || s.have.At(w.slot).Covers(covered) {
			continue
		}
		v := s.machine.Lookup(w.key)
		switch {
		case r.hasWriteOrNewer(s, w):
		case v == nil:
			return fmt.Errorf("%s covers %s, a write of %s, but holds nothing for that key", r.names[s.index], covered, w.key)
		default:
			return fmt.Errorf("%s covers %s, a write of %s, but holds the older %s", r.names[s.index], covered, w.key, v.Dot)
		}
	}
	return nil
}
