package checker

import (
	"math"
	"slices"
)

// afterAllNodes is a node number that is greater than that of every real node.
const afterAllNodes = math.MaxInt32

// vectorClock has one component, or slot, for each active session chain (see causalGraph). Node t is in the clock's
// past if the component for t's chain is greater than t.
type vectorClock []int32

// vectorClockPass visits the nodes in order and computes their vector clocks. It keeps only live state:
//
//   - A node's clock is kept only until the last node that depends on it has been visited.
//   - A session chain has a slot only from its first write until no later query can concern its writes. The next
//     chain reuses the slot without clearing it, since old components are less than all of its nodes.
type vectorClockPass struct {
	*causalGraph
	horizon []int32 // by node: the earliest node that it or a later one queries, or afterAllNodes

	slot  []int32 // by chain, or None
	owner []int32 // by slot: the chain that has it at the node being visited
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
	taken  []int32 // by slot: the last call of eachLastWriter that took a write of it
	calls  int32
}

// newVectorClockPass prepares a pass. needs returns the earliest node that the visitor will query at node n, or
// afterAllNodes.
func newVectorClockPass(g *causalGraph, layers int, needs func(n int32) int32) *vectorClockPass {
	n := len(g.transactionAt)
	if g.scratch == nil {
		g.scratch = make([]int32, 3*n)
	}
	s := &vectorClockPass{
		causalGraph: g, layers: layers, horizon: g.scratch[:n], row: g.scratch[n : 2*n], users: g.scratch[2*n:],
	}
	earliest := int32(afterAllNodes)
	for n := g.nodeCount() - 1; n >= 0; n-- {
		earliest = min(earliest, needs(n))
		s.horizon[n] = earliest
	}
	return s
}

// run calls visit for each node up to the last one that has queries. past is the node's causal past, without the node
// itself. run returns false if it exceeds the budget.
func (s *vectorClockPass) run(visit func(n int32, past vectorClock)) bool {
	end, _ := slices.BinarySearch(s.horizon, afterAllNodes)
	if end == 0 {
		return true
	}
	s.assignSlots(int32(end))
	s.countClockUsers(int32(end))
	s.passed = make([]int32, len(s.keys))
	defer func() { s.budget.releaseBytes(s.spent) }()
	for n := range int32(end) {
		past := s.inheritClock(n)
		if s.budget.isOutOfMemory() {
			return false
		}
		links := s.linksInto(n)
		for i := range links {
			if l := &links[i]; l.kind.isCausal() && l.from != None && !s.isDefinitelyInPast(past, l.from) {
				past.join(s.clockOf(l.from))
			}
		}
		visit(n, past)
		if s.wrote[n] > 0 {
			slot := s.slot[s.chain[n]]
			past[slot], s.owner[slot] = n+1, s.chain[n]
		}
		for i := range links {
			if l := &links[i]; l.kind.isCausal() && l.from != None {
				s.releaseClock(l.from)
			}
		}
		s.releaseClock(n)
	}
	return !s.budget.isOutOfMemory()
}

func (s *vectorClockPass) assignSlots(end int32) {
	s.slot = filledWithNone(len(s.chainSession))
	lastWrite := make([]int32, len(s.chainSession))
	for n := range end {
		last := &lastWrite[s.chain[n]]
		*last = max(*last, n*int32(min(s.wrote[n], 1))) // avoids an unpredictable branch
	}
	var free []int32
	forgotten := int32(0)
	for n := range end {
		if s.slot[s.chain[n]] != None || s.wrote[n] == 0 {
			continue
		}
		for ; forgotten < min(n, s.horizon[n]); forgotten++ {
			if chain := s.chain[forgotten]; s.wrote[forgotten] > 0 && lastWrite[chain] == forgotten {
				free = append(free, s.slot[chain])
			}
		}
		if len(free) == 0 {
			free = append(free, int32(s.width))
			s.width++
		}
		s.slot[s.chain[n]], free = free[len(free)-1], free[:len(free)-1]
	}
	s.owner, s.taken = filledWithNone(s.width), make([]int32, s.width)
}

func (s *vectorClockPass) countClockUsers(end int32) {
	for n := range end {
		s.users[n] = 1 // itself
		if before := s.before[n]; before != None {
			s.users[before]++
		}
		for _, l := range s.linksInto(n) {
			if l.kind.isCausal() && l.from != None {
				s.users[l.from]++
			}
		}
	}
}

// inheritClock initializes the clock of node n from that of its predecessor in the session. It reuses the predecessor's
// memory unless another node still needs that clock.
func (s *vectorClockPass) inheritClock(n int32) vectorClock {
	before := s.before[n]
	switch {
	case before == None:
		s.row[n] = s.allocateClockRow()
		clear(s.rows[s.row[n]])
	case s.users[before] == 1:
		s.row[n] = s.row[before]
	default:
		s.row[n] = s.allocateClockRow()
		copy(s.rows[s.row[n]], s.rows[s.row[before]])
		s.users[before]--
	}
	return s.clockOf(n)
}

