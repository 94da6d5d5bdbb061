//go:build !js && !wasip1

package gotest

import (
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestResult holds the result and the output of one test, as parsed from the output of the test binary.
type TestResult struct {
	Name           string
	Result         string // PASS, FAIL or SKIP; empty if it has not finished
	Parallel       bool
	paused         bool
	lines          []string
	linesAtFailure int // len(lines) when the test failed
}

// testOutput is the parsed output of a test binary, grouped by test. A test can print anything, so race and
// panicLines count only if the race detector or the exit status confirms them.
type testOutput struct {
	tests        []TestResult
	index        map[string]int // 1-based indexes of tests, by name
	current      int            // 1-based index of the test that is printing; 0 if none
	panicLines   []string       // a panic or fatal error, and the lines after it
	race         []string       // the first data race report
	inRace       bool           // that report is not complete yet
	other        []string       // the first lines after the latest test
	lastOutputAt netsim.Time
	// failedAt is when the first test reported a failure.
	failedAt netsim.Time
}

const maxOtherLines = 20

// raceLine delimits a data race report.
const raceLine = "=================="

// framingByte starts the lines that package testing prints with -test.v=test2json.
const framingByte = "\x16"

// withoutMarkers removes the other control bytes of package testing. Since Go 1.27, it encloses an error in ^O and ^N,
// and writes ^[ before each ^N, ^O, ^V and ^[ that belongs to a message.
var withoutMarkers = strings.NewReplacer(
	"\x1b\x0e", "\x0e", "\x1b\x0f", "\x0f", "\x1b\x16", "\x16", "\x1b\x1b", "\x1b", "\x0e", "", "\x0f", "").Replace

// cutFrame cuts a line at its first framingByte that is not escaped, and removes the markers from both parts.
func cutFrame(line string) (before, frame string, found bool) {
	for i := 0; i < len(line); i++ {
		switch line[i] {
		case '\x1b':
			i++
		case framingByte[0]:
			return withoutMarkers(line[:i]), withoutMarkers(line[i+1:]), true
		}
	}
	return withoutMarkers(line), "", false
}

var (
	statusLine = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME|FAIL) +(.*)$`)
	resultLine = regexp.MustCompile(`^ *--- (PASS|FAIL|SKIP): (.+) \([0-9.]+s\)$`)
)

func (w *testOutput) parseLine(at netsim.Time, line string) {
	w.lastOutputAt = at
	line, frame, marked := cutFrame(line)
	if marked {
		if line != "" {
			w.appendLine(line)
		}
		line = frame
		if m := statusLine.FindStringSubmatch(line); m != nil {
			if w.current, w.other = w.findOrAddTest(m[2]), nil; w.current == 0 {
				return
			}
			switch t := &w.tests[w.current-1]; m[1] {
			case "PAUSE":
				t.Parallel, t.paused = true, true
			case "CONT":
				t.paused = false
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
	switch {
	case w.inRace && line == raceLine:
		w.inRace = false
	case w.inRace, w.race == nil && line == "WARNING: DATA RACE":
		w.inRace, w.race = true, append(w.race, line)
	case strings.HasPrefix(line, "panic: "), strings.HasPrefix(line, "fatal error: "):
		w.panicLines = []string{line}
	case w.panicLines != nil:
		w.panicLines = append(w.panicLines, line)
	}
	w.appendLine(line)
}

// appendLine adds a line to the output of the current test.
func (w *testOutput) appendLine(line string) {
	if w.current > 0 {
		t := &w.tests[w.current-1]
		t.lines = append(t.lines, line)
	} else if line != "PASS" && line != "FAIL" && len(w.other) < maxOtherLines {
		w.other = append(w.other, line)
	}
}

// findOrAddTest returns the 1-based index of a test, adding the test if it is new. It returns 0 for the empty name.
func (w *testOutput) findOrAddTest(name string) int {
	if name == "" {
		return 0
	}
	if w.index == nil {
		w.index = map[string]int{}
	}
	if w.index[name] == 0 {
		w.tests = append(w.tests, TestResult{Name: name})
		w.index[name] = len(w.tests)
	}
	return w.index[name]
}

// firstFailedTest returns the first failed test, or its innermost failed subtest. It returns nil if no test failed.
// It considers only the given top-level tests, if any, because a test may run others that it expects to fail.
func (w *testOutput) firstFailedTest(among ...string) (innermost *TestResult) {
	for i := range w.tests {
		switch t := &w.tests[i]; {
		case t.Result != "FAIL":
		case innermost == nil && (among == nil || slices.Contains(among, t.Name)),
			innermost != nil && strings.HasPrefix(t.Name, innermost.Name+"/"):
			innermost = t
		}
	}
	return innermost
}

// allSubtestsSkipped reports whether the only test has subtests and skipped all the innermost ones. It returns the
// message of the last.
func (w *testOutput) allSubtestsSkipped() (reason string, skipped bool) {
	for i := range w.tests {
		switch t := &w.tests[i]; {
		case t.Result == "SKIP":
			reason, skipped = lastLogEntry(t.lines), true
		case !slices.ContainsFunc(w.tests[i:], func(sub TestResult) bool { return strings.HasPrefix(sub.Name, t.Name+"/") }):
			return "", false
		}
	}
	return reason, skipped
}

// runningTestName returns the name of the innermost unfinished test.
func (w *testOutput) runningTestName() (name string) {
	for i := range w.tests {
		if t := &w.tests[i]; t.Result == "" && !t.paused && (name == "" || strings.HasPrefix(t.Name, name+"/")) {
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
func (t *TestResult) lastLogEntry() string { return lastLogEntry(t.lines[:t.linesAtFailure]) }

func lastLogEntry(log []string) string {
	var entry []string
	for _, line := range log {
		if logLine.MatchString(line) {
			entry = entry[:0]
		}
		entry = append(entry, strings.TrimPrefix(line, "    "))
	}
	return strings.TrimSpace(strings.Join(entry, "\n"))
}
