package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// WaitsFor returns the incarnations that delay the removal of the leaving member leaver. Each of them has yet to report
// one of three things: that it holds the writes of the closed replica ids, its own last write, or which writes of a
// dead replica id it holds.
func (c *Configuration) WaitsFor(leaver IncarnationID) (incarnations []IncarnationID) {
	var slots shard.Set
	for _, a := range c.AssignmentsOf(leaver) {
		slots = slots.Union(&a.Slots)
	}
	slots = c.connectedSlots(slots)
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Dead || a.Life == leaver || !a.Slots.Intersects(&slots) || slices.Contains(incarnations, a.Life) {
			continue
		}
		switch {
		case a.isServingOrPrepared() && !c.hasInheritedWrites(a, c.reportedVector(a.Life)),
			a.Stage == Closed && (!a.Fixed || c.lacksReportSinceClose(a)),
			c.owesRoundReport(a):
			incarnations = append(incarnations, a.Life)
		}
	}
	return incarnations
}

// owesRoundReport reports whether the node of the assignment a has yet to report which writes of some dead assignment
// it holds.
func (c *Configuration) owesRoundReport(a *Assignment) bool {
	r := c.lastReport(a.Life)
	return slices.ContainsFunc(c.Assignments, func(dead Assignment) bool {
		return dead.Dead && !dead.Fixed && a.isPolledFor(&dead) && (r == nil || r.Epoch < dead.Round)
	})
}

// Redundant reports whether a leaving member can be removed although the absent incarnations lack some of its writes.
// That requires that every other replica serving its slots has reported all of them. As for retirement, the leaving
// member must have reported after its last write.
func (c *Configuration) Redundant(leaver IncarnationID, absent []IncarnationID) bool {
	if !c.ServedWithout(leaver, absent) {
		return false
	}
	leaverReport := c.lastReport(leaver)
	for _, left := range c.AssignmentsOf(leaver) {
		if left.Stage != Closed || !left.Fixed || c.lacksReportSinceClose(left) {
			return false
		}
		for i := range c.Assignments {
			heir := &c.Assignments[i]
			common := heir.Slots.Intersect(&left.Slots)
			if !heir.isServingOrPrepared() || common.IsEmpty() || slices.Contains(absent, heir.Life) {
				continue
			}
			if have := c.reportedVector(heir.Life); !c.hasInheritedWrites(heir, have) || !c.coversWritesWithUnknownFinal(have, leaverReport.Have, common) {
				return false
			}
		}
	}
	return true
}

// ServedWithout reports whether each slot of a leaving member has an owner that is not absent.
func (c *Configuration) ServedWithout(leaver IncarnationID, absent []IncarnationID) bool {
	var left shard.Set
	for _, a := range c.AssignmentsOf(leaver) {
		left = left.Union(&a.Slots)
	}
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Stage == Serving && !slices.Contains(absent, a.Life) {
			left = left.Minus(&a.Slots)
		}
	}
	return left.IsEmpty()
}

// coversWritesWithUnknownFinal reports whether the applied vector have includes, in slots, the writes that a leaving
// member holds (leaverHas) from closed replica ids whose last write is still unknown. The leaving member may be the
// only holder of such a write.
func (c *Configuration) coversWritesWithUnknownFinal(have, leaverHas causal.Coverage, slots shard.Set) bool {
	for _, p := range leaverHas {
		part := p.Slots.Intersect(&slots)
		for _, dot := range p.Vector {
			if a := c.searchAssignment(dot.Replica); a != nil && a.Stage == Closed && !a.Fixed && !coversInSlots(have, part.Intersect(&a.Slots), dot) {
				return false
			}
		}
	}
	return true
}
