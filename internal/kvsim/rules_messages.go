package kvsim

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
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

var _ = messagesRules.define(rule{
	name: "message.has_one_encoding", spec: 11, at: atCorruptionSample, severity: severityMinor,
	says: "A damaged message is refused, or encodes to exactly the damaged bytes. So do the entries and " +
		"configurations inside. One message in 32 is tried.",
	check: func(r *run, o *observation) error {
		draw := netsim.Seed(o.server.chance).Stream("damage")
		again := reencodeMessage
		if instead := runState[decoderOverride](r).again; instead != nil {
			again = instead
		}
		to := release.Current
		if r.scenario.VariesSettings { // as transmit writes it
			to = release.V030
		}
		r.buffers.scratch = wire.AppendFor(r.buffers.scratch[:0], r.received, to)
		noticed := survivesCorruption(&draw, r.buffers.scratch, again, 2)
		if nonsense := invalidMessage(&draw, r.received); nonsense != nil {
			if _, ok := again(wire.AppendFor(r.buffers.scratch[:0], nonsense, to)); ok {
				return fmt.Errorf("%s would take a message that says what nobody means, such as a write that does not follow itself", r.names[o.server.index])
			}
		}
		switch b := r.received.Body.(type) {
		case *wire.Propose:
			noticed = noticed && survivesCorruption(&draw, b.Entry, func(data []byte) ([]byte, bool) {
				reader := codec.NewReader(data)
				entry := view.ReadEntry(&reader)
				if reader.Close() != nil {
					return nil, false
				}
				return view.AppendEntry(nil, entry), true
			}, payloadCorruptions)
		case *wire.Configuration:
			noticed = noticed && survivesCorruption(&draw, b.Encoded, reencodeConfiguration, payloadCorruptions)
		case *wire.Welcome:
			if b.Formed {
				noticed = noticed && survivesCorruption(&draw, b.Store, reencodeConfiguration, payloadCorruptions)
			}
		default:
		}
		if !noticed {
			return fmt.Errorf("%s would take a message that was damaged on its way, and read it as another one than it is now", r.names[o.server.index])
		}
		return nil
	},
})

var _ = messagesRules.define(rule{
	name: "message.is_for_somebody_else", spec: 8, at: atSend, severity: severityMinor,
	says: "No message between members is addressed to its sender, or to no life.",
	check: func(r *run, o *observation) error {
		for i := range r.output.Sends {
			m := r.output.Sends[i].Message
			if _, ok := m.Body.(*wire.Hello); !ok && (m.To == 0 || m.To == m.From) {
				return fmt.Errorf("%s sends a message to %s, and nobody else is there", r.names[o.server.index], r.output.Sends[i].To)
			}
		}
		return nil
	},
})

