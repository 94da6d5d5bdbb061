package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// callForwarder sends calls to other members. The router handles their replies.
type callForwarder struct {
	*replicaState
	logs      *shardlog.Logs
	counters  *requestNumberAllocator
	dedup     *forwardDeduplicator
	waiting   *waitingCalls
	catchUp   *catchUpTracker
	notices   *noticeExchange
	responder *responder
}

// forwardToOwner forwards the request c to a replica that serves its key.
func (fw *callForwarder) forwardToOwner(c *call) {
	target, full := fw.pickOwner(c, 0)
	if fw.servesSlot(c.slot) {
		full = fw.self // an owner forwards a write only if its disk is full
	}
	if full >= 0 && c.op.Writes() {
		if target < 0 {
			fw.rejectWriteDiskFull(c, full)
			return
		}
		fw.probe(ProbeFullAvoided)
	}
	if target < 0 {
		fw.probe(ProbeShardDown)
		fw.responder.respond(c, callResult{status: wire.StatusShardDown})
		return
	}
	if c.needsQuorum() && !fw.configuration.HasShardLogs() {
		fw.responder.respond(c, callResult{status: wire.StatusNoMajority, reason: reasonUpgrading + nothingWritten})
		return
	}
	fw.forwardToMember(c, target, false)
}

// forwardToMember forwards c to target and makes it wait for the reply. A write always gets a full ForwardTimeout,
// however long it has already waited. If less time is left it is not sent, since its outcome could end up unknown.
func (fw *callForwarder) forwardToMember(c *call, target int, final bool) {
	if c.op.Writes() && !fw.responder.isNew(c) {
		if fw.mono+fw.config.ForwardTimeout > c.maxDeadline {
			fw.responder.respond(c, callResult{status: wire.StatusUnsatisfied})
			return
		}
		c.deadline = fw.mono + fw.config.ForwardTimeout
	}
	retryAfter := fw.config.RetryInterval
	if c.op.Writes() {
		retryAfter = fw.resendInterval()
	}
	c = fw.responder.suspendCall(c, callForwarded, fw.config.ForwardTimeout, retryAfter)
	if c != nil {
		fw.sendForward(c, target, final)
	}
}

// resendInterval returns how long a forwarded write waits for its reply before it is sent again. After two heartbeat
// intervals, a link that broke before the write has been detected, and the write takes another route.
func (fw *callForwarder) resendInterval() time.Duration {
	return min(fw.config.RetryInterval, 2*fw.config.HeartbeatInterval)
}

// sendForward sends c to the member target in a Forward message. If final is set, the target must not forward the call
// again, and serves a read from local data only.
func (fw *callForwarder) sendForward(c *call, target int, final bool) {
	counter, after := fw.counters.allocateForForward(c.op)
	fw.waiting.addForward(c, forwardAttempt{counter: counter, target: fw.incarnationOf(target)})
	origin := uint64(c.request)
	client := view.IncarnationID(0)
	if c.isForwardedByMember() {
		origin = c.origin
		client = cmp.Or(c.client, c.forwarder)
	}
	if c.isForwardedByMember() && c.op.Writes() { // persist first, or a duplicate could be forwarded or rejected after a crash
		after = fw.dedup.persistAccepted(c.forwarder, c.counter)
	}
	if c.isInternal() { // its context may name local writes that are not durable yet
		after = max(after, c.after)
	}
	c.after = after
	c.forward = &wire.Forward{
		Counter: counter,
		Request: origin,
		Final:   final,
		Op:      c.op,
		Key:     c.key,
		Value:   c.value,
		Shard:   c.shard,
		Context: c.context,
		Time:    c.importTime,
		Guarded: c.guarded,
		TTL:     c.ttl,
		Sent:    fw.notices.sendTimeForForwardedWrite(c, target),
		If:      c.forwardedCondition(),
		Client:  client,
	}
	if c.step != nil {
		c.forward.Value = c.step.Encode()
	}
	fw.peers[target].await()
	fw.sendToMember(target, after, c.forward)
}

