package adya

import (
	"cmp"
	"slices"
)

// Arrange decides whether the rivals (see Graph.Rivals) can be ordered so that only G2 cycles remain. It requires
// that Cycles found no cycle other than G2 within the reach Data. If there is no such order, it returns cycles with
// Supposed steps, such that every order closes at least one of them. It gives up after about the given number of
// steps.
//
// Under snapshot isolation a transaction has a start and a commit. WW and WR lead from a commit to a start, RW from a
// start to a commit, and of two rivals one commits before the other starts. The search keeps all starts and commits
// in one topological order, the line. While two rivals overlap in it, the search assumes that one of them comes
// first. On a cycle it backtracks to the latest assumption involved.
func (t Tangles) Arrange(steps int64) (cases [][]Step, decided bool) {
	if len(t.network.links) == 0 || len(t.graph.rivals) == 0 {
		return nil, true
	}
	// Components can run one after the other, so only rivals within one of them matter.
	component := t.project(Class{G2, Data}).components(2 * t.graph.transactions)
	a := arranger{graph: t.graph, steps: steps}
	for _, writes := range t.graph.rivals {
		a.group(writes, component)
	}
	if len(a.groups) == 0 {
		return nil, true
	}
	a.lineUp(t, component)
	for i, calm := 0, 0; calm < len(a.groups); {
		if a.steps < 0 {
			return nil, false
		}
		first, second, overlap := a.overlap(a.groups[i])
		if !overlap {
			i, calm = (i+1)%len(a.groups), calm+1
			continue
		}
		calm = 0
		for failure := a.assume(guess{first: first, second: second}); failure.cases != nil; {
			if len(failure.blamed) == 0 {
				return failure.cases, true
			}
			failure = a.revise(failure)
		}
	}
	return nil, true
}

type arranger struct {
	graph   *Graph
	groups  [][]int // of rivals within one component
	network network // node n starts at the vertex 2n and commits at 2n+1; a relay is 2n+1
	steps   int64   // remaining budget

	line  []int32 // all vertices, so that every link and every guess leads forward
	place []int32 // by vertex: its index in line

	guesses []guess
	guessed map[int32][]link // by commit; their arcs are the numbers of guesses, after those of the graph
	trail   trail
	queue   []int32
}

// guess is an assumed order of two writes.
type guess struct {
	first, second int
	opposite      refutation // of the other order, if that was tried
}

// refutation shows that some guesses cannot all be right. A refutation without cases means success.
type refutation struct {
	blamed []int // the guesses, in ascending order
	cases  [][]Step
}

func (a *arranger) start(op int) int32  { return 2 * a.graph.owner[op] }
func (a *arranger) commit(op int) int32 { return 2*a.graph.owner[op] + 1 }

