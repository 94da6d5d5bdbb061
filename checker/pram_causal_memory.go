package checker

import "slices"

// sessionOrderSearch decides PRAM and CausalMemory. Both require a view for each session: an order of all transactions
// in which each of the session's reads returns the last write before it.
//
// The search builds that order backwards. Once it has added a read, other writes of the same key are blocked until it
// has added the write that the read returned. Adding a transaction of another session can only unblock writes, so the
// search greedily adds all that it can before the session's own next transaction. If it then cannot continue, no valid
// order exists.
type sessionOrderSearch struct {
	*causalGraph
	level  Level
	viewed int32 // the session
	first  int32 // nodes before this one keep their order

	successors []int32           // by node: how many are not taken yet
	awaited    []*dependencyLink // by key: the read that waits for its source, or nil
	blocked    [][]int32         // by key: the nodes that wait for that
	ready      []int32
}

// reorderRange is the range of transactions that may have to be reordered because, in topological order, some read of a
// session does not return the last write before it.
type reorderRange struct {
	first int32 // the earliest source of a read that this order does not explain, or afterAllNodes
	last  int32 // the session's last node
}

// checkPerSessionOrders decides PRAM or CausalMemory. For each session, it builds an order of the transactions in which
// each of the session's reads returns the last write before it.
func (g *causalGraph) checkPerSessionOrders(level Level) Verdict {
	spans := make([]reorderRange, g.sessions)
	for session := range spans {
		spans[session].first = afterAllNodes
	}
	for n := range g.nodeCount() {
		if !g.isAcknowledgedNode(n) {
			continue
		}
		span, links := &spans[g.chain[n]], g.incomingDependencies(n)
		span.last = n
		for i := range links {
			if l := &links[i]; l.mayBeStale {
				span.first = min(span.first, max(l.from, 0))
			}
		}
	}
	v := sessionOrderSearch{
		causalGraph: g, level: level, successors: make([]int32, len(g.transactionAt)),
		awaited: make([]*dependencyLink, len(g.keys)), blocked: make([][]int32, len(g.keys)),
	}
	for session, span := range spans {
		if v.viewed = int32(session); span.first == afterAllNodes {
			continue
		}
		stuck := v.findOrderForSession(span.first, span.last)
		if stuck != None && span.first > 0 {
			stuck = v.findOrderForSession(0, span.last)
		}
		if stuck != None {
			return g.noValidOrderVerdict(level, v.viewed, stuck)
		}
		if !g.budget.chargeSteps(0) {
			return g.budget.limits.outOfStepsVerdict("the order that each session saw")
		}
	}
	return newHoldsVerdict()
}

// sessionMustRespectDependency reports whether the order of transactions that session observes must respect dependency
// l of transaction n.
func (g *causalGraph) sessionMustRespectDependency(level Level, session, n int32, l *dependencyLink) bool {
	return level == CausalMemory || l.kind == linkAppendOrder || g.chain[n] == session
}

// eachPredecessor calls visit for each transaction that must come before transaction n in the session's order, skipping
// those numbered below v.first.
func (v *sessionOrderSearch) eachPredecessor(n int32, visit func(p int32)) {
	if p := v.before[n]; p >= v.first {
		visit(p)
	}
	links := v.incomingDependencies(n)
	for i := range links {
		if l := &links[i]; l.from >= v.first && v.sessionMustRespectDependency(v.level, v.viewed, n, l) {
			visit(l.from)
		}
	}
}

// findOrderForSession tries to order the transactions from first to last, the session's last one, so that each of the
// session's reads returns the last write before it. It builds the order backwards, and returns None on success, or else
// the last of the session's transactions that it could add.
func (v *sessionOrderSearch) findOrderForSession(first, last int32) (stuck int32) {
	v.first, v.ready = first, v.ready[:0]
	defer v.clearBlockedKeys(last)
	clear(v.successors[first : last+1])
	for n := last; n >= first; n-- {
		if v.successors[n] == 0 && v.chain[n] != v.viewed {
			v.ready = append(v.ready, n)
		}
		v.eachPredecessor(n, func(p int32) { v.successors[p]++ })
		v.budget.chargeSteps(len(v.incomingDependencies(n)) / 4) // a long list, or a large transaction
	}
	left := last - first + 1
	v.budget.chargeSteps(int(left))
	stuck = last
	for own := last; ; own = v.before[own] {
		for len(v.ready) > 0 {
			n := v.ready[len(v.ready)-1]
			if v.ready = v.ready[:len(v.ready)-1]; v.tryPrependTransaction(n) {
				left--
			}
		}
		if left == 0 {
			return None
		}
		if own < first || v.successors[own] > 0 || !v.tryPrependTransaction(own) || !v.blockOtherWritesOfReadKeys(own) {
			return stuck
		}
		stuck = own
		left--
	}
}

// clearBlockedKeys resets the per-key state that blockOtherWritesOfReadKeys has set for the reads of the current
// session.
func (v *sessionOrderSearch) clearBlockedKeys(last int32) {
	for own := last; own >= v.first; own = v.before[own] {
		for _, l := range v.incomingDependencies(own) {
			v.awaited[l.key], v.blocked[l.key] = nil, v.blocked[l.key][:0]
		}
	}
}

