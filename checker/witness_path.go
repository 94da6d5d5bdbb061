package checker

import "slices"

// pathFinder finds the shortest dependency paths for the witness of a violation. It searches backwards along session
// order, dependency links and conflict edges, and counts consecutive session order edges as one, because the
// explanation shows them as one. A transaction is reached in up to four states: by session order or not, and before or
// after the path has passed its waypoint (see pathQuery).
type pathFinder struct {
	*conflictGraph
	hops        []pathSearchEntry
	seen        []int32 // by state: the generation in which it was visited
	generation  int32
	layer, next []int32 // entries to visit at the current distance, and at the next
	visits      int64   // entries and links visited in all searches so far
}

// pathSearchEntry is a transaction that the breadth-first search has reached, with the edge that leads from it to its
// parent entry: a dependency link, a conflict edge, or session order if neither is set.
type pathSearchEntry struct {
	node, parent   int32 // parent indexes pathFinder.hops, or None for the start
	link           *dependencyLink
	conflict       int32 // or None
	passedWaypoint bool
}

func (h pathSearchEntry) isSessionOrderEdge() bool {
	return h.link == nil && h.conflict == None && h.parent != None
}

// pathQuery specifies the path that pathFinder.shortestPath must find. Some queries require the path to pass through a
// certain write or dependency link, which is called its waypoint.
type pathQuery struct {
	start, target int32
	floor         int32 // the path has no node before this one

	// The field stale, if not nil, is a stale read in the query's start transaction. The path must then pass through a
	// write that overwrites the version that was read, and this write is its waypoint. If target is None, the path ends
	// at that write.
	stale *dependencyLink

	// The function leave, if not nil, selects the dependency links by which the path may leave the session of the
	// query's start transaction. The path must then take such a link, and this link is its waypoint.
	leave func(l *dependencyLink) bool

	follow    func(n int32, l *dependencyLink) bool // the links to follow; nil for the causal ones
	conflicts bool                                  // also follow conflicts
	component []int32                               // if not nil, stay in the component of start
}

// witnessPath is a dependency path from the target of a pathQuery to its start. Consecutive steps in session order are
// merged, except at the write or link that the query requires the path to pass through.
type witnessPath []pathStep

// pathStep is one edge of a witnessPath, from one transaction to another.
type pathStep struct {
	from, to       int32
	link           *dependencyLink
	conflict       *writeConflictEdge
	passedWaypoint bool
}

func newPathFinder(o *conflictGraph) *pathFinder {
	return &pathFinder{conflictGraph: o, seen: make([]int32, 4*len(o.transactionAt))}
}

// shortestPath returns a shortest path, or nil.
func (f *pathFinder) shortestPath(q pathQuery) witnessPath {
	f.generation++
	f.hops = append(f.hops[:0], pathSearchEntry{node: q.start, parent: None, conflict: None})
	f.layer, f.next = append(f.layer[:0], 0), f.next[:0]
	for len(f.layer) > 0 {
		for i := 0; i < len(f.layer); i++ { // the layer grows
			at := f.layer[i]
			if h := f.hops[at]; h.parent != None {
				if f.hasReachedTarget(&q, h) {
					return f.buildPath(at)
				}
				if f.markVisited(h) {
					continue
				}
			}
			f.visits += 1 + int64(len(f.incomingDependencies(f.hops[at].node)))
			f.budget.chargeSteps(2)
			f.queuePredecessors(&q, at)
		}
		f.layer, f.next = f.next, f.layer[:0]
	}
	return nil
}

func (f *pathFinder) hasReachedTarget(q *pathQuery, h pathSearchEntry) bool {
	if q.target == None {
		return f.mayOverwriteVersionRead(q, h.node)
	}
	return h.node == q.target && (h.passedWaypoint || q.stale == nil && q.leave == nil)
}

// mayOverwriteVersionRead reports whether transaction n may have overwritten the version that the stale read q.stale
// returned: it writes the same key, and comes later in topological order.
func (f *pathFinder) mayOverwriteVersionRead(q *pathQuery, n int32) bool {
	return q.stale != nil && n > q.stale.from && n != q.start && f.wrote[n] > 0 && f.writesKey(n, q.stale.key)
}

// markVisited marks the search state of h as visited, and reports whether it already was.
func (f *pathFinder) markVisited(h pathSearchEntry) bool {
	seen := &f.seen[h.stateIndex()]
	before := *seen == f.generation
	*seen = f.generation
	return before
}

func (h pathSearchEntry) stateIndex() int {
	state := 4 * int(h.node)
	if h.passedWaypoint {
		state += 2
	}
	if h.isSessionOrderEdge() {
		state++
	}
	return state
}

