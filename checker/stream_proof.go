package checker

import "slices"

// A stream proves that a history is consistent by checking stronger conditions. Each node gets a place: the number of
// operations before it in an order that contains co. With R the reach, the conditions are:
//
//	order       a node precedes all nodes that are more than R places after it
//	visibility  a read sees all writes that are more than R places before it, unless they are dormant
//
// A store whose replicas and clocks lag by less than R satisfies both. They make the proof local: a read needs only
// the clocks of the last R places, and the order needs arcs only between nodes within R of each other. An order
// exists if the arcs have no cycle and no path leads back by more than R.
//
// A node is settled when it has a place, its reads are matched to writes, and their conflicts are arcs.
//
// A write of unknown outcome gets its place when it is first read, since it may take effect at any time. For a
// transaction, that would also revive its other writes, which may have been overwritten long ago. So a transaction
// gets its place when it arrives, and is dormant until it is read.

// settledNode is a settled node that is still in the window.
type settledNode struct {
	head    int32 // its first operation
	place   int64
	dormant bool

	// The greatest place with a path to this node, and the least place with a path from it. Both include the node
	// itself and evicted nodes.
	latest, earliest int64
}

// arc orders one node before another.
type arc struct{ from, to int32 }

// proof is one round of settling nodes. Its graph begins with the nodes that are already settled, and its nodes end
// before the first one that cannot be settled yet.
type proof struct {
	*graph
	stream *Stream
	nodes  []settledNode
	arcs   []arc
	first  int32 // the first node that was not settled before
	places int64 // the next one

	reason      string // why the proof failed, or stopped before the tail
	failed      bool
	outOfMemory bool // it failed at the memory limit

	sorted
}

// tail returns how many of the last operations a round leaves unsettled, because a write that matches one of their
// reads, or the rest of their transaction, may still arrive.
func (s *Stream) tail() int64 { return s.reach/2 + 1 }

// workBytes is the limit for a check of the window.
func (s *Stream) workBytes() int64 { return min(max(s.bytes()/2, 1<<20), s.freeBytes()) }

// settle extends the proof and evicts the operations that it no longer needs. If the proof fails for the whole
// window, it retries with shorter prefixes, since a write that explains a later read may still arrive. It returns the
// first reason for failing or stopping early, if any.
func (s *Stream) settle() (reason string, err error) {
	for _, eighths := range []int{8, 6, 4} {
		n := len(s.operations) - len(s.operations)/8*(8-eighths)
		p, err := s.prove(n, int(s.tail()))
		if err != nil {
			return "", err
		}
		if reason == "" {
			reason = p.reason
		}
		if !p.failed {
			for i := n; i < len(s.operations); i++ {
				s.invalidate(&s.operations[i])
			}
			p.forget()
			break
		}
	}
	return reason, nil
}

// prove tries to settle the first n operations of the window, except for the last tail of them.
func (s *Stream) prove(n, tail int) (*proof, error) {
	p := &proof{stream: s, first: int32(len(s.settled)), places: s.places}
	if s.lists {
		return p.fail("lists are decided only while the whole history fits in memory; " + s.advice()), nil
	}
	for i := n; i < len(s.marks); i++ {
		if s.marks[i].settled {
			n = i + 1
		}
	}
	x, err := newIndex(History{Operations: s.operations[:n], Exact: s.Exact})
	if err != nil {
		return nil, err
	}
	limits := s.options.Limits
	limits.Bytes = s.workBytes()
	x.link(limits)
	stuck := s.pin(x)
	if len(x.choices) > 0 {
		if v := (&chooser{index: x, limits: limits}).decide(CausalConvergence); v.Status == Undecided {
			return p.fail(v.Reason), nil
		} else if v.Status == Violated {
			return p.blame(int32(v.Witness[len(v.Witness)-1])), nil
		}
		for _, c := range x.choices {
			if l := x.links[c.link]; l.kind != returned {
				stuck[l.operation] = true
			}
		}
	}
	p.graph = s.arrange(x, limits)
	p.place(stuck, tail)
	p.record()
	if p.conflicts(); !p.failed {
		p.sort()
	}
	if p.outOfMemory && s.places == 0 && s.reach >= 4 { // no earlier proof depends on the reach
		s.reach /= 4
		return s.prove(n, tail)
	}
	if !p.failed {
		p.recordAssumptions()
	}
	return p, nil
}

