package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// IsSlotAssigned reports whether a machine's configuration assigns a slot to it.
func IsSlotAssigned(m *core.Machine, slot shard.Slot) bool {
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

// MinAppliedSeqInSlots returns the number of writes of a replica that an applied vector includes in all the given
// slots.
func MinAppliedSeqInSlots(applied causal.Coverage, slots *shard.Set, id causal.ReplicaID) uint64 {
	if len(applied) == 1 && applied[0].Slots == *slots { // the common case
		return applied[0].Vector.Get(id)
	}
	return applied.MinVector(slots).Get(id)
}

// HoldsSlotAtStage reports whether, in configuration c, an incarnation holds a slot and has reached at least the given
// stage.
func HoldsSlotAtStage(c *view.Configuration, incarnation view.IncarnationID, slot shard.Slot, from view.AssignmentStage) bool {
	if c == nil {
		return false
	}
	for a := range PointersTo(c.Assignments) {
		if a.Life == incarnation && a.Stage >= from && a.IsActive() && a.Slots.Has(slot) {
			return true
		}
	}
	return false
}

// CoversAnywhere reports whether an applied vector includes a write in any slot.
func CoversAnywhere(have causal.Coverage, dot causal.Dot) bool {
	return slices.ContainsFunc(have, func(p causal.SlotGroupVector) bool { return p.Vector.Covers(dot) })
}
