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

// This file has the steps that complete a transaction without a quorum: the decision, which a single replica (the
// arbiter) makes, and the resolution of each intent. The intents and the decision of such a transaction are ordinary
// system keys, as are the ones left by release 0.4.0.

// decisionAt returns the decision with the given key and the version that stores it, or zero values if there is none.
// A response that depends on the result must wait until the position after is durable.
func (rs *replicaState) decisionAt(key string) (d hidden.Decision, v *store.Version, after Position) {
	d, v = findDecision(key, func(key string) *store.Version {
		v, position := rs.store.Lookup(key)
		after = max(after, Position(position))
		return v
	})
	return d, v, after
}

// findDecision looks up a decision in the transaction table of its slot, then among the outcomes of finished
// transactions or the records of streams, and finally under its own key.
func findDecision(key string, lookup func(key string) *store.Version) (hidden.Decision, *store.Version) {
	if store.SystemKeyKind(key) != store.KindDecision {
		return hidden.Decision{}, nil
	}
	table := store.TransactionTableOf(lookup(store.TransactionTableKey(shard.SlotOf(key))))
	v := table.Find(key)
	if v == nil && hidden.StreamCallOfDecision(key).Exists() {
		v = findStreamDecision(key, lookup)
	} else if v == nil {
		if v = lookup(hidden.KeyOfKind(store.KindOutcome, key)); v == nil || v.Deleted {
			v = lookup(key)
		}
	}
	if v == nil {
		return hidden.Decision{}, nil
	}
	return hidden.DecisionOf(v.Value), v
}

// decisionVersion returns the version that stores d under key. A commit does not expire until it is finished. Finished
// commits and all other decisions expire after window.
func decisionVersion(key string, d *hidden.Decision, finished bool, window time.Duration) store.Version {
	v := store.Version{Key: key, Value: hidden.AppendDecision(nil, d)}
	if finished || d.Verdict != hidden.Committed {
		v.TTL = secondsOf(window)
	}
	return v
}

// answersDecided responds to the proposal c if this node has a final decision that settles it, and reports whether it
// did.
func (m *Machine) answersDecided(c *call) bool {
	d, v, position := m.decisionAt(c.key)
	if !d.Final || !d.Settles(&c.step.Proposal) {
		return false
	}
	m.respond(c, resultForVersion(wire.StatusFound, v, position))
	return true
}

// forwardsToArbiter forwards a proposal to its arbiter, unless the decision is known locally, or the arbiter is this
// node or has retired. It rejects the call if the arbiter is unavailable. It reports whether it handled the call.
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
	m.respond(c, callResult{status: wire.StatusBusy, reason: "The replica that decides the transaction is unavailable" + nothingWritten})
	return true
}

// decide stores the proposal as the decision, unless an existing decision settles it. A retired arbiter can no longer
// commit, so any owner may abort its attempts.
func (m *Machine) decide(c *call) {
	if m.answersDecided(c) {
		return
	}
	proposal := &c.step.Proposal
	d, current, after := m.decisionAt(c.key)
	if current != nil && current.Deleted && proposal.Verdict == hidden.Undecided && proposal.Attempt.Time <= current.Clock() {
		m.respondWhenConfirmed(c, resultForVersion(wire.StatusNotFound, current, after)) // readers would take a fence to mean that the attempt did not commit
		return
	}
	if current != nil {
		c.addDependencies(current.Context)
	}
	arbiter, date := proposal.Attempt.Arbiter, m.minTimestamp(c)
	// Fences expire, so reject the commit of any attempt that is old enough to have outlived its fence.
	outdated := date.Millis()-proposal.Attempt.Time.Millis() > m.recordWindow(proposal.Brief).Milliseconds()/2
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

// finish rewrites a commit decision with a TTL, so that it expires. The new version depends on the current one, and
// the verdict does not change.
func (m *Machine) finish(c *call) {
	d, current, position := m.decisionAt(c.key)
	if d.Verdict != hidden.Committed || current.TTL != 0 {
		m.respond(c, m.collector.resultForLookup(wire.StatusNotFound, current, position))
		return
	}
	c.addDependencies(current.Context)
	d.Final = true
	v, position := m.createAndReportVersion(c, decisionVersion(c.key, &d, true, m.recordWindow(d.Brief)))
	m.respond(c, resultForVersion(wire.StatusReplaced, &v, position))
}

// settle resolves an intent: it writes the intent's value if the transaction committed, and deletes the intent.
// Several owners may do so concurrently, because they all write the same value with the same timestamp.
func (m *Machine) settle(c *call) {
	key := hidden.IntentKey(c.key, c.step.Attempt.Nonce)
	held, position := m.store.Lookup(key)
	if held == nil || held.Deleted {
		m.respondWhenConfirmed(c, m.collector.resultForLookup(wire.StatusNotFound, held, Position(position)))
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

// writePart writes one key of a committed transaction. If the key already has a later write, it makes c depend on that
// write instead, so that no replica deletes the intent while it still has the old value.
func (m *Machine) writePart(c *call, next store.Version, at hlc.Time) {
	next.Dot, next.Context = causal.Dot{Replica: m.replica, Seq: m.lastWriteSeq + 1}, causal.Pack(causal.Context{Clock: at})
	if current, _ := m.store.Lookup(c.key); current != nil && store.MergeVersions(current, &next) == current {
		c.addDependencies(current.Context)
		return
	}
	m.createAndReportVersion(&call{context: c.context, importTime: at}, next)
}

// firstIntent returns the timestamp of the oldest intent at this replica, or zero if there is none. If that intent
// commits, its key is written with a later timestamp.
func (rs *replicaState) firstIntent() (first hlc.Time) {
	for _, v := range rs.store.OpenTransactions(nil) {
		if store.SystemKeyKind(v.Key) == store.KindIntent && (first == 0 || v.Clock() < first) {
			first = v.Clock()
		}
	}
	return first
}
