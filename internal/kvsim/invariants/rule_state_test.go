package invariants

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestHotStateIsNotDuplicated checks that processState is not used with a type in hotRuleState. That would create a
// second value, which no rule updates.
func TestHotStateIsNotDuplicated(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("no sources: %v", err)
	}
	for _, file := range files {
		source := read(t, file)
		for field := range reflect.TypeFor[hotRuleState]().Fields() {
			if call := "processState[" + field.Type.Name() + "]"; strings.Contains(source, call) {
				t.Errorf("%s calls %s; use the field hot.%s of the server", file, call, field.Name)
			}
		}
	}
}

// TestFaultReportsStayCurrent checks that the fault reports used by exemptions are allocated once and stay equal to
// freshly built ones.
func TestFaultReportsStayCurrent(t *testing.T) {
	var kept []netsim.FaultReport
	follows := &rule{updates: stateUpdates{atProbe: func(r *run, _ *observation) {
		before := kept
		if kept = r.world.UpdateFaults(kept); !reflect.DeepEqual(kept, r.world.Faults()) || before != nil && &before[0] != &kept[0] {
			t.Fatalf("at %s the reports are not current, or are made anew", formatSeconds(r.world.Now()))
		}
	}}}
	newRunnerWithRules(scenarioNamed("situations"), []*rule{follows}).Run(1)
	if len(kept) == 0 {
		t.Error("the run has no faults")
	}
}
