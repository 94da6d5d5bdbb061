package adya

import (
	"cmp"
	"math"
	"slices"
)

// These constants limit how many edges the search follows to find shorter cycles, and to distinguish GSingle from
// GNonadjacent cycles. They do not affect whether an isolation level is violated.
const (
	effortPerClass       = 1 << 21
	effortPerTransaction = 64
)

// CycleSummary describes the cycles of one class: how many there are, and the shortest.
type CycleSummary struct {
	Class CycleClass
	Count int          // one for each strongly connected component of the class
	Cycle []Dependency // the shortest that was found; it begins with an RW if it has one
}

// Cycles returns a summary for each class of dependency cycles in the graph, ordered by CycleClass.Scope and then by
// CycleClass.Shape. It skips a class in any strongly connected component that already has a cycle which subsumes it,
// that is, one at least as severe. Each search is therefore a shortest-path search, and a reported cycle is the
// shortest of its class in the remaining components unless the effort limit is reached. (A GNonadjacent cycle can also
// be hidden by a G0 or G1c cycle that touches it.)
//
// Regardless of the effort, if a scope contains a cycle, the result has a cycle of that scope, and if it contains one
// that is not G2, so does the result.
func (t CyclicSubgraph) Cycles() []CycleSummary {
	return t.findCyclesWithin(effortPerClass, effortPerTransaction)
}

func (t CyclicSubgraph) findCyclesWithin(perClass, perTransaction int64) []CycleSummary {
	if len(t.network.links) == 0 {
		return nil
	}
	s := cycleSearch{graph: t.graph, trail: newBFSTree(2 * t.graph.nodes)}
	for reach := Data; reach <= Time; reach++ {
		needs := func(l adjacencyEntry) bool { return t.graph.arcs[l.arc].kind.requiredEdgeScope() == reach }
		if !slices.ContainsFunc(t.network.links, needs) {
			continue
		}
		for shape := G0; shape <= G2; shape++ {
			s.class, s.effort = CycleClass{shape, reach}, perClass
			if shape != GNonadjacent { // which shares the network of GSingle
				s.network = t.adjacencyForClass(s.class)
				s.component = s.network.stronglyConnectedComponents(2 * t.graph.transactions)
			}
			if shape == G1c {
				s.rank = s.component
			}
			for _, sources := range s.startVerticesByComponent() {
				s.effort = max(s.effort, 0) + perTransaction*int64(len(sources))
				s.searchComponent(sources)
			}
		}
	}
	return slices.DeleteFunc(slices.Concat(s.found[Data][:], s.found[Process][:], s.found[Time][:]),
		func(f CycleSummary) bool { return f.Count == 0 })
}

// cycleSearch holds the state of the search for cycles, which handles one class at a time.
type cycleSearch struct {
	graph *Graph
	found [Time + 1][G2 + 1]CycleSummary
	marks []countedCycle

	class     CycleClass
	network   adjacencyList
	component []int32 // by vertex of the network
	rank      []int32 // by even vertex: no path without RW leads to a higher rank
	effort    int64   // remaining budget

	trail       bfsTree
	level, next []int32
}

// countedCycle records the class and the first vertex of a cycle that has been counted.
type countedCycle struct {
	class  CycleClass
	vertex int32
}

// startVerticesByComponent returns the vertices at which a cycle of the current class can begin, grouped by strongly
// connected component. It omits the components in which a cycle that subsumes the class was already found.
func (s *cycleSearch) startVerticesByComponent() [][]int32 {
	covered := make([]bool, s.network.vertexCount())
	for _, m := range s.marks {
		if m.class.subsumes(s.class) {
			covered[s.component[m.vertex]] = true
		}
	}
	var sources []int32
	for vertex := int32(0); vertex < 2*s.graph.transactions; vertex += 2 {
		begins := func(l adjacencyEntry) bool {
			return s.component[l.head] == s.component[vertex] && s.allowsEdge(l, true)
		}
		if !covered[s.component[vertex]] && slices.ContainsFunc(s.network.edgesFrom(vertex), begins) {
			sources = append(sources, vertex)
		}
	}
	slices.SortStableFunc(sources, func(a, b int32) int { return cmp.Compare(s.component[b], s.component[a]) })
	var groups [][]int32
	begin := 0
	for i, vertex := range sources {
		if i+1 == len(sources) || s.component[sources[i+1]] != s.component[vertex] {
			groups, begin = append(groups, sources[begin:i+1]), i+1
		}
	}
	return groups
}

