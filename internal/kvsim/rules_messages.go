package kvsim

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Messages: each one has one meaning, one receiver and a purpose, and a quiet store stays quiet.
const messagesRules ruleGroup = "messages"

var _ = messagesRules.define(rule{
	name: "message.is_for_one_life", spec: 11, at: atReceiveWork,
	says: "A node neither answers nor applies a message for one of its earlier lives.",
	check: func(r *run, o *observation) error {
		if r.received.To == o.server.formerLife {
			return nil
		}
		name := r.names[o.server.index]
		switch b := r.received.Body.(type) {
		case *wire.Forward:
			if repliesWith(r, func(reply *wire.Reply) bool { return reply.Counter == b.Counter }) {
				return fmt.Errorf("%s answers forward %d, which was for a life before", name, b.Counter)
			}
		case *wire.Pull:
			if repliesWith(r, func(*wire.State) bool { return true }) {
				return fmt.Errorf("%s answers a pull, which was for a life before", name)
			}
		case *wire.Batch:
			if last := (causal.Dot{Replica: b.Replica, Seq: b.To}); coversAnywhere(o.server.machine.Applied(), last) && !coversAnywhere(o.server.have, last) {
				return fmt.Errorf("%s takes writes up to %s, which were for a life before", name, last)
			}
		default:
		}
		return nil
	},
})

func coversAnywhere(have causal.Coverage, dot causal.Dot) bool {
	return slices.ContainsFunc(have, func(p causal.Part) bool { return p.Vector.Covers(dot) })
}

var _ = messagesRules.define(rule{
	name: "message.stays_as_it_is", spec: 11, scenario: "limited", at: atStep,
	says: "Neither the sender nor the receiver changes a message afterwards.",
	only: func(s *Scenario) bool { return s.VariesSettings },
	check: func(r *run, o *observation) error {
		for _, t := range o.server.shell.frames {
			if r.buffers.scratch = wire.Append(r.buffers.scratch[:0], t.message); !bytes.Equal(r.buffers.scratch, t.frame) {
				return fmt.Errorf("a message that %s got or sent in the step before this one, %s, has become %s", r.names[o.server.index],
					describePacket(Packet{frame: t.frame}), describeMessage(t.message))
			}
		}
		return nil
	},
})

// answersWelcomes reports whether a message is the reply to a Welcome, of which a fault may have delayed many.
func (r *run) answersWelcomes(m *wire.Message) bool {
	_, welcomed := receivedBody[*wire.Welcome](r)
	switch m.Body.(type) {
	case *wire.Enter, *wire.BootstrapVote:
		return welcomed && r.received.From == m.To
	default:
		return false
	}
}

// letter counts the messages of a kind.
type letter struct {
	epoch uint64
	messagePurpose
	count int
}

// mail counts what a process has sent in a heartbeat interval, by receiver.
type mail struct {
	interval netsim.Time // which one
	sent     [][]letter
}

// count finds the counter of a message; nil if it is not counted.
func (m *mail) count(s *server, send *core.Send) *letter {
	kind := classifyMessage(send.Message, s.adopted)
	if kind.what == "" {
		return nil
	}
	sent := &m.sent[s.run.serverAt(send.To)]
	for i := range *sent {
		if l := &(*sent)[i]; l.most == kind.most && l.epoch == send.Message.Epoch && l.messagePurpose == kind {
			return l
		}
	}
	*sent = append(*sent, letter{send.Message.Epoch, kind, 0})
	return &(*sent)[len(*sent)-1]
}

var _ = messagesRules.define(rule{
	name: "message.is_asked_seldom", spec: 8, at: atSend, severity: severityMinor,
	says: "A node sends another node a bounded number of questions of each kind within a heartbeat interval, and " +
		"one greeting in a step.",
	check: func(r *run, o *observation) error {
		m := &o.server.hot.mail
		if now := r.world.Now() / netsim.Time(o.server.settings.HeartbeatInterval); m.sent == nil || now != m.interval {
			m.interval, m.sent = now, resetLists(m.sent, len(r.servers))
		}
		for i := range r.output.Sends {
			send := &r.output.Sends[i]
			l := m.count(o.server, send)
			if l == nil {
				continue
			}
			if _, ok := send.Message.Body.(*wire.Hello); ok && slices.ContainsFunc(r.output.Sends[:i], func(before core.Send) bool {
				_, again := before.Message.Body.(*wire.Hello)
				return again && before.To == send.To
			}) {
				return fmt.Errorf("%s asks %s twice at once who it is", r.names[o.server.index], send.To)
			}
			if l.count++; l.count > l.most && !r.answersWelcomes(send.Message) {
				return fmt.Errorf("%s has asked %s %s %s within a heartbeat interval", r.names[o.server.index], send.To, l.what, words.Counted(l.count, "time"))
			}
		}
		return nil
	},
})

var _ = messagesRules.define(rule{
	name: "world.is_quiet", spec: 8, at: atOverrun,
	says: "A run stays within its number of events: messages do not breed messages.",
	check: func(r *run, _ *observation) error {
		if r.world.Events() > r.scenario.MaxEvents {
			return fmt.Errorf("%d events by %s: messages breed messages", r.world.Events(), formatSeconds(r.world.Now()))
		}
		return nil
	},
})

var _ = messagesRules.define(rule{
	name: "message.tells_what_is_here", spec: 8, at: atSend,
	says: "A heartbeat claims only writes that its sender has.",
	check: func(r *run, o *observation) error {
		c := o.server.adopted
		if c == nil || c != o.server.former { // what it gave up in this step it had before
			return nil
		}
		var last wire.Body
		for _, beat := range sentBodies[*wire.Heartbeat](r) {
			if last == wire.Body(beat) {
				continue
			}
			last = beat
			if o.server.machine.Applied().CoversAll(beat.Have) { // nearly always
				continue
			}
			said := beat.Have.Clone().Forget(func(replica causal.ReplicaID) bool { return c.Assignment(replica) == nil })
			if has := o.server.machine.Applied(); !has.CoversAll(said) {
				return fmt.Errorf("%s says that it has %s, and has %s", r.names[o.server.index], formatCoverage(said), formatCoverage(has))
			}
		}
		return nil
	},
})
