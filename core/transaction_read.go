package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// isHeld makes a call wait for the decisions of the intents that it depends on, and reports whether there are any.
func (rt *callRouter) isHeld(c *call) bool {
	if rt.store.VersionKindsSeen()&store.TraceIntents == 0 {
		return false
	}
	intent, held := rt.holdsUp(c)
	switch {
	case !held:
		return false
	case c.isProxiedRead():
		rt.responder.respond(c, callResult{status: wire.StatusUncovered})
		return true
	case c.hold == nil:
		c.hold = new(hold)
	}
	h, context := c.hold, c.context.Clone()
	rt.probe(ProbeIntentMet)
	rt.postponeCall(c, rt.config.RetryInterval)
	if h.waits = true; intent != nil && !h.asks {
		h.asks = true
		rt.tasks.enqueue(func() { rt.lookUp(intent, context, h) })
	}
	return true
}

// lookUp reads the decision of the intent v for a reader with the context seen, and records the result in h.
func (rt *callRouter) lookUp(v *store.Version, seen causal.Context, h *hold) {
	e, intent := &internalTask{taskRunner: rt.tasks}, hidden.IntentOf(v)
	e.sendRequest(internalRequest{key: intent.Decision, context: seen}, func(r callResult) {
		d := hidden.DecisionOf(r.value)
		switch h.asks = false; {
		case !r.status.Succeeded() || e.abandoned, r.status == wire.StatusNotFound && r.dot.Seq != 0: // or it has just expired
			return // the call tries again by itself
		case d.Final && d.Commits(&intent.Attempt) && hidden.Includes(rt.configuration, &seen, &d.Context):
			rt.probe(ProbeIntentHelped)
			intent.Next.Dot, intent.Next.Context = v.Dot, causal.Pack(d.Context)
			h.committed = append(h.committed, intent.Next)
		case r.status == wire.StatusNotFound && intent.Arbiter == hidden.ByLog && v.Clock() <= r.clock:
			h.needs = r.context
		}
		h.known, rt.intentWaitProgressed = append(h.known, intent.Nonce), true
	})
}

// releaseHeld continues the calls that were waiting for an intent or a decision, and reports whether any of these has
// changed.
func (rt *callRouter) releaseHeld() bool {
	if rt.configuration == nil || rt.seenIntentChanges == rt.store.TransactionChangeCount() && !rt.intentWaitProgressed {
		return false
	}
	rt.seenIntentChanges, rt.intentWaitProgressed = rt.store.TransactionChangeCount(), false
	rt.commands.unblock()
	for _, c := range rt.waiting.ahead.all() {
		if !c.isWaiting() || c.hold == nil || !c.hold.waits {
			continue
		}
		if intent, held := rt.holdsUp(c); (!held || intent != nil && !c.hold.asks) && rt.admitResumedCall(c) {
			rt.routeCall(c)
		}
	}
	return true
}
