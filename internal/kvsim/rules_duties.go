package kvsim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Duties: the store has a second way to most of its ends, so a node that skips a step of the protocol
// is only slower, or safe by luck. These rules demand the step itself.
const dutiesRules ruleGroup = "duties"

// works tells whether a server is a member with room, whose configuration the step has not changed.
func (s *server) works() bool {
	if s.adopted == nil || s.adopted != s.former {
		return false
	}
	self := s.adopted.MemberOf(s.life)
	return self >= 0 && !s.machine.Full(self)
}

// sender is the member whose message a working server has taken in this step, -1 for none.
func (s *server) sender() int {
	m := s.run.received
	if m == nil || !s.works() || m.Cluster != s.adopted.Cluster || m.To != s.life {
		return -1
	}
	return s.adopted.MemberOf(m.From)
}

// stoodStill tells whether a process has been paused since a time of its own, or may believe so.
func (s *server) stoodStill(since time.Duration) bool {
	w := &s.waits
	ahead := time.Duration(s.input.Wall)*time.Millisecond - s.input.Mono
	return w.awake != 0 && w.awake+s.settings.HeartbeatInterval/4 >= since ||
		w.wake != 0 && (s.input.Mono-w.wake > pauseThreshold || ahead-w.ahead > time.Second/2)
}

// sendsAny tells whether the step sends a kind of body.
func sendsAny[B wire.Body](r *run) bool {
	for range sentBodies[B](r) {
		return true
	}
	return false
}

// records tells whether the step makes a kind of record.
func (r *run) records(kind byte) bool {
	return slices.ContainsFunc(r.output.Records, func(record core.Record) bool { return record.Key[0] == kind })
}

// debt is since when a process owes a message; zero: it owes none.
type debt struct{ since time.Duration }

// owe begins a debt, unless one is open.
func (d *debt) owe(s *server) {
	if d.since == 0 {
		d.since = s.input.Mono
	}
}

// isOverdue tells whether a process has run for some heartbeat intervals with the debt.
func (d *debt) isOverdue(s *server, intervals time.Duration) bool {
	return d.since != 0 && s.input.Mono-d.since > intervals*s.settings.HeartbeatInterval+pauseThreshold && !s.stoodStill(d.since)
}

type holdingsOwed struct{ debt }

var _ = dutiesRules.define(rule{
	name: "holdings.are_sent_while_wanted", spec: 29, scenario: "collecting", at: atTimer, severity: severityMinor,
	says: "A member that hears of tombstones at another one sends its holdings with its next heartbeat.",
	notes: stateUpdates{atStep: func(r *run, o *observation) {
		s, d := o.server, &o.server.hot.holdingsOwed
		if said, ok := receivedBody[*wire.DurabilityReport](r); ok && said.Wanted && s.sender() >= 0 && r.received.Epoch == s.adopted.Epoch {
			d.owe(s)
		}
		if d.since != 0 && (!s.works() || sendsAny[*wire.Heartbeat](r) && sendsAny[*wire.DurabilityReport](r)) {
			d.since = 0
		}
	}},
	check: func(r *run, o *observation) error {
		if o.server.hot.holdingsOwed.isOverdue(o.server, 1) {
			return fmt.Errorf("%s has heard that a member has tombstones, and sends its heartbeat without its holdings", r.names[o.server.index])
		}
		return nil
	},
})

// handedAt is, by life, when a process last sent that life a configuration.
type handedAt map[view.IncarnationID]time.Duration

