package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The steps that end a transaction without a quorum: its decision, which one replica makes (the arbiter), and the end
// of each intent. Its intents and its decision are ordinary system keys. So are those that release 0.4.0 has left.

// decisionAt returns the decision with the given key, and the version that holds it. Both are zero if there is none.
func (rs *replicaState) decisionAt(key string) (d hidden.Decision, v *store.Version, after Position) {
	d, v = findDecision(key, func(key string) *store.Version {
		v, position := rs.store.Lookup(key)
		after = max(after, Position(position))
		return v
	})
	return d, v, after
}

// findDecision looks for a decision in the table of its slot, among the outcomes of finished transactions, and under
// its own key.
func findDecision(key string, lookup func(key string) *store.Version) (hidden.Decision, *store.Version) {
	if store.SystemKeyKind(key) != store.KindDecision {
		return hidden.Decision{}, nil
	}
	table := store.TransactionTableOf(lookup(store.TransactionTableKey(shard.SlotOf(key))))
	v := table.Find(key)
	if v == nil {
		if v = lookup(hidden.KeyOfKind(store.KindOutcome, key)); v == nil || v.Deleted {
			v = lookup(key)
		}
	}
	if v == nil {
		return hidden.Decision{}, nil
	}
	return hidden.DecisionOf(v.Value), v
}

// decisionVersion returns the version that stores d under key. A commit is kept until it is finished, and every other
// decision for window.
func decisionVersion(key string, d *hidden.Decision, finished bool, window time.Duration) store.Version {
	v := store.Version{Key: key, Value: hidden.AppendDecision(nil, d)}
	if finished || d.Verdict != hidden.Committed {
		v.TTL = secondsOf(window)
	}
	return v
}

// answersDecided responds to a proposal whose decision is final at this node, and reports whether it did.
func (m *Machine) answersDecided(c *call) bool {
	d, v, position := m.decisionAt(c.key)
	if !d.Final || !d.Settles(&c.step.Proposal) {
		return false
	}
	m.respond(c, resultForVersion(wire.StatusFound, v, position))
	return true
}

// forwardsToArbiter passes a proposal to the replica that decides it, unless that is this node or the decision is known
// here. It reports whether the call is dealt with.
func (m *Machine) forwardsToArbiter(c *call) bool {
	if m.answersDecided(c) {
		return true
	}
	arbiter := c.step.Proposal.Attempt.Arbiter
	if arbiter == m.replica || m.isRetired(arbiter) {
		return false
	}
	if a := m.configuration.Assignment(arbiter); a.Stage == view.Serving && !c.noWait {
		if member := m.configuration.MemberOf(a.Life); member >= 0 && m.canPeerAcceptWrites(member) {
			m.forwardToMember(c, member, true)
			return true
		}
	}
	m.respond(c, callResult{status: wire.StatusBusy, reason: "The replica that decides on the write is away" + nothingWritten})
	return true
}

// decide makes a proposal the decision, unless another one stands. An arbiter that has retired cannot commit any
// more, so any owner may then abort its attempts.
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
	arbiter, date := proposal.Attempt.Arbiter, m.minTimestamp(c)
	// A fence expires. So an attempt that is old enough to have outlived its fence is refused by its age.
	outdated := date.Millis()-proposal.Attempt.Time.Millis() > m.config.RepeatWindow.Milliseconds()/2
	switch {
	case d.Settles(proposal):
	case proposal.Verdict == hidden.Undecided || arbiter != m.replica:
		d.Fence, d.Attempt.Arbiter = proposal.Attempt.Time, arbiter
	case proposal.Verdict == hidden.Committed && outdated:
		d.Fence, d.Attempt.Arbiter = date, arbiter
	default:
		d = *proposal
		d.Context = causal.Context{Epoch: m.configuration.Epoch, Clock: date, Vector: c.context.Vector.Clone()}
		d.Context.Vector = m.configuration.RemoveRetiredReplicas(d.Context.Vector.Raise(causal.Dot{Replica: m.replica, Seq: m.lastWriteSeq + 1}), d.Context.Epoch)
	}
	d.Final = true
	v, position := m.createAndReportVersion(c, decisionVersion(c.key, &d, false, m.config.RepeatWindow))
	r := resultForVersion(wire.StatusReplaced, &v, position)
	r.value = v.Value
	m.respondWhenConfirmed(c, r)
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
	v, position := m.createAndReportVersion(c, decisionVersion(c.key, &d, true, m.config.RepeatWindow))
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

// firstIntent is the time of the oldest intent here; zero: there is none. Its key will be written under a time after that.
func (rs *replicaState) firstIntent() (first hlc.Time) {
	for _, v := range rs.store.OpenTransactions(nil) {
		if store.SystemKeyKind(v.Key) == store.KindIntent && (first == 0 || v.Clock() < first) {
			first = v.Clock()
		}
	}
	return first
}
