package linear

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/anishathalye/porcupine"
)

// The costs that are charged against Limits.Steps. One step is about the work that the porcupine checker needs to try
// one operation.
const (
	stepsToEnter = 16 // for porcupine to set up one operation
	stepsOfState = 24 // to make and keep a state
)

// searchWindow holds the transactions that are unfinished within one time window, whose end time is the field cut. The
// porcupine checker searches for their valid orders.
type searchWindow struct {
	*windowedSearch
	cut     int64
	txns    []searchTransaction // the open ones, then expiries
	touched []int32             // their keys
	due     []int               // those that have to be done at the cut, by ret
	spare   transactionSet      // the optional transactions

	met    map[string][]transactionSet // visited states, keyed by everything except their optional transactions
	states uint64
	ends   []*windowBoundaryState

	key     []byte     // scratch space, like the following
	scratch []keyState //
	near    []int      //
	marks   []uint8    //
}

// windowState is the state of the porcupine model within one search window.
type windowState struct {
	from           *windowBoundaryState
	kind           int32      // states of one kind agree on the keys outside the window
	held           []keyState // by the key's index in the window
	done           transactionSet
	moves          transactionSet // the transactions that are worth trying next
	now            int64          // the first ret of a transaction that is not done
	needsDependent bool           // the next transaction must depend on the last one, whose outcome is unknown
	number         uint64
}

// searchWindowUpTo searches the time window whose end time is cut, and returns all boundary states that are reachable
// from the current ones. For the last window, one state is enough.
func (s *windowedSearch) searchWindowUpTo(cut int64) []*windowBoundaryState {
	w := newSearchWindow(s, cut)
	defer w.resetIndexTables()
	kinds := make(map[string]int32)
	for _, from := range s.boundaryStates {
		if s.budget.IsExceeded() || w.foundCompleteOrder() {
			break
		}
		if first := w.stateFromBoundary(from, kinds); w.shouldExploreState(first) {
			w.exploreOrdersFrom(first)
		}
	}
	return w.ends
}

func newSearchWindow(s *windowedSearch, cut int64) *searchWindow {
	w := &searchWindow{
		windowedSearch: s, cut: cut, txns: slices.Clip(s.open), met: make(map[string][]transactionSet, len(s.open)),
	}
	for i, t := range s.open {
		s.txnSlot[t.id] = int32(i)
		for _, e := range t.effects {
			if s.keySlot[e.key] < 0 {
				s.keySlot[e.key] = int32(len(w.touched))
				w.touched = append(w.touched, e.key)
			}
		}
		if t.mode == possible && t.ret <= cut {
			w.txns = append(w.txns, searchTransaction{call: t.ret, ret: t.ret, effects: t.effects, id: t.id,
				mode: expiry})
		}
	}
	w.spare, w.marks = make(transactionSet, bitsetWordCount(len(w.txns))), make([]uint8, len(w.touched))
	for i := range w.txns {
		if t := &w.txns[i]; t.isOptional() {
			w.spare.set(i)
		} else if t.ret <= cut {
			w.due = append(w.due, i)
		}
	}
	slices.SortFunc(w.due, func(a, b int) int { return cmp.Or(cmp.Compare(w.txns[a].ret, w.txns[b].ret), a-b) })
	s.budget.Steps -= int64(len(w.txns))
	s.budget.Bytes -= 320 * int64(len(w.txns))
	return w
}

func (w *searchWindow) resetIndexTables() {
	for _, t := range w.open {
		w.txnSlot[t.id] = -1
	}
	for _, key := range w.touched {
		w.keySlot[key] = -1
	}
}

// foundCompleteOrder reports whether the search has reached the end of the last window, and has therefore found a
// linearization.
func (w *searchWindow) foundCompleteOrder() bool { return w.cut == afterAllTimes && len(w.ends) > 0 }

// stateFromBoundary converts a boundary state to the state in which the search of this window starts.
func (w *searchWindow) stateFromBoundary(from *windowBoundaryState, kinds map[string]int32) *windowState {
	st := &windowState{from: from, held: make([]keyState, len(w.touched)), done: make(transactionSet, len(w.spare))}
	outside := slices.Clone(from.held)
	for slot, key := range w.touched {
		st.held[slot], outside[key] = from.held[key], unobservedKeyState
	}
	w.key = appendLittleEndianUint32s(w.key[:0], outside)
	if kinds[string(w.key)] == 0 {
		kinds[string(w.key)] = int32(len(kinds) + 1)
	}
	st.kind = kinds[string(w.key)]
	for _, id := range slices.Concat(from.done, from.used) {
		st.done.set(int(w.txnSlot[id]))
	}
	return st
}

// boundaryFromState converts a state that has reached the end of the window to a boundary state.
func (w *searchWindow) boundaryFromState(st *windowState) *windowBoundaryState {
	end := &windowBoundaryState{held: slices.Clone(st.from.held)}
	for slot, key := range w.touched {
		end.held[key] = w.keyStateIfObserved(st.held[slot], w.cut)
	}
	for i := range w.open {
		switch t := &w.open[i]; {
		case t.ret <= w.cut || !st.done.has(i):
		case t.isOptional():
			end.used = append(end.used, t.id)
		default:
			end.done = append(end.done, t.id)
		}
	}
	w.budget.Steps -= int64(len(end.held) / 8)
	w.budget.Bytes -= 2 * end.estimatedBytes() // with its key in the next window
	return end
}

