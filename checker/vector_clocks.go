package checker

import (
	"math"
	"slices"
)

// afterAllNodes is a node number that is greater than that of every real node.
const afterAllNodes = math.MaxInt32

// vectorClock represents the set of transactions that causally precede some transaction (its causal past). It has one
// component, or slot, for each active session (more exactly, each session chain; see causalGraph). It includes
// transaction t if the component for t's session is greater than t's node number.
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

	// Each visited transaction has a row that holds its vector clock. If layers is 2, the row also holds a second clock
	// for use by the visit function, which is inherited only from the previous transaction of the session.
	layers int
	rows   [][]int32
	free   []int32
	row    []int32 // by node
	users  []int32 // by node: how many nodes still need its row
	spent  int64   // bytes of the rows

	passed []int32 // by key: how many of its writers are before the node being visited
	taken  []int32 // by slot: the last call of eachSessionLastWriter that took a write of it
	calls  int32
}

// newVectorClockPass prepares a pass that computes the vector clocks of g's transactions in topological order. needs(n)
// returns the earliest transaction that the visit function will look for in the clock of transaction n, or
// afterAllNodes if there is none.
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

// run calls visit for each transaction in topological order, up to the last one whose vector clock is needed. past is
// the transaction's causal past, without the transaction itself. run returns false if it exceeds the memory limit.
func (s *vectorClockPass) run(visit func(n int32, past vectorClock)) bool {
	end, _ := slices.BinarySearch(s.horizon, afterAllNodes)
	if end == 0 {
		return true
	}
	s.assignSlots(int32(end))
	s.countClockReferences(int32(end))
	s.passed = make([]int32, len(s.keys))
	defer func() { s.budget.releaseBytes(s.spent) }()
	for n := range int32(end) {
		past := s.inheritSessionClock(n)
		if s.budget.isOutOfMemory() {
			return false
		}
		links := s.incomingDependencies(n)
		for i := range links {
			if l := &links[i]; l.kind.isCausal() && l.from != None && !s.isDefinitelyInCausalPast(past, l.from) {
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

func (s *vectorClockPass) countClockReferences(end int32) {
	for n := range end {
		s.users[n] = 1 // itself
		if before := s.before[n]; before != None {
			s.users[before]++
		}
		for _, l := range s.incomingDependencies(n) {
			if l.kind.isCausal() && l.from != None {
				s.users[l.from]++
			}
		}
	}
}

// inheritSessionClock initializes the clock of node n from that of its predecessor in the session. It reuses the
// predecessor's memory unless another node still needs that clock.
func (s *vectorClockPass) inheritSessionClock(n int32) vectorClock {
	before := s.before[n]
	switch {
	case before == None:
		s.row[n] = s.allocateClock()
		clear(s.rows[s.row[n]])
	case s.users[before] == 1:
		s.row[n] = s.row[before]
	default:
		s.row[n] = s.allocateClock()
		copy(s.rows[s.row[n]], s.rows[s.row[before]])
		s.users[before]--
	}
	return s.clockOf(n)
}

func (s *vectorClockPass) allocateClock() int32 {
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

// clockOf returns the vector clock of transaction n, which must be the one being visited or a direct causal dependency
// of it.
func (s *vectorClockPass) clockOf(n int32) vectorClock { return s.rows[s.row[n]][:s.width] }

// auxiliaryClock returns the second clock of the node being visited, which is reserved for the visit function.
func (s *vectorClockPass) auxiliaryClock(n int32) vectorClock { return s.rows[s.row[n]][s.width:] }

func (c vectorClock) join(other vectorClock) {
	c = c[:len(other)]
	for i, component := range other {
		c[i] = max(c[i], component)
	}
}

// isInCausalPast reports whether vector clock c includes transaction t. t must contain a write, and must not be earlier
// than the transactions returned by the needs function of newVectorClockPass.
func (s *vectorClockPass) isInCausalPast(c vectorClock, t int32) bool {
	return c[s.slot[s.chain[t]]] > t
}

// isDefinitelyInCausalPast is like isInCausalPast, but accepts any node. It may return false for a node that is in the
// causal past but is earlier than the nodes that this pass tracks.
func (s *vectorClockPass) isDefinitelyInCausalPast(c vectorClock, t int32) bool {
	slot := s.slot[s.chain[t]]
	return slot != None && s.owner[slot] == s.chain[t] && c[slot] > t
}

// eachSessionLastWriter calls found, for each session, with its last transaction that writes key and is included in
// vector clock c. It skips transactions numbered below from and, if except is not nil, those that the clock except
// includes. n is the transaction being visited.
func (s *vectorClockPass) eachSessionLastWriter(n, key, from int32, c, except vectorClock, found func(t int32)) {
	writers := s.writersOf(key)
	passed := int(s.passed[key])
	for passed < len(writers) && writers[passed] < n {
		passed++
	}
	s.passed[key] = int32(passed)
	longerThan := func(count int) bool { return passed > count && writers[passed-1-count] >= from }
	slots := s.width
	if except != nil && longerThan(s.width/4) {
		slots, from = c.countComponentsAheadOf(except, from)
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

// countComponentsAheadOf returns the number of components in which c is greater than other. It also returns the
// earliest transaction that c may include and other does not, or from if that is later.
func (c vectorClock) countComponentsAheadOf(other vectorClock, from int32) (slots int, earliest int32) {
	earliest = afterAllNodes
	for i, component := range other {
		if c[i] > component {
			slots, earliest = slots+1, min(earliest, component)
		}
	}
	return slots, max(from, earliest)
}

// binarySearchLastWriters implements eachSessionLastWriter by binary search, for a key with too many writers to scan.
func (s *vectorClockPass) binarySearchLastWriters(key, from int32, c, except vectorClock, found func(t int32)) {
	sorted := s.writersSortedBySession(key)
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

// causalPastQuery is a pair of graph nodes, for which evaluateCausalPastQueries determines whether the first causally
// precedes the second. The first must contain a write.
type causalPastQuery struct{ earlier, later int32 }

// evaluateCausalPastQueries evaluates all queries while computing the vector clocks only once. ok is false if it
// exceeds the budget.
func (g *causalGraph) evaluateCausalPastQueries(queries []causalPastQuery) (yes []bool, ok bool) {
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
			yes[i] = s.isInCausalPast(past, queries[i].earlier)
		}
	})
}
