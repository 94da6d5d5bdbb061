package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// WaitsFor returns the incarnations that delay the retirement of a leaving member's replica ids. These have yet to
// report that they hold the closed replica ids' writes, their own last write, or their response to a round.
func (c *Configuration) WaitsFor(leaver IncarnationID) (lives []IncarnationID) {
	var slots shard.Set
	for _, a := range c.AssignmentsOf(leaver) {
		slots = slots.Union(&a.Slots)
	}
	slots = c.component(slots)
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Dead || a.Life == leaver || !a.Slots.Intersects(&slots) || slices.Contains(lives, a.Life) {
			continue
		}
		switch {
		case a.ready() && !c.inherits(a, c.have(a.Life)),
			a.Stage == Closed && (!a.Fixed || c.unreportedSinceClose(a)),
			c.owesRound(a):
			lives = append(lives, a.Life)
		}
	}
	return lives
}

// owesRound reports whether the incarnation of a has yet to report in the round of some dead assignment.
func (c *Configuration) owesRound(a *Assignment) bool {
	r := c.reported(a.Life)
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
	leaverReport := c.reported(leaver)
	for _, left := range c.AssignmentsOf(leaver) {
		if left.Stage != Closed || !left.Fixed || c.unreportedSinceClose(left) {
			return false
		}
		for i := range c.Assignments {
			heir := &c.Assignments[i]
			common := heir.Slots.Intersect(&left.Slots)
			if !heir.ready() || common.IsEmpty() || slices.Contains(absent, heir.Life) {
				continue
			}
			if have := c.have(heir.Life); !c.inherits(heir, have) || !c.holdsOpen(have, leaverReport.Have, common) {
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

// holdsOpen reports whether have covers, in slots, the leaving member's writes of closed replica ids whose finals are
// still unknown. The leaving member may be the only holder of such a write.
func (c *Configuration) holdsOpen(have, leaverHas causal.Coverage, slots shard.Set) bool {
	for _, p := range leaverHas {
		part := p.Slots.Intersect(&slots)
		for _, dot := range p.Vector {
			if a := c.find(dot.Replica); a != nil && a.Stage == Closed && !a.Fixed && !covered(have, part.Intersect(&a.Slots), dot) {
				return false
			}
		}
	}
	return true
}
