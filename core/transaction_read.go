package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A reader whose context covers an intent may have seen another key of its write. Then it has seen the commit, too. So a plain
// read of the decision, with the reader's context, tells whether the intent counts. That needs no quorum, and waits for no
// writer. The owner of the key makes this read for one key; package page makes it for many.

// hold is what a call knows of the intents on its key.
type hold struct {
	waits   bool     // for an intent or a decision to change
	asks    bool     // a decision is being read for it
	ignores []uint64 // attempts that its context has not seen commit
}

// isHeld has a call wait for the decisions on the intents that it follows, and tells whether there are any.
func (m *Machine) isHeld(c *call) bool {
	if m.store.VersionKindsSeen()&store.TraceIntents == 0 {
		return false
	}
	intent, held := m.holdsUp(c)
	switch {
	case !held:
		return false
	case c.noWait && !c.op.Writes():
		m.respond(c, callResult{status: wire.StatusUncovered})
		return true
	case c.hold == nil:
		c.hold = new(hold)
	}
	h, context := c.hold, c.context.Clone()
	m.probe(ProbeIntentMet)
	m.postponeCall(c, m.config.RetryInterval)
	if h.waits = true; intent != nil && !h.asks {
		h.asks = true
		m.tasks.enqueue(func() { m.lookUp(intent, context, h) })
	}
	return true
}

// holdsUp tells whether a call has to wait, and for which intent; nil: for a decision that it reads.
func (m *Machine) holdsUp(c *call) (*hidden.Intent, bool) {
	switch {
	case c.op == wire.OpList:
		q, _ := wire.ReadListing(c.value)
		return nil, q.Decisions && slices.ContainsFunc(q.Keys, func(key string) bool { return m.isInDoubt(key, &c.context) })
	case shard.IsSystemKey(c.key):
		return nil, c.op == wire.OpGet && m.isInDoubt(c.key, &c.context)
	case !c.readsKey():
		return nil, false
	}
	for _, v := range m.intentsOn(c) {
		intent := hidden.IntentOf(v)
		locks := c.condition.Asked && intent.Arbiter == 0
		if intent.Writes && !locks && hidden.Within(m.configuration, &c.context, v.Dot) && (c.hold == nil || !slices.Contains(c.hold.ignores, intent.Nonce)) {
			return &intent, true
		}
	}
	return nil, false
}

// readsKey tells whether a call depends on what its key has. A plain write of a value is later than all that its client has seen.
func (c *call) readsKey() bool {
	switch {
	case c.condition.Asked:
		return true
	case c.step != nil:
		return c.step.Kind == hidden.Apply && c.step.Change.Action != wire.Put
	default:
		return c.op != wire.OpPut
	}
}

// isInDoubt tells whether this node cannot say yet what a decision means for a reader. One that has expired says nothing any more:
// a replica that still has an intent of it has to catch up.
func (m *Machine) isInDoubt(key string, seen *causal.Context) bool {
	d, v, _ := m.decisionAt(key)
	return v != nil && !d.Final && (d.Verdict != hidden.Committed || hidden.Includes(m.configuration, seen, &d.Context))
}

// lookUp reads the decision on an intent for a reader, and writes the key if the reader has seen the commit.
func (m *Machine) lookUp(intent *hidden.Intent, seen causal.Context, h *hold) {
	e := &internalTask{taskRunner: &m.tasks}
	e.sendRequest(internalRequest{key: intent.Decision, context: seen}, func(r callResult) {
		d := hidden.DecisionOf(r.value)
		switch {
		case !r.status.Succeeded() || e.abandoned, r.status == wire.StatusNotFound && r.dot.Seq != 0: // or it has just expired
			h.asks = false // the call tries again by itself
		case d.Final && d.Commits(&intent.Attempt) && hidden.Includes(m.configuration, &seen, &d.Context):
			m.probe(ProbeIntentHelped)
			step := &hidden.Step{Kind: hidden.Settle, Attempt: intent.Attempt, At: d.Context.Clock, Here: true}
			e.sendRequest(internalRequest{key: intent.Next.Key, step: step, context: d.Context}, func(r callResult) {
				h.asks, m.intentWaitProgressed = false, m.intentWaitProgressed || r.status.Succeeded()
			})
		default:
			h.asks, h.ignores, m.intentWaitProgressed = false, append(h.ignores, intent.Nonce), true
		}
	})
}

// releaseHeld goes on with the calls that have waited for an intent or a decision, and tells whether any of these has changed.
func (m *Machine) releaseHeld() bool {
	if m.configuration == nil || m.seenIntentChanges == m.store.TransactionChangeCount() && !m.intentWaitProgressed {
		return false
	}
	m.seenIntentChanges, m.intentWaitProgressed = m.store.TransactionChangeCount(), false
	for _, c := range m.waiting.ahead.all() {
		if !c.isWaiting() || c.hold == nil || !c.hold.waits {
			continue
		}
		if intent, held := m.holdsUp(c); !held || intent != nil && !c.hold.asks && !m.readOnly {
			m.routeCall(c)
		}
	}
	for _, c := range m.waiting.deciding.all() {
		if c.isWaiting() && c.locked && !c.decided && c.contest == nil && m.servesSlot(c.slot) && m.lease.mayDecide(c) {
			m.serveWhenDependenciesMet(c)
		}
	}
	return true
}

// appendPending appends to a part the intents on the keys that a question is about. Whoever reads the part has met what these keys have.
func (l *keyLister) appendPending(part []byte, asks func(key string) bool, met *causal.Context) ([]byte, bool) {
	some := false
	for _, v := range l.store.OpenTransactions(&l.servedShard.Slots) {
		if key, ok := hidden.KeyOf(v.Key); ok && asks(key) && hidden.IntentOf(v).Writes {
			p := hidden.Pending{Intent: *v}
			if p.Current, _ = l.store.Lookup(key); p.Current != nil {
				p.Current.Context.MergeInto(met)
			}
			part, some = wire.AppendIntent(part, p.Encode()), true
		}
	}
	return part, some
}

// decisions responds with those of the requested decisions that are commits, without extending the reader's token. The
// response's clock is the latest time of an intent whose decision may have expired and been collected.
func (l *keyLister) decisions(c *call, q *wire.Listing) {
	var part []byte
	after := Position(0)
	for _, key := range q.Keys {
		if d, _, position := l.decisionAt(key); d.Final && d.Verdict == hidden.Committed {
			commit := hidden.Decision{Verdict: d.Verdict, Attempt: d.Attempt, Context: d.Context}
			part, after = wire.AppendEntry(part, key, hidden.AppendDecision(nil, &commit), 0), max(after, position)
		}
	}
	forgotten := hlc.At(max(0, l.collector.watermark.Clock.Millis()+1-l.config.RepeatWindow.Milliseconds()))
	l.respondWithListingPart(c, callResult{value: wire.AppendPartEnd(part, "", true), after: after, clock: forgotten}, causal.Context{Vector: l.spare[:0]}, 0)
}
