//go:build !js && !wasip1

package gotest

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestMarkers parses the same failure as Go 1.26 and Go 1.27 print it.
func TestMarkers(t *testing.T) {
	for log, want := range map[string]string{
		"    a_test.go:2: one\n        two \x1b[1m":                        "a_test.go:2: one\n    two \x1b[1m",
		"\x0f    a_test.go:2: one\n        two \x1b\x1b[1m\x0e":            "a_test.go:2: one\n    two \x1b[1m",
		"\x0f    a_test.go:2: \x1b\x0e\x1b\x0f\x1b\x16=== RUN   TestB\x0e": "a_test.go:2: \x0e\x0f\x16=== RUN   TestB",
	} {
		var out testOutput
		text := "\x16=== RUN   TestA\n    a_test.go:1: earlier\n" + log + "\n\x16=== FAIL  TestA\n\x16--- FAIL: TestA (0.00s)"
		for line := range strings.SplitSeq(text, "\n") {
			out.parseLine(1, line)
		}
		if got := out.failureMessage(out.firstFailedTest()); got != want || len(out.tests) != 1 {
			t.Errorf("%q: got %q and %d tests, want %q and 1", log, got, len(out.tests), want)
		}
	}
	if got := explanation(&lab.Failure{Explanation: "t1 ended\n\x0f    a_test.go:2: one\x0e"}); got != "ended\n    a_test.go:2: one" {
		t.Errorf("the last output of a process is %q", got)
	}
}
