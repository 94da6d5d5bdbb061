package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// checkRetained tells what a machine lacks of an earlier coverage. It may have given up slots that nothing in
// its configuration charges it with, and replica ids that have retired by then; of the writes of a dead
// replica it needs those that count.
func checkRetained(m *core.Machine, before, now causal.Coverage) error {
	if now.CoversAll(before) {
		return nil
	}
	c := m.Configuration()
	if c == nil {
		return fmt.Errorf("it belongs to no store")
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
				return fmt.Errorf("it holds slot %d no more", slot)
			}
		case !now.At(slot).CoversAll(before.Vector):
			if missing, lacks := m.Configuration().Missing(slot, now.At(slot), before.Vector); lacks {
				return fmt.Errorf("it lacks %s at slot %d", missing, slot)
			}
		}
	}
	return nil
}

// holds tells whether the configuration of a machine charges it with a slot.
func holds(m *core.Machine, slot shard.Slot) bool {
	c := m.Configuration()
	return c != nil && slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool { return a.Life == m.Life() && a.Slots.Has(slot) })
}

// leastOf is the number of writes of the replica of an assignment that are covered wherever any of its
// slots are held; false if none is.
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

// leastBefore is the number of writes of a replica that a coverage has at every one of the slots.
func leastBefore(have causal.Coverage, slots *shard.Set, of causal.ReplicaID) uint64 {
	if len(have) == 1 && have[0].Slots == *slots { // almost always
		return have[0].Vector.Get(of)
	}
	return have.Least(slots).Get(of)
}

// equalInCommon tells whether two coverages cover the same at the slots that both hold.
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

// holdsAs tells whether a life holds a slot and has come to a stage, as a configuration says.
func holdsAs(c *view.Configuration, life view.LifeID, slot shard.Slot, from view.Stage) bool {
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

// holdsAllOf tells which of the writes of a replica that count a server does not hold in its slots.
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

// isApplied judges the writes of a replica beyond from up to a dot that fall into some slots.
func (r *run) isApplied(s *server, slots *shard.Set, from uint64, dot causal.Dot) error {
	for seq := from + 1; seq <= dot.Seq; seq++ {
		covered := causal.Dot{Replica: dot.Replica, Seq: seq}
		w := r.oracle.lookup(covered)
		switch {
		case w == nil:
			return fmt.Errorf("%s covers %s, which nobody wrote", r.names[s.index], covered)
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
