package hidden

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

const simulated = runtime.GOARCH == "wasm"

// nativeRun counts the native runs of a test, from 1. It returns 0 in the simulator.
func nativeRun(t *testing.T) int {
	if simulated {
		return 0
	}
	name := filepath.Join(os.Getenv("HIDDEN_DIR"), t.Name())
	earlier, _ := os.ReadFile(name)
	if err := os.WriteFile(name, append(earlier, '.'), 0o600); err != nil {
		t.Fatal(err)
	}
	return len(earlier) + 1
}

var teardownFails bool

func TestMain(m *testing.M) {
	code := m.Run()
	if teardownFails {
		fmt.Println("teardown failed")
		code = 1
	}
	os.Exit(code)
}

func TestRareTeardown(t *testing.T) { teardownFails = nativeRun(t) == 5 }

func TestKnown(t *testing.T) { t.Error("known") }

func TestBreaksTeardown(*testing.T) { teardownFails = true }

var polluted bool

func TestPolluter(*testing.T) { polluted = true }

func TestVictim(t *testing.T) {
	if polluted {
		t.Error("polluted")
	}
}

var trap chan bool

// TestGuilty leaves a goroutine that panics during TestInnocent, in the first native run.
func TestGuilty(t *testing.T) {
	if nativeRun(t) == 1 {
		trap = make(chan bool)
		go func() {
			<-trap
			panic("left behind")
		}()
	}
}

func TestInnocent(*testing.T) {
	for trap != nil {
		trap <- true
	}
}

func runSubtests(t *testing.T, inSimulator int) {
	for i := range 2 {
		if !simulated || i < inSimulator {
			t.Run(fmt.Sprint(i), func(*testing.T) {})
		}
	}
}

func TestNoSubtests(t *testing.T) { runSubtests(t, 0) }

func TestFewerSubtests(t *testing.T) { runSubtests(t, 1) }

var counter int

func TestRacy(*testing.T) {
	done := make(chan bool)
	go func() { counter++; close(done) }()
	counter++
	<-done
}
