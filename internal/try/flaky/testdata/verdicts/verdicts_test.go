package verdicts

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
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

func TestFailsOnlySimulated(t *testing.T) {
	if err := exec.Command("go", "version").Run(); err != nil {
		t.Error(err)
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

func TestFlakyAndBroken(t *testing.T) {
	done := make(chan bool, 1)
	TestFailsOnlyNatively(t)
	go func() { done <- true }()
	time.Sleep(100 * time.Millisecond)
	if <-time.After(time.Millisecond); len(done) == 0 {
		t.Error("not done")
	}
}

func TestTimeoutGuard(t *testing.T) {
	done := make(chan bool)
	go close(done)
	select {
	case <-done:
	case <-time.After(100 * time.Millisecond):
		if runtime.GOARCH == "wasm" { // a busy computer can exceed the timeout
			t.Error("timeout")
		}
	}
}

func TestNeedsProcessors(t *testing.T) {
	if runtime.GOMAXPROCS(0) == 1 {
		t.Error("no parallelism")
	}
}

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

func TestExcluded(*testing.T) {
	if polluted && runtime.GOARCH != "wasm" {
		panic("test timed out after 1s") // as if TestPolluter had used up the time
	}
}