func (s *vectorClockPass) allocateClockRow() int32 {
	if len(s.free) == 0 {
		size, count := s.layers*s.width, min(8+len(s.rows)/4, 256)
		block := make([]int32, size*count)
		for i := range count {
			s.free = append(s.free, int32(len(s.rows)))
			s.rows = append(s.rows, block[i*size:][:size:size])
		}
		bytes := int64(count) * int64(4*size+rowBytes)
		s.spent += bytes
		s.budget.chargeBytes(bytes)
	}
	row := s.free[len(s.free)-1]
	s.free = s.free[:len(s.free)-1]
	return row
}

func (s *vectorClockPass) releaseClock(n int32) {
	if s.users[n]--; s.users[n] == 0 {
		s.free = append(s.free, s.row[n])
	}
}

// clockOf returns the clock of the node being visited, or of one that it has a causal link to.
func (s *vectorClockPass) clockOf(n int32) vectorClock { return s.rows[s.row[n]][:s.width] }

// auxiliaryClock returns the second clock of the node being visited, which is reserved for the visit function.
func (s *vectorClockPass) auxiliaryClock(n int32) vectorClock { return s.rows[s.row[n]][s.width:] }

func (c vectorClock) join(other vectorClock) {
	c = c[:len(other)]
	for i, component := range other {
		c[i] = max(c[i], component)
	}
}

// isInPast reports whether node t is in the causal past of clock c. t must contain a write, and must not be earlier
// than the nodes that were announced to newVectorClockPass.
func (s *vectorClockPass) isInPast(c vectorClock, t int32) bool { return c[s.slot[s.chain[t]]] > t }

// isDefinitelyInPast is like isInPast, but accepts any node. It may return false for a node that is in the past but is
// too early to be tracked.
func (s *vectorClockPass) isDefinitelyInPast(c vectorClock, t int32) bool {
	slot := s.slot[s.chain[t]]
	return slot != None && s.owner[slot] == s.chain[t] && c[slot] > t
}

// eachLastWriter calls found with each session chain's last writer of key in the past of c. It skips writers before the
// node from and, if except is not nil, those in the past of except. n is the current node.
func (s *vectorClockPass) eachLastWriter(n, key, from int32, c, except vectorClock, found func(t int32)) {
	writers := s.writersOf(key)
	passed := int(s.passed[key])
	for passed < len(writers) && writers[passed] < n {
		passed++
	}
	s.passed[key] = int32(passed)
	longerThan := func(count int) bool { return passed > count && writers[passed-1-count] >= from }
	slots := s.width
	if except != nil && longerThan(s.width/4) {
		slots, from = c.slotsAheadOf(except, from)
	}
	if longerThan(8 * slots) {
		s.binarySearchLastWriters(key, from, c, except, found)
		return
	}
	s.calls++
	for i := passed - 1; i >= 0 && writers[i] >= from; i-- {
		t := writers[i]
		if slot := s.slot[s.chain[t]]; c[slot] > t && s.taken[slot] != s.calls && (except == nil || except[slot] <= t) {
			s.taken[slot] = s.calls
			found(t)
		}
	}
}

// slotsAheadOf returns the number of slots in which c is ahead of other, and the earliest node that may be in c's past
// but not in other's, or from if that is later.
func (c vectorClock) slotsAheadOf(other vectorClock, from int32) (slots int, earliest int32) {
	earliest = afterAllNodes
	for i, component := range other {
		if c[i] > component {
			slots, earliest = slots+1, min(earliest, component)
		}
	}
	return slots, max(from, earliest)
}

// binarySearchLastWriters implements eachLastWriter by binary search, for a key with too many writers to scan.
func (s *vectorClockPass) binarySearchLastWriters(key, from int32, c, except vectorClock, found func(t int32)) {
	sorted := s.writersByChain(key)
	for slot, chain := range s.owner {
		least := from
		if except != nil {
			least = max(least, except[slot])
		}
		if chain == None || c[slot] <= least {
			continue
		}
		i, _ := slices.BinarySearch(sorted, uint64(chain)<<32|uint64(c[slot]))
		if i > 0 && sorted[i-1] >= uint64(chain)<<32|uint64(least) {
			found(int32(uint32(sorted[i-1])))
		}
	}
}

// causalPastQuery is a query whether the node earlier, which must contain a write, is in the causal past of the node
// later.
type causalPastQuery struct{ earlier, later int32 }

// evaluatePastQueries evaluates all queries in one clock pass. ok is false if it exceeds the budget.
func (g *causalGraph) evaluatePastQueries(queries []causalPastQuery) (yes []bool, ok bool) {
	yes = make([]bool, len(queries))
	first, next := filledWithNone(len(g.transactionAt)), make([]int32, len(queries))
	for i, q := range queries {
		if g.chain[q.earlier] == g.chain[q.later] || q.earlier > q.later {
			yes[i] = q.earlier < q.later
		} else {
			next[i], first[q.later] = first[q.later], int32(i)
		}
	}
	s := newVectorClockPass(g, 1, func(n int32) int32 {
		earliest := int32(afterAllNodes)
		for i := first[n]; i != None; i = next[i] {
			earliest = min(earliest, queries[i].earlier)
		}
		return earliest
	})
	return yes, s.run(func(n int32, past vectorClock) {
		for i := first[n]; i != None; i = next[i] {
			yes[i] = s.isInPast(past, queries[i].earlier)
		}
	})
}
