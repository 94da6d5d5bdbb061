//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/ginkgo"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// TestResult holds the result and the output of one test, as parsed from the output of the test binary.
type TestResult struct {
	Name           string
	Result         string // PASS, FAIL or SKIP; empty if it has not finished
	Parallel       bool
	paused         bool
	lines          []string
	linesAtFailure int // len(lines) at its latest failure
}

// testOutput is the parsed output of a test binary, grouped by test. A test can print anything, so races and
// panicLines count only if the race detector or the exit status confirms them.
type testOutput struct {
	tests        []TestResult
	index        map[string]int // 1-based indexes of tests, by name
	current      int            // 1-based index of the test that is printing; 0 if none
	panicLines   []string       // a panic or fatal error, and the lines after it
	races        []failureEvent // the data race reports
	inRace       bool           // the last of them is not complete yet
	failures     []failureEvent // the failed assertions
	panicked     failureEvent   // a panic in the goroutine of a test
	other        []string       // the first lines after the latest test
	lastOutputAt netsim.Time
	point        uint32        // the latest interruption point, which the runner sets
	turns        []subtestTurn // in chronological order
}

// subtestTurn records that a test began or resumed after an interruption point.
type subtestTurn struct {
	after uint32
	test  string
}

// failureEvent is a failure that a test has reported.
type failureEvent struct {
	test      string
	message   string
	at        netsim.Time
	point     uint32          // the latest interruption point; exact only in a recorded run
	goroutine uint64          // zero if unknown
	stack     []program.Place // the calls in test files, innermost first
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
	statusLine = regexp.MustCompile(`^=== (RUN|PAUSE|CONT|NAME|FAIL|PANIC) +([^\t]*)\t?(.*)$`)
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
			if w.current, w.other = w.findOrAddTest(m[2]), nil; w.current > 0 {
				w.parseStatus(at, m[1], m[3])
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
	case w.inRace:
		w.races[len(w.races)-1].message += "\n" + line
	case line == "WARNING: DATA RACE":
		w.inRace, w.races = true, append(w.races, failureEvent{test: w.runningTestName(), message: line})
	case strings.HasPrefix(line, "panic: "), strings.HasPrefix(line, "fatal error: "):
		w.panicLines = []string{line}
	case w.panicLines != nil:
		w.panicLines = append(w.panicLines, line)
	}
	if w.appendLine(line); w.current > 0 && strings.Contains(line, " at: ") {
		w.parseGinkgoFailure(at)
	}
}

// parseStatus handles a status line of the current test. details follows the name in a line of worldFailed.
func (w *testOutput) parseStatus(at netsim.Time, status, details string) {
	t := &w.tests[w.current-1]
	switch status {
	case "PAUSE":
		t.Parallel, t.paused = true, true
	case "RUN", "CONT", "NAME":
		t.paused, w.turns = t.paused && status == "NAME", append(w.turns, subtestTurn{w.point, t.Name})
	case "PANIC":
		w.panicked = w.parseFailureEvent(t.Name, at, details)
	case "FAIL":
		e, logged := w.parseFailureEvent(t.Name, at, details), t.lines[t.linesAtFailure:]
		isRepeated := t.linesAtFailure > 0 && !slices.ContainsFunc(logged, logLine.MatchString) // FailNow after Errorf
		if e.message, t.linesAtFailure = lastLogEntry(logged), len(t.lines); !isRepeated && t.Result == "" {
			w.failures = append(w.failures, e)
		}
	}
}

func (w *testOutput) parseFailureEvent(test string, at netsim.Time, details string) failureEvent {
	e, fields := failureEvent{test: test, at: at, point: w.point}, strings.Split(details, "\t")
	e.goroutine, _ = strconv.ParseUint(fields[0], 10, 64)
	for _, field := range fields[1:] {
		if colon := strings.LastIndexByte(field, ':'); colon > 0 {
			line, _ := strconv.Atoi(field[colon+1:])
			e.stack = append(e.stack, program.Place{File: field[:colon], Line: line})
		}
	}
	return e
}

var colorCode = regexp.MustCompile(`\x1b\[[0-9;]*m`)

// parseGinkgoFailure records a failure if the latest line ends Ginkgo's description of one. Ginkgo runs all its specs in
// one test, and fails that only at the end.
func (w *testOutput) parseGinkgoFailure(at netsim.Time) {
	t := &w.tests[w.current-1]
	end := ginkgo.FailureEnd.FindStringSubmatch(colorCode.ReplaceAllString(t.lines[len(t.lines)-1], ""))
	var text []string
	for i := len(t.lines) - 2; end != nil && i >= t.linesAtFailure; i-- {
		if text = append(text, colorCode.ReplaceAllString(t.lines[i], "")); ginkgo.FailureStart.MatchString(text[len(text)-1]) {
			slices.Reverse(text)
			w.failures = append(w.failures, failureEvent{test: t.Name, at: at, point: w.point, message: path.Base(end[1]) + ": " + strings.TrimSpace(strings.Join(text, "\n"))})
			t.linesAtFailure = len(t.lines)
			return
		}
	}
}

// turnAt returns the index of the turn to which an interruption point belongs, or -1 if it precedes the tests.
func (w *testOutput) turnAt(point uint32) int {
	next, _ := slices.BinarySearchFunc(w.turns, point, func(t subtestTurn, point uint32) int { return cmp.Compare(t.after, point) })
	return next - 1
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

// failureMessage returns the first failure message of the test t. If t has none, it returns that of another test,
// because a subtest can report its failure through its parent's testing.T.
func (w *testOutput) failureMessage(t *TestResult) string {
	for _, ownOnly := range []bool{true, false} {
		for _, e := range w.failures {
			if e.message != "" && (e.test == t.Name || !ownOnly) {
				return e.message
			}
		}
	}
	return strings.TrimSpace(strings.Join(t.lines, "\n"))
}

var logLine = regexp.MustCompile(`^ +\S+\.go:\d+: `)

// lastLogEntry returns the last entry of a log, starting with its source position.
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
