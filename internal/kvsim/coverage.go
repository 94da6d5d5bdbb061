package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// checkRetained returns an error if a machine no longer has a write that it had applied before. The machine may have
// dropped slots that its configuration no longer assigns to it, and replica ids that have since retired. It need not
// keep writes of a dead replica that the cluster has declared lost.
func checkRetained(m *core.Machine, before, now causal.Coverage) error {
	if now.CoversAll(before) {
		return nil
	}
	c := m.Configuration()
	if c == nil {
		return fmt.Errorf("the node belongs to no cluster")
	}
	for i := range before {
		if err := checkPartRetained(m, &before[i], now); err != nil {
			return err
		}
	}
	return nil
}

func checkPartRetained(m *core.Machine, before *causal.SlotGroupVector, now causal.Coverage) error {
	held := now.Slots()
	for slot := range shard.Slot(shard.Slots) {
		switch {
		case !before.Slots.Has(slot):
		case !held.Has(slot):
			if isSlotAssigned(m, slot) {
				return fmt.Errorf("the node no longer holds slot %d", slot)
			}
		case !now.At(slot).CoversAll(before.Vector):
			if missing, lacks := m.Configuration().Missing(slot, now.At(slot), before.Vector); lacks {
				return fmt.Errorf("the node lacks write %s in slot %d", missing, slot)
			}
		}
	}
	return nil
}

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

// checkHasAllWritesOf returns an error if a server lacks a write of replica id that is not lost and falls into the
// slots of a.
func (r *run) checkHasAllWritesOf(s *server, a *view.Assignment, id causal.ReplicaID) error {
	for dot, w := range r.oracle.writesOf(id, 0) {
		if !a.Slots.Has(w.slot) || r.oracle.isWriteLost(dot) {
			continue
		}
		if !r.hasWriteOrNewer(s, w) {
			return fmt.Errorf("%s serves slot %d, but lacks %s, a write of %s; replica %d has retired",
				r.names[s.index], w.slot, dot, w.key, id)
		}
	}
	return nil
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
