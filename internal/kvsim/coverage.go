package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// checkRetained returns an error if a machine lacks part of an earlier coverage (an applied vector per set of slots).
// The machine may have dropped slots that its configuration no longer assigns to it, and replica ids that have since
// retired. Of a dead replica it needs only the writes that still count.
func checkRetained(m *core.Machine, before, now causal.Coverage) error {
	if now.CoversAll(before) {
		return nil
	}
	c := m.Configuration()
	if c == nil {
		return fmt.Errorf("it belongs to no cluster")
	}
	for i := range before {
		if err := checkPartRetained(m, &before[i], now); err != nil {
			return err
		}
	}
	return nil
}

func checkPartRetained(m *core.Machine, before *causal.Part, now causal.Coverage) error {
	held := now.Slots()
	for slot := range shard.Slot(shard.Slots) {
		switch {
		case !before.Slots.Has(slot):
		case !held.Has(slot):
			if holds(m, slot) {
				return fmt.Errorf("it no longer holds slot %d", slot)
			}
		case !now.At(slot).CoversAll(before.Vector):
			if missing, lacks := m.Configuration().Missing(slot, now.At(slot), before.Vector); lacks {
				return fmt.Errorf("it lacks %s at slot %d", missing, slot)
			}
		}
	}
	return nil
}

// holds reports whether a machine's configuration assigns a slot to it.
func holds(m *core.Machine, slot shard.Slot) bool {
	c := m.Configuration()
	return c != nil && slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool { return a.Life == m.Incarnation() && a.Slots.Has(slot) })
}

// leastOf returns how many writes of an assignment's replica are covered in each of its slots that the coverage
// includes. held is false if it includes none of them.
func leastOf(have causal.Coverage, a *view.Assignment) (least uint64, held bool) {
	for i := range have {
		if have[i].Slots.Intersects(&a.Slots) {
			if n := have[i].Vector.Get(a.Replica); !held || n < least {
				least, held = n, true
			}
		}
	}
	return least, held
}

// leastBefore returns how many writes of a replica are covered in all the given slots.
func leastBefore(have causal.Coverage, slots *shard.Set, of causal.ReplicaID) uint64 {
	if len(have) == 1 && have[0].Slots == *slots { // the common case
		return have[0].Vector.Get(of)
	}
	return have.Least(slots).Get(of)
}

// equalInCommon reports whether two coverages agree on the slots that both hold.
func equalInCommon(a, b causal.Coverage) bool {
	for i := range a {
		for j := range b {
			if a[i].Slots.Intersects(&b[j].Slots) && !slices.Equal(a[i].Vector, b[j].Vector) {
				return false
			}
		}
	}
	return true
}

// holdsAs reports whether, in configuration c, an incarnation holds a slot and has reached at least the given stage.
func holdsAs(c *view.Configuration, life view.IncarnationID, slot shard.Slot, from view.Stage) bool {
	if c == nil {
		return false
	}
	for a := range each(c.Assignments) {
		if a.Life == life && a.Stage >= from && a.Stage != view.Closed && a.Slots.Has(slot) {
			return true
		}
	}
	return false
}

// holdsAllOf returns an error if a server lacks a write of replica id that is not lost and falls into the slots of a.
func (r *run) holdsAllOf(s *server, a *view.Assignment, id causal.ReplicaID) error {
	for seq := uint64(1); seq <= r.oracle.made(id); seq++ {
		dot := causal.Dot{Replica: id, Seq: seq}
		w := r.oracle.lookup(dot)
		if !a.Slots.Has(w.slot) || r.oracle.lost(dot) {
			continue
		}
		if !r.hasAtLeast(s, w) {
			return fmt.Errorf("%s serves slot %d, but lacks %s, a write of %s; replica %d has retired",
				r.names[s.index], w.slot, dot, w.key, id)
		}
	}
	return nil
}

// isApplied returns an error unless s has applied the writes of dot's replica in (from, dot.Seq] that fall into the
// given slots.
func (r *run) isApplied(s *server, slots *shard.Set, from uint64, dot causal.Dot) error {
	for seq := from + 1; seq <= dot.Seq; seq++ {
		covered := causal.Dot{Replica: dot.Replica, Seq: seq}
		w := r.oracle.lookup(covered)
		switch {
		case w == nil:
			return fmt.Errorf("%s covers %s, which was never written", r.names[s.index], covered)
		case !slots.Has(w.slot) || s.have.At(w.slot).Covers(covered):
			continue
		}
		v := s.machine.Lookup(w.key)
		switch {
		case r.hasAtLeast(s, w):
		case v == nil:
			return fmt.Errorf("%s covers %s, a write of %s, but holds nothing for that key", r.names[s.index], covered, w.key)
		default:
			return fmt.Errorf("%s covers %s, a write of %s, but holds the older %s", r.names[s.index], covered, w.key, v.Dot)
		}
	}
	return nil
}
