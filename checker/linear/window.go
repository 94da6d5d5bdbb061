package linear

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/anishathalye/porcupine"
)

// The cost of work in steps. A step is about as much as porcupine needs to try an operation.
const (
	stepsToEnter = 16 // for porcupine to take in an operation
	stepsOfState = 24 // to make and keep a state
)

// window is the open tasks of a search up to the next cut. Porcupine orders them.
type window struct {
	*search
	cut     int64
	tasks   []task  // the open ones, then expiries
	touched []int32 // their keys
	due     []int   // those that have to be done at the cut, by ret
	spare   bits    // the optional tasks

	met    map[string][]bits // visited states, keyed by everything except their optional tasks
	states uint64
	ends   []*configuration

	key     []byte    // scratch space, like the following
	scratch []content //
	near    []int     //
	marks   []uint8   //
}

// state is a state of the model that porcupine is given.
type state struct {
	from           *configuration
	kind           int32     // configurations of one kind agree on the keys outside the window
	held           []content // by the key's index in the window
	done           bits
	moves          bits  // the tasks that are worth trying next
	now            int64 // the first ret of a task that is not done
	needsDependent bool  // an unknown task has just taken effect, and the next one has to depend on that
	number         uint64
}

// cross returns all configurations at the cut that are reachable from the current ones. At the last cut, one is
// enough.
func (s *search) cross(cut int64) []*configuration {
	w := newWindow(s, cut)
	defer w.close()
	kinds := make(map[string]int32)
	for _, from := range s.configurations {
		if s.budget.Spent() || w.finished() {
			break
		}
		if first := w.enter(from, kinds); w.admit(first) {
			w.explore(first)
		}
	}
	return w.ends
}

