package adya

import (
	"cmp"
	"math"
	"slices"
)

// The effort spent on finding shorter cycles and on distinguishing GSingle from GNonadjacent, in links followed.
// Whether a level is violated does not depend on it.
const (
	effortPerClass       = 1 << 21
	effortPerTransaction = 64
)

// Finding is the cycles of one class.
type Finding struct {
	Class Class
	Count int    // one for each strongly connected component of the class
	Cycle []Step // the shortest that was found; it begins with an RW if it has one
}

// Cycles returns the findings, ordered by reach and then by shape. It does not search for a class in a component that
// has a cycle which covers that class. Each search is therefore a shortest-path search, and a cycle is the shortest
// of its class in the other components unless the effort runs out. (A GNonadjacent cycle can also be hidden by a G0
// or G1c that touches it.)
//
// Regardless of the effort, for each reach: if there is a cycle within it, there is a finding within it, and if there
// is one that is not G2, there is such a finding.
func (t Tangles) Cycles() []Finding {
	return t.cycles(effortPerClass, effortPerTransaction)
}

func (t Tangles) cycles(perClass, perTransaction int64) []Finding {
	if len(t.network.links) == 0 {
		return nil
	}
	s := search{graph: t.graph, trail: newTrail(2 * t.graph.nodes)}
	for reach := Data; reach <= Time; reach++ {
		needs := func(l link) bool { return t.graph.arcs[l.arc].kind.reach() == reach }
		if !slices.ContainsFunc(t.network.links, needs) {
			continue
		}
		for shape := G0; shape <= G2; shape++ {
			s.class, s.effort = Class{shape, reach}, perClass
			if shape != GNonadjacent { // which shares the network of GSingle
				s.network = t.project(s.class)
				s.component = s.network.components(2 * t.graph.transactions)
			}
			if shape == G1c {
				s.rank = s.component
			}
			for _, sources := range s.uncovered() {
				s.effort = max(s.effort, 0) + perTransaction*int64(len(sources))
				s.explore(sources)
			}
		}
	}
	return slices.DeleteFunc(slices.Concat(s.found[Data][:], s.found[Process][:], s.found[Time][:]),
		func(f Finding) bool { return f.Count == 0 })
}

// search looks for the cycles of one class after the other.
type search struct {
	graph *Graph
	found [Time + 1][G2 + 1]Finding
	marks []mark

	class     Class
	network   network
	component []int32 // by vertex of the network
	rank      []int32 // by even vertex: no path without RW leads to a higher rank
	effort    int64   // remaining budget

	trail       trail
	level, next []int32
}

// mark is the first vertex of a cycle that was counted.
type mark struct {
	class  Class
	vertex int32
}

// uncovered returns, for each component that is worth a search, the vertices where a cycle can begin.
func (s *search) uncovered() [][]int32 {
	covered := make([]bool, s.network.vertices())
	for _, m := range s.marks {
		if m.class.covers(s.class) {
			covered[s.component[m.vertex]] = true
		}
	}
	var sources []int32
	for vertex := int32(0); vertex < 2*s.graph.transactions; vertex += 2 {
		begins := func(l link) bool { return s.component[l.head] == s.component[vertex] && s.allows(l, true) }
		if !covered[s.component[vertex]] && slices.ContainsFunc(s.network.from(vertex), begins) {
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

// allows reports whether a cycle of the class may take a link as its first, or as a later one.
func (s *search) allows(l link, first bool) bool {
	if first {
		return !s.class.misses() || s.graph.arcs[l.arc].kind == RW
	}
	return s.class.Shape != GSingle || s.graph.arcs[l.arc].kind != RW
}

// explore finds and counts a cycle in one component. The first source is searched regardless of cost, and always
// yields a cycle unless the class is GSingle.
func (s *search) explore(sources []int32) {
	var best []Step
	limit := math.MaxInt
	for _, source := range sources {
		if cycle := s.simplify(s.walk(source, limit)); cycle != nil {
			best, limit = cycle, len(cycle)
			if known := s.found[s.class.Reach][s.class.Shape].Cycle; known != nil {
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
	s.marks = append(s.marks, mark{class, 2 * s.graph.owner[best[0].From]})
	f := &s.found[class.Reach][class.Shape]
	if f.Count++; f.Count == 1 || len(best) < len(f.Cycle) {
		f.Class, f.Cycle = class, best
	}
}

// walk returns a shortest closed walk through source, if it has fewer than limit steps.
func (s *search) walk(source int32, limit int) []Step {
	s.trail.round++
	s.level = append(s.level[:0], source)
	for steps := 1; steps < limit && len(s.level) > 0; steps++ {
		s.next = s.next[:0]
		for i := 0; i < len(s.level); i++ {
			if s.expand(s.level[i], source) {
				var walk []Step
				for _, a := range s.trail.arcs(source, source) {
					walk = extend(walk, s.graph.arcs[a])
				}
				return walk
			}
		}
		s.level, s.next = s.next, s.level
	}
	return nil
}

// expand follows the links of a vertex, and reports whether one leads to the source.
func (s *search) expand(vertex, source int32) bool {
	for _, l := range s.network.from(vertex) {
		s.effort--
		switch {
		case s.component[l.head] != s.component[source]:
		case s.class.Shape == GSingle && s.rank[l.head&^1] < s.rank[source]: // there is no way back
		case !s.allows(l, vertex == source) || !s.trail.reach(vertex, l):
		case l.head == source:
			return true
		case l.head/2 >= s.graph.transactions: // a relay does not count as a step
			s.level = append(s.level, l.head)
		default:
			s.next = append(s.next, l.head)
		}
	}
	return false
}

// simplify returns a cycle that passes no transaction twice, or nil. A shortest walk repeats a transaction only to
// keep two RW steps apart: it enters by one, goes round a loop, and leaves by the other. That loop is then the cycle.
// If it has no RW, it belongs to a class that was already searched.
func (s *search) simplify(walk []Step) []Step {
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
	first := slices.IndexFunc(walk, func(step Step) bool { return step.Kind == RW })
	if first < 0 {
		return nil
	}
	return slices.Concat(walk[first:], walk[:first])
}
