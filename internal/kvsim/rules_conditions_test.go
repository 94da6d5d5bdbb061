package kvsim

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = wrecks("write.takes_the_place_it_names", expectsAnother)

// expectsAnother has all conditional writes expect a value that no client has written.
func expectsAnother(_ *testing.T, r *run) {
	for number := range r.opStates {
		r.opStates[number].expects = valueCondition{value: `"another"`}
	}
}

var _ = wrecks("linearizability", expectsAnother)

var _ = breaks("condition.agrees_with_its_answer",
	expectsAt(wire.StatusUnmet, valueCondition{not: true}), expectsAt(wire.StatusCreated, valueCondition{any: true}),
	expectsAt(wire.StatusReplaced, valueCondition{not: true, any: true}))

// expectsAt gives another condition to a write that is answered so.
func expectsAt(status wire.Status, e valueCondition) breach {
	return func(r *run, o *observation) func() {
		if o.response.Status != status || r.plan[o.number].If == unconditional {
			return nil
		}
		return replace(&r.opStates[o.number].expects, e)
	}
}

var _ = breaks("write.is_later_than_earlier_mandates", decidedLater)

// decidedLater has an earlier holder of the mandate have dated its writes later.
func decidedLater(r *run, o *observation) func() {
	owners, ballot := o.server.machine.LeaderLease()
	if ballot == (mandate.Ballot{}) || r.plan[o.accepted.Request-1].If == unconditional {
		return nil
	}
	return replace(runState[[]tenure](r), []tenure{{owners: owners, ballot: mandate.Ballot{Time: 1}, first: 1, last: o.newWrite.order.clock}})
}

var _ = breaks("write.anew_changes_nothing", livesLonger)

// livesLonger has a value that is written anew expire later than it would have.
func livesLonger(_ *run, o *observation) func() {
	if o.accepted.Anew == nil || o.accepted.Anew.TTL == 0 {
		return nil
	}
	return replace(&o.accepted.Anew.TTL, o.accepted.Anew.TTL+10)
}

var _ = breaks("condition.is_judged_with_fresh_votes", func(r *run, o *observation) func() {
	f := &r.opStates[o.number]
	if o.response.Status != wire.StatusUnmet || f.forwarded || f.proxied || o.server.owners() < 2 {
		return nil
	}
	return replace(&processState[ballots](o.server).answered, nil)
})

var _ = breaks("mandate.is_kept", func(r *run, o *observation) func() {
	if r.received == nil || o.server.owners() < 3 {
		return nil
	}
	if said, ok := r.received.Body.(*wire.LeaderLease); !ok || !said.Answer {
		return nil
	}
	return all(replace(&processState[ballots](o.server).refused, nil),
		replace(&r.output.Probes, []core.Probe{core.ProbeMandateLost, core.ProbeConditionUnknown}))
})

var _ = breaks("vote.is_of_who_has_everything", func(r *run, o *observation) func() {
	vote, s := sent[*wire.LeaderLease](r, -1), o.server
	if vote == nil || !vote.Message.Body.(*wire.LeaderLease).Answer || s.adopted == nil {
		return nil
	}
	at := electorate{vote.Message.Body.(*wire.LeaderLease).Owners, s.life}
	had := runState[voters](r).had[at]
	runState[voters](r).had[at] = causal.Coverage{{Slots: s.adopted.Shard(s.machine.Shard()).Slots, Vector: beyond(nil, s.machine.Replica()).Raise(
		causal.Dot{Replica: s.machine.Replica(), Seq: 1 << 40})}}
	return func() { runState[voters](r).had[at] = had }
}, func(r *run, o *observation) func() {
	vote, s := sent[*wire.LeaderLease](r, -1), o.server
	if vote == nil || !vote.Message.Body.(*wire.LeaderLease).Answer || s.owners() < 2 {
		return nil
	}
	at := electorate{vote.Message.Body.(*wire.LeaderLease).Owners, s.life}
	since, isNew := runState[voters](r).since[at]
	setMapEntry(&runState[voters](r).since, at, r.world.Now()+1)
	return func() {
		if runState[voters](r).since[at] = since; !isNew {
			delete(runState[voters](r).since, at)
		}
	}
})

var _ = breaksWhereJudged("mandate.is_handed_over",
	func(r *run, o *observation) func() { // it has announced nothing
		c := new(candidacy)
		c.note(r, o.server)
		return replace(processState[candidacy](o.server), *c)
	},
	func(_ *run, o *observation) func() {
		_, ballot := o.server.machine.LeaderLease()
		return replace(&processState[abdication](o.server).ended, ballot)
	},
)
