package kvsim

import (
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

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

func ofRepetition(kind txnKind, falsify func(t *txnResponse) func()) breach {
	return ofSuccess(kind, func(_ *run, a *txn) func() {
		if len(a.answers) < 2 {
			return nil
		}
		return falsify(&a.answers[1])
	})
}

var _ = breaks("repetition.gets_the_first_answer",
	ofRepetition(txnAdd, func(t *txnResponse) func() { return replace(&t.Repeated, false) }),
	ofRepetition(txnTransfer, func(t *txnResponse) func() { return replace(&t.Effects[1].Value, []byte("1")) }),
	ofRepetition(txnAcquire, func(t *txnResponse) func() { return replace(&t.Effects[0].Expires, 1) }))

func isRefused(r *run, a *txn, _ bool) bool { return r.wasRefused(a) }

var _ = breaks("addition.counts_once",
	ofSight(true, counterKeys[2], counting(-1, counterKeys[2], isIn)),
	ofSight(false, counterKeys[1], counting(1, counterKeys[1], isIn)),
	ofSight(false, counterKeys[1], counting(1, counterKeys[1], isRefused)),
	ofSight(true, counterKeys[0], counting(1, counterKeys[0], func(_ *run, a *txn, _ bool) bool { return a.failed() })))

var _ = breaks("addition.follows_all_before_it", ofSuccess(txnTransfer, func(r *run, a *txn) func() {
	for _, t := range r.clientLog.addends[a.Changes[1].Key] {
		if e := &a.answers[0].Effects[1]; t.txn.succeeded() && r.txnResponseTime(t.txn) < r.txnStartTime(a) {
			return replace(&e.Value, strconv.AppendInt(nil, parseCounter(string(e.Value))-t.amount, 10))
		}
	}
	return nil
}))

var _ = breaks("bound.holds",
	ofSight(false, addedAccounts[0], func(*run, *txnRead, string) string { return strconv.FormatInt(overdraftLimit-1, 10) }),
	ofAct(txnTransfer, func(_ *run, a *txn) func() {
		if !a.failed() {
			return nil
		}
		return replace(&a.answers[0].Effects[0].Value, []byte("0"))
	}))

// withElement puts the element of an act into the settled set.
func withElement(such func(r *run, a *txn) *txn) breach {
	return ofSight(true, setKeys[0], func(r *run, _ *txnRead, value string) string {
		for _, a := range r.clientLog.txns {
			if inserted := such(r, a); inserted != nil && len(value) > len("[]") {
				return strings.Replace(value, "[", "["+inserted.plan.Value+",", 1)
			}
		}
		return value
	})
}

var _ = breaks("set.loses_no_change",
	ofSuccess(txnInsert, func(r *run, a *txn) func() {
		if slices.ContainsFunc(r.clientLog.txns, func(other *txn) bool { return other.undoes == a }) {
			return nil
		}
		return ofSight(true, setKeys[0], nothing)(r, nil)
	}),
	withElement(func(r *run, a *txn) *txn {
		if a.plan.Txn.Kind == txnInsert && r.wasRefused(a) {
			return a
		}
		return nil
	}),
	withElement(func(_ *run, a *txn) *txn {
		if a.undoes != nil && a.succeeded() && a.undoes.succeeded() && slices.Max(a.sessions) == a.undoes.sessions[0] {
			return a.undoes
		}
		return nil
	}))

var _ = breaks("value.is_replaced_once",
	ofAct(txnWrite, func(_ *run, a *txn) func() {
		if !a.failed() {
			return nil
		}
		return replace(&a.answers[0].Effects[0].Value, []byte(a.plan.Value))
	}),
	ofSuccess(txnWrite, func(r *run, a *txn) func() {
		for _, other := range r.clientLog.txns {
			if other != a && other.succeeded() && other.expects != "" && a.plan.Txn.IfSeen {
				return replace(&a.expects, other.expects)
			}
		}
		return nil
	}))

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

func numbered(less uint64) breach {
	return afterLease(txnAcquire, func(_ *run, a, earlier *txn) func() {
		return replace(&a.answers[0].Effects[0].Value, wire.LeaseValue(earlier.number()-less, []byte("0")))
	})
}

var _ = breaks("lease.has_one_holder", numbered(0), numbered(1), afterLease(txnAcquire, func(r *run, a, earlier *txn) func() {
	if slices.ContainsFunc(r.clientLog.txns, func(other *txn) bool { return other.plan.Txn.Kind == txnRelease && other.lease == earlier.number() }) {
		return nil
	}
	return replace(&a.answers[0].clock, earlier.answers[0].clock)
}))

var _ = breaks("lease.fences_earlier_holders",
	afterLease(txnRenew, func(_ *run, a, earlier *txn) func() { return replace(&a.lease, earlier.number()-1) }),
	ofSuccess(txnFencedAdd, func(r *run, a *txn) func() {
		before, _ := r.clientLog.txnsIncludedIn(leaseKeys[1], string(a.answers[0].Effects[1].Value))
		if at := slices.IndexFunc(before, func(other *txn) bool { return other != a }); at >= 0 {
			return replace(&before[at].lease, 1<<53)
		}
		return nil
	}))

var _ = breaks("doubt.outlasts_the_repetitions", func(r *run, o *observation) func() {
	if a := r.clientLog.txnOf[o.number]; a == nil || a.ID == "" {
		return nil
	}
	return ifJudged("doubt.outlasts_the_repetitions", r, o, replace(&o.response, &core.Response{Status: wire.StatusUnknown}))
})
