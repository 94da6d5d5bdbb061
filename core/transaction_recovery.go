package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/health"
	"github.com/sequitur-kv/sequitur/core/store"
)

// The coordinator of a transaction may fail at any time, so every owner recovers the intents and decisions that stay
// open for too long. It proposes a fence, which prevents the attempt from committing, to the shard log or the arbiter
// that decides the transaction. The response is either that fence or the existing verdict.

// recoverer completes transactions that their coordinators have abandoned.
type recoverer struct {
	*replicaState
	errands *taskRunner

	since   map[string]time.Duration // start of each open key's timeout; adjusted to schedule a retry
	running map[string]bool
}

// look starts the recovery of the intents and decisions that have been open for too long.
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

// patienceWith returns how long the intent or decision v may stay open before it is recovered. The timeout is longer
// if the coordinator is available and not clearly impaired, because it may still be working on the transaction. It is
// short for a decision that is not final, because such a decision blocks readers.
func (rc *recoverer) patienceWith(v *store.Version) time.Duration {
	var attempt hidden.Attempt
	if store.SystemKeyKind(v.Key) == store.KindIntent {
		attempt = hidden.IntentOf(v).Attempt
	} else if d := hidden.DecisionOf(v.Value); d.Final {
		attempt = d.Attempt
	}
	if member := rc.configuration.MemberOf(attempt.Life); member >= 0 && (member == rc.self || rc.isPeerAvailable(member) && rc.impairmentOf(member) < rc.impairmentOf(rc.self)+health.Margin) {
		return rc.config.ForwardTimeout
	}
	return rc.config.HeartbeatInterval
}

// recover makes one attempt to resolve the intent v, or to finish the decision v.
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
	e.decide(&hidden.Decision{Attempt: intent.Attempt}, &hidden.Step{}, known, func(d *hidden.Decision, r callResult) {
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
