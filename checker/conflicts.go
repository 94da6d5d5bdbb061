package checker

// conflict is an edge that orders the node from before to, the source of a read. Both write the read's key, and both
// were visible to it.
type conflict struct {
	from, to int32
	read     int32 // an operation
	next     int32 // the next conflict into the same node, or None
}

// order is a graph plus conflict edges, which together are the known constraints on the write order. Like links,
// conflicts are stored by target, since the reversed graph has the same cycles.
type order struct {
	*graph
	conflicts []conflict
	latest    []int32 // by node: the latest conflict into it, or None
	target    []int32 // by node: where the latest conflict from it leads, or None
}

func newOrder(g *graph) *order {
	numbers := nones(2 * len(g.of))
	return &order{graph: g, latest: numbers[:len(g.of)], target: numbers[len(g.of):]}
}

// add puts the node t before the source of a read.
func (o *order) add(t int32, l *link) {
	if o.target[t] == l.from || o.budget.exhausted() {
		return
	}
	o.conflicts = append(o.conflicts, conflict{from: t, to: l.from, read: l.operation, next: o.latest[l.from]})
	o.latest[l.from], o.target[t] = int32(len(o.conflicts)-1), l.from
	o.budget.spend(conflictBytes)
}

func (o *order) release() { o.budget.release(conflictBytes * int64(len(o.conflicts))) }

// regions are the ranges of nodes spanned by conflicts that point against the node order. After merge, each element
// is the start of that node's region, or None. It is nil while there are no regions.
type regions []int32

// add notes a conflict from the node last to the earlier node first.
func (r *regions) add(g *graph, first, last int32) {
	if *r == nil {
		*r = nones(len(g.of))
	}
	(*r)[first] = max((*r)[first], last)
}

// merge joins overlapping ranges.
func (r regions) merge() {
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

// cycles returns the strongly connected component of each node in the regions, and the conflicts that lie on a cycle
// and point against the node order. Every cycle contains such a conflict.
func (o *order) cycles(spans regions) (component []int32, cyclic []conflict) {
	n := len(o.of)
	t := tarjan{order: o, spans: spans, component: make([]int32, n), low: make([]int32, n)}
	for _, c := range o.conflicts {
		if c.from < c.to {
			continue
		}
		if t.low[c.to] == 0 {
			t.search(c.to)
		}
		if t.component[c.from] == t.component[c.to] {
			cyclic = append(cyclic, c)
		}
	}
	return t.component, cyclic
}

// tarjan runs Tarjan's algorithm on the reversed graph, with an explicit stack instead of recursion.
type tarjan struct {
	*order
	spans     regions
	component []int32 // by node: its component, from 1; 0 = none yet
	low       []int32 // by node: the earliest visit that it reaches, from 1; 0 = not visited
	visits    int32
	open      []int32
	frames    []frame
}

// frame is a node whose predecessors are being visited.
type frame struct {
	node, visit int32
	link        int32 // the next to follow; -1 stands for session order
	conflict    int32 // the next to follow after the links, or None
}

func (t *tarjan) enter(n int32) {
	t.visits++
	t.low[n] = t.visits
	t.open = append(t.open, n)
	t.frames = append(t.frames, frame{node: n, visit: t.visits, link: -1, conflict: t.latest[n]})
}

// predecessor returns the next predecessor of a frame's node in its region, or None after the last.
func (t *tarjan) predecessor(f *frame) int32 {
	links, start := t.into(f.node), t.spans[f.node]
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

func (t *tarjan) search(root int32) {
	t.enter(root)
	for len(t.frames) > 0 {
		f := &t.frames[len(t.frames)-1]
		switch next := t.predecessor(f); {
		case next == None:
			t.leave()
		case t.low[next] == 0:
			t.enter(next)
		case t.component[next] == 0:
			t.low[f.node] = min(t.low[f.node], t.low[next])
		}
	}
}

// leave pops the top node. If it is the root of its component, the component is complete; otherwise its low value
// propagates to its parent.
func (t *tarjan) leave() {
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
