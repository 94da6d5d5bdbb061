package checker

import (
	"math"
	"slices"
)

// never is later than every node.
const never = math.MaxInt32

// clock is a vector clock with one component per slot. Node t is in the clock's past if the component for the slot of
// t's lane is greater than t.
type clock []int32

// clockPass visits the nodes in order and computes their vector clocks. It keeps only live state:
//
//   - A node's clock is kept only until the last node that depends on it has been visited.
//   - A lane has a slot only from its first write until no later query can concern its writes. The next lane reuses
//     the slot without clearing it, since old components are less than all of its nodes.
type clockPass struct {
	*graph
	horizon []int32 // by node: the earliest node that it or a later one queries, or never

	slot  []int32 // by lane, or None
	owner []int32 // by slot: the lane that has it at the node being visited
	width int     // number of slots

	// A row is the clock of a node. With layers = 2 it also holds a second clock for the visitor's own use, which is
	// inherited only along session order.
	layers int
	rows   [][]int32
	free   []int32
	row    []int32 // by node
	users  []int32 // by node: how many nodes still need its row
	spent  int64   // bytes of the rows

	passed []int32 // by key: how many of its writers are before the node being visited
	taken  []int32 // by slot: the last call of lastWriters that took a write of it
	calls  int32
}

// newClockPass prepares a pass. needs returns the earliest node that the visitor will query at node n, or never.
func newClockPass(g *graph, layers int, needs func(n int32) int32) *clockPass {
	n := len(g.of)
	if g.scratch == nil {
		g.scratch = make([]int32, 3*n)
	}
	s := &clockPass{graph: g, layers: layers, horizon: g.scratch[:n], row: g.scratch[n : 2*n], users: g.scratch[2*n:]}
	earliest := int32(never)
	for n := g.nodes() - 1; n >= 0; n-- {
		earliest = min(earliest, needs(n))
		s.horizon[n] = earliest
	}
	return s
}

// run calls visit for each node up to the last one that has queries. past is the node's causal past, without the node
// itself. run returns false if it exceeds the budget.
func (s *clockPass) run(visit func(n int32, past clock)) bool {
	end, _ := slices.BinarySearch(s.horizon, never)
	if end == 0 {
		return true
	}
	s.assignSlots(int32(end))
	s.countUsers(int32(end))
	s.passed = make([]int32, len(s.keys))
	defer func() { s.budget.release(s.spent) }()
	for n := range int32(end) {
		past := s.inherit(n)
		if s.budget.exhausted() {
			return false
		}
		links := s.into(n)
		for i := range links {
			if l := &links[i]; l.kind.causal() && l.from != None && !s.surelyKnows(past, l.from) {
				past.join(s.clock(l.from))
			}
		}
		visit(n, past)
		if s.wrote[n] > 0 {
			slot := s.slot[s.lane[n]]
			past[slot], s.owner[slot] = n+1, s.lane[n]
		}
		for i := range links {
			if l := &links[i]; l.kind.causal() && l.from != None {
				s.release(l.from)
			}
		}
		s.release(n)
	}
	return !s.budget.exhausted()
}

func (s *clockPass) assignSlots(end int32) {
	s.slot = nones(len(s.laneSession))
	lastWrite := make([]int32, len(s.laneSession))
	for n := range end {
		last := &lastWrite[s.lane[n]]
		*last = max(*last, n*int32(min(s.wrote[n], 1))) // avoids an unpredictable branch
	}
	var free []int32
	forgotten := int32(0)
	for n := range end {
		if s.slot[s.lane[n]] != None || s.wrote[n] == 0 {
			continue
		}
		for ; forgotten < min(n, s.horizon[n]); forgotten++ {
			if lane := s.lane[forgotten]; s.wrote[forgotten] > 0 && lastWrite[lane] == forgotten {
				free = append(free, s.slot[lane])
			}
		}
		if len(free) == 0 {
			free = append(free, int32(s.width))
			s.width++
		}
		s.slot[s.lane[n]], free = free[len(free)-1], free[:len(free)-1]
	}
	s.owner, s.taken = nones(s.width), make([]int32, s.width)
}

func (s *clockPass) countUsers(end int32) {
	for n := range end {
		s.users[n] = 1 // itself
		if before := s.before[n]; before != None {
			s.users[before]++
		}
		for _, l := range s.into(n) {
			if l.kind.causal() && l.from != None {
				s.users[l.from]++
			}
		}
	}
}

// inherit gives node n the row of its predecessor in the session, or a copy if that row is still needed.
func (s *clockPass) inherit(n int32) clock {
	before := s.before[n]
	switch {
	case before == None:
		s.row[n] = s.newRow()
		clear(s.rows[s.row[n]])
	case s.users[before] == 1:
		s.row[n] = s.row[before]
	default:
		s.row[n] = s.newRow()
		copy(s.rows[s.row[n]], s.rows[s.row[before]])
		s.users[before]--
	}
	return s.clock(n)
}

