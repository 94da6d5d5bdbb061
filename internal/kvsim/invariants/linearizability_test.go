package invariants

import (
	"bytes"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestSingleNodeIsLinearizable is the positive control.
func TestSingleNodeIsLinearizable(t *testing.T) {
	s := sweep(t, scenarioNamed("single"), seeds(300))
	if s.Passed != s.Seeds || s.Stats.Overlapping*100 < 30*s.Stats.Operations {
		t.Errorf("%d of %d seeds passed, %d of %d operations overlap a fault", s.Passed, s.Seeds, s.Stats.Overlapping, s.Stats.Operations)
	}
}

// TestReplicasAreNotLinearizable is the negative control. Replicas that accept writes without coordination cannot be
// linearizable, and the checker must detect that within a few seeds.
func TestReplicasAreNotLinearizable(t *testing.T) {
	s := Standard()
	s.Linearizable = true
	swept := RunSweep(t.Context(), s, lab.SweepOptions{First: 1, Last: 20, Workers: 2})
	violated := 0
	for _, f := range swept.Failures {
		if f.Failure.Kind == lab.KindLinearizability {
			violated++
			if !strings.Contains(f.Failure.Explanation, "<- first impossible result") {
				t.Errorf("seed %d names no culprit: %s", f.Seed, f.Failure.Explanation)
			}
		}
	}
	if violated < 15 {
		t.Errorf("%d of 20 seeds are found not to be linearizable: %d undecided", violated, swept.Undecided)
	}
}

func TestVisualize(t *testing.T) {
	s := Standard()
	s.Linearizable = true
	var page bytes.Buffer
	if err := Visualize(&page, s.System(), 2); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"<html", "fault: ", "put k0", "get k1"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page has no %q", want)
		}
	}
}
