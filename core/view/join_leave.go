package view

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// apply admits a joining node as a member. The entry names the incarnation that the node replaces. So if an earlier
// incarnation lost its data before it joined, its delayed entry cannot displace the current one.
func (e Enter) apply(c *pendingConfig) Outcome {
	i := c.MemberAt(e.Address)
	known := c.MemberOf(e.Life)
	switch {
	case c.HasProxy(i) && known == i+1 && e.Instead == c.Members[i].Life:
		c.promoteProxyOf(i)
	case e.Life == 0 || c.HasEnded(e.Life) || known >= 0 && known != i:
		return Outcome{Result: Refused}
	case known >= 0:
		return Outcome{Result: Already}
	case i < 0 && e.Instead != 0 || i >= 0 && e.Instead != c.Members[i].Life:
		return Outcome{}
	case i < 0:
		c.insertMember(Member{Address: e.Address, Life: e.Life, Joined: c.index})
	case e.Instead == 0:
		c.Members[i].Life = e.Life
		c.startEpoch()
	default:
		c.expelProxyOf(i)
		c.replaceIncarnation(&c.Members[i], e.Life)
	}
	return Outcome{Result: Done}
}

// replaceIncarnation gives the member m, which has lost its data, its new incarnation id. The node becomes a learner of
// the same shard, and copies it under a new replica id. A member that was leaving has nothing left to hand over, and is
// removed once its assignments are gone.
func (c *pendingConfig) replaceIncarnation(m *Member, incarnation IncarnationID) {
	home := shard.ID(0)
	if a := c.currentAssignment(m.Life); a != nil {
		home = a.Shard
	}
	c.endIncarnation(m.Life)
	m.Life, m.LastRequest, m.LastOutcome = incarnation, 0, Outcome{}
	if home != 0 {
		c.assignShard(incarnation, home, c.Layout)
	}
}

// endIncarnation records that an incarnation is gone for good. Its writes survive only if other nodes hold them. It may
// also have been the only holder of writes of incarnations that ended earlier, so their last surviving writes become
// unknown again, unless they had none.
//
// This starts a round of reports (SPEC §13): when a holder of the affected slots applies this entry, it stops accepting
// messages from the ended incarnation, and then reports which of its writes it has.
func (c *pendingConfig) endIncarnation(incarnation IncarnationID) {
	c.startEpoch()
	at, _ := slices.BinarySearch(c.Ended, incarnation)
	c.Ended = slices.Insert(c.Ended, at, incarnation)
	c.Reports = slices.DeleteFunc(c.Reports, func(r ReportedProgress) bool { return r.Life == incarnation })
	var held shard.Set
	for i := range c.Assignments {
		if a := &c.Assignments[i]; a.Life == incarnation {
			if a.Target {
				c.abortReshard()
			}
			c.closeAssignment(a)
			a.Dead = true
			if c.Enables(GuardedRemovals) {
				a.Round = c.nextEpoch // even if it was closed earlier and has no writes; see wasSealedWithout
			}
			held = held.Union(&a.Slots)
		}
	}
	c.noteLossOfImports(&held)
	c.endLogsWithoutQuorum()
	for a := range c.Writers {
		if a.Dead && a.Slots.Intersects(&held) && !(a.Fixed && len(a.Finals) == 0) {
			a.Fixed, a.Finals, a.Round = false, nil, c.nextEpoch
		}
	}
}

// expelMember removes the member at index i without waiting for it to hand over its data. Its incarnation can never
// rejoin. Its proxy is removed with it.
func (c *pendingConfig) expelMember(i int) {
	c.expelProxyOf(i)
	if incarnation := c.Members[i].Life; incarnation != 0 {
		c.endIncarnation(incarnation)
	}
	c.Members = slices.Delete(c.Members, i, i+1)
	c.startEpoch()
}

// apply records that a leaving member is no longer a Raft voter.
func (e VoterRemoved) apply(c *pendingConfig) Outcome {
	for i := range c.Members {
		if m := &c.Members[i]; m.Life == e.Life && m.Leaving && !m.Unseated {
			m.Unseated, c.changed = true, true
			return Outcome{Result: Done}
		}
	}
	return Outcome{}
}

// apply removes a leaving member or a proxy without waiting for it to hand over its data. A delayed Expel entry has no
// effect if the node that it names is neither any more, or if a shard log has come to depend on that node.
func (e Expel) apply(c *pendingConfig) Outcome {
	if c.Enables(GuardedRemovals) && c.LogAtRiskWithout(e.Life, AnyMember) != nil {
		return Outcome{}
	}
	for i := range c.Members {
		if m := &c.Members[i]; m.Life == e.Life && (m.Leaving || c.IsProxy(i)) {
			c.expelMember(i)
			return Outcome{Result: Done}
		}
	}
	return Outcome{}
}

// removeLeavingMembers removes the leaving members that are no longer Raft voters and have handed over all their
// shards, and reports whether there were any.
func (c *pendingConfig) removeLeavingMembers() (changed bool) {
	for i := len(c.Members) - 1; i >= 0; i-- {
		if m := &c.Members[i]; m.Leaving && m.Unseated && !c.hasAssignments(m.Life) {
			c.expelMember(i)
			changed = true
		}
	}
	return changed
}

// HasEnded reports whether an incarnation was a member, but has since been removed or has lost its data. It can never
// be a member again, and its messages are ignored.
func (c *Configuration) HasEnded(incarnation IncarnationID) bool {
	_, ended := slices.BinarySearch(c.Ended, incarnation)
	return ended
}

// HasReported reports whether the log contains a progress report (see Report) from an incarnation, which proves that it
// had persisted a configuration.
func (c *Configuration) HasReported(incarnation IncarnationID) bool {
	return c.lastReport(incarnation) != nil
}

// lastReport returns the last progress report that the log has recorded from a node, or nil.
func (c *Configuration) lastReport(incarnation IncarnationID) *ReportedProgress {
	i, ok := slices.BinarySearchFunc(c.Reports, incarnation, func(r ReportedProgress, incarnation IncarnationID) int { return cmp.Compare(r.Life, incarnation) })
	if !ok {
		return nil
	}
	return &c.Reports[i]
}
