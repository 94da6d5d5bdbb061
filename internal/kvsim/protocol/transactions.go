package protocol

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// transactions checks the atomic commit of the transactions of one cluster (SPEC §24), from the committed entries of
// all its logs: an attempt writes either all of its keys or none.
type transactions struct {
	// hasGap is set once a log has lost entries, or has committed some that no record shows. The checks then end.
	hasGap        bool
	configuration *view.Configuration // the newest

	intents   map[string][]store.Version // the open ones, by the key of their table
	floors    map[string]hlc.Time        // likewise
	latest    map[string]*store.Version  // by client's key: the last logged version
	attempts  map[uint64]*attempt        // by nonce: those with a committed intent or verdict
	hasCommit map[string]bool            // by the key of the decision
	// dots has the dots of all intents that a node has written, committed or not, by the key of their decision.
	dots       map[string][]causal.Dot
	hasIntents map[uint64]bool // likewise, by nonce
}

// attempt holds the committed facts about an attempt of a transaction.
type attempt struct {
	open     []store.Version  // its intents
	released string           // a key whose intent was removed before any commit
	commit   *hidden.Decision // nil unless it has committed
	failed   bool             // it has the verdict that a change failed
}

func (t *transactions) attemptWith(nonce uint64) *attempt {
	if t.attempts[nonce] == nil {
		setEntry(&t.attempts, nonce, new(attempt))
	}
	return t.attempts[nonce]
}

// isFenced reports whether the floor of its home slot has reached an attempt.
func (t *transactions) isFenced(a *hidden.Attempt) bool {
	floor := t.floors[store.TransactionTableKey(shard.SlotOf(a.Decision))]
	return floor != 0 && a.Time <= floor
}

// apply checks a committed entry, which is nil if it is unknown.
func (t *transactions) apply(e *wire.LogEntry) error {
	if t.hasGap = t.hasGap || e == nil; t.hasGap {
		return nil
	}
	for i := range e.Versions { // a command may list a decision after the tables of the intents that it resolves
		if err := t.recordDecisions(&e.Versions[i]); err != nil {
			return err
		}
	}
	for i := range e.Versions {
		if err := t.checkWrite(&e.Versions[i], e); err != nil {
			return err
		}
	}
	for i := range e.Versions {
		v := &e.Versions[i]
		if d := decisionIn(v); store.SystemKeyKind(v.Key) != store.KindDecision && d.Verdict == hidden.Committed && len(t.attemptWith(d.Attempt.Nonce).open) > 0 {
			return fmt.Errorf("the commit of attempt %x of a transaction may expire, although it still has intents", d.Attempt.Nonce)
		}
	}
	return nil
}

// decisionIn returns the decision that v holds, or zero.
func decisionIn(v *store.Version) hidden.Decision {
	switch store.SystemKeyKind(v.Key) {
	case store.KindDecision, store.KindOutcome:
		return hidden.DecisionOf(v.Value)
	case store.KindStream:
		if record := hidden.StreamRecordOf(v); record.IsTransaction {
			return hidden.DecisionOf(record.Result)
		}
	}
	return hidden.Decision{}
}

// recordDecisions records the verdicts and the floor that a version holds.
func (t *transactions) recordDecisions(v *store.Version) error {
	switch store.SystemKeyKind(v.Key) {
	case store.KindTable:
		table := store.TransactionTableOf(v)
		for i := range table.Open {
			if err := t.recordDecisions(&table.Open[i]); err != nil {
				return err
			}
		}
		if table.Floor < t.floors[v.Key] {
			return fmt.Errorf("the floor of a slot goes back from %s to %s", t.floors[v.Key], table.Floor)
		}
		setEntry(&t.floors, v.Key, table.Floor)
	default:
		switch d := decisionIn(v); d.Verdict {
		case hidden.Committed:
			return t.recordCommit(&d)
		case hidden.Failed:
			t.attemptWith(d.Attempt.Nonce).failed = true
		default:
		}
	}
	return nil
}

