package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A reader whose context covers an intent may have seen another key of the same transaction, and then has seen the
// commit too. So a plain read of the decision, with the reader's context, shows whether the intent counts. That needs
// no quorum, and waits for no writer. The owner of a key makes this read for one key, and package page for many (§24).

// hold is a call's record of the intents on its keys.
type hold struct {
	waits bool          // the call is waiting for an intent or a decision to change
	asks  bool          // a decision is being read for it
	since time.Duration // when it first met an intent

	known     []uint64        // the attempts whose decisions it has read
	committed []store.Version // the writes of those whose commit its context includes
	needs     causal.Packed   // further dependencies: the resolution of intents whose decision is gone
}

// addCommitted returns the version that key has for the call, given its version v in the store. h and v may be nil.
func (h *hold) addCommitted(key string, v *store.Version) *store.Version {
	if h != nil {
		for i := range h.committed {
			if h.committed[i].Key == key {
				v = mergeOptional(v, &h.committed[i])
			}
		}
	}
	return v
}

// isHeld makes a call wait for the decisions of the intents that it depends on, and reports whether there are any.
func (m *Machine) isHeld(c *call) bool {
	if m.store.VersionKindsSeen()&store.TraceIntents == 0 {
		return false
	}
	intent, held := m.holdsUp(c)
	switch {
	case !held:
		return false
	case c.isProxiedRead():
		m.respond(c, callResult{status: wire.StatusUncovered})
		return true
	case c.hold == nil:
		c.hold = &hold{since: m.mono}
	}
	h, context, wait := c.hold, c.context.Clone(), m.config.RetryInterval
	if c.overwritesBlindly() {
		if wait = h.since + m.config.HeartbeatInterval/2 - m.mono; wait <= 0 {
			h.assumeKeyExists(intent)
			return m.isHeld(c)
		}
	}
	m.probe(ProbeIntentMet)
	m.postponeCall(c, wait)
	if h.waits = true; intent != nil && !h.asks {
		h.asks = true
		m.tasks.enqueue(func() { m.lookUp(intent, context, h) })
	}
	return true
}

// overwritesBlindly reports whether c is a plain write that depends on its key only for the status of the response. It
// must stay available, so it waits only briefly for a decision.
func (c *call) overwritesBlindly() bool {
	return !c.condition.Asked && (c.op == wire.OpPut || c.step != nil && (c.step.Kind == hidden.Prepare || c.step.Change.Action == wire.Put))
}

// assumeKeyExists makes the call treat the value in an intent as written, since the decision cannot be read.
func (h *hold) assumeKeyExists(v *store.Version) {
	intent := hidden.IntentOf(v)
	if h.known = append(h.known, intent.Nonce); !intent.Next.Deleted {
		h.committed = append(h.committed, store.Version{Key: intent.Next.Key, Dot: v.Dot, Context: v.Context, Value: intent.Next.Value})
	}
}

// holdsUp reports whether a call has to wait, and returns the intent that it waits for. That is nil if the call reads a
// decision that is in doubt.
func (m *Machine) holdsUp(c *call) (*store.Version, bool) {
	switch {
	case c.op == wire.OpList:
		q, _ := wire.ReadListing(c.value)
		return nil, q.Decisions && slices.ContainsFunc(q.Keys, func(key string) bool { return m.isInDoubt(key, &c.context) })
	case c.step != nil && c.step.Kind == hidden.Read:
		for _, key := range c.step.Keys {
			if v := m.findUndecidedIntent(c, key); v != nil {
				return v, true
			}
		}
		return nil, false
	case shard.IsSystemKey(c.key):
		return nil, c.op == wire.OpGet && m.isInDoubt(c.key, &c.context)
	case c.step == nil || c.step.Kind == hidden.Apply || c.step.Kind == hidden.Prepare:
		v := m.findUndecidedIntent(c, c.key)
		return v, v != nil
	}
	for i := range c.step.Changes {
		if v := m.findUndecidedIntent(c, c.step.Changes[i].Key); v != nil {
			return v, true
		}
	}
	return nil, false
}

// findUndecidedIntent returns an intent on key that c depends on and whose decision it has not read, or nil. A command
// waits for a lock instead.
func (m *Machine) findUndecidedIntent(c *call, key string) *store.Version {
	for _, v := range m.store.OpenTransactionsInSlot(shard.SlotOf(key)) {
		if of, ok := hidden.KeyOf(v.Key); !ok || of != key || !hidden.Within(m.configuration, &c.context, v.Dot) {
			continue
		}
		intent := hidden.IntentOf(v)
		if intent.Writes && !(c.condition.Asked && intent.NeedsQuorum()) && (c.hold == nil || !slices.Contains(c.hold.known, intent.Nonce)) {
			return v
		}
	}
	return nil
}