func (p *proof) fail(reason string) *proof {
	p.failed, p.reason = true, reason
	return p
}

// blame fails the proof because operation violates its conditions.
func (p *proof) blame(operation int32) *proof {
	s := p.stream
	return p.fail(s.locate(operation) + " is wrong in a way that the stream cannot prove, or out of order by " +
		"more than " + plural(int(s.reach), "operation") + "; " + s.advice())
}

// pin restores the origins of settled reads and tokens, and restricts the other reads to the writes within reach. It
// opens the links that have no possible origin, and returns their operations.
func (s *Stream) pin(x *index) (stuck map[int32]bool) {
	stuck = make(map[int32]bool)
	for i := range x.links {
		switch l := &x.links[i]; {
		case s.marks[l.operation].settled && l.kind == viaToken:
			l.origin = s.marks[l.operation].tokenOrigin
		case s.marks[l.operation].settled:
			l.kind, l.origin = returned, s.marks[l.operation].source
		case l.kind > open:
			stuck[l.operation], l.origin = true, gone
		}
		if l := &x.links[i]; l.origin == gone {
			l.kind, l.origin = open, None
		}
	}
	for _, read := range x.unattributed {
		stuck[read] = true
	}
	x.choices = slices.DeleteFunc(x.choices, func(c choice) bool { return s.marks[x.links[c.link].operation].settled })
	if len(x.choices) > 0 {
		s.narrow(x)
	}
	return stuck
}

// narrow removes from each choice the writes that the proof's conditions show to be overwritten. A plan requires
// choices that share a list to keep sharing it, so the first of them determines the cut.
func (s *Stream) narrow(x *index) {
	writes := make([][]int32, len(x.keys))
	for i := range int32(len(x.key)) {
		if x.isLastWrite(i) && x.is(i, acked) {
			writes[x.key[i]] = append(writes[x.key[i]], i)
		}
	}
	// before returns how many of some operations arrived more than the reach before another one.
	before := func(operations []int32, other int32) int {
		n, _ := slices.BinarySearchFunc(operations, s.marks[other].ordinal-s.reach, func(i int32, limit int64) int {
			if i == None || s.marks[i].ordinal < limit {
				return -1
			}
			return 1
		})
		return n
	}
	cuts := make(map[*int32]int)
	for i := range x.choices {
		c := &x.choices[i]
		l := &x.links[c.link]
		from, known := cuts[&c.writes[0]]
		if seen := before(writes[l.key], l.operation); !known && seen > 0 {
			from = min(before(c.writes, writes[l.key][seen-1]), len(c.writes)-1)
		}
		cuts[&c.writes[0]], c.writes = from, c.writes[from:]
	}
}

// arrange is like newGraph, but puts the settled nodes first, in the order of their places. Those of unknown outcome
// count as having happened, since their readers may have been evicted.
func (s *Stream) arrange(x *index, limits Limits) *graph {
	g := &graph{index: x, budget: newBudget(x, limits), node: nones(len(x.head))}
	g.of, g.before, g.lane = make([]int32, 0, len(x.head)), make([]int32, 0, len(x.head)), make([]int32, 0, len(x.head))
	for n, settled := range s.settled {
		t := x.transaction[settled.head]
		g.node[t], g.of = int32(n), append(g.of, t)
	}
	var stack []placement
	prompt := x.placedOnArrival()
	for t := range int32(len(x.head)) {
		if g.node[t] == None && (x.acknowledged(t) || prompt[t]) {
			stack = g.place(t, stack)
		}
	}
	g.connect()
	g.listWriters()
	return g
}

// placedOnArrival returns which transactions get a place even if their outcome is unknown: those with several writes.
// One that contains a swap must have been read, because its expected version would count as a read.
func (x *index) placedOnArrival() []bool {
	prompt := make([]bool, len(x.head))
	if !x.uncertain || x.next == nil {
		return prompt
	}
	for _, l := range x.links {
		if l.kind == returned && l.origin != None && x.is(l.operation, acked) {
			prompt[x.transaction[l.origin]] = true
		}
	}
	for t, read := range prompt {
		writes, swaps := 0, false
		for i := range x.operationsOf(int32(t)) {
			if swaps = swaps || x.is(i, reading); x.is(i, writing) {
				writes++
			}
		}
		prompt[t] = writes > 1 && (read || !swaps)
	}
	return prompt
}

