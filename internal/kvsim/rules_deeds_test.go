package kvsim

import (
	"slices"
	"strconv"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// ofSight falsifies the first value of a key that a whole sight shows, and of which falsify makes another one. The
// sight is that of a client, or that of the settled store.
func ofSight(settled bool, key string, falsify func(r *run, s *txnRead, value string) string) breach {
	return func(r *run, _ *observation) func() {
		for s := range r.wholeSights {
			if value, ok := s.valueOf(key); ok && settled == (s.number < 0) {
				if wrong := falsify(r, s, value); wrong != value {
					return replace(&s.values[slices.Index(txnKeys, key)], wrong)
				}
			}
		}
		return nil
	}
}

// counting counts an act so many times more in a sum: the first one for which something holds.
func counting(more int64, key string, such func(r *run, a *txn, has bool) bool) func(*run, *txnRead, string) string {
	return func(r *run, _ *txnRead, value string) string {
		in, _ := r.clientLog.txnsIncludedIn(key, value)
		for _, t := range r.clientLog.addends[key] {
			if such(r, t.txn, slices.Contains(in, t.txn)) {
				return strconv.FormatInt(parseCounter(value)+more*t.amount, 10)
			}
		}
		return value
	}
}

func isIn(_ *run, a *txn, has bool) bool { return has && a.succeeded() }

// showingAll falsifies only sights that speak of all of some keys.
func showingAll(keys []string, falsify func(*run, *txnRead, string) string) func(*run, *txnRead, string) string {
	return func(r *run, s *txnRead, value string) string {
		if slices.ContainsFunc(keys, func(key string) bool { _, ok := s.valueOf(key); return !ok }) {
			return value
		}
		return falsify(r, s, value)
	}
}

func halfTransfer(settled bool, bank []string) breach {
	return ofSight(settled, bank[0], showingAll(bank, counting(-1, bank[0], isIn)))
}

func nothing(*run, *txnRead, string) string { return "" }

var _ = breaks("transfer.keeps_the_sum", halfTransfer(false, addedAccounts), halfTransfer(true, swappedAccounts))

var _ = breaks("joint.is_seen_whole", halfTransfer(false, mixedAccounts), ofSight(false, groupKeys[1], showingAll(groupKeys, nothing)))

// forgetting takes an act out of a GET, if the answer before it in its session has something to do with the act.
func forgetting(key string, knows func(b *clientLog, before clientLogEntry, a *txn) bool) breach {
	return ofSight(false, key, func(r *run, s *txnRead, value string) string {
		b := &r.clientLog
		at := slices.IndexFunc(b.entries, func(e clientLogEntry) bool { return e.number == s.number })
		return counting(-1, key, func(_ *run, a *txn, has bool) bool {
			return has && slices.ContainsFunc(b.entries[:at], func(e clientLogEntry) bool { return e.session == b.entries[at].session && knows(b, e, a) })
		})(r, s, value)
	})
}

var _ = breaks("session.keeps_its_additions",
	forgetting(counterKeys[1], func(_ *clientLog, before clientLogEntry, a *txn) bool { return before.txn == a && a.succeeded() }),
	forgetting(addedAccounts[0], func(b *clientLog, before clientLogEntry, a *txn) bool { // it has seen the other account
		other := a.Changes[1].Key
		if before.txn != nil || other == addedAccounts[0] || b.reads[before.read].torn {
			return false
		}
		value, _ := b.reads[before.read].valueOf(other)
		in, _ := b.txnsIncludedIn(other, value)
		return slices.Contains(in, a)
	}))

var _ = breaks("transactions.are_causal", ofSight(false, overlappingKeys[0], func(_ *run, s *txnRead, value string) string {
	if other, _ := s.valueOf(overlappingKeys[1]); other != value {
		return value
	}
	return "" // of two keys that one write has made
}))

var _ = breaks("settled.deeds_agree", ofSight(true, setKeys[0], nothing))

// A node begins a write of keys of both shards, behind the back of the world, and nobody answers it.
var _ = wrecks("settled.nothing_is_open", func(_ *testing.T, r *run) {
	write := wire.Write{Alone: true}
	for _, key := range overlappingKeys {
		write.Changes = append(write.Changes, wire.Change{Key: key, Action: wire.Put, Value: []byte("1")})
	}
	requestOf(r, 0, core.Request{ID: 1, Op: wire.OpChange, Value: wire.AppendWrite(nil, &write)})
})

func TestPlainOnlyNamesRules(t *testing.T) {
	for _, name := range plainOnly {
		if !slices.ContainsFunc(rules, func(r *rule) bool { return r.name == name }) {
			t.Errorf("%s is no rule", name)
		}
	}
}

// TestFamiliesSpanShards: keys that are written together do not all have the same owners.
func TestFamiliesSpanShards(t *testing.T) {
	layout := finished(t).oracle.newest.Layout
	for _, family := range append(slices.Clone(banks), groupKeys, overlappingKeys, leaseKeys) {
		first := layout.Owner(shard.SlotOf(family[0]))
		if !slices.ContainsFunc(family, func(key string) bool { return layout.Owner(shard.SlotOf(key)) != first }) {
			t.Errorf("%v are all in shard %s", family, first)
		}
	}
	if !slices.IsSorted(txnKeys) {
		t.Errorf("the keys are not in the order of a page: %v", txnKeys)
	}
}
