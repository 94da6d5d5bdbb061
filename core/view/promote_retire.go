package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// applyConsequences applies the rules that follow every log entry (SPEC §10), such as promoting learners and retiring
// replica ids, until none has any effect. It terminates because each rule advances state that never moves back.
func (c *pendingConfig) applyConsequences() {
	for changed := true; changed; {
		changed = c.finalizeDeadReplicas()
		changed = c.promoteLearners() || changed
		changed = c.switchToTargetLayout() || changed
		changed = c.replaceShardLogs() || changed
		changed = c.updateInterimAssignments() || changed
		changed = c.retireClosedReplicas() || changed
		changed = c.removeLeavingMembers() || changed
	}
}

// promoteLearners lets the new replicas (learners) that have finished copying their shard start serving it as owners.
// If they belong to the layout that a reshard will switch to, it marks them as Prepared instead. It reports whether it
// changed anything. A learner with a full transfer from an owner is as good as that owner: if it lacks a write,
// requests wait for it as usual. If a slot has no owner, a learner must hold all surviving writes, and the first one
// that does becomes the source for the others.
func (c *pendingConfig) promoteLearners() (changed bool) {
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Stage != Learning || a.Claimed < a.Since {
			continue
		}
		orphaned := c.slotsWithoutOwner(a)
		if !orphaned.IsEmpty() && (a.Target || !c.hasAllWritesOfClosedReplicas(c.reportedVector(a.Life), &orphaned)) {
			continue
		}
		changed = true
		if a.Target {
			a.Stage = Prepared
			continue
		}
		c.noteOrphanedSlots(&orphaned)
		a.Stage = Serving
		c.startEpoch()
		c.invalidateTransfers(&orphaned)
	}
	return changed
}

// servedSlots returns the slots that have an owner.
func (c *Configuration) servedSlots() (slots shard.Set) {
	return c.slotsWhere(func(a *Assignment) bool { return a.Stage == Serving })
}

// slotsWithoutOwner returns the slots of the assignment a that no replica is currently serving.
func (c *Configuration) slotsWithoutOwner(a *Assignment) shard.Set {
	serving := c.servedSlots()
	return a.Slots.Minus(&serving)
}

// hasAllWritesOfClosedReplicas reports whether the applied vector have includes all surviving writes that former
// replicas (closed replica ids) made to slots. It returns false while the last write of any of them is unknown.
func (c *Configuration) hasAllWritesOfClosedReplicas(have causal.Coverage, slots *shard.Set) bool {
	for a := range c.Writers {
		if a.Stage == Closed && a.Slots.Intersects(slots) && (!a.Fixed || !a.allWritesIncludedIn(have, slots)) {
			return false
		}
	}
	return true
}

// reportedVector returns the version vectors of the writes that a node has on disk, according to its progress reports
// in the log.
func (c *Configuration) reportedVector(incarnation IncarnationID) causal.Coverage {
	if r := c.lastReport(incarnation); r != nil {
		return r.Have
	}
	return nil
}

// invalidateTransfers makes all learners of the given slots restart their full state transfers, because the slots have
// a new source.
func (c *pendingConfig) invalidateTransfers(slots *shard.Set) {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Stage == Learning && a.Slots.Intersects(slots) {
			a.Since = c.nextEpoch
		}
	}
}

// allWritesIncludedIn reports whether the applied vector have includes, in slots, all writes made under the closed
// assignment a. The last of these writes must be known (a.Fixed).
func (a *Assignment) allWritesIncludedIn(have causal.Coverage, slots *shard.Set) bool {
	for i := range a.Finals {
		if part := a.Finals[i].Slots.Intersect(slots); !hasWriteInAllSlots(have, part, causal.Dot{Replica: a.Replica, Seq: a.Finals[i].Seq}) {
			return false
		}
	}
	return true
}

// hasWriteInAllSlots reports whether the applied vector have includes the write dot in every one of slots.
func hasWriteInAllSlots(have causal.Coverage, slots shard.Set, dot causal.Dot) bool {
	for i := range have {
		if have[i].Vector.Covers(dot) {
			slots = slots.Minus(&have[i].Slots)
		}
	}
	return slots.IsEmpty()
}

// retireClosedReplicas retires the replica ids that make no more writes and whose writes all owners have, so that
// version vectors can omit them. It reports whether there were any. Assignments whose slots overlap, directly or
// indirectly, retire together, so that learners have to restart their transfers only once.
func (c *pendingConfig) retireClosedReplicas() (changed bool) {
	closed := false
	for a := range c.Writers {
		closed = closed || a.Stage == Closed
	}
	if !closed {
		return false
	}
	var seen shard.Set
	for i := 0; i < len(c.Assignments); i++ {
		if c.Assignments[i].Slots.Intersects(&seen) {
			continue
		}
		component := c.connectedSlots(c.Assignments[i].Slots)
		seen = seen.Union(&component)
		if c.canRetire(&component) {
			c.retireClosedReplicasInSlots(&component)
			changed, i = true, -1 // restart the loop; seen skips this component
		}
	}
	return changed
}

// connectedSlots returns slots together with the slots of all assignments that overlap them, directly or through other
// assignments.
func (c *Configuration) connectedSlots(slots shard.Set) shard.Set {
	for {
		before := slots
		for i := range c.Assignments {
			if a := &c.Assignments[i]; a.Slots.Intersects(&slots) {
				slots = slots.Union(&a.Slots)
			}
		}
		if slots == before {
			return slots
		}
	}
}

