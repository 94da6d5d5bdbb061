package checker

import "slices"

// A stream proves that a history is consistent by checking stronger conditions that need only recent operations. Each
// node (transaction) gets a place: the number of operations before it in a total order that extends the causal order.
// With R = Stream.maxLag, the conditions are:
//
//	order       a node precedes all nodes that are more than R places after it
//	visibility  a read sees all writes that are more than R places before it, unless they are dormant
//
// A store whose replicas and clocks lag by less than R satisfies both. They make the proof local: a read needs only
// the clocks of the last R places, and the order needs arcs only between nodes within R of each other. An order
// exists if the arcs have no cycle and no path leads back by more than R.
//
// A node is verified once it has a place, each of its reads is matched to a write, and the write-order constraints that
// these reads imply have been added as arcs (ordering edges).
//
// A write of unknown outcome gets its place when it is first read, since it may take effect at any time. For a
// transaction, that would also make its other writes recent again, although they may have been overwritten long ago. So
// a transaction gets its place when it arrives, but is dormant: reads need not see its writes until one of them has
// been read.

// verifiedTransaction is a transaction that the consistency proof already covers and that the stream still retains.
type verifiedTransaction struct {
	head    int32 // its first operation
	place   int64
	dormant bool

	// latest is the greatest position, in the proof's order, of a transaction with a path to this one. earliest is the
	// least position of a transaction with a path from this one. Both take this transaction itself and evicted ones
	// into account.
	latest, earliest int64
}

// orderingEdge requires the transaction from to precede the transaction to in a stream's consistency proof.
type orderingEdge struct{ from, to int32 }

// consistencyProofRound is one round of extending the stream's consistency proof to newly arrived operations. Its graph
// begins with the transactions that earlier rounds have verified. The field nodes ends before the first transaction
// that cannot be verified yet.
type consistencyProofRound struct {
	*causalGraph
	stream *Stream
	nodes  []verifiedTransaction
	arcs   []orderingEdge
	first  int32 // the first node that was not verified before
	places int64 // the next one

	reason      string // why the proof failed, or stopped before the tail
	failed      bool
	outOfMemory bool // it failed at the memory limit

	topologicalOrder
}

// deferredOperationCount returns how many of the newest operations the consistency proof leaves for a later round,
// because a write that matches one of their reads, or the rest of their transaction, may still arrive.
func (s *Stream) deferredOperationCount() int64 { return s.maxLag/2 + 1 }

// memoryAvailableForCheck returns the number of bytes that a check of the retained operations may use.
func (s *Stream) memoryAvailableForCheck() int64 {
	return min(max(s.memoryLimit()/2, 1<<20), s.freeBytes())
}

// extendConsistencyProof extends the proof and evicts the operations that it no longer needs. If the proof fails for
// the whole window, it retries with shorter prefixes, since a write that explains a later read may still arrive. It
// returns the first reason for failing or stopping early, if any.
func (s *Stream) extendConsistencyProof() (reason string, err error) {
	for _, eighths := range []int{8, 6, 4} {
		n := len(s.operations) - len(s.operations)/8*(8-eighths)
		p, err := s.provePrefixConsistent(n, int(s.deferredOperationCount()))
		if err != nil {
			return "", err
		}
		if reason == "" {
			reason = p.reason
		}
		if !p.failed {
			for i := n; i < len(s.operations); i++ {
				s.retractResultsInvalidatedBy(&s.operations[i])
			}
			p.saveProofAndEvict()
			break
		}
	}
	return reason, nil
}

// provePrefixConsistent tries to extend the consistency proof to the first n operations of the window, except for the
// last tail of them.
func (s *Stream) provePrefixConsistent(n, tail int) (*consistencyProofRound, error) {
	p := &consistencyProofRound{stream: s, first: int32(len(s.verified)), places: s.places}
	if s.lists {
		return p.fail("lists are decided only while the whole history fits in memory; " +
			s.raiseLimitHint()), nil
	}
	for i := n; i < len(s.metadata); i++ {
		if s.metadata[i].verified {
			n = i + 1
		}
	}
	x, err := newHistoryIndex(History{Operations: s.operations[:n], Exact: s.Exact})
	if err != nil {
		return nil, err
	}
	limits := s.options.Limits
	limits.Bytes = s.memoryAvailableForCheck()
	x.buildDependencies(limits)
	stuck := s.restoreVerifiedDependencies(x)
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
	p.assignOrderPositions(stuck, tail)
	p.recordDependencies()
	if p.addWriteConflictEdges(); !p.failed {
		p.sortTransactionsTopologically()
	}
	if p.outOfMemory && s.places == 0 && s.maxLag >= 4 { // no earlier proof depends on maxLag
		s.maxLag /= 4
		return s.provePrefixConsistent(n, tail)
	}
	if !p.failed {
		p.recordAbsenceAssumptions()
	}
	return p, nil
}

