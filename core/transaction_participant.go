package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The steps that end a write of several keys: its decision, at the owner of its first key, and the end of each intent.

// decisionAt reads the decision with a hidden key; the zero value and nil if there is none.
func (rs *replicaState) decisionAt(key string) (hidden.Decision, *store.Version, Position) {
	v, position := rs.store.Lookup(key)
	if v == nil {
		return hidden.Decision{}, nil, 0
	}
	return hidden.DecisionOf(v.Value), v, Position(position)
}

// answersDecided answers a proposal on which the decision is final here. That takes neither lease nor arbiter.
func (m *Machine) answersDecided(c *call) bool {
	d, v, position := m.decisionAt(c.key)
	if !d.Final || !d.Settles(&c.step.Proposal) {
		return false
	}
	m.respond(c, resultForVersion(wire.StatusFound, v, position))
	return true
}

// forwardsStep gives a step to the owner that has to run it, or runs it best, and tells whether the call is dealt with.
func (m *Machine) forwardsStep(c *call) bool {
	switch s := c.step; {
	case s.Kind == hidden.Settle && !s.Here && s.Attempt.Arbiter == 0:
		return m.forwardsToLeaseholder(c) // writes wait there for the lock
	case s.Kind != hidden.Decide:
		return false
	case m.answersDecided(c):
		return true
	}
	arbiter := c.step.Proposal.Attempt.Arbiter
	if arbiter == 0 || arbiter == m.replica || m.isRetired(arbiter) {
		return false
	}
	if a := m.configuration.Assignment(arbiter); a != nil && a.Stage == view.Serving && !c.noWait {
		if member := m.configuration.MemberOf(a.Life); member >= 0 && m.canPeerAcceptWrites(member) {
			m.forwardToMember(c, member, true)
			return true
		}
	}
	m.respond(c, callResult{status: wire.StatusBusy, reason: "The replica that decides on the write is away" + nothingWritten})
	return true
}

// decide makes a proposal the decision, unless another one stands. It writes again what an earlier leaseholder has
// decided: that holds only once a quorum has it. An arbiter that has retired can commit nothing any more.
func (m *Machine) decide(c *call) {
	if m.answersDecided(c) {
		return
	}
	proposal := &c.step.Proposal
	d, current, after := m.decisionAt(c.key)
	if current != nil && current.Deleted && proposal.Verdict == hidden.Undecided && proposal.Attempt.Time <= current.Clock() {
		m.respondWhenConfirmed(c, resultForVersion(wire.StatusNotFound, current, after)) // a fence would tell readers that it was no commit
		return
	}
	if current != nil {
		c.addDependencies(current.Context)
	}
	if current != nil && !current.Deleted && c.condition.Asked && d.Settles(proposal) && !m.mayBeOvertaken(current) {
		m.confirmDecision(c, &d, resultForVersion(wire.StatusFound, current, after))
		return
	}
	arbiter, date := proposal.Attempt.Arbiter, m.minTimestamp(c)
	// A fence expires. So an attempt that is old enough to have outlived its fence is refused by its age.
	outdated := date.Millis()-proposal.Attempt.Time.Millis() > m.config.RepeatWindow.Milliseconds()/2
	switch {
	case d.Settles(proposal):
	case proposal.Verdict == hidden.Undecided || arbiter != 0 && arbiter != m.replica:
		d.Fence, d.Attempt.Arbiter = proposal.Attempt.Time, arbiter
	case proposal.Verdict == hidden.Committed && outdated:
		d.Fence, d.Attempt.Arbiter = date, arbiter
	default:
		d = *proposal
		d.Context = causal.Context{Epoch: m.configuration.Epoch, Clock: date, Vector: c.context.Vector.Clone()}
		d.Context.Vector = m.configuration.RemoveRetiredReplicas(d.Context.Vector.Raise(causal.Dot{Replica: m.replica, Seq: m.lastWriteSeq + 1}), d.Context.Epoch)
	}
	d.Final = arbiter != 0
	v, position := m.keepDecision(c, &d, false)
	r := resultForVersion(wire.StatusReplaced, &v, position)
	r.value = v.Value
	m.respondWhenConfirmed(c, r)
}

// confirmDecision answers with a decision of the present lease. Another version would need a quorum of its own, so that owners
// who keep asking could keep the decision from ever being final.
func (m *Machine) confirmDecision(c *call, d *hidden.Decision, r callResult) {
	if c.result = r; !m.lease.hasQuorum(c) {
		m.respondWhenConfirmed(c, r)
		return
	}
	d.Final = true
	v, position := m.keepDecision(c, d, false)
	m.respond(c, resultForVersion(wire.StatusFound, &v, position))
}

