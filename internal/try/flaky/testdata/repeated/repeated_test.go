package repeated

import (
	"flag"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

const simulated = runtime.GOARCH == "wasm"

// nativeRun counts the native runs of a test, from 1. It returns 0 in the simulator.
func nativeRun(t *testing.T) int {
	if simulated {
		return 0
	}
	name := filepath.Join(os.Getenv("REPEATED_DIR"), t.Name())
	earlier, _ := os.ReadFile(name)
	if err := os.WriteFile(name, append(earlier, '.'), 0o600); err != nil {
		t.Fatal(err)
	}
	return len(earlier) + 1
}

func TestRareFailure(t *testing.T) {
	if nativeRun(t) == 9 {
		t.Error("rare failure")
	}
}

func TestRareCrash(t *testing.T) {
	switch nativeRun(t) {
	case 0:
		t.Skip("not in the simulator")
	case 5:
		go panic("rare crash")
		select {}
	}
}

func TestRarePass(t *testing.T) {
	if nativeRun(t) != 15 {
		t.Error("usual failure")
	}
}

var runs int

func TestOncePerProcess(t *testing.T) {
	if runs++; runs > 1 {
		t.Error("already registered")
	}
}

var iteration int

// TestRareInLoop first fails in the fifth iteration of a process, and from then on in the fourth.
func TestRareInLoop(t *testing.T) {
	marker := filepath.Join(os.Getenv("REPEATED_DIR"), t.Name())
	_, err := os.Stat(marker)
	if iteration++; iteration == 5 || iteration == 4 && err == nil {
		t.Error("rare iteration", os.WriteFile(marker, nil, 0o600))
	}
}

// TestRefusesCount rejects -count in its first iteration, as Ginkgo does.
func TestRefusesCount(t *testing.T) {
	if flag.Lookup("test.count").Value.String() != "1" {
		t.Error("-count is not allowed")
	}
}

func TestOncePerComputer(t *testing.T) {
	if nativeRun(t) > 1 {
		t.Error("already exists")
	}
}

var polluted bool

func TestVictim(t *testing.T) {
	if polluted {
		t.Error("polluted")
	}
}

func TestFlakyPolluter(t *testing.T) {
	polluted = true
	done := make(chan bool, 1)
	go func() { done <- true }()
	if time.Sleep(time.Millisecond); simulated && len(done) == 0 {
		t.Error("not done")
	}
}
