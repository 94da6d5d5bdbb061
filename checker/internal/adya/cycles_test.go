package adya

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// sample is a graph with its steps spelled out. Each transaction has one operation, of its number.
type sample struct {
	graph *Graph
	n     int
	steps []Dependency
}

func newSample(n int) *sample {
	owner := make([]int32, n)
	for i := range owner {
		owner[i] = int32(i)
	}
	return &sample{graph: New(n, owner), n: n}
}

func (s *sample) expect(kind DependencyKind, from, to int) {
	if from != to {
		s.steps = append(s.steps, Dependency{from, to, kind})
	}
}

func (s *sample) add(kind DependencyKind, from, to int) {
	s.graph.Add(kind, from, to)
	s.expect(kind, from, to)
}

func (s *sample) miss(reads, writes []int) {
	s.graph.AddAntiDependencies(reads, writes)
	for _, read := range reads {
		for _, write := range writes {
			s.expect(RW, read, write)
		}
	}
}

func (s *sample) order(rng *rand.Rand, kind DependencyKind) {
	var spans []TransactionInterval
	for _, t := range rng.Perm(s.n)[:rng.IntN(s.n)] {
		begin := rng.Int64N(6)
		spans = append(spans, TransactionInterval{t, t, begin, begin + rng.Int64N(4)})
	}
	s.graph.AddIntervalOrder(kind, slices.Clone(spans))
	for _, a := range spans {
		for _, b := range spans {
			if a.End < b.Begin {
				s.expect(kind, a.First, b.First)
			}
		}
	}
}

func randomSample(rng *rand.Rand) *sample {
	s := newSample(3 + rng.IntN(5))
	kinds := []DependencyKind{WW, WW, WR, WR, RW, RW, RW, Token}
	for range s.n + rng.IntN(4) {
		s.add(kinds[rng.IntN(len(kinds))], rng.IntN(s.n), rng.IntN(s.n))
	}
	s.miss(rng.Perm(s.n)[:rng.IntN(3)], rng.Perm(s.n)[:rng.IntN(4)])
	s.order(rng, Session)
	s.order(rng, RealTime)
	return s
}

// shortest tries every simple cycle, and returns the least length for each class.
func (s *sample) shortest() map[CycleClass]int {
	least := make(map[CycleClass]int)
	var grow func(start, at int, passed uint, path []Dependency)
	grow = func(start, at int, passed uint, path []Dependency) {
		for _, step := range s.steps {
			switch {
			case step.From != at || step.To < start:
			case step.To == start:
				if c := Classify(append(path, step)); least[c] == 0 || len(path) < least[c] {
					least[c] = len(path) + 1
				}
			case passed>>step.To&1 == 0:
				grow(start, step.To, passed|1<<step.To, append(path, step))
			}
		}
	}
	for start := range s.n {
		grow(start, start, 0, nil)
	}
	return least
}

// confirm fails unless the steps are known or supposed, and form a simple cycle.
func (s *sample) confirm(t *testing.T, cycle []Dependency) {
	t.Helper()
	passed := make(map[int]bool)
	for i, step := range cycle {
		known := step.Kind == AssumedWW || slices.Contains(s.steps, step)
		if !known || passed[step.From] || step.To != cycle[(i+1)%len(cycle)].From {
			t.Fatalf("%v is no simple cycle of %v", cycle, s.steps)
		}
		passed[step.From] = true
	}
}

func classes() []CycleClass {
	var all []CycleClass
	for reach := Data; reach <= Time; reach++ {
		for shape := G0; shape <= G2; shape++ {
			all = append(all, CycleClass{shape, reach})
		}
	}
	return all
}

func TestClassify(t *testing.T) {
	for _, c := range []struct {
		want  string
		kinds []DependencyKind
	}{
		{"G0", []DependencyKind{WW, WW}},
		{"G0-process", []DependencyKind{Token, WW}},
		{"G1c", []DependencyKind{WR, WW}},
		{"G1c-realtime", []DependencyKind{RealTime, WR, Session}},
		{"G-single-item", []DependencyKind{RW, WR, WW}},
		{"G-nonadjacent-item", []DependencyKind{RW, WR, RW, AssumedWW}},
		{"G-nonadjacent-item-process", []DependencyKind{RW, Session, RW, WR}},
		{"G2-item", []DependencyKind{RW, RW}},
		{"G2-item", []DependencyKind{RW, WR, RW, WR, RW}},
	} {
		var cycle []Dependency
		for _, kind := range c.kinds {
			cycle = append(cycle, Dependency{Kind: kind})
		}
		if got := Classify(cycle).String(); got != c.want {
			t.Errorf("%v is %s, want %s", c.kinds, got, c.want)
		}
	}
}

