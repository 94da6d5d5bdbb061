package core

import (
	"slices"
	"sort"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A retry may list the changes of a transaction in another order. So its fingerprint and its stored outcome use the
// order of the keys, and a response uses the order of its request.

// fingerprintOf returns a checksum and a digest of changes that do not depend on their order.
func fingerprintOf(changes []wire.Change) (uint32, hidden.Digest) {
	sorted := make([]wire.Change, len(changes))
	for at, i := range indexesByKey(changes) {
		sorted[at] = changes[i]
	}
	return hidden.PrintOf(sorted), hidden.DigestOf(sorted)
}

// indexesByKey returns the indexes of changes in the order of their keys.
func indexesByKey(changes []wire.Change) []int {
	indexes := make([]int, len(changes))
	for i := range indexes {
		indexes[i] = i
	}
	sort.Slice(indexes, func(i, j int) bool { return compareKeys(changes[indexes[i]], changes[indexes[j]]) < 0 })
	return indexes
}

// newDecision returns the decision that gives an attempt of the transaction t the outcome, which is in the order of
// t.Changes.
func newDecision(a hidden.Attempt, t *hidden.Step, outcome wire.Outcome) hidden.Decision {
	d, changes := hidden.Decision{Verdict: hidden.Committed, Attempt: a, Print: t.Print, Digest: t.Digest, Brief: t.Brief}, t.Changes
	if outcome.Effects[0].Failed() {
		d.Verdict, outcome.Failed = hidden.Failed, slices.Index(indexesByKey(changes), outcome.Failed)
	} else if a.Arbiter == hidden.ByLog {
		sorted := make([]wire.Effect, len(changes))
		for at, i := range indexesByKey(changes) {
			sorted[at] = outcome.Effects[i]
			d.Large = omitHolder(&sorted[at], &changes[i]) || d.Large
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
				restoreHolder(&effect, &changes[indexes[at]])
			}
			outcome.Effects[indexes[at]] = effect
		}
	}
	for i := range min(len(outcome.Effects), len(changes)) {
		if ttl := changes[i].TTL; ttl != 0 && !changes[i].IsUpdate() && !changes[i].KeepsValueOrExpiry() && d.Verdict == hidden.Committed {
			outcome.Effects[i].Expires = d.Context.Clock + hlc.At(int64(ttl)*1000)
		}
	}
	return outcome
}

// withoutLargeValue returns d as it is stored: a failure omits the key's current value if that is large.
func withoutLargeValue(d hidden.Decision) hidden.Decision {
	if outcome, _ := wire.ReadOutcome(d.Outcome); d.Verdict == hidden.Failed && len(outcome.Effects[0].Value) > hidden.MaxShown {
		outcome.Effects[0].Value = nil
		d.Large, d.Outcome = true, wire.AppendOutcome(nil, &outcome)
	}
	return d
}

// respondWithDecision responds with the verdict d, which may come from an earlier request with the same idempotency
// key. r is the result that carried d.
func (j *joint) respondWithDecision(d *hidden.Decision, r callResult) {
	fingerprint := j.print
	if d.Attempt.Arbiter == 0 {
		fingerprint = hidden.PrintOf(j.Changes)
	}
	repeated := d.Attempt.Nonce != j.try.Nonce
	if repeated && (d.Print != fingerprint || d.Digest.Contradicts(j.digest)) { // a redacted recording alters even the fingerprint of this attempt
		j.respondToClient(callResult{status: wire.StatusReused, reason: reused})
		return
	}
	outcome := outcomeOf(d, j.Changes)
	if outcome.Repeated = repeated; repeated {
		j.probe(ProbeWriteReplayed)
	}
	switch {
	case d.Verdict == hidden.Committed:
		j.complete(d, r, callResult{value: wire.AppendOutcome(nil, &outcome), dot: r.dot, clock: d.Context.Clock})
	case d.Large && outcome.Failed < len(j.Changes):
		j.sendRequest(internalRequest{key: j.Changes[outcome.Failed].Key, context: j.seen}, func(now callResult) {
			outcome.Effects[0].Value = now.value
			j.respondWithOutcome(callResult{value: wire.AppendOutcome(nil, &outcome)})
		})
	default:
		j.respondWithOutcome(callResult{value: wire.AppendOutcome(nil, &outcome)})
	}
}

