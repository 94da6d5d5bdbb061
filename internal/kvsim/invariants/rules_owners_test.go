package invariants

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = injectDuringRun("reshard.has_enough_nodes", reshardWithOneNode)

// reshardWithOneNode makes a reshard begin with a single node.
func reshardWithOneNode(r *run, o *observation) func() {
	c := r.oracle.newest
	if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.before.Reshard.Started {
		return nil
	}
	return replace(&c.Reshard.Require, c.Reshard.Require[:1])
}

var _ = injectDuringRun("reshard.moves_the_fewest", moveExtraSlots, unbalanceShards)

// unbalanceShards moves a member to the other shard.
func unbalanceShards(r *run, o *observation) func() {
	c := r.oracle.newest
	if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.before.Reshard.Started || c.Reshard.Count != 2 || len(c.Reshard.Require)%2 != 0 {
		return nil
	}
	a := c.Assignment(c.Reshard.Require[0])
	return replace(&a.Shard, 3-a.Shard)
}

// moveExtraSlots gives a reshard a target layout that moves more slots than necessary.
func moveExtraSlots(r *run, o *observation) func() {
	c := r.oracle.newest
	if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.before.Reshard.Started {
		return nil
	}
	if other := shard.InitialLayout(c.Reshard.Count); shard.CountMovedSlots(c.Layout, other) > c.Reshard.Moves {
		return replace(&c.Target, other)
	}
	return nil
}

var _ = injectDuringRun("reshard.is_given_up", func(_ *run, o *observation) func() {
	if s := o.server; processState[reshardProgress](s).started != 0 && s.times.gap <= netsim.Time(s.settings.HeartbeatInterval) {
		return replace(&processState[reshardProgress](s).since, processState[reshardProgress](s).since-3600*netsim.Second)
	}
	return nil
})

var _ = injectDuringRun("owner.has_copied_all", corruptAssignment(func(was, a *view.Assignment) func() {
	if was.Stage != view.Learning || a.Stage != view.Serving && a.Stage != view.Prepared {
		return nil
	}
	return replace(&a.Claimed, 0)
}))

var _ = injectDuringRun("learner.copies_anew", func(r *run, o *observation) func() {
	if e, ok := o.entry.(view.Report); ok && o.server != nil && len(e.Ready) > 0 {
		if a := assignmentOf(o.before, e.Ready[0]); a != nil && a.Stage == view.Learning && a.Since != a.Born && e.Epoch >= a.Since {
			return keepIfDetected("learner.copies_anew", r, o, replace(runState[fullTransfers](r), nil)) // it may have needed no transfer
		}
	}
	return nil
})

var _ = injectDuringRun("report.counts_where_slots_stay", reportUnknownReplica)

// reportUnknownReplica adds an unassigned replica id to a member's report.
func reportUnknownReplica(_ *run, o *observation) func() {
	i := slices.IndexFunc(o.after.Reports, func(r view.ReportedProgress) bool { return len(r.Have) > 0 })
	if i < 0 {
		return nil
	}
	have := o.after.Reports[i].Have.Clone()
	have[0].Vector = have[0].Vector.Raise(causal.Dot{Replica: 1 << 30, Seq: 1})
	return replace(&o.after.Reports[i].Have, have)
}

var _ = injectDuringRun("retired.is_inherited", func(_ *run, o *observation) func() {
	if i := retiredAssignmentIndex(o); i >= 0 {
		return replace(&o.before.Assignments[i].Stage, view.Serving)
	}
	return nil
}, func(_ *run, o *observation) func() {
	i := retiredAssignmentIndex(o)
	if i < 0 || o.before.Assignments[i].Dead || o.after.HasEnded(o.before.Assignments[i].Life) || o.before.Assignments[i].Stage != view.Closed {
		return nil
	}
	return replace(&o.before.Assignments[i].Round, 1<<40)
})

var _ = injectDuringRun("audit.key_counts_are_right", corruptAuditResponse(wire.OpKeyCount, func(r *run, o *observation) func() {
	return replace(&o.response.Count, runState[keyCounts](r).live[r.plan[o.number].Shard]+r.maxKeysAddedByAudit()+1)
}), corruptAuditResponse(wire.OpKeyCount, func(r *run, o *observation) func() {
	if live := runState[keyCounts](r).live[r.plan[o.number].Shard]; live > 0 {
		return replace(&o.response.Count, live-1)
	}
	return nil
}), corruptAuditResponse(wire.OpKeyCount, func(r *run, o *observation) func() { return replace(&r.plan[o.number].Shard, 3) }))
