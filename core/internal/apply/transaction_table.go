package apply

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// A log keeps the intents and open decisions of a slot in one store.TransactionTable.

// changedTable is a table that the command writes.
type changedTable struct {
	slot  shard.Slot
	table *store.TransactionTable
}

// table returns the table of a slot. A caller that modifies it must call markChanged.
func (e *evaluation) table(slot shard.Slot) *store.TransactionTable {
	for _, changed := range e.tables {
		if changed.slot == slot {
			return changed.table
		}
	}
	return new(store.TransactionTableOf(e.lookup(store.TransactionTableKey(slot))))
}

// markChanged makes the command write t, which table has returned for the slot.
func (e *evaluation) markChanged(slot shard.Slot, t *store.TransactionTable) {
	changed := changedTable{slot: slot, table: t}
	if !slices.Contains(e.tables, changed) {
		e.tables = append(e.tables, changed)
	}
}

// changeTable returns the table of a slot, and makes the command write it.
func (e *evaluation) changeTable(slot shard.Slot) *store.TransactionTable {
	t := e.table(slot)
	e.markChanged(slot, t)
	return t
}

func (e *evaluation) writeTables() {
	for _, changed := range e.tables {
		e.write(store.Version{Key: store.TransactionTableKey(changed.slot), Value: changed.table.Encode()})
	}
}

// isAborted reports whether an attempt whose decision belongs to the request's slot can no longer commit.
func (e *evaluation) isAborted(a *hidden.Attempt) bool {
	return a.Time <= e.table(e.request.Slot).Floor
}

// abort makes sure that such an attempt never commits.
func (e *evaluation) abort(a *hidden.Attempt) {
	t := e.changeTable(e.request.Slot)
	t.Floor = max(t.Floor, a.Time)
}

// Lookup returns the version of a key, or nil.
type Lookup func(key string) *store.Version

// FindDecision returns the decision with the given key, and the version that holds it. Both are zero if there is none.
func FindDecision(key string, lookup Lookup) (hidden.Decision, *store.Version) {
	if store.SystemKeyKind(key) != store.KindDecision {
		return hidden.Decision{}, nil
	}
	table := store.TransactionTableOf(lookup(store.TransactionTableKey(shard.SlotOf(key))))
	v := table.Find(key)
	if v == nil {
		v = findOutsideTable(key, lookup)
	}
	if v == nil {
		return hidden.Decision{}, nil
	}
	return hidden.DecisionOf(v.Value), v
}

// findOutsideTable returns a version with the decision of a transaction that has finished, or that needs no log.
func findOutsideTable(key string, lookup Lookup) *store.Version {
	call := hidden.StreamCallOfDecision(key)
	if !call.Exists() {
		outcome := lookup(hidden.KeyOfKind(store.KindOutcome, key))
		if hasValue(outcome) {
			return outcome
		}
		return lookup(key)
	}
	latest, v := findStreamRecord(call, shard.SlotOf(key), lookup)
	if !latest.IsTransaction || latest.Number != call.Number {
		return nil
	}
	decision := *v
	decision.Value = latest.Result
	return &decision
}

func (e *evaluation) findDecision(key string) (hidden.Decision, *store.Version) {
	return FindDecision(key, e.lookup)
}

func (e *evaluation) hasVerdict(key string) bool {
	d, _ := e.findDecision(key)
	return d.Verdict != hidden.Undecided
}
