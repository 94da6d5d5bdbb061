package try

import (
	"testing"

	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// TestPreparationThatNeedsTheService checks command lines of version 0.5.0, in which every program of --with had a node
// of its own.
func TestPreparationThatNeedsTheService(t *testing.T) {
	for _, test := range []struct{ name, mode string }{{"seed", "once"}, {"seed", "quietly"}, {"migrate", "forever"}} {
		out := tryExpecting(t, output.ExitOK, "--with", test.name+" ./testdata/seeder "+test.mode, "--faults", "none", "--seeds", "3",
			"-r", "PUT /note hello", "-r", "GET /note", "./testdata/seeder")
		contains(t, out, test.name+" ran on a separate node")
	}
}