// resendForwardedWrite sends a forwarded write again, to the same incarnation and with the same counter, so it still
// runs at most once. The write or its reply may have been lost.
func (fw *callForwarder) resendForwardedWrite(c *call) {
	if c.isFromLocalRestore() { // imports have their own retries
		fw.waiting.reschedule(c, c.deadline)
		return
	}
	fw.waiting.reschedule(c, fw.mono+fw.resendInterval()+time.Duration(len(c.forward.Value))*fw.config.Limits.ResendPerByte)
	target := fw.configuration.MemberOf(c.lastForwardTarget())
	if target >= 0 && fw.detector.Up(target) && fw.catchUp.isWriteDelayAfterPauseOver() {
		fw.sendToMember(target, c.after, c.forward)
	}
}

// proxyReadToOtherReplica also sends a read that is waiting for a missing write to another replica, which may be able
// to serve it sooner. It prefers a replica known to have all of the read's dependencies, and falls back to the author
// of the missing write.
func (fw *callForwarder) proxyReadToOtherReplica(c *call) {
	if c.op != wire.OpGet || c.isQuorumRead() {
		return
	}
	target := -1
	for i := range fw.sources {
		s := &fw.sources[i]
		if !s.serves.Has(c.slot) || !fw.detector.Up(s.member) {
			continue
		}
		if _, lacks := fw.configuration.Missing(c.slot, fw.peers[s.member].have.At(c.slot), c.context.Vector); !lacks {
			target = s.member
			break
		}
		if fw.memberOwnsReplicaID(s.member, c.missing.Replica) {
			target = s.member
		}
	}
	if target >= 0 {
		fw.probe(ProbeProxied)
		fw.sendForward(c, target, true)
	}
}

// forwardIncompleteListing forwards a listing that would be incomplete here to another owner. It rejects a listing that
// was itself forwarded, so that the sender tries the next owner.
func (fw *callForwarder) forwardIncompleteListing(c *call) {
	if target, _ := fw.pickOwner(c, 0); target >= 0 && !c.isForwardedByMember() {
		fw.forwardToOwner(c)
		return
	}
	reason := fw.addressOf(fw.self) + " may lack keys that it had no room for"
	if fw.isOutOfSpace() {
		reason = fw.describeOutOfSpace(fw.self)
	}
	fw.responder.respond(c, callResult{status: wire.StatusRefused, reason: fmt.Sprintf(
		"%s, and no other node can list all keys of shard %v", reason, c.shard)})
}

// forwardInternalRequestDuringShutdown forwards an internal task's command to another owner, because this node is
// shutting down. It rejects a command that would have to wait for a newer configuration.
func (fw *callForwarder) forwardInternalRequestDuringShutdown(c *call) {
	if target, _ := fw.pickOwner(c, 0); target >= 0 && fw.configuration.HasShardLogs() && c.epoch <= fw.configuration.Epoch {
		fw.forwardToMember(c, target, false)
		return
	}
	fw.responder.rejectDuringShutdown(c)
}

// routeWriteWhileReadOnly routes a write at a read-only node to another owner. If that owner replies that the key has
// moved, the write is rejected: finding the new owner takes a newer configuration, which this node cannot persist.
func (fw *callForwarder) routeWriteWhileReadOnly(c *call) {
	switch {
	case c.isForwardedByMember():
		fw.responder.respond(c, callResult{status: wire.StatusFull})
	case c.epoch > fw.configuration.Epoch:
		fw.rejectWriteDiskFull(c, fw.self)
	default:
		fw.forwardToOwner(c)
	}
}

// routeQuorumReadWhileReadOnly routes a quorum read to another owner, since a read-only node takes no part in its log.
func (fw *callForwarder) routeQuorumReadWhileReadOnly(c *call) {
	reason := fw.describeOutOfSpace(fw.self)
	switch target, _ := fw.pickOwner(c, c.tries); {
	case c.isForwardedByMember():
		fw.responder.respond(c, callResult{status: wire.StatusRefused, reason: reason})
	case target < 0 || c.epoch > fw.configuration.Epoch:
		fw.responder.respond(c, callResult{status: wire.StatusNoMajority, reason: reason})
	default:
		fw.forwardToMember(c, target, false)
	}
}

// rejectWriteDiskFull rejects a local client's write because no replica of its key has disk space. The error message
// names member as the node whose disk is full.
func (fw *callForwarder) rejectWriteDiskFull(c *call, member int) {
	fw.probe(ProbeFullRefused)
	fw.responder.respond(c, callResult{status: wire.StatusFull, reason: fw.describeOutOfSpace(member) + "; nothing was written. Writes resume once there is free space"})
}