var _ = dutiesRules.define(rule{
	name: "configuration.is_handed_on", spec: 18, scenario: "membership", at: atOtherEpoch, severity: severityMinor,
	says: "A member answers a heartbeat of an older epoch with its configuration, unless it has just sent it. It " +
		"adopts a later configuration that it is sent.",
	notes: stateUpdates{atSendWork: func(r *run, o *observation) {
		for send := range sentBodies[*wire.Configuration](r) {
			setMapEntry(processState[handedAt](o.server), send.Message.To, o.server.input.Mono)
		}
	}},
	check: func(r *run, o *observation) error {
		s, m := o.server, r.received
		if s.adopted == nil || m.Epoch == s.adopted.Epoch || s.sender() < 0 {
			return nil
		}
		switch b := m.Body.(type) {
		case *wire.Heartbeat:
			last, sent := (*processState[handedAt](s))[m.From]
			if m.Epoch < s.adopted.Epoch && (!sent || s.input.Mono-last > s.settings.HeartbeatInterval/8) &&
				!repliesWith(r, func(*wire.Configuration) bool { return true }) {
				return fmt.Errorf("%s is in epoch %d, and leaves a member in epoch %d", r.names[s.index], s.adopted.Epoch, m.Epoch)
			}
		case *wire.Configuration:
			reader := codec.NewReader(b.Encoded)
			if c := view.ReadConfiguration(&reader); c != nil && c.Index > s.adopted.Index {
				return fmt.Errorf("%s is sent the configuration of epoch %d, and stays in epoch %d", r.names[s.index], c.Epoch, s.adopted.Epoch)
			}
		default:
		}
		return nil
	},
})

// hasFollower tells whether another voter is a member whose life goes on. The dead get no messages.
func (s *server) hasFollower() bool {
	return slices.ContainsFunc(s.log.Voters, func(id consensus.ID) bool {
		life := view.IncarnationID(id)
		return life != s.life && s.adopted.MemberOf(life) >= 0 && slices.Contains(s.run.oracle.lives, life)
	})
}

// logTimes is what a process has done in the configuration log.
type logTimes struct {
	heartbeat debt
	heard     bool // a message of the log
}

var _ = dutiesRules.define(rule{
	name: "log.keeps_its_times", spec: 18, at: atStep, severity: severityMinor,
	says: "The leader sends to its followers every heartbeat interval. Only the voter with the lowest life starts " +
		"an election before it has waited for a leader.",
	notes: stateUpdates{atStep: func(r *run, o *observation) {
		s, t := o.server, &o.server.hot.logTimes
		if _, ok := receivedBody[*wire.Raft](r); ok {
			t.heard = true
		}
		if !s.isLeader() || s.stopping.asked || !s.works() || sendsAny[*wire.Raft](r) || !s.hasFollower() {
			t.heartbeat.since = 0
		} else {
			t.heartbeat.owe(s)
		}
	}},
	check: func(r *run, o *observation) error {
		s, t := o.server, &o.server.hot.logTimes
		if t.heartbeat.isOverdue(s, 1) {
			return fmt.Errorf("%s leads the log, and has sent nothing for %s", r.names[s.index], formatSeconds(netsim.Time(s.input.Mono-t.heartbeat.since)))
		}
		if waited := r.world.Now() - s.times.entered; !t.heard && waited.Duration() < s.settings.SuspectAfter && sendsAny[*wire.Raft](r) &&
			len(s.log.Voters) > 0 && view.IncarnationID(slices.Min(s.log.Voters)) != s.life {
			return fmt.Errorf("%s starts an election after %s, and its life is not the lowest", r.names[s.index], formatSeconds(waited))
		}
		return nil
	},
})

// unanswered are the first forwards of clients' requests that a process has heard nothing of.
type unanswered []firstForward

type firstForward struct {
	number  int32 // of the operation
	counter uint64
	sent    time.Duration
}

