package coordinator

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The home shard makes the decision, so it need not lock its own keys if it comes last. The other shard locks its keys,
// and one command, hidden.Commit, then evaluates the changes of the home shard and commits (§24).

// canCommitAtHome reports whether the current attempt may take no locks in the home shard. Usually only the first one
// does, since it waits for no lock and so may take the shards in any order. One failed node must not leave the outcome
// unknown, or the other shard would stay locked.
func (t *transaction) canCommitAtHome() bool {
	mayTry := !t.locksHome && (t.tries == 1 || t.addsOnlyAtHome())
	return len(t.groups) == 2 && mayTry && !t.Alone && t.in.HomeHasSpareVoter
}

// addsOnlyAtHome reports whether the transaction has counters, and all are in the home shard. It then waits for locks
// rather than lock these: each lock on a shared counter would make other transactions lock it too, without end.
func (t *transaction) addsOnlyAtHome() bool {
	c := t.in.Configuration
	addsElsewhere := func(change wire.Change) bool {
		return isAddition(change) && c.Layout.Owner(shard.SlotOf(change.Key)) != c.Layout.Owner(t.home)
	}
	return slices.ContainsFunc(t.Changes, isAddition) && !slices.ContainsFunc(t.Changes, addsElsewhere)
}

// lockOtherShard begins an attempt that commits in the shard of homeKey.
func (t *transaction) lockOtherShard(homeKey string) {
	home, other := &t.groups[0], &t.groups[1]
	if slices.ContainsFunc(other.indexes, func(i int) bool { return t.Changes[i].Key == homeKey }) {
		home, other = other, home
	}
	t.prepare(other, t.tries > 1, func() {
		part, _ := wire.ReadOutcome(other.result.Value)
		switch {
		case other.result.isWrite() && len(part.Effects) == len(other.indexes) && !t.gone:
			t.commitAtHome(homeKey, home, other, part)
		case other.result.Status == wire.StatusUnmet && part.Failed < len(other.indexes) && home.indexes[0] < other.indexes[part.Failed]:
			t.prepare(home, false, t.judge) // the response names the first change that fails
		default:
			t.judge()
		}
	})
}

// commitAtHome sends the transaction's only Commit. locked is the outcome of the other shard's changes.
func (t *transaction) commitAtHome(homeKey string, home, other *keyGroup, locked wire.Outcome) {
	part := hidden.Step{Changes: t.changesOf(other)}
	proposal := NewDecision(t.try, &part, locked)
	step := t.whole
	step.Kind = hidden.Commit
	step.Attempt = t.try
	step.Changes = t.changesOf(home)
	step.Applied = t.appliedAt(other)
	step.Proposal = hidden.Decision{Outcome: proposal.Outcome, Large: proposal.Large}
	for _, i := range indexesByKey(part.Changes) {
		step.Proposal.Keys = append(step.Proposal.Keys, part.Changes[i].Key)
	}
	step.Waits = t.addsOnlyAtHome()
	t.locksHome = true
	t.send(Request{Key: homeKey, Step: &step, Context: t.seen, Command: true}, func(r Result) {
		switch {
		case r.Status.Succeeded():
			t.follow(new(hidden.DecisionOf(r.Value)), nil, r)
		case r.Status == wire.StatusUnknown:
			t.abortUnlessCommitted()
		case r.Status == wire.StatusUnsatisfied: // a shard lacks a dependency, for which only an attempt with all locks can wait
			t.undo()
			t.tries = 0
			t.attempt()
		default:
			home.result = r
			t.judge()
		}
	})
}

// abortUnlessCommitted learns the outcome of a Commit that got no response. The Commit may still arrive, so the locks
// stay until the home shard has aborted the attempt. The request depends on no write, since a new leader may lack one
// that the client has seen. A commit has its own context.
func (t *transaction) abortUnlessCommitted() {
	known := causal.Context{Epoch: t.seen.Epoch, Clock: t.seen.Clock}
	t.decide(&hidden.Decision{Attempt: t.try}, &t.whole, known, func(d *hidden.Decision, r Result) {
		switch {
		case r.rejectsKey(), t.mayHaveExpired(d, &r, known.Clock):
			t.endWithoutDecision()
		case d == nil && !t.leavesRetryToClient(&r) && t.retry(t.abortUnlessCommitted):
			t.note(Repeated)
		case d == nil:
			t.respondToClient(Result{Status: wire.StatusUnknown})
		default:
			t.follow(d, nil, r)
		}
	})
}

// DecisionOfCommit returns the decision that the step of the kind Commit makes if its own changes succeed with the
// given effects. ok is false if the step is malformed.
func DecisionOfCommit(step *hidden.Step, effects []wire.Effect) (d hidden.Decision, ok bool) {
	locked, err := wire.ReadOutcome(step.Proposal.Outcome)
	if err != nil || len(locked.Effects) != len(step.Proposal.Keys) {
		return d, false
	}
	whole := *step
	whole.Changes = slices.Clip(step.Changes)
	for _, key := range step.Proposal.Keys {
		whole.Changes = append(whole.Changes, wire.Change{Key: key})
	}
	d = NewDecision(step.Attempt, &whole, wire.Outcome{Effects: slices.Concat(effects, locked.Effects)})
	d.Keys, d.Large = step.Proposal.Keys, d.Large || step.Proposal.Large
	return d, true
}
