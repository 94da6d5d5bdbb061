package checker

import "slices"

// graph holds the transactions that happened, called nodes, numbered in topological order. A node's causal past
// therefore contains only smaller numbers. The graph uses the links of its index as they are currently assigned, so
// an index can have only one graph at a time.
type graph struct {
	*index
	budget *budget

	node   []int32 // by transaction, or None
	seenBy []int32 // by transaction with an unknown outcome: an operation that read from it

	// By node.
	of     []int32 // its transaction
	before []int32 // the node before it in session order, or None
	lane   []int32 // see laneSession
	wrote  []uint8 // how many keys it writes: 0, 1, or 2 for several
	doubts []bool  // one of its reads is doubtful

	// A lane is a chain of nodes: either the acknowledged nodes of a session, with the session's number, or a single
	// node of unknown outcome. laneSession maps each lane to its session.
	laneSession []int32

	writers     []int32 // grouped by key: the nodes that write it, ascending
	written     []int32 // parallel to writers: the operations; nil without transactions
	firstWriter []int32 // by key: its start in writers; has a final sentinel

	broken *link   // the first invalid read, if any
	cycles []int32 // nodes at which the order had to break a cycle

	byLane  map[int32][]uint64 // see writersByLane
	scratch []int32            // reused by clock passes
}

// onPath marks a transaction in graph.node while its predecessors are being placed.
const onPath = -2

func newGraph(x *index, b *budget) *graph {
	g := &graph{index: x, budget: b}
	if grouped := x.isGrouped(); grouped || !g.keepOrder() {
		g.arrange(grouped)
	}
	g.listWriters()
	return g
}

// isGrouped reports whether the history lists one long session after the other.
func (x *index) isGrouped() bool {
	turns := 0
	for t := 1; t < len(x.session) && turns < x.sessions; t++ {
		if x.session[t] != x.session[t-1] {
			turns++
		}
	}
	return turns < x.sessions && len(x.session) > 4*x.sessions
}

// keepOrder uses the transaction order as the node order if all transactions are acknowledged and follow their
// sources. It reports whether it did.
func (g *graph) keepOrder() bool {
	if slices.ContainsFunc(g.traits, func(t traits) bool { return t&acked == 0 }) {
		return false
	}
	for i := range g.links {
		l := &g.links[i]
		if l.from = None; l.kind.orders() && l.origin != None {
			l.from = g.transaction[l.origin]
		}
		if l.kind > open || l.from >= g.transaction[l.operation] {
			return false
		}
	}
	g.of = counting(len(g.head))
	g.node, g.before, g.lane, g.laneSession = g.of, g.previous, g.session, counting(g.sessions)
	return true
}

// arrange finds the transactions that happened, and an order for them.
func (g *graph) arrange(grouped bool) {
	n := len(g.head)
	numbers := make([]int32, 3*n)
	g.node, g.of, g.before, g.lane = nones(n), numbers[:0:n], numbers[n:n:2*n], numbers[2*n:2*n]
	if g.uncertain {
		g.seenBy = nones(n)
	}
	var stack []placement
	for t := range int32(n) {
		if g.node[t] == None && g.acknowledged(t) {
			stack = g.place(t, stack)
		}
	}
	if grouped && len(g.cycles) == 0 {
		g.interleave()
	}
	for i, t := range g.cycles {
		g.cycles[i] = g.node[t]
	}
	g.connect()
}

// placement is a transaction whose predecessors are being placed.
type placement struct {
	transaction int32
	link        int32 // the next one to follow, after the one for session order
}

// place numbers root after all of its dependencies, by depth-first search. This also discovers which transactions of
// unknown outcome happened.
func (g *graph) place(root int32, stack []placement) []placement {
	g.node[root] = onPath
	stack = append(stack, placement{root, g.firstLink[root] - 1})
	for len(stack) > 0 {
		top := &stack[len(stack)-1]
		t, next := top.transaction, int32(None)
		switch {
		case top.link == g.firstLink[t+1]:
			g.node[t], g.of, stack = int32(len(g.of)), append(g.of, t), stack[:len(stack)-1]
			continue
		case top.link < g.firstLink[t]:
			next = g.previous[t]
		case g.links[top.link].kind.orders() && g.links[top.link].origin != None:
			l := &g.links[top.link]
			next = g.transaction[l.origin]
			if g.seenBy != nil && g.seenBy[next] == None && l.kind != appended && g.node[next] != onPath {
				g.seenBy[next] = l.operation
			}
		}
		top.link++
		switch {
		case next == None:
		case g.node[next] == None:
			g.node[next] = onPath
			stack = append(stack, placement{next, g.firstLink[next] - 1})
		case g.node[next] == onPath:
			g.cycles = append(g.cycles, next)
		}
	}
	return stack
}

