package kvsim

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// This file evaluates the reports in the configuration log up to an entry. They are the evidence that must justify
// the entry's effects (SPEC §17).

// reportOf returns the last report of an incarnation, or nil.
func reportOf(c *view.Configuration, life view.IncarnationID) *view.Reported {
	if i := slices.IndexFunc(c.Reports, func(r view.Reported) bool { return r.Life == life }); i >= 0 {
		return &c.Reports[i]
	}
	return nil
}

// assignmentOf returns the assignment of a replica id, or nil if it has retired.
func assignmentOf(c *view.Configuration, replica causal.ReplicaID) *view.Assignment {
	for i := range c.Assignments {
		if c.Assignments[i].Replica == replica {
			return &c.Assignments[i]
		}
	}
	return nil
}

// heldSince returns the slots that have been assigned to an incarnation since an epoch.
func heldSince(c *view.Configuration, life view.IncarnationID, epoch uint64) (held shard.Set) {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == life && a.Born <= epoch {
			held = held.Union(&a.Slots)
		}
	}
	return held
}

// lastReported returns the latest epoch and coverage that an incarnation has reported, including in the observed
// entry.
func lastReported(o *observation, life view.IncarnationID) (epoch uint64, have causal.Coverage) {
	if r := reportOf(o.before, life); r != nil {
		epoch, have = r.Epoch, r.Have.Clone()
	}
	if e, ok := o.entry.(view.Report); ok && e.Life == life {
		held := heldSince(o.before, life, e.Epoch)
		epoch, have = max(epoch, e.Epoch), have.Join(e.Have.Within(&held))
	}
	return epoch, have
}

// covers reports whether a coverage includes a write in all the given slots.
func covers(have causal.Coverage, slots shard.Set, dot causal.Dot) bool {
	for i := range have {
		if have[i].Vector.Covers(dot) {
			slots = slots.Minus(&have[i].Slots)
		}
	}
	return dot.Seq == 0 || slots.IsEmpty()
}

func checkLiveFinal(o *observation, a *view.Assignment) error {
	e, ok := o.entry.(view.Report)
	if !ok || e.Life != a.Life || e.Epoch < a.Round {
		return errors.New("its incarnation has not reported that number since the id was closed")
	}
	at := slices.IndexFunc(e.Sealed, func(dot causal.Dot) bool { return dot.Replica == a.Replica })
	if slot, _ := a.Slots.First(); at < 0 || a.Final(slot) != e.Sealed[at].Seq {
		return errors.New("its incarnation reported a different number")
	}
	return nil
}

func checkDeadFinal(o *observation, a *view.Assignment) error {
	var most [shard.Slots]uint64
	retired := false
	for holder := range each(o.before.Assignments) {
		if holder.Dead || o.after.HasEnded(holder.Life) || holder.Born >= a.Round || !holder.Slots.Intersects(&a.Slots) {
			continue
		}
		if assignmentOf(o.after, holder.Replica) == nil { // retired by this entry, possibly before any report was requested
			retired = true
			continue
		}
		epoch, have := lastReported(o, holder.Life)
		if epoch < a.Round {
			return fmt.Errorf("incarnation %s may hold some of its writes, and has not reported since the id was closed", holder.Life)
		}
		for slot := range shard.Slot(shard.Slots) {
			if a.Slots.Has(slot) {
				most[slot] = max(most[slot], have.At(slot).Get(a.Replica))
			}
		}
	}
	for slot := range shard.Slot(shard.Slots) {
		if !retired && a.Slots.Has(slot) && a.Final(slot) != most[slot] {
			return fmt.Errorf("the last sequence number is %d in slot %d, but the highest reported one is %d", a.Final(slot), slot, most[slot])
		}
	}
	return nil
}

// coversFinals reports whether a coverage includes, in the given slots, all writes of a closed replica id that count.
func coversFinals(have causal.Coverage, a *view.Assignment, slots *shard.Set) bool {
	return !slices.ContainsFunc(a.Finals, func(e view.Extent) bool {
		return !covers(have, e.Slots.Intersect(slots), causal.Dot{Replica: a.Replica, Seq: e.Seq})
	})
}

