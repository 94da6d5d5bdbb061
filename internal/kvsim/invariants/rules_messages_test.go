package invariants

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
)

var _ = injectDuringRun("message.is_for_one_life", func(r *run, o *harness.Observation) func() {
	if r.Received == nil {
		return nil
	}
	if f, ok := r.Received.Body.(*wire.Forward); ok {
		if reply := findSend[*wire.Reply](r, -1); reply != nil && reply.Message.Body.(*wire.Reply).Counter == f.Counter {
			return replace(&o.Server.FormerLife, 1)
		}
	}
	return nil
}, func(r *run, o *harness.Observation) func() {
	if _, ok := harness.ReceivedBody[*wire.Pull](r.Run); ok && harness.RepliesWith(r.Run, func(*wire.State) bool { return true }) {
		return replace(&o.Server.FormerLife, 1)
	}
	return nil
}, func(r *run, o *harness.Observation) func() {
	if r.Received == nil {
		return nil
	}
	if b, ok := r.Received.Body.(*wire.Batch); ok {
		if last := (causal.Dot{Replica: b.Replica, Seq: b.To}); harness.CoversAnywhere(o.Server.Machine.Applied(), last) && !harness.CoversAnywhere(o.Server.Have, last) {
			return replace(&o.Server.FormerLife, 1)
		}
	}
	return nil
})

var _ = injectDuringRun("message.is_asked_seldom", func(r *run, o *harness.Observation) func() {
	send := findSend[*wire.Heartbeat](r, -1)
	if send == nil {
		return nil
	}
	return replace(&harness.ProcessState[noderules.MessageCounts](o.Server).Sent[r.ServerAt(send.To)].Heartbeats, 20)
})

var _ = injectAfterRun("world.is_quiet", func(_ *testing.T, r *run) { r.scenario.MaxEvents = 200 })

var _ = injectDuringRun("message.tells_what_is_here", func(r *run, o *harness.Observation) func() {
	if heartbeat := findSend[*wire.Heartbeat](r, -1); heartbeat != nil && o.Server.Adopted != nil && o.Server.Adopted == o.Server.Former {
		return replace(&heartbeat.Message.Body.(*wire.Heartbeat).Have, inflatedAppliedVector(o))
	}
	return nil
})