func (p *consistencyProofRound) fail(reason string) *consistencyProofRound {
	p.failed, p.reason = true, reason
	return p
}

// failAtOperation marks this round of the stream's consistency proof as failed, with a reason that names operation as
// the cause.
func (p *consistencyProofRound) failAtOperation(operation int32) *consistencyProofRound {
	s := p.stream
	return p.fail(s.operationLocation(operation) + " is either a violation that the stream cannot prove, or is " +
		"out of order by more than " + formatCount(int(s.maxLag), "operation") + "; " + s.raiseLimitHint())
}

// restoreVerifiedDependencies restores the dependencies that earlier rounds of the proof found for reads and tokens,
// and restricts the other reads to writes that were not overwritten more than Stream.maxLag operations earlier. It
// marks each dependency that no retained operation can satisfy as unresolved, and returns the operations that have one.
func (s *Stream) restoreVerifiedDependencies(x *historyIndex) (stuck map[int32]bool) {
	stuck = make(map[int32]bool)
	for i := range x.links {
		switch l := &x.links[i]; {
		case s.metadata[l.operation].verified && l.kind == linkToken:
			l.origin = s.metadata[l.operation].tokenOrigin
		case s.metadata[l.operation].verified:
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
		return s.metadata[x.links[c.link].operation].verified
	})
	if len(x.choices) > 0 {
		s.dropOverwrittenCandidateWrites(x)
	}
	return stuck
}

