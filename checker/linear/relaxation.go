package linear

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// violationDiagnoser explains a violation of linearizability by checking relaxed versions of the violating partition,
// which have fewer constraints. If a relaxed version is not linearizable, neither is the partition.
type violationDiagnoser struct {
	*timeline
	*partitionModel
	stride      int
	steps, room int64
	responses   []int32 // the transactions that returned, in response order
	rank        []int32 // by transaction: its index in responses, or len(responses)
}

// relaxedHistory is a partition of the history with fewer constraints: only the responses up to the one with index last
// are known, and transactions that were still open then have an unknown outcome. A transaction for which kept returns
// false is reduced to its writes, which may or may not have taken effect within its interval.
type relaxedHistory struct {
	last    int // an index into responses
	kept    func(*searchTransaction) bool
	effects []keyEffect // of the last transaction, if they are not its own
	waived  []int32     // operations whose reads are ignored
}

func (q relaxedHistory) omitsReadConstraint(e keyEffect) bool {
	return slices.Contains(q.waived, e.operation)
}

func keepAllTransactions(*searchTransaction) bool { return true }

func newViolationDiagnoser(t *timeline, m *partitionModel, stride int, steps, room int64) *violationDiagnoser {
	in := &violationDiagnoser{timeline: t, partitionModel: m, stride: stride, steps: steps, room: room}
	for i := range m.txns {
		if m.txns[i].mode != unknown {
			in.responses = append(in.responses, int32(i))
		}
	}
	slices.SortStableFunc(in.responses, func(a, b int32) int { return cmp.Compare(m.txns[a].ret, m.txns[b].ret) })
	in.rank = slices.Repeat([]int32{int32(len(in.responses))}, len(m.txns))
	for rank, id := range in.responses {
		in.rank[id] = int32(rank)
	}
	return in
}

// transactionAtResponseIndex returns the transaction whose response has index rank in the time order of all responses.
func (in *violationDiagnoser) transactionAtResponseIndex(rank int) *searchTransaction {
	return &in.txns[in.responses[rank]]
}

// transactionsSentBeforeResponse returns the transactions that had been sent when the response with index last arrived,
// counting responses in time order.
func (in *violationDiagnoser) transactionsSentBeforeResponse(last int) []searchTransaction {
	return in.txns[:exponentialSearch(0, len(in.txns),
		func(i int) bool { return in.txns[i].call > in.transactionAtResponseIndex(last).ret })]
}

func (in *violationDiagnoser) hasReturnedByResponse(t *searchTransaction, last int) bool {
	return int(in.rank[t.id]) <= last
}

func (in *violationDiagnoser) operationOf(e keyEffect) *checker.Operation {
	return &in.history.Operations[e.operation]
}

// checkRelaxedHistory checks whether the relaxed history q is linearizable. It spends at most half of the remaining
// steps, so that a hard check leaves some for later ones.
func (in *violationDiagnoser) checkRelaxedHistory(q relaxedHistory) checker.Status {
	steps := in.steps / 2
	if steps < int64(len(in.txns)) {
		return checker.Undecided
	}
	budget := bounded.Budget{Steps: steps - int64(len(in.txns)), Bytes: in.room}
	status, _ := in.searchForOrder(in.relaxedTransactions(q), in.stride, &budget)
	in.steps -= steps - max(budget.Steps, 0)
	return status
}

func (in *violationDiagnoser) isNotLinearizable(q relaxedHistory) bool {
	return in.checkRelaxedHistory(q) == checker.Violated
}

// relaxedTransactions returns the transactions of the relaxed history q, without the constraints that q omits.
func (in *violationDiagnoser) relaxedTransactions(q relaxedHistory) []searchTransaction {
	known := in.transactionsSentBeforeResponse(q.last)
	start := afterAllTimes // the first call that is kept
	if i := indexOfFirstKept(known, q.kept); i >= 0 {
		start = known[i].call
	}
	register := in.keys == 1 && !slices.ContainsFunc(known, func(t searchTransaction) bool {
		return slices.ContainsFunc(t.effects, func(e keyEffect) bool { return e.kind == add })
	})
	offered := make([]bool, 2*len(in.last))
	txns := make([]searchTransaction, 0, len(known))
	for i := range known {
		t, kept, answered := known[i], q.kept(&known[i]), in.hasReturnedByResponse(&known[i], q.last)
		if (!kept || !answered) && !t.hasWrite() {
			continue
		}
		switch {
		case !answered:
			t.mode, t.ret = unknown, afterAllTimes
			t.effects = copyWithout(t.effects, func(e keyEffect) bool { return !in.operationOf(e).Kind.Writes() })
		case !kept:
			t.mode = possible
		case t.id == in.responses[q.last] && q.effects != nil:
			t.effects = q.effects
		}
		t.effects = copyWithout(t.effects, func(e keyEffect) bool {
			return !e.isWrite() && (!kept || q.omitsReadConstraint(e))
		})
		if len(t.effects) == 0 {
			continue
		}
		if t.after = nil; kept {
			t.after = in.predecessorsInRelaxedHistory(&known[i], q)
		}
		if register && t.mode == possible && t.ret < start {
			// Of the writes that ended before the first kept transaction, only the last to take effect matters, so one
			// write per value is enough.
			at := len(in.last) + int(t.effects[len(t.effects)-1].content)
			if offered[at] {
				continue
			}
			offered[at] = true
		}
		txns = append(txns, t)
	}
	return txns
}

// predecessorsInRelaxedHistory returns the transactions that the relaxed history q keeps and that must precede t,
// either directly or through omitted transactions of t's session.
func (in *violationDiagnoser) predecessorsInRelaxedHistory(t *searchTransaction, q relaxedHistory) (before []int32) {
	session := func(t *searchTransaction) int { return in.operationOf(t.effects[0]).Session }
	lost := func(id int32) bool { return !in.hasReturnedByResponse(&in.txns[id], q.last) || !q.kept(&in.txns[id]) }
	before = copyWithout(t.after, lost)
	for {
		at := slices.IndexFunc(t.after, func(id int32) bool {
			return id < t.id && session(&in.txns[id]) == session(t)
		})
		if at < 0 {
			return before
		}
		if t = &in.txns[t.after[at]]; !lost(t.id) {
			if slices.Contains(before, t.id) {
				return before
			}
			return append(slices.Clip(before), t.id)
		}
	}
}

func indexOfFirstKept(txns []searchTransaction, kept func(*searchTransaction) bool) int {
	for i := range txns {
		if kept(&txns[i]) {
			return i
		}
	}
	return -1
}

// copyWithout is like slices.DeleteFunc, but does not modify its argument.
func copyWithout[E any](all []E, unwanted func(E) bool) []E {
	if !slices.ContainsFunc(all, unwanted) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), unwanted)
}

// exponentialSearch returns the first number in [from, to) for which the monotone predicate holds, or to. It uses
// exponential search, trying numbers near from first.
func exponentialSearch(from, to int, holds func(int) bool) int {
	for leap := 1; from < to; leap = min(2*leap, to) {
		try := from + min(leap-1, (to-from)/2)
		if holds(try) {
			to = try
		} else {
			from = try + 1
		}
	}
	return from
}
