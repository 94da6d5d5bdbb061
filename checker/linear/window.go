package linear

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/anishathalye/porcupine"
)

// The cost of work in steps. A step is about as much as porcupine needs to try an operation.
const (
	stepsToEnter = 16 // for porcupine to set up one operation
	stepsOfState = 24 // to make and keep a state
)

// searchWindow holds the unfinished tasks up to the next window boundary, or cut. Porcupine searches for their orders.
type searchWindow struct {
	*windowedSearch
	cut     int64
	tasks   []searchTask // the open ones, then expiries
	touched []int32      // their keys
	due     []int        // those that have to be done at the cut, by ret
	spare   taskSet      // the optional tasks

	met    map[string][]taskSet // visited states, keyed by everything except their optional tasks
	states uint64
	ends   []*boundaryState

	key     []byte       // scratch space, like the following
	scratch []keyContent //
	near    []int        //
	marks   []uint8      //
}

// windowState is the state of the porcupine model within one search window.
type windowState struct {
	from           *boundaryState
	kind           int32        // states of one kind agree on the keys outside the window
	held           []keyContent // by the key's index in the window
	done           taskSet
	moves          taskSet // the tasks that are worth trying next
	now            int64   // the first ret of a task that is not done
	needsDependent bool    // an unknown task has just taken effect, and the next one has to depend on that
	number         uint64
}

