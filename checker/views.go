package checker

import "slices"

// viewer decides PRAM and CausalMemory. Each session needs a view: an order of the nodes in which each of the
// session's reads returns the last write before it.
//
// It builds the view backwards. Once a read is taken, no other write of its key may be taken until the read's source
// is. Taking a node of another session can only lift such a block, so the viewer greedily takes all that it can
// before the session's next node. If that gets stuck, no view exists.
type viewer struct {
	*graph
	level  Level
	viewed int32 // the session
	first  int32 // nodes before this one keep their order

	successors []int32   // by node: how many are not taken yet
	awaited    []*link   // by key: the read that waits for its source, or nil
	blocked    [][]int32 // by key: the nodes that wait for that
	ready      []int32
}

// viewSpan is the range of nodes in which the node order is not a valid view for a session.
type viewSpan struct {
	first int32 // the earliest source of a read that this order does not explain, or never
	last  int32 // the session's last node
}

// views returns the verdict on the views of all sessions.
func (g *graph) views(level Level) Verdict {
	spans := make([]viewSpan, g.sessions)
	for session := range spans {
		spans[session].first = never
	}
	for n := range g.nodes() {
		if !g.isAcked(n) {
			continue
		}
		span, links := &spans[g.lane[n]], g.into(n)
		span.last = n
		for i := range links {
			if l := &links[i]; l.doubtful {
				span.first = min(span.first, max(l.from, 0))
			}
		}
	}
	v := viewer{
		graph: g, level: level, successors: make([]int32, len(g.of)),
		awaited: make([]*link, len(g.keys)), blocked: make([][]int32, len(g.keys)),
	}
	for session, span := range spans {
		if v.viewed = int32(session); span.first == never {
			continue
		}
		stuck := v.build(span.first, span.last)
		if stuck != None && span.first > 0 {
			stuck = v.build(0, span.last)
		}
		if stuck != None {
			return g.noView(level, v.viewed, stuck)
		}
		if !g.budget.work(0) {
			return g.budget.limits.outOfSteps("the order that each session saw")
		}
	}
	return holds()
}

// inView reports whether the view of a session has to respect a link of the node n.
func (g *graph) inView(level Level, session, n int32, l *link) bool {
	return level == CausalMemory || l.kind == appended || g.lane[n] == session
}

// eachPredecessor visits the nodes from first on that have to come before n in the view.
func (v *viewer) eachPredecessor(n int32, visit func(p int32)) {
	if p := v.before[n]; p >= v.first {
		visit(p)
	}
	links := v.into(n)
	for i := range links {
		if l := &links[i]; l.from >= v.first && v.inView(v.level, v.viewed, n, l) {
			visit(l.from)
		}
	}
}

// build orders the nodes from first to last, the session's last one. It returns None, or the session's
// node that was taken last when it got stuck.
func (v *viewer) build(first, last int32) (stuck int32) {
	v.first, v.ready = first, v.ready[:0]
	defer v.forget(last)
	clear(v.successors[first : last+1])
	for n := last; n >= first; n-- {
		if v.successors[n] == 0 && v.lane[n] != v.viewed {
			v.ready = append(v.ready, n)
		}
		v.eachPredecessor(n, func(p int32) { v.successors[p]++ })
		v.budget.work(len(v.into(n)) / 4) // a long list, or a large transaction
	}
	left := last - first + 1
	v.budget.work(int(left))
	stuck = last
	for own := last; ; own = v.before[own] {
		for len(v.ready) > 0 {
			n := v.ready[len(v.ready)-1]
			if v.ready = v.ready[:len(v.ready)-1]; v.take(n) {
				left--
			}
		}
		if left == 0 {
			return None
		}
		if own < first || v.successors[own] > 0 || !v.take(own) || !v.await(own) {
			return stuck
		}
		stuck = own
		left--
	}
}

// forget lifts the blocks that the reads of the session have left.
func (v *viewer) forget(last int32) {
	for own := last; own >= v.first; own = v.before[own] {
		for _, l := range v.into(own) {
			v.awaited[l.key], v.blocked[l.key] = nil, v.blocked[l.key][:0]
		}
	}
}

