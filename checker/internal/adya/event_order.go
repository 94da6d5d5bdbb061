package adya

import (
	"cmp"
	"slices"
)

// The directions in which edges are followed.
const (
	forward = iota
	backward
)

// eventOrder maintains a topological order of events while edges are added and removed (Marchetti-Spaccamela, Nanni
// and Rohnert 1996). Each node of the graph is an event. Under snapshot isolation that is the start of a transaction,
// and its commit is a second event: RW leads from a start to a commit, and other dependencies from a commit to a start.
type eventOrder struct {
	graph        *Graph
	budget       *Budget
	commitOffset int32 // from the start of a transaction to its commit; 0 for serializability

	known   [2]adjacencyList // by direction
	assumed [2][]int32       // by direction and event: the first variable in its list of edges, or none
	vars    []variable       // the arc of variable v has the number len(graph.arcs)+v

	order    []int32
	position []int32 // by event: its index in order
	verified int32   // the length of the prefix that has not changed since it was replayed

	trees    [2]bfsTree
	queue    []int32
	deferred []int32
}

func newEventOrder(g *Graph, m Model, hint []int32, budget *Budget) *eventOrder {
	o, events := &eventOrder{graph: g, budget: budget}, g.nodes
	if m.Snapshot {
		o.commitOffset, events = g.nodes, g.nodes+g.transactions
	}
	for direction := range o.known {
		o.known[direction] = newAdjacencyList(events, func(add func(tail, head, arc int32)) {
			for t := range events - g.nodes {
				ends := [2]int32{t, t + o.commitOffset}
				add(ends[direction], ends[1-direction], none)
			}
			for i, a := range g.arcs {
				if kind := g.kindOf(a); kind.requiredEdgeScope() <= m.Scope {
					ends := o.events(kind, a.tail, a.head)
					add(ends[direction], ends[1-direction], int32(i))
				}
			}
		})
		o.assumed[direction], o.trees[direction] = slices.Repeat([]int32{none}, int(events)), newBFSTree(events)
	}
	// In an acyclic graph, each event is a component of its own, which is numbered right after its predecessors.
	roots := slices.Clone(hint)
	for i := range roots {
		roots[i] += o.commitOffset
	}
	o.position, o.order = o.known[backward].componentsFrom(roots), make([]int32, events)
	for event, at := range o.position {
		o.order[at] = int32(event)
	}
	return o
}

// events returns the events that a dependency between two nodes connects.
func (o *eventOrder) events(kind DependencyKind, tail, head int32) [2]int32 {
	ends, commit := [2]int32{tail, head}, 0
	if kind.Base() == RW {
		commit = 1
	}
	if ends[commit] < o.graph.transactions {
		ends[commit] += o.commitOffset
	}
	return ends
}

// transactionOf returns the transaction that an event starts or commits, or none for a relay.
func (o *eventOrder) transactionOf(event int32) int32 {
	switch {
	case event < o.graph.transactions:
		return event
	case event >= o.graph.nodes:
		return event - o.commitOffset
	}
	return none
}

// explore visits the events that would have to move if an edge were added: forward from its head or backward from its
// tail, as far as the other end. It returns their number, and whether the edge would close a cycle. It stops after
// limit events. Edges that depend on decisions are followed last, so that a cycle has as few of them as possible.
func (o *eventOrder) explore(ends [2]int32, direction, limit int) (count int, cyclic bool) {
	tree, target := &o.trees[direction], ends[direction]
	low, high := o.position[ends[1]], o.position[ends[0]]
	visit := func(from int32, l adjacencyEntry) {
		o.budget.Steps--
		if at := o.position[l.head]; low <= at && at <= high && tree.visit(from, l) {
			o.queue = append(o.queue, l.head)
		}
	}
	follow := func(v int32) {
		visit(o.vars[v].ends[direction], adjacencyEntry{o.vars[v].ends[1-direction], int32(len(o.graph.arcs)) + v})
	}
	tree.round++
	o.queue, o.deferred = o.queue[:0], o.deferred[:0]
	visit(target, adjacencyEntry{ends[1-direction], none})
	for i := 0; i < len(o.queue) && len(o.queue) <= limit && tree.reached[target] != tree.round; i++ {
		event := o.queue[i]
		for _, l := range o.known[direction].edgesFrom(event) {
			visit(event, l)
		}
		for v := o.assumed[direction][event]; v != none; v = o.vars[v].next[direction] {
			if o.vars[v].level == 0 {
				follow(v)
			} else {
				o.deferred = append(o.deferred, v)
			}
		}
		if i+1 == len(o.queue) {
			for _, v := range o.deferred {
				follow(v)
			}
			o.deferred = o.deferred[:0]
		}
	}
	return len(o.queue), tree.reached[target] == tree.round
}

// addEdge adds the edge of a variable, and restores the order by moving its ancestors back or its descendants ahead,
// whichever are fewer. It reports false, and adds nothing, if the edge would close a cycle.
func (o *eventOrder) addEdge(number int32) bool {
	v := &o.vars[number]
	if low, high := o.position[v.ends[1]], o.position[v.ends[0]]; low < high {
		descendants, cyclic := o.explore(v.ends, forward, len(o.order))
		if cyclic {
			return false
		}
		direction := forward
		if ancestors, _ := o.explore(v.ends, backward, descendants); ancestors <= descendants {
			direction = backward
		}
		tree, early, late := &o.trees[direction], o.order[:low], o.queue[:0]
		for _, event := range o.order[low : high+1] {
			if (tree.reached[event] == tree.round) == (direction == forward) {
				late = append(late, event)
			} else {
				early = append(early, event)
			}
		}
		copy(o.order[len(early):], late)
		for i := low; i <= high; i++ {
			o.position[o.order[i]] = i
		}
		o.queue, o.verified = late, min(o.verified, low)
		o.budget.Steps -= int64(high - low)
	}
	for direction, event := range v.ends {
		v.next[direction], o.assumed[direction][event] = o.assumed[direction][event], number
	}
	v.added = true
	return true
}

// removeEdge undoes addEdge. The order stays as it is.
func (o *eventOrder) removeEdge(number int32) {
	v := &o.vars[number]
	for direction, event := range v.ends {
		link := &o.assumed[direction][event]
		for *link != number {
			link = &o.vars[*link].next[direction]
		}
		*link = v.next[direction]
	}
	v.added = false
}

// SortByDepth sorts transactions by their relative position on the longest chain of dependencies through them. That
// estimates when they ran, for a history that lists one session after another.
func (g *Graph) SortByDepth(transactions []int32) {
	arcs := slices.DeleteFunc(slices.Clone(g.arcs), func(a arc) bool { return g.kindOf(a) == RW })
	rank := g.buildAdjacencyList(func(a arc) bool { return g.kindOf(a) != RW }).stronglyConnectedComponents(g.transactions)
	slices.SortFunc(arcs, func(a, b arc) int { return cmp.Compare(rank[b.tail], rank[a.tail]) })
	length := func(a arc) int64 {
		if a.kind == relayArc {
			return 0
		}
		return 1
	}
	before, after := make([]int64, g.nodes), make([]int64, g.nodes)
	for _, a := range arcs {
		before[a.head] = max(before[a.head], before[a.tail]+length(a))
	}
	for _, a := range slices.Backward(arcs) {
		after[a.tail] = max(after[a.tail], after[a.head]+length(a))
	}
	slices.SortStableFunc(transactions, func(a, b int32) int {
		return cmp.Compare((before[a]+1)*(after[b]+1), (before[b]+1)*(after[a]+1))
	})
}
