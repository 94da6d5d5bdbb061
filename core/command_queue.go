package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A command is a call that goes through its shard's log, or reads after a barrier in it. It is forwarded to the leader, and
// waits there for a barrier, then for its evaluation, and last for the commit of its entry.

// Condition is the precondition of a write.
type Condition = wire.Condition

// commandQueue holds the commands that wait at this node, and drives the shard logs for them.
type commandQueue struct {
	*replicaState
	reroute   func(*call)                // routes a command that has to run elsewhere, or again
	onCommit  func(log causal.ReplicaID) // resumes what waits for the entries of a log
	waiting   *waitingCalls
	catchUp   *catchUpTracker
	responder *responder
	obstacles *commandObstacles

	logs      *shardlog.Logs
	queued    *callList // calls that wait for a leader, a barrier, a lock or a commit
	clocks    *clockTracker
	contests  *contests
	leases    *leaseQueues
	dedup     *forwardDeduplicator
	evaluator *evaluator
	transfers *transferManager
	recoverer *recoverer
	lister    *keyLister
	notices   *noticeExchange

	holds     readHolds
	window    lockWindow
	awaited   awaitedKeys
	reserved  reservedKeys
	unblocked bool // a waiting command may be able to run
	deferred  bool // a command that needs no barrier is waiting until a batch is no longer early
	ready     shardlog.Ready
}

// commandState is the state of a call that is a command.
type commandState struct {
	barrier     uint64           // the first barrier that began after its arrival; zero if it needs none
	decided     bool             // it has been evaluated; see call.result
	log         causal.ReplicaID // the log in which it was evaluated
	entry       uint64           // the result is valid once this sequence number of the log is committed; zero if it is already
	locked      bool             // an intent blocked its last evaluation
	lagging     bool             // a slot was missing a dependency at its last evaluation
	wasLocked   bool             // an intent has blocked it at some time
	lockedAt    time.Duration    // when that first happened
	shedAt      time.Duration    // when postpone rejects it, or zero
	postponedAt time.Duration    // when it was last postponed, or zero
	arrival     causal.Dot       // readPosition: the next write of the log at its first evaluation
	lockedKey   string           // readPosition: it waits for no key before this one

	contest     *contest      // the contention queue that it is in, or nil
	queuedUntil time.Duration // when it leaves that queue at the latest
	wasQueued   bool          // a call is queued at most once

	clocksWantedAt time.Duration // when it first needed new readings of the clocks, or zero
	loadedAt       time.Duration // when its last wait for values ended
}

// isLeading reports whether this node evaluates the commands of its shard.
func (q *commandQueue) isLeading() bool {
	return q.logs.Open() != nil && q.logs.Open().IsLeader() && !q.readOnly && !q.stopRequested
}

// unblock makes the leader evaluate the waiting commands again, because an obstacle may be gone.
func (q *commandQueue) unblock() { q.unblocked = true }

// input describes this node and its waiting commands to the logs.
func (q *commandQueue) input() (in shardlog.Input) {
	in.Now, in.Wall, in.Durable = q.mono, q.clocks.confirmedWallTime(), shardlog.Position(q.durable)
	in.ReadOnly, in.Stopping = q.readOnly, q.stopRequested
	in.Waiting, in.Commands = q.queued.len() > 0, q.queued.len()
	for _, c := range slices.Backward(q.queued.calls) {
		if !c.awaitsLeader() {
			continue
		}
		if in.Unevaluated, in.WantsBarrier = true, max(in.WantsBarrier, c.barrier); c.barrier == q.logs.NextBarrier() {
			break
		}
	}
	return in
}

// adopt passes a new configuration to the logs, and gives up the commands of those that have ended.
func (q *commandQueue) adopt() {
	q.logs.Adopt(q.configuration, q.identity.Life)
	q.unblock()
	for _, c := range q.queued.all() {
		if c.entry != 0 && q.logs.Find(c.log) == nil {
			q.abandon(c)
		}
	}
}

// receive passes a message to its log.
func (q *commandQueue) receive(from view.IncarnationID, epoch uint64, m shardlog.Message) {
	if q.stage != stageMember {
		q.probe(ProbeMandateForeign)
		return
	}
	q.logs.Receive(q.input(), from, epoch, m, &q.ready)
	q.settle()
}

// advance does all the work that the logs can do now. It runs at the end of a Step.
func (q *commandQueue) advance() {
	for q.isActive() && q.logs.Advance(q.input(), &q.ready) {
		switch q.settle(); {
		case q.ready.Evaluate:
			q.evaluateWaiting()
		case q.ready.Forward:
			for _, c := range q.queued.all() {
				if c.awaitsLeader() {
					q.reroute(c)
				}
			}
		}
	}
}

func (q *commandQueue) isActive() bool { return q.configuration != nil && q.stage == stageMember }

// nextWakeTime returns the time at which a log next has work, or latest if that is earlier.
func (q *commandQueue) nextWakeTime(latest time.Duration) time.Duration {
	if !q.isActive() {
		return latest
	}
	return q.logs.NextWakeTime(latest)
}

// settle ends the wait of the commands whose entries q.ready decides.
func (q *commandQueue) settle() {
	r := &q.ready
	if r.Unblocked || len(r.Committed) > 0 {
		q.unblock()
	}
	if len(r.Committed) == 0 && r.Skipped == 0 {
		return
	}
	for _, c := range q.queued.all() {
		if c.log != r.Log || c.entry == 0 || !c.isWaiting() {
			continue
		}
		switch r.Outcome(c.entry) {
		case shardlog.Committed:
			q.finish(c, Position(r.After))
		case shardlog.Replaced: // its result rests on an entry that was not committed
			c.discardResult()
			q.reroute(c)
		case shardlog.Unknown:
			q.abandon(c)
		case shardlog.Undecided:
		}
	}
	if len(r.Committed) > 0 {
		q.onCommit(r.Log)
	}
}

