package kvsim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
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

// settledValue is what the settled store has of a key.
func (b *clientLog) settledValue(key string) (value string, ok bool) {
	return b.reads[len(b.reads)-1].valueOf(key)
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
				if whole && sum != 0 && !r.mayBeLost(true) {
					return r.blame(s.number, "has accounts %s… that add up to %s: %s", bank[0][:2], formatAmount(sum), s)
				}
			}
		}
		return nil
	},
})

var _ = deedsRules.ofBooks(rule{
	name: "joint.is_seen_whole", spec: 37,
	says: "A view that has a transfer in one account has it in the other. Keys that are only written together show the same write.",
	check: func(r *run, _ *observation) error {
		for s := range r.wholeSights {
			if err := cmp.Or(r.showsTransfersWhole(s), r.showsGroupWhole(s)); err != nil {
				return err
			}
		}
		return nil
	},
})

func (r *run) showsTransfersWhole(s *txnRead) error {
	in := make(map[string][]*txn)
	for _, key := range slices.Concat(banks...) {
		if value, ok := s.valueOf(key); ok {
			in[key], _ = r.clientLog.txnsIncludedIn(key, value)
		}
	}
	for _, key := range slices.Concat(banks...) {
		for _, a := range in[key] {
			for change := range pointersTo(a.Changes) {
				if others, ok := in[change.Key]; ok && !slices.Contains(others, a) && !r.mayBeLost(true) {
					return r.blame(s.number, "has the transfer %s in %s, and not in %s", a.plan.name(), key, change.Key)
				}
			}
		}
	}
	return nil
}

func (r *run) showsGroupWhole(s *txnRead) error {
	for i, key := range groupKeys {
		other := groupKeys[(i+1)%len(groupKeys)]
		value, ok := s.valueOf(key)
		if otherValue, also := s.valueOf(other); ok && also && value != otherValue && !r.mayBeLost(false) {
			return r.blame(s.number, "has %s at %s and %s at %s, which are only written together", formatSum(value), key, formatSum(otherValue), other)
		}
	}
	return nil
}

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
					case !has && slices.Contains(before, t.txn) && !r.mayBeLost(t.txn.usesQuorum()):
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
	name: "transactions.are_causal", spec: 37,
	says: "Writes and reads of several keys are causally convergent as transactions, and so read atomic.",
	check: func(r *run, _ *observation) error {
		history, of := r.transactions()
		failure := lab.CheckCausal(history, func(operation int) int { return int(of[operation]) + 1 })
		if failure == nil || r.mayBeLost(false) {
			return nil
		}
		return r.failureAtClient(failure)
	},
})

// transactions is the history of the tangled keys. of has the operation of the plan for each of its operations.
func (r *run) transactions() (h checker.History, of []int32) {
	b := &r.clientLog
	h = checker.History{Sessions: slices.Clone(r.history.sessions), Exact: true}
	add := func(number int32, o checker.Operation) {
		f := &r.opStates[number]
		o.Transaction, o.Invoked, o.Returned, o.Node = int(number)+1, int64(f.invoked), int64(f.returned), r.names[f.target]
		h.Operations, of = append(h.Operations, o), append(of, number)
	}
	sights := make(map[int32]clientLogEntry)
	for _, e := range b.entries {
		if e.txn == nil && !b.reads[e.read].torn {
			sights[e.number] = e
		}
	}
	for number := range r.repairs { // in the order of each client
		if e, ok := sights[number]; ok {
			for _, key := range overlappingKeys {
				if value, shown := b.reads[e.read].valueOf(key); shown {
					add(number, checker.Operation{Session: e.session, Kind: checker.Read, Outcome: checker.Acknowledged, Key: key, Version: value})
				}
			}
		}
		a := b.txnOf[number]
		if a == nil || a.requests[0] != number || !slices.Contains(overlappingKeys, a.Changes[0].Key) || r.wasRefused(a) {
			continue
		}
		o := checker.Operation{Session: a.sessions[0], Kind: checker.Write, Outcome: checker.Indeterminate, Version: a.plan.Value}
		switch first := r.opStates[number].outcome == succeeded; {
		case !first && slices.Max(a.sessions) != o.Session: // a request without the past of that session may have made it
			o.Session, h.Sessions = len(h.Sessions), append(h.Sessions, a.plan.name())
		case a.succeeded() && !slices.ContainsFunc(r.plan[number:a.answers[0].number], func(o Operation) bool { return o.Op != a.plan.Op }):
			o.Outcome = checker.Acknowledged
		}
		for change := range pointersTo(a.Changes) {
			o.Key = change.Key
			add(number, o)
		}
	}
	return h, of
}

var _ = deedsRules.ofBooks(rule{
	name: "settled.deeds_agree", spec: 38,
	says: "The owners of a counter, a set or a key that is written with others have the same value in the end.",
	check: func(r *run, _ *observation) error {
		for _, key := range txnKeys {
			want, _ := r.clientLog.settledValue(key)
			for _, s := range r.ownersOf(key) {
				if v := s.machine.Lookup(key); liveValue(v) != want && key != leaseKeys[0] { // which expires by each clock
					return fmt.Errorf("%s has %s at %s, and another owner has %s", r.names[s.index], formatSum(liveValue(v)), key, formatSum(want))
				}
			}
		}
		return nil
	},
})

var _ = deedsRules.ofBooks(rule{
	name: "settled.nothing_is_open", spec: 37,
	says: "A settled store has no intent, and no decision that is still to be finished.",
	check: func(r *run, _ *observation) (err error) {
		for i, s := range r.servers {
			if !r.isMember(i) || r.hasLostQuorumOrShard() {
				continue
			}
			s.machine.Versions(func(v *store.Version) bool {
				if shard.IsHidden(v.Key) && !v.Deleted && v.TTL == 0 {
					err = fmt.Errorf("%s still has %s, written as %s", r.names[i], describeSystemVersion(v), v.Dot)
				}
				return err == nil
			})
		}
		return err
	},
})