// canRetire reports whether the ids of all former replicas (closed replica ids) of the slots in component can be
// dropped from version vectors. component is a result of connectedSlots. The last write of each must be known, its
// slots must have owners, and its node must have reported since the close. Every serving or prepared replica must hold
// all these writes.
func (c *Configuration) canRetire(component *shard.Set) bool {
	closed, serving := false, c.servedSlots()
	for a := range c.Writers {
		if a.Stage != Closed || !a.Slots.Intersects(component) {
			continue
		}
		closed = true
		if !a.Fixed || !serving.Contains(&a.Slots) || a.hasLiveNode() && c.hasNotReportedSinceClosing(a) {
			return false
		}
	}
	for i := range c.Assignments {
		if a := &c.Assignments[i]; closed && a.isServingOrPrepared() && a.Slots.Intersects(component) && !c.hasReceivedHandedOverWrites(a, c.reportedVector(a.Life)) {
			return false
		}
	}
	return closed
}

// isServingOrPrepared reports whether the assignment has completed its state transfer and is not closed, so that other
// nodes may rely on its data.
func (a *Assignment) isServingOrPrepared() bool { return a.Stage == Serving || a.Stage == Prepared }

// hasLiveNode reports whether a belongs to a node, not to a shard log, and that node's incarnation has not ended.
func (a *Assignment) hasLiveNode() bool { return a.Life != 0 && !a.Dead }

// hasNotReportedSinceClosing reports whether the node that gave up the shard assignment a has sent no progress report
// since then.
func (c *Configuration) hasNotReportedSinceClosing(a *Assignment) bool {
	return c.LastReportEpoch(a.Life) < a.Round
}

// hasReceivedHandedOverWrites reports whether heir, a replica that is taking over slots and has the applied vector
// have, has received all their data: the writes of the former replicas of these slots, and all writes held by the nodes
// that are leaving them.
func (c *Configuration) hasReceivedHandedOverWrites(heir *Assignment, have causal.Coverage) bool {
	for a := range c.Writers {
		if a.Stage != Closed || !a.Slots.Intersects(&heir.Slots) {
			continue
		}
		if a.Fixed && !a.allWritesIncludedIn(have, &heir.Slots) {
			return false
		}
	}
	for a := range c.Writers { // the more expensive check
		if a.Stage == Closed && a.hasLiveNode() && a.Slots.Intersects(&heir.Slots) && !c.isHandoverComplete(a, heir, have) {
			return false
		}
	}
	return true
}

// isHandoverComplete reports whether the new replica heir, whose applied vector is have, has all writes that the former
// replica closed has reported in the slots that it passes to heir. The former replica's node may be the only holder of
// a write whose author fails before the handover ends. Slots that the node keeps are exempt. Slots that it has been
// assigned again since its report are not, because it drops their data in between.
func (c *Configuration) isHandoverComplete(closed, heir *Assignment, have causal.Coverage) bool {
	r := c.lastReport(closed.Life)
	if r == nil {
		return true
	}
	kept := c.retainedSlotsAsOf(closed.Life, r.Epoch)
	left := closed.Slots.Minus(&kept)
	left = left.Intersect(&heir.Slots)
	for i := range r.Have {
		p := &r.Have[i]
		if !p.Slots.Intersects(&left) {
			continue
		}
		part := p.Slots.Intersect(&left)
		for _, dot := range p.Vector {
			// Skip the writes of former replicas (closed replica ids), which allWritesIncludedIn checks separately.
			if a := c.searchAssignment(dot.Replica); a != nil && a.Stage != Closed && !hasWriteInAllSlots(have, part.Intersect(&a.Slots), dot) {
				return false
			}
		}
	}
	return true
}

// retainedSlotsAsOf returns the slots that were assigned to a node in the given epoch or earlier, and that it has not
// given up.
func (c *Configuration) retainedSlotsAsOf(incarnation IncarnationID, epoch uint64) (slots shard.Set) {
	return c.slotsWhere(func(a *Assignment) bool { return a.Life == incarnation && a.Stage != Closed && a.Born <= epoch })
}

// retireClosedReplicasInSlots retires the replica ids of the former replicas of the slots in component, and removes
// their assignments. Learners of these slots must restart their state transfers from a source that holds all writes of
// the retired replica ids, since no version vector names these writes any more.
func (c *pendingConfig) retireClosedReplicasInSlots(component *shard.Set) {
	c.startEpoch()
	retire := func(a Assignment) bool {
		if a.Stage != Closed || !a.Slots.Intersects(component) {
			return false
		}
		c.keepFinals(&a)
		at, _ := slices.BinarySearchFunc(c.Retirements, a.Replica, compareRetirement)
		c.Retirements = slices.Insert(c.Retirements, at, Retirement{Replica: a.Replica, Epoch: c.nextEpoch})
		return true
	}
	c.Assignments = slices.DeleteFunc(c.Assignments, retire)
	c.Logs = slices.DeleteFunc(c.Logs, func(l ShardLog) bool { return retire(l.Assignment) })
	c.invalidateTransfers(component)
	for i := range c.Reports {
		r := &c.Reports[i]
		// A node's progress report counts only for the slots that it had when it made the report. It may since have
		// dropped the other slots, and been assigned them again without their data.
		held := c.assignedSlotsAsOf(r.Life, r.Epoch)
		isUnassigned := func(replica causal.ReplicaID) bool { return c.searchAssignment(replica) == nil }
		r.Have = r.Have.RestrictToSlots(&held).RemoveReplicas(isUnassigned)
	}
}
