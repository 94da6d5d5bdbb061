package core

import (
	"cmp"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// responder ends the handling of a call in a Step: it delivers the result, or makes the call wait.
type responder struct {
	*nodeEnv
	*replicaState
	*placement
	reroute  func(*call) // see awaitsValues
	imports  *backupImporter
	tasks    *taskRunner
	dedup    *forwardDeduplicator
	problems *problemTracker
	waiting  *waitingCalls
	notices  *noticeExchange

	current call           // the call being handled, unless it has been suspended
	reply   causal.Context // reused for each response
}

// newCall returns the memory for a call that begins in this Step. It is valid until the next call begins.
func (rp *responder) newCall() *call {
	rp.current = call{} // a literal with more fields would be built elsewhere and then copied, and a call is large
	rp.current.waitState = notWaiting()
	return &rp.current
}

// isNew reports whether c is from newCall, and so has never waited.
func (rp *responder) isNew(c *call) bool { return c == &rp.current }

// suspendCall makes c wait in the given state until timeout has passed, schedules its first retry, and returns the
// call's copy on the heap. A call that was already waiting keeps its deadline. If too many calls are waiting, or c
// would delay a shutdown, suspendCall rejects c and returns nil.
func (rp *responder) suspendCall(c *call, state callState, timeout, retryAfter time.Duration) *call {
	if state.precedesRun() && rp.stopping && !c.isFromLocalRestore() {
		rp.rejectDuringShutdown(c)
		return nil
	}
	if !rp.hasRoomToWait(c, state) {
		rp.probe(ProbeOverloaded)
		rp.respond(c, callResult{status: wire.StatusOverloaded})
		return nil
	}
	if !rp.isNew(c) {
		rp.waiting.changeState(c, state)
		rp.waiting.reschedule(c, rp.mono+retryAfter)
		return c
	}
	kept := new(call)
	*kept = *c
	kept.context = c.context.Clone()
	kept.waitIndex = -1
	kept.state = state
	kept.maxDeadline = cmp.Or(c.maxDeadline, rp.mono+rp.config.DependencyWait+2*rp.config.ForwardTimeout)
	kept.deadline = min(rp.mono+timeout, kept.maxDeadline)
	kept.due = min(rp.mono+retryAfter, kept.deadline)
	rp.waiting.add(kept)
	return kept
}

// hasRoomToWait reports whether the limits on waiting calls allow c to wait in the given state. c may already be
// waiting in another state.
func (rp *responder) hasRoomToWait(c *call, state callState) bool {
	load := rp.waiting.totalsForState(c, state)
	return c.isFromLocalRestore() || !rp.isNew(c) && load == rp.waiting.totalsForState(c, c.state) || load.hasRoomFor(c, &rp.config)
}

// removeWaitingCall removes c from the waiting calls, if it is among them.
func (rp *responder) removeWaitingCall(c *call) {
	if !rp.isNew(c) {
		rp.waiting.remove(c)
	}
}

// cancelRequest drops a request whose client is gone. A write that is still waiting at this node has not run and never
// will. It gets a response, so that the caller of Step need not treat its outcome as unknown.
func (rp *responder) cancelRequest(id RequestID) {
	c := rp.waiting.byRequestID[id]
	switch {
	case c == nil:
	case c.op.Writes() && (c.state.precedesRun() || c.state == callAwaitingVotes && !c.made()):
		rp.respond(c, callResult{status: wire.StatusUnsatisfied})
	default:
		rp.removeWaitingCall(c)
	}
}

// respond finishes c without further waiting, and delivers r to the client, member or internal task that made it.
func (rp *responder) respond(c *call, r callResult) {
	rp.removeWaitingCall(c)
	if c.needsQuorum() && c.shard != 0 {
		rp.problems.noteCommand(c.shard, r.status)
	}
	r.after = max(r.after, rp.adoptedAt)
	switch {
	case c.isForwardedByMember():
		rp.replyToForwardedCall(c, r)
		return
	case c.isFromLocalRestore():
		rp.imports.handleImportResult(c, r)
		return
	case c.isInternal():
		rp.tasks.deliverResult(c, r)
		return
	}
	rp.out.Replies = append(rp.out.Replies, Response{})
	response := &rp.out.Replies[len(rp.out.Replies)-1] // filled in place, which saves two copies
	response.ID = c.request
	response.After = r.after
	response.Status = r.status
	response.Value = r.value
	response.Shard = c.shard
	response.Dot = r.dot
	response.Count = r.count
	response.Reason = r.reason
	response.Unreadable = r.unreadable
	response.Clock = r.clock
	response.Expires = r.expires
	response.Have = r.have
	if r.status.RevealsState() {
		response.Token = rp.responseToken(c, &r)
		response.NoQuorum = !c.op.Writes() && !c.needsQuorum() && rp.lacksQuorum(c.shard)
		response.Unconfirmed = r.unconfirmed
		response.Committed = r.committed
	}
}

// responseToken returns the causal-metadata token for the response to c. The token covers both the request's context
// and the result's context.
func (rp *responder) responseToken(c *call, r *callResult) []byte {
	start := len(rp.out.text)
	if r.includesCausalContextOf(c) {
		rp.out.text, rp.scratch = rp.configuration.Tokens.AppendPacked(rp.out.text, rp.scratch, r.context)
	} else {
		rp.mergeContexts(c, r)
		rp.out.text, rp.scratch = rp.configuration.Tokens.Append(rp.out.text, rp.scratch, rp.reply)
	}
	return rp.out.text[start:len(rp.out.text):len(rp.out.text)]
}

// mergeContexts computes the causal context to return to the client, and stores it in rp.reply. It is the union of the
// contexts of the request c and the result r, without the replica ids that had retired by the union's configuration
// epoch. The replica that serves the key does this, because the forwarding node may not know that epoch yet.
func (rp *responder) mergeContexts(c *call, r *callResult) {
	rp.reply = causal.Context{Vector: rp.reply.Vector[:0]}
	rp.reply.Merge(c.context)
	r.context.MergeInto(&rp.reply)
	rp.reply.Vector = rp.configuration.RemoveRetiredReplicas(rp.reply.Vector, rp.reply.Epoch)
}

// replyToForwardedCall sends the result of a call to the member that forwarded it.
func (rp *responder) replyToForwardedCall(c *call, r callResult) {
	switch {
	case c.op.Writes() && rp.readOnly: // the rejection cannot be persisted, so a duplicate might still run
		rp.probe(ProbeFullForwarded)
		r = callResult{status: wire.StatusFull}
	case c.dedupRecordAt != 0:
		r.after = max(r.after, c.dedupRecordAt)
	case c.op.Writes():
		r.after = max(r.after, rp.dedup.persistAccepted(c.forwarder, c.counter))
	case c.step != nil: // a quorum read was admitted before its values were copied
	case r.status == wire.StatusAnswered && !rp.hasRoomForReply(c, len(r.value)):
		r = noRoomForReply()
	}
	reply := &wire.Reply{
		Counter: c.counter, Status: r.status, Value: r.value, Clock: r.clock, Dot: r.dot, Count: r.count, Reason: r.reason, Have: r.have,
		Expires: r.expires,
	}
	if r.unreadable {
		reply.MarkUnreadable()
	} else if r.committed && r.status.RevealsState() {
		reply.MarkCommitted()
	}
	switch {
	case !r.status.RevealsState():
	case r.includesCausalContextOf(c):
		reply.Context = r.context
	default:
		rp.mergeContexts(c, &r)
		reply.Context = causal.Pack(rp.reply)
	}
	if c.op.Writes() {
		rp.dedup.keepReply(c, reply, r.after)
	}
	rp.sendReplyToForwarder(c, reply, r.after)
}

// rejectDuringShutdown rejects a call that has not run, so that it is retried at another node.
func (rp *responder) rejectDuringShutdown(c *call) {
	switch {
	case !c.isForwardedByMember():
		rp.respond(c, callResult{status: wire.StatusForming, reason: reasonStopping})
	case c.op == wire.OpList: // "moved" would be mistaken for a new layout
		rp.respond(c, callResult{status: wire.StatusRefused, reason: reasonStopping})
	default:
		rp.returnToForwarder(c)
	}
}

// rejectIfLate returns a forwarded write to its sender if it was in flight or waiting for too long, and reports
// whether it did.
func (rp *responder) rejectIfLate(c *call) bool {
	if c.sent == 0 || c.state == callAwaitingVotes || !rp.wasInFlightTooLong(c.sent) { // a command that is waiting for the log has already passed this check
		return false
	}
	rp.probe(ProbeForwardLate)
	rp.returnToForwarder(c)
	return true
}

// returnToForwarder returns a call to the member that forwarded it. That member routes it again if the client is still
// waiting.
func (rp *responder) returnToForwarder(c *call) {
	if from := rp.configuration.MemberOf(c.forwarder); from >= 0 {
		// Send the forwarding member this node's time, so that it can correct its estimate of this node's clock. It
		// does so only if the message echoes the member's own time, so request that time if it is unknown.
		p := &rp.peers[from]
		rp.notices.sendNotice(from, p.estimatePeerClockAt(rp.mono), !p.clockKnown && p.allowTimeRequest(rp.mono, rp.config.HeartbeatInterval))
	}
	rp.respond(c, callResult{status: wire.StatusMoved})
}

// sendReplyToForwarder sends reply to the member that forwarded c, if it is still a member.
func (pl *placement) sendReplyToForwarder(c *call, reply *wire.Reply, after Position) {
	if member := pl.configuration.MemberOf(c.forwarder); member >= 0 {
		pl.sendToMember(member, after, reply)
	}
}

// sendWaitingReply tells the member that forwarded the request c that c has arrived, but cannot be executed yet.
func (pl *placement) sendWaitingReply(c *call) {
	if c.isForwardedByMember() {
		pl.sendReplyToForwarder(c, &wire.Reply{Counter: c.counter, Status: wire.StatusWaiting}, 0)
	}
}

// extendForwarderTimeout is called when a call that this node has passed on begins another wait. If it is a command that
// writes, its forwarder must keep waiting too, or it would report an unknown outcome although no node has failed.
func (pl *placement) extendForwarderTimeout(c *call) {
	if c.isWritingCommand() && c.isWaiting() {
		pl.sendWaitingReply(c)
	}
}

// answersDecided responds to the proposal c if this node has a final decision that settles it, and reports whether it
// did.
func (rp *responder) answersDecided(c *call) bool {
	d, v, position := rp.decisionAt(c.key)
	if !d.Final || !d.Settles(&c.step.Proposal) {
		return false
	}
	rp.respond(c, resultForVersion(wire.StatusFound, v, position))
	return true
}
