package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/internal/loader"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// call is a request in progress at this node. It comes from a local client, another member or an internal task. A call
// that finishes within one step lives in responder.current. A call that has to wait is copied to the heap.
type call struct {
	op         Op
	mode       apply.Mode
	key        string
	value      []byte
	context    causal.Context // the request's dependencies
	ttl        uint32         // time to live of the written value; see store.Version
	importTime hlc.Time       // original timestamp of an import; otherwise zero
	guarded    bool           // the imported value is guarded
	slot       shard.Slot     // the key's slot
	shard      shard.ID       // the key's shard, or the shard that the request names
	step       *hidden.Step   // OpStep
	watch      *wire.Listing  // the decoded value, once it has been in the state callWatching

	// The following fields identify the client or member that sent the request.
	request   RequestID          // id of a local request; zero for a forwarded call
	forwarder view.IncarnationID // the member that forwarded the call
	counter   uint64
	origin    uint64             // id of the request at the node that the client contacted
	client    view.IncarnationID // that node, if it is not the forwarding member
	noWait    bool               // respond from local data, without waiting
	sent      wire.Stamp         // send time of a forwarded write, by this node's clock; zero if unknown
	copies    WriteConcern       // write concern; local requests only
	condition Condition          // precondition of a write

	epoch         uint64   // lowest epoch in which it may run
	after         Position // position that must be durable before it is forwarded, or gets the result of a command
	dedupRecordAt Position // position of its deduplication record; zero if that is persisted with the reply
	hold          *hold    // nil unless the call has waited for a transaction's intent

	waitState
	forwardState
	confirmState
	commandState
}

// waitState is the place of a call in waitingCalls.
type waitState struct {
	state       callState
	deadline    time.Duration
	maxDeadline time.Duration // upper bound on deadline, however often an owner extends it
	due         time.Duration // time of the next retry, or the deadline
	timerIndex  int           // index in waitingCalls.timers, or -1
	missing     causal.Dot    // the write that it is parked for; zero if it waits for something else, such as a configuration
	waitIndex   int           // index in the replicaWaitList of missing.Replica, or -1
	listIndex   int           // index in its callList
	load        *loader.Wait  // the values that it waits for or has pinned, or nil
}

// notWaiting returns the waitState of a new call.
func notWaiting() waitState { return waitState{timerIndex: -1, waitIndex: -1} }

// forwardState is the state of a call that this node has forwarded.
type forwardState struct {
	attempts     []forwardAttempt // forwarded copies in flight; any of them may bring the reply
	forward      *wire.Forward    // the last message that forwarded the call
	tries        int              // number of times that the call has been forwarded
	waitsAtOwner bool             // an owner has replied that the call is waiting there
}

// confirmState is the state of a call that has its result, and waits for its commit or its write concern.
type confirmState struct {
	result callResult
	since  time.Duration      // when that wait began
	writer view.IncarnationID // the incarnation that made the write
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
	callRunning          callState = iota // not waiting; the call is in responder.current
	callParked                            // waiting for its dependencies
	callForwarded                         // waiting for a reply from another node
	callAwaitingReplicas                  // written, and waiting for its write concern
	callWatching                          // waiting for a watch event
	callAwaitingVotes                     // a command that is waiting for its shard's log
	callLoading                           // a plain call that is waiting for cold values
)

// precedesRun reports whether a call in this state has had no effect, and waits until this node can run it.
func (s callState) precedesRun() bool { return s == callParked || s == callLoading }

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

	unreadable  bool // with wire.StatusForming: no source has delivered a cold value
	committed   bool // a write has run as a command
	unconfirmed bool // see Response.Unconfirmed
}

func (r *callResult) isWrite() bool { return coordinator.IsWrite(r.status) }

// resultOf returns a reply as a result that waits for the position after.
func resultOf(reply *apply.Reply, after Position) callResult {
	return callResult{
		status:  reply.Status,
		value:   reply.Value,
		context: reply.Context,
		joined:  reply.Joined,
		clock:   reply.Clock,
		expires: reply.Expires,
		dot:     reply.Dot,
		have:    reply.Have,
		reason:  reply.Reason,
		after:   after,
	}
}

// resultForVersion returns a result with the given status that describes v.
func resultForVersion(status Status, v *store.Version, after Position) callResult {
	var reply apply.Reply
	reply.Describe(status, v)
	return resultOf(&reply, after)
}

// includesCausalContextOf reports whether the causal context of the result r can be returned to the client without
// merging: it already includes the context of the request c, and names no retired replica ids. That is so if c was
// forwarded to an owner, which may know a newer epoch than this node. It is also so if c has no context, and r.context
// comes from a single write.
func (r *callResult) includesCausalContextOf(c *call) bool {
	return r.merged || c.context.IsZero() && !r.joined
}
