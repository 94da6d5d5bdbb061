package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// owner picks another member that serves a shard and is up: the same one for the same key as long as it
// stays up, another one with each try. One whose disk is full gets no writes, and reads only when there is
// nobody else, as it may lag. It returns -1 when all are down, and for a write when none has room; full is
// then one that has not, or -1.
func (pl *placement) owner(c *call, tries int) (owner, full int) {
	members := pl.configuration.Shard(c.shard).Serving
	start := int(c.slot) + tries
	if c.when.Asked || c.step != nil && c.step.Kind == hidden.Settle && c.step.Attempt.Arbiter == 0 {
		start = 0 // one of them decides on all keys
	}
	full = -1
	for i := range members {
		member := members[(start+i)%len(members)]
		switch {
		case !pl.available(member):
		case !pl.peers[member].full:
			return member, full
		case full < 0:
			full = member
		}
	}
	if c.op.Writes() {
		return -1, full
	}
	return full, full
}

// forward hands a call to an owner of its key.
func (m *Machine) forward(c *call) {
	target, full := m.owner(c, 0)
	if m.serves(c.slot) {
		full = m.self // or it would make a write itself
	}
	if full >= 0 && c.op.Writes() {
		if target < 0 {
			m.refuseFull(c, full)
			return
		}
		m.probe(ProbeFullAvoided)
	}
	if target < 0 {
		m.probe(ProbeShardDown)
		m.answer(c, result{status: wire.StatusShardDown})
		return
	}
	if c.when.Asked && m.peers[target].release < release.V030 {
		m.answer(c, result{status: wire.StatusNoMajority, reason: m.olderAt(target) + nothingWritten})
		return
	}
	m.forwardTo(c, target, false)
}

// forwardTo has a call wait for the answer of a member. A write gets the same time for that wherever it has waited before, and is not sent
// if less is left: it would end in doubt.
func (m *Machine) forwardTo(c *call, target int, final bool) {
	if c.op.Writes() && c != &m.current {
		if m.mono+m.config.ForwardTimeout > c.limit {
			m.answer(c, result{status: wire.StatusUnsatisfied})
			return
		}
		c.deadline = m.mono + m.config.ForwardTimeout
	}
	if c = m.suspend(c, callForwarded, m.config.ForwardTimeout, m.config.RetryInterval); c != nil {
		m.dispatch(c, target, final)
	}
}

// dispatch sends a call to a member. final asks for an answer from what is there.
func (m *Machine) dispatch(c *call, target int, final bool) {
	counter, after := m.counters.nextFor(c.op)
	m.waiting.forward(c, attempt{counter: counter, target: m.incarnationOf(target)})
	origin, client := uint64(c.request), view.LifeID(0)
	if c.fromMember() {
		origin, client = c.origin, c.life
	}
	if c.fromMember() && c.op.Writes() { // or another copy of its forward could be handed on, or refused, after a crash
		after = m.dedup.persist(c.life, c.counter)
	}
	if c.isInternal() { // its context may name writes of this node
		after = max(after, c.after)
	}
	c.after, c.forward = after, &wire.Forward{
		Counter: counter, Request: origin, Final: final, Op: c.op, Key: c.key, Value: c.value, Shard: c.shard, Context: c.context, Time: c.time, TTL: c.ttl,
		Sent: m.stampFor(c, target), If: c.when, Client: client,
	}
	if c.step != nil {
		c.forward.Value = c.step.Encode()
	}
	m.send(target, after, c.forward)
}

// resendWrite sends the forward of a write once more, to the same life and under the same counter, so that it runs once at most. The first
// one may have gone to a process that was not listening yet.
func (m *Machine) resendWrite(c *call) {
	m.waiting.reschedule(c, c.deadline)
	if c.fromRestore() || c.when.Asked && !c.forward.Final {
		return // a restore tries again by itself; an earlier release hands a conditional write on without a mark on record
	}
	if target := m.configuration.MemberOf(c.lastTarget()); target >= 0 && m.detector.Up(target) && m.isAwake() {
		m.send(target, c.after, c.forward)
	}
}

