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

// call is one request on its way through this node. A call that is answered at once never leaves
// the machine's working memory; one that waits moves to the heap.
type call struct {
	op      Op
	key     string
	value   []byte
	context causal.Context // what the request depends on
	ttl     uint32         // of a value that is written, see store.Version
	time    hlc.Time       // of an import: that of the write that it repeats; else zero
	slot    shard.Slot     // of the key
	shard   shard.ID       // owner of the key, or the shard asked about
	step    *hidden.Step   // OpStep
	state   callState

	// Who is answered.
	request RequestID   // of an own client; zero for a forwarded call
	life    view.LifeID // of the member that forwarded it
	counter uint64
	origin  uint64      // the client's request at that member,
	client  view.LifeID // or at this one, if that member has handed it on
	noWait  bool        // answer from what is here, without waiting
	sent    wire.Stamp  // when a write was forwarded, by the clock here; zero: not known
	copies  Copies      // that its client wants; of an own client only
	when    Condition   // that must hold for a write; Asked also marks a step that the leaseholder decides

	// While it waits.
	deadline  time.Duration
	limit     time.Duration // of the deadline, however often others say that the call waits there
	due       time.Duration // of its next step: deadline, or another try
	timer     int           // place among all that wait, -1: none
	missing   causal.Dot    // what it is parked for; zero: a newer configuration
	waitIndex int           // place among those that wait for missing.Replica, -1: none
	listIndex int           // place among those that wait for something else
	epoch     uint64        // of the configuration that it needs at least
	attempts  []attempt     // forwards under way: any of them may bring the answer
	forward   *wire.Forward // the last of them,
	after     Position      // and what has to be durable before it leaves
	tries     int           // forwards made
	delayed   bool          // an owner has said that it waits there
	result    result        // of a write that waits for copies,
	since     time.Duration // from when on,
	writer    view.LifeID   // and who made it
	decided   bool          // a conditional write: result says whether it was made
	round     uint64        // of the first question to other owners that can confirm this
	marked    Position      // of the record that its forward was taken; zero: that comes with the answer
	hold      *hold         // nil: it has met no intent
	locked    bool          // it waits for the end of an intent, as the leaseholder last saw
	wasLocked bool          // it has done so at some time
	confirms  []byte        // receipts that last once a quorum has the result

	// A conditional write of a contended key.
	contest     *contest      // in which it is queued; nil: none
	queuedUntil time.Duration // at the latest
	wasQueued   bool          // it is queued once at most
}

// fromMember tells whether another member has forwarded the call, and gets its answer.
func (c *call) fromMember() bool { return c.request == 0 }

// fromRestore tells whether this node asks for itself, to bring a key from a backup.
func (c *call) fromRestore() bool { return c.request&internalMark == importMark }

// isInternal tells whether this node asks for itself, on behalf of an errand.
func (c *call) isInternal() bool { return c.request&internalMark == internalMark }

// isImport tells whether a write repeats one of long ago, under its time: what a restore asks for, here or at another member.
func (c *call) isImport() bool { return c.time != 0 }

// callState says where a call is.
type callState uint8

const (
	callRunning    callState = iota // in the machine's working memory
	callParked                      // here, waiting for what it depends on
	callForwarded                   // with other nodes
	callConfirming                  // made, and waiting for other replicas to have it
	callWatching                    // waiting for a change of any key
	callDeciding                    // waiting for other owners to vote
)

// attempt is one forward of a call.
type attempt struct {
	counter uint64
	target  view.LifeID // that it went to
}

// lastTarget is the life that the call was forwarded to last, zero for none.
func (c *call) lastTarget() view.LifeID {
	if len(c.attempts) == 0 {
		return 0
	}
	return c.attempts[len(c.attempts)-1].target
}

func (c *call) size() int { return len(c.key) + len(c.value) }

// waits tells whether the call waits still.
func (c *call) waits() bool { return c.timer >= 0 }

