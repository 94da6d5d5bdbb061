package linear

import (
	"encoding/binary"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// configuration is one possible state at a cut, the boundary between two windows.
type configuration struct {
	held []content // by key
	done []int32   // the open tasks that have to take effect and did, ascending
	used []int32   // the open optional tasks that took effect, ascending
}

func (s *configuration) bytes() int64 { return 160 + 9*int64(len(s.held)+len(s.done)+len(s.used)) }

// search goes through a plan from cut to cut.
type search struct {
	*plan
	budget *bounded.Budget
	stride int // how many new tasks a window has

	// There can be very many configurations that differ only in the optional tasks that they used. Only width of them
	// pass a cut. The others are dropped, which may miss orders. An optimistic search instead merges them by marking
	// tasks as unused again, which may find orders that do not exist.
	width      int
	optimistic bool
	lossy      bool // configurations have been dropped

	open           []task // called before the cut, and not over
	configurations []*configuration
	reached        int64 // the last cut with a configuration

	taskSlot, keySlot []int32 // the indices of tasks and keys in the window, or -1
}

// decide determines whether tasks, which it modifies, have an order. If not, the responses up to the time reached
// have one.
func (m *model) decide(tasks []task, stride int, budget *bounded.Budget) (_ checker.Status, reached int64) {
	p := newPlan(m, tasks, budget)
	for width := 1; ; width *= 4 {
		s := search{plan: p, budget: budget, stride: stride, width: width}
		found := s.run()
		if !found && s.lossy && !budget.Spent() {
			g := search{plan: p, budget: budget, stride: stride, width: width, optimistic: true}
			if g.run() {
				continue
			}
		}
		switch {
		case budget.Spent():
			return checker.Undecided, s.reached
		case found:
			return checker.Holds, forever
		}
		return checker.Violated, s.reached
	}
}

// run reports whether it found an order.
func (s *search) run() bool {
	s.taskSlot = slices.Repeat([]int32{-1}, len(s.tasks))
	s.keySlot = slices.Repeat([]int32{-1}, int(s.keys))
	start := &configuration{held: make([]content, s.keys)}
	for key := range s.keys {
		start.held[key] = initial(key)
	}
	s.configurations, s.reached = []*configuration{start}, never
	room := s.budget.Bytes
	for rest := s.todo; len(rest) > 0 && len(s.configurations) > 0; {
		n := s.stride
		if slices.ContainsFunc(s.open, func(t task) bool { return t.optional() }) {
			n = max(1, n/8) // configurations are pruned only at cuts
		}
		for n = min(n, len(rest)); n < len(rest) && rest[n].call == rest[n-1].call; {
			n++
		}
		cut := forever
		if n < len(rest) {
			cut = rest[n].call - 1
		}
		s.open, rest = append(s.open, rest[:n]...), rest[n:]
		s.configurations = s.thin(s.cross(cut))
		if s.budget.Spent() {
			return false
		}
		s.budget.Bytes = room
		for _, st := range s.configurations {
			s.budget.Bytes -= st.bytes()
		}
		if len(s.configurations) > 0 {
			s.reached = cut
			s.retire(cut)
		}
	}
	s.budget.Bytes = room
	return len(s.configurations) > 0
}

// retire closes the tasks that are over at a cut.
func (s *search) retire(cut int64) {
	s.open = slices.DeleteFunc(s.open, func(t task) bool {
		if t.ret <= cut || !t.optional() {
			return t.ret <= cut
		}
		if !s.hopeless(&t, cut) && slices.ContainsFunc(s.configurations, func(st *configuration) bool {
			_, used := slices.BinarySearch(st.used, t.id)
			return !used
		}) {
			return false
		}
		for _, st := range s.configurations {
			st.used = slices.DeleteFunc(st.used, func(id int32) bool { return id == t.id })
		}
		return true
	})
}

// hopeless reports whether t begins by demanding a version that can never appear again.
func (s *search) hopeless(t *task, cut int64) bool {
	e := t.effects[0]
	return e.verb == findVersion && s.facts[e.content].written <= cut &&
		!slices.ContainsFunc(s.configurations, func(st *configuration) bool { return e.finds(st.held[e.key]) })
}

// thin drops each configuration that equals another except for having used more optional tasks, and enforces the
// width.
func (s *search) thin(all []*configuration) []*configuration {
	if len(all) < 2 {
		return all
	}
	slices.SortStableFunc(all, func(a, b *configuration) int { return len(a.used) - len(b.used) })
	var kept []*configuration
	alike := make(map[string][]*configuration)
	var key []byte
	for _, st := range all {
		key = appendNumbers(appendNumbers(key[:0], st.held), st.done)
		others := alike[string(key)]
		if s.budget.Steps -= int64(len(key)/16 + len(others)*(1+len(st.used))); s.budget.Spent() {
			return nil
		}
		switch {
		case slices.ContainsFunc(others, func(o *configuration) bool { return subset(o.used, st.used) }):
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

// subset reports whether one ascending list is within another.
func subset(a, b []int32) bool {
	for _, id := range b {
		if len(a) > 0 && a[0] == id {
			a = a[1:]
		}
	}
	return len(a) == 0
}

func appendNumbers[N ~int32](key []byte, numbers []N) []byte {
	for _, n := range numbers {
		key = binary.LittleEndian.AppendUint32(key, uint32(n))
	}
	return key
}