func (s *clockPass) newRow() int32 {
	if len(s.free) == 0 {
		size, count := s.layers*s.width, min(8+len(s.rows)/4, 256)
		block := make([]int32, size*count)
		for i := range count {
			s.free = append(s.free, int32(len(s.rows)))
			s.rows = append(s.rows, block[i*size:][:size:size])
		}
		bytes := int64(count) * int64(4*size+rowBytes)
		s.spent += bytes
		s.budget.spend(bytes)
	}
	row := s.free[len(s.free)-1]
	s.free = s.free[:len(s.free)-1]
	return row
}

func (s *clockPass) release(n int32) {
	if s.users[n]--; s.users[n] == 0 {
		s.free = append(s.free, s.row[n])
	}
}

// clock returns the clock of the node being visited, or of one that it has a causal link to.
func (s *clockPass) clock(n int32) clock { return s.rows[s.row[n]][:s.width] }

// second returns the visitor's clock of the node being visited.
func (s *clockPass) second(n int32) clock { return s.rows[s.row[n]][s.width:] }

func (c clock) join(other clock) {
	c = c[:len(other)]
	for i, component := range other {
		c[i] = max(c[i], component)
	}
}

// knows reports whether node t is in the past of c. t must write, and must not be before the horizon.
func (s *clockPass) knows(c clock, t int32) bool { return c[s.slot[s.lane[t]]] > t }

// surelyKnows is like knows for any node. It may return a false negative for a node before the horizon.
func (s *clockPass) surelyKnows(c clock, t int32) bool {
	slot := s.slot[s.lane[t]]
	return slot != None && s.owner[slot] == s.lane[t] && c[slot] > t
}

// lastWriters calls found with each lane's last writer of key in the past of c. It skips writers before the node from
// and, if except is not nil, those in the past of except. n is the current node.
func (s *clockPass) lastWriters(n, key, from int32, c, except clock, found func(t int32)) {
	writers := s.writersOf(key)
	passed := int(s.passed[key])
	for passed < len(writers) && writers[passed] < n {
		passed++
	}
	s.passed[key] = int32(passed)
	longerThan := func(count int) bool { return passed > count && writers[passed-1-count] >= from }
	slots := s.width
	if except != nil && longerThan(s.width/4) {
		slots, from = c.beyond(except, from)
	}
	if longerThan(8 * slots) {
		s.searchWriters(key, from, c, except, found)
		return
	}
	s.calls++
	for i := passed - 1; i >= 0 && writers[i] >= from; i-- {
		t := writers[i]
		if slot := s.slot[s.lane[t]]; c[slot] > t && s.taken[slot] != s.calls && (except == nil || except[slot] <= t) {
			s.taken[slot] = s.calls
			found(t)
		}
	}
}

// beyond returns the number of slots in which c is ahead of other, and the earliest node that may be in c's past but
// not in other's, or from if that is later.
func (c clock) beyond(other clock, from int32) (slots int, earliest int32) {
	earliest = never
	for i, component := range other {
		if c[i] > component {
			slots, earliest = slots+1, min(earliest, component)
		}
	}
	return slots, max(from, earliest)
}

// searchWriters implements lastWriters by binary search, for a key with too many writers to scan.
func (s *clockPass) searchWriters(key, from int32, c, except clock, found func(t int32)) {
	sorted := s.writersByLane(key)
	for slot, lane := range s.owner {
		least := from
		if except != nil {
			least = max(least, except[slot])
		}
		if lane == None || c[slot] <= least {
			continue
		}
		i, _ := slices.BinarySearch(sorted, uint64(lane)<<32|uint64(c[slot]))
		if i > 0 && sorted[i-1] >= uint64(lane)<<32|uint64(least) {
			found(int32(uint32(sorted[i-1])))
		}
	}
}

// pastQuery is a query whether the node earlier, which writes, is in the causal past of the node later.
type pastQuery struct{ earlier, later int32 }

// inPast evaluates all queries in one clock pass. ok is false if it exceeds the budget.
func (g *graph) inPast(questions []pastQuery) (yes []bool, ok bool) {
	yes = make([]bool, len(questions))
	first, next := nones(len(g.of)), make([]int32, len(questions))
	for i, q := range questions {
		if g.lane[q.earlier] == g.lane[q.later] || q.earlier > q.later {
			yes[i] = q.earlier < q.later
		} else {
			next[i], first[q.later] = first[q.later], int32(i)
		}
	}
	s := newClockPass(g, 1, func(n int32) int32 {
		earliest := int32(never)
		for i := first[n]; i != None; i = next[i] {
			earliest = min(earliest, questions[i].earlier)
		}
		return earliest
	})
	return yes, s.run(func(n int32, past clock) {
		for i := first[n]; i != None; i = next[i] {
			yes[i] = s.knows(past, questions[i].earlier)
		}
	})
}
