package coordinator

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A retry may list the changes of a transaction in another order. So its fingerprint and its stored outcome use the
// order of the keys, and a response uses the order of its request.

// fingerprintOf returns a checksum and a digest of changes that do not depend on their order.
func fingerprintOf(changes []wire.Change) (uint32, hidden.Digest) {
	if !slices.IsSortedFunc(changes, compareKeys) {
		changes = slices.SortedFunc(slices.Values(changes), compareKeys)
	}
	return hidden.PrintOf(changes), hidden.DigestOf(changes)
}

// indexesByKey returns the indexes of changes in the order of their keys.
func indexesByKey(changes []wire.Change) []int {
	indexes := make([]int, len(changes))
	for i := range indexes {
		indexes[i] = i
	}
	slices.SortFunc(indexes, func(a, b int) int { return compareKeys(changes[a], changes[b]) })
	return indexes
}

// NewDecision returns the decision that gives an attempt of the transaction t the outcome, which is in the order of
// t.Changes.
func NewDecision(a hidden.Attempt, t *hidden.Step, outcome wire.Outcome) hidden.Decision {
	d, changes := hidden.Decision{Verdict: hidden.Committed, Attempt: a, Print: t.Print, Digest: t.Digest, Brief: t.Brief}, t.Changes
	if outcome.Effects[0].Failed() {
		d.Verdict, outcome.Failed = hidden.Failed, slices.Index(indexesByKey(changes), outcome.Failed)
	} else if a.Arbiter == hidden.ByLog {
		sorted := make([]wire.Effect, len(changes))
		for at, i := range indexesByKey(changes) {
			sorted[at] = outcome.Effects[i]
			d.Large = OmitHolder(&sorted[at], &changes[i]) || d.Large
		}
		outcome.Effects = sorted
	}
	d.Outcome = wire.AppendOutcome(nil, &outcome)
	return d
}

// outcomeOf returns the outcome of the decision d in the order of changes.
func outcomeOf(d *hidden.Decision, changes []wire.Change) wire.Outcome {
	outcome, _ := wire.ReadOutcome(d.Outcome)
	switch indexes := indexesByKey(changes); {
	case d.Attempt.Arbiter != hidden.ByLog:
	case d.Verdict == hidden.Failed:
		outcome.Failed = indexes[min(outcome.Failed, len(indexes)-1)]
	case len(outcome.Effects) == len(changes):
		for at, effect := range slices.Clone(outcome.Effects) {
			if d.Large {
				RestoreHolder(&effect, &changes[indexes[at]])
			}
			outcome.Effects[indexes[at]] = effect
		}
	}
	for i := range min(len(outcome.Effects), len(changes)) {
		if outcome.Effects[i].Expires.EndsMillisecond() {
			continue // it does not count from a timestamp
		}
		if ttl := changes[i].TTL; ttl != 0 && !changes[i].IsUpdate() && !changes[i].KeepsValueOrExpiry() && d.Verdict == hidden.Committed {
			outcome.Effects[i].Expires = d.Context.Clock + hlc.At(int64(ttl)*1000)
		}
	}
	return outcome
}

// setWrittenRevisions sets the revision of each effect that has written its key. All writes of a request have one
// timestamp, which its idempotency record keeps.
func setWrittenRevisions(effects []wire.Effect, timestamp hlc.Time) {
	for i := range effects {
		if IsWrite(effects[i].Status) {
			effects[i].Revision = timestamp
		}
	}
}

// WithoutLargeValue returns d as it is stored: a failure omits the key's current value if that is large.
func WithoutLargeValue(d hidden.Decision) hidden.Decision {
	if outcome, _ := wire.ReadOutcome(d.Outcome); d.Verdict == hidden.Failed && len(outcome.Effects[0].Value) > hidden.MaxShown {
		outcome.Effects[0].Value = nil
		d.Large, d.Outcome = true, wire.AppendOutcome(nil, &outcome)
	}
	return d
}

