package invariants

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = injectDuringRun("search.asks_all_members", func(_ *run, o *observation) func() {
	if s := o.server; s.adopted != nil || o.server.input.Full || s.times.gap > netsim.Time(s.settings.HeartbeatInterval) {
		return nil
	}
	return replace(processState[memberSearch](o.server), memberSearch{pending: []string{"n9"}, since: -netsim.Second})
})

var _ = injectDuringRun("place.is_taken_once", func(r *run, o *observation) func() {
	if c := o.server.adopted; c != nil && slices.Contains(r.output.Probes, core.ProbeJoined) {
		return replace(&c.Reports, []view.ReportedProgress{{Life: o.server.life}})
	}
	return nil
})

var _ = injectDuringRun("leaver.is_waited_for", func(r *run, o *observation) func() {
	if o.server.adopted == nil || !slices.ContainsFunc(o.server.adopted.Members, func(m view.Member) bool { return m.Leaving }) {
		return nil
	}
	return undoAll(replace(&o.server.settings.ForwardTimeout, time.Hour), replace(&r.output.Probes, []core.Probe{core.ProbeLeaverSilent}))
})

var _ = injectDuringRun("owner.is_not_the_last", func(_ *run, o *observation) func() {
	request, _ := o.entry.(view.Request)
	remove, ok := request.Operation.(view.Remove)
	if at := o.before.MemberAt(remove.Address); !ok || at < 0 || o.before == o.after || o.before.Members[at].Leaving || o.before.Members[at].Replica == 0 {
		return nil
	}
	own := o.before.Assignment(o.before.Members[o.before.MemberAt(remove.Address)].Replica)
	if still := o.after.MemberOf(own.Life); own.Stage != view.Serving || still >= 0 && !o.after.Members[still].Leaving {
		return nil
	}
	return replace(&own.Shard, own.Shard+100)
})

var _ = injectDuringRun("deletion.waits_for_nobody_absent", func(r *run, o *observation) func() {
	return keepIfDetected("deletion.waits_for_nobody_absent", r, o, replace(runState[removalStartTimes](r), removalStartTimes{"n4": 1, "n5": 1}))
})

var _ = injectWhereDetected("final.is_told_by_who_knows", corruptAssignment(func(was, a *view.Assignment) func() {
	if was.Fixed || !a.Fixed || !a.Dead {
		return nil
	}
	return replace(&a.Round, a.Round+1000) // all reports are older
}))

var _ = injectDuringRun("final.opens_at_a_death", skipRoundAfterDeath)

// skipRoundAfterDeath makes a log entry end an incarnation without asking the members which of its writes remain.
func skipRoundAfterDeath(r *run, o *observation) func() {
	return corruptAssignment(func(was, a *view.Assignment) func() {
		if was.Dead || !a.Dead || was.Fixed || a.Slots.IsEmpty() {
			return nil
		}
		return replace(&a.Round, 0)
	})(r, o)
}
