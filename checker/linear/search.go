package linear

import (
	"encoding/binary"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// windowBoundaryState is one possible state of the search at the boundary between two consecutive time windows of the
// linearizability search.
type windowBoundaryState struct {
	held []keyState // by key
	done []int32    // the open transactions that have to take effect and did, ascending
	used []int32    // the open optional transactions that took effect, ascending
}

func (s *windowBoundaryState) estimatedBytes() int64 {
	return 160 + 9*int64(len(s.held)+len(s.done)+len(s.used))
}

// windowedSearch searches for a linearization one time window at a time, carrying all possible states from each window
// into the next.
type windowedSearch struct {
	*searchPlan
	budget *bounded.Budget
	stride int // how many new transactions a window has

	// There can be very many states at a window boundary that differ only in which optional transactions (those that
	// may or may not have taken effect) they have applied. The field width limits how many of them are carried into the
	// next window. The others are dropped, which may miss a linearization. If optimistic is set, they are merged
	// instead by marking transactions as not applied, which may find a linearization that does not exist.
	width      int
	optimistic bool
	lossy      bool // boundary states have been dropped

	open           []searchTransaction // called before the cut, and not finished
	boundaryStates []*windowBoundaryState
	reached        int64 // the last cut with a possible state

	txnSlot, keySlot []int32 // the indices of transactions and keys in the window, or -1
}

// searchForOrder determines whether the given transactions are linearizable, and modifies the slice. If they are not,
// reached is a time up to which their responses are still linearizable.
func (m *partitionModel) searchForOrder(
	txns []searchTransaction, stride int, budget *bounded.Budget,
) (_ checker.Status, reached int64) {
	p := newSearchPlan(m, txns, budget)
	for width := 1; ; width *= 4 {
		s := windowedSearch{searchPlan: p, budget: budget, stride: stride, width: width}
		found := s.findOrder()
		if !found && s.lossy && !budget.IsExceeded() {
			g := windowedSearch{searchPlan: p, budget: budget, stride: stride, width: width, optimistic: true}
			if g.findOrder() {
				continue
			}
		}
		switch {
		case budget.IsExceeded():
			return checker.Undecided, s.reached
		case found:
			return checker.Holds, afterAllTimes
		}
		return checker.Violated, s.reached
	}
}

// findOrder searches all windows in turn, and reports whether it found a linearization.
func (s *windowedSearch) findOrder() bool {
	s.txnSlot = slices.Repeat([]int32{-1}, len(s.txns))
	s.keySlot = slices.Repeat([]int32{-1}, int(s.keys))
	start := &windowBoundaryState{held: make([]keyState, s.keys)}
	for key := range s.keys {
		start.held[key] = initialKeyState(key)
	}
	s.boundaryStates, s.reached = []*windowBoundaryState{start}, beforeAllTimes
	room := s.budget.Bytes
	for rest := s.todo; len(rest) > 0 && len(s.boundaryStates) > 0; {
		n := s.stride
		if slices.ContainsFunc(s.open, func(t searchTransaction) bool { return t.isOptional() }) {
			n = max(1, n/8) // boundary states are pruned only at cuts
		}
		for n = min(n, len(rest)); n < len(rest) && rest[n].call == rest[n-1].call; {
			n++
		}
		cut := afterAllTimes
		if n < len(rest) {
			cut = rest[n].call - 1
		}
		s.open, rest = append(s.open, rest[:n]...), rest[n:]
		s.boundaryStates = s.pruneBoundaryStates(s.searchWindowUpTo(cut))
		if s.budget.IsExceeded() {
			return false
		}
		s.budget.Bytes = room
		for _, st := range s.boundaryStates {
			s.budget.Bytes -= st.estimatedBytes()
		}
		if len(s.boundaryStates) > 0 {
			s.reached = cut
			s.dropFinishedTransactions(cut)
		}
	}
	s.budget.Bytes = room
	return len(s.boundaryStates) > 0
}

// dropFinishedTransactions removes from s.open the transactions that can no longer take effect after cut, the end time
// of the current search window.
func (s *windowedSearch) dropFinishedTransactions(cut int64) {
	s.open = slices.DeleteFunc(s.open, func(t searchTransaction) bool {
		if t.ret <= cut || !t.isOptional() {
			return t.ret <= cut
		}
		if !s.canNeverTakeEffect(&t, cut) && slices.ContainsFunc(s.boundaryStates, func(st *windowBoundaryState) bool {
			_, used := slices.BinarySearch(st.used, t.id)
			return !used
		}) {
			return false
		}
		for _, st := range s.boundaryStates {
			st.used = slices.DeleteFunc(st.used, func(id int32) bool { return id == t.id })
		}
		return true
	})
}

// canNeverTakeEffect reports whether t starts by reading a version that its key can never hold again.
func (s *windowedSearch) canNeverTakeEffect(t *searchTransaction, cut int64) bool {
	e := t.effects[0]
	return e.kind == findVersion && s.facts[e.content].written <= cut &&
		!slices.ContainsFunc(s.boundaryStates, func(st *windowBoundaryState) bool {
			return e.isSatisfiedBy(st.held[e.key])
		})
}

// pruneBoundaryStates drops each search state that equals another one except that it has applied additional
// transactions of uncertain outcome. It keeps at most s.width states that differ only in such transactions.
func (s *windowedSearch) pruneBoundaryStates(all []*windowBoundaryState) []*windowBoundaryState {
	if len(all) < 2 {
		return all
	}
	slices.SortStableFunc(all, func(a, b *windowBoundaryState) int { return len(a.used) - len(b.used) })
	var kept []*windowBoundaryState
	alike := make(map[string][]*windowBoundaryState)
	var key []byte
	for _, st := range all {
		key = appendLittleEndianUint32s(appendLittleEndianUint32s(key[:0], st.held), st.done)
		others := alike[string(key)]
		if s.budget.Steps -= int64(len(key)/16 + len(others)*(1+len(st.used))); s.budget.IsExceeded() {
			return nil
		}
		switch {
		case slices.ContainsFunc(others, func(o *windowBoundaryState) bool { return isSortedSubset(o.used, st.used) }):
		case len(others) < s.width:
			alike[string(key)], kept = append(others, st), append(kept, st)
		case s.optimistic:
			o := others[len(others)-1]
			o.used = slices.DeleteFunc(o.used, func(id int32) bool { return !slices.Contains(st.used, id) })
		default:
			s.lossy = true
		}
	}
	return kept
}

// isSortedSubset reports whether every element of a is also in b. Both must be sorted in ascending order.
func isSortedSubset(a, b []int32) bool {
	for _, id := range b {
		if len(a) > 0 && a[0] == id {
			a = a[1:]
		}
	}
	return len(a) == 0
}

func appendLittleEndianUint32s[N ~int32](key []byte, numbers []N) []byte {
	for _, n := range numbers {
		key = binary.LittleEndian.AppendUint32(key, uint32(n))
	}
	return key
}