// place assigns places to the nodes, up to the first one that cannot be settled yet.
func (p *proof) place(stuck map[int32]bool, tail int) {
	s := p.stream
	unfinished := make(map[int]bool) // transactions
	for i := len(p.key); i < len(s.operations); i++ {
		unfinished[s.operations[i].Transaction] = s.operations[i].Transaction != 0
	}
	p.nodes = append(make([]settledNode, 0, len(p.of)), s.settled...)
	for n := p.first; n < int32(len(p.of)); n++ {
		head, length := p.head[p.of[n]], int64(0)
		for i := range p.operationsOf(p.of[n]) {
			if length++; len(stuck) > 0 && stuck[i] {
				p.reason = s.locate(i) +
					" depends on a write that the stream has evicted, or that has not arrived in time; " + s.advice()
				return
			}
			if int(i) >= len(p.key)-tail || len(unfinished) > 0 && unfinished[s.operations[i].Transaction] {
				return
			}
		}
		if p.before[n] >= n || slices.ContainsFunc(p.into(n), func(l link) bool { return l.from >= n }) {
			p.reason = s.locate(head) + " depends on itself; " + s.advice()
			return
		}
		p.nodes = append(p.nodes, settledNode{
			head: head, place: p.places, latest: p.places, earliest: p.places, dormant: !p.isAcked(n),
		})
		p.places += length
	}
}

// record saves the origins of the new nodes' links in their marks, and adds arcs for them.
func (p *proof) record() {
	marks := p.stream.marks
	p.arcs = append(make([]arc, 0, len(p.stream.arcs)+2*len(p.nodes)), p.stream.arcs...)
	for n := p.first; n < int32(len(p.nodes)); n++ {
		for i := range p.operationsOf(p.of[n]) {
			marks[i].source, marks[i].tokenOrigin = gone, gone
		}
		if p.before[n] != None {
			p.arcs = append(p.arcs, arc{p.before[n], n})
		}
		for _, l := range p.into(n) {
			if l.kind == viaToken {
				marks[l.operation].tokenOrigin = l.origin
			} else {
				marks[l.operation].source = l.origin
			}
			if l.from != None {
				p.arcs = append(p.arcs, arc{l.from, n})
			}
		}
	}
}

// recordAssumptions checks and records the two assumptions that depend on an operation's absence: a read may return
// an unversioned write only if no write has its version, and a token can be ignored only if no operation receives it.
func (p *proof) recordAssumptions() {
	s := p.stream
	type loan struct {
		name uint64
		read int32 // None for a token
	}
	var loans []loan
	for n := p.first; n < int32(len(p.nodes)); n++ {
		for i := range p.operationsOf(p.of[n]) {
			op := &s.operations[i]
			if p.is(i, follows) {
				if _, known := p.tokens[op.After]; !known {
					loans = append(loans, loan{nameOf(tokenName, "", op.After), None})
				}
			}
			if p.readsUnknownVersion(i) {
				loans = append(loans, loan{nameOf(versionName, op.Key, op.wanted()), i})
			}
		}
	}
	names := make(map[uint64]evictionMatch)
	for _, l := range loans {
		names[l.name] = evictionMatch{}
	}
	s.evictions.search(names)
	for _, l := range loans {
		if l.read != None && !s.assumedAbsent[l.name] && (names[l.name].count > 0 || s.evictions.mayHaveDropped(l.name)) {
			p.fail(s.tooFar("a write that matches " + s.locate(l.read) + " may have arrived"))
			return
		}
		if l.read != None && !p.claim(l.read, l.name) {
			p.blame(l.read)
			return
		}
	}
	for _, l := range loans {
		if names[l.name].count == 0 {
			s.assumedAbsent = put(s.assumedAbsent, l.name, true)
		}
	}
}

// claim reports whether a read of a version that no write has is consistent with all earlier such reads: each version
// has one value, and each write one version. The versions then never outnumber the writes.
func (p *proof) claim(read int32, version uint64) bool {
	s := p.stream
	agrees := func(name, other uint64) bool {
		if earlier, known := s.claims[name]; known {
			return earlier == other
		}
		s.claims = put(s.claims, name, other)
		return true
	}
	write := s.marks[read].source // gone if the write is in the read's own transaction
	return agrees(version, nameOf(valueName, "", p.unversioned.value(p.index, read).text)) &&
		(write < 0 || agrees(nameOf(ordinalName, "", decimal(s.marks[write].ordinal)), version))
}
