package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/tools/mutants/job"
	"github.com/sequitur-kv/sequitur/internal/tools/mutants/on"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// limitedSystem is a system whose sweeps fail if any run counts the row "excess".
type limitedSystem struct{ lab.System }

func (limitedSystem) Review(_ uint64, t lab.Tally) lab.Review {
	if t.At("excess", 0) > 0 {
		return lab.Review{{Broken: []string{"too many messages"}}}
	}
	return nil
}

func TestDetect(t *testing.T) {
	// Each run takes a second. The even seeds trigger mutant 1, and none triggers mutant 2.
	search := &swarmSearch{swarm: limitedSystem{}, seconds: 3}
	for seed := uint64(1); seed <= 10; seed++ {
		clean := job.Result{Seed: seed, Verdict: lab.Holds}
		clean.SetTriggered([]bool{false, seed%2 == 0, false})
		search.baseline = append(search.baseline, clean)
	}
	holds := job.Result{Verdict: lab.Holds}
	fails := job.Result{Verdict: lab.Violated, Rule: "rule"}
	changes := job.Result{Verdict: lab.Holds, Digest: 1}
	exceeds := job.Result{Verdict: lab.Holds, Digest: 1, Tally: lab.Tally{"excess": {1}}}
	for _, c := range []struct {
		mutant        int
		with, without job.Result // seed 4 with and without the mutant; other seeds hold
		want          detectionResult
		isError       bool
	}{
		{2, fails, holds, detectionResult{"", "never triggered: by none of 10 seeds", 0}, false},
		{1, holds, holds, detectionResult{"", "never triggered: 0 of 3 runs changed; 5 seeds could", 3}, false},
		{1, changes, holds, detectionResult{"", "not noticed: 1 of 3 runs changed; 5 seeds could", 3}, false},
		{1, fails, holds, detectionResult{byRuns, "rule, swarm seed 4", 2}, false},
		{1, exceeds, holds, detectionResult{byRuns, "too many messages", 3}, false},
		{1, exceeds, exceeds, detectionResult{"", "not noticed: 1 of 3 runs changed; 5 seeds could", 3}, false},
		{1, fails, fails, detectionResult{}, true},
	} {
		got, err := search.detect(func(request job.Request) (job.Result, error) {
			result := holds
			switch {
			case request.Seed%2 == 1:
				t.Errorf("seed %d ran, but does not trigger the mutant", request.Seed)
			case request.Seed == 4 && request.Mutant == 0:
				result = c.without
			case request.Seed == 4:
				result = c.with
			}
			result.Seconds = 1
			return result, nil
		}, c.mutant)
		if (err != nil) != c.isError || err == nil && got != c.want {
			t.Errorf("got %+v and the error %v, want %+v", got, err, c.want)
		}
	}
}

func TestObserve(t *testing.T) {
	on.RecordCoverage(4)
	defer on.Set(0)
	on.Observe(1, func() bool { return true })
	on.Observe(1, func() bool { return false })
	on.Observe(2, func() bool { return on.Is(4) })
	on.Observe(3, func() bool { panic("the dropped operand was a guard") })
	if want := []bool{false, true, false, true, false}; !slices.Equal(on.Reached(), want) {
		t.Errorf("got %v, want %v", on.Reached(), want)
	}
}

func TestSample(t *testing.T) {
	var all []mutant
	for i := 1; i <= 100; i++ {
		all = append(all, mutant{number: i, name: fmt.Sprint("m", i), original: strings.Repeat("a", i%2)})
	}
	o := options{conditions: true, sample: 1, count: 5}
	first := selectMutants(all, nil, nil, o)
	if len(first) != 5 || slices.ContainsFunc(first, func(m mutant) bool { return m.original == "" }) {
		t.Fatalf("want 5 mutants of conditions, got %v", first)
	}
	slices.Reverse(all)
	marked := selectMutants(all, nil, harmlessMutants{{first[1].name, "why"}}, o)
	first[1].harmless = "why"
	if len(marked) != 6 || !slices.Equal(marked[:5], first) {
		t.Errorf("a harmless mutant must only extend the sample %v, got %v", first, marked)
	}
	o.sample = 2
	if other := selectMutants(all, nil, nil, o); other[0] == first[0] {
		t.Errorf("both samples begin with %v", other[0])
	}

	var report strings.Builder
	printReport(&report, marked, nil, map[string]detectionResult{
		marked[0].name: {by: byRuns, seconds: 1},
		marked[1].name: {how: neverTriggered},
		marked[2].name: {by: byRuns, seconds: 4},
		marked[3].name: {how: notNoticed, seconds: 60},
	})
	for _, want := range []string{"harmless: why", notNoticed, "found 2 of 3 mutants (66 %)", "median of 2.50 ", "1 listed as harmless, 2 not yet"} {
		if !strings.Contains(report.String(), want) {
			t.Errorf("%q is missing in\n%s", want, &report)
		}
	}
}
