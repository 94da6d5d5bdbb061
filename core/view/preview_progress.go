package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
)

// A preview has no reports from the members. It assumes that the available ones finish their copies and handovers.

// after returns the configuration that results from an edit and its consequences.
func (c observed) after(edit func(*pendingConfig)) observed {
	c.Configuration, _ = c.derive(c.Index+1, func(draft *pendingConfig) Outcome {
		edit(draft)
		return Outcome{}
	})
	return c
}

// settle returns the configuration in which the available members have finished all work in progress.
func (c observed) settle() observed {
	for before := uint64(0); before != c.Index; {
		before = c.Index
		c = c.after(c.finishCopies)
		c = c.after(c.finishHandovers)
		c = c.after(c.finishLeaving)
	}
	return c
}

func (c observed) finishCopies(draft *pendingConfig) {
	served := c.slotsWhere(func(a *Assignment) bool { return a.Stage == Serving && c.isAvailable(a.Life) })
	for i := range draft.Assignments {
		a := &draft.Assignments[i]
		if a.Stage != Learning {
			continue
		}
		switch m := &c.Members[c.MemberOf(a.Life)]; {
		case a.Target && c.isUp(m) && served.Contains(&a.Slots):
			a.Stage = Prepared
			draft.startEpoch()
		case a.Target && slices.Contains(c.Reshard.Require, a.Replica):
			draft.abortReshard()
		case !a.Target && c.isUp(m) && c.isCopy(m) && c.hasSource(c.Shard(a.Shard)):
			a.Stage = Serving
			draft.startEpoch()
		}
	}
}

func (c observed) finishHandovers(draft *pendingConfig) {
	for i := range draft.Logs {
		if l := &draft.Logs[i]; l.Stage == Closed && !l.Fixed && c.hasQuorum(l) {
			Seal{Final: causal.Dot{Replica: l.Replica, Seq: 1}}.apply(draft)
		}
	}
	for a := range c.Writers {
		if a.Stage == Closed && draft.searchAssignment(a.Replica) != nil && c.absentFromHandover(a) == "" {
			draft.retireClosedReplicasInSlots(new(c.connectedSlots(a.Slots)))
		}
	}
}

func (c observed) finishLeaving(draft *pendingConfig) {
	for i := range c.Members {
		m := &c.Members[i]
		if m.Leaving && c.isUp(m) && (m.Unseated || c.voterMargin() > 0) && c.AreSlotsServedWithout(m.Life, c.seen.Unavailable) {
			draft.expelMember(draft.MemberOf(m.Life))
		}
	}
}
