package noderules

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// Members report their applied writes in the configuration log. This file checks that the reports up to a log entry
// justify that entry's effects, such as retiring a replica id (SPEC §10).

// AssignmentOf returns the assignment of a replica id, or nil if it has retired.
func AssignmentOf(c *view.Configuration, replica causal.ReplicaID) *view.Assignment {
	for a := range c.Writers {
		if a.Replica == replica {
			return a
		}
	}
	return nil
}

// lastReportedProgress returns the latest epoch and applied vector that an incarnation has reported, including in the
// log entry of o.
func lastReportedProgress(o *harness.Observation, incarnation view.IncarnationID) (epoch uint64, applied causal.Coverage) {
	if r := harness.LastReportOf(o.Before, incarnation); r != nil {
		epoch, applied = r.Epoch, r.Have.Clone()
	}
	if e, ok := o.Entry.(view.Report); ok && e.Life == incarnation {
		held := harness.SlotsHeldSince(o.Before, incarnation, e.Epoch)
		epoch, applied = max(epoch, e.Epoch), applied.Join(e.Have.RestrictToSlots(&held))
	}
	return epoch, applied
}

// coversInAllSlots reports whether an applied vector includes a write in all the given slots.
func coversInAllSlots(applied causal.Coverage, slots shard.Set, dot causal.Dot) bool {
	for i := range applied {
		if applied[i].Vector.Covers(dot) {
			slots = slots.Minus(&applied[i].Slots)
		}
	}
	return dot.Seq == 0 || slots.IsEmpty()
}

// checkHoldersHaveReported checks that every remaining member that may hold writes of a dead replica id has reported
// since that id was closed.
func checkHoldersHaveReported(o *harness.Observation, a *view.Assignment) error {
	for holder := range harness.PointersTo(o.Before.Assignments) {
		if holder.Dead || o.After.HasEnded(holder.Life) || holder.Born >= a.Round || !holder.Slots.Intersects(&a.Slots) {
			continue
		}
		if AssignmentOf(o.After, holder.Replica) == nil { // retired by this entry, possibly before any report was requested
			continue
		}
		if epoch, _ := lastReportedProgress(o, holder.Life); epoch < a.Round {
			return fmt.Errorf("incarnation %s may hold some writes of the dead replica, and has not reported since the id was closed", holder.Life)
		}
	}
	return nil
}

// coversAllValidWrites reports whether an applied vector includes, in the given slots, all writes of a closed replica
// id up to its last sequence numbers.
func coversAllValidWrites(applied causal.Coverage, a *view.Assignment, slots *shard.Set) bool {
	return !slices.ContainsFunc(a.Finals, func(e view.FinalSeqInSlots) bool {
		return !coversInAllSlots(applied, e.Slots.Intersect(slots), causal.Dot{Replica: a.Replica, Seq: e.Seq})
	})
}

// checkSafeToRetire returns an error unless the replicas that take over the slots of assignment a have all its writes,
// so that it can retire.
func checkSafeToRetire(o *harness.Observation, a *view.Assignment) error {
	isLog := o.Before.Log(a.Replica) != nil
	dead := a.Dead || isLog || isEndedByEntry(o.Entry, a.Life, o.Before)               // no incarnation hands over
	endsBeforeServing := dead && a.Stage == view.Prepared && o.Before.ReplicaCount > 0 // the only target of a shard retires at once
	epoch, left := lastReportedProgress(o, a.Life)
	switch {
	case !dead && a.Stage == view.Closed && epoch < a.Round:
		return errors.New("the replica's incarnation has not reported its applied vector since the id was closed")
	case a.Stage != view.Closed && a.Stage != view.Learning && !endsBeforeServing:
		return errors.New("the replica was still active")
	}
	unserved := a.Slots
	for successor := range harness.PointersTo(o.After.Assignments) {
		common := successor.Slots.Intersect(&a.Slots)
		if common.IsEmpty() {
			continue
		}
		if successor.Stage == view.Learning && successor.Since != o.After.Epoch {
			return fmt.Errorf("the state transfer to replica %d, which began earlier, is still valid", successor.Replica)
		}
		if successor.Stage == view.Serving {
			unserved = unserved.Minus(&successor.Slots)
		}
		if successor.Stage != view.Serving && successor.Stage != view.Prepared {
			continue
		}
		_, have := lastReportedProgress(o, successor.Life)
		if a.Fixed && !coversAllValidWrites(have, a, &common) {
			return fmt.Errorf("the successor, incarnation %s, has not reported applying all writes of the retiring replica", successor.Life)
		}
		if !dead {
			if err := checkHandover(o, a, left, epoch, have, common); err != nil {
				return fmt.Errorf("incarnation %s cannot take over: %w", successor.Life, err)
			}
		}
	}
	if !unserved.IsEmpty() {
		return errors.New("some slots of the retiring replica have no serving replica")
	}
	return nil
}

// checkHandover checks that a successor has applied every write that a retiring incarnation holds in the slots that it
// gives up. Writes of closed replica ids are checked separately.
func checkHandover(o *harness.Observation, a *view.Assignment, retiring causal.Coverage, epoch uint64, successor causal.Coverage, common shard.Set) error {
	for i := range o.After.Assignments {
		if kept := &o.After.Assignments[i]; kept.Life == a.Life && kept.Stage != view.Closed && kept.Born <= epoch {
			common = common.Minus(&kept.Slots)
		}
	}
	for _, part := range retiring {
		slots := part.Slots.Intersect(&common)
		for _, dot := range part.Vector {
			of := AssignmentOf(o.After, dot.Replica)
			if of == nil || of.Stage == view.Closed {
				continue
			}
			if !coversInAllSlots(successor, slots.Intersect(&of.Slots), dot) {
				return fmt.Errorf("the retiring incarnation holds write %s, but the successor has not reported applying it", dot)
			}
		}
	}
	return nil
}

// isEndedByEntry reports whether an entry ends an incarnation, or declares that the cluster must not wait for it.
func isEndedByEntry(entry view.Entry, incarnation view.IncarnationID, c *view.Configuration) bool {
	at := c.MemberOf(incarnation)
	switch e := entry.(type) {
	case view.Enter:
		return at >= 0 && e.Address == c.Members[at].Address
	case view.Proxy: // it replaces an earlier proxy, but never the member
		return c.IsProxy(at) && e.Address == c.Members[at].Address && e.After == incarnation
	case view.Evict:
		return e.Life == incarnation
	case view.Expel:
		return e.Life == incarnation
	case view.Advance:
		isSilent := slices.Contains(e.Seen.Silent, incarnation) || slices.Contains(e.Seen.Overdue, incarnation)
		return at >= 0 && e.Step.Kind == view.StepLeave && e.Step.Member == c.Members[at].Address && isSilent
	case view.Request:
		if op, ok := e.Operation.(view.Reconfigure); ok {
			isNamed := at >= 0 && slices.Contains(op.Change.Addresses, c.Members[at].Address)
			return isNamed && op.Change.Force && slices.Contains(op.Seen.Silent, incarnation)
		}
		remove, ok := e.Operation.(view.Remove)
		return ok && at >= 0 && remove.Address == c.Members[at].Address && slices.Contains(remove.Down, incarnation)
	}
	return false
}
