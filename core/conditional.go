package core

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A conditional write is made if its key has a value that the client names, or has none. One owner decides on all of a shard, as long
// as it has the mandate for that (mandate.go). It makes the write like any other, and answers when more than half of the owners have it
// and vote for the mandate still. That nothing was written is answered likewise: somebody else may have decided since.

// Condition is what must hold of a key, or its write is not made.
type Condition = wire.Condition

// handsOn gives a conditional write to the owner that decides, if that is another one.
func (m *Machine) handsOn(c *call) bool {
	waited := c != &m.current
	if c.here && (!waited || m.heir() < 0) {
		return false // who has handed it on takes this node for that one
	}
	target := m.decides()
	if target < 0 || target == m.self {
		return false
	}
	switch {
	case waited && c.fromMember():
		m.sendBack(c) // or its time there would be over before the answer comes
	case !m.peers[target].notices:
		return false // it may not run at all
	default:
		m.probe(ProbeConditionHandedOn)
		m.handTo(c, target, true)
	}
	return true
}

// decideOn makes a conditional write, or finds that its condition does not hold, if this node has the mandate; else the call waits for
// that.
func (m *Machine) decideOn(c *call) {
	if !m.hasRoom(c, callDeciding) {
		m.probe(ProbeOverloaded)
		m.answer(c, result{status: wire.StatusOverloaded})
		return
	}
	if reason := m.mute(); reason != "" {
		m.answer(c, result{status: wire.StatusNoMajority, reason: reason + nothingWritten})
		return
	}
	if !m.mayDecide(c) {
		m.decider.holder.wants++
		if m.seekMandate(); !m.mayDecide(c) {
			m.awaitVotes(c)
			return
		}
	}
	current, after := m.lookup(c)
	exists := current != nil && !current.Deleted
	var value []byte
	if exists {
		value = current.Value
	}
	holds := c.when.Holds(exists, value)
	writes := holds && (exists || c.op == wire.OpPut)
	anew := !writes && m.mayBeOvertaken(current)
	if m.memory != MemoryFree && (writes && c.op == wire.OpPut || anew && exists) {
		m.refuseValue(c)
		return
	}
	if anew {
		current, after = m.writeAnew(c, current)
	}
	switch {
	case !holds:
		m.probe(ProbeConditionUnmet)
		m.conclude(c, m.found(wire.StatusUnmet, current, after))
	case !writes:
		m.conclude(c, m.found(wire.StatusNotFound, current, after))
	default:
		if current != nil { // it follows what it takes the place of
			c.context = c.context.Clone() // the message that brought it stays as it is
			current.Context.MergeInto(&c.context)
		}
		m.write(c, current)
	}
}

// mayBeOvertaken tells whether somebody who had the mandate before may have written a key after the version that is here, without
// anybody's vote. That would win over the version once it arrives.
func (m *Machine) mayBeOvertaken(v *store.Version) bool {
	date := m.collector.watermark.Clock
	if v != nil {
		date = max(date, v.Clock())
	}
	return date <= m.begins()
}

// writeAnew writes what a key has once more, or that it has nothing, so that it stays so.
func (m *Machine) writeAnew(c *call, v *store.Version) (*store.Version, Position) {
	m.probe(ProbeConditionAnew)
	context := c.context
	var value []byte
	var ttl uint32
	if v != nil {
		c.context = context.Clone()
		v.Context.MergeInto(&c.context)
		value = v.Value
		if !v.Deleted && v.TTL != 0 {
			left := v.Expires().Millis() - m.dateOf(c).Millis()
			ttl = uint32(max(1, (left+999)/1000))
		}
	}
	again, position := m.mint(c, value, v == nil || v.Deleted, ttl)
	c.context = context
	m.out.Accepted = append(m.out.Accepted, Accepted{Dot: again.Dot, Life: m.founder.Life, Anew: again})
	return again, position
}

const nothingWritten = ". Nothing was written"

// patienceWithVotes is for how long a call waits for other owners: the node that forwarded it still waits then.
func (m *Machine) patienceWithVotes() time.Duration { return m.config.ForwardTimeout * 3 / 5 }

// awaitVotes has a call wait for what other owners say.
func (m *Machine) awaitVotes(c *call) {
	if c.state == callDeciding {
		return
	}
	if c = m.keep(c, callDeciding, m.patienceWithVotes(), m.config.HeartbeatInterval/4); c != nil {
		c.deadline = min(c.limit, m.mono+m.patienceWithVotes())
		m.waiting.deciding.add(c)
	}
}

// defers holds the result of a conditional write back until enough owners vote for it. That it was made is on record with it.
func (m *Machine) defers(c *call, r *result) bool {
	if !c.when.Asked || c.decided || r.merged || !r.status.Succeeded() && r.status != wire.StatusUnmet {
		return false // another owner has decided, or nobody
	}
	h := &m.decider.holder
	c.decided, c.result, c.since = true, *r, m.mono
	if !c.made() {
		c.round = h.round + 1 // a vote from before this moment says nothing of it
	} else if c.fromMember() {
		m.recordExecuted(c.life, c.counter)
	}
	if m.hasVotes(c) {
		return false
	}
	h.wants++
	if c.made() && c.state == callDeciding { // the wait for the mandate may have taken all its time
		c.deadline = min(c.limit, c.deadline+m.config.ForwardTimeout/6)
	}
	m.awaitVotes(c)
	m.askVoters()
	return true
}

// countVotes answers the calls that have enough votes, and decides on those that have waited for the mandate.
func (m *Machine) countVotes() {
	for _, c := range m.waiting.deciding.all() {
		switch {
		case !c.waits():
		case !c.decided:
			if m.mayDecide(c) {
				m.serve(c)
			}
		case m.hasVotes(c):
			m.conclude(c, c.result)
		}
	}
	if m.waiting.deciding.len() > 0 {
		m.askVoters()
	}
}

// checkDeciding tells whether a call waits though enough owners have voted for its result.
func (m *Machine) checkDeciding() error {
	for _, c := range m.waiting.deciding.all() {
		if c.waits() && c.decided && m.hasVotes(c) {
			return fmt.Errorf("a call for %q waits for votes, and has enough", c.key)
		}
	}
	return nil
}

// giveUpDeciding answers a call for which too few owners have voted.
func (m *Machine) giveUpDeciding(c *call) {
	if c.made() {
		m.probe(ProbeConditionUnknown)
		m.answer(c, result{status: wire.StatusUnknown})
		return
	}
	m.answer(c, result{status: wire.StatusNoMajority, reason: m.whoIsMute() + nothingWritten})
}

// made tells whether a conditional write has been made, though not enough owners may have voted for it.
func (c *call) made() bool {
	return c.result.status >= wire.StatusCreated && c.result.status <= wire.StatusDeleted
}

// dateOf is a time that a write for a call would not be dated before.
func (m *Machine) dateOf(c *call) hlc.Time {
	return max(hlc.At(m.wall), m.clock.Highest()+1, c.context.Clock+1)
}