// queuePredecessors queues the predecessors of the search entry with index at.
func (f *pathFinder) queuePredecessors(q *pathQuery, at int32) {
	n, passedWaypoint := f.hops[at].node, f.hops[at].passedWaypoint
	f.enqueueIfQueryAllows(q,
		pathSearchEntry{node: f.before[n], parent: at, conflict: None, passedWaypoint: passedWaypoint})
	links := f.incomingDependencies(n)
	for i := range links {
		l := &links[i]
		follows := l.from != None && (q.follow == nil && l.kind.isCausal() || q.follow != nil && q.follow(n, l))
		if follows && (q.leave == nil || passedWaypoint || q.leave(l)) {
			f.enqueueIfQueryAllows(q, pathSearchEntry{
				node: l.from, parent: at, link: l, conflict: None, passedWaypoint: passedWaypoint || q.leave != nil,
			})
		}
	}
	if q.conflicts {
		for c := f.latest[n]; c != None; c = f.conflicts[c].next {
			f.enqueueIfQueryAllows(q, pathSearchEntry{node: f.conflicts[c].from, parent: at, conflict: c,
				passedWaypoint: passedWaypoint})
		}
	}
}

func (f *pathFinder) enqueueIfQueryAllows(q *pathQuery, h pathSearchEntry) {
	if h.node < q.floor || q.component != nil && q.component[h.node] != q.component[q.start] {
		return
	}
	f.enqueue(h)
	if !h.passedWaypoint && f.mayOverwriteVersionRead(q, f.hops[h.parent].node) {
		h.passedWaypoint = true
		f.enqueue(h)
	}
}

func (f *pathFinder) enqueue(h pathSearchEntry) {
	if f.seen[h.stateIndex()] == f.generation {
		return
	}
	parent, number := f.hops[h.parent], int32(len(f.hops))
	f.hops = append(f.hops, h)
	if h.isSessionOrderEdge() && parent.isSessionOrderEdge() && h.passedWaypoint == parent.passedWaypoint {
		f.layer = append(f.layer, number)
	} else {
		f.next = append(f.next, number)
	}
}

func (f *pathFinder) buildPath(at int32) (p witnessPath) {
	joinable := false
	for h := f.hops[at]; h.parent != None; h = f.hops[h.parent] {
		s := pathStep{from: h.node, to: f.hops[h.parent].node, link: h.link, passedWaypoint: h.passedWaypoint}
		if h.conflict != None {
			c := f.conflicts[h.conflict]
			s.conflict = &c
		}
		if joinable && h.isSessionOrderEdge() && p[len(p)-1].passedWaypoint == h.passedWaypoint {
			p[len(p)-1].to = s.to
		} else {
			p = append(p, s)
		}
		joinable = h.isSessionOrderEdge()
	}
	return p
}

// splitAtWaypoint splits a path at its waypoint, which is the write or dependency link that its pathQuery required it
// to pass through.
func (p witnessPath) splitAtWaypoint() (before, after witnessPath) {
	turn := slices.IndexFunc(p, func(s pathStep) bool { return !s.passedWaypoint })
	return p[:turn], p[turn:]
}

// pathToEdges converts a path to edges between operations. first and last are the operations at its ends.
func (g *causalGraph) pathToEdges(p witnessPath, first, last int32) []Edge {
	edges := make([]Edge, len(p))
	for i, s := range p {
		switch {
		case s.link != nil:
			edges[i] = s.link.toEdge()
		case s.conflict != nil:
			edges[i] = g.conflictEdge(*s.conflict)
		default:
			edges[i] = Edge{From: int(first), To: int(last), Kind: SessionOrder, Read: None}
		}
	}
	for i := range edges {
		if edges[i].Kind == SessionOrder && i > 0 {
			edges[i].From = edges[i-1].To
		}
		if edges[i].Kind == SessionOrder && i+1 < len(edges) {
			edges[i].To = edges[i+1].From
		}
	}
	return edges
}

func (l *dependencyLink) toEdge() Edge {
	e := Edge{From: int(l.origin), To: int(l.operation), Kind: ReadsFrom, Read: None}
	switch l.kind {
	case linkToken:
		e.Kind = Handed
	case linkAppendOrder:
		e.Kind = ListOrder
	default:
	}
	return e
}

func (g *causalGraph) conflictEdge(c writeConflictEdge) Edge {
	key := g.key[c.read]
	return Edge{
		From: int(g.lastWriteOfKey(c.from, key)), To: int(g.lastWriteOfKey(c.to, key)), Kind: Conflict,
		Read: int(c.read), Key: g.history.Operations[c.read].Key,
	}
}
