package view

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// apply admits an incarnation. A late Enter from an earlier incarnation, which lost its data before it joined, must
// not end the current one. So the entry names the incarnation that it replaces.
func (e Enter) apply(c *pendingConfig) Outcome {
	i, known := c.MemberAt(e.Address), c.MemberOf(e.Life)
	switch {
	case e.Life == 0 || c.HasEnded(e.Life) || known >= 0 && known != i:
		return Outcome{Result: Refused}
	case known >= 0:
		return Outcome{Result: Already}
	case i < 0 && e.Instead != 0 || i >= 0 && e.Instead != c.Members[i].Life:
		return Outcome{}
	case i < 0:
		c.join(Member{Address: e.Address, Life: e.Life, Joined: c.index})
	case e.Instead == 0:
		c.Members[i].Life = e.Life
		c.startEpoch()
	default:
		c.replaceIncarnation(&c.Members[i], e.Life)
	}
	return Outcome{Result: Done}
}

// replaceIncarnation replaces the incarnation of a member that lost its data. The new one becomes a learner of the
// same shard, under a new replica id. A leaving member has nothing left to hand over, and is removed once its
// assignments are gone.
func (c *pendingConfig) replaceIncarnation(m *Member, life IncarnationID) {
	home := shard.ID(0)
	if a := c.current(m.Life); a != nil {
		home = a.Shard
	}
	c.endIncarnation(m.Life)
	m.Life, m.LastRequest, m.LastOutcome = life, 0, Outcome{}
	if home != 0 {
		c.assign(life, home, c.Layout)
	}
}

// endIncarnation ends an incarnation. Its writes still count only if other nodes hold them. It may have been the only
// holder of writes of incarnations that ended earlier, so their finals are reopened too, except for finals of zero,
// which cannot be lowered.
//
// This starts a round (§20): every holder of the affected slots stops accepting messages from the ended incarnation
// when it applies this entry, and then reports.
func (c *pendingConfig) endIncarnation(life IncarnationID) {
	c.startEpoch()
	at, _ := slices.BinarySearch(c.Ended, life)
	c.Ended = slices.Insert(c.Ended, at, life)
	c.Reports = slices.DeleteFunc(c.Reports, func(r Reported) bool { return r.Life == life })
	var held shard.Set
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == life {
			if a.Target {
				c.abort()
			}
			c.close(a)
			a.Dead = true
			held = held.Union(&a.Slots)
		}
	}
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Dead && a.Slots.Intersects(&held) && !(a.Fixed && len(a.Finals) == 0) {
			a.Fixed, a.Finals, a.Round = false, nil, c.next
		}
	}
}

// expel removes a member and ends its incarnation.
func (c *pendingConfig) expel(i int) {
	if life := c.Members[i].Life; life != 0 {
		c.endIncarnation(life)
	}
	c.Members = slices.Delete(c.Members, i, i+1)
	c.startEpoch()
}

func (e Unseat) apply(c *pendingConfig) Outcome {
	for i := range c.Members {
		if m := &c.Members[i]; m.Life == e.Life && m.Leaving && !m.Unseated {
			m.Unseated, c.changed = true, true
			return Outcome{Result: Done}
		}
	}
	return Outcome{}
}

// apply expels a leaving member. A late Expel has no effect if its incarnation is gone or is not leaving.
func (e Expel) apply(c *pendingConfig) Outcome {
	for i := range c.Members {
		if m := &c.Members[i]; m.Life == e.Life && m.Leaving {
			c.expel(i)
			return Outcome{Result: Done}
		}
	}
	return Outcome{}
}

// removeLeavers removes the leaving members that have neither a vote nor an assignment.
func (c *pendingConfig) removeLeavers() (again bool) {
	for i := len(c.Members) - 1; i >= 0; i-- {
		if m := &c.Members[i]; m.Leaving && m.Unseated && !c.assigned(m.Life) {
			c.expel(i)
			again = true
		}
	}
	return again
}

// HasEnded reports whether an incarnation was a member and has ended. It can never be a member again, and its
// messages are ignored.
func (c *Configuration) HasEnded(life IncarnationID) bool {
	_, ended := slices.BinarySearch(c.Ended, life)
	return ended
}

// HasReported reports whether an incarnation has made a report, which proves that it had persisted a configuration.
func (c *Configuration) HasReported(life IncarnationID) bool { return c.reported(life) != nil }

// reported returns the last report of an incarnation, or nil.
func (c *Configuration) reported(life IncarnationID) *Reported {
	i, ok := slices.BinarySearchFunc(c.Reports, life, func(r Reported, life IncarnationID) int { return cmp.Compare(r.Life, life) })
	if !ok {
		return nil
	}
	return &c.Reports[i]
}
