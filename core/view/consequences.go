package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// settle applies the consequences of an entry (§17) until none is left. It terminates because each one advances state
// that never moves back.
func (c *pendingConfig) settle() {
	for again := true; again; {
		again = c.fixDead()
		again = c.promote() || again
		again = c.switchOver() || again
		again = c.retire() || again
		again = c.removeLeavers() || again
	}
}

// promote turns learners that have completed a full transfer into owners, or marks them prepared if they belong to
// the target layout. A learner with a full transfer from an owner is as good as that owner: if it lacks a write,
// requests wait for it as usual. If a slot has no owner, a learner must hold all surviving writes, and the first one
// that does becomes the source for the others.
func (c *pendingConfig) promote() (again bool) {
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Stage != Learning || a.Claimed < a.Since {
			continue
		}
		orphaned := c.orphaned(a)
		if !orphaned.IsEmpty() && (a.Target || !c.holdsAll(c.have(a.Life), &orphaned)) {
			continue
		}
		again = true
		if a.Target {
			a.Stage = Prepared
			continue
		}
		a.Stage = Serving
		c.startEpoch()
		c.invalidateTransfers(&orphaned)
	}
	return again
}

// serving returns the slots that have an owner.
func (c *Configuration) serving() (slots shard.Set) {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Stage == Serving {
			slots = slots.Union(&a.Slots)
		}
	}
	return slots
}

// orphaned returns the slots of a that have no owner.
func (c *Configuration) orphaned(a *Assignment) shard.Set {
	serving := c.serving()
	return a.Slots.Minus(&serving)
}

// holdsAll reports whether the finals of all closed replica ids in slots are known, and have covers them.
func (c *Configuration) holdsAll(have causal.Coverage, slots *shard.Set) bool {
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Stage == Closed && a.Slots.Intersects(slots) && (!a.Fixed || !a.finalsWithin(have, slots)) {
			return false
		}
	}
	return true
}

// have returns the applied vector that an incarnation has reported.
func (c *Configuration) have(life IncarnationID) causal.Coverage {
	if r := c.reported(life); r != nil {
		return r.Have
	}
	return nil
}

// invalidateTransfers voids the full transfers of all learners of slots, because there is a new source.
func (c *pendingConfig) invalidateTransfers(slots *shard.Set) {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Stage == Learning && a.Slots.Intersects(slots) {
			a.Since = c.next
		}
	}
}

// finalsWithin reports whether have covers the finals of the fixed assignment a within slots.
func (a *Assignment) finalsWithin(have causal.Coverage, slots *shard.Set) bool {
	for i := range a.Finals {
		if part := a.Finals[i].Slots.Intersect(slots); !covered(have, part, causal.Dot{Replica: a.Replica, Seq: a.Finals[i].Seq}) {
			return false
		}
	}
	return true
}

// covered reports whether have covers dot in all of slots.
func covered(have causal.Coverage, slots shard.Set, dot causal.Dot) bool {
	for i := range have {
		if have[i].Vector.Covers(dot) {
			slots = slots.Minus(&have[i].Slots)
		}
	}
	return slots.IsEmpty()
}

// retire retires closed replica ids. Assignments whose slots overlap, directly or indirectly, retire together, so
// that learners have to restart their transfers only once.
func (c *pendingConfig) retire() (again bool) {
	closed := false
	for i := range c.Assignments {
		closed = closed || c.Assignments[i].Stage == Closed
	}
	if !closed {
		return false
	}
	var seen shard.Set
	for i := 0; i < len(c.Assignments); i++ {
		if c.Assignments[i].Slots.Intersects(&seen) {
			continue
		}
		component := c.component(c.Assignments[i].Slots)
		seen = seen.Union(&component)
		if c.retirable(&component) {
			c.retireAll(&component)
			again, i = true, -1 // restart the loop; seen skips this component
		}
	}
	return again
}