// tryPrependTransaction adds node n, whose successors have all been added, to the front of the session's order. It
// returns false if n writes a key for which a later read is waiting for a different write.
func (v *sessionOrderSearch) tryPrependTransaction(n int32) bool {
	for i := range v.operationsOf(v.transactionAt[n]) {
		if key := v.key[i]; v.isLastWrite(i) && v.awaited[key] != nil && v.awaited[key].from != n {
			v.blocked[key] = append(v.blocked[key], n)
			return false
		}
	}
	for i := range v.operationsOf(v.transactionAt[n]) {
		if key := v.key[i]; v.isLastWrite(i) && v.awaited[key] != nil {
			v.budget.chargeSteps(len(v.blocked[key]))
			v.ready = append(v.ready, v.blocked[key]...)
			v.awaited[key], v.blocked[key] = nil, v.blocked[key][:0]
		}
	}
	v.eachPredecessor(n, func(p int32) {
		if v.successors[p]--; v.successors[p] == 0 && v.chain[p] != v.viewed {
			v.ready = append(v.ready, p)
		}
	})
	return true
}

// blockOtherWritesOfReadKeys blocks other writes of each key that node n reads, until the write that the read returned
// has been added. It returns false if a later read of one of these keys is still waiting for a different write.
func (v *sessionOrderSearch) blockOtherWritesOfReadKeys(n int32) bool {
	links := v.incomingDependencies(n)
	for i := range links {
		if l := &links[i]; l.kind == linkReadsFrom {
			if later := v.awaited[l.key]; later != nil && later.from != l.from {
				return false
			}
			v.awaited[l.key] = l
		}
	}
	return true
}

// maxSmallGraphNodes is the maximum number of nodes for which a witness is minimized, or a violation of PRAM or causal
// memory is explained in full.
const maxSmallGraphNodes = 150

// noValidOrderVerdict returns the verdict for a session whose reads are inconsistent with every order of the writes.
// For a large history, or if the limits are too low, the verdict names only the transaction at which
// findOrderForSession failed, and witnessShrinker later looks for a witness around it.
func (g *causalGraph) noValidOrderVerdict(level Level, session, stuck int32) Verdict {
	if g.nodeCount() <= maxSmallGraphNodes {
		if v := g.explainWhyNoOrderExists(level, session); v.Status == Violated {
			return v
		}
	}
	v, s := newViolationVerdict(CyclicHB, NoView), newOperationFormatter(g.history, nil)
	at := int(g.head[g.transactionAt[stuck]])
	v.Witness = []int{at}
	v.Story = "no order of the writes explains all reads of session " + s.sessionName(at) + " around its " +
		g.history.Operations[at].Kind.String() + s.locationSuffix(at)
	return v
}

// explainWhyNoOrderExists returns a verdict whose edges show that no order of the writes explains the reads of session.
// It returns an undecided verdict if it finds no such edges.
func (g *causalGraph) explainWhyNoOrderExists(level Level, session int32) Verdict {
	o := newConflictGraph(g)
	f := newPathFinder(o)
	follow := func(n int32, l *dependencyLink) bool { return g.sessionMustRespectDependency(level, session, n, l) }
	pasts := make(map[[2]int][]Edge)
	for n := g.nodeCount() - 1; n >= 0; n-- {
		links := g.incomingDependencies(n)
		for i := range links {
			l := &links[i]
			if g.chain[n] != session || l.kind != linkReadsFrom {
				continue
			}
			for _, t := range g.writersOf(l.key) {
				if t == l.from || t == n || f.visits > 4*witnessEffort {
					continue
				}
				path := f.shortestPath(pathQuery{start: n, target: t, follow: follow, conflicts: true})
				if path == nil {
					continue
				}
				write := g.lastWriteOfKey(t, l.key)
				past := withConflictPaths(g.pathToEdges(path, write, l.operation), pasts)
				if l.from == None {
					v := g.staleReadVerdict(l, write, nil, past)
					v.Rule = WriteHBInitRead
					if slices.ContainsFunc(past, func(e Edge) bool { return e.Kind == Conflict }) {
						v.Guarantee = NoView
					}
					return v
				}
				pasts[[2]int{int(write), int(l.operation)}] = past
				o.addConflict(t, l)
				back := f.shortestPath(pathQuery{start: t, target: l.from, follow: follow, conflicts: true})
				if back != nil {
					closing := writeConflictEdge{from: t, to: l.from, read: l.operation}
					v := newViolationVerdict(CyclicHB, NoView)
					v.Edges = withConflictPaths(append(g.pathToEdges(back, l.origin, write), g.conflictEdge(closing)),
						pasts)
					return v
				}
			}
		}
	}
	return Verdict{}
}

// withConflictPaths sets Edge.Past in each Conflict edge to the path by which the write became visible to the read, and
// returns edges. pasts holds these paths, indexed by write and read.
func withConflictPaths(edges []Edge, pasts map[[2]int][]Edge) []Edge {
	for i, e := range edges {
		if e.Kind == Conflict {
			edges[i].Past = pasts[[2]int{e.From, e.Read}]
		}
	}
	return edges
}
