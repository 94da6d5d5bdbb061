package invariants

import (
	"reflect"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// TestFaultReportsStayCurrent checks that the fault reports used by exemptions are allocated once and stay equal to
// freshly built ones.
func TestFaultReportsStayCurrent(t *testing.T) {
	var kept []netsim.FaultReport
	follows := &harness.Rule{Updates: harness.StateUpdates{harness.AtProbe: func(r *harness.Run, _ *harness.Observation) {
		before := kept
		if kept = r.World.UpdateFaults(kept); !reflect.DeepEqual(kept, r.World.Faults()) || before != nil && &before[0] != &kept[0] {
			t.Fatalf("at %s the reports are not current, or are made anew", harness.FormatSeconds(r.World.Now()))
		}
	}}}
	newRunnerWithRules(scenarioNamed("situations"), []*harness.Rule{follows}).Run(1)
	if len(kept) == 0 {
		t.Error("the run has no faults")
	}
}
