package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Deeds: a write of several keys is whole in every view, and leaves nothing open. rules_once.go has the rules of ids,
// counters, sets and leases.
const deedsRules ruleGroup = "deeds"

// ofBooks defines a rule that judges the books when the store has settled: only then is it known which writes are lost.
func (p ruleGroup) ofBooks(r rule) *rule {
	r.scenario, r.at, r.only, r.needsHonestDisk = "changes", atSettled, hasTxns, true
	return p.define(r)
}

// blame is the failure of a rule that shows in the answer to an operation; -1: in none.
func (r *run) blame(number int32, format string, args ...any) error {
	if number < 0 {
		return fmt.Errorf("the settled store "+format, args...)
	}
	return r.failureAtClient(&lab.Failure{
		Kind: lab.KindInvariant, Name: r.ruleSet.rules[r.ruleSet.running].name, At: r.world.Now(), Operation: int(number) + 1,
		Explanation: "the answer to " + r.plan[number].name() + " " + fmt.Sprintf(format, args...),
	})
}

// settledSight is what the first owner of each key has in the end; it speaks of no key if the store cannot come to rest.
func (r *run) settledSight() txnRead {
	s := txnRead{number: -1, values: make([]string, len(txnKeys))}
	for _, key := range txnKeys {
		if owners := r.ownersOf(key); len(owners) > 0 {
			s.setValue(key, liveValue(owners[0].machine.Lookup(key)))
		}
	}
	return s
}

// ownersOf are the members that serve a key in a store that has come to rest.
func (r *run) ownersOf(key string) (owners []*server) {
	if r.hasLostQuorumOrShard() {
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

// wholeSights yields all sights but torn pages. The last one is that of the settled store.
func (r *run) wholeSights(yield func(*txnRead) bool) {
	for s := range pointersTo(r.clientLog.reads) {
		if !s.torn && !yield(s) {
			return
		}
	}
}

var _ = deedsRules.ofBooks(rule{
	name: "transfer.keeps_the_sum", spec: 37,
	says: "The accounts of a bank add up to zero: on each page that is not torn, in each read of several keys, after each " +
		"step of a subscriber, and in the end.",
	notes: stateUpdates{
		atSettled: func(r *run, _ *observation) { r.clientLog.reads = append(r.clientLog.reads, r.settledSight()) },
		atAdopt: func(r *run, o *observation) {
			few := runState[fewOwners](r)
			*few = *few || fewOwners(slices.ContainsFunc(o.server.adopted.Shards, func(s view.Shard) bool { return len(s.Serving) < 2 }))
		},
	},
	check: func(r *run, _ *observation) error {
		for s := range r.wholeSights {
			for _, bank := range banks {
				sum, whole := int64(0), true
				for _, key := range bank {
					value, ok := s.valueOf(key)
					sum, whole = sum+parseCounter(value), whole && ok
				}
				if whole && sum != 0 && !r.mayBeLost(true, bank...) {
					return r.blame(s.number, "has accounts %s… that add up to %s: %s", bank[0][:2], formatAmount(sum), s)
				}
			}
		}
		return nil
	},
})

var _ = deedsRules.ofBooks(rule{
	name: "session.keeps_its_additions", spec: 37,
	says: "A session that has made an addition or a transfer finds it in every later read. So does a session that has seen " +
		"a transfer in either account, or an addition that needs no quorum.",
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
				in, _ := b.txnsIncludedIn(key, value)
				for _, t := range b.addends[key] {
					switch has := slices.Contains(in, t.txn); {
					case !has && slices.Contains(before, t.txn) && !r.mayBeLost(t.txn.usesQuorum(), writtenWith(key)...):
						return r.blame(e.number, "lacks %s in %s, and its session has made or seen that", t.txn.plan.name(), key)
					case has && !t.txn.mayVanish() && !slices.Contains(*knows, t.txn):
						*knows = append(*knows, t.txn)
					}
				}
			}
		}
		return nil
	},
})

