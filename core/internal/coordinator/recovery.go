package coordinator

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
)

// NewRecovery returns a task that makes one attempt to resolve the intent v, or to finish the decision v. It proposes
// to abort the attempt, and gets either that abort or the existing verdict.
func NewRecovery(config *Config, v *store.Version) *Task {
	t := &Task{config: config}
	t.begin = func() { t.recover(v) }
	return t
}

func (t *Task) recover(v *store.Version) {
	done := func(r Result) { t.respond(Result{Status: r.Status}) }
	context, isIntent := v.Context.Unpack(), store.SystemKeyKind(v.Key) == store.KindIntent
	intent, known := hidden.Intent{}, context
	if isIntent {
		intent, known = hidden.IntentOf(v), causal.Context{Epoch: context.Epoch, Clock: context.Clock}
	} else {
		intent.Attempt = hidden.Attempt{Decision: v.Key, Arbiter: hidden.DecisionOf(v.Value).Attempt.Arbiter}
	}
	t.decide(&hidden.Decision{Attempt: intent.Attempt}, &hidden.Step{}, known, func(d *hidden.Decision, r Result) {
		switch {
		case d == nil:
			done(r)
		case isIntent && d.Commits(&intent.Attempt):
			context = r.Context.Unpack()
			if intent.Arbiter == hidden.ByLog {
				context = d.Context
			}
			t.resolve([]string{intent.Next.Key}, intent.Attempt, d.Context.Clock, context, CopiesOne, done)
		case isIntent:
			r.Context.MergeInto(&context) // the decision may be a commit that has expired
			t.resolve([]string{intent.Next.Key}, intent.Attempt, 0, context, CopiesOne, done)
		case d.Verdict == hidden.Committed && len(d.Keys) > 0:
			t.finishCommit(d, d.Keys, r.Context.Unpack(), CopiesOne, func(bool) { done(r) })
		default:
			done(r)
		}
	})
}
