package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// pickOwner picks another member that serves the call's shard and is up, preferably in the same zone or region. A key
// always gets the same member unless that one is down or clearly worse than another, and each retry (counted by tries)
// gets the next one. A command goes to the presumed leader. A member with a full disk gets no writes. Since it may lag,
// it gets reads only if no other owner is up.
//
// The result owner is -1 if all owners are down or, for a write, if none has disk space. full is an owner that was
// skipped for its full disk, or -1.
func (pl *placement) pickOwner(c *call, tries int) (owner, full int) {
	members := pl.configuration.Shard(c.shard).Serving
	start := pl.nearestFrom(members, int(c.slot)) + tries
	owner, full = -1, -1
	if c.condition.Asked {
		start = max(0, slices.IndexFunc(members, pl.isInLeaderRegion)) // this owner usually leads the log
		if i := slices.IndexFunc(members, func(i int) bool { return pl.peers[i].leads && pl.canPeerAcceptWrites(i) }); i >= 0 {
			owner = members[i]
		}
	}
	for i := range members {
		member := members[(start+i)%len(members)]
		switch {
		case !pl.isPeerAvailable(member):
		case pl.peers[member].diskFull:
			if full < 0 && owner < 0 {
				full = member
			}
		case owner < 0 || tries == 0 && pl.isWorseThan(owner, member) || tries > 0 && pl.monitor != nil && pl.incarnationOf(owner) == c.lastForwardTarget():
			owner = member
		}
	}
	if owner >= 0 || c.op.Writes() || c.isQuorumRead() {
		return owner, full
	}
	return full, full
}

// forwardToOwner forwards the request c to a replica that serves its key.
func (m *Machine) forwardToOwner(c *call) {
	target, full := m.pickOwner(c, 0)
	if m.servesSlot(c.slot) {
		full = m.self // an owner forwards a write only if its disk is full
	}
	if full >= 0 && c.op.Writes() {
		if target < 0 {
			m.rejectWriteDiskFull(c, full)
			return
		}
		m.probe(ProbeFullAvoided)
	}
	if target < 0 {
		m.probe(ProbeShardDown)
		m.respond(c, callResult{status: wire.StatusShardDown})
		return
	}
	if c.condition.Asked && !m.configuration.HasShardLogs() {
		m.respond(c, callResult{status: wire.StatusNoMajority, reason: reasonUpgrading + nothingWritten})
		return
	}
	m.forwardToMember(c, target, false)
}

// forwardToMember forwards c to target and makes it wait for the reply. A write always gets a full ForwardTimeout,
// however long it has already waited. If less time is left it is not sent, since its outcome could end up unknown.
func (m *Machine) forwardToMember(c *call, target int, final bool) {
	if c.op.Writes() && c != &m.current {
		if m.mono+m.config.ForwardTimeout > c.maxDeadline {
			m.respond(c, callResult{status: wire.StatusUnsatisfied})
			return
		}
		c.deadline = m.mono + m.config.ForwardTimeout
	}
	retryAfter := m.config.RetryInterval
	if c.op.Writes() && m.monitor != nil {
		retryAfter = m.resendInterval()
	}
	if c = m.suspendCall(c, callForwarded, m.config.ForwardTimeout, retryAfter); c != nil {
		m.sendForward(c, target, final)
	}
}

// resendInterval returns how long a forwarded write waits for its reply before it is sent again. After two heartbeat
// intervals, a link that broke before the write has been detected, and the write takes another route.
func (m *Machine) resendInterval() time.Duration {
	return min(m.config.RetryInterval, 2*m.config.HeartbeatInterval)
}

// sendForward sends c to the member target in a Forward message. If final is set, the target must not forward the call
// again, and serves a read from local data only.
func (m *Machine) sendForward(c *call, target int, final bool) {
	counter, after := m.counters.allocateForForward(c.op)
	m.waiting.addForward(c, forwardAttempt{counter: counter, target: m.incarnationOf(target)})
	origin, client := uint64(c.request), view.IncarnationID(0)
	if c.isForwardedByMember() {
		origin, client = c.origin, cmp.Or(c.client, c.forwarder)
	}
	if c.isForwardedByMember() && c.op.Writes() { // persist first, or a duplicate could be forwarded or rejected after a crash
		after = m.dedup.persistAccepted(c.forwarder, c.counter)
	}
	if c.isInternal() { // its context may name local writes that are not durable yet
		after = max(after, c.after)
	}
	c.after, c.forward = after, &wire.Forward{
		Counter: counter, Request: origin, Final: final, Op: c.op, Key: c.key, Value: c.value, Shard: c.shard, Context: c.context, Time: c.importTime, TTL: c.ttl,
		Sent: m.sendTimeForForwardedWrite(c, target), If: c.condition, Client: client,
	}
	if c.step != nil {
		c.forward.Value, c.lateAt = c.step.Encode(), m.whenLate(c.forward)
	}
	m.peers[target].awaited = true
	m.sendToMember(target, after, c.forward)
}