// forwardElsewhere tries a read at another owner. Those asked before may answer still: on slow links
// only the first answer comes in time.
func (m *Machine) forwardElsewhere(c *call) {
	target, _ := m.owner(c, c.tries)
	if target < 0 {
		m.probe(ProbeShardDown)
		m.answer(c, result{status: wire.StatusShardDown})
		return
	}
	m.probe(ProbeForwardRetried)
	m.dispatch(c, target, false)
}

// proxy asks a sibling for the answer to a read that has to wait here: one that told that it covers
// everything, else the origin of what is missing.
func (m *Machine) proxy(c *call) {
	if c.op != wire.OpGet {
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
		if m.ownsReplica(s.member, c.missing.Replica) {
			target = s.member
		}
	}
	if target >= 0 {
		m.probe(ProbeProxied)
		m.dispatch(c, target, true)
	}
}

// failForwardsTo settles the calls that went to a life that fell silent or ended: a write may have run there, a
// read goes elsewhere.
func (m *Machine) failForwardsTo(life view.LifeID) {
	var affected []*call
	for _, c := range m.waiting.timers.Items() {
		if c.state == callForwarded && c.lastTarget() == life {
			affected = append(affected, c)
		}
	}
	for _, c := range affected {
		if c.op.Writes() {
			m.probe(ProbeForwardUnknown)
			m.answer(c, result{status: wire.StatusUnknown})
		} else {
			m.forwardElsewhere(c)
		}
	}
}

// receiveForward runs the call of another member's client. A write runs at most once: its triple is
// remembered, durably together with its effect.
func (m *Machine) receiveForward(from int, epoch uint64, f *wire.Forward) {
	life := m.incarnationOf(from)
	if f.Op.Writes() {
		taken := m.dedup.of(life)
		switch {
		case taken.tooOld(f.Counter):
			m.probe(ProbeForwardTooOld)
			return
		case taken.has(f.Counter):
			m.probe(ProbeForwardDuplicate)
			return
		}
		taken.mark(f.Counter) // on record with the write, or with the answer that there will be none
	}
	m.current = call{
		op: f.Op, key: f.Key, value: f.Value, ttl: f.TTL, context: f.Context, time: f.Time, shard: f.Shard, epoch: epoch,
		life: life, counter: f.Counter, origin: f.Request, noWait: f.Final, sent: f.Sent, when: f.If, client: f.Client, timer: -1, waitIndex: -1,
	}
	c := &m.current
	var err error
	if f.Op == wire.OpStep {
		c.step, err = hidden.ReadStep(f.Value)
	}
	switch {
	case err != nil:
		m.answer(c, result{status: wire.StatusInvalid, reason: "The step is malformed"})
	case m.declines(c):
		m.sendBack(c)
	case m.stage == ending:
		m.answer(c, result{status: wire.StatusRefused, reason: m.refusal})
	case f.Time != 0 && m.peers[from].ready: // late: it has been made elsewhere since, and nobody expects it any more
		m.answer(c, result{status: wire.StatusAnswered}) // unless the sender's disk has lost that it is done
	case f.Op.OnKey():
		c.slot = shard.SlotOf(c.key)
		m.route(c)
	case f.Op == wire.OpList:
		m.route(c)
	case m.home != nil && m.home.ID == f.Shard:
		m.answer(c, result{status: wire.StatusAnswered, count: m.store.LiveIn(&m.home.Slots), after: m.latest()})
	default:
		m.answer(c, result{status: wire.StatusMoved})
	}
}

// answerForward sends the result of a call to the member that forwarded it.
func (m *Machine) answerForward(c *call, r result) {
	switch {
	case c.op.Writes() && m.readOnly: // that it will not run cannot be put on record, so it is no promise
		m.probe(ProbeFullForwarded)
		r = result{status: wire.StatusFull}
	case c.marked != 0:
		r.after = max(r.after, c.marked)
	case c.op.Writes():
		r.after = max(r.after, m.dedup.persist(c.life, c.counter))
	}
	reply := &wire.Reply{
		Counter: c.counter, Status: r.status, Value: r.value, Clock: r.clock, Dot: r.dot, Count: r.count, Reason: r.reason, Have: r.have,
		Expires: r.expires,
	}
	switch {
	case !r.status.Tells():
	case r.isUnion(c):
		reply.Context = r.context
	default:
		m.mergeContexts(c, r)
		reply.Context = causal.Pack(m.reply)
	}
	m.replyTo(c, reply, r.after)
}

