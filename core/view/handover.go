package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// WaitsFor lists the lives that the replica ids of a leaving member wait for before they retire: who has yet to report that
// it holds what was written, or what it knows of the dead.
func (c *Configuration) WaitsFor(leaver LifeID) (lives []LifeID) {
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

// owesRound tells whether the life of an assignment has yet to say what it holds of a dead one.
func (c *Configuration) owesRound(a *Assignment) bool {
	r := c.reported(a.Life)
	return slices.ContainsFunc(c.Assignments, func(dead Assignment) bool {
		return dead.Dead && !dead.Fixed && a.isPolledFor(&dead) && (r == nil || r.Epoch < dead.Round)
	})
}

// Redundant tells whether a leaving member can go though others, who are absent, do not hold all that it holds: everybody
// else who serves its slots has reported that he does. It reported after it had ceased to write, as those who retire do.
func (c *Configuration) Redundant(leaver LifeID, absent []LifeID) bool {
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

// ServedWithout tells whether somebody who is not absent serves each slot that a leaving member was in charge of.
func (c *Configuration) ServedWithout(leaver LifeID, absent []LifeID) bool {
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

// holdsOpen tells whether have covers in some slots what was told of replica ids of which it is not known yet what counts:
// who told it may be the only one to know of a write of the dead.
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