// result is what a call comes to.
type result struct {
	status  Status
	value   []byte
	context causal.Packed // of the version read, written or deleted
	joined  bool          // context is the union of several, and may name what had retired at its epoch
	merged  bool          // context is that of the request and the version already
	clock   hlc.Time      // of the version
	expires hlc.Time      // of a value: when it is deleted; zero: never
	dot     causal.Dot    // likewise
	count   uint64
	have    []byte   // of keys that are listed: the vector that they are at least of
	after   Position // of all state that the result reveals
	reason  string
}

func (r *result) isWrite() bool {
	return r.status >= wire.StatusCreated && r.status <= wire.StatusDeleted
}

// resultOf describes a version with a status.
func resultOf(status Status, v *store.Version, after Position) result {
	r := result{status: status, context: v.Context, clock: v.Clock(), dot: v.Dot, after: after, joined: v.Merges()}
	switch {
	case v.TTL == 0:
	case v.Deleted: // a session that hears that must know that it is that late
		context := v.Context.Unpack()
		context.Clock = v.Known()
		r.context = causal.Pack(context)
	default:
		r.expires = v.Expires()
	}
	if status == wire.StatusFound || status == wire.StatusUnmet {
		r.value = v.Value
	}
	return r
}

// found is the result of a call that has met a version, or nothing, not even a tombstone. One may have been
// there: a node that was deleted from the view before may still have an older version, and not know that it
// serves no more. So the session has to know the epoch.
func (m *Machine) found(status Status, v *store.Version, after Position) result {
	if v == nil {
		return result{status: status, context: m.collector.absence, after: after}
	}
	return resultOf(status, v, after)
}

// suspend moves a call that is about to wait in a state, for at most wait and acting first after next, out
// of the working memory; one that waited elsewhere before keeps its deadline. It answers and returns
// nil when too many wait already, or when the call would hold up a stop.
func (m *Machine) suspend(c *call, state callState, wait, next time.Duration) *call {
	if state == callParked && m.stopping && !c.fromRestore() {
		m.rejectStopping(c)
		return nil
	}
	if !m.hasRoom(c, state) {
		m.probe(ProbeOverloaded)
		m.answer(c, result{status: wire.StatusOverloaded})
		return nil
	}
	if c != &m.current {
		m.waiting.change(c, state)
		m.waiting.reschedule(c, m.mono+next)
		return c
	}
	kept := new(call)
	*kept = *c
	kept.context = c.context.Clone()
	kept.waitIndex, kept.state = -1, state
	kept.limit = cmp.Or(c.limit, m.mono+m.config.DependencyWait+2*m.config.ForwardTimeout)
	kept.deadline = min(m.mono+wait, kept.limit)
	kept.due = min(m.mono+next, kept.deadline)
	m.waiting.add(kept)
	return kept
}

// hasRoom tells whether a call may wait in a state: it may also have waited for something else so far.
func (m *Machine) hasRoom(c *call, state callState) bool {
	load := m.waiting.loadOf(state)
	return c != &m.current && load == m.waiting.loadOf(c.state) || load.has(c, &m.config)
}

// release ends the wait of a call, if it waits.
func (m *Machine) release(c *call) {
	if c != &m.current {
		m.waiting.remove(c)
	}
}

// cancel forgets a request whose client is gone. A write that is parked here has run nowhere, and never will: it
// is answered, so that nobody takes its outcome for unknown.
func (m *Machine) cancel(id RequestID) {
	c := m.waiting.own[id]
	switch {
	case c == nil:
	case c.op.Writes() && (c.state == callParked || c.state == callDeciding && !c.made()):
		m.answer(c, result{status: wire.StatusUnsatisfied})
	default:
		m.release(c)
	}
}

// conclude takes the result of a call that has run. The answer may have to wait: that of a conditional
// write for a quorum and for the turns of others, that of any write for the replicas that its client asked for.
func (m *Machine) conclude(c *call, r result) {
	if m.awaitsQuorum(c, &r) {
		return
	}
	if c.decided {
		m.confirmed(c, &r)
	}
	if !m.contests.queuesWinner(c) && !m.confirmer.awaits(c, &r) {
		m.answer(c, r)
	}
}