func newWindow(s *search, cut int64) *window {
	w := &window{search: s, cut: cut, tasks: slices.Clip(s.open), met: make(map[string][]bits, len(s.open))}
	for i, t := range s.open {
		s.taskSlot[t.id] = int32(i)
		for _, e := range t.effects {
			if s.keySlot[e.key] < 0 {
				s.keySlot[e.key] = int32(len(w.touched))
				w.touched = append(w.touched, e.key)
			}
		}
		if t.mode == possible && t.ret <= cut {
			w.tasks = append(w.tasks, task{call: t.ret, ret: t.ret, effects: t.effects, id: t.id, mode: expiry})
		}
	}
	w.spare, w.marks = make(bits, words(len(w.tasks))), make([]uint8, len(w.touched))
	for i := range w.tasks {
		if t := &w.tasks[i]; t.optional() {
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

func (w *window) close() {
	for _, t := range w.open {
		w.taskSlot[t.id] = -1
	}
	for _, key := range w.touched {
		w.keySlot[key] = -1
	}
}

// finished reports whether an order of the whole plan has been found.
func (w *window) finished() bool { return w.cut == forever && len(w.ends) > 0 }

// enter returns the state for a configuration.
func (w *window) enter(from *configuration, kinds map[string]int32) *state {
	st := &state{from: from, held: make([]content, len(w.touched)), done: make(bits, len(w.spare))}
	outside := slices.Clone(from.held)
	for slot, key := range w.touched {
		st.held[slot], outside[key] = from.held[key], unseen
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

// leave returns the configuration for a state at the cut.
func (w *window) leave(st *state) *configuration {
	end := &configuration{held: slices.Clone(st.from.held)}
	for slot, key := range w.touched {
		end.held[key] = w.visible(st.held[slot], w.cut)
	}
	for i := range w.open {
		switch t := &w.open[i]; {
		case t.ret <= w.cut || !st.done.has(i):
		case t.optional():
			end.used = append(end.used, t.id)
		default:
			end.done = append(end.done, t.id)
		}
	}
	w.budget.Steps -= int64(len(end.held) / 8)
	w.budget.Bytes -= 2 * end.bytes() // with its key in the next window
	return end
}

// explore has porcupine try the orders that begin with a state. The model rejects the step that reaches the cut, so
// that porcupine continues with the other orders.
func (w *window) explore(first *state) {
	history := make([]porcupine.Operation, 0, len(w.tasks))
	for i := range w.tasks {
		if t := &w.tasks[i]; !first.done.has(i) {
			op := porcupine.Operation{Input: i, Call: t.call, Return: t.ret}
			if t.optional() {
				op.Return = forever
			}
			history = append(history, op)
		}
	}
	w.budget.Steps -= stepsToEnter * int64(len(history))
	w.budget.Search(porcupine.Model{
		Init: func() any { return first },
		Hash: func(st any) uint64 { return st.(*state).number },
		Step: func(st, i, _ any) (bool, any) {
			if w.finished() {
				return true, st // the remaining tasks are optional
			}
			next := w.step(st.(*state), i.(int))
			if next == nil {
				return false, st
			}
			return w.admit(next) || w.finished(), next
		},
	}, history)
}

// step returns the state after a task, or nil if the task cannot or need not come next.
func (w *window) step(st *state, i int) *state {
	if !st.moves.has(i) {
		return nil
	}
	t, held := &w.tasks[i], st.held
	if t.mode != expiry && t.writes() { // the moves have only reads that fit
		if !w.apply(st, i) || t.optional() && slices.Equal(w.scratch, held) {
			return nil
		}
		held = slices.Clone(w.scratch)
	}
	next := &state{from: st.from, kind: st.kind, held: held, done: slices.Clone(st.done)}
	next.needsDependent = t.mode == unknown && w.keys == 1
	if next.done.set(i); t.mode == expiry {
		next.done.set(int(w.taskSlot[t.id]))
	}
	return next
}

// apply reports whether task i can have its recorded outcome in state st. It leaves the resulting contents of the
// keys in w.scratch.
func (w *window) apply(st *state, i int) bool {
	t := &w.tasks[i]
	w.budget.Steps -= int64(len(t.effects) + len(st.held)/16)
	w.scratch = append(w.scratch[:0], st.held...)
	for _, e := range t.effects {
		held := &w.scratch[w.keySlot[e.key]]
		if !e.writes() {
			if !e.finds(*held) {
				return t.mode == unmet
			}
			continue
		}
		next := e.content
		if e.verb == add {
			next = w.appended(*held, e.content)
		}
		if t.mode != unmet && w.makesUnsatisfiable(st, i, e, *held, next) {
			return false
		}
		*held = w.visible(next, never)
	}
	return t.mode != unmet
}

// admit reports whether the search must continue from a state. It need not if the state is at the cut, or if the same
// state was already visited with a subset of its optional tasks used.
func (w *window) admit(st *state) bool {
	w.key = appendNumbers(binary.AppendVarint(w.key[:0], int64(st.kind)), st.held)
	for i, word := range st.done {
		w.key = binary.LittleEndian.AppendUint64(w.key, word&^w.spare[i])
	}
	if st.needsDependent {
		w.key = append(w.key, 1)
	}
	alike := w.met[string(w.key)]
	w.budget.Steps -= stepsOfState/2 + int64(len(w.key)/16+len(alike)*len(st.done)/4)
	if slices.ContainsFunc(alike, func(done bits) bool { return done.within(st.done) }) || w.crowded(st, alike) {
		return false
	}
	w.met[string(w.key)] = append(alike, st.done)
	w.budget.Steps -= stepsOfState/2 + int64(len(w.tasks)/4)
	w.budget.Bytes -= 320 + 4*int64(len(w.key))
	w.states++
	st.number = w.states

	first := slices.IndexFunc(w.due, func(i int) bool { return !st.done.has(i) })
	if first < 0 {
		w.ends = append(w.ends, w.leave(st))
		return false
	}
	st.now = w.tasks[w.due[first]].ret
	return w.choose(st, w.due[first])
}

// crowded reports whether to drop a state because width similar states have used no more optional tasks.
func (w *window) crowded(st *state, alike []bits) bool {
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
