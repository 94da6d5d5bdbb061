package core

import (
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// evaluator translates between a call and package apply, which decides what the call does to the keys.
type evaluator struct {
	*replicaState
	collector *tombstoneCollector
	expiry    *expiryClock

	next evaluation // reused for each call
}

// evaluation holds the arguments of apply.Run.
type evaluation struct {
	input   apply.Input
	view    apply.View
	request apply.Request
	result  apply.Result
}

func newEvaluator(state *replicaState, collector *tombstoneCollector, expiry *expiryClock) evaluator {
	limits := apply.Limits{
		RepeatWindow: state.recordWindow(false),
		BriefWindow:  state.recordWindow(true),
		ClockSlack:   clockSlack,
		MaxClockSkew: maxClockSkew,
		MaxSetBytes:  state.config.MaxSetBytes,
		CommandBytes: state.config.Limits.CommandBytes,
		ChunkBytes:   state.config.ChunkBytes,
	}
	return evaluator{replicaState: state, collector: collector, expiry: expiry, next: evaluation{input: apply.Input{Limits: limits}}}
}

// begin returns an evaluation without a request, whose input and view suit a plain write. It is valid until the next
// call of begin, which any response may cause.
func (ev *evaluator) begin() *evaluation {
	e := &ev.next
	e.input.Configuration = ev.configuration
	e.input.Times = ev.expiry.times()
	e.input.Next = ev.nextDot()
	e.input.Memory = apply.Pressure(ev.memory)
	e.input.QuorumLowDisk = false
	e.view = apply.View{Store: ev.store, Watermark: &ev.collector.watermark, Absence: ev.collector.absence}
	e.request = apply.Request{}
	return e
}

// beginCall is like begin, with c as the request.
func (ev *evaluator) beginCall(c *call) *evaluation {
	e := ev.begin()
	e.input.Records = apply.Pressure(ev.recordPressureFor(c))
	r := &e.request
	r.Mode = c.mode
	r.Key = c.key
	r.Slot = c.slot
	r.Context = c.context
	r.Step = c.step
	r.ImportTime = c.importTime
	r.ImportGuarded = c.guarded
	if c.hold != nil {
		r.Committed = c.hold.committed
	}
	if c.step == nil && c.op.Writes() {
		r.Change.Key = c.key
		r.Change.Value = c.value
		r.Change.TTL = c.ttl
		r.Change.If = c.condition
		r.Change.Action = wire.Put
		if c.op == wire.OpDelete {
			r.Change.Action = wire.Delete
		}
	}
	return e
}

// run evaluates the call c, and persists the expiries that it has observed.
func (ev *evaluator) run(c *call, e *evaluation) *apply.Result {
	apply.Run(&e.input, &e.view, &e.request, &e.result)
	for _, expired := range e.result.Expired {
		c.context.Reached = expired.Reached
		ev.expiry.reveal(expired.At, &c.context)
	}
	for i := range e.result.Used {
		ev.markUsed(e.result.Used[i].Key)
	}
	return &e.result
}

// positionOf returns the position that must be durable before the reply of r is sent.
func (ev *evaluator) positionOf(r *apply.Result) Position {
	if r.After == apply.AfterAll {
		return ev.latestPosition()
	}
	return Position(r.After)
}

// count reports the probe for an event.
func (ev *evaluator) count(event apply.Event) {
	switch event {
	case apply.ConditionUnmet:
		ev.probe(ProbeConditionUnmet)
	case apply.Replayed:
		ev.probe(ProbeWriteReplayed)
	case apply.ImportSuperseded:
		ev.probe(ProbeImportSuperseded)
	}
}

// rejection returns the response to c for the verdicts apply.Rejected and apply.Lacking.
func (ev *evaluator) rejection(c *call, r *apply.Result) callResult {
	const needsAgreement = "A time to live needs a majority of the clocks to agree, but "
	switch r.Lacks {
	case apply.BoundedTime:
		return c.rejection(wire.StatusNoMajority,
			"This write needs the time, but its shard has reached too few clocks since it started: start the missing nodes")
	case apply.ConfirmedTime:
		dispute := ev.expiry.clocks.dispute()
		if dispute != 0 {
			return c.rejection(wire.StatusNoMajority, needsAgreement+"they differ by "+formatDuration(dispute)+": synchronize them")
		}
		return c.rejection(wire.StatusNoMajority, needsAgreement+"its shard reaches too few of them: start the missing nodes")
	case apply.QuorumDisk:
		return ev.resultForLowQuorum(ev.lowDiskInQuorum())
	case apply.Memory:
		return ev.collector.resultForLowMemory()
	case apply.RecordBudget:
		return ev.resultForFullBudget(c)
	default:
		return resultOf(&r.Reply, 0)
	}
}
