package invariants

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
	"github.com/sequitur-kv/sequitur/netsim"
)

// requestsRules check that each request gets one timely response at any node, and that a forwarded write executes once.
const requestsRules ruleGroup = "requests"

var _ = requestsRules.define(rule{
	name: "reply.answers_an_open_request", spec: 30, at: atReply, severity: severityGuard,
	description: "Each request gets at most one response, from the node that received it.",
	check: func(r *run, o *observation) error {
		number := int(o.response.ID) - 1
		if number < 0 || number >= len(r.plan) {
			return fmt.Errorf("%s responded to request number %d, which no client sent", r.names[o.server.index], o.response.ID)
		}
		f := &r.opStates[number]
		if !f.delivered || f.server != o.server.index || f.replies != 0 {
			return fmt.Errorf("%s responded to %s, which is not pending at that node", r.names[o.server.index], r.plan[number].name())
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "answer.needs_nobody_else", spec: 2, at: atWait,
	description: "An owner responds immediately if it has all writes on which the request depends. A write may wait " +
		"after a restart or a pause, or while the disk is full.",
	check: func(r *run, o *observation) error {
		s, plan, need := o.server, &r.plan[o.number], &r.opStates[o.number].need
		c, slot := s.machine.Configuration(), shard.SlotOf(plan.Key)
		justResumed := s.waits.awake != 0 && s.waits.now < s.waits.awake+s.settings.HeartbeatInterval/4
		full := c != nil && s.machine.IsMemberDiskFull(c.MemberOf(s.life)) // also true if the disk hangs
		writes := plan.Op.Writes() && (full || justResumed || s.waits.now < s.waits.first+s.settings.HeartbeatInterval)
		if c == nil || s.stopping.asked || !plan.Op.AppliesToKey() || plan.If != unconditional || plan.Copies != core.CopiesOne || writes || need.Epoch > c.Epoch {
			return nil
		}
		if _, lacks := c.Missing(slot, s.machine.Applied().At(slot), need.Vector); !lacks && holdsSlotAtStage(c, s.life, slot, view.Serving) {
			return fmt.Errorf("%s delays %s, although it owns %s and has all writes on which the request depends", r.names[s.index], plan.name(), plan.Key)
		}
		return nil
	},
})

// pageWaitsForDisk reports whether a request is for a page of which a slow disk has delayed a part.
func (r *run) pageWaitsForDisk(s *server, number int32) bool {
	return s.pages.DependsOnDisk(core.RequestID(number+1)) && r.exemptAt(slowDisk, r.opStates[number].invoked, netsim.Nodes(s.id()))
}

var _ = requestsRules.define(rule{
	name: "wait.ends_in_time", spec: 7, at: atBusy,
	description: "A node responds to a request before its timeout, and sets its timer to fire by then.",
	check: func(r *run, o *observation) error {
		w := &o.server.waits
		w.open = slices.DeleteFunc(w.open, func(request waitingRequest) bool { return r.opStates[request.number].replies > 0 })
		for _, request := range w.open {
			limit, bounded := requestTimeout(&o.server.settings, r.plan[request.number].Op)
			if r.plan[request.number].Copies != core.CopiesOne {
				limit += o.server.settings.ForwardTimeout
			}
			// The timeout of a page applies to each query for changes, since their number depends on the data.
			since := cmp.Or(o.server.pages.ProgressedAt(core.RequestID(request.number+1)).Duration(), request.since)
			end := since + limit + w.slept - request.slept
			if bounded && (w.now > end || w.wake > end) && !r.pageWaitsForDisk(o.server, request.number) {
				return fmt.Errorf("%s waits at %s for %s without a response, but the limit is %s", r.plan[request.number].name(),
					r.names[o.server.index], formatSeconds(netsim.Time(max(w.now, w.wake)-since)), formatSeconds(netsim.Time(limit)))
			}
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "forward.runs_once", spec: 9, scenario: "restarts", at: atEffect, needsHonestDisk: true,
	description: "A request results in at most one write.",
	check: func(r *run, o *observation) error {
		if first := r.oracle.dotOf[o.newWrite.operation]; first != (causal.Dot{}) {
			return fmt.Errorf("%s was executed twice, as the writes %s and %s", r.plan[o.newWrite.operation].name(), first, o.newWrite.order.dot)
		}
		return nil
	},
})

// executedForwards holds the counters of the forwarded requests that a process has recorded as executed, by record key.
type executedForwards map[string]uint64

var _ = requestsRules.define(rule{
	name: "forward.stays_marked", spec: 9, at: atRecord,
	description: "The record of an executed forwarded request never overwrites the record of a later one.",
	check: func(r *run, o *observation) error {
		for record := range pointersTo(r.output.Records) {
			if record.Key[0] != recordExecuted {
				continue
			}
			executed, counter := processState[executedForwards](o.server), (&unsyncedRecord{value: record.Value}).decodeForwardCounter()
			if before := (*executed)[string(record.Key)]; counter < before {
				return fmt.Errorf("%s recorded the forwarded request with counter %d as executed, overwriting the later counter %d, whose request may run again after a crash",
					r.names[o.server.index], counter, before)
			}
			setMapEntry(executed, string(record.Key), counter)
		}
		return nil
	},
})

var _ = requestsRules.define(rule{
	name: "write.comes_in_time", spec: 9, scenario: "abandoned", at: atNewWrite,
	description: "No write is made more than 3 s after its client has given up.",
	only:        func(s *Scenario) bool { return s.MaxLateWriteDelay > 0 },
	check: func(r *run, o *observation) error {
		abandoned, ok := r.opStates[o.newWrite.operation].abandonedAt()
		if late := r.world.Now() - abandoned; ok && late > r.scenario.MaxLateWriteDelay {
			return fmt.Errorf("%s executed %s as the write %s, %s after its client had given up", r.names[o.server.index],
				r.plan[o.newWrite.operation].name(), o.accepted.Dot, formatSeconds(late))
		}
		return nil
	},
})

// abandonedAt returns when the client gave up on an operation without learning its outcome. ok is false if it learned
// the outcome.
func (f *opState) abandonedAt() (at netsim.Time, ok bool) {
	return f.returned, f.outcome == timedOut || f.outcome == unknown
}

var _ = requestsRules.define(rule{
	name: "audit.every_question_is_answered", spec: 6, at: atAudit,
	description: "After the faults have ended, the cluster serves every request, with any token that it has ever " +
		"issued.",
	check: func(r *run, o *observation) error {
		plan, node, status := &r.plan[o.number], r.names[r.opStates[o.number].target], o.status()
		switch {
		case status.Succeeded(), r.needsLostState(o.number, status):
			return nil
		case o.response == nil && plan.Op.Writes() && plan.Copies != core.CopiesOne && r.hasLostQuorum() && r.mayAuditWriteFail(plan, wire.StatusUnconfirmed):
			return nil // the wait for a lost replica outlasts the run
		case o.response == nil && r.endedBeforeRejection(o.number):
			return nil
		case o.response == nil && !(r.scenario.VariesSettings && r.mayAuditWriteFail(plan, wire.StatusUnknown)): // or syncs outlast a short RetryInterval
			waited := r.opStates[o.number].returned - r.opStates[o.number].invoked
			return fmt.Errorf("%s did not respond to the request for %s within %s, although all faults have ended", node, describeQuery(plan), formatSeconds(waited))
		case o.response == nil, plan.Op == wire.OpKeyCount && int(plan.Shard) > len(r.oracle.newest.Shards), plan.Op.Writes() && r.mayAuditWriteFail(plan, status):
			return nil
		case plan.Op.Writes() && r.timedOutOnSlowSyncs(o):
			return nil
		}
		return fmt.Errorf("%s responded with \"%s\" to the request for %s, although all faults have ended%s", node, status, describeQuery(plan), reasonSuffix(o.response.Reason))
	},
})

var _ = requestsRules.define(rule{
	name: "audit.is_finished", spec: 7, at: atEnd,
	description: "All clients have finished when the run ends, unless they waited for data that is permanently lost.",
	check: func(r *run, _ *observation) error {
		for i := range r.clients {
			if c := &r.clients[i]; (c.waiting || c.next < len(c.operations)) && r.describeUnrecoverableDamage() == "" {
				return errors.New("client " + clientName(i) + " has not finished at the end of the run")
			}
		}
		return nil
	},
})