// isInDoubt reports whether this node cannot yet determine the outcome of a decision for a reader. This applies to a
// decision that release 0.4.0 left unconfirmed, and to one that has expired: a replica that still has its intent must
// catch up.
func (m *Machine) isInDoubt(key string, seen *causal.Context) bool {
	d, v, _ := m.decisionAt(key)
	if v != nil && !d.Final && !v.Deleted && d.Verdict == hidden.Undecided {
		return !m.isKnownToAllOwners(v) // an abort that all owners have can no longer be replaced by a commit
	}
	return v != nil && !d.Final && (d.Verdict != hidden.Committed || hidden.Includes(m.configuration, seen, &d.Context))
}

// finishedIn returns the dependencies that a reader needs so that it sees no intent of a commit whose decision has
// been removed from the slot of key.
func (rs *replicaState) finishedIn(key string) causal.Context {
	v, _ := rs.store.Lookup(store.TransactionTableKey(shard.SlotOf(key)))
	return store.TransactionTableOf(v).Finished
}

// readDecision responds to the read of a decision's key.
func (m *Machine) readDecision(c *call) {
	_, v, after := m.decisionAt(c.key)
	if v == nil {
		finished := m.finishedIn(c.key)
		m.respond(c, callResult{status: wire.StatusNotFound, context: causal.Pack(finished), joined: true, clock: finished.Clock, after: after})
		return
	}
	m.respond(c, resultForVersion(wire.StatusFound, v, after))
}

// lookUp reads the decision of the intent v for a reader with the context seen, and records the result in h.
func (m *Machine) lookUp(v *store.Version, seen causal.Context, h *hold) {
	e, intent := &internalTask{taskRunner: &m.tasks}, hidden.IntentOf(v)
	e.sendRequest(internalRequest{key: intent.Decision, context: seen}, func(r callResult) {
		d := hidden.DecisionOf(r.value)
		switch h.asks = false; {
		case !r.status.Succeeded() || e.abandoned, r.status == wire.StatusNotFound && r.dot.Seq != 0: // or it has just expired
			return // the call tries again by itself
		case d.Final && d.Commits(&intent.Attempt) && hidden.Includes(m.configuration, &seen, &d.Context):
			m.probe(ProbeIntentHelped)
			intent.Next.Dot, intent.Next.Context = v.Dot, causal.Pack(d.Context)
			h.committed = append(h.committed, intent.Next)
		case r.status == wire.StatusNotFound && intent.Arbiter == hidden.ByLog && v.Clock() <= r.clock:
			h.needs = r.context
		}
		h.known, m.intentWaitProgressed = append(h.known, intent.Nonce), true
	})
}

// releaseHeld continues the calls that were waiting for an intent or a decision, and reports whether any of these has
// changed.
func (m *Machine) releaseHeld() bool {
	if m.configuration == nil || m.seenIntentChanges == m.store.TransactionChangeCount() && !m.intentWaitProgressed {
		return false
	}
	m.seenIntentChanges, m.intentWaitProgressed = m.store.TransactionChangeCount(), false
	m.commands.unblock()
	for _, c := range m.waiting.ahead.all() {
		if !c.isWaiting() || c.hold == nil || !c.hold.waits {
			continue
		}
		if intent, held := m.holdsUp(c); (!held || intent != nil && !c.hold.asks) && m.admitResumedCall(c) {
			m.routeCall(c)
		}
	}
	return true
}

// appendPending appends to a part the intents on the keys that a query selects. It adds the current versions of these
// keys to met.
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

// decisions responds with the commits among the requested decisions. It extends the reader's token only if a decision
// may be gone, so that the reader then fetches the resolved keys. The response's clock is the latest time of an intent
// whose decision was made without a log, and may have expired and been collected.
func (l *keyLister) decisions(c *call, q *wire.Listing) {
	var part []byte
	after, needs := Position(0), causal.Context{Vector: l.spare[:0]}
	for _, key := range q.Keys {
		d, v, position := l.decisionAt(key)
		if after = max(after, position); v == nil {
			needs.Merge(l.finishedIn(key))
		} else if d.Final && d.Verdict == hidden.Committed {
			commit := hidden.Decision{Verdict: d.Verdict, Attempt: d.Attempt, Context: d.Context}
			part = wire.AppendEntry(part, key, hidden.AppendDecision(nil, &commit), 0)
		}
	}
	forgotten := hlc.At(max(0, l.collector.watermark.Clock.Millis()+1-l.recordWindow(true).Milliseconds()))
	l.respondWithListingPart(c, callResult{value: wire.AppendPartEnd(part, "", true), after: after, clock: forgotten}, needs, 0)
}