// resendForwardedWrite sends a forwarded write again, to the same incarnation and with the same counter, so it still
// runs at most once. The write or its reply may have been lost. Release 0.5.0 resends it only once.
func (m *Machine) resendForwardedWrite(c *call) {
	m.waiting.reschedule(c, c.deadline)
	if c.isFromLocalRestore() {
		return // imports have their own retries
	}
	if m.monitor != nil {
		m.waiting.reschedule(c, m.mono+m.resendInterval()+time.Duration(len(c.forward.Value))*m.config.Limits.ResendPerByte)
	}
	if target := m.configuration.MemberOf(c.lastForwardTarget()); target >= 0 && m.detector.Up(target) && m.isWriteDelayAfterPauseOver() {
		m.sendToMember(target, c.after, c.forward)
	}
}

// retryReadAtNextOwner retries a read at another owner. Earlier targets may still reply: on slow links only the first
// attempt gets its reply in time.
func (m *Machine) retryReadAtNextOwner(c *call) {
	if c.isQuorumRead() && m.servesSlot(c.slot) {
		m.routeCall(c) // to the leader, which may have changed
		return
	}
	target, _ := m.pickOwner(c, c.tries)
	if target < 0 {
		m.probe(ProbeShardDown)
		m.respond(c, callResult{status: wire.StatusShardDown})
		return
	}
	m.probe(ProbeForwardRetried)
	m.sendForward(c, target, false)
}

// proxyReadToOtherReplica also sends a read that is waiting for a missing write to another replica, which may be able
// to serve it sooner. It prefers a replica known to have all of the read's dependencies, and falls back to the author
// of the missing write.
func (m *Machine) proxyReadToOtherReplica(c *call) {
	if c.op != wire.OpGet || c.isQuorumRead() {
		return
	}
	target := -1
	for i := range m.sources {
		s := &m.sources[i]
		if !s.serves.Has(c.slot) || !m.detector.Up(s.member) {
			continue
		}
		if _, lacks := m.configuration.Missing(c.slot, m.peers[s.member].have.At(c.slot), c.context.Vector); !lacks {
			target = s.member
			break
		}
		if m.memberOwnsReplicaID(s.member, c.missing.Replica) {
			target = s.member
		}
	}
	if target >= 0 {
		m.probe(ProbeProxied)
		m.sendForward(c, target, true)
	}
}

// failRequestsForwardedTo gives up on the requests that were forwarded to target, a node that is down, was removed or
// lost its data. A write ends with an unknown outcome, and a read is retried at another replica.
func (m *Machine) failRequestsForwardedTo(target view.IncarnationID) {
	isUnaffected := func(c *call) bool { return c.state != callForwarded || c.lastForwardTarget() != target }
	for _, c := range slices.DeleteFunc(m.waiting.all(), isUnaffected) {
		if c.op.Writes() {
			m.probe(ProbeForwardUnknown)
			m.respond(c, callResult{status: wire.StatusUnknown})
		} else {
			m.retryReadAtNextOwner(c)
		}
	}
}

// receiveForward executes a request that another member forwarded. A write is executed at most once, because its
// request number is persisted atomically with the write.
func (m *Machine) receiveForward(from int, epoch uint64, f *wire.Forward) {
	life := m.incarnationOf(from)
	if f.Op.Writes() {
		taken := m.dedup.windowFor(life)
		switch {
		case taken.isTooOld(f.Counter):
			m.probe(ProbeForwardTooOld)
			return
		case taken.wasAccepted(f.Counter):
			m.probe(ProbeForwardDuplicate)
			if sent := m.dedup.replyTo(life, f); sent != nil {
				m.sendToMember(from, sent.after, sent.reply)
			}
			return
		}
		taken.markAccepted(f.Counter) // persisted with the write, or with its rejection
	}
	m.current = call{
		op: f.Op, key: f.Key, value: f.Value, ttl: f.TTL, context: f.Context, importTime: f.Time, shard: f.Shard, epoch: epoch,
		forwarder: life, counter: f.Counter, origin: f.Request, noWait: f.Final, sent: f.Sent, condition: f.If, client: f.Client, timerIndex: -1, waitIndex: -1,
	}
	c := &m.current
	var err error
	if f.Op == wire.OpStep || c.isQuorumRead() && len(f.Value) > 0 {
		c.step, err = hidden.ReadStep(f.Value)
	}
	switch {
	case err != nil || c.step != nil && (c.step.Kind == hidden.Read) != c.isQuorumRead():
		m.respond(c, callResult{status: wire.StatusInvalid, reason: malformedStep})
	case m.stopping && c.op.AppliesToKey():
		m.returnToForwarder(c)
	case m.stage == stageEnding:
		m.respond(c, callResult{status: wire.StatusRefused, reason: m.refusal})
	case f.Time != 0 && m.peers[from].ready: // a late import: the sender has finished its restore, so it was written elsewhere
		m.respond(c, callResult{status: wire.StatusAnswered}) // unless the sender's disk has lost the record of that
	case f.Op.AppliesToKey():
		c.slot = shard.SlotOf(c.key)
		m.routeCall(c)
	case f.Op == wire.OpList:
		m.routeCall(c)
	case m.servedShard != nil && m.servedShard.ID == f.Shard:
		m.respond(c, callResult{status: wire.StatusAnswered, count: m.store.LiveKeyCountIn(&m.servedShard.Slots), after: m.latestPosition()})
	default:
		m.respond(c, callResult{status: wire.StatusMoved})
	}
}

