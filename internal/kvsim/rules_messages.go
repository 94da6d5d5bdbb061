package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// messagesRules check that messages are truthful and limited in rate, and that only the intended incarnation acts on
// them.
const messagesRules ruleGroup = "messages"

var _ = messagesRules.define(rule{
	name: "message.is_for_one_life", spec: 11, at: atReceiveWork,
	description: "A node neither responds to nor applies a message addressed to one of its earlier incarnations.",
	check: func(r *run, o *observation) error {
		if r.received.To == o.server.formerLife {
			return nil
		}
		name := r.names[o.server.index]
		switch b := r.received.Body.(type) {
		case *wire.Forward:
			if repliesWith(r, func(reply *wire.Reply) bool { return reply.Counter == b.Counter }) {
				return fmt.Errorf("%s responded to the forwarded request with counter %d, which was addressed to an earlier incarnation", name, b.Counter)
			}
		case *wire.Pull:
			if repliesWith(r, func(*wire.State) bool { return true }) {
				return fmt.Errorf("%s responded to a state transfer request that was addressed to an earlier incarnation", name)
			}
		case *wire.Batch:
			if last := (causal.Dot{Replica: b.Replica, Seq: b.To}); coversAnywhere(o.server.machine.Applied(), last) && !coversAnywhere(o.server.have, last) {
				return fmt.Errorf("%s applied writes up to %s that were addressed to an earlier incarnation", name, last)
			}
		default:
		}
		return nil
	},
})

func coversAnywhere(have causal.Coverage, dot causal.Dot) bool {
	return slices.ContainsFunc(have, func(p causal.SlotGroupVector) bool { return p.Vector.Covers(dot) })
}

// isReplyToWelcome reports whether a message is the reply to a Welcome, of which a fault may have delayed many.
func (r *run) isReplyToWelcome(m *wire.Message) bool {
	_, welcomed := receivedBody[*wire.Welcome](r)
	switch m.Body.(type) {
	case *wire.Enter, *wire.BootstrapVote:
		return welcomed && r.received.From == m.To
	default:
		return false
	}
}

// messageCounter counts the messages with one purpose and epoch.
type messageCounter struct {
	epoch uint64
	messagePurpose
	count int
}

// sentMessageCounts counts the messages that a process has sent in one heartbeat interval, by receiver.
type sentMessageCounts struct {
	interval netsim.Time // the number of that interval
	sent     [][]messageCounter
}

// counterFor returns the counter for a message, or nil if messages of its kind are not counted.
func (m *sentMessageCounts) counterFor(s *server, send *core.OutgoingMessage) *messageCounter {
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
	*sent = append(*sent, messageCounter{send.Message.Epoch, kind, 0})
	return &(*sent)[len(*sent)-1]
}

var _ = messagesRules.define(rule{
	name: "message.is_asked_seldom", spec: 8, at: atSend, severity: severityMinor,
	description: "A node sends each peer a bounded number of requests of each kind per heartbeat interval, and at " +
		"most one Hello message per step.",
	check: func(r *run, o *observation) error {
		m := &o.server.hot.sentMessageCounts
		if now := r.world.Now() / netsim.Time(o.server.settings.HeartbeatInterval); m.sent == nil || now != m.interval {
			m.interval, m.sent = now, resetLists(m.sent, len(r.servers))
		}
		for i := range r.output.Sends {
			send := &r.output.Sends[i]
			l := m.counterFor(o.server, send)
			if l == nil {
				continue
			}
			if _, ok := send.Message.Body.(*wire.Hello); ok && slices.ContainsFunc(r.output.Sends[:i], func(before core.OutgoingMessage) bool {
				_, again := before.Message.Body.(*wire.Hello)
				return again && before.To == send.To
			}) {
				return fmt.Errorf("%s sent %s two Hello messages in one step", r.names[o.server.index], send.To)
			}
			if l.count++; l.count > l.most && !r.isReplyToWelcome(send.Message) {
				return fmt.Errorf("%s has asked %s %s %s within a heartbeat interval", r.names[o.server.index], send.To, l.what, words.Counted(l.count, "time"))
			}
		}
		return nil
	},
})

var _ = messagesRules.define(rule{
	name: "world.is_quiet", spec: 8, at: atOverrun,
	description: "A run stays within its event limit, so there is no message storm.",
	check: func(r *run, _ *observation) error {
		if r.world.Events() > r.scenario.MaxEvents {
			return fmt.Errorf("the run had %d events by %s, which indicates a message storm", r.world.Events(), formatSeconds(r.world.Now()))
		}
		return nil
	},
})

var _ = messagesRules.define(rule{
	name: "message.tells_what_is_here", spec: 8, at: atSend,
	description: "A heartbeat reports only writes that its sender has applied.",
	check: func(r *run, o *observation) error {
		c := o.server.adopted
		if c == nil || c != o.server.former { // the heartbeat may predate the loss of slots in this step
			return nil
		}
		var last wire.Body
		for _, heartbeat := range sentBodies[*wire.Heartbeat](r) {
			if last == wire.Body(heartbeat) {
				continue
			}
			last = heartbeat
			if o.server.machine.Applied().CoversAll(heartbeat.Have) { // the common case
				continue
			}
			claimed := heartbeat.Have.Clone().RemoveReplicas(func(replica causal.ReplicaID) bool { return c.Assignment(replica) == nil })
			if has := o.server.machine.Applied(); !has.CoversAll(claimed) {
				return fmt.Errorf("the heartbeat of %s reports the applied vector %s, but it has only applied %s", r.names[o.server.index], formatCoverage(claimed), formatCoverage(has))
			}
		}
		return nil
	},
})

// messagePurpose classifies a request or unsolicited message, for checking message rates.
type messagePurpose struct {
	what string // "" if the message is not counted
	of   uint64 // distinguishes concurrent instances
	most int    // limit per link, heartbeat interval and epoch; 2 to 3 times the usual rate under faults
}

// classifyMessage returns the purpose of a message and the rate limit that applies to it.
func classifyMessage(m *wire.Message, c *view.Configuration) messagePurpose {
	switch b := m.Body.(type) {
	case *wire.Hello:
		return messagePurpose{what: "for its identity", most: 8}
	case *wire.Enter:
		return messagePurpose{what: "for admission", most: 40} // every Welcome gets a reply, and many may have been delayed
	case *wire.BootstrapVote:
		return messagePurpose{what: "to bootstrap the cluster", most: 40}
	case *wire.Heartbeat:
		return messagePurpose{what: "for a heartbeat", most: 20}
	case *wire.Propose:
		return messagePurpose{what: "to propose an entry", most: 8}
	case *wire.Forward:
		return messagePurpose{what: "to run a request", of: b.Request, most: 10}
	case *wire.Pull:
		switch {
		case b.Boot == 0 && b.Full:
			return messagePurpose{what: "for a full state transfer", most: 16}
		case b.Boot == 0:
			return messagePurpose{what: "for missing writes", most: 16}
		}
		return messagePurpose{what: "for a part of a state transfer", of: b.Transfer<<32 ^ b.Cursor, most: 8}
	case *wire.DurabilityReport:
		if b.Asked {
			return messagePurpose{what: "for a durability report", most: 20}
		}
	case *wire.Notice:
		if b.Asked {
			return messagePurpose{what: "for its clock", most: 40}
		}
	case *wire.Configuration:
		if c != nil && c.MemberOf(m.To) >= 0 {
			return messagePurpose{what: "to adopt a configuration", most: 12}
		}
	default:
	}
	return messagePurpose{}
}
