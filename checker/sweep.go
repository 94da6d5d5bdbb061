package checker

import (
	"math"
	"slices"
)

// never is later than every node.
const never = math.MaxInt32

// clock is a vector clock with one component for each *slot*. The node t is in the past that a clock
// stands for if the component of its lane's slot is greater than t.
type clock []int32

// clockPass visits the nodes in order, and keeps their clocks. Its memory follows what is alive:
//
//   - A node keeps its clock only until the last node that depends on it has been visited.
//   - A lane has a slot only from its first write until nobody will ask about its writes any more. The
//     next lane takes the slot as it is, since old components are less than all of the new lane's nodes.
type clockPass struct {
	*graph
	horizon []int32 // by node: the earliest node that it or a later one asks about, or never

	slot  []int32 // by lane, or None
	owner []int32 // by slot: the lane that has it at the node being visited
	width int     // number of slots

	// A row is the clock of a node, and with layers = 2 a second clock that is the visitor's. The
	// second is inherited in session order alone.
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

// newClockPass prepares a sweep. Asks returns the earliest node that the visitor will ask about at a node,
// or never.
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

// run calls visit for each node, as long as somebody asks. The clock is the node's past without the
// node itself. Run reports false if the budget does not suffice.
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
		*last = max(*last, n*int32(min(s.wrote[n], 1))) // without a branch that nobody can predict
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

// inherit gives a node the row of the one before it in its session, or a copy if others need that.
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

// knows reports whether a node that writes, and is not before the horizon, is in the past of a clock.
func (s *clockPass) knows(c clock, t int32) bool { return c[s.slot[s.lane[t]]] > t }

// surelyKnows is knows for any node; it may miss those that are before the horizon.
func (s *clockPass) surelyKnows(c clock, t int32) bool {
	slot := s.slot[s.lane[t]]
	return slot != None && s.owner[slot] == s.lane[t] && c[slot] > t
}

// lastWriters finds for each lane its last writer of a key that the clock knows. It leaves out those
// before the node from, and those that the clock except knows, unless that is nil. N is the node being
// visited.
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

// beyond returns in how many slots a clock knows more than another one, and the earliest node that
// only it may know, but at least from.
func (c clock) beyond(other clock, from int32) (slots int, earliest int32) {
	earliest = never
	for i, component := range other {
		if c[i] > component {
			slots, earliest = slots+1, min(earliest, component)
		}
	}
	return slots, max(from, earliest)
}

// searchWriters is lastWriters for a key with too many writers to look at each.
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

// pastQuery asks whether the node earlier, which writes, is in the past of the node later.
type pastQuery struct{ earlier, later int32 }

// inPast answers questions in one sweep. It reports false if the budget does not suffice.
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
