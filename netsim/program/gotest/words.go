//go:build !js && !wasip1

package gotest

import (
	"regexp"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestResult is what a test binary says of a test.
type TestResult struct {
	Name           string
	Result         string // PASS, FAIL or SKIP; "": it has not ended
	Parallel       bool
	lines          []string
	linesAtFailure int // how many of them it had said when it failed
}

// testOutput are the output of a test binary, by tests.
type testOutput struct {
	tests      []TestResult
	current    int      // index of the test that prints, from 1; 0: none
	panicLines []string // a panic and what follows, or another last word
	race       []string // the first report of a data race
	raceLines  int      // how many lines have been read that begin or end one
	last       netsim.Time
	// failedAt is when a test first said that it fails.
	failedAt netsim.Time
}

// raceLine is before and after the report of a data race.
const raceLine = "=================="

// framingByte begins the lines of the testing package with -test.v=test2json.
const framingByte = "\x16"

var (
	statusLine = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME|FAIL) +(.*)$`)
	resultLine = regexp.MustCompile(`^ *--- (PASS|FAIL|SKIP): (.+) \([0-9.]+s\)$`)
)

func (w *testOutput) read(at netsim.Time, line string) {
	w.last = at
	if before, rest, marked := strings.Cut(line, framingByte); marked {
		if before != "" {
			w.appendLine(before)
		}
		line = rest
		if m := statusLine.FindStringSubmatch(line); m != nil {
			w.current = w.find(m[2])
			switch t := &w.tests[max(w.current, 1)-1]; m[1] {
			case "PAUSE":
				t.Parallel = true
			case "FAIL":
				t.linesAtFailure = len(t.lines)
				if w.failedAt == 0 {
					w.failedAt = at
				}
			}
			return
		}
		if m := resultLine.FindStringSubmatch(line); m != nil {
			w.current = w.find(m[2])
			w.tests[w.current-1].Result = m[1]
			return
		}
	}
	if line == raceLine {
		w.raceLines++
		return
	}
	if w.raceLines%2 == 1 {
		if w.raceLines == 1 {
			w.race = append(w.race, line)
		}
		return
	}
	if w.panicLines != nil || strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") {
		w.panicLines = append(w.panicLines, line)
		return
	}
	w.appendLine(line)
}

// appendLine adds a line to what the current test says.
func (w *testOutput) appendLine(line string) {
	if w.current > 0 {
		t := &w.tests[w.current-1]
		t.lines = append(t.lines, line)
	}
}

// find is the place of a test in the list, from 1. "" is none.
func (w *testOutput) find(name string) int {
	if name == "" {
		return 0
	}
	for i := len(w.tests) - 1; i >= 0; i-- {
		if w.tests[i].Name == name {
			return i + 1
		}
	}
	w.tests = append(w.tests, TestResult{Name: name})
	return len(w.tests)
}

// failed is the innermost test that failed first; nil: none has.
func (w *testOutput) failed() (innermost *TestResult) {
	for i := range w.tests {
		if t := &w.tests[i]; t.Result == "FAIL" && (innermost == nil || strings.HasPrefix(t.Name, innermost.Name+"/")) {
			innermost = t
		}
	}
	return innermost
}

// running is the innermost test that has not ended.
func (w *testOutput) running() (name string) {
	for i := range w.tests {
		if t := &w.tests[i]; t.Result == "" && (name == "" || strings.HasPrefix(t.Name, name+"/")) {
			name = t.Name
		}
	}
	return name
}

// failureMessage is what the test says of its failure; if that is nothing, what another one says: a test can fail by the T of its parent.
func (w *testOutput) failureMessage(t *TestResult) string {
	if text := t.message(); text != "" {
		return text
	}
	for i := range w.tests {
		if text := w.tests[i].message(); text != "" {
			return text
		}
	}
	return strings.TrimSpace(strings.Join(t.lines, "\n"))
}

var logLine = regexp.MustCompile(`^ +\S+\.go:\d+: `)

// message is what the test had logged last when it failed, from the place on.
func (t *TestResult) message() string {
	from := 0
	for i, line := range t.lines[:t.linesAtFailure] {
		if logLine.MatchString(line) {
			from = i
		}
	}
	lines := make([]string, 0, t.linesAtFailure-from)
	for _, line := range t.lines[from:t.linesAtFailure] {
		lines = append(lines, strings.TrimPrefix(line, "    "))
	}
	return strings.TrimSpace(strings.Join(lines, "\n"))
}
