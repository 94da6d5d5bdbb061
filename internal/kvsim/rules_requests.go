package kvsim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Requests: each one gets one answer in time, at any node, and a forwarded write runs once.
const requestsRules ruleGroup = "requests"

var _ = requestsRules.define(rule{
	name: "reply.answers_an_open_request", spec: 11, at: atReply, severity: severityGuard,
	says: "Each request gets one answer at most, from the process that took it.",
	check: func(r *run, o *observation) error {
		number := int(o.response.ID) - 1
		if number < 0 || number >= len(r.plan) {
			return fmt.Errorf("%s replies to a request, number %d, that nobody made", r.names[o.server.index], o.response.ID)
		}
		f := &r.opStates[number]
		if !f.delivered || f.server != o.server.index || f.replies != 0 {
			return fmt.Errorf("%s replies to %s, which is not open there", r.names[o.server.index], r.plan[number].name())
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "reply.is_for_clients", spec: 11, at: atReply,
	says: "No client gets a status that is meant for other nodes.",
	check: func(r *run, o *observation) error {
		switch o.response.Status {
		case wire.StatusWaiting, wire.StatusUncovered, 0:
			return fmt.Errorf("%s tells a client what only nodes tell each other: %s", r.names[o.server.index], o.response.Status)
		default:
			return nil
		}
	},
})

var _ = requestsRules.define(rule{
	name: "answer.needs_nobody_else", spec: 2, at: atWait,
	says: "An owner answers at once if it has all that the request depends on. A write may wait after a restart or " +
		"a pause, at a full disk, or until all members know its time to live.",
	check: func(r *run, o *observation) error {
		s, plan, need := o.server, &r.plan[o.number], &r.opStates[o.number].need
		c, slot := s.machine.Configuration(), shard.SlotOf(plan.Key)
		wakes := s.waits.awake != 0 && s.waits.now < s.waits.awake+s.settings.HeartbeatInterval/4
		full := c != nil && s.machine.Full(c.MemberOf(s.life)) // also if the disk hangs
		writes := plan.Op.Writes() && (full || wakes || s.waits.now < s.waits.first+s.settings.HeartbeatInterval)
		asks := plan.TTL != 0 && s.waits.now < s.waits.waitingSince(o.number)+s.settings.RetryInterval
		if c == nil || s.stopping.asked || !plan.Op.OnKey() || plan.If != unconditional || plan.Copies != core.CopiesOne || asks || writes || need.Epoch > c.Epoch {
			return nil
		}
		if _, lacks := c.Missing(slot, s.machine.Applied().At(slot), need.Vector); !lacks && holdsSlotAtStage(c, s.life, slot, view.Serving) {
			return fmt.Errorf("%s lets %s wait, though it owns %s and has all that the request depends on", r.names[s.index], plan.name(), plan.Key)
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "wait.is_bounded", spec: 7, at: atStep,
	says: "The number of waiting requests stays within its limit.",
	check: func(r *run, o *observation) error {
		limit := 2 * cmp.Or(o.server.settings.MaxWaiting, 10_000) // for dependencies, and for other nodes
		if waiting := o.server.machine.Waiting(); waiting > limit {
			return fmt.Errorf("waiting at %s: %s, the limit is %d", r.names[o.server.index], words.Counted(waiting, "request"), limit)
		}
		return nil
	},
})

// pageWaitsForDisk tells whether a request is for a page, and a slow disk has held a part of it back.
func (r *run) pageWaitsForDisk(s *server, number int32) bool {
	return slices.ContainsFunc(s.shell.listings, func(l *pendingPage) bool { return l.number == number && l.after != 0 }) &&
		r.excusedAt(pageWaits, r.opStates[number].invoked, netsim.Nodes(s.id()))
}

var _ = requestsRules.define(rule{
	name: "wait.ends_in_time", spec: 7, at: atBusy,
	says: "A request is answered before its time-out, and the node asks to be woken by then.",
	check: func(r *run, o *observation) error {
		w := &o.server.waits
		w.open = slices.DeleteFunc(w.open, func(request waitingRequest) bool { return r.opStates[request.number].replies > 0 })
		for _, request := range w.open {
			most, bounded := requestTimeout(&o.server.settings, r.plan[request.number].Op)
			if r.plan[request.number].Copies != core.CopiesOne {
				most += o.server.settings.ForwardTimeout
			}
			end := request.since + most + w.slept - request.slept
			if bounded && (w.now > end || w.wake > end) && !r.pageWaitsForDisk(o.server, request.number) {
				return fmt.Errorf("%s waits at %s for %s without an answer, and %s is the most", r.plan[request.number].name(),
					r.names[o.server.index], formatSeconds(netsim.Time(max(w.now, w.wake)-request.since)), formatSeconds(netsim.Time(most)))
			}
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "shard.is_down_when_it_says_so", spec: 2, at: atReply,
	says: "A node calls a shard down only if it takes all owners of the key for down.",
	check: func(r *run, o *observation) error {
		c := o.server.adopted
		if o.response.Status != wire.StatusShardDown || r.rolling.begun && r.excused(ownerStops, r.opStates[o.number].invoked) || c == nil || c != o.server.former || !r.plan[o.number].Op.OnKey() {
			return nil // or it may have gone by the configuration of before
		}
		if reply, ok := receivedBody[*wire.Reply](r); ok && reply.Status == wire.StatusShardDown {
			return nil // another one says so
		}
		for _, member := range c.Shard(c.Layout.Owner(shard.SlotOf(r.plan[o.number].Key))).Serving {
			if o.server.machine.Up(member) && (r.received == nil || r.received.From != c.Members[member].Life) { // else it is heard of at last
				return fmt.Errorf("%s answers %s with \"%s\", and takes %s for up, which owns the key", r.names[o.server.index], r.plan[o.number].name(),
					o.response.Status, c.Members[member].Address)
			}
		}
		return nil
	},
})

// forwardsSeen is the highest number of a forwarded write on each link.
type forwardsSeen struct {
	highest  map[[2]view.IncarnationID]uint64
	repeated bool // the forward of this step may have come before
}

var _ = requestsRules.define(rule{
	name: "forward.has_an_answer", spec: 9, at: atReceiveForward,
	says: "A node answers a forward, or says that it waits, in the step that takes it. Only conditional writes and " +
		"subscribers wait silently.",
	notes: stateUpdates{atReceiveForward: func(r *run, _ *observation) {
		if f, ok := receivedBody[*wire.Forward](r); ok {
			seen, link := runState[forwardsSeen](r), [2]view.IncarnationID{r.received.From, r.received.To}
			if seen.repeated = f.Op.Writes() && f.Counter <= seen.highest[link]; f.Op.Writes() && !seen.repeated {
				setMapEntry(&seen.highest, link, f.Counter)
			}
		}
	}},
	check: func(r *run, o *observation) error {
		s := o.server
		f, ok := receivedBody[*wire.Forward](r)
		if !ok || runState[forwardsSeen](r).repeated || s.former == nil || r.received.To != s.formerLife ||
			r.received.Cluster != s.former.Cluster || s.former.MemberOf(r.received.From) < 0 || f.If.Asked ||
			repliesWith(r, func(reply *wire.Reply) bool { return reply.Counter == f.Counter }) {
			return nil
		}
		for _, next := range sentBodies[*wire.Forward](r) {
			if f.Op == wire.OpStep && next.Key == f.Key {
				return nil // it goes on to the leaseholder, or to the arbiter
			}
		}
		if question, _ := wire.ReadListing(f.Value); f.Op == wire.OpList && question.Since != nil && question.Since.Wait {
			return nil
		}
		return fmt.Errorf("%s does not answer forward %d, %s, nor says that it waits", r.names[s.index], f.Counter, f.Op)
	},
})

// reconfigured is when a process last got another configuration.
type reconfigured struct{ at netsim.Time }

var _ = requestsRules.define(rule{
	name: "reply.is_passed_on", spec: 9, at: atReceiveReply, needsHonestDisk: true,
	says: "The answer to a forward reaches the client in the step that takes it. A page whose slots have moved " +
		"begins anew at once.",
	notes: stateUpdates{atAdopt: func(_ *run, o *observation) {
		processState[reconfigured](o.server).at = netsim.Time(o.server.input.Mono)
	}},
	check: func(r *run, o *observation) error {
		s := o.server
		reply, ok := receivedBody[*wire.Reply](r)
		if !ok || r.received.To != s.formerLife || s.adopted == nil || s.adopted != s.former {
			return nil
		}
		way, ok := r.forwards[forwardID{r.received.To, reply.Counter}]
		if !ok || way.sent < max(processState[reconfigured](s).at, s.waits.catchUpDeadline(&s.settings)) { // it has been looked at anew since
			return nil
		}
		if reply.Status == wire.StatusUncovered || reply.Status == wire.StatusRefused && way.op == wire.OpList { // the forward is over: a second copy of it may still be answered
			setMapEntry(&processState[uncovered](s).forwards, reply.Counter, true)
		}
		ends := reply.Status.RevealsState()
		if way.op == wire.OpList {
			ends = ends && len(reply.Value) > 0 || reply.Status == wire.StatusMoved && r.received.Epoch > s.adopted.Epoch
		}
		if !ends || processState[uncovered](s).forwards[reply.Counter] || !s.waitsFor(core.RequestID(way.request)) ||
			slices.ContainsFunc(r.output.Replies, func(response core.Response) bool { return response.ID == core.RequestID(way.request) }) {
			return nil
		}
		return fmt.Errorf("%s gets the answer \"%s\" to a %s, and lets its client wait", r.names[s.index], reply.Status, way.op)
	},
})

// uncovered are the forwards of a process that a replica could not answer, by their counters.
type uncovered struct{ forwards map[uint64]bool }

// waitsFor tells whether a request waits for nothing but its answer.
func (s *server) waitsFor(id core.RequestID) bool {
	if id >= firstPartRequestID {
		return slices.ContainsFunc(s.shell.listings, func(l *pendingPage) bool { return slices.Contains(l.asked, id) || slices.Contains(l.waits, id) })
	}
	number := int(id) - 1
	if number < 0 || number >= len(s.run.plan) {
		return false
	}
	open := slices.ContainsFunc(s.waits.open, func(request waitingRequest) bool { return int(request.number) == number })
	return open && s.run.opStates[number].replies == 0 && s.run.plan[number].Copies == core.CopiesOne
}

var _ = requestsRules.define(rule{
	name: "forward.ends_at_an_owner", spec: 9, at: atSendForward,
	says: "An owner asks another owner only for what that owner has. Otherwise both could wait for each other.",
	check: func(r *run, o *observation) error {
		s := o.server
		if s.adopted == nil || s.adopted != s.former || s.machine.Full(s.adopted.MemberOf(s.life)) {
			return nil // or it may have become an owner after it had asked
		}
		for send, f := range sentBodies[*wire.Forward](r) {
			if f.Op == wire.OpStep && s.stopping.asked {
				continue // it hands its own step on, and lets nothing of others wait
			}
			if !f.Final && f.Op.OnKey() && holdsSlotAtStage(s.adopted, s.life, shard.SlotOf(f.Key), view.Serving) {
				if _, again := r.forwards[forwardID{s.life, f.Counter}]; again {
					continue // it was no owner the first time
				}
				return fmt.Errorf("%s owns %s, and has %s answer a %s", r.names[s.index], f.Key, send.To, f.Op)
			}
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "forward.runs_once", spec: 9, scenario: "restarts", at: atNewWrite, needsHonestDisk: true,
	says: "A request becomes one write at most.",
	check: func(r *run, o *observation) error {
		if first := r.oracle.dotOf[o.accepted.Request-1]; first != (causal.Dot{}) {
			return fmt.Errorf("%s is executed twice: as the write %s and as the write %s", r.plan[o.accepted.Request-1].name(), first, o.accepted.Dot)
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "forward.is_marked_with_its_write", spec: 9, at: atNewWrite,
	says: "The step that executes a forwarded write also records that the forward was taken.",
	check: func(r *run, o *observation) error {
		s := o.server
		if o.accepted.Anew != nil || r.opStates[o.accepted.Request-1].life == s.life || r.impact.diskLied {
			return nil
		}
		for i := range s.ledger.pending {
			if p := &s.ledger.pending[i]; p.at > s.ledger.before && p.key[0] == recordExecuted {
				return nil
			}
		}
		return fmt.Errorf("%s makes %s, which another node has forwarded, the write %s, and does not put on record that it has taken the forward",
			r.names[s.index], r.plan[o.accepted.Request-1].name(), o.accepted.Dot)
	},
})

// marks are the counters of forwards that a process has recorded as taken, by the keys of the records.
type marks map[string]uint64

var _ = requestsRules.define(rule{
	name: "forward.stays_marked", spec: 9, at: atRecord,
	says: "The record of a taken forward never replaces the record of a later one.",
	check: func(r *run, o *observation) error {
		for record := range pointersTo(r.output.Records) {
			if record.Key[0] != recordExecuted {
				continue
			}
			taken, counter := processState[marks](o.server), (&unsyncedRecord{value: record.Value}).decodeForwardCounter()
			if before := (*taken)[string(record.Key)]; counter < before {
				return fmt.Errorf("%s puts on record that it has taken the forward %d, in the place of the later %d, which may run again after a crash",
					r.names[o.server.index], counter, before)
			}
			setMapEntry(taken, string(record.Key), counter)
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "write.comes_in_time", spec: 9, scenario: "abandoned", at: atNewWrite,
	says: "No write is made more than 3 s after its client has gone.",
	only: func(s *Scenario) bool { return s.MaxLateWriteDelay > 0 },
	check: func(r *run, o *observation) error {
		left, ok := r.opStates[o.newWrite.operation].left()
		if late := r.world.Now() - left; ok && late > r.scenario.MaxLateWriteDelay {
			return fmt.Errorf("%s makes %s the write %s %s after its client has gone", r.names[o.server.index],
				r.plan[o.newWrite.operation].name(), o.accepted.Dot, formatSeconds(late))
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "write.beats_nothing_newer", spec: 9, scenario: "abandoned", at: atNewWrite,
	says: "An abandoned write never beats a write that was requested long after its client had gone.",
	only: func(s *Scenario) bool { return s.MaxLateWriteDelay > 0 },
	check: func(r *run, o *observation) error {
		for _, dot := range r.oracle.byKey[r.keyIndex(o.newWrite.key)] {
			older, newer := r.oracle.lookupWrite(dot), o.newWrite
			if r.isAfter(older, newer) {
				older, newer = newer, older
			}
			if r.isAfter(newer, older) && older.order.compare(newer.order) > 0 {
				return fmt.Errorf("%s, whose client had gone before %s was asked for, takes its place as the value of %s",
					r.plan[older.operation].name(), r.plan[newer.operation].name(), newer.key)
			}
		}
		return nil
	},
})

// left is when the client of an operation went away without knowing whether it happened; false: it did not.
func (f *opState) left() (at netsim.Time, ok bool) {
	return f.returned, f.outcome == timedOut || f.outcome == unknown
}

// isAfter tells whether a write was asked for long after the client of another one had gone.
func (r *run) isAfter(w, other *writeRecord) bool {
	left, ok := r.opStates[other.operation].left()
	return ok && r.opStates[w.operation].invoked > left+r.scenario.MaxLateWriteDelay
}

var _ = requestsRules.define(rule{
	name: "settled.every_operation_ended", spec: 7, at: atSettled,
	says: "Every operation has an answer, or its client has given up.",
	check: func(r *run, _ *observation) error {
		for number := range r.opStates[:r.audits] {
			if r.opStates[number].outcome == pending {
				return fmt.Errorf("%s has neither an answer nor been given up", r.plan[number].name())
			}
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "settled.nothing_waits", spec: 7, at: atSettled,
	says: "No request waits at a settled node.",
	check: func(r *run, _ *observation) error {
		for i, s := range r.servers {
			if r.isDead(i) {
				continue
			}
			if waiting := s.machine.Waiting(); waiting != 0 && (waiting > r.lateSubscribers() || !r.excused(stillWatched, 0)) {
				return fmt.Errorf("still waiting at %s: %s", r.names[i], words.Counted(waiting, "request"))
			}
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "audit.every_question_is_answered", spec: 6, at: atAudit,
	says: "A healed store answers every question, with any token that it has ever issued.",
	check: func(r *run, o *observation) error {
		plan, node, status := &r.plan[o.number], r.names[r.opStates[o.number].target], o.status()
		switch {
		case status.Succeeded(), r.needsLostState(o.number, status):
			return nil
		case o.response == nil && plan.Op.Writes() && plan.Copies != core.CopiesOne && r.hasLostQuorum() && r.mayAuditWriteFail(plan, wire.StatusUnconfirmed):
			return nil // the wait for a lost replica outlasts the run
		case o.response == nil && !(r.scenario.VariesSettings && r.mayAuditWriteFail(plan, wire.StatusUnknown)): // or syncs outlast a short RetryInterval
			waited := r.opStates[o.number].returned - r.opStates[o.number].invoked
			return fmt.Errorf("%s does not answer the question for %s within %s, though everything healed", node, describeQuery(plan), formatSeconds(waited))
		case o.response == nil, plan.Op == wire.OpKeyCount && int(plan.Shard) > len(r.oracle.newest.Shards), plan.Op.Writes() && r.mayAuditWriteFail(plan, status):
			return nil
		case r.awaitsClock(o), r.timedOutOnSlowSyncs(o):
			return nil
		}
		return fmt.Errorf("%s answers \"%s\" to the question for %s after everything healed%s", node, status, describeQuery(plan), reasonSuffix(o.response.Reason))
	},
})

var _ = requestsRules.define(rule{
	name: "audit.is_finished", spec: 7, at: atEnd,
	says: "All clients are done when the run ends, unless they have waited for data that is lost for good.",
	check: func(r *run, _ *observation) error {
		for i := range r.clients {
			if c := &r.clients[i]; (c.waiting || c.next < len(c.operations)) && r.describeUnrecoverableDamage() == "" {
				return errors.New("client " + clientName(i) + " is not done when the run ends")
			}
		}
		return nil
	},
})
