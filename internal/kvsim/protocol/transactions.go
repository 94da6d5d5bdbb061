package protocol

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// transactions checks the atomic commit of the transactions of one cluster (SPEC §24), from the committed entries of
// all its logs: an attempt writes either all of its keys or none.
type transactions struct {
	// hasGap is set once a log has lost entries, or has committed some that no record shows. The checks then end.
	hasGap    bool
	intents   map[string][]store.Version // the open ones, by the key of their table
	committed map[uint64]bool            // by the nonce of the attempt
	released  map[uint64]string          // likewise: a key whose intent was removed before any commit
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
		if v := &e.Versions[i]; store.SystemKeyKind(v.Key) == store.KindTable {
			if err := t.replaceTable(v, e); err != nil {
				return err
			}
		}
	}
	return nil
}

// recordDecisions records the commits that a version holds.
func (t *transactions) recordDecisions(v *store.Version) error {
	switch store.SystemKeyKind(v.Key) {
	case store.KindTable:
		for _, open := range store.TransactionTableOf(v).Open {
			if err := t.recordDecisions(&open); err != nil {
				return err
			}
		}
	case store.KindDecision, store.KindOutcome:
		d := hidden.DecisionOf(v.Value)
		if d.Verdict != hidden.Committed {
			break
		}
		if key, ok := t.released[d.Attempt.Nonce]; ok {
			return fmt.Errorf("attempt %x of a transaction commits, although its intent on %q has been removed", d.Attempt.Nonce, key)
		}
		setEntry(&t.committed, d.Attempt.Nonce, true)
	}
	return nil
}

// replaceTable checks the intents that a new version of a table adds and removes. e is its entry.
func (t *transactions) replaceTable(table *store.Version, e *wire.LogEntry) error {
	open := slices.DeleteFunc(store.TransactionTableOf(table).Open, func(v store.Version) bool { return store.SystemKeyKind(v.Key) != store.KindIntent })
	for i := range open {
		key, _ := hidden.KeyOf(open[i].Key)
		if slices.ContainsFunc(open[:i], func(v store.Version) bool { other, _ := hidden.KeyOf(v.Key); return other == key }) {
			return fmt.Errorf("two attempts of transactions hold intents on %q", key)
		}
	}
	for _, old := range t.intents[table.Key] {
		if slices.ContainsFunc(open, func(v store.Version) bool { return v.Key == old.Key }) {
			continue
		}
		key, _ := hidden.KeyOf(old.Key)
		intent := hidden.IntentOf(&old)
		isWritten := slices.ContainsFunc(e.Versions, func(v store.Version) bool { return v.Key == key && v.Metadata().Joint == intent.Nonce })
		switch isCommitted := t.committed[intent.Nonce]; {
		case isWritten && !isCommitted:
			return fmt.Errorf("attempt %x of a transaction writes %q, but has not committed", intent.Nonce, key)
		case isCommitted && intent.Writes && !isWritten:
			return fmt.Errorf("attempt %x of a transaction has committed, but its intent on %q is removed without a write", intent.Nonce, key)
		case !isCommitted:
			setEntry(&t.released, intent.Nonce, key)
		}
	}
	setEntry(&t.intents, table.Key, open)
	return nil
}
