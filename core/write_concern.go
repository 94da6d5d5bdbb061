package core

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/release"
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

// confirmer holds answers back until enough replicas have their writes.
type confirmer struct {
	*replicaState
	host interface {
		hasRoom(*call, callState) bool
		suspend(c *call, state callState, wait, next time.Duration) *call
		answer(*call, result)
	}
	waiting   *waiting
	collector *collector

	recheck bool          // more may be durable elsewhere, or here, than at the last look
	due     time.Duration // of the next look, at the earliest
}

// awaits takes the result of a write that has been made, and tells whether its answer has to wait for other replicas. A client that
// repeats a deletion finds nothing, and wants to know that this will stay so.
func (cf *confirmer) awaits(c *call, r *result) (waits bool) {
	if c.copies == CopiesOne || c.state == callConfirming || r.status > wire.StatusDeleted {
		return false
	}
	if have, want := cf.countReplicas(c, r); have >= want {
		return false
	}
	if !cf.host.hasRoom(c, callConfirming) {
		cf.unconfirmed(c, r)
		return false
	}
	c.result, c.since = *r, cf.mono
	cf.waiting.dropForwards(c)
	c = cf.host.suspend(c, callConfirming, cf.config.ForwardTimeout, cf.config.HeartbeatInterval/4)
	c.deadline = cf.mono + cf.config.ForwardTimeout // also if it has waited for its owner
	cf.waiting.confirming = append(cf.waiting.confirming, c)
	cf.probe(ProbeConfirming)
	cf.pollReplicas(c)
	return true
}

// countReplicas counts the replicas of a key that are known to hold a write durably, and says how many a call wants. A write of a replica
// id that has retired is everywhere, unless its life ended before the answer: then it may have been lost.
func (cf *confirmer) countReplicas(c *call, r *result) (have, want int) {
	replicas := cf.replicasOf(c)
	writer := cf.configuration.Assignment(r.dot.Replica)
	if writer != nil {
		c.writer = writer.Life
	}
	found := c.writer == 0 && r.status == wire.StatusNotFound // a deletion from before that replica id retired
	retired := writer == nil && r.dot.Replica < cf.configuration.NextReplica
	everywhere := retired && (found || c.writer != 0 && !cf.configuration.HasEnded(c.writer))
	for _, i := range replicas {
		if everywhere || writer != nil && (cf.incarnationOf(i) == writer.Life || cf.holdsDurably(i, c, r.dot)) {
			have++
		}
	}
	want = max(1, len(replicas)) // nobody may be left
	if c.copies == CopiesMajority {
		want = len(replicas)/2 + 1
	}
	return have, want
}

// holdsDurably tells whether a member has told that it holds a write. What this node has not made itself may not be durable yet.
func (cf *confirmer) holdsDurably(member int, c *call, dot causal.Dot) bool {
	if member == cf.self {
		return cf.advertised.have.At(c.slot).Covers(dot)
	}
	return cf.peers[member].holds(c.slot, dot)
}

// pollReplicas asks the replicas that have not told of a write: one question at a time for all that waits, and then at once
// for what has come since. A replica that lacks the write when it answers, or runs an earlier release, tells of it
// with its next heartbeat.
func (cf *confirmer) pollReplicas(c *call) {
	for _, i := range cf.replicasOf(c) {
		p := &cf.peers[i]
		if i == cf.self || p.release == release.V010 || cf.holdsDurably(i, c, c.result.dot) {
			continue
		}
		again := cf.mono - p.reportRequestedAt
		if again >= cf.config.RetryInterval || !p.reportPending && (c.since > p.reportRequestedAt || again >= cf.config.HeartbeatInterval/4) {
			cf.collector.requestReport(i)
		}
	}
}

// answerConfirmed answers the writes that enough replicas have by now, and asks on for the others.
func (cf *confirmer) answerConfirmed() {
	if !cf.recheck || len(cf.waiting.confirming) == 0 || cf.mono < cf.due {
		return
	}
	cf.recheck = false
	waiting := cf.waiting.confirming
	cf.waiting.confirming = nil
	for _, c := range waiting {
		if c.state != callConfirming || !c.waits() {
			continue // it has been answered, or nobody waits for it any more
		}
		if have, want := cf.countReplicas(c, &c.result); have >= want {
			cf.host.answer(c, c.result)
			continue
		}
		cf.waiting.confirming = append(cf.waiting.confirming, c)
		cf.pollReplicas(c)
	}
	if n := len(cf.waiting.confirming); n > cf.config.Limits.Confirming {
		cf.due = cf.mono + time.Duration(n)*time.Microsecond
	}
}

// check tells whether a write waits though enough replicas are known to have it.
func (cf *confirmer) check() error {
	for _, c := range cf.waiting.confirming {
		if c.state != callConfirming || !c.waits() || cf.recheck {
			continue
		}
		if have, want := cf.countReplicas(c, &c.result); have >= want {
			return fmt.Errorf("a write of %q waits for replicas: %d have it, and %d are wanted", c.key, have, want)
		}
	}
	return nil
}

// unconfirmed makes the result of a write one that says how far it has come.
func (cf *confirmer) unconfirmed(c *call, r *result) {
	have, want := cf.countReplicas(c, r)
	cf.probe(ProbeUnconfirmed)
	r.status = wire.StatusUnconfirmed
	r.reason = fmt.Sprintf("The write took effect, and %d of its %s known to have it; %d were asked for. It may still spread",
		have, replicasAre(len(cf.replicasOf(c))), want)
	if have == 0 && cf.configuration.HasEnded(c.writer) {
		r.reason = reasonMayBeLost
	}
}

const reasonMayBeLost = "The write took effect, and the replica that took it is gone; it may be lost"

// timeOut answers a write whose time is over. The last replica may have confirmed it in this very Step.
func (cf *confirmer) timeOut(c *call) {
	r := c.result
	if have, want := cf.countReplicas(c, &r); have < want {
		cf.unconfirmed(c, &r)
	}
	cf.host.answer(c, r)
}

func replicasAre(n int) string {
	if n == 1 {
		return "1 replica is"
	}
	return fmt.Sprintf("%d replicas are", n)
}
