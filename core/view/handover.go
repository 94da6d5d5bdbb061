package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// NodesDelayingRemoval returns the nodes that delay the removal of the leaving member leaver. Each of them has yet to
// report one of three things: that it has received the writes that are being handed over, which write was its own last,
// or which writes it holds from a replica that lost its data.
func (c *Configuration) NodesDelayingRemoval(leaver IncarnationID) (incarnations []IncarnationID) {
	slots := c.connectedSlots(c.slotsWhere(func(a *Assignment) bool { return a.Life == leaver }))
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Dead || a.Life == leaver || !a.Slots.Intersects(&slots) || slices.Contains(incarnations, a.Life) {
			continue
		}
		switch {
		case a.isServingOrPrepared() && !c.hasReceivedHandedOverWrites(a, c.reportedVector(a.Life)),
			a.Stage == Closed && (!a.Fixed || c.hasNotReportedSinceClosing(a)),
			c.owesReportOnDeadReplica(a):
			incarnations = append(incarnations, a.Life)
		}
	}
	return incarnations
}

// owesReportOnDeadReplica reports whether the node with the assignment a has yet to report which writes it holds from
// some replica that lost its data or was expelled.
func (c *Configuration) owesReportOnDeadReplica(a *Assignment) bool {
	for dead := range c.Writers {
		if dead.Dead && !dead.Fixed && a.mayHoldWritesOf(dead) && c.LastReportEpoch(a.Life) < dead.Round {
			return true
		}
	}
	return false
}

// IsLeavingMemberReplicated reports whether the leaving member leaver can be removed although the nodes listed in
// absent lack some of its writes. That requires that every other replica serving its slots has reported all of them. As
// for the retirement of a replica id, the leaving member must have sent a report after its last write.
func (c *Configuration) IsLeavingMemberReplicated(leaver IncarnationID, absent []IncarnationID) bool {
	if !c.AreSlotsServedWithout(leaver, absent) {
		return false
	}
	leaverReport := c.lastReport(leaver)
	for _, left := range c.AssignmentsOf(leaver) {
		if left.Stage != Closed || !left.Fixed || c.hasNotReportedSinceClosing(left) {
			return false
		}
		for i := range c.Assignments {
			heir := &c.Assignments[i]
			common := heir.Slots.Intersect(&left.Slots)
			if !heir.isServingOrPrepared() || common.IsEmpty() || slices.Contains(absent, heir.Life) {
				continue
			}
			if have := c.reportedVector(heir.Life); !c.hasReceivedHandedOverWrites(heir, have) || !c.hasOrphanedWritesOfLeavingMember(have, leaverReport.Have, common) {
				return false
			}
		}
	}
	return true
}

// LacksReportedWrites reports whether a node has reported that it holds all writes of a closed replica id, although its
// applied vector have lacks some of them. Their other holders may have left because of that report, so only the end of
// the node's incarnation lets the cluster stop waiting for them.
func (c *Configuration) LacksReportedWrites(incarnation IncarnationID, have causal.Coverage) bool {
	r := c.lastReport(incarnation)
	if r == nil {
		return false
	}
	slots := c.retainedSlotsAsOf(incarnation, r.Epoch)
	for a := range c.Writers {
		if a.Stage == Closed && a.Fixed && a.allWritesIncludedIn(r.Have, &slots) && !a.allWritesIncludedIn(have, &slots) {
			return true
		}
	}
	return false
}

// AreSlotsServedWithout reports whether each slot of the leaving member leaver is served by a node that is not listed
// in absent.
func (c *Configuration) AreSlotsServedWithout(leaver IncarnationID, absent []IncarnationID) bool {
	left := c.slotsWhere(func(a *Assignment) bool { return a.Life == leaver })
	served := c.slotsWhere(func(a *Assignment) bool { return a.Stage == Serving && !slices.Contains(absent, a.Life) })
	return served.Contains(&left)
}

// hasOrphanedWritesOfLeavingMember reports whether a replica with the applied vector have has received, in slots, the
// writes that a leaving member holds (leaverHas) from former replicas whose last write is still unknown. The leaving
// member may be the only holder of such a write.
func (c *Configuration) hasOrphanedWritesOfLeavingMember(have, leaverHas causal.Coverage, slots shard.Set) bool {
	for _, p := range leaverHas {
		part := p.Slots.Intersect(&slots)
		for _, dot := range p.Vector {
			if a := c.searchAssignment(dot.Replica); a != nil && a.Stage == Closed && !a.Fixed && !hasWriteInAllSlots(have, part.Intersect(&a.Slots), dot) {
				return false
			}
		}
	}
	return true
}
