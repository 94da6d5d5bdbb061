package invariants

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

var _ = injectDuringRun("reply.answers_an_open_request", func(r *run, o *observation) func() {
	return replace(&r.opStates[o.number].replies, 1)
}, func(r *run, o *observation) func() {
	return replace(&r.opStates[o.number].server, o.server.index+1)
}, func(_ *run, o *observation) func() {
	return replace(&o.response.ID, 1<<40)
})

var _ = injectDuringRun("answer.needs_nobody_else", clearDependencies)

// clearDependencies removes the dependencies for which a request waits at an owner.
func clearDependencies(r *run, o *observation) func() {
	slot, need := shard.SlotOf(r.plan[o.number].Key), &r.opStates[o.number].need
	c := o.server.machine.Configuration()
	if c == nil || r.plan[o.number].Op != wire.OpGet || need.Epoch > c.Epoch || o.server.machine.Shard() != c.Layout.Owner(slot) {
		return nil
	}
	return replace(&need.Vector, nil)
}

var _ = injectDuringRun("wait.ends_in_time", backdateWait, delayWakeUp)

// delayWakeUp sets the node's timer to long after a request's timeout.
func delayWakeUp(r *run, o *observation) func() {
	open := o.server.waits.open
	if len(open) == 0 || r.plan[open[0].number].Op == wire.OpReshard {
		return nil
	}
	return replace(&o.server.waits.wake, time.Hour)
}

// backdateWait makes a request appear to have waited an hour longer.
func backdateWait(r *run, o *observation) func() {
	open := o.server.waits.open
	if len(open) == 0 || r.plan[open[0].number].Op == wire.OpReshard {
		return nil
	}
	return replace(&open[0].since, open[0].since-time.Hour)
}

var _ = injectDuringRun("forward.runs_once", func(r *run, o *observation) func() {
	return replace(&r.oracle.dotOf[o.newWrite.operation], causal.Dot{Replica: 1, Seq: 1})
})

var _ = injectDuringRun("forward.stays_marked", func(r *run, o *observation) func() {
	at := slices.IndexFunc(r.output.Records, func(record core.Record) bool { return record.Key[0] == recordExecuted })
	if at < 0 {
		return nil
	}
	key := string(r.output.Records[at].Key)
	before := (*processState[executedForwards](o.server))[key]
	(*processState[executedForwards](o.server))[key] = before + 1
	return func() { (*processState[executedForwards](o.server))[key] = before }
})

var _ = injectDuringRun("write.comes_in_time", abandonBeforeWrite)

// abandonBeforeWrite makes the client give up a second before its write, and lowers the limit to half a second.
func abandonBeforeWrite(r *run, o *observation) func() {
	f := &r.opStates[o.newWrite.operation]
	return undoAll(replace(&r.scenario.MaxLateWriteDelay, netsim.Second/2), replace(&f.outcome, timedOut), replace(&f.returned, r.world.Now()-netsim.Second))
}

var _ = injectDuringRun("audit.every_question_is_answered", corruptAuditResponse(wire.OpGet, replaceStatus(wire.StatusUnsatisfied)),
	corruptAuditResponse(wire.OpKeyCount, func(_ *run, o *observation) func() { return replace(&o.response, nil) }))

var _ = injectAfterRun("audit.is_finished", func(_ *testing.T, r *run) { r.clients[2].next-- })
