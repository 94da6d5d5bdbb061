package adya

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// eachOrder calls visit with the steps of each way to order the rivals, until it returns true.
func eachOrder(rivals [][]int, chosen []Dependency, visit func([]Dependency) bool) bool {
	if len(rivals) == 0 {
		return visit(chosen)
	}
	if len(rivals[0]) == 1 {
		return eachOrder(rivals[1:], chosen, visit)
	}
	for i, first := range rivals[0] {
		rest, steps := slices.Delete(slices.Clone(rivals[0]), i, i+1), slices.Clone(chosen)
		for _, later := range rest {
			steps = append(steps, Dependency{first, later, AssumedWW})
		}
		if eachOrder(append([][]int{rest}, rivals[1:]...), steps, visit) {
			return true
		}
	}
	return false
}

// isolated reports whether no transaction precedes itself, if each step but RW may be followed by
// one RW (Cerone and Gotsman, PODC 2016).
func isolated(n int, steps []Dependency) bool {
	missed, after := make([]uint, n), make([]uint, n)
	for _, step := range steps {
		if step.Kind == RW {
			missed[step.From] |= 1 << step.To
		}
	}
	for _, step := range steps {
		if step.Kind != RW {
			after[step.From] |= 1<<step.To | missed[step.To]
		}
	}
	for via := range n {
		for t := range n {
			if after[t]>>via&1 == 1 {
				after[t] |= after[via]
			}
		}
		if after[via]>>via&1 == 1 {
			return false
		}
	}
	return true
}

func TestFindOrderAgainstAllOrders(t *testing.T) {
	tier.Slow(t)
	rng := rand.New(rand.NewPCG(3, 3))
	held, deep := 0, 0
	for range 20_000 {
		s := newSample(6 + rng.IntN(5))
		for range 2 * s.n {
			s.add([]DependencyKind{RW, RW, RW, RW, RW, RW, WW, WR}[rng.IntN(8)], rng.IntN(s.n), rng.IntN(s.n))
		}
		s.miss(rng.Perm(s.n)[:1], rng.Perm(s.n)[:2])
		if !isolated(s.n, s.steps) {
			continue
		}
		var rivals [][]int
		for range 2 + rng.IntN(4) {
			rivals = append(rivals, rng.Perm(s.n)[:2+rng.IntN(4)/3])
			for _, write := range rivals[len(rivals)-1] {
				s.graph.AddWrite(int32(len(rivals)), int32(write))
			}
		}
		want := eachOrder(rivals, nil, func(order []Dependency) bool { return isolated(s.n, slices.Concat(s.steps, order)) })
		refutation, decided := s.graph.FindOrder(Model{Snapshot: true}, s.graph.owner, &Budget{1 << 30, 1 << 30})
		var cases [][]Dependency
		if refutation != nil {
			cases = refutation.Cycles
		}
		if !decided || (cases == nil) != want {
			t.Fatalf("decided %v, cases %v, want an order: %v; %v %v", decided, cases, want, s.steps, rivals)
		}
		if want {
			held++
			continue
		}
		if len(cases) > 3 {
			deep++
		}
		s.confirmCases(t, rivals, cases)
	}
	if held < 100 || deep < 20 {
		t.Errorf("only %d samples had an order, and %d needed more than three cases", held, deep)
	}
}

// confirmCases fails unless each order of the rivals closes one of the cycles, and none is G2.
func (s *sample) confirmCases(t *testing.T, rivals [][]int, cases [][]Dependency) {
	t.Helper()
	for _, cycle := range cases {
		if s.confirm(t, cycle); Classify(cycle).Shape == G2 {
			t.Fatalf("%v is allowed", cycle)
		}
	}
	if eachOrder(rivals, nil, func(order []Dependency) bool {
		open := func(step Dependency) bool { return step.Kind == AssumedWW && !slices.Contains(order, step) }
		return !slices.ContainsFunc(cases, func(cycle []Dependency) bool { return !slices.ContainsFunc(cycle, open) })
	}) {
		t.Fatalf("an order of %v closes none of %v", rivals, cases)
	}
}
