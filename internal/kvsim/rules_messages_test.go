package kvsim

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = breaks("message.is_for_one_life", func(r *run, o *observation) func() {
	if r.received == nil {
		return nil
	}
	if f, ok := r.received.Body.(*wire.Forward); ok {
		if reply := sent[*wire.Reply](r, -1); reply != nil && reply.Message.Body.(*wire.Reply).Counter == f.Counter {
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

var _ = breaks("message.stays_as_it_is", changedSince)

// changedSince changes a message that was sent.
func changedSince(r *run, o *observation) func() {
	if len(r.output.Sends) == 0 {
		return nil
	}
	message := *r.output.Sends[0].Message
	frame := wire.Append(nil, &message)
	message.Epoch++
	return replace(&o.server.shell.frames, []encodedMessage{{&message, frame}})
}

var _ = breaks("message.is_asked_seldom", hasAskedOften, asksTwice)

// asksTwice has a node ask another one twice at once who it is.
func asksTwice(r *run, _ *observation) func() {
	send := sent[*wire.Hello](r, -1)
	if send == nil {
		return nil
	}
	return replace(&r.output.Sends, []core.Send{*send, *send})
}

// hasAskedOften has a node have asked another one many times already.
func hasAskedOften(r *run, o *observation) func() {
	send := sent[*wire.Heartbeat](r, -1)
	if send == nil {
		return nil
	}
	l := o.server.hot.mail.count(o.server, send)
	return replace(&l.count, l.most)
}

var _ = wrecks("world.is_quiet", func(_ *testing.T, r *run) { r.scenario.MaxEvents = 200 })

var _ = breaks("message.tells_what_is_here", func(r *run, o *observation) func() {
	if beat := sent[*wire.Heartbeat](r, -1); beat != nil && o.server.adopted != nil && o.server.adopted == o.server.former {
		return replace(&beat.Message.Body.(*wire.Heartbeat).Have, more(o))
	}
	return nil
})
