package kvsim

import (
	"slices"
	"strconv"
	"testing"

	"github.com/sequitur-kv/sequitur/core/shard"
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

var _ = breaks("transfer.keeps_the_sum", halfTransfer(false, addedAccounts), halfTransfer(true, swappedAccounts))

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

// ofAct falsifies the first act of a kind that falsify takes.
func ofAct(kind txnKind, falsify func(r *run, a *txn) func()) breach {
	return func(r *run, _ *observation) func() {
		for _, a := range r.clientLog.txns {
			if a.plan.Txn.Kind != kind {
				continue
			}
			if undo := falsify(r, a); undo != nil {
				return undo
			}
		}
		return nil
	}
}

// ofSuccess is ofAct for one that has succeeded.
func ofSuccess(kind txnKind, falsify func(r *run, a *txn) func()) breach {
	return ofAct(kind, func(r *run, a *txn) func() {
		if !a.succeeded() {
			return nil
		}
		return falsify(r, a)
	})
}

func isRefused(r *run, a *txn, _ bool) bool { return r.wasRefused(a) }

var _ = breaks("addition.counts_once",
	ofSight(true, counterKeys[2], counting(-1, counterKeys[2], isIn)),
	ofSight(false, counterKeys[1], counting(1, counterKeys[1], isIn)),
	ofSight(false, counterKeys[1], counting(1, counterKeys[1], isRefused)),
	ofSight(true, counterKeys[0], counting(1, counterKeys[0], func(_ *run, a *txn, _ bool) bool { return a.failed() })))

// afterLease falsifies an act that began after a lease was taken.
func afterLease(kind txnKind, falsify func(r *run, a, earlier *txn) func()) breach {
	return ofSuccess(kind, func(r *run, a *txn) func() {
		for _, earlier := range r.clientLog.leases() {
			if r.txnResponseTime(earlier) >= r.txnStartTime(a) {
				continue
			}
			if undo := falsify(r, a, earlier); undo != nil {
				return undo
			}
		}
		return nil
	})
}

var _ = breaks("lease.fences_earlier_holders",
	afterLease(txnRenew, func(_ *run, a, earlier *txn) func() { return replace(&a.lease, earlier.number()-1) }),
	ofSuccess(txnFencedAdd, func(r *run, a *txn) func() {
		before, _ := r.clientLog.txnsIncludedIn(leaseKeys[1], string(a.answers[0].Effects[1].Value))
		if at := slices.IndexFunc(before, func(other *txn) bool { return other != a }); at >= 0 {
			return replace(&before[at].lease, 1<<53)
		}
		return nil
	}))