// take takes a node whose successors are taken, unless a read blocks one of its writes.
func (v *viewer) take(n int32) bool {
	for i := range v.operationsOf(v.of[n]) {
		if key := v.key[i]; v.isLastWrite(i) && v.awaited[key] != nil && v.awaited[key].from != n {
			v.blocked[key] = append(v.blocked[key], n)
			return false
		}
	}
	for i := range v.operationsOf(v.of[n]) {
		if key := v.key[i]; v.isLastWrite(i) && v.awaited[key] != nil {
			v.budget.work(len(v.blocked[key]))
			v.ready = append(v.ready, v.blocked[key]...)
			v.awaited[key], v.blocked[key] = nil, v.blocked[key][:0]
		}
	}
	v.eachPredecessor(n, func(p int32) {
		if v.successors[p]--; v.successors[p] == 0 && v.lane[p] != v.viewed {
			v.ready = append(v.ready, p)
		}
	})
	return true
}

// await lets the reads of a node of the session wait for their sources. It reports false if a later
// read of one of the keys still waits for another source.
func (v *viewer) await(n int32) bool {
	links := v.into(n)
	for i := range links {
		if l := &links[i]; l.kind == returned {
			if later := v.awaited[l.key]; later != nil && later.from != l.from {
				return false
			}
			v.awaited[l.key] = l
		}
	}
	return true
}

// smallGraph is the most nodes for which a witness is made minimal, or a view is explained.
const smallGraph = 150

// noView returns the verdict on a session that has no view. For a large graph, or if the budget is too small, the
// verdict names only the node at which the view got stuck, and the shrinker later looks for a witness around that
// node.
func (g *graph) noView(level Level, session, stuck int32) Verdict {
	if g.nodes() <= smallGraph {
		if v := g.explainView(level, session); v.Status == Violated {
			return v
		}
	}
	v, s, at := violation(CyclicHB, NoView), newDescriber(g.history, nil), int(g.head[g.of[stuck]])
	v.Witness = []int{at}
	v.Story = "no order of the writes explains all reads of session " + s.name(at) + " around its " +
		g.history.Operations[at].Kind.String() + s.place(at)
	return v
}

// explainView returns a verdict with the edges that rule out a view for session, or an undecided verdict if it finds
// none.
func (g *graph) explainView(level Level, session int32) Verdict {
	o := newOrder(g)
	f := newSearch(o)
	follow := func(n int32, l *link) bool { return g.inView(level, session, n, l) }
	pasts := make(map[[2]int][]Edge)
	for n := g.nodes() - 1; n >= 0; n-- {
		links := g.into(n)
		for i := range links {
			l := &links[i]
			if g.lane[n] != session || l.kind != returned {
				continue
			}
			for _, t := range g.writersOf(l.key) {
				if t == l.from || t == n || f.visits > 4*witnessEffort {
					continue
				}
				path := f.find(query{start: n, target: t, follow: follow, conflicts: true})
				if path == nil {
					continue
				}
				write := g.writeOf(t, l.key)
				past := withPasts(g.edges(path, write, l.operation), pasts)
				if l.from == None {
					v := g.overwritten(l, write, nil, past)
					v.Rule = WriteHBInitRead
					if slices.ContainsFunc(past, func(e Edge) bool { return e.Kind == Conflict }) {
						v.Guarantee = NoView
					}
					return v
				}
				pasts[[2]int{int(write), int(l.operation)}] = past
				o.add(t, l)
				if back := f.find(query{start: t, target: l.from, follow: follow, conflicts: true}); back != nil {
					closing := conflict{from: t, to: l.from, read: l.operation}
					v := violation(CyclicHB, NoView)
					v.Edges = withPasts(append(g.edges(back, l.origin, write), g.conflictEdge(closing)), pasts)
					return v
				}
			}
		}
	}
	return Verdict{}
}

// withPasts fills in Past for the conflict edges. pasts is indexed by write and read.
func withPasts(edges []Edge, pasts map[[2]int][]Edge) []Edge {
	for i, e := range edges {
		if e.Kind == Conflict {
			edges[i].Past = pasts[[2]int{e.From, e.Read}]
		}
	}
	return edges
}
