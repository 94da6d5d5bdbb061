package subtests

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"
)

func TestMain(m *testing.M) { m.Run() }

// isLate starts a job, and reports whether it is unfinished after a sleep.
func isLate(milliseconds time.Duration) bool {
	var done atomic.Bool
	go done.Store(true)
	time.Sleep(milliseconds * time.Millisecond)
	return !done.Load()
}

func TestSuite(t *testing.T) {
	t.Run("slow", func(t *testing.T) {
		if isLate(40) {
			t.Error("the slow job is late")
		}
	})
	t.Run("broken", func(t *testing.T) { t.Error("always") })
	t.Run("tool", func(*testing.T) {
		if err := exec.Command("go", "version").Run(); err != nil {
			panic(err)
		}
	})
	t.Run("twice", func(t *testing.T) {
		t.Parallel()
		if isLate(20) {
			t.Fatal("the first job is late")
		}
		if isLate(10) {
			t.Fatal("the second job is late")
		}
	})
}

func TestTable(t *testing.T) {
	for i := range 40 {
		t.Run(fmt.Sprint("row ", i), func(t *testing.T) {
			if isLate(2) {
				t.Error("the row is late")
			}
		})
	}
}

func TestOneRow(t *testing.T) {
	for i := range 12 {
		t.Run(fmt.Sprint("row ", i), func(t *testing.T) {
			if isLate(map[bool]time.Duration{true: 3, false: 1000}[i == 7]) {
				t.Error("the row is late")
			}
		})
	}
}

func TestGenerated(t *testing.T) {
	t.Run(fmt.Sprint("port ", rand.IntN(1<<30)), func(t *testing.T) {
		if isLate(5) {
			t.Error("the port is late")
		}
	})
}

func TestKeys(t *testing.T) {
	prices, last := map[string]int{"tea": 1, "milk": 2}, ""
	for name := range prices {
		last = name
	}
	if last != "milk" {
		t.Errorf("the last one is %s", last)
	}
}

var polluted bool

func TestVictims(t *testing.T) {
	t.Run("alone", func(t *testing.T) {
		if isLate(4) {
			t.Error("late")
		}
	})
	t.Run("after", func(t *testing.T) {
		if polluted {
			t.Error("polluted")
		}
	})
}

func TestPolluter(*testing.T) { polluted = true }