// exploreOrdersFrom runs the porcupine checker to enumerate the valid orders of the window's transactions, starting
// from the state first. The model records and then rejects each step that reaches the end of the window, so that
// porcupine continues with the other orders.
func (w *searchWindow) exploreOrdersFrom(first *windowState) {
	history := make([]porcupine.Operation, 0, len(w.txns))
	for i := range w.txns {
		if t := &w.txns[i]; !first.done.has(i) {
			op := porcupine.Operation{Input: i, Call: t.call, Return: t.ret}
			if t.isOptional() {
				op.Return = afterAllTimes
			}
			history = append(history, op)
		}
	}
	w.budget.Steps -= stepsToEnter * int64(len(history))
	w.budget.CheckLinearizable(porcupine.Model{
		Init: func() any { return first },
		Hash: func(st any) uint64 { return st.(*windowState).number },
		Step: func(st, i, _ any) (bool, any) {
			if w.foundCompleteOrder() {
				return true, st // the remaining transactions are optional
			}
			next := w.nextState(st.(*windowState), i.(int))
			if next == nil {
				return false, st
			}
			return w.shouldExploreState(next) || w.foundCompleteOrder(), next
		},
	}, history)
}

// nextState returns the state after a transaction, or nil if the transaction cannot or need not come next.
func (w *searchWindow) nextState(st *windowState, i int) *windowState {
	if !st.moves.has(i) {
		return nil
	}
	t, held := &w.txns[i], st.held
	if t.mode != expiry && t.hasWrite() { // selectNextTransactions has already checked the reads
		if !w.applyTransaction(st, i) || t.isOptional() && slices.Equal(w.scratch, held) {
			return nil
		}
		held = slices.Clone(w.scratch)
	}
	next := &windowState{from: st.from, kind: st.kind, held: held, done: slices.Clone(st.done)}
	next.needsDependent = t.mode == unknown && w.keys == 1
	if next.done.set(i); t.mode == expiry {
		next.done.set(int(w.txnSlot[t.id]))
	}
	return next
}

// applyTransaction reports whether transaction i can have its recorded outcome in state st. It leaves the resulting
// values of the keys in w.scratch.
func (w *searchWindow) applyTransaction(st *windowState, i int) bool {
	t := &w.txns[i]
	w.budget.Steps -= int64(len(t.effects) + len(st.held)/16)
	w.scratch = append(w.scratch[:0], st.held...)
	for _, e := range t.effects {
		held := &w.scratch[w.keySlot[e.key]]
		if !e.isWrite() {
			if !e.isSatisfiedBy(*held) {
				return t.mode == unmet
			}
			continue
		}
		next := e.content
		if e.kind == add {
			next = w.lookupListAfterAppend(*held, e.content)
		}
		if t.mode != unmet && w.writeBreaksLaterRead(st, i, e, *held, next) {
			return false
		}
		*held = w.keyStateIfObserved(next, beforeAllTimes)
	}
	return t.mode != unmet
}

// shouldExploreState reports whether the search must continue from state st. It need not if st has reached the end of
// the window, or if a state was already visited that differs only in having applied fewer transactions of uncertain
// outcome.
func (w *searchWindow) shouldExploreState(st *windowState) bool {
	w.key = appendLittleEndianUint32s(binary.AppendVarint(w.key[:0], int64(st.kind)), st.held)
	for i, word := range st.done {
		w.key = binary.LittleEndian.AppendUint64(w.key, word&^w.spare[i])
	}
	if st.needsDependent {
		w.key = append(w.key, 1)
	}
	alike := w.met[string(w.key)]
	w.budget.Steps -= stepsOfState/2 + int64(len(w.key)/16+len(alike)*len(st.done)/4)
	if slices.ContainsFunc(alike, func(done transactionSet) bool { return done.isSubsetOf(st.done) }) ||
		w.exceedsSearchWidth(st, alike) {
		return false
	}
	w.met[string(w.key)] = append(alike, st.done)
	w.budget.Steps -= stepsOfState/2 + int64(len(w.txns)/4)
	w.budget.Bytes -= 320 + 4*int64(len(w.key))
	w.states++
	st.number = w.states

	first := slices.IndexFunc(w.due, func(i int) bool { return !st.done.has(i) })
	if first < 0 {
		w.ends = append(w.ends, w.boundaryFromState(st))
		return false
	}
	st.now = w.txns[w.due[first]].ret
	return w.selectNextTransactions(st, w.due[first])
}

// exceedsSearchWidth reports whether to drop the search state st, because at least w.width visited states differ from
// it only in which transactions of uncertain outcome they applied, and applied no more of them than st.
func (w *searchWindow) exceedsSearchWidth(st *windowState, alike []transactionSet) bool {
	if w.optimistic || len(alike) < w.width {
		return false
	}
	done, thrifty := st.done.count(), 0
	for _, other := range alike {
		if other.count() <= done {
			thrifty++
		}
	}
	w.lossy = w.lossy || thrifty >= w.width
	return thrifty >= w.width
}
