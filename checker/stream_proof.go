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

// settledNode is a transaction that the consistency proof already covers and that the stream still retains.
type settledNode struct {
	head    int32 // its first operation
	place   int64
	dormant bool

	// The greatest place with a path to this node, and the least place with a path from it. Both include the node
	// itself and evicted nodes.
	latest, earliest int64
}

// orderArc orders one node before another.
type orderArc struct{ from, to int32 }

// proofRound is one round of extending the stream's consistency proof to newly arrived operations. Its graph begins
// with the nodes that are already settled, and its nodes end before the first one that cannot be settled yet.
type proofRound struct {
	*causalGraph
	stream *Stream
	nodes  []settledNode
	arcs   []orderArc
	first  int32 // the first node that was not settled before
	places int64 // the next one

	reason      string // why the proof failed, or stopped before the tail
	failed      bool
	outOfMemory bool // it failed at the memory limit

	topologicalOrder
}

// unsettledTailLength returns how many of the last operations a round leaves unsettled, because a write that matches
// one of their reads, or the rest of their transaction, may still arrive.
func (s *Stream) unsettledTailLength() int64 { return s.reach/2 + 1 }

// checkMemoryLimit returns the number of bytes that a check of the retained operations may use.
func (s *Stream) checkMemoryLimit() int64 { return min(max(s.memoryLimit()/2, 1<<20), s.freeBytes()) }

// advanceProof extends the proof and evicts the operations that it no longer needs. If the proof fails for the whole
// window, it retries with shorter prefixes, since a write that explains a later read may still arrive. It returns the
// first reason for failing or stopping early, if any.
func (s *Stream) advanceProof() (reason string, err error) {
	for _, eighths := range []int{8, 6, 4} {
		n := len(s.operations) - len(s.operations)/8*(8-eighths)
		p, err := s.provePrefix(n, int(s.unsettledTailLength()))
		if err != nil {
			return "", err
		}
		if reason == "" {
			reason = p.reason
		}
		if !p.failed {
			for i := n; i < len(s.operations); i++ {
				s.retractFindings(&s.operations[i])
			}
			p.commitAndEvict()
			break
		}
	}
	return reason, nil
}

// provePrefix tries to extend the consistency proof to the first n operations of the window, except for the last tail
// of them.
func (s *Stream) provePrefix(n, tail int) (*proofRound, error) {
	p := &proofRound{stream: s, first: int32(len(s.settled)), places: s.places}
	if s.lists {
		return p.fail("lists are decided only while the whole history fits in memory; " + s.raiseLimitHint()), nil
	}
	for i := n; i < len(s.metadata); i++ {
		if s.metadata[i].settled {
			n = i + 1
		}
	}
	x, err := newHistoryIndex(History{Operations: s.operations[:n], Exact: s.Exact})
	if err != nil {
		return nil, err
	}
	limits := s.options.Limits
	limits.Bytes = s.checkMemoryLimit()
	x.buildLinks(limits)
	stuck := s.restoreSettledLinks(x)
	if len(x.choices) > 0 {
		if v := (&ambiguousReadSolver{historyIndex: x, limits: limits}).decide(CausalConvergence); v.Status == Undecided {
			return p.fail(v.Reason), nil
		} else if v.Status == Violated {
			return p.failAtOperation(int32(v.Witness[len(v.Witness)-1])), nil
		}
		for _, c := range x.choices {
			if l := x.links[c.link]; l.kind != linkReadsFrom {
				stuck[l.operation] = true
			}
		}
	}
	p.causalGraph = s.buildGraph(x, limits)
	p.assignPlaces(stuck, tail)
	p.recordLinks()
	if p.addConflictArcs(); !p.failed {
		p.sortNodes()
	}
	if p.outOfMemory && s.places == 0 && s.reach >= 4 { // no earlier proof depends on the reach
		s.reach /= 4
		return s.provePrefix(n, tail)
	}
	if !p.failed {
		p.recordAssumptions()
	}
	return p, nil
}

func (p *proofRound) fail(reason string) *proofRound {
	p.failed, p.reason = true, reason
	return p
}

// failAtOperation fails the proof because operation violates its conditions.
func (p *proofRound) failAtOperation(operation int32) *proofRound {
	s := p.stream
	return p.fail(s.operationLocation(operation) + " is either a violation that the stream cannot prove, or is " +
		"out of order by more than " + formatCount(int(s.reach), "operation") + "; " + s.raiseLimitHint())
}