var _ = deedsRules.ofBooks(rule{
	name: "addition.counts_once", spec: 36,
	says: "Every value of a counter or an account is a sum of additions that were asked for, each at most once, and none that " +
		"was refused. In the end it has all that have succeeded, and none that has failed.",
	check: func(r *run, _ *observation) error {
		b := &r.clientLog
		for s := range pointersTo(b.reads) {
			for _, key := range txnKeys {
				if value, ok := s.valueOf(key); ok && len(b.addends[key]) > 0 {
					if err := r.isRightSum(s.number, key, value); err != nil {
						return err
					}
				}
			}
		}
		return nil
	},
})

func (r *run) isRightSum(number int32, key, value string) error {
	in, exact := r.clientLog.txnsIncludedIn(key, value)
	if !exact {
		if r.mayBeLost(true, writtenWith(key)...) || r.clocksRanAhead() {
			return nil
		}
		return r.blame(number, "has %s at %s, which is no sum of different additions", formatSum(value), key)
	}
	for _, t := range r.clientLog.addends[key] {
		switch a, has := t.txn, slices.Contains(in, t.txn); {
		case has && r.wasRefused(a):
			return r.blame(number, "has %s in %s, which was refused", a.plan.name(), key)
		case has && a.failed() && (number < 0 || !a.mayVanish() || !r.exempt(uncommittedAddition, 0)) && !r.mayBeLost(true, writtenWith(key)...) && !r.clocksRanAhead():
			return r.blame(number, "has %s in %s, which has failed", a.plan.name(), key)
		case !has && number < 0 && a.succeeded() && !r.mayBeLost(a.usesQuorum(), writtenWith(key)...):
			return r.blame(number, "lacks %s in %s, which has succeeded", a.plan.name(), key)
		}
	}
	return nil
}

// leases are the acts that have taken a lease.
func (b *clientLog) leases() []*txn {
	return slices.DeleteFunc(slices.Clone(b.txns), func(a *txn) bool { return a.plan.Txn.Kind != txnAcquire || !a.succeeded() })
}

// number is that of the lease that an act has taken.
func (a *txn) number() uint64 { return parseFencingToken(string(a.answers[0].Effects[0].Value)) }

var _ = deedsRules.ofBooks(rule{
	name: "lease.fences_earlier_holders", spec: 38,
	says: "A write that demands a lease never succeeds once a later holder has taken the lease, or has written under it.",
	check: func(r *run, _ *observation) error {
		b, leases := &r.clientLog, r.clientLog.leases()
		for _, a := range b.txns {
			if a.lease == 0 || !a.succeeded() {
				continue
			}
			t := &a.answers[0]
			for _, later := range leases {
				if r.txnResponseTime(later) < r.txnStartTime(a) && later.number() > a.lease && !r.mayBeLost(true, leaseKeys...) {
					return r.blame(t.number, "says that it has the lease %d, and %s has taken %d before", a.lease, later.plan.name(), later.number())
				}
			}
			if a.plan.Txn.Kind != txnFencedAdd {
				continue
			}
			before, exact := b.txnsIncludedIn(a.Changes[1].Key, string(t.Effects[1].Value))
			for _, other := range before {
				if exact && other.lease > a.lease && !r.mayBeLost(true, leaseKeys...) {
					return r.blame(t.number, "writes under the lease %d, after %s has written under %d", a.lease, other.plan.name(), other.lease)
				}
			}
		}
		return nil
	},
})

// fewOwners records that a shard has had a single owner.
type fewOwners bool

// mayBeLost reports whether lost disks explain a wrong value in one of the keys. A write that a quorum has accepted
// must survive the loss of any one disk.
func (r *run) mayBeLost(usesQuorum bool, keys ...string) bool {
	losses := max(r.impact.wipes+r.world.Killed().Len(), len(r.oracle.newest.Ended))
	return (!usesQuorum || losses > 1 || bool(*runState[fewOwners](r))) && r.hasLostWriteInSlots(keys...)
}

// clocksRanAhead reports whether a clock was so far ahead that idempotency keys may have expired early.
func (r *run) clocksRanAhead() bool {
	return r.oracle.clock-r.rightTime() > int64(2*60*second/milli) && r.exempt(clockShiftsExpiry, 0)
}

// writtenWith returns the keys whose transactions may also write the given key, including that key.
func writtenWith(key string) []string {
	for _, family := range append(slices.Clone(banks), leaseKeys) {
		if slices.Contains(family, key) {
			return family
		}
	}
	return []string{key}
}
