package core

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A write is answered once it is durable at the owner that made it. A client may want more replicas to have it first. Then the
// node that the client asked holds the answer back until they have told so, and says after a while how far the write has come.

// Copies says how many replicas of a write are to be durable before it is answered.
type Copies uint8

// The choices. The zero value is that of a client that says nothing.
const (
	CopiesOne      Copies = iota
	CopiesMajority        // more than half of the replicas: the write survives the loss of all others
	CopiesAll             // every replica, and those that are down, too
)

// confirms takes the result of a write that has been made, and tells whether its answer has to wait for other replicas. Who
// repeats a deletion finds nothing, and wants to know that this will stay so.
func (m *Machine) confirms(c *call, r *result) (waits bool) {
	if c.copies == CopiesOne || c.state == callConfirming || r.status > wire.StatusDeleted {
		return false
	}
	if have, want := m.copiesOf(c, r); have >= want {
		return false
	}
	if !m.hasRoom(c, callConfirming) {
		m.unconfirmed(c, r)
		return false
	}
	c.result, c.since = *r, m.mono
	m.waiting.recall(c)
	c = m.keep(c, callConfirming, m.config.ForwardTimeout, m.config.HeartbeatInterval/4)
	c.deadline = m.mono + m.config.ForwardTimeout // also if it has waited for its owner
	m.waiting.confirming = append(m.waiting.confirming, c)
	m.probe(ProbeConfirming)
	m.askForCopies(c)
	return true
}

// copiesOf counts the replicas of a key that are known to hold a write durably, and says how many a call wants. A write of a replica
// id that has retired is everywhere, unless its life ended before the answer: then it may have been lost.
func (m *Machine) copiesOf(c *call, r *result) (have, want int) {
	replicas := m.replicasOf(c)
	writer := m.configuration.Assignment(r.dot.Replica)
	if writer != nil {
		c.writer = writer.Life
	}
	found := c.writer == 0 && r.status == wire.StatusNotFound // a deletion from before that replica id retired
	retired := writer == nil && r.dot.Replica < m.configuration.NextReplica
	everywhere := retired && (found || c.writer != 0 && !m.configuration.HasEnded(c.writer))
	for _, i := range replicas {
		if everywhere || writer != nil && (m.lifeOf(i) == writer.Life || m.holdsDurably(i, c, r.dot)) {
			have++
		}
	}
	want = max(1, len(replicas)) // nobody may be left
	if c.copies == CopiesMajority {
		want = len(replicas)/2 + 1
	}
	return have, want
}

// replicasOf are the members that are to hold the key of a call, by their indices: its owners, and who copies it still.
func (m *Machine) replicasOf(c *call) []int {
	return m.configuration.Shard(m.configuration.Layout.Owner(c.slot)).Members
}

// holdsDurably tells whether a member has told that it holds a write. What this node has not made itself may not be durable yet.
func (m *Machine) holdsDurably(member int, c *call, dot causal.Dot) bool {
	if member == m.self {
		return m.claim.have.At(c.slot).Covers(dot)
	}
	return m.peers[member].holds(c.slot, dot)
}

// askForCopies asks those replicas that have not told of a write to do so: one question at a time for all that waits, and then
// at once for what has come since. Who lacks a write still when it answers tells of it with its next heartbeat, as do those who run
// an earlier release.
func (m *Machine) askForCopies(c *call) {
	for _, i := range m.replicasOf(c) {
		p := &m.peers[i]
		if i == m.self || p.earlier || m.holdsDurably(i, c, c.result.dot) {
			continue
		}
		again := m.mono - p.asked
		if again >= m.config.RetryInterval || !p.silent && (c.since > p.asked || again >= m.config.HeartbeatInterval/4) {
			m.askHoldings(i)
		}
	}
}

// confirm answers the writes that enough replicas have by now, and asks on for the others.
func (m *Machine) confirm() {
	if !m.news || len(m.waiting.confirming) == 0 || m.mono < m.confirmAt {
		return
	}
	m.news = false
	waiting := m.waiting.confirming
	m.waiting.confirming = nil
	for _, c := range waiting {
		if c.state != callConfirming || !c.waits() {
			continue // it has been answered, or nobody waits for it any more
		}
		if have, want := m.copiesOf(c, &c.result); have >= want {
			m.answer(c, c.result)
			continue
		}
		m.waiting.confirming = append(m.waiting.confirming, c)
		m.askForCopies(c)
	}
	if n := len(m.waiting.confirming); n > manyConfirming {
		m.confirmAt = m.mono + time.Duration(n)*time.Microsecond
	}
}

// checkConfirming tells whether a write waits though enough replicas are known to have it.
func (m *Machine) checkConfirming() error {
	for _, c := range m.waiting.confirming {
		if c.state != callConfirming || !c.waits() || m.news {
			continue
		}
		if have, want := m.copiesOf(c, &c.result); have >= want {
			return fmt.Errorf("a write of %q waits for replicas: %d have it, and %d are wanted", c.key, have, want)
		}
	}
	return nil
}

// manyConfirming is how many writes may wait before looking at them all is put off, by some ten times as long as it takes.
const manyConfirming = 100

// unconfirmed makes the result of a write one that says how far it has come.
func (m *Machine) unconfirmed(c *call, r *result) {
	have, want := m.copiesOf(c, r)
	m.probe(ProbeUnconfirmed)
	r.status = wire.StatusUnconfirmed
	r.reason = fmt.Sprintf("The write took effect, and %d of its %s known to have it; %d were asked for. It may still spread",
		have, replicasAre(len(m.replicasOf(c))), want)
	if have == 0 && m.configuration.HasEnded(c.writer) {
		r.reason = mayBeLost
	}
}

const mayBeLost = "The write took effect, and the replica that took it is gone; it may be lost"

// giveUpConfirming answers a write that too few replicas have confirmed.
func (m *Machine) giveUpConfirming(c *call) {
	r := c.result
	m.unconfirmed(c, &r)
	m.answer(c, r)
}

func replicasAre(n int) string {
	if n == 1 {
		return "1 replica is"
	}
	return fmt.Sprintf("%d replicas are", n)
}