// allowsEdge reports whether a cycle of the current class may contain edge l, as its first edge if first is true and
// otherwise as a later one.
func (s *cycleSearch) allowsEdge(l adjacencyEntry, first bool) bool {
	if first {
		return !s.class.hasAntiDependency() || s.graph.arcs[l.arc].kind == RW
	}
	return s.class.Shape != GSingle || s.graph.arcs[l.arc].kind != RW
}

// searchComponent finds and counts a cycle in one strongly connected component, starting from each vertex in sources.
// The search from the first vertex ignores the effort limit, and always finds a cycle unless the class is GSingle.
func (s *cycleSearch) searchComponent(sources []int32) {
	var best []Dependency
	limit := math.MaxInt
	for _, source := range sources {
		if cycle := s.toSimpleCycle(s.shortestClosedWalk(source, limit)); cycle != nil {
			best, limit = cycle, len(cycle)
			if known := s.found[s.class.Scope][s.class.Shape].Cycle; known != nil {
				limit = min(limit, len(known))
			}
		}
		if s.effort <= 0 || limit == 2 {
			break
		}
	}
	if best == nil {
		return
	}
	class := Classify(best) // may be more severe than s.class, if an earlier search ran out of effort
	s.marks = append(s.marks, countedCycle{class, 2 * s.graph.owner[best[0].From]})
	f := &s.found[class.Scope][class.Shape]
	if f.Count++; f.Count == 1 || len(best) < len(f.Cycle) {
		f.Class, f.Cycle = class, best
	}
}

// shortestClosedWalk returns a shortest closed walk through source, if it has fewer than limit steps.
func (s *cycleSearch) shortestClosedWalk(source int32, limit int) []Dependency {
	s.trail.round++
	s.level = append(s.level[:0], source)
	for steps := 1; steps < limit && len(s.level) > 0; steps++ {
		s.next = s.next[:0]
		for i := 0; i < len(s.level); i++ {
			if s.expandVertex(s.level[i], source) {
				var walk []Dependency
				for _, a := range s.trail.pathArcs(source, source) {
					walk = appendArc(walk, s.graph.arcs[a])
				}
				return walk
			}
		}
		s.level, s.next = s.next, s.level
	}
	return nil
}

// expandVertex queues the successors of vertex in the breadth-first search, and reports whether one of them is source,
// which closes a cycle.
func (s *cycleSearch) expandVertex(vertex, source int32) bool {
	for _, l := range s.network.edgesFrom(vertex) {
		s.effort--
		switch {
		case s.component[l.head] != s.component[source]:
		case s.class.Shape == GSingle && s.rank[l.head&^1] < s.rank[source]: // there is no way back
		case !s.allowsEdge(l, vertex == source) || !s.trail.visit(vertex, l):
		case l.head == source:
			return true
		case l.head/2 >= s.graph.transactions: // an auxiliary relay node does not count as a step
			s.level = append(s.level, l.head)
		default:
			s.next = append(s.next, l.head)
		}
	}
	return false
}

// toSimpleCycle reduces a closed walk to a cycle that visits no transaction twice, or returns nil. A shortest walk
// repeats a transaction only to separate two read-write (RW) edges: it enters the transaction by one, follows a loop
// back to it, and leaves by the other. That loop is the result. A loop without an RW edge belongs to a class that was
// already searched, and yields nil.
func (s *cycleSearch) toSimpleCycle(walk []Dependency) []Dependency {
	if s.class.Shape != GNonadjacent {
		return walk
	}
	left := make(map[int32]int, len(walk)) // by transaction: the step that left it
	for i, step := range walk {
		left[s.graph.owner[step.From]] = i
		if begin := left[s.graph.owner[step.To]]; begin > 0 {
			walk = walk[begin : i+1]
			break
		}
	}
	first := slices.IndexFunc(walk, func(step Dependency) bool { return step.Kind == RW })
	if first < 0 {
		return nil
	}
	return slices.Concat(walk[first:], walk[:first])
}
