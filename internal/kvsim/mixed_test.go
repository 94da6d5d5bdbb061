package kvsim

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestSwarmFindsKnownDefects checks that the swarm reaches the worst known defects by itself.
func TestSwarmFindsKnownDefects(t *testing.T) {
	for _, test := range []struct {
		seed                uint64
		defect, explanation string
		trace               []string // parts of lines in the trace
	}{
		{16, "set-wiped", "does not include the insertion", nil},
		{514, "change-order-matters", "", nil},
		{362, "counter-reset-lost", "came later", nil},
		{261, "uncommitted-command-visible", "does not include the addition", []string{"n2 = 20000050214573", "n2 = 20000021523320"}},
		{266, "old-value-rewritten", "came later", []string{"w=majority, no token -> ok", "Nothing was written"}},
	} {
		system := Swarm().(lab.Swarm).Of(test.seed)
		c := system.Draw(test.seed)
		result := system.Runner().Replay(&c, lab.Options{Tell: true})
		if f := result.Failure; f == nil || f.Guarantee != test.defect || !strings.Contains(f.Explanation, test.explanation) {
			t.Errorf("seed %d: got %v, want %s", test.seed, f, test.defect)
		}
		for _, text := range test.trace {
			if !slices.ContainsFunc(result.Story, func(e lab.TraceEntry) bool { return strings.Contains(e.Text, text) }) {
				t.Errorf("seed %d: the trace lacks %q", test.seed, text)
			}
		}
	}
}
