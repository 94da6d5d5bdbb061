package apply

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// In a transaction without a quorum, a single replica (the arbiter) makes the decision. The intents and the decision are
// ordinary system keys, as are the ones left by release 0.4.0 (SPEC §24).

func (e *evaluation) runPlainStep() {
	switch e.step.Kind {
	case hidden.Prepare:
		e.prepare()
	case hidden.Decide:
		e.arbitrate()
	case hidden.Settle:
		e.settle()
	case hidden.Finish:
		e.finishPlain()
	default:
		e.reject(wire.StatusInvalid, MalformedStep)
	}
}

// prepare stores the next version of a key in an intent, which locks nothing.
func (e *evaluation) prepare() {
	change := &e.step.Change
	current := e.read(change.Key)
	if e.isGuarded(change.Key, current) { // the coordinator starts over with commands
		e.reject(wire.StatusNoMajority, "A key of the transaction is guarded, so it needs a quorum"+coordinator.NothingWritten)
		return
	}
	next, effect := e.evaluate(change, current)
	if !e.admitChange(change, current, &effect) {
		return
	}
	if current.Version != nil && change.IsUpdate() {
		e.dependOn(current.Context)
	}
	if effect.Failed() {
		e.respondWithEffect(wire.StatusUnmet, &effect, current)
		return
	}
	setTiebreaker(&next, e.step.Attempt.Nonce)
	intent := hidden.Intent{Attempt: e.step.Attempt, Writes: true, Next: next}
	e.write(store.Version{Key: hidden.IntentKey(change.Key, intent.Nonce), Value: intent.Encode()})
	e.respondWithEffect(wire.StatusCreated, &effect, current)
}

// arbitrate stores the proposal as the decision, unless an existing decision settles it. A retired arbiter can no longer
// commit, so any owner may abort its attempts.
func (e *evaluation) arbitrate() {
	proposal := &e.step.Proposal
	attempt := &proposal.Attempt
	d, current := e.findDecision(e.request.Key)
	if current != nil {
		mayHaveExpired := current.Deleted && attempt.Time <= current.Clock()
		if mayHaveExpired && proposal.Verdict == hidden.Undecided { // readers would take a fence to mean that it did not commit
			e.respondWithVersion(wire.StatusNotFound, current)
			return
		}
		e.dependOn(current.Context)
	}
	mayHaveOutlivedFence := e.millisSince(attempt.Time) > e.window(proposal.Brief).Milliseconds()/2
	switch {
	case d.Settles(proposal):
	case proposal.Verdict == hidden.Undecided || attempt.Arbiter != e.in.Next.Replica:
		d.Fence = attempt.Time
		d.Attempt.Arbiter = attempt.Arbiter
	case proposal.Verdict == hidden.Committed && mayHaveOutlivedFence:
		d.Fence = e.time
		d.Attempt.Arbiter = attempt.Arbiter
	default:
		d = *proposal
		d.Context = e.commitContext()
	}
	e.writeDecision(e.request.Key, d)
	written := &e.stamp()[0]
	e.respondWithVersion(wire.StatusReplaced, written)
	e.out.Reply.Value = written.Value
}

// writeDecision stores d as final under its own key. A commit does not expire until it is finished.
func (e *evaluation) writeDecision(key string, d hidden.Decision) {
	d.Final = true
	v := store.Version{Key: key, Value: hidden.AppendDecision(nil, &d)}
	if d.Verdict != hidden.Committed {
		v.TTL = TTLOf(e.in.Limits.RepeatWindow)
	}
	e.write(v)
}

// settle resolves an intent: it writes the intent's value if the transaction committed, and deletes the intent.
// Several owners may do so concurrently, because they all write the same value with the same timestamp.
func (e *evaluation) settle() {
	held := e.lookup(hidden.IntentKey(e.request.Key, e.step.Attempt.Nonce))
	if !hasValue(held) {
		e.respondWithVersion(wire.StatusNotFound, held)
		return
	}
	e.dependOn(held.Context)
	intent := hidden.IntentOf(held)
	if e.step.At != 0 && intent.Writes {
		e.writeCommitted(intent.Next)
	}
	e.write(store.Version{Key: held.Key, Deleted: true})
	written := e.stamp()
	e.respondWithVersion(wire.StatusDeleted, &written[len(written)-1])
}

// writeCommitted writes one key of a committed transaction. If the key already has a later write, the request depends
// on that instead, so that no replica deletes the intent while it still has the old value.
func (e *evaluation) writeCommitted(next store.Version) {
	next.Dot = e.in.Next
	next.Context = causal.Pack(causal.Context{Clock: e.step.At})
	current := e.lookup(next.Key)
	if current != nil && store.MergeVersions(current, &next) == current {
		e.dependOn(current.Context)
		return
	}
	e.write(next)
	e.backdate(e.step.At)
}

// finishPlain rewrites a commit with a time to live, so that it expires.
func (e *evaluation) finishPlain() {
	d, current := e.findDecision(e.request.Key)
	if d.Verdict != hidden.Committed || current.TTL != 0 {
		e.respondWithVersion(wire.StatusNotFound, current)
		return
	}
	e.dependOn(current.Context)
	d.Final = true
	e.write(store.Version{Key: e.request.Key, Value: hidden.AppendDecision(nil, &d), TTL: TTLOf(e.window(d.Brief))})
	e.respondWithVersion(wire.StatusReplaced, &e.stamp()[0])
}