// replyTo answers the member that forwarded a call, if it is one still.
func (pl *placement) replyTo(c *call, reply *wire.Reply, after Position) {
	if member := pl.configuration.MemberOf(c.life); member >= 0 {
		pl.send(member, after, reply)
	}
}

// replyWaiting tells the member that forwarded a call, if one did, that the answer takes a while.
func (pl *placement) replyWaiting(c *call) {
	if c.fromMember() {
		pl.replyTo(c, &wire.Reply{Counter: c.counter, Status: wire.StatusWaiting}, 0)
	}
}

// receiveReply takes the answer to a forward. The header repeats the lives, the body the counter.
func (m *Machine) receiveReply(from int, epoch uint64, reply *wire.Reply) {
	c := m.waiting.forwarded[reply.Counter]
	if c == nil || !slices.Contains(c.attempts, attempt{counter: reply.Counter, target: m.incarnationOf(from)}) {
		m.probe(ProbeReplyUnexpected)
		return
	}
	switch {
	case reply.Status == wire.StatusWaiting && c.state == callParked: // it waits here as well, by its own deadline
	case reply.Status == wire.StatusWaiting:
		c.deadline = min(m.mono+m.config.DependencyWait+m.config.ForwardTimeout, c.limit)
		m.waiting.reschedule(c, c.deadline)
		c.delayed = true
		if m.stopping && c.blocksShutdown() {
			m.rejectStopping(c)
		}
	case c.state == callParked && !reply.Status.Succeeded(), c.op == wire.OpGet && reply.Status == wire.StatusUncovered:
		m.probe(ProbeProxyUncovered)
		m.waiting.drop(c, reply.Counter)
	case c.op == wire.OpList && m.cannotList(c, epoch, reply):
		m.waiting.drop(c, reply.Counter)
		m.retryListing(c, from)
	case reply.Status == wire.StatusMoved:
		m.waiting.drop(c, reply.Counter)
		m.followMove(c, epoch)
	case reply.Status == wire.StatusRefused && c.op.Writes():
		// The disk that lost writes may have lost the mark that it ran this one, under another copy of the forward.
		m.answer(c, result{status: wire.StatusUnknown})
	case reply.Status == wire.StatusFull && c.op.Writes() && reply.Reason == "": // the disk is, not the memory
		m.noteFull(from, true)
		m.answer(c, result{status: wire.StatusUnknown}) // another copy of the forward may run when there is room
	case reply.Status == wire.StatusRefused && (m.peers[from].stopping || c.tries < len(m.configuration.Shard(c.shard).Serving)):
		m.waiting.drop(c, reply.Counter)
		m.forwardElsewhere(c)
	default:
		r := result{
			status: reply.Status, value: reply.Value, context: reply.Context, merged: true, clock: reply.Clock,
			dot: reply.Dot, reason: reply.Reason, have: reply.Have, expires: reply.Expires,
		}
		if r.status == wire.StatusAnswered {
			r.count = reply.Count
		}
		if r.isWrite() && !c.when.Asked { // a conditional one may have gone on to the leaseholder
			c.writer = m.incarnationOf(from) // its replica id may have retired by now
		}
		m.conclude(c, r)
	}
}

// followMove goes on with a call that a node with the configuration of an epoch did not run, as it is no
// owner there.
func (m *Machine) followMove(c *call, epoch uint64) {
	if c.epoch = max(c.epoch, epoch); c.epoch > m.configuration.Epoch { // it waits for that one
		c.deadline = min(m.mono+m.config.DependencyWait, c.limit)
	}
	switch {
	case c.op.OnKey():
		m.route(c)
	case c.op == wire.OpList:
		m.answer(c, result{status: wire.StatusMoved})
	default:
		m.waiting.reschedule(c, m.mono+m.config.RetryInterval)
	}
}