// group splits rivals by their components.
func (a *arranger) group(writes []int, component []int32) {
	of := func(op int) int32 { return component[a.start(op)] }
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

// lineUp builds the network and the initial line, in which each component is contiguous.
func (a *arranger) lineUp(t Tangles, component []int32) {
	a.network = t.double(func(links []link, vertex int32) []link {
		starts := vertex%2 == 0
		if starts {
			links = append(links, link{vertex + 1, none})
		}
		for _, l := range t.network.from(vertex / 2) {
			switch kind := t.graph.arcs[l.arc].kind; {
			case component[2*l.head] != component[vertex&^1]:
			case starts && kind == RW, !starts && kind == onward:
				links = append(links, link{2*l.head + 1, l.arc})
			case !starts && (kind == WW || kind == WR):
				links = append(links, link{2 * l.head, l.arc})
			}
		}
		return links
	})
	rank := a.network.components(2 * t.graph.transactions)
	a.line, a.place = make([]int32, len(rank)), make([]int32, len(rank))
	for vertex := range a.network.vertices() {
		a.line[vertex] = vertex
	}
	slices.SortFunc(a.line, func(x, y int32) int {
		return cmp.Or(cmp.Compare(component[y&^1], component[x&^1]), cmp.Compare(rank[y], rank[x]))
	})
	for i, vertex := range a.line {
		a.place[vertex] = int32(i)
	}
	a.guessed, a.trail = make(map[int32][]link), newTrail(a.network.vertices())
}

// overlap returns two rivals of which the second starts while the first runs.
func (a *arranger) overlap(rivals []int) (first, second int, found bool) {
	slices.SortFunc(rivals, func(x, y int) int {
		a.steps--
		return cmp.Compare(a.place[a.start(x)], a.place[a.start(y)])
	})
	for i := 1; i < len(rivals); i++ {
		if a.place[a.start(rivals[i])] < a.place[a.commit(rivals[i-1])] {
			return rivals[i-1], rivals[i], true
		}
	}
	return none, none, false
}

// assume adds a guess. It moves everything reachable from the start of the second write behind the commit of the
// first (Marchetti-Spaccamela, Nanni and Rohnert 1996). If that commit is itself reachable, it returns a refutation.
func (a *arranger) assume(g guess) refutation {
	commit, start := a.commit(g.first), a.start(g.second)
	closing := link{start, int32(len(a.graph.arcs) + len(a.guesses))}
	a.guesses, a.guessed[commit] = append(a.guesses, g), append(a.guessed[commit], closing)
	begin, end := a.place[start], a.place[commit]
	if end < begin {
		return refutation{}
	}
	a.trail.round++
	a.trail.reach(commit, closing)
	a.queue = append(a.queue[:0], start)
	for i := 0; i < len(a.queue); i++ {
		vertex := a.queue[i]
		if vertex == commit {
			return a.refute(a.trail.arcs(commit, commit))
		}
		for _, links := range [...][]link{a.network.from(vertex), a.guessed[vertex]} {
			a.steps -= int64(1 + len(links))
			for _, l := range links {
				if a.place[l.head] <= end && a.trail.reach(vertex, l) {
					a.queue = append(a.queue, l.head)
				}
			}
		}
	}
	stay, moved := a.line[begin:begin], a.queue[:0]
	for _, vertex := range a.line[begin : end+1] {
		if a.trail.reached[vertex] == a.trail.round {
			moved = append(moved, vertex)
		} else {
			stay = append(stay, vertex)
		}
	}
	copy(a.line[int(begin)+len(stay):], moved)
	for i := begin; i <= end; i++ {
		a.place[a.line[i]] = i
	}
	a.steps -= int64(end - begin)
	return refutation{}
}

// refute blames the guesses on a cycle.
func (a *arranger) refute(arcs []int32) refutation {
	const costOfKeeping = 64 // steps per arc, so that the step limit also bounds memory
	a.steps -= costOfKeeping * int64(len(arcs))
	var cycle []Step
	var blamed []int
	for _, number := range arcs {
		if i := int(number) - len(a.graph.arcs); i >= 0 {
			cycle, blamed = append(cycle, Step{a.guesses[i].first, a.guesses[i].second, Supposed}), append(blamed, i)
		} else if number != none {
			cycle = extend(cycle, a.graph.arcs[number])
		}
	}
	slices.Sort(blamed)
	return refutation{blamed, [][]Step{cycle}}
}

// revise undoes the latest blamed guess and all later ones. It then assumes the opposite order, or propagates the
// blame if that order has already failed.
func (a *arranger) revise(r refutation) refutation {
	latest := r.blamed[len(r.blamed)-1]
	r.blamed = r.blamed[:len(r.blamed)-1]
	wrong := a.guesses[latest]
	for _, g := range a.guesses[latest:] {
		links := a.guessed[a.commit(g.first)]
		a.guessed[a.commit(g.first)] = links[:len(links)-1]
	}
	a.guesses = a.guesses[:latest]
	if wrong.opposite.cases == nil {
		return a.assume(guess{first: wrong.second, second: wrong.first, opposite: r})
	}
	blamed := slices.Concat(wrong.opposite.blamed, r.blamed)
	slices.Sort(blamed)
	a.steps -= int64(len(blamed) + len(r.cases))
	return refutation{slices.Compact(blamed), append(wrong.opposite.cases, r.cases...)}
}
