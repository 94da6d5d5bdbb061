package store

import (
	"fmt"
	"iter"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// Intents and decisions are decoded when they are stored, and the keys with intents are kept in order. A request
// therefore does not pay for the transactions on other keys.

// openTransactions holds the unfinished transactions of one slot. It is never modified. A nil pointer means none.
type openTransactions struct {
	versions []*Version // the intents and decisions
	keys     []string   // the client's keys that have an intent; sorted
}

// intentPrefixLen is the length of an intent's system key without the client's key. It includes the kind and a nonce.
const intentPrefixLen = shard.SystemKeyPrefixLen + 1 + 8

func isIntentKey(key string) bool {
	return SystemKeyKind(key) == KindIntent && len(key) >= intentPrefixLen
}

// decodeOpen returns the contents of the unresolved system keys.
func (h *systemKeys) decodeOpen() *openTransactions {
	if len(h.unresolved) == 0 {
		return nil
	}
	open := new(openTransactions)
	for _, e := range h.unresolved {
		if SystemKeyKind(e.key()) != KindTable {
			v := e.version()
			v.Key = string(e.key())
			open.versions = append(open.versions, &v)
			continue
		}
		table := TransactionTableOf(new(e.version()))
		open.versions = slices.Grow(open.versions, len(table.Open))
		for i := range table.Open {
			open.versions = append(open.versions, &table.Open[i])
		}
	}
	for _, v := range open.versions {
		if isIntentKey(v.Key) {
			open.keys = append(open.keys, v.Key[intentPrefixLen:])
		}
	}
	slices.Sort(open.keys)
	open.keys = slices.Compact(open.keys)
	return open
}

// orEmpty returns the contents of o, which may be nil.
func (o *openTransactions) orEmpty() openTransactions {
	if o == nil {
		return openTransactions{}
	}
	return *o
}

// hasIntentOn reports whether key has an unresolved intent. The tombstone of such a key must stay, because the intent
// may hold a counter or set from before the deletion.
func (o *openTransactions) hasIntentOn(key string) bool {
	_, found := slices.BinarySearch(o.orEmpty().keys, key)
	return found
}

// setOpenTransactions replaces the unfinished transactions of a table, and updates s.intentKeys.
func (s *Store) setOpenTransactions(st *slotTable, open *openTransactions) {
	for _, key := range st.open.orEmpty().keys {
		if !open.hasIntentOn(key) {
			at, _ := slices.BinarySearch(s.intentKeys, key)
			s.intentKeys = slices.Delete(s.intentKeys, at, at+1)
		}
	}
	for _, key := range open.orEmpty().keys {
		if !st.open.hasIntentOn(key) {
			at, _ := slices.BinarySearch(s.intentKeys, key)
			s.intentKeys = slices.Insert(s.intentKeys, at, key)
		}
	}
	st.open = open
}

// KeysWithIntents yields the keys of r that have an unresolved intent and are not less than from. The order is ascending,
// whatever r.Reverse is. The caller must not modify the store meanwhile.
func (s *Store) KeysWithIntents(r Range, from string) iter.Seq[string] {
	return func(yield func(string) bool) {
		at, found := slices.BinarySearch(s.intentKeys, max(r.Prefix, r.After, from))
		if found && s.intentKeys[at] == r.After {
			at++
		}
		for _, key := range s.intentKeys[at:] {
			if !r.Contains(key) || !yield(key) {
				return
			}
		}
	}
}

// IntentsOn yields the unresolved intents on a client's key.
func (s *Store) IntentsOn(key string) iter.Seq[*Version] {
	return func(yield func(*Version) bool) {
		st := s.tables.at(shard.SlotOf(key))
		if st == nil || !st.open.hasIntentOn(key) {
			return
		}
		for _, v := range st.open.versions {
			isOnKey := isIntentKey(v.Key) && v.Key[intentPrefixLen:] == key
			if isOnKey && !yield(v) {
				return
			}
		}
	}
}

// OpenTransactionsInSlot returns the intents and decisions of the unfinished transactions in a slot.
func (s *Store) OpenTransactionsInSlot(slot shard.Slot) []*Version {
	if st := s.tables.at(slot); st != nil && st.open != nil {
		return slices.Clone(st.open.versions)
	}
	return nil
}

// OpenTransactions returns the intents and decisions of the unfinished transactions in the given slots, or in all slots
// if slots is nil.
func (s *Store) OpenTransactions(slots *shard.Set) (open []*Version) {
	if s.traces&TraceIntents == 0 {
		return nil
	}
	for slot, st := range s.tables.all {
		if st.open != nil && (slots == nil || slots.Has(slot)) {
			open = append(open, st.open.versions...)
		}
	}
	return open
}

// checkOpenTransactions returns an error if the decoded transactions or the keys with intents are out of date.
func (s *Store) checkOpenTransactions() error {
	var keys []string
	isSame := func(a, b *Version) bool { return a.Key == b.Key && a.Dot == b.Dot }
	for slot, st := range s.tables.all {
		got := st.open.orEmpty()
		want := st.system.decodeOpen().orEmpty()
		if !slices.EqualFunc(got.versions, want.versions, isSame) {
			return fmt.Errorf("slot %d: the %d decoded intents and decisions differ from the %d stored ones",
				slot, len(got.versions), len(want.versions))
		}
		keys = append(keys, want.keys...)
	}
	slices.Sort(keys)
	if !slices.Equal(s.intentKeys, keys) {
		return fmt.Errorf("the keys with intents are listed as %q, want %q", s.intentKeys, keys)
	}
	return nil
}