// evaluateWaiting runs the waiting commands whose barrier is complete, and appends their effects to the log. They
// wait for the members' clocks, which date their leases and idempotency records.
func (q *commandQueue) evaluateWaiting() {
	for (q.unblocked || q.deferred) && q.catchUp.canAcceptWrites() && q.clocks.settled {
		batch, ok := q.logs.Begin()
		if !ok || !q.unblocked && batch.IsEarly() {
			return
		}
		q.unblock()
		for q.unblocked && !batch.Full() { // a command that releases a lock lets earlier ones into the same entry
			q.fill(batch)
		}
		batch.Append(&q.ready)
		q.settle()
	}
}

// fill makes one pass over the waiting commands, and evaluates those whose barrier is complete.
func (q *commandQueue) fill(batch shardlog.Batch) {
	q.unblocked = false
	q.deferred = false
	clear(q.awaited)
	clear(q.reserved)
	isEarly := batch.IsEarly()
	q.window.expire(q.mono - q.config.HeartbeatInterval)
	isFull := false
	for _, c := range q.inTurn() {
		if !c.awaitsLeader() || c.barrier > batch.Confirmed() {
			continue
		}
		if c.barrier == 0 && isEarly {
			q.deferred = true
			continue
		}
		if c.load.IsLoading() {
			q.reserved.add(c)
			continue
		}
		if isFull || q.exceedsWindow(c) || q.reserved.blocks(c) {
			q.postpone(c)
			continue
		}
		q.evaluate(batch, c)
		isFull = batch.Full()
	}
	if isFull {
		q.unblock()
	}
}

// persistIfForwarded records now that a forwarded command was accepted, so that its response needs no further sync.
func (q *commandQueue) persistIfForwarded(c *call) {
	if c.isForwardedByMember() && c.op.Writes() {
		c.dedupRecordAt = q.dedup.persistAccepted(c.forwarder, c.counter)
	}
}

// finish responds to a command whose result is committed. The response waits until after is durable.
func (q *commandQueue) finish(c *call, after Position) {
	c.entry, c.result.after = 0, max(c.result.after, after)
	q.contests.respondInTurn(c, c.result)
}

// abandon gives up a command whose entry may or may not be committed.
func (q *commandQueue) abandon(c *call) {
	if c.made() {
		q.giveUp(c)
	} else {
		c.discardResult() // its timer routes it again
	}
}

// giveUp responds to a command that cannot wait any longer.
func (q *commandQueue) giveUp(c *call) {
	switch {
	case c.made() && c.contest != nil: // it is committed
		c.contest = nil
		q.contests.respondInTurn(c, c.result)
	case c.made():
		q.probe(ProbeConditionUnknown)
		q.responder.respond(c, callResult{status: wire.StatusUnknown})
	case c.load.IsLoading():
		q.responder.rejectForSlowLoad(c)
	case c.locked:
		q.responder.respond(c, c.rejection(wire.StatusBusy, apply.KeyLocked))
	case c.lagging:
		q.responder.respond(c, callResult{status: wire.StatusUnsatisfied})
	case q.isDelayedByLoad(c):
		q.rejectForOverload(c)
	default:
		q.responder.respond(c, c.rejection(wire.StatusNoMajority, q.obstacles.describeDelay(c)))
	}
}

// hasUncommittedWrites reports whether a command that this node has logged is waiting for its commit.
func (q *commandQueue) hasUncommittedWrites() bool {
	return slices.ContainsFunc(q.queued.calls, func(c *call) bool { return c != nil && c.made() && c.contest == nil })
}

// submitCommand makes a command wait for the log, or rejects it if the log cannot commit.
func (q *commandQueue) submitCommand(c *call) {
	if reason := q.obstacles.obstacle(c); reason != "" {
		q.responder.respond(c, c.rejection(wire.StatusNoMajority, reason))
		return
	}
	if c.isQuorumRead() {
		q.waiting.dropForwards(c)
	}
	if c.barrier == 0 && c.needsBarrier() {
		c.barrier = q.logs.NextBarrier()
	} else {
		q.unblock()
	}
	if c.state == callAwaitingVotes {
		q.releaseIdleValues(c)
		return
	}
	q.out.Queued = q.isLeading()
	wait := q.config.commandTimeout()
	c = q.responder.suspendCall(c, callAwaitingVotes, wait, q.config.HeartbeatInterval/4)
	if c != nil {
		c.deadline = min(c.maxDeadline, q.mono+wait)
		q.waiting.deciding.add(c)
	}
}

// commandTimeout returns how long a command waits before it is rejected. A node that has forwarded it waits longer.
func (c *Config) commandTimeout() time.Duration { return c.ForwardTimeout * 3 / 5 }

// rejectIfNoQuorum rejects a command that has to wait for its dependencies if this node sees no quorum of its shard, and
// reports whether it did. Those writes are probably out of reach too, and another node may serve the client at once.
func (q *commandQueue) rejectIfNoQuorum(c *call) bool {
	l := q.logs.Open()
	if !c.needsQuorum() || l == nil || !q.servesSlot(c.slot) || q.logs.IsQuorumAvailable(l.ShardLog) {
		return false
	}
	q.responder.respond(c, c.rejection(wire.StatusNoMajority, q.obstacles.obstacle(c)))
	return true
}
