//go:build !js && !wasip1

package gotest

import (
	"regexp"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestResult holds the result and the output of one test, as parsed from the output of the test binary.
type TestResult struct {
	Name           string
	Result         string // PASS, FAIL or SKIP; empty if it has not finished
	Parallel       bool
	lines          []string
	linesAtFailure int // len(lines) when the test failed
}

// testOutput is the parsed output of a test binary, grouped by test.
type testOutput struct {
	tests        []TestResult
	current      int      // 1-based index of the test that is printing; 0 if none
	panicLines   []string // a panic or fatal error, and the lines after it
	race         []string // the first data race report
	raceLines    int      // number of race report delimiters seen
	lastOutputAt netsim.Time
	// failedAt is when the first test reported a failure.
	failedAt netsim.Time
}

// raceLine delimits a data race report.
const raceLine = "=================="

// framingByte starts the lines that package testing prints with -test.v=test2json.
const framingByte = "\x16"

var (
	statusLine = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME|FAIL) +(.*)$`)
	resultLine = regexp.MustCompile(`^ *--- (PASS|FAIL|SKIP): (.+) \([0-9.]+s\)$`)
)

func (w *testOutput) parseLine(at netsim.Time, line string) {
	w.lastOutputAt = at
	if before, rest, marked := strings.Cut(line, framingByte); marked {
		if before != "" {
			w.appendLine(before)
		}
		line = rest
		if m := statusLine.FindStringSubmatch(line); m != nil {
			w.current = w.findOrAddTest(m[2])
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
			w.current = w.findOrAddTest(m[2])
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

// appendLine adds a line to the output of the current test.
func (w *testOutput) appendLine(line string) {
	if w.current > 0 {
		t := &w.tests[w.current-1]
		t.lines = append(t.lines, line)
	}
}

// findOrAddTest returns the 1-based index of a test, adding the test if it is new. It returns 0 for the empty name.
func (w *testOutput) findOrAddTest(name string) int {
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

// firstFailedTest returns the first failed test, or its innermost failed subtest. It returns nil if no test failed.
func (w *testOutput) firstFailedTest() (innermost *TestResult) {
	for i := range w.tests {
		if t := &w.tests[i]; t.Result == "FAIL" && (innermost == nil || strings.HasPrefix(t.Name, innermost.Name+"/")) {
			innermost = t
		}
	}
	return innermost
}

// runningTestName returns the name of the innermost unfinished test.
func (w *testOutput) runningTestName() (name string) {
	for i := range w.tests {
		if t := &w.tests[i]; t.Result == "" && (name == "" || strings.HasPrefix(t.Name, name+"/")) {
			name = t.Name
		}
	}
	return name
}

// failureMessage returns the failure message of the test t. If t has none, it returns that of another test, because a
// subtest can report its failure through its parent's testing.T.
func (w *testOutput) failureMessage(t *TestResult) string {
	if text := t.lastLogEntry(); text != "" {
		return text
	}
	for i := range w.tests {
		if text := w.tests[i].lastLogEntry(); text != "" {
			return text
		}
	}
	return strings.TrimSpace(strings.Join(t.lines, "\n"))
}

var logLine = regexp.MustCompile(`^ +\S+\.go:\d+: `)

// lastLogEntry returns the last entry that the test logged before it failed, starting with its source position.
func (t *TestResult) lastLogEntry() string {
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
