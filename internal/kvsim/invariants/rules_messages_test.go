package invariants

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = injectDuringRun("message.is_for_one_life", func(r *run, o *observation) func() {
	if r.received == nil {
		return nil
	}
	if f, ok := r.received.Body.(*wire.Forward); ok {
		if reply := findSend[*wire.Reply](r, -1); reply != nil && reply.Message.Body.(*wire.Reply).Counter == f.Counter {
			return replace(&o.server.formerLife, 1)
		}
	}
	return nil
}, func(r *run, o *observation) func() {
	if _, ok := receivedBody[*wire.Pull](r); ok && repliesWith(r, func(*wire.State) bool { return true }) {
		return replace(&o.server.formerLife, 1)
	}
	return nil
}, func(r *run, o *observation) func() {
	if r.received == nil {
		return nil
	}
	if b, ok := r.received.Body.(*wire.Batch); ok {
		if last := (causal.Dot{Replica: b.Replica, Seq: b.To}); coversAnywhere(o.server.machine.Applied(), last) && !coversAnywhere(o.server.have, last) {
			return replace(&o.server.formerLife, 1)
		}
	}
	return nil
})

var _ = injectDuringRun("message.is_asked_seldom", func(r *run, o *observation) func() {
	send := findSend[*wire.Heartbeat](r, -1)
	if send == nil {
		return nil
	}
	return replace(&o.server.hot.messageCounts.sent[r.serverAt(send.To)].heartbeats, 20)
})

var _ = injectAfterRun("world.is_quiet", func(_ *testing.T, r *run) { r.scenario.MaxEvents = 200 })

var _ = injectDuringRun("message.tells_what_is_here", func(r *run, o *observation) func() {
	if heartbeat := findSend[*wire.Heartbeat](r, -1); heartbeat != nil && o.server.adopted != nil && o.server.adopted == o.server.former {
		return replace(&heartbeat.Message.Body.(*wire.Heartbeat).Have, inflatedAppliedVector(o))
	}
	return nil
})
