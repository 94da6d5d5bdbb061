package verdicts

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"sync/atomic"
	"testing"
	"time"
)

var greeting = flag.String("greeting", "", "must be passed with -args")

func TestSettings(t *testing.T) {
	if *greeting != "hello" || os.Getenv("VERDICTS_COLOR") != "blue" {
		t.Error("the arguments or the environment are missing")
	}
	if today, _ := time.Parse(time.DateOnly, os.Getenv("VERDICTS_TODAY")); time.Now().Before(today) {
		t.Error("the clock is in the past")
	}
}

func TestMisleadingOutput(*testing.T) {
	fmt.Println("==================\nWARNING: DATA RACE\n==================\npanic: not really")
}

func TestBroken(t *testing.T) { t.Error("operation not supported <\x1b[2J>") }

func TestSkips(t *testing.T) { t.Skip("no database") }

func TestExcluded(t *testing.T) { t.Error("-skip was ignored") }

func TestFailsOnlySimulated(t *testing.T) {
	if runtime.GOARCH == "wasm" {
		t.Error("needs a real processor")
	}
}

func TestMostlyFailsSimulated(t *testing.T) {
	if runtime.GOARCH == "wasm" && rand.IntN(8) > 0 {
		t.Error("too fast")
	}
}

func TestFailsOnlyNatively(t *testing.T) {
	if runtime.GOARCH != "wasm" {
		t.Error("needs the simulator")
	}
}

func startAndSleep(t *testing.T) {
	var started atomic.Bool
	go started.Store(true)
	time.Sleep(5 * time.Millisecond)
	if !started.Load() {
		t.Error("not started")
	}
}

func TestStart(t *testing.T) { startAndSleep(t) }

func TestStartToo(t *testing.T) { startAndSleep(t) }

func TestLeaks(*testing.T) {
	result := make(chan int)
	go func() { result <- 1 }()
}

var polluted bool

func TestVictim(t *testing.T) {
	if polluted {
		t.Error("polluted")
	}
}

func TestPolluter(*testing.T) { polluted = true }
