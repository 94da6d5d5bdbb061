package adya

import (
	"cmp"
	"slices"
)

// FindWriteOrder decides whether the writes passed to Graph.AddUnorderedWrites can be ordered so that only G2 cycles
// remain. It requires that Cycles found no cycle other than G2 within the scope Data. If there is no such order, it
// returns cycles with AssumedWW steps, such that every order closes at least one of them. It gives up after about the
// given number of steps.
//
// Under snapshot isolation a transaction has a start and a commit. WW and WR lead from a commit to a start, RW from a
// start to a commit, and of two writers of a key one commits before the other starts. The search keeps all starts and
// commits in one topological order. While two unordered writers overlap in it, the search assumes that one of them
// comes first. On a cycle it backtracks to the latest assumption involved.
func (t CyclicSubgraph) FindWriteOrder(steps int64) (cases [][]Dependency, decided bool) {
	if len(t.network.links) == 0 || len(t.graph.unorderedWrites) == 0 {
		return nil, true
	}
	// The strongly connected components can be ordered one after the other, so only the order of writes within one
	// component matters.
	component := t.adjacencyForClass(CycleClass{G2, Data}).stronglyConnectedComponents(2 * t.graph.transactions)
	a := writeOrderSearch{graph: t.graph, steps: steps}
	for _, writes := range t.graph.unorderedWrites {
		a.groupByComponent(writes, component)
	}
	if len(a.groups) == 0 {
		return nil, true
	}
	a.buildInitialOrder(t, component)
	for i, calm := 0, 0; calm < len(a.groups); {
		if a.steps < 0 {
			return nil, false
		}
		first, second, overlap := a.findOverlappingWrites(a.groups[i])
		if !overlap {
			i, calm = (i+1)%len(a.groups), calm+1
			continue
		}
		calm = 0
		for failure := a.assumeOrder(assumedWriteOrder{first: first, second: second}); failure.cases != nil; {
			if len(failure.blamed) == 0 {
				return failure.cases, true
			}
			failure = a.backtrack(failure)
		}
	}
	return nil, true
}

// writeOrderSearch holds the state of FindWriteOrder.
type writeOrderSearch struct {
	graph   *Graph
	groups  [][]int       // unordered writes of one key within one component
	network adjacencyList // node n starts at the vertex 2n and commits at 2n+1; a relay is 2n+1
	steps   int64         // remaining budget

	order    []int32 // all vertices, so that every link and every guess leads forward
	position []int32 // by vertex: its index in order

	guesses []assumedWriteOrder
	guessed map[int32][]adjacencyEntry // by commit; their arcs are the numbers of guesses, after those of the graph
	trail   bfsTree
	queue   []int32
}

// assumedWriteOrder is an assumed order of two writes.
type assumedWriteOrder struct {
	first, second int
	opposite      orderContradiction // of the other order, if that was tried
}

// orderContradiction proves that some assumed orders of writes cannot all hold, by listing the cycles that they would
// close. If cases is nil, there is no contradiction.
type orderContradiction struct {
	blamed []int // the guesses, in ascending order
	cases  [][]Dependency
}

func (a *writeOrderSearch) startVertex(op int) int32  { return 2 * a.graph.owner[op] }
func (a *writeOrderSearch) commitVertex(op int) int32 { return 2*a.graph.owner[op] + 1 }

// groupByComponent splits the unordered writes of one key into groups by strongly connected component.
func (a *writeOrderSearch) groupByComponent(writes []int, component []int32) {
	of := func(op int) int32 { return component[a.startVertex(op)] }
	writes = slices.Clone(writes)
	slices.SortStableFunc(writes, func(x, y int) int { return cmp.Compare(of(x), of(y)) })
	begin := 0
	for i, write := range writes {
		if i+1 == len(writes) || of(writes[i+1]) != of(write) {
			if i > begin {
				a.groups = append(a.groups, writes[begin:i+1])
			}
			begin = i + 1
		}
	}
}

// buildInitialOrder builds the graph of starts and commits, and a topological order of it in which each component is
// contiguous.
func (a *writeOrderSearch) buildInitialOrder(t CyclicSubgraph, component []int32) {
	a.network = t.adjacencyWithTwoVerticesPerNode(func(links []adjacencyEntry, vertex int32) []adjacencyEntry {
		starts := vertex%2 == 0
		if starts {
			links = append(links, adjacencyEntry{vertex + 1, none})
		}
		for _, l := range t.network.edgesFrom(vertex / 2) {
			switch kind := t.graph.arcs[l.arc].kind; {
			case component[2*l.head] != component[vertex&^1]:
			case starts && kind == RW, !starts && kind == relayArc:
				links = append(links, adjacencyEntry{2*l.head + 1, l.arc})
			case !starts && (kind == WW || kind == WR):
				links = append(links, adjacencyEntry{2 * l.head, l.arc})
			}
		}
		return links
	})
	rank := a.network.stronglyConnectedComponents(2 * t.graph.transactions)
	a.order, a.position = make([]int32, len(rank)), make([]int32, len(rank))
	for vertex := range a.network.vertexCount() {
		a.order[vertex] = vertex
	}
	slices.SortFunc(a.order, func(x, y int32) int {
		return cmp.Or(cmp.Compare(component[y&^1], component[x&^1]), cmp.Compare(rank[y], rank[x]))
	})
	for i, vertex := range a.order {
		a.position[vertex] = int32(i)
	}
	a.guessed, a.trail = make(map[int32][]adjacencyEntry), newBFSTree(a.network.vertexCount())
}