func TestCyclesAreTheShortest(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	compared := make(map[CycleClass]int)
	for range 20_000 {
		s := randomSample(rng)
		least, got := s.shortest(), make(map[CycleClass]int)
		for _, f := range s.graph.CyclicSubgraph().Cycles() {
			s.confirm(t, f.Cycle)
			if Classify(f.Cycle) != f.Class {
				t.Fatalf("%v is no %v", f.Cycle, f.Class)
			}
			got[f.Class] = len(f.Cycle)
		}
		for _, c := range classes() {
			hides := func(other CycleClass) bool {
				behind := c.Shape == GNonadjacent && !other.hasAntiDependency() && other.Scope <= c.Scope
				return other != c && least[other] > 0 && (other.subsumes(c) || behind)
			}
			if least[c] == 0 || slices.ContainsFunc(classes(), hides) {
				continue
			}
			if compared[c]++; got[c] != least[c] {
				t.Fatalf("%v has %d steps, want %d: %v", c, got[c], least[c], s.steps)
			}
		}
	}
	for _, c := range classes() {
		if compared[c] == 0 {
			t.Errorf("no sample had %v", c)
		}
	}
}

func TestVerdictsNeedNoEffort(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	for range 10_000 {
		s := randomSample(rng)
		least, found := s.shortest(), s.graph.CyclicSubgraph().findCyclesWithin(0, 0)
		for _, f := range found {
			s.confirm(t, f.Cycle)
		}
		for _, bound := range classes() {
			within := func(c CycleClass) bool { return c.Shape <= bound.Shape && c.Scope <= bound.Scope }
			want := slices.ContainsFunc(classes(), func(c CycleClass) bool { return within(c) && least[c] > 0 })
			got := slices.ContainsFunc(found, func(f CycleSummary) bool { return within(f.Class) })
			if got != want && bound.Shape != GSingle {
				t.Fatalf("a cycle up to %v: %v, want %v: %v", bound, got, want, s.steps)
			}
		}
	}
}

func TestCountsComponentsThatNothingCovers(t *testing.T) {
	s := newSample(9)
	for _, step := range []Dependency{
		{0, 1, RW}, {1, 2, RW}, {2, 0, RW},
		{3, 4, RW}, {4, 3, RW},
		{5, 6, RW}, {6, 5, WR}, {6, 7, RW}, {7, 6, RW}, {6, 8, RealTime}, {8, 5, WW},
	} {
		s.add(step.Kind, step.From, step.To)
	}
	found := s.graph.CyclicSubgraph().Cycles()
	if len(found) != 2 || found[0].Class.Shape != GSingle || found[0].Count != 1 ||
		found[1].Class.Shape != G2 || found[1].Count != 2 || len(found[1].Cycle) != 2 {
		t.Errorf("found %v", found)
	}
}

// TestLongRing would exhaust a stack that grew with the graph, and not end if each transaction were
// the source of a search.
func TestLongRing(t *testing.T) {
	const n = 200_000
	s := newSample(n)
	for i := range n {
		s.graph.Add([]DependencyKind{RW, WR}[i%2], i, (i+1)%n)
	}
	found := s.graph.CyclicSubgraph().Cycles()
	if len(found) != 1 || found[0].Class.Shape != GNonadjacent || len(found[0].Cycle) != n {
		t.Errorf("%d findings, want the ring", len(found))
	}
}

func TestRelationsTakeLinearMemory(t *testing.T) {
	const n = 1000
	s, all, spans := newSample(n), make([]int, n), make([]TransactionInterval, n)
	for i := range all {
		all[i], spans[i] = i, TransactionInterval{i, i, int64(i % 2), int64(i % 2)}
	}
	spans[0].End = math.MaxInt64
	s.graph.AddAntiDependencies(all, all)
	s.graph.AddIntervalOrder(RealTime, spans)
	if len(s.graph.arcs) > 9*n {
		t.Errorf("%d arcs for %d transactions", len(s.graph.arcs), n)
	}
}
