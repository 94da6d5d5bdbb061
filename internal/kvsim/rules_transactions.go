package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// transactionsRules check that transactions are atomically visible, that each addition takes effect once, and that
// fencing tokens exclude earlier holders of a lease.
const transactionsRules ruleGroup = "transactions"

// defineOnClientLog registers a rule that checks the client log. It runs once the cluster has settled, because only
// then is it known which writes are lost.
func (g ruleGroup) defineOnClientLog(r rule) *rule {
	r.scenario, r.at, r.only, r.needsHonestDisk = "changes", atSettled, hasTxns, true
	return g.define(r)
}

// responseViolation returns a failure that is attributed to the response to an operation, or to the settled cluster if
// number is negative. The formatted text continues a sentence with that subject.
func (r *run) responseViolation(number int32, format string, args ...any) error {
	if number < 0 {
		return fmt.Errorf("the settled cluster "+format, args...)
	}
	return r.failureAtClient(&lab.Failure{
		Kind: lab.KindInvariant, Name: r.ruleSet.rules[r.ruleSet.running].name, At: r.world.Now(), Operation: int(number) + 1,
		Explanation: "the response to " + r.plan[number].name() + " " + fmt.Sprintf(format, args...),
	})
}

// readSettledState returns the final value of each transaction key at its first owner. The result omits the keys
// that cannot settle.
func (r *run) readSettledState() txnRead {
	s := txnRead{number: -1, values: make([]string, len(txnKeys))}
	for _, key := range txnKeys {
		if owners := r.settledOwnersOf(key); len(owners) > 0 {
			s.setValue(key, liveValue(owners[0].machine.Lookup(key)))
		}
	}
	return s
}

// settledOwnersOf returns the members that serve a key in the settled cluster, or nil if they cannot agree on its value.
func (r *run) settledOwnersOf(key string) (owners []*server) {
	// A transaction stays undecided if any of its shards has no quorum.
	if slices.ContainsFunc(writtenWith(key), r.isKeyBeyondRepair) {
		return nil
	}
	for i, s := range r.servers {
		if r.isMember(i) && holdsSlotAtStage(s.adopted, s.life, shard.SlotOf(key), view.Serving) {
			owners = append(owners, s)
		}
	}
	return owners
}

func liveValue(v *store.Version) string {
	if v == nil || v.Deleted {
		return ""
	}
	return string(v.Value)
}

// atomicReads yields all reads except torn pages. The last one is the state of the settled cluster.
func (r *run) atomicReads(yield func(*txnRead) bool) {
	for s := range pointersTo(r.clientLog.reads) {
		if !s.torn && !yield(s) {
			return
		}
	}
}

var _ = transactionsRules.defineOnClientLog(rule{
	name: "transfer.keeps_the_sum", spec: 37,
	description: "The accounts of a bank add up to zero on each page that is not torn, in each multi-key read, after " +
		"each event of a watch, and in the final state.",
	updates: stateUpdates{
		atSettled: func(r *run, _ *observation) { r.clientLog.reads = append(r.clientLog.reads, r.readSettledState()) },
	},
	check: func(r *run, _ *observation) error {
		for s := range r.atomicReads {
			for _, bank := range banks {
				sum, whole, accounts := int64(0), true, txnRead{values: make([]string, len(txnKeys))}
				for _, key := range bank {
					value, ok := s.valueOf(key)
					sum, whole = sum+parseCounter(value), whole && ok
					accounts.setValue(key, value)
				}
				if whole && sum != 0 && !r.mayBeLost(true, bank...) {
					return r.responseViolation(s.number, "has accounts that add up to %s instead of zero: %s", formatAmount(sum), accounts)
				}
			}
		}
		return nil
	},
})

var _ = transactionsRules.defineOnClientLog(rule{
	name: "session.keeps_its_additions", spec: 37,
	description: "Every later read of a session includes the additions and transfers that the session has made. It " +
		"also includes those that the session has seen.",
	check: func(r *run, _ *observation) error {
		b, known := &r.clientLog, make([][]*txn, len(r.history.sessions))
		for _, e := range b.entries {
			knows := &known[e.session]
			if e.txn != nil {
				if e.txn.succeeded() && e.txn.plan.Txn.Amount != 0 {
					*knows = append(*knows, e.txn)
				}
				continue
			}
			s, before := &b.reads[e.read], *knows
			for _, key := range txnKeys {
				value, ok := s.valueOf(key)
				if !ok || s.torn || len(b.addends[key]) == 0 {
					continue
				}
				in, exact := b.txnsIncludedIn(key, value)
				if !exact {
					continue // the value does not identify its additions; addition.counts_once judges it
				}
				for _, t := range b.addends[key] {
					switch has := slices.Contains(in, t.txn); {
					case !has && slices.Contains(before, t.txn) && !r.mayBeLost(t.txn.usesQuorum(), writtenWith(key)...):
						return r.responseViolation(e.number, "lacks %s in %s, although its session has made or seen that transaction", t.txn.plan.name(), key)
					case has && !slices.Contains(*knows, t.txn):
						*knows = append(*knows, t.txn)
					}
				}
			}
		}
		return nil
	},
})

