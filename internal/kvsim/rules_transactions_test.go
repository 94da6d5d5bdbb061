package kvsim

import (
	"slices"
	"strconv"
	"testing"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// corruptRead returns an injector that changes the value of a key in the first atomic read for which corrupt returns a
// different value. settled selects the state of the settled cluster instead of the clients' reads.
func corruptRead(settled bool, key string, corrupt func(r *run, s *txnRead, value string) string) injector {
	return func(r *run, _ *observation) func() {
		for s := range r.atomicReads {
			if value, ok := s.valueOf(key); ok && settled == (s.number < 0) {
				if wrong := corrupt(r, s, value); wrong != value {
					return replace(&s.values[slices.Index(txnKeys, key)], wrong)
				}
			}
		}
		return nil
	}
}

// addAmountOf returns a function that adds a multiple of the first matching transaction's amount to a sum.
func addAmountOf(times int64, key string, matches func(r *run, a *txn, has bool) bool) func(*run, *txnRead, string) string {
	return func(r *run, _ *txnRead, value string) string {
		in, _ := r.clientLog.txnsIncludedIn(key, value)
		for _, t := range r.clientLog.addends[key] {
			if matches(r, t.txn, slices.Contains(in, t.txn)) {
				return strconv.FormatInt(parseCounter(value)+times*t.amount, 10)
			}
		}
		return value
	}
}

func isIncludedSuccess(_ *run, a *txn, has bool) bool { return has && a.succeeded() }

// onlyIfCovers restricts corrupt to the reads that cover all of the given keys.
func onlyIfCovers(keys []string, corrupt func(*run, *txnRead, string) string) func(*run, *txnRead, string) string {
	return func(r *run, s *txnRead, value string) string {
		if slices.ContainsFunc(keys, func(key string) bool { _, ok := s.valueOf(key); return !ok }) {
			return value
		}
		return corrupt(r, s, value)
	}
}

func dropHalfOfTransfer(settled bool, bank []string) injector {
	return corruptRead(settled, bank[0], onlyIfCovers(bank, addAmountOf(-1, bank[0], isIncludedSuccess)))
}

var _ = injectDuringRun("transfer.keeps_the_sum", dropHalfOfTransfer(false, addedAccounts), dropHalfOfTransfer(true, swappedAccounts))

// dropKnownTxn returns an injector that removes a transaction from a read, if an earlier response in the same session
// has revealed that transaction.
func dropKnownTxn(key string, knows func(b *clientLog, before clientLogEntry, a *txn) bool) injector {
	return corruptRead(false, key, func(r *run, s *txnRead, value string) string {
		b := &r.clientLog
		at := slices.IndexFunc(b.entries, func(e clientLogEntry) bool { return e.number == s.number })
		return addAmountOf(-1, key, func(_ *run, a *txn, has bool) bool {
			return has && slices.ContainsFunc(b.entries[:at], func(e clientLogEntry) bool { return e.session == b.entries[at].session && knows(b, e, a) })
		})(r, s, value)
	})
}

var _ = injectDuringRun("session.keeps_its_additions",
	dropKnownTxn(counterKeys[1], func(_ *clientLog, before clientLogEntry, a *txn) bool { return before.txn == a && a.succeeded() }),
	dropKnownTxn(addedAccounts[0], func(b *clientLog, before clientLogEntry, a *txn) bool { // the session has read the other account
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
			t.Errorf("plainOnly lists %s, which is not a rule", name)
		}
	}
}

// TestFamiliesSpanShards checks that keys which are written together do not all belong to one shard.
func TestFamiliesSpanShards(t *testing.T) {
	layout := finished(t).oracle.newest.Layout
	for _, family := range append(slices.Clone(banks), groupKeys, overlappingKeys, leaseKeys) {
		first := layout.Owner(shard.SlotOf(family[0]))
		if !slices.ContainsFunc(family, func(key string) bool { return layout.Owner(shard.SlotOf(key)) != first }) {
			t.Errorf("%v are all in shard %s", family, first)
		}
	}
	if !slices.IsSorted(txnKeys) {
		t.Errorf("txnKeys is not sorted: %v", txnKeys)
	}
}

// corruptTxn returns an injector that changes the first transaction of a kind that corrupt accepts.
func corruptTxn(kind txnKind, corrupt func(r *run, a *txn) func()) injector {
	return func(r *run, _ *observation) func() {
		for _, a := range r.clientLog.txns {
			if a.plan.Txn.Kind != kind {
				continue
			}
			if undo := corrupt(r, a); undo != nil {
				return undo
			}
		}
		return nil
	}
}

// corruptSuccessfulTxn is like corruptTxn, but considers only transactions that succeeded.
func corruptSuccessfulTxn(kind txnKind, corrupt func(r *run, a *txn) func()) injector {
	return corruptTxn(kind, func(r *run, a *txn) func() {
		if !a.succeeded() {
			return nil
		}
		return corrupt(r, a)
	})
}

func isRejected(r *run, a *txn, _ bool) bool { return r.wasRefused(a) }

var _ = injectDuringRun("addition.counts_once",
	corruptRead(true, counterKeys[2], addAmountOf(-1, counterKeys[2], isIncludedSuccess)),
	corruptRead(false, counterKeys[1], addAmountOf(1, counterKeys[1], isIncludedSuccess)),
	corruptRead(false, counterKeys[1], addAmountOf(1, counterKeys[1], isRejected)),
	corruptRead(true, counterKeys[0], addAmountOf(1, counterKeys[0], func(_ *run, a *txn, _ bool) bool { return a.failed() })))

// corruptTxnAfterAcquire is like corruptSuccessfulTxn, for a transaction that began after a lease was acquired.
func corruptTxnAfterAcquire(kind txnKind, corrupt func(r *run, a, earlier *txn) func()) injector {
	return corruptSuccessfulTxn(kind, func(r *run, a *txn) func() {
		for _, earlier := range r.clientLog.leaseAcquisitions() {
			if r.txnResponseTime(earlier) >= r.txnStartTime(a) {
				continue
			}
			if undo := corrupt(r, a, earlier); undo != nil {
				return undo
			}
		}
		return nil
	})
}

var _ = injectDuringRun("lease.fences_earlier_holders",
	corruptTxnAfterAcquire(txnRenew, func(_ *run, a, earlier *txn) func() { return replace(&a.lease, earlier.acquiredToken()-1) }),
	corruptSuccessfulTxn(txnFencedAdd, func(r *run, a *txn) func() {
		before, _ := r.clientLog.txnsIncludedIn(leaseKeys[1], string(a.responses[0].Effects[1].Value))
		if at := slices.IndexFunc(before, func(other *txn) bool { return other != a }); at >= 0 {
			return replace(&before[at].lease, 1<<53)
		}
		return nil
	}))

var _ = injectDuringRun("settled.deeds_agree", corruptRead(true, setKeys[0], func(*run, *txnRead, string) string { return `["other"]` }))
