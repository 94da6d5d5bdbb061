package core

import (
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A conditional write is made if its key has a value that the client names, or has none. The leaseholder (leader_lease.go) decides
// for a whole shard. It makes the write like any other, and answers when a quorum of the owners has the write and still votes
// for the lease. "Nothing was written" waits for a quorum, too: another owner may have decided since.

// Condition is what must hold of a key, or its write is not made.
type Condition = wire.Condition

// forwardsToLeaseholder gives a conditional write to the owner that decides, if that is another one.
func (m *Machine) forwardsToLeaseholder(c *call) bool {
	waited := c != &m.current
	if c.noWait && (!waited || m.lease.successor() < 0) {
		return false // the owner that has handed it on takes this node for that one
	}
	target := m.lease.leaseholder()
	if target < 0 || target == m.self {
		return false
	}
	switch {
	case waited && c.isForwardedByMember():
		m.returnToForwarder(c) // or its time there would be over before the answer comes
	case m.peers[target].release < release.V030:
		return false // it may not run at all
	default:
		m.probe(ProbeConditionHandedOn)
		m.forwardToMember(c, target, true)
	}
	return true
}

// decideOn makes a conditional write, or finds that its condition does not hold. Without the lease the call waits.
func (m *Machine) decideOn(c *call) {
	if !m.hasRoomToWait(c, callAwaitingVotes) {
		m.probe(ProbeOverloaded)
		m.respond(c, callResult{status: wire.StatusOverloaded})
		return
	}
	if reason := m.lease.obstacle(); reason != "" {
		m.respond(c, callResult{status: wire.StatusNoMajority, reason: reason + nothingWritten})
		return
	}
	m.assignFencingToken(c)
	if c.locked = false; !m.lease.acquire(c) {
		m.awaitVotes(c)
		return
	}
	if m.isLocked(c) {
		return
	}
	if c.step != nil {
		m.executeWritePhase(c)
		return
	}
	current, after := m.expirer.lookupWithExpiry(c)
	exists := current != nil && !current.Deleted
	var value []byte
	if exists {
		value = current.Value
	}
	holds := c.condition.Holds(exists, value)
	if !holds && exists && m.contests.queuesLoser(c, current.Dot) {
		return
	}
	writes := holds && (exists || c.op == wire.OpPut)
	anew := !writes && m.mayNotLast(current)
	if m.memory != MemoryFree && (writes && c.op == wire.OpPut || anew && exists) {
		m.rejectWriteLowMemory(c)
		return
	}
	if anew {
		current, after = m.writeAnew(c, current)
	}
	switch {
	case !holds:
		m.probe(ProbeConditionUnmet)
		m.respondWhenConfirmed(c, m.resultForLookup(wire.StatusUnmet, current, after))
	case !writes:
		m.respondWhenConfirmed(c, m.resultForLookup(wire.StatusNotFound, current, after))
	default:
		if current != nil { // it follows what it takes the place of
			c.addDependencies(current.Context)
		}
		m.contests.noteWrite(c.key)
		m.executeWrite(c, current)
	}
}

// mayNotLast tells whether an answer must not rest on a version as it is.
func (m *Machine) mayNotLast(v *store.Version) bool { return m.mayBeOvertaken(v) || m.expiredAhead(v) }

// mayBeOvertaken tells whether an earlier leaseholder may have written a key after the version that is here,
// without any vote. That write would win once it arrives.
func (m *Machine) mayBeOvertaken(v *store.Version) bool {
	date := m.collector.watermark.Clock
	if v != nil && v.IsCounterOrSet() { // its dot must be that of the last decision, or the votes would be on another write
		state := v.State()
		return state.DecidedAt() != v.Clock() || m.lease.mayHaveMissed(max(date, v.Clock()))
	}
	if v != nil {
		date = max(date, v.Clock())
	}
	return m.lease.mayHaveMissed(date)
}

// expiredAhead tells whether a key has expired by a hybrid time that the clock of this node has not reached. Owners go by
// such a time only up to maxClockLead, so a later request might find the value again, here or at the next leaseholder.
func (m *Machine) expiredAhead(v *store.Version) bool {
	return v != nil && v.Deleted && v.Expires().Millis() > m.wall
}

// writeAnew writes what a key has once more, or that it has nothing, so that it stays so.
func (m *Machine) writeAnew(c *call, v *store.Version) (*store.Version, Position) {
	m.probe(ProbeConditionAnew)
	context := c.context
	again := store.Version{Key: c.key, Deleted: true}
	if v != nil {
		c.addDependencies(v.Context)
		again.Value, again.Deleted = v.Value, v.Deleted
		if !v.Deleted && v.TTL != 0 {
			left := v.Expires().Millis() - m.minTimestamp(c).Millis()
			again.TTL = uint32(max(1, (left+999)/1000))
		}
	}
	receipts := m.unrecorded(c, v)
	again.Notes, c.pendingReceipts = store.Metadata{Receipts: receipts}.Encode(), receipts
	if state, ok := m.stateToKeep(c, v); ok {
		state.Touch(m.nextCRDTMark(c))
		again.SetState(&state, receipts)
	}
	again, position := m.createVersion(c, again)
	c.context = context
	m.out.Accepted = append(m.out.Accepted, AcceptedWrite{Dot: again.Dot, Life: m.identity.Life, Anew: &again})
	return &again, position
}

// stateToKeep is the state of a key that is written anew as a counter or a set: a plain write would end concurrent changes. A
// number or a missing key may have become one elsewhere, unless the store has never had such values.
func (m *Machine) stateToKeep(c *call, v *store.Version) (state merge.State, ok bool) {
	if c.step == nil && m.store.VersionKindsSeen()&store.TraceMerges == 0 {
		return state, false
	}
	state, ok = m.crdtStateOf(v)
	return state, ok && (state.Founded != merge.Set || v.IsCounterOrSet()) && !m.expiredAhead(v) // a plain array would be sorted
}

const nothingWritten = ". Nothing was written"

// awaitVotes has a call wait for what other owners say. It returns the call that waits, nil if there is no room.
func (m *Machine) awaitVotes(c *call) *call {
	if c.state == callAwaitingVotes {
		return c
	}
	wait := mandate.WaitForLease(m.config.ForwardTimeout)
	if c = m.suspendCall(c, callAwaitingVotes, wait, m.config.HeartbeatInterval/4); c != nil {
		c.deadline = min(c.maxDeadline, m.mono+wait)
		m.waiting.deciding.add(c)
	}
	return c
}

// awaitsQuorum holds the result of a conditional write back until enough owners vote for it. That it was made is on record with it.
func (m *Machine) awaitsQuorum(c *call, r *callResult) bool {
	if !c.condition.Asked || c.decided || r.merged || !r.status.Succeeded() && r.status != wire.StatusUnmet {
		return false // another owner has decided, or nobody
	}
	c.decided, c.result, c.since = true, *r, m.mono
	if !c.made() {
		c.round = m.lease.nextRound() // a vote from before this moment says nothing of it
	}
	if c.isForwardedByMember() { // now, so that the answer needs no sync after the votes
		c.dedupRecordAt = m.dedup.persistAccepted(c.forwarder, c.counter)
	}
	if m.lease.hasQuorum(c) {
		return false
	}
	if (c.made() || c.wasLocked) && c.state == callAwaitingVotes { // the wait for the lease, or for a lock, may have taken all its time
		c.deadline = min(c.maxDeadline, c.deadline+mandate.WaitForVotes(m.config.ForwardTimeout))
	}
	m.awaitVotes(c)
	m.lease.wantVotes()
	return true
}

// made tells whether a conditional write has been made, though not enough owners may have voted for it.
func (c *call) made() bool { return c.result.isWrite() }