// component returns the slots of all assignments that are connected to slots.
func (c *Configuration) component(slots shard.Set) shard.Set {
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

// retirable reports whether all closed replica ids in a component can retire. Their finals must be known, their slots
// must have owners, and their incarnations must have reported. Every ready replica must hold all these writes.
func (c *Configuration) retirable(component *shard.Set) bool {
	closed, serving := false, c.serving()
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Stage != Closed || !a.Slots.Intersects(component) {
			continue
		}
		closed = true
		if !a.Fixed || !serving.Contains(&a.Slots) || !a.Dead && c.unreportedSinceClose(a) {
			return false
		}
	}
	for i := range c.Assignments {
		if a := &c.Assignments[i]; closed && a.ready() && a.Slots.Intersects(component) && !c.inherits(a, c.have(a.Life)) {
			return false
		}
	}
	return closed
}

// ready reports whether other nodes may rely on the assignment's data.
func (a *Assignment) ready() bool { return a.Stage == Serving || a.Stage == Prepared }

// unreportedSinceClose reports whether the incarnation of a closed assignment has not reported since it closed.
func (c *Configuration) unreportedSinceClose(a *Assignment) bool {
	r := c.reported(a.Life)
	return r == nil || r.Epoch < a.Round
}

// inherits reports whether the ready assignment heir, with the applied vector have, holds the writes of the closed
// replica ids in its slots, and all writes held by the incarnations that are leaving these slots.
func (c *Configuration) inherits(heir *Assignment, have causal.Coverage) bool {
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Stage != Closed || !a.Slots.Intersects(&heir.Slots) {
			continue
		}
		if a.Fixed && !a.finalsWithin(have, &heir.Slots) {
			return false
		}
		if !a.Dead && !c.handedOver(a, heir, have) {
			return false
		}
	}
	return true
}

// handedOver reports whether have covers what the incarnation of closed has reported in the slots of heir, except for
// slots that it keeps. That incarnation may be the only holder of a write whose author fails before the handover
// ends. Slots that it regains, perhaps without knowing yet, do not count as kept, because it drops them in between.
func (c *Configuration) handedOver(closed, heir *Assignment, have causal.Coverage) bool {
	r := c.reported(closed.Life)
	if r == nil {
		return true
	}
	kept := c.kept(closed.Life, r.Epoch)
	left := closed.Slots.Minus(&kept)
	left = left.Intersect(&heir.Slots)
	for _, p := range r.Have {
		part := p.Slots.Intersect(&left)
		for _, dot := range p.Vector {
			// For closed replica ids the finals count, and these are checked separately.
			if a := c.find(dot.Replica); a != nil && a.Stage != Closed && !covered(have, part.Intersect(&a.Slots), dot) {
				return false
			}
		}
	}
	return true
}

// kept returns the slots of an incarnation's open assignments that date from the given epoch or earlier.
func (c *Configuration) kept(life IncarnationID, epoch uint64) (slots shard.Set) {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == life && a.Stage != Closed && a.Born <= epoch {
			slots = slots.Union(&a.Slots)
		}
	}
	return slots
}

// retireAll removes the closed assignments of a component. Learners of its slots must restart their transfers, from a
// source that holds all writes of the retired replica ids, since no request names these writes any more.
func (c *pendingConfig) retireAll(component *shard.Set) {
	c.startEpoch()
	c.Assignments = slices.DeleteFunc(c.Assignments, func(a Assignment) bool {
		if a.Stage != Closed || !a.Slots.Intersects(component) {
			return false
		}
		at, _ := slices.BinarySearchFunc(c.Retirements, a.Replica, byRetired)
		c.Retirements = slices.Insert(c.Retirements, at, Retirement{Replica: a.Replica, Epoch: c.next})
		return true
	})
	c.invalidateTransfers(component)
	for i := range c.Reports {
		r := &c.Reports[i]
		// Slots assigned after the report may have been dropped and regained empty.
		held := c.held(r.Life, r.Epoch)
		r.Have = r.Have.Within(&held).Forget(func(replica causal.ReplicaID) bool { return c.find(replica) == nil })
	}
}