// interleave sorts the nodes by the length of the longest path to them. It is for histories that list one long
// session after another: the closer the node order is to time order, the less work a clock pass has.
func (g *graph) interleave() {
	depth := make([]int32, len(g.node))
	start := make([]int32, len(g.of)+1)
	for _, t := range g.of {
		if p := g.previous[t]; p != None {
			depth[t] = depth[p] + 1
		}
		for _, l := range g.linksOf(t) {
			if l.kind.orders() && l.origin != None {
				depth[t] = max(depth[t], depth[g.transaction[l.origin]]+1)
			}
		}
		start[depth[t]+1]++
	}
	for d := 1; d < len(start); d++ {
		start[d] += start[d-1]
	}
	for t, n := range g.node {
		if n != None {
			g.node[t], g.of[start[depth[t]]] = start[depth[t]], int32(t)
			start[depth[t]]++
		}
	}
}

// connect translates session order and links to nodes, and gives each node its lane.
func (g *graph) connect() {
	g.laneSession = counting(g.sessions)
	for _, t := range g.of {
		before, lane := int32(None), g.session[t]
		if p := g.previous[t]; p != None {
			before = g.node[p]
		}
		if !g.acknowledged(t) {
			lane, g.laneSession = int32(len(g.laneSession)), append(g.laneSession, lane)
		}
		g.before, g.lane = append(g.before, before), append(g.lane, lane)
		links := g.linksOf(t)
		for i := range links {
			l := &links[i]
			l.from = None
			if l.kind.orders() && l.origin != None {
				l.from = g.node[g.transaction[l.origin]]
			}
			if l.kind > open && (g.broken == nil || l.operation < g.broken.operation) {
				g.broken = l
			}
		}
	}
}

// listWriters builds the per-key lists of writers, and marks as doubtful the reads that the node order does not
// explain.
func (g *graph) listWriters() {
	first := make([]int32, len(g.keys)+2)
	g.wrote, g.doubts = make([]uint8, len(g.of)), make([]bool, len(g.of))
	for n, t := range g.of {
		for i := range g.operationsOf(t) {
			if g.isLastWrite(i) {
				first[g.key[i]+2]++
				g.wrote[n] = min(g.wrote[n]+1, 2)
			}
		}
	}
	for key := 1; key < len(first); key++ {
		first[key] += first[key-1]
	}
	g.writers = make([]int32, first[len(first)-1])
	if g.next != nil {
		g.written = make([]int32, len(g.writers))
	}
	latest := nones(len(g.keys))
	for n, t := range g.of {
		links := g.linksOf(t)
		for i := range links {
			l := &links[i]
			if l.doubtful = l.kind == returned && l.from < latest[l.key]; l.doubtful {
				g.doubts[n] = true
			}
		}
		for i := range g.operationsOf(t) {
			if g.isLastWrite(i) {
				if g.written != nil {
					g.written[first[g.key[i]+1]] = i
				}
				g.writers[first[g.key[i]+1]], latest[g.key[i]] = int32(n), int32(n)
				first[g.key[i]+1]++
			}
		}
	}
	g.firstWriter = first[:len(first)-1]
}

// nodes returns the number of nodes.
func (g *graph) nodes() int32 { return int32(len(g.of)) }

// into returns the links of a node.
func (g *graph) into(n int32) []link { return g.linksOf(g.of[n]) }

// nodeOf returns the node of an operation, or None.
func (g *graph) nodeOf(operation int32) int32 { return g.node[g.transaction[operation]] }

// sessionOf returns the session of a node.
func (g *graph) sessionOf(n int32) int32 { return g.laneSession[g.lane[n]] }

// isAcked reports whether a node was acknowledged.
func (g *graph) isAcked(n int32) bool { return int(g.lane[n]) < g.sessions }

// writersOf returns the nodes that write a key, ascending.
func (g *graph) writersOf(key int32) []int32 {
	return g.writers[g.firstWriter[key]:g.firstWriter[key+1]]
}

// writes reports whether a node writes a key.
func (g *graph) writes(n, key int32) bool {
	_, found := slices.BinarySearch(g.writersOf(key), n)
	return found
}

// writeOf returns the last write of a key in a node that writes it.
func (g *graph) writeOf(n, key int32) int32 {
	if g.written == nil {
		return g.head[g.of[n]]
	}
	at, _ := slices.BinarySearch(g.writersOf(key), n)
	return g.written[int(g.firstWriter[key])+at]
}

// overwriter returns the first node after the source of a doubtful read that writes its key.
func (g *graph) overwriter(l *link) int32 {
	writers := g.writersOf(l.key)
	i, _ := slices.BinarySearch(writers, l.from+1)
	return writers[i]
}

// writersByLane returns the writers of a key as lane<<32 | node, ascending.
func (g *graph) writersByLane(key int32) []uint64 {
	sorted, known := g.byLane[key]
	if !known {
		sorted = make([]uint64, 0, len(g.writersOf(key)))
		for _, n := range g.writersOf(key) {
			sorted = append(sorted, uint64(g.lane[n])<<32|uint64(n))
		}
		slices.Sort(sorted)
		g.byLane = put(g.byLane, key, sorted)
	}
	return sorted
}
