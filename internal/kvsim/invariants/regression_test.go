package invariants

import (
	"os"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestReplaced checks that a node which was absent while all others were replaced finds the cluster again, and that
// half of the voters suffice although the new incarnations know few of them.
func TestReplaced(t *testing.T) {
	if s := sweep(t, scenarioNamed("replaced"), seeds(150)); s.Stats.Operations == 0 {
		t.Error("nobody uses the store")
	}
}

// replayed returns a runner that has just run a capsule from ../testdata/holds.
func replayed(t *testing.T, name string, s Scenario) *Runner {
	t.Helper()
	text, err := os.ReadFile("../testdata/holds/" + name + ".capsule")
	if err != nil {
		t.Fatal(err)
	}
	capsule, err := parseCapsule(string(text))
	if err != nil {
		t.Fatal(err)
	}
	runner := NewRunner(s)
	runner.Replay(&capsule.Case, lab.Options{})
	return runner
}
