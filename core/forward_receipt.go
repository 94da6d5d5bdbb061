package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// receiveForward executes a request that another member forwarded. A write is executed at most once, because its
// request number is persisted atomically with the write.
func (rt *callRouter) receiveForward(from int, epoch uint64, f *wire.Forward) {
	life := rt.incarnationOf(from)
	if f.Op.Writes() {
		taken := rt.dedup.windowFor(life)
		switch {
		case taken.isTooOld(f.Counter):
			rt.probe(ProbeForwardTooOld)
			return
		case taken.wasAccepted(f.Counter):
			rt.probe(ProbeForwardDuplicate)
			if sent := rt.dedup.replyTo(life, f); sent != nil {
				rt.sendToMember(from, sent.after, sent.reply)
			}
			return
		}
		taken.markAccepted(f.Counter) // persisted with the write, or with its rejection
	}
	c := rt.responder.newCall()
	*c = call{
		op:         f.Op,
		key:        f.Key,
		value:      f.Value,
		ttl:        f.TTL,
		context:    f.Context,
		importTime: f.Time,
		guarded:    f.Guarded,
		shard:      f.Shard,
		epoch:      epoch,
		forwarder:  life,
		counter:    f.Counter,
		origin:     f.Request,
		noWait:     f.Final,
		sent:       f.Sent,
		condition:  f.If,
		client:     f.Client,
		waitState:  notWaiting(),
	}
	c.mode = modeOf(f.Op, f.If.Asked)
	if f.If.IsAlways() {
		c.condition = Condition{}
	}
	var err error
	if f.Op == wire.OpStep || c.isQuorumRead() && len(f.Value) > 0 {
		c.step, err = hidden.ReadStep(f.Value)
	}
	switch {
	case err != nil || c.step != nil && (c.step.Kind == hidden.Read) != c.isQuorumRead():
		rt.responder.respond(c, callResult{status: wire.StatusInvalid, reason: apply.MalformedStep})
	case rt.stopping && c.op.AppliesToKey():
		rt.responder.returnToForwarder(c)
	case rt.stage == stageEnding:
		rt.responder.respond(c, callResult{status: wire.StatusRefused, reason: rt.refusal})
	case f.Time != 0 && rt.peers[from].ready: // a late import: the sender has finished its restore, so it was written elsewhere
		rt.responder.respond(c, callResult{status: wire.StatusAnswered}) // unless the sender's disk has lost the record of that
	case f.Op.AppliesToKey():
		c.slot = shard.SlotOf(c.key)
		rt.routeCall(c)
	case f.Op == wire.OpList:
		rt.routeCall(c)
	case rt.servedShard != nil && rt.servedShard.ID == f.Shard:
		count := rt.store.LiveKeyCountIn(&rt.servedShard.Slots)
		rt.responder.respond(c, callResult{status: wire.StatusAnswered, count: count, after: rt.latestPosition()})
	default:
		rt.responder.respond(c, callResult{status: wire.StatusMoved})
	}
}