// answersWelcomes tells whether a message is the answer to one of many welcomes that a fault has held back.
func (r *run) answersWelcomes(m *wire.Message) bool {
	_, welcomed := receivedBody[*wire.Welcome](r)
	switch m.Body.(type) {
	case *wire.Enter, *wire.BootstrapVote:
		return welcomed && r.received.From == m.To && r.excused(heldBackAnswers, r.world.Now())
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

// part is a part of a copy, by the number of that and by where it begins.
type part struct{ transfer, cursor uint64 }

// partsCame is when the parts of copies came to a process that had room for them.
type partsCame map[part]netsim.Time

var _ = messagesRules.define(rule{
	name: "message.serves_a_purpose", spec: 8, scenario: "membership", at: atSendWork, severity: severityMinor,
	says: "A node sends requests and writes only to members that it takes for up. It proposes no entry without " +
		"effect, asks for no part of a copy twice, and begins one full copy at a time.",
	notes: stateUpdates{atReceiveState: func(r *run, o *observation) {
		s := o.server
		b, ok := receivedBody[*wire.State](r)
		if !ok || s.input.Memory == core.MemoryFull || s.adopted == nil || r.received.Epoch != s.adopted.Epoch || s.machine.Full(s.adopted.MemberOf(s.life)) {
			return
		}
		came, asked := processState[partsCame](s), b.Asked
		if b.First { // whatever was asked for: a source that has restarted begins anew
			maps.DeleteFunc(*came, func(p part, _ netsim.Time) bool { return p.transfer == b.Transfer })
			asked = 0
		}
		setMapEntry(came, part{b.Transfer, asked}, r.world.Now())
	}},
	check: func(r *run, o *observation) error {
		s, c := o.server, o.server.adopted
		if c == nil || c != s.former {
			return nil // what went out before this step got its configuration was right then
		}
		copied, noticed := uint64(0), slices.Contains(r.output.Probes, core.ProbePeerDown) // perhaps after it had sent something
		for send := range pointersTo(r.output.Sends) {
			name, what := r.names[s.index], ""
			switch b := send.Message.Body.(type) {
			case *wire.Forward:
				what = "a request"
			case *wire.Batch:
				what = "a write"
			case *wire.Pull:
				what = "a question for a copy"
				if at, came := (*processState[partsCame](s))[part{b.Transfer, b.Cursor}]; came && at < s.times.stepped {
					return fmt.Errorf("%s asks again for a part of copy %d that has come", name, b.Transfer)
				}
				// The answer may come in the step in which it is asked for again.
				if came, _ := receivedBody[*wire.State](r); b.Full && b.Boot == 0 && (came == nil || came.Transfer != b.Transfer) {
					if copied != 0 && copied != b.Transfer {
						return fmt.Errorf("%s begins two copies of everything at once, and can use one", name)
					}
					copied = b.Transfer
				}
			case *wire.Propose:
				what = "an entry to propose"
				reader := codec.NewReader(b.Entry)
				if next, _ := c.Apply(c.Index+1, view.ReadEntry(&reader)); next == c {
					return fmt.Errorf("%s wants an entry proposed that would change nothing", name)
				}
			default:
				continue
			}
			if member := c.MemberOf(send.Message.To); !noticed && member >= 0 && !s.machine.Up(member) && s.machine.Silent(member) > s.settings.SuspectAfter {
				return fmt.Errorf("%s sends %s %s, which it takes for down", name, send.To, what)
			}
		}
		return nil
	},
})

// echo is the last line of a log, and how many times it came in a row.
type echo struct {
	line   string
	times  int
	at     netsim.Time
	thrice string // a line of the latest step that came for the third time
}

func (s *echo) add(line string, now netsim.Time, beat time.Duration) {
	if line != s.line || now-s.at > netsim.Time(beat)*3/2 {
		s.times = 0
	}
	s.line, s.at = line, now
	if s.times++; s.times > 2 {
		s.thrice = line
	}
}

var _ = messagesRules.define(rule{
	name: "log.goes_on", spec: 8, at: atLog, severity: severityMinor,
	says: "No node logs the same line three times in a row, each within one and a half heartbeat intervals.",
	notes: stateUpdates{atLog: func(r *run, o *observation) {
		said := processState[echo](o.server)
		said.thrice = ""
		for _, line := range slices.Concat(r.output.Logs, r.output.Alarms) {
			said.add(line, r.world.Now(), o.server.settings.HeartbeatInterval)
		}
	}},
	check: func(r *run, o *observation) error {
		if line := processState[echo](o.server).thrice; line != "" {
			return fmt.Errorf("%s says for the third time in a row: %s", r.names[o.server.index], line)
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

// mostNaps is how often a node may wake up for nothing within a heartbeat interval once all is done.
const mostNaps = 4

// naps counts how often the process of a server wakes up for nothing.
type naps struct {
	interval  netsim.Time // which heartbeat interval it is
	now, last int         // in it, and in the one before
}

var _ = messagesRules.define(rule{
	name: "settled.nodes_sleep", spec: 8, at: atSettled,
	says: "A settled node wakes up for nothing at most four times within a heartbeat interval.",
	notes: stateUpdates{atTimer: func(r *run, o *observation) {
		n := &o.server.hot.naps
		if now := r.world.Now() / netsim.Time(o.server.settings.HeartbeatInterval); now != n.interval {
			n.interval, n.last, n.now = now, n.now, 0
		}
		if out := &r.output; len(out.Sends)+len(out.Replies)+len(out.Records) == 0 {
			n.now++
		}
	}},
	check: func(r *run, _ *observation) error {
		if r.hasLostQuorumOrShard() || r.isConfigChangeStuck() {
			return nil
		}
		for i, s := range r.servers {
			if last := s.hot.naps.last; r.isMember(i) && last > mostNaps {
				return fmt.Errorf("nothing is left to do, and %s wakes up for nothing %s within a heartbeat interval", r.names[i], words.Counted(last, "time"))
			}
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
