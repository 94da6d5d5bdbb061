package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// This file has the steps that complete a transaction without a quorum: the decision, which a single replica (the
// arbiter) makes, and the resolution of each intent. The intents and the decision of such a transaction are ordinary
// system keys, as are the ones left by release 0.4.0.

// decide stores the proposal as the decision, unless an existing decision settles it. A retired arbiter can no longer
// commit, so any owner may abort its attempts.
func (px *plainExecutor) decide(c *call) {
	if px.responder.answersDecided(c) {
		return
	}
	proposal := &c.step.Proposal
	d, current, after := px.decisionAt(c.key)
	if current != nil && current.Deleted && proposal.Verdict == hidden.Undecided && proposal.Attempt.Time <= current.Clock() {
		px.confirmer.respondWhenConfirmed(c, resultForVersion(wire.StatusNotFound, current, after)) // readers would take a fence to mean that the attempt did not commit
		return
	}
	if current != nil {
		c.addDependencies(current.Context)
	}
	arbiter, date := proposal.Attempt.Arbiter, px.minTimestamp(c)
	// Fences expire, so reject the commit of any attempt that is old enough to have outlived its fence.
	outdated := date.Millis()-proposal.Attempt.Time.Millis() > px.recordWindow(proposal.Brief).Milliseconds()/2
	switch {
	case d.Settles(proposal):
	case proposal.Verdict == hidden.Undecided || arbiter != px.replica:
		d.Fence, d.Attempt.Arbiter = proposal.Attempt.Time, arbiter
	case proposal.Verdict == hidden.Committed && outdated:
		d.Fence, d.Attempt.Arbiter = date, arbiter
	default:
		d = *proposal
		d.Context = causal.Context{Epoch: px.configuration.Epoch, Clock: date, Vector: c.context.Vector.Clone(), Reached: c.context.Reached}
		d.Context.Vector = px.configuration.RemoveRetiredReplicas(d.Context.Vector.Raise(causal.Dot{Replica: px.replica, Seq: px.lastWriteSeq + 1}), d.Context.Epoch)
	}
	d.Final = true
	v, position := px.writer.createAndReportVersion(c, decisionVersion(c.key, &d, false, px.config.RepeatWindow))
	r := resultForVersion(wire.StatusReplaced, &v, position)
	r.value = v.Value
	px.confirmer.respondWhenConfirmed(c, r)
}

// finish rewrites a commit decision with a TTL, so that it expires. The new version depends on the current one, and
// the verdict does not change.
func (px *plainExecutor) finish(c *call) {
	d, current, position := px.decisionAt(c.key)
	if d.Verdict != hidden.Committed || current.TTL != 0 {
		px.responder.respond(c, px.collector.resultForLookup(wire.StatusNotFound, current, position))
		return
	}
	c.addDependencies(current.Context)
	d.Final = true
	v, position := px.writer.createAndReportVersion(c, decisionVersion(c.key, &d, true, px.recordWindow(d.Brief)))
	px.responder.respond(c, resultForVersion(wire.StatusReplaced, &v, position))
}

// settle resolves an intent: it writes the intent's value if the transaction committed, and deletes the intent.
// Several owners may do so concurrently, because they all write the same value with the same timestamp.
func (px *plainExecutor) settle(c *call) {
	key := hidden.IntentKey(c.key, c.step.Attempt.Nonce)
	held, position := px.store.Lookup(key)
	if held == nil || held.Deleted {
		px.confirmer.respondWhenConfirmed(c, px.collector.resultForLookup(wire.StatusNotFound, held, Position(position)))
		return
	}
	c.addDependencies(held.Context)
	var end store.Version
	var after Position
	px.writer.writeInOneBatch(func() {
		if intent := hidden.IntentOf(held); c.step.At != 0 && intent.Writes {
			px.writer.writePart(c, intent.Next, c.step.At)
		}
		end, after = px.writer.createAndReportVersion(c, store.Version{Key: key, Deleted: true})
	})
	px.confirmer.respondWhenConfirmed(c, resultForVersion(wire.StatusDeleted, &end, after))
}