var _ = dutiesRules.define(rule{
	name: "forward.is_tried_again", spec: 9, at: atTimer, severity: severityMinor,
	says: "A node that hears nothing of a forwarded plain read or write sends it again after RetryInterval.",
	notes: stateUpdates{atStep: func(r *run, o *observation) {
		s, open := o.server, &o.server.hot.unanswered
		if len(*open) > 0 {
			reply, replied := receivedBody[*wire.Reply](r)
			*open = slices.DeleteFunc(*open, func(f firstForward) bool {
				return s.adopted != s.former || replied && reply.Counter == f.counter || r.forwardOf(f.number) != nil ||
					!slices.ContainsFunc(s.waits.open, func(w waitingRequest) bool { return w.number == f.number })
			})
		}
		if number := int32(s.input.Request.ID) - 1; s.input.Kind == core.InputRequest && s.input.Request.Op.OnKey() && !s.input.Request.If.Asked {
			if f := r.forwardOf(number); f != nil && !f.Final {
				*open = append(*open, firstForward{number, f.Counter, s.input.Mono})
			}
		}
	}},
	check: func(r *run, o *observation) error {
		s := o.server
		for _, f := range s.hot.unanswered {
			if waited := s.input.Mono - f.sent; waited > s.settings.RetryInterval+pauseThreshold && r.opStates[f.number].replies == 0 && !s.stoodStill(f.sent) {
				return fmt.Errorf("%s has forwarded %s once, and has heard nothing for %s", r.names[s.index], r.plan[f.number].name(), formatSeconds(netsim.Time(waited)))
			}
		}
		return nil
	},
})

// forwardOf is the forward of an operation that the step sends, nil for none.
func (r *run) forwardOf(number int32) *wire.Forward {
	for _, f := range sentBodies[*wire.Forward](r) {
		if f.Request == uint64(number)+1 {
			return f
		}
	}
	return nil
}

// mending is what a process has done about its streams.
type mending struct {
	asked time.Duration               // for missing writes, last
	came  map[causal.ReplicaID]uint64 // up to where the batches before this step have reached
	last  *wire.Batch                 // that is not counted in came yet
}

func (p *mending) note(r *run, s *server) {
	if b := p.last; b != nil {
		setMapEntry(&p.came, b.Replica, max(b.To, p.came[b.Replica]))
	}
	p.last, _ = receivedBody[*wire.Batch](r)
	for _, pull := range sentBodies[*wire.Pull](r) {
		if !pull.Full {
			p.asked = s.input.Mono
		}
	}
}

var _ = dutiesRules.define(rule{
	name: "gap.starts_a_repair", spec: 8, at: atReceiveBatch, severity: severityMinor,
	says:  "An owner that finds a gap in the stream of another owner pulls the missing writes, unless a repair is under way.",
	notes: stateUpdates{atReceiveWork | atSendWork: func(r *run, o *observation) { o.server.hot.mending.note(r, o.server) }},
	check: func(r *run, o *observation) error {
		s := o.server
		b, ok := receivedBody[*wire.Batch](r)
		if !ok || s.input.Mono-s.hot.mending.asked <= 2*s.settings.RetryInterval || s.sender() < 0 ||
			s.input.Memory == core.MemoryFull || r.received.Epoch != s.adopted.Epoch || !s.adopted.Settled() {
			return nil
		}
		slot, shares := b.Slots.First()
		if complete := s.machine.Complete(); !shares || !complete.Has(slot) {
			return nil
		}
		// Earlier batches may wait in the buffer for writes of other replicas. Then the gap does not show yet.
		if has := s.machine.Applied().At(slot).Get(b.Replica); has < b.From && s.hot.mending.came[b.Replica] <= has {
			return fmt.Errorf("%s has %d writes of replica %d, gets those after %d, and asks for nothing", r.names[s.index], has, b.Replica, b.From)
		}
		return nil
	},
})

// restartNews is what a process has heard since it started.
type restartNews struct {
	under    *view.Configuration         // that it found on its disk, nil for none
	holdings map[view.IncarnationID]bool // the lives that have sent theirs
}

