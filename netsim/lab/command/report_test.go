package command

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func TestReviewExplainsOnlyProblemsByDefault(t *testing.T) {
	c := &commandState{Program: &Program{ProblemHeadings: map[string]string{"cost": "too much work"}}}
	var b strings.Builder
	c.describeReview(&b, lab.Review{
		{Name: "fine", Summary: "all is well"},
		{Name: "cost", Summary: "3 metrics", Broken: []string{"messages doubled"}},
		{Name: "goals", Missed: []string{"no restart"}},
	})
	const want = "cost too much work: messages doubled goals the runs as a whole missed these limits or goals: no restart"
	if got := strings.Join(strings.Fields(b.String()), " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFreshSeedsDiffer(t *testing.T) {
	first, last := randomSeedRange()
	other, _ := randomSeedRange()
	if first == other || last-first+1 != defaultSweepSeeds {
		t.Errorf("%d..%d, then %d", first, last, other)
	}
}

func TestMagnitude(t *testing.T) {
	for x, want := range map[float64]string{940: "940", 12_345: "12 k", 1_400_000: "1.4 M"} {
		if got := formatRate(x); got != want {
			t.Errorf("magnitude(%v) = %q, want %q", x, got, want)
		}
	}
}
