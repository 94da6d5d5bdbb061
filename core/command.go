package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
)

// evaluate runs the command c at the leader, and acts on its verdict.
func (q *commandQueue) evaluate(batch shardlog.Batch, c *call) {
	c.locked = false
	c.lagging = false
	switch {
	case c.step != nil && c.step.Change.IsQueueing():
		q.leases.wait(c)
	case c.step != nil && c.isQuorumRead():
		q.evaluateQuery(batch, c)
	default:
		q.evaluateCommand(batch, c)
	}
}

// begin returns the evaluation of c at the end of batch.
func (q *commandQueue) begin(batch shardlog.Batch, c *call) *evaluation {
	e := q.evaluator.beginCall(c)
	e.input.Next = batch.NextDot()
	e.input.QuorumLowDisk = c.op.Writes() && q.lowDiskInQuorum() >= 0
	e.view.Log = batch
	e.view.Leader = q
	e.request.HasWaited = c.wasLocked && q.mono-c.lockedAt >= q.config.HeartbeatInterval/4
	return e
}

// run evaluates c, and makes its response wait for the state that it has read.
func (q *commandQueue) run(c *call, e *evaluation) *apply.Result {
	r := q.evaluator.run(c, e)
	c.after = max(c.after, q.evaluator.positionOf(r))
	if r.Verdict != apply.Cold {
		q.waiting.releaseValues(c)
	}
	return r
}

// evaluateCommand runs a write, or the read of one key. It leaves c waiting if that needs new readings of the clocks, or
// its turn on a contended key.
func (q *commandQueue) evaluateCommand(batch shardlog.Batch, c *call) {
	e := q.begin(batch, c)
	r := q.run(c, e)
	if r.Lacks == apply.ConfirmedTime && q.clocks.dispute() == 0 {
		switch q.confirmUpperBound(c) {
		case boundPending:
			return
		case boundConfirmed:
			e.input.Times.Unconfirmed = false
			r = q.run(c, e)
		case boundUnconfirmed:
		}
	}
	if r.LostTo == nil || !q.contests.queuesLoser(c, r.LostTo.Dot) {
		q.actOn(batch, c, r)
	}
}

// confirmUpperBound checks the upper bound against readings from after the arrival of c, and requests them if needed.
func (q *commandQueue) confirmUpperBound(c *call) boundStatus {
	if c.clocksWantedAt == 0 {
		c.clocksWantedAt = q.mono
	}
	status := q.clocks.checkUpperBound(c.clocksWantedAt)
	if status == boundPending {
		q.clocks.notePendingConfirmation()
		q.notices.requestClocks(c.clocksWantedAt)
	}
	return status
}

// actOn carries out the result of the command c.
func (q *commandQueue) actOn(batch shardlog.Batch, c *call, r *apply.Result) {
	q.evaluator.count(r.Event)
	switch r.Verdict {
	case apply.Done:
		q.addToEntry(batch, c, r)
		q.updateQueues(c, r)
		q.awaitCommit(batch, c, r)
	case apply.Locked:
		q.awaitLock(c, r.Blocker)
	case apply.Cold:
		q.awaitValues(c, r.Used)
	case apply.Missing:
		q.transfers.repairForRequest(r.Missing, r.MissingSlot)
		c.lagging = true
		if c.leavesWaitToCoordinator() {
			q.giveUp(c)
		}
	default:
		q.responder.respond(c, q.evaluator.rejection(c, r))
	}
}

// addToEntry adds the writes of the command c to the next entry of the log.
func (q *commandQueue) addToEntry(batch shardlog.Batch, c *call, r *apply.Result) {
	if r.NeedsEntry && len(r.Writes) == 0 {
		batch.AddEmpty(r.Time)
	}
	writes := slices.Clone(r.Writes)
	for i := range writes {
		batch.Add(r.Time, &writes[i])
	}
	if c.step != nil {
		q.reportInternalWrites(writes)
	} else if len(writes) > 0 {
		q.reportAcceptedWrite(c, writes[0].Dot)
	}
}

// updateQueues passes the effects of the command c to the requests that wait for its keys.
func (q *commandQueue) updateQueues(c *call, r *apply.Result) {
	switch {
	case c.step == nil || c.step.Kind == hidden.Apply:
		if len(r.Writes) > 0 && coordinator.IsWrite(r.Reply.Status) {
			q.contests.noteWrite(c.key)
		}
	case r.Locks > 0 && !c.step.Waits: // later attempts bypass the window, so they could keep it full
		q.window.add(&c.step.Attempt, r.Locks, q.mono)
	case r.Unlocked:
		attempt := &c.step.Attempt
		if c.step.Kind == hidden.Decide {
			attempt = &c.step.Proposal.Attempt
		}
		q.window.remove(attempt)
		q.unblock()
	}
	for i := range r.Writes {
		q.leases.noteWrite(r.Writes[i].Key)
	}
}

// awaitCommit responds to the command c once everything that it has read or written is committed.
func (q *commandQueue) awaitCommit(batch shardlog.Batch, c *call, r *apply.Result) {
	next := batch.NextDot()
	c.decided = true
	c.result = resultOf(&r.Reply, c.after)
	c.result.committed = c.op.Writes()
	c.since = q.mono
	c.log = next.Replica
	if !r.ReadUnapplied && !r.NeedsEntry && len(r.Writes) == 0 {
		q.finish(c, 0)
		return
	}
	c.entry = next.Seq - 1
	if c.made() || c.wasLocked { // the wait for a leader or a lock may have taken all its time
		c.deadline = min(c.maxDeadline, c.deadline+q.config.ForwardTimeout/6)
	}
	if c.made() { // it can no longer be rejected, so it may use the part of the timeout that was reserved for a rejection
		c.deadline = min(c.maxDeadline, max(c.deadline, q.mono+q.config.ForwardTimeout*2/5))
	}
	q.persistIfForwarded(c)
}
