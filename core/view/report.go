package view

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Reported is the sum of an incarnation's reports: a lower bound on its applied vector in the slots of its
// assignments.
type Reported struct {
	Life  IncarnationID
	Epoch uint64 // epoch of the last report
	Have  causal.Coverage
}

// ReportedIn returns the epoch of an incarnation's last report, or zero if it has made none.
func (c *Configuration) ReportedIn(life IncarnationID) uint64 {
	if r := c.reported(life); r != nil {
		return r.Epoch
	}
	return 0
}

// apply records a report. Vectors never shrink while an incarnation holds the slots, so reports of one epoch can be
// merged in any order. A report from an earlier epoch than the last one adds nothing.
func (e Report) apply(c *pendingConfig) Outcome {
	if e.Life == 0 || c.MemberOf(e.Life) < 0 || e.Epoch > c.Epoch {
		return Outcome{}
	}
	last := c.reported(e.Life)
	if last != nil && e.Epoch < last.Epoch {
		return Outcome{}
	}
	held := c.held(e.Life, e.Epoch)
	have := e.Have.Within(&held) // data in slots that it has lost since is gone, even if it has regained them
	have = have.Forget(func(replica causal.ReplicaID) bool { return c.find(replica) == nil })
	at, known := slices.BinarySearchFunc(c.Reports, e.Life, func(r Reported, life IncarnationID) int { return cmp.Compare(r.Life, life) })
	if !known {
		c.Reports = slices.Insert(c.Reports, at, Reported{Life: e.Life}) // epoch 0, so that this report counts as a change
	}
	r := &c.Reports[at]
	merged := r.Have.Clone().Join(have)
	if r.Epoch != e.Epoch || !r.Have.Equal(merged) {
		r.Epoch, r.Have, c.changed = e.Epoch, merged, true
	}
	e.seal(c)
	e.claim(c)
	if !c.changed {
		return Outcome{}
	}
	return Outcome{Result: Done}
}

// seal fixes the finals of the closed replica ids whose last write is in the report. Only their own incarnation may
// report that.
func (e Report) seal(c *pendingConfig) {
	for _, dot := range e.Sealed {
		a := c.find(dot.Replica)
		if a == nil || a.Life != e.Life || a.Stage != Closed || a.Fixed || e.Epoch < a.Round {
			continue // a report from an earlier epoch predates the close, and writes may have followed
		}
		a.Fixed, c.changed = true, true
		if dot.Seq > 0 {
			a.Finals = []Extent{{Slots: a.Slots, Seq: dot.Seq}}
		}
	}
}

// claim records the learners that have completed a full transfer.
func (e Report) claim(c *pendingConfig) {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == e.Life && a.Stage == Learning && a.Claimed < e.Epoch && slices.Contains(e.Ready, a.Replica) {
			a.Claimed, c.changed = e.Epoch, true
		}
	}
}

// held returns the slots that have been assigned to an incarnation since the given epoch or earlier.
func (c *Configuration) held(life IncarnationID, epoch uint64) (slots shard.Set) {
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == life && a.Born <= epoch {
			slots = slots.Union(&a.Slots)
		}
	}
	return slots
}

// fixDead fixes the finals of dead replica ids whose rounds are complete.
func (c *pendingConfig) fixDead() (again bool) {
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if !a.Dead || a.Fixed {
			continue
		}
		if finals, complete := c.round(a); complete {
			a.Fixed, a.Finals = true, finals
			c.Rounds++
			again = true
		}
	}
	return again
}

// round computes the finals of a dead replica id: for each slot, the highest sequence number that any node holds. It
// is complete once all polled incarnations have reported. Later assignments are not polled, since they got their data
// from these. If no holder is left, the final is zero.
func (c *Configuration) round(dead *Assignment) (finals []Extent, complete bool) {
	var most [shard.Slots]uint64
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if !a.isPolledFor(dead) {
			continue
		}
		r := c.reported(a.Life)
		if r == nil || r.Epoch < dead.Round {
			return nil, false
		}
		for k := range r.Have {
			part := r.Have[k].Slots.Intersect(&dead.Slots)
			seq := r.Have[k].Vector.Get(dead.Replica)
			for slot := range most {
				if part.Has(shard.Slot(slot)) {
					most[slot] = max(most[slot], seq)
				}
			}
		}
	}
	return extents(&most), true
}

// isPolledFor reports whether the round on the dead assignment polls a.
func (a *Assignment) isPolledFor(dead *Assignment) bool {
	return !a.Dead && a.Born < dead.Round && a.Slots.Intersects(&dead.Slots)
}

// extents groups slots by their sequence number.
func extents(seqs *[shard.Slots]uint64) (short []Extent) {
	for slot, seq := range seqs {
		if seq == 0 {
			continue
		}
		at, known := slices.BinarySearchFunc(short, seq, func(e Extent, seq uint64) int { return cmp.Compare(e.Seq, seq) })
		if !known {
			short = slices.Insert(short, at, Extent{Seq: seq})
		}
		short[at].Slots.Add(shard.Slot(slot))
	}
	return short
}
