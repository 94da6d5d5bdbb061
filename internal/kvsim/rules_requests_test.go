package kvsim

import (
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = breaks("reply.answers_an_open_request", func(r *run, o *observation) func() {
	return replace(&r.opStates[o.number].replies, 1)
}, func(r *run, o *observation) func() {
	return replace(&r.opStates[o.number].server, o.server.index+1)
}, func(_ *run, o *observation) func() {
	return replace(&o.response.ID, 1<<40)
})

var _ = breaks("answer.needs_nobody_else", dependsOnNothing)

// dependsOnNothing takes away what a request waits for at an owner.
func dependsOnNothing(r *run, o *observation) func() {
	slot, need := shard.SlotOf(r.plan[o.number].Key), &r.opStates[o.number].need
	c := o.server.machine.Configuration()
	if c == nil || r.plan[o.number].Op != wire.OpGet || need.Epoch > c.Epoch || o.server.machine.Shard() != c.Layout.Owner(slot) {
		return nil
	}
	return replace(&need.Vector, nil)
}

var _ = breaks("wait.ends_in_time", waitedSince, sleepsLonger)

// sleepsLonger has the node woken long after a request should have ended.
func sleepsLonger(r *run, o *observation) func() {
	open := o.server.waits.open
	if len(open) == 0 || r.plan[open[0].number].Op == wire.OpReshard {
		return nil
	}
	return replace(&o.server.waits.wake, time.Hour)
}

// waitedSince lets a request wait for an hour more.
func waitedSince(r *run, o *observation) func() {
	open := o.server.waits.open
	if len(open) == 0 || r.plan[open[0].number].Op == wire.OpReshard {
		return nil
	}
	return replace(&open[0].since, open[0].since-time.Hour)
}

var _ = breaks("forward.runs_once", func(r *run, o *observation) func() {
	return replace(&r.oracle.dotOf[o.accepted.Request-1], causal.Dot{Replica: 1, Seq: 1})
})

var _ = breaks("forward.is_marked_with_its_write", func(r *run, o *observation) func() {
	if r.opStates[o.accepted.Request-1].life == o.server.life {
		return nil
	}
	return replace(&o.server.ledger.pending, nil)
})

var _ = breaks("forward.stays_marked", func(r *run, o *observation) func() {
	at := slices.IndexFunc(r.output.Records, func(record core.Record) bool { return record.Key[0] == recordExecuted })
	if at < 0 {
		return nil
	}
	key := string(r.output.Records[at].Key)
	before := (*processState[marks](o.server))[key]
	(*processState[marks](o.server))[key] = before + 1
	return func() { (*processState[marks](o.server))[key] = before }
})

var _ = breaks("write.comes_in_time", comesLate)

// comesLate has the client of a write gone a second ago, where half of that is allowed.
func comesLate(r *run, o *observation) func() {
	f := &r.opStates[o.newWrite.operation]
	return all(replace(&r.scenario.MaxLateWriteDelay, netsim.Second/2), replace(&f.outcome, timedOut), replace(&f.returned, r.world.Now()-netsim.Second))
}

var _ = breaks("audit.every_question_is_answered", ofAudit(wire.OpGet, answersWith(wire.StatusUnsatisfied)),
	ofAudit(wire.OpKeyCount, func(_ *run, o *observation) func() { return replace(&o.response, nil) }))

var _ = wrecks("audit.is_finished", func(_ *testing.T, r *run) { r.clients[2].next-- })