// dropOverwrittenCandidateWrites removes from the candidate writes of each ambiguous read those that were overwritten
// too long ago for the consistency proof to accept them. A replayPlan requires reads that share a slice of candidates
// to keep sharing it, so the first such read determines which are removed.
func (s *Stream) dropOverwrittenCandidateWrites(x *historyIndex) {
	writes := make([][]int32, len(x.keys))
	for i := range int32(len(x.key)) {
		if x.isLastWrite(i) && x.hasFlag(i, flagAcknowledged) {
			writes[x.key[i]] = append(writes[x.key[i]], i)
		}
	}
	// before returns how many of operations arrived more than s.maxLag operations before other.
	before := func(operations []int32, other int32) int {
		n, _ := slices.BinarySearchFunc(operations, s.metadata[other].ordinal-s.maxLag, func(i int32, limit int64) int {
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

// buildGraph is like newCausalGraph, but puts the transactions that the consistency proof has already verified first,
// in the proof's order. Those of unknown outcome count as having happened, since the reads that showed this may have
// been evicted.
func (s *Stream) buildGraph(x *historyIndex, limits Limits) *causalGraph {
	g := &causalGraph{historyIndex: x, budget: newBudget(x, limits), node: filledWithNone(len(x.head))}
	g.transactionAt, g.before, g.chain = make([]int32, 0, len(x.head)), make([]int32, 0, len(x.head)),
		make([]int32, 0, len(x.head))
	for n, verified := range s.verified {
		t := x.transaction[verified.head]
		g.node[t], g.transactionAt = int32(n), append(g.transactionAt, t)
	}
	var stack []dfsFrame
	prompt := x.transactionsOrderedOnArrival()
	for t := range int32(len(x.head)) {
		if g.node[t] == None && (x.isAcknowledged(t) || prompt[t]) {
			stack = g.numberInDependencyOrder(t, stack)
		}
	}
	g.translateEdgesToNodeNumbers()
	g.indexWriters()
	return g
}

// transactionsOrderedOnArrival reports for each transaction whether the consistency proof orders it on arrival even if
// its outcome is unknown. That applies to transactions with several writes. One that contains a swap must have been
// read first, because its expected version would count as a read.
func (x *historyIndex) transactionsOrderedOnArrival() []bool {
	prompt := make([]bool, len(x.head))
	if !x.uncertain || x.next == nil {
		return prompt
	}
	for _, l := range x.links {
		if l.kind == linkReadsFrom && l.origin != None && x.hasFlag(l.operation, flagAcknowledged) {
			prompt[x.transaction[l.origin]] = true
		}
	}
	for t, read := range prompt {
		writes, swaps := 0, false
		for i := range x.operationsOf(int32(t)) {
			if swaps = swaps || x.hasFlag(i, flagRead); x.hasFlag(i, flagWrite) {
				writes++
			}
		}
		prompt[t] = writes > 1 && (read || !swaps)
	}
	return prompt
}

// assignOrderPositions gives each new transaction its position in the order of the consistency proof. It stops at the
// first transaction that cannot be verified yet.
func (p *consistencyProofRound) assignOrderPositions(stuck map[int32]bool, tail int) {
	s := p.stream
	unfinished := make(map[int]bool) // transactions
	for i := len(p.key); i < len(s.operations); i++ {
		unfinished[s.operations[i].Transaction] = s.operations[i].Transaction != 0
	}
	p.nodes = append(make([]verifiedTransaction, 0, len(p.transactionAt)), s.verified...)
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
		if p.before[n] >= n || slices.ContainsFunc(p.incomingDependencies(n), func(l dependencyLink) bool {
			return l.from >= n
		}) {
			p.reason = s.operationLocation(head) + " depends on itself; " + s.raiseLimitHint()
			return
		}
		p.nodes = append(p.nodes, verifiedTransaction{
			head: head, place: p.places, latest: p.places, earliest: p.places, dormant: !p.isAcknowledgedNode(n),
		})
		p.places += length
	}
}

// recordDependencies saves in the stream's metadata which operation each new read and token depends on, and adds an
// ordering edge for each of these dependencies.
func (p *consistencyProofRound) recordDependencies() {
	marks := p.stream.metadata
	p.arcs = append(make([]orderingEdge, 0, len(p.stream.arcs)+2*len(p.nodes)), p.stream.arcs...)
	for n := p.first; n < int32(len(p.nodes)); n++ {
		for i := range p.operationsOf(p.transactionAt[n]) {
			marks[i].source, marks[i].tokenOrigin = evictedOperation, evictedOperation
		}
		if p.before[n] != None {
			p.arcs = append(p.arcs, orderingEdge{p.before[n], n})
		}
		for _, l := range p.incomingDependencies(n) {
			if l.kind == linkToken {
				marks[l.operation].tokenOrigin = l.origin
			} else {
				marks[l.operation].source = l.origin
			}
			if l.from != None {
				p.arcs = append(p.arcs, orderingEdge{l.from, n})
			}
		}
	}
}

// recordAbsenceAssumptions checks and records the two assumptions that depend on an operation's absence: a read may
// return an unversioned write only if no write has its version, and a token can be ignored only if no operation
// receives it.
func (p *consistencyProofRound) recordAbsenceAssumptions() {
	s := p.stream
	type loan struct {
		name uint64
		read int32 // None for a token
	}
	var loans []loan
	for n := p.first; n < int32(len(p.nodes)); n++ {
		for i := range p.operationsOf(p.transactionAt[n]) {
			op := &s.operations[i]
			if p.hasFlag(i, flagHasToken) {
				if _, known := p.tokens[op.After]; !known {
					loans = append(loans, loan{dependencyHash(hashOfToken, "", op.After), None})
				}
			}
			if p.readsUnknownVersion(i) {
				loans = append(loans, loan{dependencyHash(hashOfVersion, op.Key, op.readVersion()), i})
			}
		}
	}
	names := make(map[uint64]evictionLookupResult)
	for _, l := range loans {
		names[l.name] = evictionLookupResult{}
	}
	s.evictions.findMatches(names)
	for _, l := range loans {
		if l.read != None && !s.assumedAbsent[l.name] &&
			(names[l.name].count > 0 || s.evictions.bloomFilterMayContain(l.name)) {
			p.fail(s.evictedTooLongAgoReason("a write that matches " + s.operationLocation(l.read) +
				" may have arrived"))
			return
		}
		if l.read != None && !p.bindUnknownVersionToWrite(l.read, l.name) {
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

// bindUnknownVersionToWrite reports whether a read of a version that no write has is consistent with all earlier such
// reads: each version must have one value, and each write one version. This ensures that no more versions are read than
// were written.
func (p *consistencyProofRound) bindUnknownVersionToWrite(read int32, version uint64) bool {
	s := p.stream
	agrees := func(name, other uint64) bool {
		if earlier, known := s.claims[name]; known {
			return earlier == other
		}
		s.claims = setInMap(s.claims, name, other)
		return true
	}
	write := s.metadata[read].source // negative if the write is in the read's own transaction
	return agrees(version, dependencyHash(hashOfValue, "", p.matchUnversioned(read).Value)) &&
		(write < 0 || agrees(dependencyHash(hashOfOrdinal, "", formatInt(s.metadata[write].ordinal)), version))
}