var _ = dutiesRules.define(rule{
	name: "write.waits_for_siblings", spec: 8, at: atNewWrite,
	says: "A restarted owner makes no write before the other owners have said what they hold, for a heartbeat interval.",
	notes: stateUpdates{
		atRestored: func(_ *run, o *observation) { processState[restartNews](o.server).under = o.server.adopted },
		atReceiveWork: func(r *run, o *observation) {
			if _, ok := receivedBody[*wire.DurabilityReport](r); ok {
				setMapEntry(&processState[restartNews](o.server).holdings, r.received.From, true)
			}
		},
	},
	check: func(r *run, o *observation) error {
		s, back := o.server, processState[restartNews](o.server)
		if (r.world.Now()-s.times.started).Duration() >= s.settings.HeartbeatInterval || back.under != s.adopted || s.adopted == nil || s.stoodStill(0) {
			return nil
		}
		for _, i := range s.adopted.Shard(s.adopted.Layout.Owner(o.newWrite.slot)).Serving {
			if m := &s.adopted.Members[i]; m.Life != s.life && !back.holdings[m.Life] {
				return fmt.Errorf("%s has just restarted and makes a write, and %s has not said what it holds", r.names[s.index], m.Address)
			}
		}
		return nil
	},
})

var _ = dutiesRules.define(rule{
	name: "ready.is_prompt", spec: 32, scenario: "rolling", at: atUnready, severity: severityMinor,
	says: "With no fault near, a restarted node does not wait for a time-out to be sure of its clock, or to take " +
		"part in conditional writes.",
	check: func(r *run, o *observation) error {
		s, most := o.server, 2*netsim.Time(o.server.settings.HeartbeatInterval)+promptHops*r.hop()
		took := r.world.Now() - s.times.started
		if s.times.ready != 0 || took <= most || s.adopted == nil || processState[restartNews](s).under != s.adopted || !s.adopted.Settled() {
			return nil
		}
		why := s.machine.NotReadyReason()
		if !strings.Contains(why, "clock") && !strings.Contains(why, "conditional") {
			return nil
		}
		for m := range pointersTo(s.adopted.Members) { // all others have been there all the time
			at := r.serverAt(m.Address)
			if other := r.servers[at]; other != s && (other == nil || !r.world.Up(at) || other.stopping.asked || other.adopted == nil ||
				other.adopted.Epoch != s.adopted.Epoch || max(other.times.entered, other.times.epoch) >= s.times.started) {
				return nil
			}
		}
		if r.excused(slowReturn, s.times.started) {
			return nil
		}
		return unexcused(slowReturn, "%s is back for %s, and says: %s", r.names[s.index], formatSeconds(took), why)
	},
})

// timeKept is how a process keeps the time.
type timeKept struct {
	ahead, jump int64 // of its time over its monotonic clock, and by how much the step has changed that; in ms
	knows       bool  // it has sent a time by the clock of another member, in this configuration
}

// farOff is by how many milliseconds clocks differ before one of them is wrong.
const farOff = 10_000

var _ = dutiesRules.define(rule{
	name: "clock.jump_is_confirmed", spec: 31, scenario: "clocks", at: atStep,
	says: "The time of a ready node that knows the clock of another member jumps only when a notice comes.",
	notes: stateUpdates{atStep: func(r *run, o *observation) {
		s, t := o.server, &o.server.hot.timeKept
		ahead := s.machine.Wall() - s.input.Mono.Milliseconds()
		if t.ahead, t.jump = ahead, ahead-t.ahead; !t.knows {
			t.jump = 0
		}
		if t.knows = t.knows && s.adopted == s.former; !t.knows && s.times.ready != 0 && s.adopted == s.former {
			for _, f := range sentBodies[*wire.Forward](r) {
				t.knows = t.knows || f.Sent != 0
			}
		}
	}},
	check: func(r *run, o *observation) error {
		t := &o.server.hot.timeKept
		if _, notice := receivedBody[*wire.Notice](r); max(t.jump, -t.jump) > 2*farOff && t.knows && !notice {
			return fmt.Errorf("the time of %s jumps by %d s, and no member has confirmed that", r.names[o.server.index], t.jump/1000)
		}
		return nil
	},
})

// candidacy is what a process has said and heard of the next lease.
type candidacy struct {
	ballot    mandate.Ballot              // that it has asked for last
	announced debt                        // itself, since then
	yielded   map[view.IncarnationID]bool // the lives that have answered since then
	overruled view.IncarnationID          // an owner that this step has not waited for
}