var _ = transactionsRules.defineOnClientLog(rule{
	name: "addition.counts_once", spec: 36,
	description: "Every value of a counter or an account is a sum of requested additions, each at most once, and " +
		"includes no rejected one. The final value includes all that succeeded and none that failed.",
	check: func(r *run, _ *observation) error {
		b := &r.clientLog
		for s := range pointersTo(b.reads) {
			for _, key := range txnKeys {
				if value, ok := s.valueOf(key); ok && len(b.addends[key]) > 0 {
					if err := r.checkSum(s.number, key, value); err != nil {
						return err
					}
				}
			}
		}
		return nil
	},
})

func (r *run) checkSum(number int32, key, value string) error {
	in, exact := r.clientLog.txnsIncludedIn(key, value)
	if !exact {
		if r.mayBeLost(true, writtenWith(key)...) || r.mayHaveForgottenID(key, number) {
			return nil
		}
		return r.responseViolation(number, "has the value %s for %s, which is not a sum of distinct additions", formatSum(value), key)
	}
	for _, t := range r.clientLog.addends[key] {
		switch a, has := t.txn, slices.Contains(in, t.txn); {
		case has && r.wasRefused(a):
			return r.responseViolation(number, "includes %s in %s, although that transaction was rejected", a.plan.name(), key)
		case has && a.failed() && !r.mayBeLost(true, writtenWith(key)...) && !r.mayHaveForgottenID(key, number):
			return r.responseViolation(number, "includes %s in %s, although that transaction failed", a.plan.name(), key)
		case !has && number < 0 && a.succeeded() && !r.mayBeLost(a.usesQuorum(), writtenWith(key)...):
			return r.responseViolation(number, "lacks %s in %s, although that transaction succeeded", a.plan.name(), key)
		}
	}
	return nil
}

// leaseAcquisitions returns the transactions that acquired a lease.
func (b *clientLog) leaseAcquisitions() []*txn {
	return slices.DeleteFunc(slices.Clone(b.txns), func(a *txn) bool { return a.plan.Txn.Kind != txnAcquire || !a.succeeded() })
}

// acquiredToken returns the fencing token of the lease that the transaction acquired.
func (a *txn) acquiredToken() uint64 {
	return parseFencingToken(string(a.responses[0].Effects[0].Value))
}

var _ = transactionsRules.defineOnClientLog(rule{
	name: "lease.fences_earlier_holders", spec: 38,
	description: "A write that requires a lease never succeeds once a later holder has acquired the lease or has " +
		"written under it.",
	check: func(r *run, _ *observation) error {
		b, leases := &r.clientLog, r.clientLog.leaseAcquisitions()
		for _, a := range b.txns {
			if a.lease == 0 || !a.succeeded() {
				continue
			}
			t := &a.responses[0]
			for _, later := range leases {
				if r.txnResponseTime(later) < r.txnStartTime(a) && later.acquiredToken() > a.lease && !r.mayBeLost(true, leaseKeys...) {
					return r.responseViolation(t.number, "reports success with fencing token %d, although %s had already acquired token %d", a.lease, later.plan.name(), later.acquiredToken())
				}
			}
			if a.plan.Txn.Kind != txnFencedAdd {
				continue
			}
			before, exact := b.txnsIncludedIn(a.Changes[1].Key, string(t.Effects[1].Value))
			for _, other := range before {
				if exact && other.lease > a.lease && !r.mayBeLost(true, leaseKeys...) {
					return r.responseViolation(t.number, "reports a write with fencing token %d, although %s had already written with token %d", a.lease, other.plan.name(), other.lease)
				}
			}
		}
		return nil
	},
})

// mayHaveForgottenID reports whether a write of a key may have been applied again by the time of a read, because a
// clock was so far ahead that its idempotency key expired. read is negative for the settled cluster.
func (r *run) mayHaveForgottenID(key string, read int32) bool {
	ahead := r.impact.aheadAt
	return ahead != 0 && (read < 0 || r.opStates[read].returned >= ahead) && slices.ContainsFunc(r.clientLog.addends[key], func(t addend) bool {
		return t.txn.ID != "" && r.opStates[t.txn.requests[len(t.txn.requests)-1]].returned+txnLinger >= ahead
	}) && r.exempt(clockShiftsExpiry, 0)
}

// writtenWith returns the keys whose transactions may also write the given key, including that key.
func writtenWith(key string) []string {
	for _, family := range append(slices.Clone(banks), leaseKeys, groupKeys, overlappingKeys) {
		if slices.Contains(family, key) {
			return family
		}
	}
	return []string{key}
}

var _ = transactionsRules.defineOnClientLog(rule{
	name: "settled.deeds_agree", spec: 38,
	description: "In a settled cluster, the owners of a counter, a set or a key of transactions have the same value.",
	check: func(r *run, _ *observation) error {
		for _, key := range txnKeys {
			want, _ := r.clientLog.reads[len(r.clientLog.reads)-1].valueOf(key)
			for _, s := range r.settledOwnersOf(key) {
				if got := liveValue(s.machine.Lookup(key)); got != want && key != leaseKeys[0] { // a lease expires by each node's clock
					return fmt.Errorf("%s has the value %s for %s, but another owner has %s", r.names[s.index], formatSum(got), key, formatSum(want))
				}
			}
		}
		return nil
	},
})