// answer ends a call, always.
func (m *Machine) answer(c *call, r result) {
	m.release(c)
	r.after = max(r.after, m.adoptedAt)
	switch {
	case c.fromMember():
		m.answerForward(c, r)
		return
	case c.fromRestore():
		m.imports.finish(c, r)
		return
	case c.isInternal():
		m.tasks.finish(c, r)
		return
	}
	response := Response{
		ID: c.request, After: r.after, Status: r.status, Value: r.value, Shard: c.shard,
		Dot: r.dot, Count: r.count, Reason: r.reason, Clock: r.clock, Expires: r.expires, Have: r.have,
	}
	if r.status.Tells() {
		response.Token = m.token(c, r)
	}
	m.out.Replies = append(m.out.Replies, response)
}

// token is the text of the union of what a request depended on and what it met.
func (m *Machine) token(c *call, r result) []byte {
	start := len(m.out.text)
	if r.isUnion(c) {
		m.out.text, m.scratch = m.configuration.Tokens.AppendPacked(m.out.text, m.scratch, r.context)
	} else {
		m.mergeContexts(c, r)
		m.out.text, m.scratch = m.configuration.Tokens.Append(m.out.text, m.scratch, m.reply)
	}
	return m.out.text[start:len(m.out.text):len(m.out.text)]
}

// isUnion tells whether the context of a result has what the call depended on, and is trimmed: the owner that the
// call was passed on to did that, who may know a newer epoch than this node, or there was nothing to add to a write.
func (r *result) isUnion(c *call) bool { return r.merged || c.context.IsZero() && !r.joined }

// mergeContexts makes m.reply the union of what a request depended on and what it met, without what had retired
// at its epoch. The owner does this, who knows that epoch; the node that asked it may not yet.
func (m *Machine) mergeContexts(c *call, r result) {
	m.reply.Epoch, m.reply.Clock, m.reply.Vector = 0, 0, m.reply.Vector[:0]
	m.reply.Merge(c.context)
	r.context.MergeInto(&m.reply)
	m.reply.Vector = m.configuration.Trim(m.reply.Vector, m.reply.Epoch)
}

// expireCalls acts on the calls whose time has come.
func (m *Machine) expireCalls() {
	for c := m.waiting.next(); c != nil && c.due <= m.mono; c = m.waiting.next() {
		if m.mono >= c.deadline {
			m.timeOut(c)
		} else {
			m.tryAgain(c)
		}
	}
}

// timeOut answers a call that waited long enough. What is parked here leaves in this step, so that
// it can never run.
func (m *Machine) timeOut(c *call) {
	switch {
	case c.state == callConfirming:
		m.confirmer.timeOut(c)
	case c.state == callWatching:
		m.lister.pollWatch(c)
	case c.state == callDeciding:
		m.lease.giveUp(c)
	case c.state == callParked:
		m.probe(ProbeUnsatisfied)
		m.answer(c, result{status: wire.StatusUnsatisfied})
	case c.op.Writes():
		m.probe(ProbeForwardUnknown)
		m.answer(c, result{status: wire.StatusUnknown})
	default:
		m.answer(c, result{status: wire.StatusNoAnswer})
	}
}

// tryAgain repeats what may help a waiting call: a pull and a proxied read for one that is parked,
// another owner for a forwarded read. A forwarded write is never tried elsewhere.
func (m *Machine) tryAgain(c *call) {
	m.waiting.reschedule(c, m.mono+m.config.RetryInterval)
	switch {
	case c.state == callConfirming:
		m.waiting.reschedule(c, m.mono+m.config.HeartbeatInterval/4)
		m.confirmer.pollReplicas(c)
	case c.contest != nil:
		m.contests.look(c)
	case c.state == callDeciding:
		m.waiting.reschedule(c, m.mono+m.config.HeartbeatInterval/4)
		if !c.decided {
			m.route(c) // another owner may have the lease by now
		}
		m.lease.countVotes()
	case c.state == callParked && c.missing == causal.Dot{} && (c.ttl != 0 || c.hold != nil):
		m.route(c)
	case c.state == callParked && c.missing == causal.Dot{}: // heartbeats show others that this node needs their configuration
	case c.state == callParked:
		m.transfers.pull(c.missing, c.slot, -1)
		m.proxy(c)
	case !c.op.Writes():
		m.forwardElsewhere(c)
	default:
		m.resendWrite(c)
	}
}
