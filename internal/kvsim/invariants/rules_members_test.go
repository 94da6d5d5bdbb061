package invariants

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = injectDuringRun("search.asks_all_members", func(_ *run, o *harness.Observation) func() {
	if s := o.Server; s.Adopted != nil || o.Server.Input.Full || s.Times.Gap > netsim.Time(s.Settings.HeartbeatInterval) {
		return nil
	}
	return replace(harness.ProcessState[noderules.MemberSearch](o.Server), noderules.MemberSearch{Pending: []string{"n9"}, Since: -netsim.Second})
})

var _ = injectDuringRun("place.is_taken_once", func(r *run, o *harness.Observation) func() {
	if c := o.Server.Adopted; c != nil && slices.Contains(r.Output.Probes, core.ProbeJoined) {
		return replace(&c.Reports, []view.ReportedProgress{{Life: o.Server.Life}})
	}
	return nil
})

var _ = injectDuringRun("leaver.is_waited_for", func(r *run, o *harness.Observation) func() {
	if o.Server.Adopted == nil || !slices.ContainsFunc(o.Server.Adopted.Members, func(m view.Member) bool { return m.Leaving }) {
		return nil
	}
	return undoAll(replace(&o.Server.Settings.ForwardTimeout, time.Hour), replace(&r.Output.Probes, []core.Probe{core.ProbeLeaverSilent}))
})

var _ = injectDuringRun("owner.is_not_the_last", func(_ *run, o *harness.Observation) func() {
	request, _ := o.Entry.(view.Request)
	remove, ok := request.Operation.(view.Remove)
	if at := o.Before.MemberAt(remove.Address); !ok || at < 0 || o.Before == o.After || o.Before.Members[at].Leaving || o.Before.Members[at].Replica == 0 {
		return nil
	}
	own := o.Before.Assignment(o.Before.Members[o.Before.MemberAt(remove.Address)].Replica)
	if still := o.After.MemberOf(own.Life); own.Stage != view.Serving || still >= 0 && !o.After.Members[still].Leaving {
		return nil
	}
	return replace(&own.Shard, own.Shard+100)
})

var _ = injectDuringRun("deletion.waits_for_nobody_absent", func(r *run, o *harness.Observation) func() {
	return keepIfDetected("deletion.waits_for_nobody_absent", r, o, replace(harness.RunState[noderules.RemovalStartTimes](r.Run), noderules.RemovalStartTimes{"n4": 1, "n5": 1}))
})

var _ = injectWhereDetected("final.is_told_by_who_knows", corruptAssignment(func(was, a *view.Assignment) func() {
	if was.Fixed || !a.Fixed || !a.Dead {
		return nil
	}
	return replace(&a.Round, a.Round+1000) // all reports are older
}))

var _ = injectDuringRun("final.opens_at_a_death", skipRoundAfterDeath)

// skipRoundAfterDeath makes a log entry end an incarnation without asking the members which of its writes remain.
func skipRoundAfterDeath(r *run, o *harness.Observation) func() {
	return corruptAssignment(func(was, a *view.Assignment) func() {
		if was.Dead || !a.Dead || was.Fixed || a.Slots.IsEmpty() {
			return nil
		}
		return replace(&a.Round, 0)
	})(r, o)
}

var _ = injectDuringRun("removed.stays_out", func(r *run, o *harness.Observation) func() {
	c := *r.Known.Newest
	if r.Impact.Wipes > 0 || !c.HasEnded(o.Server.FormerLife) {
		return nil
	}
	c.Members = nil
	return undoAll(replace(&r.Known.Newest, &c), replace(&r.AdminCalls, nil))
})