// recordCommit checks the commit of an attempt against its intents.
func (t *transactions) recordCommit(d *hidden.Decision) error {
	nonce := d.Attempt.Nonce
	a := t.attemptWith(nonce)
	switch {
	case a.commit != nil:
		return nil
	case a.released != "":
		return fmt.Errorf("attempt %x of a transaction commits, although its intent on %q has been removed", nonce, a.released)
	case len(a.open) > 0 && t.isFenced(&d.Attempt):
		return fmt.Errorf("attempt %x of a transaction commits, although the floor of its slot has aborted it", nonce)
	}
	for _, key := range d.Keys {
		if d.Attempt.Arbiter == hidden.ByLog && !slices.ContainsFunc(a.open, func(v store.Version) bool { return v.Key == hidden.IntentKey(key, nonce) }) {
			return fmt.Errorf("attempt %x of a transaction commits without an intent on %q", nonce, key)
		}
	}
	for i := range a.open {
		if intent := &a.open[i]; !t.covers(&d.Context, intent.Dot) || d.Context.Clock < intent.Clock() {
			key, _ := hidden.KeyOf(intent.Key)
			return fmt.Errorf("the commit of attempt %x of a transaction does not depend on its intent on %q", nonce, key)
		}
	}
	a.commit = d
	setEntry(&t.hasCommit, d.Attempt.Decision, true)
	return nil
}

// covers reports whether a context depends on a write. A context omits the replica ids that its epoch has retired.
func (t *transactions) covers(context *causal.Context, dot causal.Dot) bool {
	return hidden.Within(t.configuration, context, dot)
}

// checkWrite checks a version against the intents that are open before it. e is its entry.
func (t *transactions) checkWrite(v *store.Version, e *wire.LogEntry) error {
	if store.SystemKeyKind(v.Key) == store.KindTable {
		return t.replaceTable(v, e)
	}
	for _, open := range t.intents[store.TransactionTableKey(shard.SlotOf(v.Key))] {
		intent := hidden.IntentOf(&open)
		isForeign := intent.Next.Key == v.Key && intent.Nonce != v.Metadata().Joint
		if isForeign && (intent.Writes || !t.renewsLease(v)) {
			return fmt.Errorf("a command writes %q, which a transaction has locked", v.Key)
		}
	}
	if !shard.IsSystemKey(v.Key) {
		setEntry(&t.latest, v.Key, v)
	}
	return nil
}

// renewsLease reports whether v keeps the value of a lease, and does not shorten it. The logs have no earlier version of
// a lease that was restored from a backup.
func (t *transactions) renewsLease(v *store.Version) bool {
	if !wire.IsLeaseValue(v.Value) || v.TTL == 0 {
		return false
	}
	before := t.latest[v.Key]
	if before == nil {
		acquired := wire.Change{Lease: uint64(v.Clock()) / 64} // the fencing token of an acquisition (SPEC §25)
		return !acquired.ConditionsHold(true, v.Value)
	}
	hasExpired := before.Expires() <= v.Context.Unpack().ReachedTime()
	return !hasExpired && bytes.Equal(before.Value, v.Value) && before.Expires() <= v.Expires()
}

// replaceTable checks the intents that a new version of a table adds and removes. e is its entry.
func (t *transactions) replaceTable(table *store.Version, e *wire.LogEntry) error {
	before := t.intents[table.Key]
	open := slices.DeleteFunc(store.TransactionTableOf(table).Open, func(v store.Version) bool { return store.SystemKeyKind(v.Key) != store.KindIntent })
	for i := range open {
		key, _ := hidden.KeyOf(open[i].Key)
		conflicts := func(v store.Version) bool {
			other, _ := hidden.KeyOf(v.Key)
			return v.Key == open[i].Key || other == key && (hidden.IntentOf(&v).Writes || hidden.IntentOf(&open[i]).Writes)
		}
		if slices.ContainsFunc(open[:i], conflicts) {
			return fmt.Errorf("two attempts of transactions hold intents on %q", key)
		}
		if !slices.ContainsFunc(before, func(v store.Version) bool { return v.Key == open[i].Key }) {
			a := t.attemptWith(hidden.IntentOf(&open[i]).Nonce)
			a.open = append(a.open, open[i])
		}
	}
	for i := range before {
		if !slices.ContainsFunc(open, func(v store.Version) bool { return v.Key == before[i].Key }) {
			if err := t.removeIntent(&before[i], e); err != nil {
				return err
			}
		}
	}
	setEntry(&t.intents, table.Key, open)
	return nil
}

