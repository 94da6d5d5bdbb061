package kvsim

import (
	"os"
	"runtime/debug"
	"testing"
)

// TestMain makes garbage collection as infrequent as in cmd/simulate. Runs have a small live heap but allocate a lot.
func TestMain(m *testing.M) {
	debug.SetGCPercent(800)
	os.Exit(m.Run())
}