// note follows the votes that a step takes and asks for.
func (c *candidacy) note(r *run, s *server) {
	if said, ok := receivedBody[*wire.LeaderLease](r); ok && said.Answer {
		setMapEntry(&c.yielded, r.received.From, true)
	}
	c.overruled = 0
	for _, asks := range sentBodies[*wire.LeaderLease](r) {
		switch {
		case asks.Answer || asks.Ballot == c.ballot && asks.Ballot.Replica != 0:
		case asks.Ballot.Replica == 0:
			c.announced.owe(s)
		default:
			if c.announced.since == 0 || s.input.Mono-c.announced.since < s.settings.RetryInterval {
				c.overruled = c.silentOwner(r, s)
			}
			c.ballot, c.announced = asks.Ballot, debt{}
			clear(c.yielded)
		}
	}
}

// silentOwner is another owner that could have answered, and has not; zero for none.
func (c *candidacy) silentOwner(r *run, s *server) view.IncarnationID {
	if !s.works() || s.machine.Shard() == 0 {
		return 0
	}
	for _, i := range s.adopted.Shard(s.machine.Shard()).Serving {
		life := s.adopted.Members[i].Life
		if life != s.life && s.machine.Up(i) && !s.machine.Full(i) && !c.yielded[life] && (r.received == nil || r.received.From != life) {
			return life
		}
	}
	return 0
}

// abdication has the ballot under which a process is to decide nothing more.
type abdication struct {
	ended mandate.Ballot // before this step
	ends  mandate.Ballot // after it
}

// note looks whether a step has taken an announcement, or the request to stop.
func (t *abdication) note(r *run, s *server) {
	t.ended = t.ends
	said, ok := receivedBody[*wire.LeaderLease](r)
	if !ok && s.input.Kind != core.InputStop {
		return
	}
	if owners, ballot := s.machine.LeaderLease(); !ok || !said.Answer && said.Ballot.Replica == 0 && said.Owners == owners && s.sender() >= 0 {
		t.ends = ballot
	}
}

var _ = dutiesRules.define(rule{
	name: "mandate.is_handed_over", spec: 34, scenario: "contended", at: atSendWork | atNewWrite, severity: severityMinor,
	says: "A candidate asks for votes when the other owners have answered its announcement, or after RetryInterval. " +
		"A leaseholder decides nothing more once it has heard an announcement, or is told to stop.",
	only: func(s *Scenario) bool { return s.Workload.Conditional > 0 },
	notes: stateUpdates{atStep: func(r *run, o *observation) {
		processState[candidacy](o.server).note(r, o.server)
		processState[abdication](o.server).note(r, o.server)
	}},
	check: func(r *run, o *observation) error {
		s := o.server
		if life := processState[candidacy](s).overruled; life != 0 {
			return fmt.Errorf("%s asks for votes, and has not waited for life %s to make way", r.names[s.index], life)
		}
		if o.hook != atNewWrite || r.plan[o.newWrite.operation].If == unconditional {
			return nil
		}
		if _, ballot := s.machine.LeaderLease(); ballot == processState[abdication](s).ended && ballot.Replica == o.accepted.Dot.Replica {
			return fmt.Errorf("%s makes %s under a lease that it is to hand over", r.names[s.index], r.plan[o.newWrite.operation].name())
		}
		return nil
	},
})

var _ = dutiesRules.define(rule{
	name: "stop.is_agreed", spec: 32, scenario: "rolling", at: atSendWork, severity: severityMinor,
	says: "A node that stops asks the members to confirm that. A member that knows of the stop hands it no new request.",
	check: func(r *run, o *observation) error {
		s := o.server
		for send, n := range sentBodies[*wire.Notice](r) {
			if n.Stopping && !n.Asked && s.input.Kind == core.InputStop && !slices.ContainsFunc(r.output.Sends, func(other core.Send) bool {
				asks, ok := other.Message.Body.(*wire.Notice) // a write that is sent back has a notice of its own
				return ok && other.To == send.To && asks.Asked
			}) {
				return fmt.Errorf("%s tells %s that it stops, and asks for no answer", r.names[s.index], send.To)
			}
		}
		for send, f := range sentBodies[*wire.Forward](r) {
			if !s.works() || f.Final && !f.Op.Writes() { // a proxied read waits here, too
				continue
			}
			to := s.adopted.MemberOf(send.Message.To)
			if to < 0 || s.machine.Up(to) || to == s.sender() || slices.Contains(r.output.Probes, core.ProbePeerDown) {
				continue
			}
			if _, again := r.forwards[forwardID{s.life, f.Counter}]; !again {
				return fmt.Errorf("%s forwards a request to %s, which stops or is down", r.names[s.index], send.To)
			}
		}
		return nil
	},
})