// searchWindowUpTo searches the window that ends at the time cut, and returns all boundary states that are reachable
// from the current ones. For the last window, one state is enough.
func (s *windowedSearch) searchWindowUpTo(cut int64) []*boundaryState {
	w := newSearchWindow(s, cut)
	defer w.clearSlots()
	kinds := make(map[string]int32)
	for _, from := range s.boundaryStates {
		if s.budget.Spent() || w.foundCompleteOrder() {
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
		windowedSearch: s, cut: cut, tasks: slices.Clip(s.open), met: make(map[string][]taskSet, len(s.open)),
	}
	for i, t := range s.open {
		s.taskSlot[t.id] = int32(i)
		for _, e := range t.effects {
			if s.keySlot[e.key] < 0 {
				s.keySlot[e.key] = int32(len(w.touched))
				w.touched = append(w.touched, e.key)
			}
		}
		if t.mode == possible && t.ret <= cut {
			w.tasks = append(w.tasks, searchTask{call: t.ret, ret: t.ret, effects: t.effects, id: t.id, mode: expiry})
		}
	}
	w.spare, w.marks = make(taskSet, bitsetWords(len(w.tasks))), make([]uint8, len(w.touched))
	for i := range w.tasks {
		if t := &w.tasks[i]; t.isOptional() {
			w.spare.set(i)
		} else if t.ret <= cut {
			w.due = append(w.due, i)
		}
	}
	slices.SortFunc(w.due, func(a, b int) int { return cmp.Or(cmp.Compare(w.tasks[a].ret, w.tasks[b].ret), a-b) })
	s.budget.Steps -= int64(len(w.tasks))
	s.budget.Bytes -= 320 * int64(len(w.tasks))
	return w
}

func (w *searchWindow) clearSlots() {
	for _, t := range w.open {
		w.taskSlot[t.id] = -1
	}
	for _, key := range w.touched {
		w.keySlot[key] = -1
	}
}

// foundCompleteOrder reports whether an order of the whole plan has been found.
func (w *searchWindow) foundCompleteOrder() bool { return w.cut == afterAllTimes && len(w.ends) > 0 }

// stateFromBoundary converts a boundary state to the state in which the search of this window starts.
func (w *searchWindow) stateFromBoundary(from *boundaryState, kinds map[string]int32) *windowState {
	st := &windowState{from: from, held: make([]keyContent, len(w.touched)), done: make(taskSet, len(w.spare))}
	outside := slices.Clone(from.held)
	for slot, key := range w.touched {
		st.held[slot], outside[key] = from.held[key], unobservedContent
	}
	w.key = appendNumbers(w.key[:0], outside)
	if kinds[string(w.key)] == 0 {
		kinds[string(w.key)] = int32(len(kinds) + 1)
	}
	st.kind = kinds[string(w.key)]
	for _, id := range slices.Concat(from.done, from.used) {
		st.done.set(int(w.taskSlot[id]))
	}
	return st
}

// boundaryFromState converts a state that has reached the end of the window to a boundary state.
func (w *searchWindow) boundaryFromState(st *windowState) *boundaryState {
	end := &boundaryState{held: slices.Clone(st.from.held)}
	for slot, key := range w.touched {
		end.held[key] = w.contentIfObserved(st.held[slot], w.cut)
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

// exploreOrdersFrom has porcupine try the orders that begin with a state. The model rejects the step that reaches the
// cut, so that porcupine continues with the other orders.
func (w *searchWindow) exploreOrdersFrom(first *windowState) {
	history := make([]porcupine.Operation, 0, len(w.tasks))
	for i := range w.tasks {
		if t := &w.tasks[i]; !first.done.has(i) {
			op := porcupine.Operation{Input: i, Call: t.call, Return: t.ret}
			if t.isOptional() {
				op.Return = afterAllTimes
			}
			history = append(history, op)
		}
	}
	w.budget.Steps -= stepsToEnter * int64(len(history))
	w.budget.Search(porcupine.Model{
		Init: func() any { return first },
		Hash: func(st any) uint64 { return st.(*windowState).number },
		Step: func(st, i, _ any) (bool, any) {
			if w.foundCompleteOrder() {
				return true, st // the remaining tasks are optional
			}
			next := w.nextState(st.(*windowState), i.(int))
			if next == nil {
				return false, st
			}
			return w.shouldExploreState(next) || w.foundCompleteOrder(), next
		},
	}, history)
}

// nextState returns the state after a task, or nil if the task cannot or need not come next.
func (w *searchWindow) nextState(st *windowState, i int) *windowState {
	if !st.moves.has(i) {
		return nil
	}
	t, held := &w.tasks[i], st.held
	if t.mode != expiry && t.hasWrite() { // computeMoves has already checked the reads
		if !w.applyTask(st, i) || t.isOptional() && slices.Equal(w.scratch, held) {
			return nil
		}
		held = slices.Clone(w.scratch)
	}
	next := &windowState{from: st.from, kind: st.kind, held: held, done: slices.Clone(st.done)}
	next.needsDependent = t.mode == unknown && w.keys == 1
	if next.done.set(i); t.mode == expiry {
		next.done.set(int(w.taskSlot[t.id]))
	}
	return next
}

// applyTask reports whether task i can have its recorded outcome in state st. It leaves the resulting contents of the
// keys in w.scratch.
func (w *searchWindow) applyTask(st *windowState, i int) bool {
	t := &w.tasks[i]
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
			next = w.lookupAppended(*held, e.content)
		}
		if t.mode != unmet && w.makesUnsatisfiable(st, i, e, *held, next) {
			return false
		}
		*held = w.contentIfObserved(next, beforeAllTimes)
	}
	return t.mode != unmet
}

// shouldExploreState reports whether the search must continue from a state. It need not if the state is at the cut, or
// if the same state was already visited with a subset of its optional tasks used.
func (w *searchWindow) shouldExploreState(st *windowState) bool {
	w.key = appendNumbers(binary.AppendVarint(w.key[:0], int64(st.kind)), st.held)
	for i, word := range st.done {
		w.key = binary.LittleEndian.AppendUint64(w.key, word&^w.spare[i])
	}
	if st.needsDependent {
		w.key = append(w.key, 1)
	}
	alike := w.met[string(w.key)]
	w.budget.Steps -= stepsOfState/2 + int64(len(w.key)/16+len(alike)*len(st.done)/4)
	if slices.ContainsFunc(alike, func(done taskSet) bool { return done.isSubsetOf(st.done) }) ||
		w.exceedsSearchWidth(st, alike) {
		return false
	}
	w.met[string(w.key)] = append(alike, st.done)
	w.budget.Steps -= stepsOfState/2 + int64(len(w.tasks)/4)
	w.budget.Bytes -= 320 + 4*int64(len(w.key))
	w.states++
	st.number = w.states

	first := slices.IndexFunc(w.due, func(i int) bool { return !st.done.has(i) })
	if first < 0 {
		w.ends = append(w.ends, w.boundaryFromState(st))
		return false
	}
	st.now = w.tasks[w.due[first]].ret
	return w.computeMoves(st, w.due[first])
}

// exceedsSearchWidth reports whether to drop st because at least w.width similar states have been visited that used no
// more optional tasks.
func (w *searchWindow) exceedsSearchWidth(st *windowState, alike []taskSet) bool {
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
