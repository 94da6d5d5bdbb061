package invariants

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = injectDuringRun("reshard.has_enough_nodes", reshardWithOneNode)

// reshardWithOneNode makes a reshard begin with a single node.
func reshardWithOneNode(r *run, o *harness.Observation) func() {
	c := r.Known.Newest
	if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.Before.Reshard.Started {
		return nil
	}
	return replace(&c.Reshard.Require, c.Reshard.Require[:1])
}

var _ = injectDuringRun("reshard.moves_the_fewest", moveExtraSlots, unbalanceShards)

// unbalanceShards moves a member to the other shard.
func unbalanceShards(r *run, o *harness.Observation) func() {
	c := r.Known.Newest
	if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.Before.Reshard.Started || c.Reshard.Count != 2 || len(c.Reshard.Require)%2 != 0 {
		return nil
	}
	a := c.Assignment(c.Reshard.Require[0])
	return replace(&a.Shard, 3-a.Shard)
}

// moveExtraSlots gives a reshard a target layout that moves more slots than necessary.
func moveExtraSlots(r *run, o *harness.Observation) func() {
	c := r.Known.Newest
	if c.Reshard.Phase != view.Copying || c.Reshard.Started == o.Before.Reshard.Started {
		return nil
	}
	if other := shard.InitialLayout(c.Reshard.Count); shard.CountMovedSlots(c.Layout, other) > c.Reshard.Moves {
		return replace(&c.Target, other)
	}
	return nil
}

var _ = injectDuringRun("reshard.is_given_up", func(_ *run, o *harness.Observation) func() {
	if s := o.Server; harness.ProcessState[noderules.ReshardProgress](s).Started != 0 && s.Times.Gap <= netsim.Time(s.Settings.HeartbeatInterval) {
		return replace(&harness.ProcessState[noderules.ReshardProgress](s).Since, harness.ProcessState[noderules.ReshardProgress](s).Since-3600*netsim.Second)
	}
	return nil
})

var _ = injectDuringRun("owner.has_copied_all", corruptAssignment(func(was, a *view.Assignment) func() {
	if was.Stage != view.Learning || a.Stage != view.Serving && a.Stage != view.Prepared {
		return nil
	}
	return replace(&a.Claimed, 0)
}))

var _ = injectDuringRun("learner.copies_anew", func(r *run, o *harness.Observation) func() {
	if e, ok := o.Entry.(view.Report); ok && o.Server != nil && len(e.Ready) > 0 {
		if a := noderules.AssignmentOf(o.Before, e.Ready[0]); a != nil && a.Stage == view.Learning && a.Since != a.Born && e.Epoch >= a.Since {
			return keepIfDetected("learner.copies_anew", r, o, replace(harness.RunState[noderules.FullTransfers](r.Run), nil)) // it may have needed no transfer
		}
	}
	return nil
})

var _ = injectDuringRun("report.counts_where_slots_stay", reportUnknownReplica)

// reportUnknownReplica adds an unassigned replica id to a member's report.
func reportUnknownReplica(_ *run, o *harness.Observation) func() {
	i := slices.IndexFunc(o.After.Reports, func(r view.ReportedProgress) bool { return len(r.Have) > 0 })
	if i < 0 {
		return nil
	}
	have := o.After.Reports[i].Have.Clone()
	have[0].Vector = have[0].Vector.Raise(causal.Dot{Replica: 1 << 30, Seq: 1})
	return replace(&o.After.Reports[i].Have, have)
}

var _ = injectDuringRun("retired.is_inherited", func(_ *run, o *harness.Observation) func() {
	if i := retiredAssignmentIndex(o); i >= 0 {
		return replace(&o.Before.Assignments[i].Stage, view.Serving)
	}
	return nil
}, func(_ *run, o *harness.Observation) func() {
	i := retiredAssignmentIndex(o)
	if i < 0 || o.Before.Assignments[i].Dead || o.After.HasEnded(o.Before.Assignments[i].Life) || o.Before.Assignments[i].Stage != view.Closed {
		return nil
	}
	return replace(&o.Before.Assignments[i].Round, 1<<40)
})

var _ = injectDuringRun("audit.key_counts_are_right", corruptAuditResponse(wire.OpKeyCount, func(r *run, o *harness.Observation) func() {
	return replace(&o.Response.Count, harness.RunState[keyCounts](r.Run).live[r.plan[o.Number].Shard]+r.maxKeysAddedByAudit()+1)
}), corruptAuditResponse(wire.OpKeyCount, func(r *run, o *harness.Observation) func() {
	if live := harness.RunState[keyCounts](r.Run).live[r.plan[o.Number].Shard]; live > 0 {
		return replace(&o.Response.Count, live-1)
	}
	return nil
}), corruptAuditResponse(wire.OpKeyCount, func(r *run, o *harness.Observation) func() { return replace(&r.plan[o.Number].Shard, 3) }))