func inherited(o *observation, a *view.Assignment) error {
	dead := a.Dead || endedBy(o.entry, a.Life, o.before)
	epoch, left := lastReported(o, a.Life)
	switch {
	case !dead && a.Stage == view.Closed && epoch < a.Round:
		return errors.New("its incarnation has not reported its applied vector since the id was closed")
	case a.Stage != view.Closed && a.Stage != view.Learning:
		return errors.New("it was still active")
	}
	unserved := a.Slots
	for heir := range each(o.after.Assignments) {
		common := heir.Slots.Intersect(&a.Slots)
		if common.IsEmpty() {
			continue
		}
		if heir.Stage == view.Learning && heir.Since != o.after.Epoch {
			return fmt.Errorf("the state transfer to replica %d, which began earlier, is still valid", heir.Replica)
		}
		if heir.Stage == view.Serving {
			unserved = unserved.Minus(&heir.Slots)
		}
		if heir.Stage != view.Serving && heir.Stage != view.Prepared {
			continue
		}
		_, have := lastReported(o, heir.Life)
		if a.Fixed && !coversFinals(have, a, &common) {
			return fmt.Errorf("incarnation %s has not reported having all of its writes", heir.Life)
		}
		if !dead {
			if err := handedOver(o, a, left, epoch, have, common); err != nil {
				return fmt.Errorf("%s %w", heir.Life, err)
			}
		}
	}
	if !unserved.IsEmpty() {
		return errors.New("some of its slots have no serving replica")
	}
	return nil
}

// handedOver checks that a successor has all writes of open replica ids that an incarnation holds in the slots it is
// leaving.
func handedOver(o *observation, a *view.Assignment, left causal.Coverage, epoch uint64, have causal.Coverage, common shard.Set) error {
	for i := range o.after.Assignments {
		if kept := &o.after.Assignments[i]; kept.Life == a.Life && kept.Stage != view.Closed && kept.Born <= epoch {
			common = common.Minus(&kept.Slots)
		}
	}
	for _, part := range left {
		slots := part.Slots.Intersect(&common)
		for _, dot := range part.Vector {
			of := assignmentOf(o.after, dot.Replica)
			if of == nil || of.Stage == view.Closed {
				continue
			}
			if !covers(have, slots.Intersect(&of.Slots), dot) {
				return fmt.Errorf("has not reported having %s, which the retiring incarnation holds", dot)
			}
		}
	}
	return nil
}

// endedBy reports whether an entry ends an incarnation, or declares that the cluster must not wait for it.
func endedBy(entry view.Entry, life view.IncarnationID, c *view.Configuration) bool {
	at := c.MemberOf(life)
	switch e := entry.(type) {
	case view.Enter:
		return at >= 0 && e.Address == c.Members[at].Address
	case view.Expel:
		return e.Life == life
	case view.Request:
		remove, ok := e.Operation.(view.Remove)
		return ok && at >= 0 && remove.Address == c.Members[at].Address && slices.Contains(remove.Down, life)
	}
	return false
}

// withinFinals returns an error if a coverage includes writes of a dead replica id beyond its final sequence numbers.
func withinFinals(have causal.Coverage, a *view.Assignment) error {
	for i := range have {
		beyond := have[i].Slots.Intersect(&a.Slots)
		has := have[i].Vector.Get(a.Replica)
		for k := range a.Finals {
			if has <= a.Finals[k].Seq {
				beyond = beyond.Minus(&a.Finals[k].Slots)
			}
		}
		if slot, some := beyond.First(); some && has > 0 {
			return fmt.Errorf("for dead replica %d it covers %s in slot %d, but the last sequence number is %d", a.Replica, words.Counted(int(has), "write"), slot, a.Final(slot))
		}
	}
	return nil
}
