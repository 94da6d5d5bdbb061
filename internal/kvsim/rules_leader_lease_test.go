package kvsim

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = injectDuringRun("write.is_later_than_earlier_mandates", addOverlappingLease)

// addOverlappingLease records an earlier leader lease whose writes have timestamps as high as that of the new write.
func addOverlappingLease(r *run, o *observation) func() {
	owners, ballot := o.server.machine.LeaderLease()
	if ballot == (mandate.Ballot{}) || r.plan[o.accepted.Request-1].If == unconditional {
		return nil
	}
	return replace(runState[[]leaseSpan](r), []leaseSpan{{owners: owners, ballot: mandate.Ballot{Time: 1}, first: 1, last: o.newWrite.order.clock}})
}

var _ = injectDuringRun("write.anew_changes_nothing", extendRewriteTTL)

// extendRewriteTTL makes a rewritten value expire later than the original.
func extendRewriteTTL(_ *run, o *observation) func() {
	if o.accepted.Anew == nil || o.accepted.Anew.TTL == 0 {
		return nil
	}
	return replace(&o.accepted.Anew.TTL, o.accepted.Anew.TTL+10)
}

var _ = injectDuringRun("condition.is_judged_with_fresh_votes", func(r *run, o *observation) func() {
	f := &r.opStates[o.number]
	if o.response.Status != wire.StatusUnmet || f.forwarded || f.proxied || o.server.numOwners() < 2 {
		return nil
	}
	return replace(&processState[leaseVotes](o.server).confirmedRound, nil)
})

var _ = injectDuringRun("mandate.is_kept", func(r *run, o *observation) func() {
	if r.received == nil || o.server.numOwners() < 3 {
		return nil
	}
	if message, ok := r.received.Body.(*wire.LeaderLease); !ok || !message.Answer {
		return nil
	}
	return undoAll(replace(&processState[leaseVotes](o.server).refused, nil),
		replace(&r.output.Probes, []core.Probe{core.ProbeMandateLost, core.ProbeConditionUnknown}))
})

var _ = injectDuringRun("vote.is_of_who_has_everything", func(r *run, o *observation) func() {
	vote, s := findSend[*wire.LeaderLease](r, -1), o.server
	if vote == nil || !vote.Message.Body.(*wire.LeaderLease).Answer || s.adopted == nil {
		return nil
	}
	at := voterID{vote.Message.Body.(*wire.LeaderLease).Owners, s.life}
	applied := runState[voterBaselines](r).applied[at]
	runState[voterBaselines](r).applied[at] = causal.Coverage{{Slots: s.adopted.Shard(s.machine.Shard()).Slots, Vector: withNextWrite(nil, s.machine.Replica()).Raise(
		causal.Dot{Replica: s.machine.Replica(), Seq: 1 << 40})}}
	return func() { runState[voterBaselines](r).applied[at] = applied }
}, func(r *run, o *observation) func() {
	vote, s := findSend[*wire.LeaderLease](r, -1), o.server
	if vote == nil || !vote.Message.Body.(*wire.LeaderLease).Answer || s.numOwners() < 2 {
		return nil
	}
	at := voterID{vote.Message.Body.(*wire.LeaderLease).Owners, s.life}
	since, isNew := runState[voterBaselines](r).since[at]
	setMapEntry(&runState[voterBaselines](r).since, at, r.world.Now()+1)
	return func() {
		if runState[voterBaselines](r).since[at] = since; !isNew {
			delete(runState[voterBaselines](r).since, at)
		}
	}
})

var _ = injectWhereDetected("mandate.is_handed_over",
	func(r *run, o *observation) func() { // the candidate has sent no announcement
		c := new(candidacy)
		c.recordStep(r, o.server)
		return replace(processState[candidacy](o.server), *c)
	},
	func(_ *run, o *observation) func() {
		_, ballot := o.server.machine.LeaderLease()
		return replace(&processState[leaseHandover](o.server).ended, ballot)
	},
)
