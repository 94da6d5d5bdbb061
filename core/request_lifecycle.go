package core

import (
	"cmp"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// call is a request in progress at this node. It comes from a local client, another member or an internal task. A call
// that finishes within one step lives in Machine.current. A call that has to wait is copied to the heap.
type call struct {
	op         Op
	key        string
	value      []byte
	context    causal.Context // the request's dependencies
	ttl        uint32         // time to live of the written value; see store.Version
	importTime hlc.Time       // original timestamp of an import; otherwise zero
	slot       shard.Slot     // the key's slot
	shard      shard.ID       // the key's shard, or the shard that the request names
	step       *hidden.Step   // OpStep
	state      callState

	// The following fields identify the client or member that sent the request.
	request   RequestID          // id of a local request; zero for a forwarded call
	forwarder view.IncarnationID // the member that forwarded the call
	counter   uint64
	origin    uint64             // id of the request at the node that the client contacted
	client    view.IncarnationID // that node, if it is not the forwarding member
	noWait    bool               // respond from local data, without waiting
	sent      wire.Stamp         // send time of a forwarded write, by this node's clock; zero if unknown
	copies    WriteConcern       // write concern; local requests only
	condition Condition          // precondition of a write; Asked marks a command

	// The following fields are used while the request is waiting.
	deadline      time.Duration
	maxDeadline   time.Duration      // upper bound on deadline, however often an owner extends it
	due           time.Duration      // time of the next retry, or the deadline
	timerIndex    int                // index in waitingCalls.timers, or -1
	missing       causal.Dot         // the write that it is parked for; zero if it waits for something else, such as a configuration
	waitIndex     int                // index in the replicaWaitList of missing.Replica, or -1
	listIndex     int                // index in its callList
	epoch         uint64             // lowest epoch in which it may run
	attempts      []forwardAttempt   // forwarded copies in flight; any of them may bring the reply
	forward       *wire.Forward      // the last message that forwarded the call
	after         Position           // position that must be durable before that message is sent
	tries         int                // number of times that the call has been forwarded
	lateAt        time.Duration      // when the target of the last forward of a plain write begins to reject it as late
	waitsAtOwner  bool               // an owner has replied that the call is waiting there
	result        callResult         // result of a write that waits for its write concern
	since         time.Duration      // when that wait began
	writer        view.IncarnationID // the incarnation that made the write
	dedupRecordAt Position           // position of its deduplication record; zero if that is persisted with the reply
	hold          *hold              // nil unless the call has waited for a transaction's intent

	commandState
	reset resetMode
}

// isForwardedByMember reports whether another member forwarded the call.
func (c *call) isForwardedByMember() bool { return c.request == 0 }

// isFromLocalRestore reports whether this node made the call to import a key from a backup.
func (c *call) isFromLocalRestore() bool { return c.request&internalIDFlags == importIDFlag }

// isInternal reports whether an internal task of this node made the call.
func (c *call) isInternal() bool { return c.request&internalIDFlags == internalIDFlags }

// isImport reports whether the call imports a write from a backup under its original timestamp. The restore may run
// on this node or on another member.
func (c *call) isImport() bool { return c.importTime != 0 }

// callState identifies the event that a call is waiting for.
type callState uint8

const (
	callRunning          callState = iota // not waiting; the call is in Machine.current
	callParked                            // waiting for its dependencies
	callForwarded                         // waiting for a reply from another node
	callAwaitingReplicas                  // written, and waiting for its write concern
	callWatching                          // waiting for a watch event
	callAwaitingVotes                     // a command that is waiting for its shard's log
)

// forwardAttempt identifies one message in which a call was forwarded to another member.
type forwardAttempt struct {
	counter uint64
	target  view.IncarnationID // the receiver
}

// lastForwardTarget returns the incarnation to which the call was last forwarded, or zero if no forwarded request is in
// flight.
func (c *call) lastForwardTarget() view.IncarnationID {
	if len(c.attempts) == 0 {
		return 0
	}
	return c.attempts[len(c.attempts)-1].target
}

func (c *call) payloadBytes() int {
	size := len(c.key) + len(c.value)
	if c.step != nil && !c.isForwardedByMember() { // otherwise value is the encoded step
		for i := range c.step.Changes {
			size += len(c.step.Changes[i].Value)
		}
	}
	return size
}

// isWaiting reports whether the call is still waiting.
func (c *call) isWaiting() bool { return c.timerIndex >= 0 }

// callResult is the outcome of a call.
type callResult struct {
	status  Status
	value   []byte
	context causal.Packed // context of the version read, written or deleted
	joined  bool          // context combines several writes, and may name retired replica ids
	merged  bool          // context already includes the request's context
	clock   hlc.Time      // timestamp of the version
	expires hlc.Time      // expiry time of a value; zero means never
	dot     causal.Dot    // dot of the version
	count   uint64
	have    []byte   // for a listing: the encoded version vector of the shard
	after   Position // position of all state that the result reveals
	reason  string
	lateAt  time.Duration // for an internal task: call.lateAt
}

func (r *callResult) isWrite() bool { return isWriteStatus(r.status) }

func isWriteStatus(s Status) bool { return s >= wire.StatusCreated && s <= wire.StatusDeleted }

// resultForVersion returns a result with the given status that describes v.
func resultForVersion(status Status, v *store.Version, after Position) (r callResult) {
	r.status, r.context, r.clock, r.dot, r.after, r.joined = status, v.Context, v.Clock(), v.Dot, after, v.IsCounterOrSet()
	switch {
	case v.TTL == 0:
	case v.Deleted: // a session that sees an expiry must also learn the expiry time
		context := v.Context.Unpack()
		context.Clock = v.ObservedTime()
		r.context = causal.Pack(context)
	default:
		r.expires = v.Expires()
	}
	if status == wire.StatusFound || status == wire.StatusUnmet {
		r.value = v.Value
	}
	return r
}

// resultForLookup returns the result of a call that looked up the version v. v is nil if the key has neither a value
// nor a tombstone. Its tombstone may then have been garbage collected, while a removed node that is unaware of its
// removal still serves an older version. So the result's causal context gets the configuration epoch in which
// tombstones were last collected. The removed node does not have that epoch, so it makes the client's next request wait
// instead of serving the old version (§18).
func (c *tombstoneCollector) resultForLookup(status Status, v *store.Version, after Position) callResult {
	if v == nil {
		return callResult{status: status, context: c.absence, after: after}
	}
	return resultForVersion(status, v, after)
}

// suspendCall makes c wait in the given state until timeout has passed, schedules its first retry, and returns the
// call's copy on the heap. A call that was already waiting keeps its deadline. If too many calls are waiting, or c
// would delay a shutdown, suspendCall rejects c and returns nil.
func (m *Machine) suspendCall(c *call, state callState, timeout, retryAfter time.Duration) *call {
	if state == callParked && m.stopping && !c.isFromLocalRestore() {
		m.rejectDuringShutdown(c)
		return nil
	}
	if !m.hasRoomToWait(c, state) {
		m.probe(ProbeOverloaded)
		m.respond(c, callResult{status: wire.StatusOverloaded})
		return nil
	}
	if c != &m.current {
		m.waiting.changeState(c, state)
		m.waiting.reschedule(c, m.mono+retryAfter)
		return c
	}
	kept := new(call)
	*kept = *c
	kept.context = c.context.Clone()
	kept.waitIndex, kept.state = -1, state
	kept.maxDeadline = cmp.Or(c.maxDeadline, m.mono+m.config.DependencyWait+2*m.config.ForwardTimeout)
	kept.deadline = min(m.mono+timeout, kept.maxDeadline)
	kept.due = min(m.mono+retryAfter, kept.deadline)
	m.waiting.add(kept)
	return kept
}

// hasRoomToWait reports whether the limits on waiting calls allow c to wait in the given state. c may already be
// waiting in another state.
func (m *Machine) hasRoomToWait(c *call, state callState) bool {
	load := m.waiting.totalsForState(c, state)
	return c.isFromLocalRestore() || c != &m.current && load == m.waiting.totalsForState(c, c.state) || load.hasRoomFor(c, &m.config)
}

// removeWaitingCall removes c from the waiting calls, if it is among them.
func (m *Machine) removeWaitingCall(c *call) {
	if c != &m.current {
		m.waiting.remove(c)
	}
}

// cancelRequest drops a request whose client is gone. A write that is still waiting at this node has not run and never
// will. It gets a response, so that the caller of Step need not treat its outcome as unknown.
func (m *Machine) cancelRequest(id RequestID) {
	c := m.waiting.byRequestID[id]
	switch {
	case c == nil:
	case c.op.Writes() && (c.state == callParked || c.state == callAwaitingVotes && !c.made()):
		m.respond(c, callResult{status: wire.StatusUnsatisfied})
	default:
		m.removeWaitingCall(c)
	}
}

// respondWhenConfirmed handles the result of a request that has been executed. The response may have to wait: a
// conditional write waits for its turn among competing writes to the key, and any write waits until as
// many replicas have it as the client requested.
func (m *Machine) respondWhenConfirmed(c *call, r callResult) {
	if !m.contests.queuesWinner(c) && !m.confirmer.holdResponseIfUnconfirmed(c, &r) {
		m.respond(c, r)
	}
}

// respond finishes c without further waiting, and delivers r to the client, member or internal task that made it.
func (m *Machine) respond(c *call, r callResult) {
	if m.demoteCounterReset(c, r.status) {
		return
	}
	if m.removeWaitingCall(c); c.condition.Asked && c.shard != 0 {
		m.problems.noteCommand(c.shard, r.status)
	}
	r.after = max(r.after, m.adoptedAt)
	switch {
	case c.isForwardedByMember():
		m.replyToForwardedCall(c, r)
		return
	case c.isFromLocalRestore():
		m.imports.handleImportResult(c, r)
		return
	case c.isInternal():
		m.tasks.deliverResult(c, r)
		return
	}
	m.out.Replies = append(m.out.Replies, Response{})
	response := &m.out.Replies[len(m.out.Replies)-1] // filled in place, which saves two copies
	response.ID, response.After, response.Status, response.Value, response.Shard = c.request, r.after, r.status, r.value, c.shard
	response.Dot, response.Count, response.Reason = r.dot, r.count, r.reason
	response.Clock, response.Expires, response.Have = r.clock, r.expires, r.have
	if r.status.RevealsState() {
		response.Token = m.responseToken(c, &r)
		response.NoQuorum = !c.op.Writes() && !c.condition.Asked && m.lacksQuorumNearby(c.shard)
	}
}

// responseToken returns the causal-metadata token for the response to c. The token covers both the request's context
// and the result's context.
func (m *Machine) responseToken(c *call, r *callResult) []byte {
	start := len(m.out.text)
	if r.includesCausalContextOf(c) {
		m.out.text, m.scratch = m.configuration.Tokens.AppendPacked(m.out.text, m.scratch, r.context)
	} else {
		m.mergeContexts(c, r)
		m.out.text, m.scratch = m.configuration.Tokens.Append(m.out.text, m.scratch, m.reply)
	}
	return m.out.text[start:len(m.out.text):len(m.out.text)]
}

// includesCausalContextOf reports whether the causal context of the result r can be returned to the client without
// merging: it already includes the context of the request c, and names no retired replica ids. That is so if c was
// forwarded to an owner, which may know a newer epoch than this node. It is also so if c has no context, and r.context
// comes from a single write.
func (r *callResult) includesCausalContextOf(c *call) bool {
	return r.merged || c.context.IsZero() && !r.joined
}

// mergeContexts computes the causal context to return to the client, and stores it in m.reply. It is the union of the
// contexts of the request c and the result r, without the replica ids that had retired by the union's configuration
// epoch. The replica that serves the key does this, because the forwarding node may not know that epoch yet.
func (m *Machine) mergeContexts(c *call, r *callResult) {
	m.reply.Epoch, m.reply.Clock, m.reply.Vector = 0, 0, m.reply.Vector[:0]
	m.reply.Merge(c.context)
	r.context.MergeInto(&m.reply)
	m.reply.Vector = m.configuration.RemoveRetiredReplicas(m.reply.Vector, m.reply.Epoch)
}

// handleDueCalls retries or times out the calls that are due.
func (m *Machine) handleDueCalls() {
	for c := m.waiting.earliestDue(); c != nil && c.due <= m.mono; c = m.waiting.earliestDue() {
		if m.mono >= c.deadline {
			m.timeOutCall(c)
		} else {
			m.retryCall(c)
		}
	}
}

// timeOutCall responds to a call whose deadline has passed. A call that is waiting for its dependencies is removed in
// the same step, so it can never run later.
func (m *Machine) timeOutCall(c *call) {
	switch {
	case c.state == callAwaitingReplicas:
		m.confirmer.respondAfterDeadline(c)
	case c.state == callWatching:
		m.lister.pollWatch(c)
	case c.state == callAwaitingVotes:
		m.commands.giveUp(c)
	case c.state == callParked:
		m.probe(ProbeUnsatisfied)
		m.respond(c, callResult{status: wire.StatusUnsatisfied})
	case c.op.Writes():
		m.probe(ProbeForwardUnknown)
		m.respond(c, callResult{status: wire.StatusUnknown})
	default:
		m.respond(c, callResult{status: wire.StatusNoAnswer})
	}
}

// retryCall retries a waiting call. If the call is waiting for a missing write, retryCall requests that write again
// and, for a read, also tries another replica. A forwarded read is sent to another owner, but a forwarded write never
// is.
func (m *Machine) retryCall(c *call) {
	m.waiting.reschedule(c, m.mono+m.config.RetryInterval)
	switch {
	case c.state == callAwaitingReplicas:
		m.waiting.reschedule(c, m.mono+m.config.HeartbeatInterval/4)
		m.confirmer.pollReplicas(c)
	case c.contest != nil:
		m.contests.look(c)
	case c.state == callAwaitingVotes:
		m.waiting.reschedule(c, m.mono+m.config.HeartbeatInterval/4)
		if !c.decided {
			m.routeCall(c) // another owner may be the leader by now
		}
	case c.state == callParked && m.rejectIfNoQuorum(c):
	case c.state == callParked && c.missing == causal.Dot{} && c.hold != nil:
		m.routeCall(c)
	case c.state == callParked && c.missing == causal.Dot{}: // heartbeats already show peers that this node needs a newer configuration
	case c.state == callParked:
		m.transfers.repairForRequest(c.missing, c.slot)
		m.proxyReadToOtherReplica(c)
	case !c.op.Writes():
		m.retryReadAtNextOwner(c)
	default:
		m.resendForwardedWrite(c)
	}
}