// findOverlappingWrites returns two of the given writes whose transactions overlap in the current order: the second
// starts before the first commits.
func (a *writeOrderSearch) findOverlappingWrites(rivals []int) (first, second int, found bool) {
	slices.SortFunc(rivals, func(x, y int) int {
		a.steps--
		return cmp.Compare(a.position[a.startVertex(x)], a.position[a.startVertex(y)])
	})
	for i := 1; i < len(rivals); i++ {
		if a.position[a.startVertex(rivals[i])] < a.position[a.commitVertex(rivals[i-1])] {
			return rivals[i-1], rivals[i], true
		}
	}
	return none, none, false
}

// assumeOrder adds the assumption that g.first commits before g.second starts. It moves everything reachable from the
// start of the second write to after the commit of the first (Marchetti-Spaccamela, Nanni and Rohnert 1996). If that
// commit is itself reachable, it returns a contradiction.
func (a *writeOrderSearch) assumeOrder(g assumedWriteOrder) orderContradiction {
	commit, start := a.commitVertex(g.first), a.startVertex(g.second)
	closing := adjacencyEntry{start, int32(len(a.graph.arcs) + len(a.guesses))}
	a.guesses, a.guessed[commit] = append(a.guesses, g), append(a.guessed[commit], closing)
	begin, end := a.position[start], a.position[commit]
	if end < begin {
		return orderContradiction{}
	}
	a.trail.round++
	a.trail.visit(commit, closing)
	a.queue = append(a.queue[:0], start)
	for i := 0; i < len(a.queue); i++ {
		vertex := a.queue[i]
		if vertex == commit {
			return a.contradictionFromCycle(a.trail.pathArcs(commit, commit))
		}
		for _, links := range [...][]adjacencyEntry{a.network.edgesFrom(vertex), a.guessed[vertex]} {
			a.steps -= int64(1 + len(links))
			for _, l := range links {
				if a.position[l.head] <= end && a.trail.visit(vertex, l) {
					a.queue = append(a.queue, l.head)
				}
			}
		}
	}
	stay, moved := a.order[begin:begin], a.queue[:0]
	for _, vertex := range a.order[begin : end+1] {
		if a.trail.reached[vertex] == a.trail.round {
			moved = append(moved, vertex)
		} else {
			stay = append(stay, vertex)
		}
	}
	copy(a.order[int(begin)+len(stay):], moved)
	for i := begin; i <= end; i++ {
		a.position[a.order[i]] = i
	}
	a.steps -= int64(end - begin)
	return orderContradiction{}
}

// contradictionFromCycle returns a contradiction that blames the assumed orders among the arcs of a cycle.
func (a *writeOrderSearch) contradictionFromCycle(arcs []int32) orderContradiction {
	const costOfKeeping = 64 // steps per arc, so that the step limit also bounds memory
	a.steps -= costOfKeeping * int64(len(arcs))
	var cycle []Dependency
	var blamed []int
	for _, number := range arcs {
		if i := int(number) - len(a.graph.arcs); i >= 0 {
			cycle, blamed = append(cycle, Dependency{a.guesses[i].first, a.guesses[i].second, AssumedWW}),
				append(blamed, i)
		} else if number != none {
			cycle = appendArc(cycle, a.graph.arcs[number])
		}
	}
	slices.Sort(blamed)
	return orderContradiction{blamed, [][]Dependency{cycle}}
}

// backtrack undoes the latest assumed write order that r blames, and all later ones. It then assumes the opposite
// order. If that has already failed too, it returns a contradiction that blames the earlier assumptions behind both
// failures.
func (a *writeOrderSearch) backtrack(r orderContradiction) orderContradiction {
	latest := r.blamed[len(r.blamed)-1]
	r.blamed = r.blamed[:len(r.blamed)-1]
	wrong := a.guesses[latest]
	for _, g := range a.guesses[latest:] {
		links := a.guessed[a.commitVertex(g.first)]
		a.guessed[a.commitVertex(g.first)] = links[:len(links)-1]
	}
	a.guesses = a.guesses[:latest]
	if wrong.opposite.cases == nil {
		return a.assumeOrder(assumedWriteOrder{first: wrong.second, second: wrong.first, opposite: r})
	}
	blamed := slices.Concat(wrong.opposite.blamed, r.blamed)
	slices.Sort(blamed)
	a.steps -= int64(len(blamed) + len(r.cases))
	return orderContradiction{slices.Compact(blamed), append(wrong.opposite.cases, r.cases...)}
}
