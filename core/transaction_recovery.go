package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
)

// The node of a write of several keys may fail at any moment. So every owner looks after the intents and decisions that stay open:
// it asks for a fence behind the attempt. The answer is that fence, or the verdict that stands.

// recoverer is the part that does so.
type recoverer struct {
	*replicaState
	errands *taskRunner

	since   map[string]time.Duration // when each open key was first seen, or last tried
	running map[string]bool
}

// look begins with what has been open for long.
func (rc *recoverer) look() {
	if rc.serving == nil || rc.stopping || rc.store.VersionKindsSeen()&store.TraceIntents == 0 {
		return
	}
	before := rc.since
	rc.since = make(map[string]time.Duration, len(before))
	for _, v := range rc.store.OpenTransactions(&rc.serving.Slots) {
		since, known := before[v.Key]
		if !known {
			since = rc.mono
		}
		if rc.mono-since >= rc.patienceWith(v) && !rc.running[v.Key] && len(rc.running) < rc.config.Limits.Recoveries {
			rc.running[v.Key], since = true, rc.mono-rc.patienceWith(v)+rc.config.RetryInterval
			rc.errands.enqueue(func() { rc.recover(v) })
		}
		rc.since[v.Key] = since
	}
}

// patienceWith is how long a key may stay open. A node that is up may still be at work; readers wait for a decision that is not final.
func (rc *recoverer) patienceWith(v *store.Version) time.Duration {
	var attempt hidden.Attempt
	if store.SystemKeyKind(v.Key) == store.KindIntent {
		attempt = hidden.IntentOf(v).Attempt
	} else if d := hidden.DecisionOf(v.Value); d.Final {
		attempt = d.Attempt
	}
	if member := rc.configuration.MemberOf(attempt.Life); attempt.Life != 0 && member >= 0 && (member == rc.self || rc.isPeerAvailable(member)) {
		return rc.config.ForwardTimeout
	}
	return rc.config.HeartbeatInterval
}

// recover brings an intent or a decision to its end, or tries to.
func (rc *recoverer) recover(v *store.Version) {
	rc.probe(ProbeJointRecovered)
	e := &internalTask{taskRunner: rc.errands, after: rc.latestPosition()}
	done := func() { delete(rc.running, v.Key) }
	context, isIntent := v.Context.Unpack(), store.SystemKeyKind(v.Key) == store.KindIntent
	intent, known := hidden.Intent{}, context
	if isIntent {
		intent, known = hidden.IntentOf(v), causal.Context{Epoch: context.Epoch, Clock: context.Clock}
	} else {
		intent.Attempt = hidden.Attempt{Decision: v.Key, Arbiter: hidden.DecisionOf(v.Value).Attempt.Arbiter}
	}
	e.decide(&hidden.Decision{Attempt: intent.Attempt}, known, func(d *hidden.Decision, r callResult) {
		switch {
		case d == nil:
			done()
		case isIntent && d.Commits(&intent.Attempt):
			context = r.context.Unpack()
			if intent.Arbiter == hidden.ByLog {
				context = d.Context
			}
			e.resolve(rc.placement, []string{intent.Next.Key}, intent.Attempt, d.Context.Clock, context, CopiesOne, func(callResult) { done() })
		case isIntent:
			r.context.MergeInto(&context) // the decision may be a commit that has expired
			e.resolve(rc.placement, []string{intent.Next.Key}, intent.Attempt, 0, context, CopiesOne, func(callResult) { done() })
		case d.Verdict == hidden.Committed && len(d.Keys) > 0:
			e.finishCommit(rc.placement, d, d.Keys, r.context.Unpack(), CopiesOne, func(bool) { done() })
		default:
			done()
		}
	})
}