// OmitHolder removes the holder from the effect of a change that has acquired a lease, and reports whether it did. A
// holder can be as large as any value, and every retry brings it along.
func OmitHolder(effect *wire.Effect, change *wire.Change) bool {
	acquired := change.Action == wire.Acquire && !effect.Failed()
	if acquired {
		effect.Value = effect.Value[:max(0, len(effect.Value)-len(change.Value)-len("}"))]
	}
	return acquired
}

// RestoreHolder reverts OmitHolder.
func RestoreHolder(effect *wire.Effect, change *wire.Change) {
	if change.Action == wire.Acquire {
		effect.Value = slices.Concat(effect.Value, change.Value, []byte("}"))
	}
}

// respondWithDecision responds with the verdict d, which may come from an earlier request with the same idempotency
// key. r is the result that carried d.
func (t *transaction) respondWithDecision(d *hidden.Decision, r Result) {
	fingerprint := t.print
	if d.Attempt.Arbiter == 0 {
		fingerprint = hidden.PrintOf(t.Changes)
	}
	repeated := d.Attempt.Nonce != t.try.Nonce
	// A redacted recording alters even the fingerprint of this attempt.
	if repeated && (d.Print != fingerprint || d.Digest.Contradicts(t.digest)) {
		t.respondToClient(Result{Status: wire.StatusReused, Reason: Reused})
		return
	}
	outcome := outcomeOf(d, t.Changes)
	outcome.Repeated = repeated
	if repeated {
		t.note(Replayed)
	}
	switch {
	case d.Verdict == hidden.Committed:
		t.complete(d, r, Result{Value: wire.AppendOutcome(nil, &outcome), Dot: r.Dot, Clock: d.Context.Clock})
	case d.Large && outcome.Failed < len(t.Changes):
		t.send(Request{Key: t.Changes[outcome.Failed].Key, Context: t.seen}, func(now Result) {
			if !now.Status.Succeeded() { // a failure without a value would claim that the key does not exist
				t.respondToClient(Result{Status: now.Status, Reason: now.Reason, Unreadable: now.Unreadable})
				return
			}
			failure := &outcome.Effects[0]
			failure.Value = now.Value
			failure.Revision = 0
			if now.Status == wire.StatusFound {
				failure.Revision = now.Clock
			}
			t.respondWithOutcome(Result{Value: wire.AppendOutcome(nil, &outcome)})
		})
	default:
		t.respondWithOutcome(Result{Value: wire.AppendOutcome(nil, &outcome)})
	}
}

// complete writes the keys of a commit. The response waits for that, so that readers without a token find them too. The
// wait is short, unless the client has requested more replicas than the commit has.
func (t *transaction) complete(d *hidden.Decision, commit, response Result) {
	c := t.in.Configuration
	mayHaveLearners := c != nil && !c.AllReplicasServing() // they count as replicas, but not in a quorum
	keys, needed := d.Keys, t.copies == CopiesAll || t.copies == CopiesLocal || t.copies == CopiesMajority && (t.Alone || mayHaveLearners)
	if needed && d.Attempt.Arbiter == hidden.ByLog {
		keys = nil
		for i := range t.Changes {
			keys = append(keys, t.Changes[i].Key)
		}
	}
	if len(keys) == 0 {
		t.respondWithOutcome(response)
		return
	}
	var impatient ID
	if !needed {
		impatient = t.after(t.config.RetryInterval, func() { t.respondWithOutcome(response) })
	}
	t.finishCommit(d, keys, commit.Context.Unpack(), t.copies, func(done bool) {
		if t.out.Stopped = impatient; needed && !done {
			response.Status = wire.StatusUnconfirmed
			response.Reason = "The write took effect, but fewer replicas than requested have confirmed it. It may still reach the others"
		}
		t.respondWithOutcome(response)
	})
}
