package kvsim

import (
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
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

var _ = breaks("message.has_one_encoding", func(r *run, _ *observation) func() {
	return replace(&runState[decoderOverride](r).again, func([]byte) ([]byte, bool) { return nil, true })
}, takesAnything)

// takesAnything has the node take any message as it is.
func takesAnything(r *run, _ *observation) func() {
	if _, ok := r.received.Body.(*wire.Batch); !ok {
		return nil
	}
	return replace(&runState[decoderOverride](r).again, func(data []byte) ([]byte, bool) { return data, true })
}

var _ = breaks("message.is_for_somebody_else", func(r *run, _ *observation) func() {
	if beat := sent[*wire.Heartbeat](r, -1); beat != nil {
		return replace(&beat.Message.To, beat.Message.From)
	}
	return nil
}, func(r *run, _ *observation) func() {
	if beat := sent[*wire.Heartbeat](r, -1); beat != nil {
		return replace(&beat.Message.To, 0)
	}
	return nil
})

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

var _ = breaks("message.serves_a_purpose", func(r *run, o *observation) func() {
	for i := range r.output.Sends { // heartbeats go to everybody
		m := r.output.Sends[i].Message
		if _, ok := m.Body.(*wire.Heartbeat); !ok || o.server.adopted != o.server.former {
			continue
		}
		if to := o.server.adopted.MemberOf(m.To); !o.server.machine.Up(to) && o.server.machine.Silent(to) > o.server.settings.SuspectAfter {
			return replace(&m.Body, wire.Body(new(wire.Forward)))
		}
	}
	return nil
}, func(r *run, o *observation) func() {
	if send := sent[*wire.Propose](r, -1); send != nil && o.server.adopted == o.server.former {
		return replace(&send.Message.Body.(*wire.Propose).Entry, view.AppendEntry(nil, view.Expel{Life: 1}))
	}
	return nil
}, func(r *run, o *observation) func() {
	send := sent[*wire.Pull](r, -1)
	if send == nil || o.server.adopted != o.server.former || !send.Message.Body.(*wire.Pull).Full || send.Message.Body.(*wire.Pull).Boot != 0 {
		return nil
	}
	other := *send
	message := *send.Message
	message.Body, other.Message = &wire.Pull{Full: true, Transfer: 1}, &message
	return replace(&r.output.Sends, append(slices.Clone(r.output.Sends), other))
}, func(r *run, o *observation) func() {
	if pull := sent[*wire.Pull](r, -1); pull != nil && o.server.adopted == o.server.former {
		b := pull.Message.Body.(*wire.Pull)
		return replace(processState[partsCame](o.server), partsCame{{b.Transfer, b.Cursor}: 0})
	}
	return nil
})

var _ = breaks("log.goes_on", func(r *run, o *observation) func() {
	said := processState[echo](o.server)
	undo := replace(said, echo{})
	for range 3 {
		said.add("n1 is up again", r.world.Now(), time.Second)
	}
	return undo
})

var _ = wrecks("world.is_quiet", func(_ *testing.T, r *run) { r.scenario.MaxEvents = 200 })

var _ = wrecks("settled.nodes_sleep", func(_ *testing.T, r *run) { r.servers[0].hot.naps.last = mostNaps + 1 })

// TestHoldsTogether: a configuration is not taken for one that a log may lead to if its parts disagree.
func TestHoldsTogether(t *testing.T) {
	for name, change := range map[string]func(*view.Configuration){
		"": func(*view.Configuration) {},
		"retired ids are unsorted": func(c *view.Configuration) {
			c.Retirements = []view.Retirement{{Replica: 9}, {Replica: 8}, {Replica: 7}}
		},
		"an unknown stage":       func(c *view.Configuration) { c.Assignments[1].Stage = view.Closed + 1 },
		"a dead owner":           func(c *view.Configuration) { c.Assignments[0].Dead = true },
		"the finals of an owner": func(c *view.Configuration) { c.Assignments[0].Finals = []view.Extent{{Seq: 1}} },
	} {
		c := view.InitialConfiguration(view.BootstrapProposal{ShardCount: 1, Founders: []view.InitialMember{{Address: "n1", Life: 1}, {Address: "n2", Life: 2}}})
		if change(c); isPossibleConfiguration(c) != (name == "") {
			t.Errorf("%q: %v", name, isPossibleConfiguration(c))
		}
	}
}

var _ = breaks("message.tells_what_is_here", func(r *run, o *observation) func() {
	if beat := sent[*wire.Heartbeat](r, -1); beat != nil && o.server.adopted != nil && o.server.adopted == o.server.former {
		return replace(&beat.Message.Body.(*wire.Heartbeat).Have, more(o))
	}
	return nil
})