// replyToForwardedCall sends the result of a call to the member that forwarded it.
func (m *Machine) replyToForwardedCall(c *call, r callResult) {
	switch {
	case c.op.Writes() && m.readOnly: // the rejection cannot be persisted, so a duplicate might still run
		m.probe(ProbeFullForwarded)
		r = callResult{status: wire.StatusFull}
	case c.dedupRecordAt != 0:
		r.after = max(r.after, c.dedupRecordAt)
	case c.op.Writes():
		r.after = max(r.after, m.dedup.persistAccepted(c.forwarder, c.counter))
	}
	reply := &wire.Reply{
		Counter: c.counter, Status: r.status, Value: r.value, Clock: r.clock, Dot: r.dot, Count: r.count, Reason: r.reason, Have: r.have,
		Expires: r.expires,
	}
	switch {
	case !r.status.RevealsState():
	case r.includesCausalContextOf(c):
		reply.Context = r.context
	default:
		m.mergeContexts(c, &r)
		reply.Context = causal.Pack(m.reply)
	}
	if c.op.Writes() && m.monitor != nil {
		m.dedup.keepReply(c, reply, r.after)
	}
	m.sendReplyToForwarder(c, reply, r.after)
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

// receiveReply handles the reply to a request that this node forwarded. The node ids (incarnations) in the message
// header and the request number in the body identify the request.
func (m *Machine) receiveReply(from int, epoch uint64, reply *wire.Reply) {
	c := m.waiting.forwarded[reply.Counter]
	if c == nil || !slices.Contains(c.attempts, forwardAttempt{counter: reply.Counter, target: m.incarnationOf(from)}) {
		m.probe(ProbeReplyUnexpected)
		return
	}
	switch {
	case reply.Status == wire.StatusWaiting && c.state == callParked: // the call is also parked here, with its own deadline
	case reply.Status == wire.StatusWaiting:
		c.deadline = min(m.mono+m.config.DependencyWait+m.config.ForwardTimeout, c.maxDeadline)
		if !c.isWritingCommand() || m.monitor == nil { // a command is still resent, in case its reply is lost
			m.waiting.reschedule(c, c.deadline)
		}
		c.waitsAtOwner = true
		m.extendForwarderTimeout(c)
		if m.stopping && c.blocksShutdown() {
			m.rejectDuringShutdown(c)
		}
	case c.state == callParked && !reply.Status.Succeeded(), c.op == wire.OpGet && reply.Status == wire.StatusUncovered:
		m.probe(ProbeProxyUncovered)
		m.waiting.dropForward(c, reply.Counter)
	case reply.Status == wire.StatusMoved:
		m.waiting.dropForward(c, reply.Counter)
		m.retryAfterMovedReply(c, epoch)
	case reply.Status == wire.StatusRefused && c.op.Writes():
		// The node that received the forwarded write has lost data on its disk. It may have run a duplicate of the
		// write and lost the record of that, so the outcome is unknown.
		m.respond(c, callResult{status: wire.StatusUnknown})
	case reply.Status == wire.StatusFull && c.op.Writes() && reply.Reason == "": // a full disk, not full memory
		m.setPeerDiskFull(from, true)
		m.respond(c, callResult{status: wire.StatusUnknown}) // a duplicate of the forward may run once there is space
	case reply.Status == wire.StatusRefused && (m.peers[from].stopping || c.tries < len(m.configuration.Shard(c.shard).Serving)):
		m.waiting.dropForward(c, reply.Counter)
		m.retryReadAtNextOwner(c)
	default:
		r := callResult{
			status: reply.Status, value: reply.Value, context: reply.Context, merged: true, clock: reply.Clock,
			dot: reply.Dot, reason: reply.Reason, have: reply.Have, expires: reply.Expires,
		}
		if r.status == wire.StatusAnswered {
			r.count = reply.Count
		}
		if r.isWrite() && !c.condition.Asked { // a conditional write may have been passed to the leader
			c.writer = m.incarnationOf(from) // its replica id may have retired by now
		}
		m.respondWhenConfirmed(c, r)
	}
}

// retryAfterMovedReply routes a forwarded request again after its target has replied that it does not serve the key in
// the given configuration epoch, and so did not execute the request.
func (m *Machine) retryAfterMovedReply(c *call, epoch uint64) {
	if c.epoch = max(c.epoch, epoch); c.epoch > m.configuration.Epoch { // the call has to wait for that configuration
		c.deadline = min(m.mono+m.config.DependencyWait, c.maxDeadline)
	}
	switch {
	case c.op.AppliesToKey():
		m.routeCall(c)
		m.extendForwarderTimeout(c)
	case c.op == wire.OpList:
		m.respond(c, callResult{status: wire.StatusMoved})
	default:
		m.waiting.reschedule(c, m.mono+m.config.RetryInterval)
	}
}