// forwardsToSiblingWithSpace forwards a local client's plain write if this owner's disk is low and another's is not, and
// reports whether it did. That includes the later steps of a transaction, because this node may drop the intents and the
// decision that they depend on. Only the decision is left to its arbiter.
func (fw *callForwarder) forwardsToSiblingWithSpace(c *call) bool {
	if !fw.lowDisk || !c.op.Writes() || c.needsQuorum() || c.isForwardedByMember() || c.step != nil && c.step.Kind == hidden.Decide {
		return false
	}
	target := fw.siblingWithSpace(c)
	if target < 0 || fw.canDeleteLocally(c) {
		return false
	}
	fw.probe(ProbeFullAvoided)
	fw.forwardToMember(c, target, false)
	return true
}

// canDeleteLocally reports whether c deletes one key, and needs no value that this node may have dropped. A local
// deletion frees space at once, while a sibling's would wait behind the dropped values.
func (fw *callForwarder) canDeleteLocally(c *call) bool {
	if c.op != wire.OpDelete && (c.step == nil || c.step.Kind != hidden.Apply || c.step.Change.Action != wire.Delete) {
		return false
	}
	current, _ := fw.store.Lookup(c.key)
	_, waits := fw.configuration.Missing(c.slot, fw.store.Applied().At(c.slot), c.context.Vector)
	return fw.memory != MemoryFull || current != nil && !current.Deleted && !waits
}

// forwardsToArbiter forwards a proposal to its arbiter, unless the decision is known locally, or the arbiter is this
// node or has retired. It rejects the call if the arbiter is unavailable. It reports whether it handled the call.
func (fw *callForwarder) forwardsToArbiter(c *call) bool {
	if fw.responder.answersDecided(c) {
		return true
	}
	arbiter := c.step.Proposal.Attempt.Arbiter
	if arbiter == fw.replica || fw.isRetired(arbiter) {
		return false
	}
	if a := fw.configuration.Assignment(arbiter); a.Stage == view.Serving && !c.noWait {
		if member := fw.configuration.MemberOf(a.Life); member >= 0 && fw.canPeerAcceptWrites(member) {
			fw.forwardToMember(c, member, true)
			return true
		}
	}
	reason := "The replica that decides the transaction is unavailable" + nothingWritten
	fw.responder.respond(c, callResult{status: wire.StatusBusy, reason: reason})
	return true
}

// forwardsToLeader passes a command to the voter that leads the shard's log or should campaign, unless that is this
// node. It reports whether it did. A command that was already forwarded to a presumed leader is sent back instead,
// as is one that another voter has forwarded to an unfit one.
func (fw *callForwarder) forwardsToLeader(c *call) bool {
	l := fw.logs.Open()
	if l == nil || l.IsLeader() {
		return false
	}
	leader := l.AvailableLeader()
	defers := leader == 0 && l.IsUnfit() && l.PreferredCandidate() != fw.identity.Life
	switch {
	case leader != 0 && c.isForwardedByMember() && (c.noWait || !fw.responder.isNew(c)), defers && slices.Contains(l.Voters, c.forwarder):
		if c.noWait && fw.configuration.MemberOf(c.forwarder) >= 0 {
			l.Redirect(c.forwarder)
		}
		fw.responder.respond(c, callResult{status: wire.StatusMoved})
	case leader != 0:
		fw.probe(ProbeConditionHandedOn)
		isFromMember := c.isForwardedByMember() && fw.configuration.MemberOf(c.forwarder) >= 0
		if isFromMember && !slices.Contains(l.Voters, c.forwarder) { // it is in another shard
			l.NameLeader(c.forwarder)
		}
		fw.forwardToMember(c, fw.configuration.MemberOf(leader), true)
	case !defers && (c.isForwardedByMember() || l.IsCandidate() || l.PreferredCandidate() == fw.identity.Life):
		return false
	case !fw.logs.IsQuorumAvailable(l.ShardLog):
		return false
	default:
		fw.forwardToMember(c, fw.configuration.MemberOf(l.PreferredCandidate()), false)
	}
	return true
}
