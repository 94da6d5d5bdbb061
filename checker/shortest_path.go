package checker

import "slices"

// search finds shortest paths backwards along session order, links and conflicts. It measures length as a reader of
// the witness would: consecutive session order edges count as one. A node is reached in up to four states: by session
// order or not, and before or after the path has turned (see query).
type search struct {
	*order
	hops        []hop
	seen        []int32 // by state: the generation in which it was visited
	generation  int32
	layer, next []int32 // hops to visit at the current distance, and at the next
	visits      int64   // hops and links visited in all searches so far
}

// hop is a node that was reached, with the edge that leads from it to its parent: a link, a conflict,
// or else session order.
type hop struct {
	node, parent int32 // parent is a hop, or None for the start
	link         *link
	conflict     int32 // or None
	turned       bool
}

func (h hop) inSession() bool { return h.link == nil && h.conflict == None && h.parent != None }

// query specifies the path to find.
type query struct {
	start, target int32
	floor         int32 // the path has no node before this one

	// stale, if not nil, is a read of start. The path must then pass through a write that overwrites the read's
	// source, and it turns there. If target is None, the path ends at that write.
	stale *link

	// leave, if not nil, selects the links by which the path may leave the session of start. The path must then take
	// such a link, and it turns there.
	leave func(l *link) bool

	follow    func(n int32, l *link) bool // the links to follow; nil for the causal ones
	conflicts bool                        // also follow conflicts
	component []int32                     // if not nil, stay in the component of start
}

// path is the steps from the target of a query to its start. Steps in session order are joined, but
// not where the path turns.
type path []step

// step is an edge between two nodes.
type step struct {
	from, to int32
	link     *link
	conflict *conflict
	turned   bool
}

func newSearch(o *order) *search {
	return &search{order: o, seen: make([]int32, 4*len(o.of))}
}

// find returns a shortest path, or nil.
func (f *search) find(q query) path {
	f.generation++
	f.hops = append(f.hops[:0], hop{node: q.start, parent: None, conflict: None})
	f.layer, f.next = append(f.layer[:0], 0), f.next[:0]
	for len(f.layer) > 0 {
		for i := 0; i < len(f.layer); i++ { // the layer grows
			at := f.layer[i]
			if h := f.hops[at]; h.parent != None {
				if f.reached(&q, h) {
					return f.path(at)
				}
				if f.mark(h) {
					continue
				}
			}
			f.visits += 1 + int64(len(f.into(f.hops[at].node)))
			f.budget.work(2)
			f.expand(&q, at)
		}
		f.layer, f.next = f.next, f.layer[:0]
	}
	return nil
}

func (f *search) reached(q *query, h hop) bool {
	if q.target == None {
		return f.overwrites(q, h.node)
	}
	return h.node == q.target && (h.turned || q.stale == nil && q.leave == nil)
}

// overwrites reports whether a node may hide the source of the query's stale read.
func (f *search) overwrites(q *query, n int32) bool {
	return q.stale != nil && n > q.stale.from && n != q.start && f.wrote[n] > 0 && f.writes(n, q.stale.key)
}

// mark marks the state of a hop as visited and reports whether it already was.
func (f *search) mark(h hop) bool {
	seen := &f.seen[h.state()]
	before := *seen == f.generation
	*seen = f.generation
	return before
}

func (h hop) state() int {
	state := 4 * int(h.node)
	if h.turned {
		state += 2
	}
	if h.inSession() {
		state++
	}
	return state
}

// expand queues the predecessors of a hop.
func (f *search) expand(q *query, at int32) {
	n, turned := f.hops[at].node, f.hops[at].turned
	f.push(q, hop{node: f.before[n], parent: at, conflict: None, turned: turned})
	links := f.into(n)
	for i := range links {
		l := &links[i]
		follows := l.from != None && (q.follow == nil && l.kind.causal() || q.follow != nil && q.follow(n, l))
		if follows && (q.leave == nil || turned || q.leave(l)) {
			f.push(q, hop{node: l.from, parent: at, link: l, conflict: None, turned: turned || q.leave != nil})
		}
	}
	if q.conflicts {
		for c := f.latest[n]; c != None; c = f.conflicts[c].next {
			f.push(q, hop{node: f.conflicts[c].from, parent: at, conflict: c, turned: turned})
		}
	}
}

func (f *search) push(q *query, h hop) {
	if h.node < q.floor || q.component != nil && q.component[h.node] != q.component[q.start] {
		return
	}
	f.queue(h)
	if !h.turned && f.overwrites(q, f.hops[h.parent].node) {
		h.turned = true
		f.queue(h)
	}
}

func (f *search) queue(h hop) {
	if f.seen[h.state()] == f.generation {
		return
	}
	parent, number := f.hops[h.parent], int32(len(f.hops))
	f.hops = append(f.hops, h)
	if h.inSession() && parent.inSession() && h.turned == parent.turned {
		f.layer = append(f.layer, number)
	} else {
		f.next = append(f.next, number)
	}
}

func (f *search) path(at int32) (p path) {
	joinable := false
	for h := f.hops[at]; h.parent != None; h = f.hops[h.parent] {
		s := step{from: h.node, to: f.hops[h.parent].node, link: h.link, turned: h.turned}
		if h.conflict != None {
			c := f.conflicts[h.conflict]
			s.conflict = &c
		}
		if joinable && h.inSession() && p[len(p)-1].turned == h.turned {
			p[len(p)-1].to = s.to
		} else {
			p = append(p, s)
		}
		joinable = h.inSession()
	}
	return p
}

// split returns the steps before the turn of a path, and those after it.
func (p path) split() (before, after path) {
	turn := slices.IndexFunc(p, func(s step) bool { return !s.turned })
	return p[:turn], p[turn:]
}

// edges converts a path to edges between operations. first and last are the operations at its ends.
func (g *graph) edges(p path, first, last int32) []Edge {
	edges := make([]Edge, len(p))
	for i, s := range p {
		switch {
		case s.link != nil:
			edges[i] = s.link.edge()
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

func (l *link) edge() Edge {
	e := Edge{From: int(l.origin), To: int(l.operation), Kind: ReadsFrom, Read: None}
	switch l.kind {
	case viaToken:
		e.Kind = Handed
	case appended:
		e.Kind = ListOrder
	default:
	}
	return e
}

func (g *graph) conflictEdge(c conflict) Edge {
	key := g.key[c.read]
	return Edge{
		From: int(g.writeOf(c.from, key)), To: int(g.writeOf(c.to, key)), Kind: Conflict,
		Read: int(c.read), Key: g.history.Operations[c.read].Key,
	}
}