// complete writes the keys of a commit. The response waits for that, so that readers without a token find them too. The
// wait is short, unless the client has requested more replicas than the commit has.
func (j *joint) complete(d *hidden.Decision, commit, response callResult) {
	c := j.changer.configuration
	mayHaveLearners := c != nil && !c.AllReplicasServing() // they count as replicas, but not in a quorum
	keys, needed := d.Keys, j.copies == CopiesAll || j.copies == CopiesLocal || j.copies == CopiesMajority && (j.Alone || mayHaveLearners)
	if needed && d.Attempt.Arbiter == hidden.ByLog {
		keys = nil
		for i := range j.Changes {
			keys = append(keys, j.Changes[i].Key)
		}
	}
	if len(keys) == 0 {
		j.respondWithOutcome(response)
		return
	}
	var impatient *delayedFunc
	if !needed {
		impatient = j.schedule(j.config.RetryInterval, func() { j.respondWithOutcome(response) })
	}
	j.finishCommit(j.changer.placement, d, keys, commit.context.Unpack(), j.copies, func(done bool) {
		if j.unschedule(impatient); needed && !done {
			response.status = wire.StatusUnconfirmed
			response.reason = "The write took effect, but fewer replicas than requested have confirmed it. It may still reach the others"
		}
		j.respondWithOutcome(response)
	})
}

// decide requests the decision on a proposal. whole identifies its transaction, and is empty if the proposal has no
// verdict. then gets nil if the response has no decision.
func (e *internalTask) decide(proposal *hidden.Decision, whole *hidden.Step, context causal.Context, then func(*hidden.Decision, callResult)) {
	step := &hidden.Step{Kind: hidden.Decide, Proposal: *proposal, Sender: whole.Sender, KnowsStreams: whole.KnowsStreams, Call: whole.Call}
	if step.Call.Exists() {
		step.ID = whole.ID
	}
	e.sendRequest(internalRequest{key: proposal.Attempt.Decision, step: step, context: context, decided: proposal.Attempt.NeedsQuorum()}, func(r callResult) {
		if !r.status.Succeeded() {
			then(nil, r)
			return
		}
		d := hidden.DecisionOf(r.value)
		then(&d, r)
	})
}

// resolve ends the intents of an attempt on keys: by its commit at the time at or, if that is zero, without one. then
// gets a result with the context of all these ends, or else one of the failures.
func (e *internalTask) resolve(pl *placement, keys []string, a hidden.Attempt, at hlc.Time, context causal.Context, copies WriteConcern, then func(callResult)) {
	groups := pl.groupKeys(len(keys), func(i int) string { return keys[i] }, a.Arbiter != hidden.ByLog)
	left, status, ends := len(groups), wire.StatusDeleted, causal.Context{}
	done := func(r callResult) {
		if r.context.MergeInto(&ends); !r.status.Succeeded() {
			status = r.status
		}
		if left--; left == 0 {
			then(callResult{status: status, context: causal.Pack(ends)})
		}
	}
	for _, indexes := range groups {
		step, group := &hidden.Step{Kind: hidden.Settle, Attempt: a, At: at}, make([]string, len(indexes))
		for k, i := range indexes {
			group[k] = keys[i]
		}
		if a.Arbiter == hidden.ByLog {
			step.Kind, step.Keys = hidden.Resolve, group
		}
		e.sendRequest(internalRequest{key: group[0], step: step, context: context, copies: copies, decided: step.Kind == hidden.Resolve}, func(r callResult) {
			if r.status.RevealsState() || !e.scheduleRetry(func() { e.resolve(pl, group, a, at, context, copies, done) }) {
				done(r)
			}
		})
	}
}

// finishCommit writes keys for the commit d, which context covers, and then lets the decision expire. It calls then
// with whether all keys reached enough replicas. The finished decision depends on the resolution of every intent, so a
// reader at a replica that still has an intent waits for those writes.
func (e *internalTask) finishCommit(pl *placement, d *hidden.Decision, keys []string, context causal.Context, copies WriteConcern, then func(done bool)) {
	byLog := d.Attempt.Arbiter == hidden.ByLog
	if byLog {
		context = d.Context // the response's context includes the request's, which may be later than the commit
	} else if d.Attempt.NeedsQuorum() && copies != CopiesAll { // an intent that a quorum has needs its decision until a quorum has its end
		copies = CopiesMajority
	}
	e.resolve(pl, keys, d.Attempt, d.Context.Clock, context, copies, func(r callResult) {
		if then(r.status.Succeeded()); r.status.Succeeded() && len(d.Keys) > 0 {
			ends := context.Clone()
			r.context.MergeInto(&ends)
			e.sendRequest(internalRequest{key: d.Attempt.Decision, step: &hidden.Step{Kind: hidden.Finish}, context: ends, decided: byLog}, func(callResult) {})
		}
	})
}
