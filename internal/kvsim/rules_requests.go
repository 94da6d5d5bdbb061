package kvsim

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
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

// pageWaitsForDisk tells whether a request is for a page, and a slow disk has held a part of it back.
func (r *run) pageWaitsForDisk(s *server, number int32) bool {
	return slices.ContainsFunc(s.shell.listings, func(l *pendingPage) bool { return l.number == number && l.after != 0 }) &&
		r.exemptAt(slowDisk, r.opStates[number].invoked, netsim.Nodes(s.id()))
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

// left is when the client of an operation went away without knowing whether it happened; false: it did not.
func (f *opState) left() (at netsim.Time, ok bool) {
	return f.returned, f.outcome == timedOut || f.outcome == unknown
}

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
