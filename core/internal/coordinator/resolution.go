package coordinator

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// decide requests the decision on a proposal. whole identifies its transaction, and is empty if the proposal has no
// verdict. then gets nil if the response has no decision.
func (t *Task) decide(proposal *hidden.Decision, whole *hidden.Step, context causal.Context, then func(*hidden.Decision, Result)) {
	step := &hidden.Step{
		Kind:         hidden.Decide,
		Proposal:     *proposal,
		Sender:       whole.Sender,
		KnowsStreams: whole.KnowsStreams,
		Call:         whole.Call,
		Deadline:     whole.Deadline,
		Account:      whole.Account,
	}
	if step.Call.Exists() {
		step.ID = whole.ID
	}
	t.send(Request{Key: proposal.Attempt.Decision, Step: step, Context: context, Command: proposal.Attempt.NeedsQuorum()}, func(r Result) {
		if !r.Status.Succeeded() {
			then(nil, r)
			return
		}
		d := hidden.DecisionOf(r.Value)
		then(&d, r)
	})
}

// resolve ends the intents of an attempt on keys: by its commit at the time at or, if that is zero, without one. then
// gets a result with the context of all these ends, or else one of the failures.
func (t *Task) resolve(keys []string, a hidden.Attempt, at hlc.Time, context causal.Context, copies Copies, then func(Result)) {
	groups := GroupKeys(t.in.Configuration, len(keys), func(i int) string { return keys[i] }, a.Arbiter != hidden.ByLog)
	left, status, ends := len(groups), wire.StatusDeleted, causal.Context{}
	done := func(r Result) {
		if r.Context.MergeInto(&ends); !r.Status.Succeeded() {
			status = r.Status
		}
		if left--; left == 0 {
			then(Result{Status: status, Context: causal.Pack(ends)})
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
		t.send(Request{Key: group[0], Step: step, Context: context, Copies: copies, Command: step.Kind == hidden.Resolve}, func(r Result) {
			if r.Status.RevealsState() || !t.retry(func() { t.resolve(group, a, at, context, copies, done) }) {
				done(r)
			}
		})
	}
}

// finishCommit writes keys for the commit d, which context covers, and then lets the decision expire. It calls then
// with whether all keys reached enough replicas. The finished decision depends on the resolution of every intent, so a
// reader at a replica that still has an intent waits for those writes.
func (t *Task) finishCommit(d *hidden.Decision, keys []string, context causal.Context, copies Copies, then func(done bool)) {
	byLog := d.Attempt.Arbiter == hidden.ByLog
	if byLog {
		context = d.Context // the response's context includes the request's, which may be later than the commit
	} else if d.Attempt.NeedsQuorum() && copies != CopiesAll { // an intent that a quorum has needs its decision until a quorum has its end
		copies = CopiesMajority
	}
	t.resolve(keys, d.Attempt, d.Context.Clock, context, copies, func(r Result) {
		if then(r.Status.Succeeded()); r.Status.Succeeded() && len(d.Keys) > 0 {
			ends := context.Clone()
			r.Context.MergeInto(&ends)
			t.send(Request{Key: d.Attempt.Decision, Step: &hidden.Step{Kind: hidden.Finish}, Context: ends, Command: byLog}, func(Result) {})
		}
	})
}