// keepDecision writes a decision. A commit stays until it is finished.
func (m *Machine) keepDecision(c *call, d *hidden.Decision, finished bool) (store.Version, Position) {
	v := store.Version{Key: c.key, Value: hidden.AppendDecision(nil, d)}
	if finished || d.Final && d.Verdict != hidden.Committed {
		v.TTL = secondsOf(m.config.RepeatWindow)
	}
	return m.createAndReportVersion(c, v)
}

// finalize notes that a quorum has a decision. Beyond its lease this node could overwrite what the next leaseholder decides.
func (m *Machine) finalize(c *call, r *callResult) {
	d, current, _ := m.decisionAt(c.key)
	if current == nil || current.Deleted || current.Dot != r.dot || d.Final || !m.servesSlot(c.slot) {
		return
	}
	if final := (call{key: c.key, context: current.Context.Unpack()}); m.lease.mayDecide(&final) {
		d.Final = true
		m.keepDecision(&final, &d, false)
	}
}

// finish lets a commit expire. The call follows it, and a commit stays one.
func (m *Machine) finish(c *call) {
	d, current, position := m.decisionAt(c.key)
	if d.Verdict != hidden.Committed || current.TTL != 0 {
		m.respond(c, m.resultForLookup(wire.StatusNotFound, current, position))
		return
	}
	c.addDependencies(current.Context)
	d.Final = true
	v, position := m.keepDecision(c, &d, true)
	m.respond(c, resultForVersion(wire.StatusReplaced, &v, position))
}

// settle ends an intent. Any owner may do that, and several may: they all write the same, under the same time.
func (m *Machine) settle(c *call) {
	key := hidden.IntentKey(c.key, c.step.Attempt.Nonce)
	held, position := m.store.Lookup(key)
	if held == nil || held.Deleted {
		m.respondWhenConfirmed(c, m.resultForLookup(wire.StatusNotFound, held, Position(position)))
		return
	}
	c.addDependencies(held.Context)
	var end store.Version
	var after Position
	m.writeInOneBatch(func() {
		if intent := hidden.IntentOf(held); c.step.At != 0 && intent.Writes {
			m.writePart(c, intent.Next, c.step.At)
		}
		end, after = m.createAndReportVersion(c, store.Version{Key: key, Deleted: true})
	})
	m.respondWhenConfirmed(c, resultForVersion(wire.StatusDeleted, &end, after))
}

// writePart writes one key of a commit, unless the key has a later write. Then the call follows that write: no replica may
// lose the intent and keep the value from before.
func (m *Machine) writePart(c *call, next store.Version, at hlc.Time) {
	next.Dot, next.Context = causal.Dot{Replica: m.replica, Seq: m.lastWriteSeq + 1}, causal.Pack(causal.Context{Clock: at})
	if current, _ := m.store.Lookup(c.key); current != nil && store.MergeVersions(current, &next) == current {
		c.addDependencies(current.Context)
		return
	}
	m.createAndReportVersion(&call{context: c.context, importTime: at}, next)
}

// intentsOn returns the intents on the key of a call.
func (rs *replicaState) intentsOn(c *call) []*store.Version {
	return slices.DeleteFunc(rs.store.OpenTransactionsInSlot(c.slot), func(v *store.Version) bool {
		key, ok := hidden.KeyOf(v.Key)
		return !ok || key != c.key
	})
}

// isLocked tells whether the leaseholder has to wait with a call, as a write of several keys has an intent on its key.
func (m *Machine) isLocked(c *call) bool {
	c.locked = slices.ContainsFunc(m.intentsOn(c), func(v *store.Version) bool { return hidden.IntentOf(v).Arbiter == 0 })
	c.wasLocked = c.wasLocked || c.locked
	switch {
	case !c.locked:
	case c.step != nil && c.step.Kind == hidden.Prepare && !c.step.Waits:
		m.respond(c, callResult{status: wire.StatusBusy, reason: keyLocked})
	case c.state != callAwaitingVotes:
		m.probe(ProbeKeyLocked)
		m.awaitVotes(c)
		return true
	}
	return c.locked
}

const keyLocked = "Another write of several keys holds the key" + nothingWritten

// firstIntent is the time of the oldest intent here; zero: there is none. Its key will be written under a time after that.
func (rs *replicaState) firstIntent() (first hlc.Time) {
	for _, v := range rs.store.OpenTransactions(nil) {
		if store.SystemKeyKind(v.Key) == store.KindIntent && (first == 0 || v.Clock() < first) {
			first = v.Clock()
		}
	}
	return first
}
