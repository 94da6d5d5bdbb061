//go:build !js && !wasip1

package program

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestLoopWithoutWaits checks that a spin loop lets the goroutine that it waits for run.
func TestLoopWithoutWaits(t *testing.T) {
	wantOutput(t, runTester(t, testWorld{nodes: "one loop", end: 3 * netsim.Second}), "one", "over after 1s")
}

// TestInterruptions interrupts processes that keep running, that crash during the interruption, and that restart.
func TestInterruptions(t *testing.T) {
	s := testWorld{nodes: "server count, a ask, b ask", end: 6 * netsim.Second, faults: `at 0s for 100ms interrupt 50 server
		at 1s for 1s interrupt 3 a,b
		at 2500ms for 2s interrupt 1 server
		at 3s for 1s crash server
		at 3500ms for 10ms interrupt 1 server`}
	first, again := runTester(t, s), runTester(t, s)
	if first.err != nil || first.digest != again.digest {
		t.Errorf("%v; digests %x and %x", first.err, first.digest, again.digest)
	}
	trace := strings.Join(first.trace, "\n")
	if told := regexp.MustCompile(` interrupted goroutine \d+ for (100ms|1s|2s|10ms) in main\.\S+ \(\w+\.go:\d+\)`).FindAllString(trace, -1); len(told) != 4 {
		t.Errorf("interrupted: %q\n%s", told, trace)
	}
}
