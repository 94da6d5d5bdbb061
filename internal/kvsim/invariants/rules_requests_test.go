package invariants

import (
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/netsim"
)

var _ = injectDuringRun("reply.answers_an_open_request", func(r *run, o *harness.Observation) func() {
	return replace(&r.opStates[o.Number].Replies, 1)
}, func(r *run, o *harness.Observation) func() {
	return replace(&r.opStates[o.Number].Server, o.Server.Index+1)
}, func(_ *run, o *harness.Observation) func() {
	return replace(&o.Response.ID, 1<<40)
})

var _ = injectDuringRun("answer.needs_nobody_else", clearDependencies)

// clearDependencies removes the dependencies for which a request waits at an owner.
func clearDependencies(r *run, o *harness.Observation) func() {
	slot, need := shard.SlotOf(r.plan[o.Number].Key), &r.opStates[o.Number].Need
	c := o.Server.Machine.Configuration()
	if c == nil || r.plan[o.Number].Op != wire.OpGet || need.Epoch > c.Epoch || o.Server.Machine.Shard() != c.Layout.Owner(slot) {
		return nil
	}
	return replace(&need.Vector, nil)
}

var _ = injectDuringRun("wait.ends_in_time", backdateWait, delayWakeUp)

// delayWakeUp sets the node's timer to long after a request's timeout.
func delayWakeUp(_ *run, o *harness.Observation) func() {
	open := o.Server.Waits.Open
	if len(open) == 0 || !open[0].Call.Request.Op.AppliesToKey() {
		return nil
	}
	return replace(&o.Server.Waits.Wake, time.Hour)
}

// backdateWait makes a request appear to have waited an hour longer.
func backdateWait(_ *run, o *harness.Observation) func() {
	open := o.Server.Waits.Open
	if len(open) == 0 || !open[0].Call.Request.Op.AppliesToKey() {
		return nil
	}
	return replace(&open[0].Since, open[0].Since-time.Hour)
}

var _ = injectDuringRun("forward.runs_once", func(r *run, o *harness.Observation) func() {
	return replace(&o.NewWrite.Call.Write, causal.Dot{Replica: 1, Seq: 1})
})

var _ = injectDuringRun("forward.stays_marked", func(r *run, o *harness.Observation) func() {
	at := slices.IndexFunc(r.Output.Records, func(record core.Record) bool { return record.Key[0] == harness.RecordExecuted })
	if at < 0 {
		return nil
	}
	key := string(r.Output.Records[at].Key)
	before := (*harness.ProcessState[noderules.ExecutedForwards](o.Server))[key]
	(*harness.ProcessState[noderules.ExecutedForwards](o.Server))[key] = before + 1
	return func() { (*harness.ProcessState[noderules.ExecutedForwards](o.Server))[key] = before }
})

var _ = injectDuringRun("write.comes_in_time", abandonBeforeWrite)

// abandonBeforeWrite makes the client give up a second before its write, and lowers the limit to half a second.
func abandonBeforeWrite(r *run, o *harness.Observation) func() {
	f := o.NewWrite.Call
	return undoAll(replace(&r.scenario.MaxLateWriteDelay, netsim.Second/2), replace(&f.Outcome, harness.TimedOut), replace(&f.Returned, r.World.Now()-netsim.Second))
}

var _ = injectDuringRun("audit.every_question_is_answered", corruptAuditResponse(wire.OpGet, replaceStatus(wire.StatusUnsatisfied)),
	corruptAuditResponse(wire.OpKeyCount, func(_ *run, o *harness.Observation) func() { return replace(&o.Response, nil) }))

var _ = injectAfterRun("audit.is_finished", func(_ *testing.T, r *run) { r.clients[2].next-- })

// A page whose shards keep responding must end too.
var _ = injectDuringRun("wait.ends_in_time", func(r *run, o *harness.Observation) func() {
	for request := range harness.PointersTo(o.Server.Waits.Open) {
		if queries, _ := o.Server.Pages.Progress(request.Call.ID); queries > 0 {
			return keepIfDetected("wait.ends_in_time", r, o, replace(&request.Since, request.Since-time.Hour))
		}
	}
	return nil
})
