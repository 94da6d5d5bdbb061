package checker

// writeConflictEdge orders two transactions that write the same key. The transaction from must precede the transaction
// to, because a read returned the later one's write although it also saw the earlier one's.
type writeConflictEdge struct {
	from, to int32
	read     int32 // an operation
	next     int32 // the next conflict into the same node, or None
}

// conflictGraph is a causalGraph extended with write conflict edges. Together they are the known constraints on the
// order of writes. Like dependency links, conflicts are stored by target, since the reversed graph has the same cycles.
type conflictGraph struct {
	*causalGraph
	conflicts []writeConflictEdge
	latest    []int32 // by node: the latest conflict into it, or None
	target    []int32 // by node: where the latest conflict from it leads, or None
}

func newConflictGraph(g *causalGraph) *conflictGraph {
	numbers := filledWithNone(2 * len(g.transactionAt))
	return &conflictGraph{causalGraph: g, latest: numbers[:len(g.transactionAt)], target: numbers[len(g.transactionAt):]}
}

// addConflict records that node t must precede the node whose write read l returned.
func (o *conflictGraph) addConflict(t int32, l *dependencyLink) {
	if o.target[t] == l.from || o.budget.isOutOfMemory() {
		return
	}
	o.conflicts = append(o.conflicts, writeConflictEdge{from: t, to: l.from, read: l.operation, next: o.latest[l.from]})
	o.latest[l.from], o.target[t] = int32(len(o.conflicts)-1), l.from
	o.budget.chargeBytes(conflictBytes)
}

func (o *conflictGraph) releaseMemory() {
	o.budget.releaseBytes(conflictBytes * int64(len(o.conflicts)))
}

// possibleCycleRanges holds the ranges of transactions, in topological order, that can contain a cycle: those spanned
// by a write-order constraint that points backwards. After mergeOverlaps, it maps each transaction to the start of its
// range, or None. It is nil while there are no ranges.
type possibleCycleRanges []int32

// addBackwardEdge records the range of transactions from first to last, because a write-order constraint points
// backwards from last to first and may close a cycle there.
func (r *possibleCycleRanges) addBackwardEdge(g *causalGraph, first, last int32) {
	if *r == nil {
		*r = filledWithNone(len(g.transactionAt))
	}
	(*r)[first] = max((*r)[first], last)
}

// mergeOverlaps joins overlapping ranges.
func (r possibleCycleRanges) mergeOverlaps() {
	start, end := int32(None), int32(None)
	for n := range int32(len(r)) {
		if n > end {
			start = n
		}
		if end = max(end, r[n]); n <= end {
			r[n] = start
		}
	}
}

// findCyclicConflicts returns the strongly connected component of each transaction in the ranges spans, and the
// write-order constraints that lie on a cycle and point backwards in topological order. Every cycle contains such a
// constraint.
func (o *conflictGraph) findCyclicConflicts(spans possibleCycleRanges) (component []int32, cyclic []writeConflictEdge) {
	n := len(o.transactionAt)
	t := tarjanSearch{conflictGraph: o, spans: spans, component: make([]int32, n), low: make([]int32, n)}
	for _, c := range o.conflicts {
		if c.from < c.to {
			continue
		}
		if t.low[c.to] == 0 {
			t.searchFrom(c.to)
		}
		if t.component[c.from] == t.component[c.to] {
			cyclic = append(cyclic, c)
		}
	}
	return t.component, cyclic
}

// tarjanSearch finds the strongly connected components of the reversed graph with Tarjan's algorithm. It uses an
// explicit stack instead of recursion.
type tarjanSearch struct {
	*conflictGraph
	spans     possibleCycleRanges
	component []int32 // by node: its component, from 1; 0 = none yet
	low       []int32 // by node: the earliest visit that it reaches, from 1; 0 = not visited
	visits    int32
	open      []int32
	frames    []tarjanFrame
}

// tarjanFrame is a stack frame of tarjanSearch: a node whose predecessors are being visited.
type tarjanFrame struct {
	node, visit int32
	link        int32 // the next to follow; -1 stands for session order
	conflict    int32 // the next to follow after the links, or None
}

func (t *tarjanSearch) pushNode(n int32) {
	t.visits++
	t.low[n] = t.visits
	t.open = append(t.open, n)
	t.frames = append(t.frames, tarjanFrame{node: n, visit: t.visits, link: -1, conflict: t.latest[n]})
}

// nextPredecessor returns the next unvisited predecessor of the transaction f.node that lies in the same range of
// t.spans, or None after the last.
func (t *tarjanSearch) nextPredecessor(f *tarjanFrame) int32 {
	links, start := t.incomingDependencies(f.node), t.spans[f.node]
	for {
		var next int32
		switch {
		case f.link < 0:
			next, f.link = t.before[f.node], 0
		case int(f.link) < len(links):
			next = links[f.link].from
			f.link++
		case f.conflict != None:
			next, f.conflict = t.conflicts[f.conflict].from, t.conflicts[f.conflict].next
		default:
			return None
		}
		if next >= start {
			return next
		}
	}
}

func (t *tarjanSearch) searchFrom(root int32) {
	t.pushNode(root)
	for len(t.frames) > 0 {
		f := &t.frames[len(t.frames)-1]
		switch next := t.nextPredecessor(f); {
		case next == None:
			t.popNode()
		case t.low[next] == 0:
			t.pushNode(next)
		case t.component[next] == 0:
			t.low[f.node] = min(t.low[f.node], t.low[next])
		}
	}
}

// popNode pops the top node. If it is the root of its component, the component is complete; otherwise its low-link
// value propagates to its parent.
func (t *tarjanSearch) popNode() {
	f := t.frames[len(t.frames)-1]
	t.frames = t.frames[:len(t.frames)-1]
	if t.low[f.node] < f.visit {
		below := t.frames[len(t.frames)-1].node
		t.low[below] = min(t.low[below], t.low[f.node])
		return
	}
	for last := int32(None); last != f.node; t.open = t.open[:len(t.open)-1] {
		last = t.open[len(t.open)-1]
		t.component[last] = f.visit
	}
}