// numbering counts what a process needs numbers for, and how often it reserves some.
type numbering struct{ needs, blocks int }

// leastBlock is far less than a reservation covers, unless the limits are lowered.
const leastBlock = 500

var _ = dutiesRules.define(rule{
	name: "counters.come_in_blocks", spec: 9, at: atRecord, severity: severityMinor,
	says: "A node reserves the counters of its forwards in large blocks, so that few forwards wait for its disk.",
	only: func(s *Scenario) bool { return !s.VariesSettings },
	notes: stateUpdates{
		atSendWork:       func(r *run, o *observation) { o.server.hot.numbering.needs += len(r.output.Sends) },
		atNewIncarnation: func(_ *run, o *observation) { o.server.hot.numbering.blocks = 0 },
		atRecord: func(r *run, o *observation) {
			if s := o.server; s.adopted != nil && s.former != nil && r.records(recordCounters) { // a first configuration brings a block
				s.hot.numbering.blocks++
			}
		},
	},
	check: func(r *run, o *observation) error {
		if n := &o.server.hot.numbering; n.blocks > 2+n.needs/leastBlock {
			return fmt.Errorf("%s has reserved counters %d times, and has sent %d messages that may need one", r.names[o.server.index], n.blocks, n.needs)
		}
		return nil
	},
})

// closings are the operations whose pages have asked for changes, or have run out of time.
type closings map[int32]bool

var _ = dutiesRules.define(rule{
	name: "page.is_torn_as_a_last_resort", spec: 35, scenario: "paging", at: atPage, severity: severityMinor,
	says: "A page is torn only if its node has asked a shard for the changes, or its time is over.",
	notes: stateUpdates{atBusy: func(r *run, o *observation) {
		for _, l := range o.server.shell.listings {
			if l.closes != 0 || netsim.Time(o.server.input.Mono) >= l.since+pageTimeout {
				setMapEntry(runState[closings](r), l.number, true)
			}
		}
	}},
	check: func(r *run, o *observation) error {
		if o.response.Reason == tornPage && !(*runState[closings](r))[o.number] {
			return fmt.Errorf("%s is torn, and no shard was asked for its changes", r.plan[o.number].name())
		}
		return nil
	},
})

var _ = dutiesRules.define(rule{
	name: "situation.is_true", spec: 25, at: atProbe, severity: severityMinor,
	says: "A node counts no greeting or pledge as a foreign message, nor a request to enter that is meant for it. It " +
		"reports a changed founder only when it pledges anew.",
	check: func(r *run, o *observation) error {
		s, m := o.server, r.received
		if slices.Contains(r.output.Probes, core.ProbeFormLifeChanged) && !r.records(recordBootstrapVote) {
			return fmt.Errorf("%s reports that the life of a founder has changed, and keeps its pledge", r.names[s.index])
		}
		if m == nil || !slices.Contains(r.output.Probes, core.ProbeForeignMessage) {
			return nil
		}
		switch m.Body.(type) {
		case *wire.Hello, *wire.Welcome, *wire.BootstrapVote:
		case *wire.Enter:
			if !s.works() || m.Cluster != s.adopted.Cluster || m.To != s.life {
				return nil
			}
		default:
			return nil
		}
		return fmt.Errorf("%s counts a message of life %s as foreign, which is a greeting, a pledge or a request to enter", r.names[s.index], m.From)
	},
})