// receiveReply handles the reply to a request that this node forwarded. The node ids (incarnations) in the message
// header and the request number in the body identify the request.
func (rt *callRouter) receiveReply(from int, epoch uint64, reply *wire.Reply) {
	c := rt.waiting.forwarded[reply.Counter]
	if c == nil || !slices.Contains(c.attempts, forwardAttempt{counter: reply.Counter, target: rt.incarnationOf(from)}) {
		rt.probe(ProbeReplyUnexpected)
		return
	}
	switch {
	case reply.Status == wire.StatusWaiting && c.state.precedesRun(): // the call also waits here, with its own deadline
	case reply.Status == wire.StatusWaiting:
		c.deadline = min(rt.mono+rt.config.DependencyWait+rt.config.ForwardTimeout, c.maxDeadline)
		// A command is still resent, in case its reply is lost.
		if !c.isWritingCommand() {
			rt.waiting.reschedule(c, c.deadline)
		}
		c.waitsAtOwner = true
		rt.extendForwarderTimeout(c)
		if rt.stopping && c.blocksShutdown() {
			rt.responder.rejectDuringShutdown(c)
		}
	case c.state.precedesRun() && !reply.Status.Succeeded(), c.op == wire.OpGet && reply.Status == wire.StatusUncovered:
		rt.probe(ProbeProxyUncovered)
		rt.waiting.dropForward(c, reply.Counter)
	case reply.Status == wire.StatusMoved:
		rt.waiting.dropForward(c, reply.Counter)
		rt.retryAfterMovedReply(c, epoch)
	case reply.Status == wire.StatusRefused && c.op.Writes():
		// The node that received the forwarded write has lost data on its disk. It may have run a duplicate of the
		// write and lost the record of that, so the outcome is unknown.
		rt.responder.respond(c, callResult{status: wire.StatusUnknown})
	case reply.Status == wire.StatusFull && c.op.Writes() && reply.Reason == "": // a full disk, not full memory
		rt.confirmer.setPeerDiskFull(from, true)
		rt.responder.respond(c, callResult{status: wire.StatusUnknown}) // a duplicate of the forward may run once there is space
	case reply.Status == wire.StatusRefused && (rt.peers[from].stopping || c.tries < len(rt.configuration.Shard(c.shard).Serving)):
		rt.waiting.dropForward(c, reply.Counter)
		rt.retryReadAtNextOwner(c)
	case reply.IsUnreadable() && rt.hasUntriedOwner(c):
		// Another owner may have a different version, or be cut off from this one. The attempt stays registered, so that
		// pickOwner avoids its target.
		rt.retryReadAtNextOwner(c)
	default:
		r := callResult{
			status: reply.Status, value: reply.Value, context: reply.Context, merged: true, clock: reply.Clock,
			dot: reply.Dot, reason: reply.Reason, have: reply.Have, expires: reply.Expires,
			unreadable: reply.IsUnreadable(), committed: c.isWritingCommand() || c.op.Writes() && reply.IsCommitted(),
		}
		if r.status == wire.StatusAnswered {
			r.count = reply.Count
		}
		if r.isWrite() && !r.committed { // a command may have been passed to the leader
			c.writer = rt.incarnationOf(from) // its replica id may have retired by now
		}
		rt.contests.respondInTurn(c, r)
	}
}

// hasUntriedOwner reports whether c is a plain read of one key that has had fewer attempts than its shard has owners.
func (rt *callRouter) hasUntriedOwner(c *call) bool {
	return c.op == wire.OpGet && !c.isQuorumRead() && c.tries < len(rt.configuration.Shard(c.shard).Serving)
}

// retryAfterMovedReply routes a forwarded request again after its target has replied that it does not serve the key in
// the given configuration epoch, and so did not execute the request.
func (rt *callRouter) retryAfterMovedReply(c *call, epoch uint64) {
	if c.epoch = max(c.epoch, epoch); c.epoch > rt.configuration.Epoch { // the call has to wait for that configuration
		c.deadline = min(rt.mono+rt.config.DependencyWait, c.maxDeadline)
	}
	switch {
	case c.op.AppliesToKey():
		rt.routeCall(c)
		rt.extendForwarderTimeout(c)
	case c.op == wire.OpList:
		rt.responder.respond(c, callResult{status: wire.StatusMoved})
	default:
		rt.waiting.reschedule(c, rt.mono+rt.config.RetryInterval)
	}
}

// retryReadAtNextOwner retries a read at another owner. Earlier targets may still reply: on slow links only the first
// attempt gets its reply in time.
func (rt *callRouter) retryReadAtNextOwner(c *call) {
	if c.isQuorumRead() && rt.servesSlot(c.slot) {
		rt.routeCall(c) // to the leader, which may have changed
		return
	}
	target, _ := rt.pickOwner(c, c.tries)
	if target < 0 {
		rt.probe(ProbeShardDown)
		rt.responder.respond(c, callResult{status: wire.StatusShardDown})
		return
	}
	rt.probe(ProbeForwardRetried)
	rt.forwarding.sendForward(c, target, false)
}

// failRequestsForwardedTo gives up on the requests that were forwarded to target, a node that is down, was removed or
// lost its data. A write ends with an unknown outcome, and a read is retried at another replica.
func (rt *callRouter) failRequestsForwardedTo(target view.IncarnationID) {
	isUnaffected := func(c *call) bool { return c.state != callForwarded || c.lastForwardTarget() != target }
	for _, c := range slices.DeleteFunc(rt.waiting.all(), isUnaffected) {
		if c.op.Writes() {
			rt.probe(ProbeForwardUnknown)
			rt.responder.respond(c, callResult{status: wire.StatusUnknown})
		} else {
			rt.retryReadAtNextOwner(c)
		}
	}
}
