package kvsim

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = breaks("search.asks_all_members", func(_ *run, o *observation) func() {
	if s := o.server; s.adopted != nil || o.server.input.Full || s.times.gap > netsim.Time(s.settings.HeartbeatInterval) {
		return nil
	}
	return replace(processState[quest](o.server), quest{left: []string{"n9"}, since: -netsim.Second})
})

var _ = breaks("place.is_taken_once", func(r *run, o *observation) func() {
	if c := o.server.adopted; c != nil && slices.Contains(r.output.Probes, core.ProbeJoined) {
		return replace(&c.Reports, []view.Reported{{Life: o.server.life}})
	}
	return nil
})

var _ = breaks("leaver.is_waited_for", func(r *run, o *observation) func() {
	if o.server.adopted == nil || !slices.ContainsFunc(o.server.adopted.Members, func(m view.Member) bool { return m.Leaving }) {
		return nil
	}
	return all(replace(&o.server.settings.ForwardTimeout, time.Hour), replace(&r.output.Probes, []core.Probe{core.ProbeLeaverSilent}))
})

var _ = breaks("owner.is_not_the_last", func(_ *run, o *observation) func() {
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

var _ = breaks("deletion.waits_for_nobody_absent", func(r *run, o *observation) func() {
	return ifJudged("deletion.waits_for_nobody_absent", r, o, replace(runState[leavers](r), leavers{"n4": 1, "n5": 1}))
})

var _ = breaks("final.is_told_by_who_knows", ofSettled(false, func(o *observation, _ *view.Assignment) func() {
	return replace[view.Entry](&o.entry, view.Unseat{})
}), ofSettled(true, func(_ *observation, a *view.Assignment) func() {
	return replace(&a.Finals, append([]view.Extent{{Slots: a.Finals[0].Slots, Seq: a.Finals[0].Seq + 1}}, a.Finals[1:]...))
}))

// ofSettled falsifies what an entry has settled of the writes of a replica id.
func ofSettled(dead bool, falsify func(o *observation, a *view.Assignment) func()) breach {
	return func(r *run, o *observation) func() {
		return ofChanged(func(was, a *view.Assignment) func() {
			if was.Fixed || !a.Fixed || a.Dead != dead || len(a.Finals) == 0 || retiredIn(o) >= 0 {
				return nil
			}
			return falsify(o, a)
		})(r, o)
	}
}

var _ = breaks("final.opens_at_a_death", ofNewlyDead)

// ofNewlyDead has nobody asked what is left of a life that an entry ends.
func ofNewlyDead(r *run, o *observation) func() {
	return ofChanged(func(was, a *view.Assignment) func() {
		if was.Dead || !a.Dead || was.Fixed || a.Slots.IsEmpty() {
			return nil
		}
		return replace(&a.Round, 0)
	})(r, o)
}