// restoreSettledLinks restores the origins that earlier rounds found for reads and tokens, and restricts the other
// reads to the writes within Stream.reach. It marks the links that have no possible origin as unresolved, and returns
// their operations.
func (s *Stream) restoreSettledLinks(x *historyIndex) (stuck map[int32]bool) {
	stuck = make(map[int32]bool)
	for i := range x.links {
		switch l := &x.links[i]; {
		case s.metadata[l.operation].settled && l.kind == linkToken:
			l.origin = s.metadata[l.operation].tokenOrigin
		case s.metadata[l.operation].settled:
			l.kind, l.origin = linkReadsFrom, s.metadata[l.operation].source
		case l.kind > linkUnresolved:
			stuck[l.operation], l.origin = true, evictedOperation
		}
		if l := &x.links[i]; l.origin == evictedOperation {
			l.kind, l.origin = linkUnresolved, None
		}
	}
	for _, read := range x.unattributed {
		stuck[read] = true
	}
	x.choices = slices.DeleteFunc(x.choices, func(c ambiguousRead) bool {
		return s.metadata[x.links[c.link].operation].settled
	})
	if len(x.choices) > 0 {
		s.dropOverwrittenCandidates(x)
	}
	return stuck
}

// dropOverwrittenCandidates removes from the candidates of each ambiguous read the writes that the proof's conditions
// show to be overwritten. A guessPlan requires reads that share a list of candidates to keep sharing it, so the first
// such read determines what is removed.
func (s *Stream) dropOverwrittenCandidates(x *historyIndex) {
	writes := make([][]int32, len(x.keys))
	for i := range int32(len(x.key)) {
		if x.isLastWrite(i) && x.hasTrait(i, traitAcknowledged) {
			writes[x.key[i]] = append(writes[x.key[i]], i)
		}
	}
	// before returns how many of some operations arrived more than the reach before another one.
	before := func(operations []int32, other int32) int {
		n, _ := slices.BinarySearchFunc(operations, s.metadata[other].ordinal-s.reach, func(i int32, limit int64) int {
			if i == None || s.metadata[i].ordinal < limit {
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

// buildGraph is like newCausalGraph, but puts the settled nodes first, in the order of their places. Those of unknown
// outcome count as having happened, since their readers may have been evicted.
func (s *Stream) buildGraph(x *historyIndex, limits Limits) *causalGraph {
	g := &causalGraph{historyIndex: x, budget: newBudget(x, limits), node: filledWithNone(len(x.head))}
	g.transactionAt, g.before, g.chain = make([]int32, 0, len(x.head)), make([]int32, 0, len(x.head)),
		make([]int32, 0, len(x.head))
	for n, settled := range s.settled {
		t := x.transaction[settled.head]
		g.node[t], g.transactionAt = int32(n), append(g.transactionAt, t)
	}
	var stack []dfsFrame
	prompt := x.transactionsPlacedOnArrival()
	for t := range int32(len(x.head)) {
		if g.node[t] == None && (x.isAcknowledged(t) || prompt[t]) {
			stack = g.numberAfterDependencies(t, stack)
		}
	}
	g.linkNodes()
	g.indexWriters()
	return g
}

// transactionsPlacedOnArrival returns which transactions enter the proof's order on arrival even if their outcome is
// unknown: those with several writes. One that contains a swap must have been read first, because its expected version
// would count as a read.
func (x *historyIndex) transactionsPlacedOnArrival() []bool {
	prompt := make([]bool, len(x.head))
	if !x.uncertain || x.next == nil {
		return prompt
	}
	for _, l := range x.links {
		if l.kind == linkReadsFrom && l.origin != None && x.hasTrait(l.operation, traitAcknowledged) {
			prompt[x.transaction[l.origin]] = true
		}
	}
	for t, read := range prompt {
		writes, swaps := 0, false
		for i := range x.operationsOf(int32(t)) {
			if swaps = swaps || x.hasTrait(i, traitRead); x.hasTrait(i, traitWrite) {
				writes++
			}
		}
		prompt[t] = writes > 1 && (read || !swaps)
	}
	return prompt
}

// assignPlaces gives each new node its position in the proof's order, up to the first node that cannot be settled yet.
func (p *proofRound) assignPlaces(stuck map[int32]bool, tail int) {
	s := p.stream
	unfinished := make(map[int]bool) // transactions
	for i := len(p.key); i < len(s.operations); i++ {
		unfinished[s.operations[i].Transaction] = s.operations[i].Transaction != 0
	}
	p.nodes = append(make([]settledNode, 0, len(p.transactionAt)), s.settled...)
	for n := p.first; n < int32(len(p.transactionAt)); n++ {
		head, length := p.head[p.transactionAt[n]], int64(0)
		for i := range p.operationsOf(p.transactionAt[n]) {
			if length++; len(stuck) > 0 && stuck[i] {
				p.reason = s.operationLocation(i) +
					" depends on a write that the stream has evicted, or that has not arrived in time; " +
					s.raiseLimitHint()
				return
			}
			if int(i) >= len(p.key)-tail || len(unfinished) > 0 && unfinished[s.operations[i].Transaction] {
				return
			}
		}
		if p.before[n] >= n || slices.ContainsFunc(p.linksInto(n), func(l dependencyLink) bool { return l.from >= n }) {
			p.reason = s.operationLocation(head) + " depends on itself; " + s.raiseLimitHint()
			return
		}
		p.nodes = append(p.nodes, settledNode{
			head: head, place: p.places, latest: p.places, earliest: p.places, dormant: !p.isAcked(n),
		})
		p.places += length
	}
}

// recordLinks saves the origins of the new nodes' links in the window's metadata, and adds arcs for them.
func (p *proofRound) recordLinks() {
	marks := p.stream.metadata
	p.arcs = append(make([]orderArc, 0, len(p.stream.arcs)+2*len(p.nodes)), p.stream.arcs...)
	for n := p.first; n < int32(len(p.nodes)); n++ {
		for i := range p.operationsOf(p.transactionAt[n]) {
			marks[i].source, marks[i].tokenOrigin = evictedOperation, evictedOperation
		}
		if p.before[n] != None {
			p.arcs = append(p.arcs, orderArc{p.before[n], n})
		}
		for _, l := range p.linksInto(n) {
			if l.kind == linkToken {
				marks[l.operation].tokenOrigin = l.origin
			} else {
				marks[l.operation].source = l.origin
			}
			if l.from != None {
				p.arcs = append(p.arcs, orderArc{l.from, n})
			}
		}
	}
}

// recordAssumptions checks and records the two assumptions that depend on an operation's absence: a read may return
// an unversioned write only if no write has its version, and a token can be ignored only if no operation receives it.
func (p *proofRound) recordAssumptions() {
	s := p.stream
	type loan struct {
		name uint64
		read int32 // None for a token
	}
	var loans []loan
	for n := p.first; n < int32(len(p.nodes)); n++ {
		for i := range p.operationsOf(p.transactionAt[n]) {
			op := &s.operations[i]
			if p.hasTrait(i, traitHasToken) {
				if _, known := p.tokens[op.After]; !known {
					loans = append(loans, loan{dependencyHash(hashOfToken, "", op.After), None})
				}
			}
			if p.readsUnknownVersion(i) {
				loans = append(loans, loan{dependencyHash(hashOfVersion, op.Key, op.readVersion()), i})
			}
		}
	}
	names := make(map[uint64]evictionMatch)
	for _, l := range loans {
		names[l.name] = evictionMatch{}
	}
	s.evictions.findMatches(names)
	for _, l := range loans {
		if l.read != None && !s.assumedAbsent[l.name] && (names[l.name].count > 0 || s.evictions.mayHaveDropped(l.name)) {
			p.fail(s.tooOldReason("a write that matches " + s.operationLocation(l.read) + " may have arrived"))
			return
		}
		if l.read != None && !p.claimVersion(l.read, l.name) {
			p.failAtOperation(l.read)
			return
		}
	}
	for _, l := range loans {
		if names[l.name].count == 0 {
			s.assumedAbsent = setInMap(s.assumedAbsent, l.name, true)
		}
	}
}

// claimVersion reports whether a read of a version that no write has is consistent with all earlier such reads: each
// version must have one value, and each write one version. This ensures that no more versions are read than were
// written.
func (p *proofRound) claimVersion(read int32, version uint64) bool {
	s := p.stream
	agrees := func(name, other uint64) bool {
		if earlier, known := s.claims[name]; known {
			return earlier == other
		}
		s.claims = setInMap(s.claims, name, other)
		return true
	}
	write := s.metadata[read].source // negative if the write is in the read's own transaction
	return agrees(version, dependencyHash(hashOfValue, "", p.unversioned.valueOfRead(p.historyIndex, read).text)) &&
		(write < 0 || agrees(dependencyHash(hashOfOrdinal, "", formatInt(s.metadata[write].ordinal)), version))
}
