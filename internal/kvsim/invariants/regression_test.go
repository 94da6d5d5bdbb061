package invariants

import (
	"testing"
)

// TestReplaced checks that a node which was absent while all others were replaced finds the cluster again, and that
// half of the voters suffice although the new incarnations know few of them.
func TestReplaced(t *testing.T) {
	if s := sweep(t, scenarioNamed("replaced"), seeds(150)); s.Stats.Operations == 0 {
		t.Error("nobody uses the store")
	}
}