// removeIntent checks that the entry e, which removes an intent, writes its key as the decision requires.
func (t *transactions) removeIntent(old *store.Version, e *wire.LogEntry) error {
	key, _ := hidden.KeyOf(old.Key)
	intent := hidden.IntentOf(old)
	a := t.attemptWith(intent.Nonce)
	a.open = slices.DeleteFunc(a.open, func(v store.Version) bool { return v.Key == old.Key })
	i := slices.IndexFunc(e.Versions, func(v store.Version) bool { return v.Key == key && v.Metadata().Joint == intent.Nonce })
	switch {
	case i >= 0 && a.commit == nil:
		return fmt.Errorf("attempt %x of a transaction writes %q, but has not committed", intent.Nonce, key)
	case a.commit == nil:
		a.released = key
		return nil
	case i < 0 && intent.Writes:
		return fmt.Errorf("attempt %x of a transaction has committed, but its intent on %q is removed without a write", intent.Nonce, key)
	case i < 0:
		return nil
	}
	written, commit := &e.Versions[i], &a.commit.Context
	context := written.Context.Unpack()
	switch {
	case !intent.Writes || written.Deleted != intent.Next.Deleted || !bytes.Equal(written.Value, intent.Next.Value):
		return fmt.Errorf("attempt %x of a transaction writes a value of %q that is not in its intent", intent.Nonce, key)
	case context.Clock != commit.Clock:
		return fmt.Errorf("attempt %x of a transaction writes %q with the time %s, but its commit has %s", intent.Nonce, key, context.Clock, commit.Clock)
	case slices.ContainsFunc(commit.Vector, func(dot causal.Dot) bool { return !t.covers(&context, dot) }):
		return fmt.Errorf("attempt %x of a transaction writes %q without the dependencies of its commit", intent.Nonce, key)
	}
	return nil
}

// recordIntents records the dots of the intents in a version that a node has written.
func (t *transactions) recordIntents(v *store.Version) {
	switch store.SystemKeyKind(v.Key) {
	case store.KindTable:
		for _, added := range addedTo(v) {
			t.recordIntents(&added)
		}
	case store.KindIntent:
		if !v.Deleted {
			intent := hidden.IntentOf(v)
			setEntry(&t.dots, intent.Decision, append(t.dots[intent.Decision], v.Dot))
			setEntry(&t.hasIntents, intent.Nonce, true)
		}
	}
}

// checkRequest checks a request that began at the node origin against the decisions. step is nil if it has none.
func (t *transactions) checkRequest(origin view.IncarnationID, f *wire.Forward, step *hidden.Step) error {
	// Only a reader that depends on an intent needs its decision. A lagging replica must wait for those dependencies.
	if dots := t.dots[f.Key]; f.Op == wire.OpGet && dots != nil && !slices.ContainsFunc(dots, func(dot causal.Dot) bool { return t.covers(&f.Context, dot) }) {
		return fmt.Errorf("%s reads the decision of a transaction with a context that covers none of its intents", origin)
	}
	if t.hasGap || step == nil || step.Kind != hidden.Resolve {
		return nil
	}
	nonce := step.Attempt.Nonce
	switch a := t.attemptWith(nonce); {
	case step.At != 0 && (a.commit == nil || a.commit.Context.Clock != step.At) && len(a.open) > 0:
		return fmt.Errorf("%s resolves attempt %x of a transaction with the time %s, at which it has not committed", origin, nonce, step.At)
	case step.At == 0 && origin != step.Attempt.Life && a.commit == nil && !a.failed && !t.isFenced(&step.Attempt):
		return fmt.Errorf("%s releases attempt %x of another node's transaction, which can still commit", origin, nonce)
	}
	return nil
}
