package checker

import "slices"

// sessionViewBuilder decides PRAM and CausalMemory. Each session needs a view: an order of the nodes in which each of
// the session's reads returns the last write before it.
//
// It builds the view backwards. Once a read is taken, no other write of its key may be taken until the read's source
// is. Taking a node of another session can only lift such a block, so the builder greedily takes all that it can before
// the session's next node. If that gets stuck, no view exists.
type sessionViewBuilder struct {
	*causalGraph
	level  Level
	viewed int32 // the session
	first  int32 // nodes before this one keep their order

	successors []int32           // by node: how many are not taken yet
	awaited    []*dependencyLink // by key: the read that waits for its source, or nil
	blocked    [][]int32         // by key: the nodes that wait for that
	ready      []int32
}

// viewSpan is the range of nodes in which the node order is not a valid view for a session.
type viewSpan struct {
	first int32 // the earliest source of a read that this order does not explain, or afterAllNodes
	last  int32 // the session's last node
}

// checkSessionViews decides PRAM or CausalMemory by building, for each session, an order of the nodes that explains its
// reads.
func (g *causalGraph) checkSessionViews(level Level) Verdict {
	spans := make([]viewSpan, g.sessions)
	for session := range spans {
		spans[session].first = afterAllNodes
	}
	for n := range g.nodeCount() {
		if !g.isAcked(n) {
			continue
		}
		span, links := &spans[g.chain[n]], g.linksInto(n)
		span.last = n
		for i := range links {
			if l := &links[i]; l.mayBeStale {
				span.first = min(span.first, max(l.from, 0))
			}
		}
	}
	v := sessionViewBuilder{
		causalGraph: g, level: level, successors: make([]int32, len(g.transactionAt)),
		awaited: make([]*dependencyLink, len(g.keys)), blocked: make([][]int32, len(g.keys)),
	}
	for session, span := range spans {
		if v.viewed = int32(session); span.first == afterAllNodes {
			continue
		}
		stuck := v.buildView(span.first, span.last)
		if stuck != None && span.first > 0 {
			stuck = v.buildView(0, span.last)
		}
		if stuck != None {
			return g.noViewVerdict(level, v.viewed, stuck)
		}
		if !g.budget.chargeSteps(0) {
			return g.budget.limits.outOfStepsVerdict("the order that each session saw")
		}
	}
	return holdsVerdict()
}

// linkConstrainsView reports whether the order that session observes must respect link l of node n.
func (g *causalGraph) linkConstrainsView(level Level, session, n int32, l *dependencyLink) bool {
	return level == CausalMemory || l.kind == linkAppendOrder || g.chain[n] == session
}

// eachPredecessor calls visit for each node from v.first on that must come before n in the session's order.
func (v *sessionViewBuilder) eachPredecessor(n int32, visit func(p int32)) {
	if p := v.before[n]; p >= v.first {
		visit(p)
	}
	links := v.linksInto(n)
	for i := range links {
		if l := &links[i]; l.from >= v.first && v.linkConstrainsView(v.level, v.viewed, n, l) {
			visit(l.from)
		}
	}
}

// buildView tries to order the nodes from first to last, the session's last node, so that the order explains the
// session's reads. It returns None on success, or else the last node of the session that it could add.
func (v *sessionViewBuilder) buildView(first, last int32) (stuck int32) {
	v.first, v.ready = first, v.ready[:0]
	defer v.clearBlockedKeys(last)
	clear(v.successors[first : last+1])
	for n := last; n >= first; n-- {
		if v.successors[n] == 0 && v.chain[n] != v.viewed {
			v.ready = append(v.ready, n)
		}
		v.eachPredecessor(n, func(p int32) { v.successors[p]++ })
		v.budget.chargeSteps(len(v.linksInto(n)) / 4) // a long list, or a large transaction
	}
	left := last - first + 1
	v.budget.chargeSteps(int(left))
	stuck = last
	for own := last; ; own = v.before[own] {
		for len(v.ready) > 0 {
			n := v.ready[len(v.ready)-1]
			if v.ready = v.ready[:len(v.ready)-1]; v.tryTakeNode(n) {
				left--
			}
		}
		if left == 0 {
			return None
		}
		if own < first || v.successors[own] > 0 || !v.tryTakeNode(own) || !v.blockKeysUntilSources(own) {
			return stuck
		}
		stuck = own
		left--
	}
}

// clearBlockedKeys unblocks the keys that the reads of the current session have blocked.
func (v *sessionViewBuilder) clearBlockedKeys(last int32) {
	for own := last; own >= v.first; own = v.before[own] {
		for _, l := range v.linksInto(own) {
			v.awaited[l.key], v.blocked[l.key] = nil, v.blocked[l.key][:0]
		}
	}
}

// tryTakeNode adds node n, whose successors have all been added, to the front of the session's order. It returns false
// if n writes a key for which a later read is waiting for a different write.
func (v *sessionViewBuilder) tryTakeNode(n int32) bool {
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

// blockKeysUntilSources blocks other writes of each key that node n reads, until the write that the read returned has
// been added. It returns false if a later read of one of these keys is still waiting for a different write.
func (v *sessionViewBuilder) blockKeysUntilSources(n int32) bool {
	links := v.linksInto(n)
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

// noViewVerdict returns the verdict on a session whose reads no order of the writes explains. For a large graph, or if
// the budget is too small, the verdict names only the node at which buildView got stuck, and witnessShrinker later
// looks for a witness around that node.
func (g *causalGraph) noViewVerdict(level Level, session, stuck int32) Verdict {
	if g.nodeCount() <= maxSmallGraphNodes {
		if v := g.explainMissingView(level, session); v.Status == Violated {
			return v
		}
	}
	v, s, at := newViolation(CyclicHB, NoView), newOperationFormatter(g.history, nil), int(g.head[g.transactionAt[stuck]])
	v.Witness = []int{at}
	v.Story = "no order of the writes explains all reads of session " + s.sessionName(at) + " around its " +
		g.history.Operations[at].Kind.String() + s.locationSuffix(at)
	return v
}

// explainMissingView returns a verdict with the edges that rule out a view for session, or an undecided verdict if it
// finds none.
func (g *causalGraph) explainMissingView(level Level, session int32) Verdict {
	o := newConflictGraph(g)
	f := newPathFinder(o)
	follow := func(n int32, l *dependencyLink) bool { return g.linkConstrainsView(level, session, n, l) }
	pasts := make(map[[2]int][]Edge)
	for n := g.nodeCount() - 1; n >= 0; n-- {
		links := g.linksInto(n)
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
				write := g.writeOf(t, l.key)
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
					closing := conflictArc{from: t, to: l.from, read: l.operation}
					v := newViolation(CyclicHB, NoView)
					v.Edges = withConflictPaths(append(g.pathToEdges(back, l.origin, write), g.conflictEdge(closing)),
						pasts)
					return v
				}
			}
		}
	}
	return Verdict{}
}

// withConflictPaths fills in Past for the conflict edges. pasts is indexed by write and read.
func withConflictPaths(edges []Edge, pasts map[[2]int][]Edge) []Edge {
	for i, e := range edges {
		if e.Kind == Conflict {
			edges[i].Past = pasts[[2]int{e.From, e.Read}]
		}
	}
	return edges
}
