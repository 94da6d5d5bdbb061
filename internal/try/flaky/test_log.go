package flaky

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/lines"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
)

// event is one line of go test -json; see "go doc test2json".
type event struct {
	Time    time.Time `json:",omitzero"`
	Action  string
	Package string   `json:",omitempty"`
	Test    string   `json:",omitempty"`
	Elapsed *float64 `json:",omitempty"`
	Output  string   `json:",omitempty"`

	FailedBuild string `json:",omitempty"`
}

// The actions of events.
const (
	actionRun    = "run"
	actionPause  = "pause"
	actionOutput = "output"
	actionPass   = "pass"
	actionFail   = "fail"
	actionSkip   = "skip"
)

// testLog holds the results in a log of go test -json, by package. Build errors are the output of package "".
type testLog map[string]*packageLog

type packageLog struct {
	tests       map[string]*loggedTest // includes subtests; "" is the package itself
	started     map[string]bool        // the tests that began to run, even if blameByStacks has removed them
	shuffle     int64                  // the seed of -shuffle, or 0
	iterations  int                    // the highest number of runs of a test
	buildFailed bool
}

type loggedTest struct {
	action  string   // its latest state, or actionFail if any repetition has failed
	output  []string // its last lines, or the first lines of a crash
	before  []string // the lines before that crash
	partial []byte   // the start of the next line
	elapsed time.Duration
	timed   bool      // the log has its duration
	ended   time.Time // zero if unknown
	index   int       // its position in the log
	runs    int       // how often it was started, up to its first failure
}

// maxKeptLines limits the output that is kept for each test, and maxLoggedLines the part of it that a report contains.
const maxKeptLines, maxLoggedLines = 5000, 200

// of returns the log of a package, which is empty if the package did not run.
func (l testLog) of(pkg string) *packageLog {
	if l[pkg] == nil {
		l[pkg] = newPackageLog()
	}
	return l[pkg]
}

func newPackageLog() *packageLog {
	return &packageLog{tests: map[string]*loggedTest{}, started: map[string]bool{}}
}

// isEvent distinguishes an event from other JSON that a test has printed.
var isEvent = regexp.MustCompile(`"Action": ?"(?:start|run|pause|cont|pass|bench|fail|output|skip|attr|artifacts|build-output|build-fail)"`).Match

// readTestLog parses events. It ignores other lines, and text before an event, such as the timestamps of a CI system.
func readTestLog(r io.Reader) (testLog, error) { return readEvents(r, func(string) {}) }

// readEvents is like readTestLog, but calls other for each line that is not an event.
func readEvents(r io.Reader, other func(line string)) (testLog, error) {
	scanner, err := lines.NewScanner(r)
	if err != nil {
		return nil, err
	}
	log := testLog{}
	for scanner.Scan() {
		var e event
		line := scanner.Bytes()
		if at := bytes.Index(line, []byte(`{"`)); at >= 0 && isEvent(line[at:]) && json.NewDecoder(bytes.NewReader(line[at:])).Decode(&e) == nil {
			log.of(e.Package).add(&e)
		} else {
			other(string(line))
		}
	}
	for _, p := range log {
		for _, t := range p.tests {
			t.endLine()
		}
	}
	return log, scanner.Err()
}

// statusLine matches the lines of package testing and of the go command.
var statusLine = regexp.MustCompile(`^\s*(=== [A-Z]+ |--- [A-Z]+: |(PASS|FAIL)(\t|\n)|exit status \d+\n)`)

func (p *packageLog) add(e *event) {
	t := p.tests[e.Test]
	if t == nil {
		t = &loggedTest{index: len(p.tests)}
		p.tests[e.Test] = t
	}
	p.buildFailed = p.buildFailed || e.FailedBuild != ""
	if p.started[e.Test] = true; e.Output == "" {
		t.endLine()
	}
	switch seed, isSeed := strings.CutPrefix(e.Output, "-test.shuffle "); {
	case isSeed && e.Test == "":
		p.shuffle, _ = strconv.ParseInt(strings.TrimSpace(seed), 10, 64) // 0 is the source order
	case t.action == actionFail:
	case e.Output != "":
		t.addOutput(e.Output)
	case e.Action == "cont":
		t.action = actionRun
	case e.Action == actionRun:
		t.action, t.output, t.before, t.runs, p.iterations = actionRun, nil, nil, t.runs+1, max(p.iterations, t.runs+1)
	case slices.Contains([]string{actionPause, actionPass, actionFail, actionSkip}, e.Action):
		if e.Action == actionPass && e.Test != "" {
			t.output, t.before = nil, nil
		}
		if t.action, t.timed, t.ended = e.Action, e.Elapsed != nil, e.Time; t.timed {
			top := cmp.Or(p.tests[topLevel(e.Test)], t) // its own time omits parallel subtests
			top.elapsed += time.Duration(*e.Elapsed * float64(time.Second))
		}
	}
}

// addOutput adds the text of an event. test2json splits a long line into several events, which must be joined before a
// secret in it can be masked.
func (t *loggedTest) addOutput(text string) {
	if statusLine.MatchString(text) { // it can follow output without a newline
		t.endLine()
	}
	if t.partial = append(t.partial, text...); strings.HasSuffix(text, "\n") {
		t.endLine()
	}
}

func (t *loggedTest) endLine() {
	if line := string(t.partial); line != "" && !statusLine.MatchString(line) {
		t.addLine(strings.TrimSuffix(strings.TrimPrefix(line, "    "), "\n"))
	}
	t.partial = nil
}

// addLine keeps the last lines of the output, or the first lines of a crash.
func (t *loggedTest) addLine(line string) {
	switch {
	case isCrash(line):
		t.before, t.output = append(t.before, t.output...), []string{line}
		t.before = t.before[max(0, len(t.before)-maxKeptLines):]
	case len(t.output) < maxKeptLines:
		t.output = append(t.output, line)
	case !isCrash(t.output[0]):
		t.output = append(t.output[1:], line)
	}
}

var (
	isCrash   = regexp.MustCompile(`^(panic|fatal error): `).MatchString
	isRace    = regexp.MustCompile(`(?m)^\s*testing\.go:\d+: race detected during`).MatchString
	isTimeout = regexp.MustCompile(`(?m)^panic: test timed out after`).MatchString
)

// blameByStacks moves each crash or race from the running test, which loses its result, to its cause. It returns p.
func (p *packageLog) blameByStacks() *packageLog {
	for _, test := range p.failedTests() {
		message := p.message(test)
		if blamed := gotest.BlamedTest(message, test, p.topLevelTests()); blamed != test && (isCrash(message) && !isTimeout(message) || isRace(message)) {
			p.tests[blamed].action, p.tests[blamed].output = actionFail, strings.Split(message, "\n")
			maps.DeleteFunc(p.tests, func(name string, _ *loggedTest) bool { return topLevel(name) == test })
		}
	}
	return p
}

func topLevel(test string) string { return strings.Split(test, "/")[0] }

// isPartOf reports whether name is the given test or one of its subtests.
func isPartOf(name, test string) bool { return name == test || strings.HasPrefix(name, test+"/") }

// result returns actionPass, actionFail or actionSkip for a test, or "" if it did not run. A test that was running when
// the process ended has failed, unless another one crashed. In a package that passed, a failure belongs to a test that
// was run by another one.
func (p *packageLog) result(test string) string {
	switch t := p.tests[test]; {
	case t == nil, t.action == actionPause:
		return ""
	case t.action != actionRun && t.action != actionFail:
		return t.action
	case test != "" && p.result("") == actionPass:
		return actionPass
	case t.action == actionRun && p.crashedElsewhere(test):
		return ""
	}
	return actionFail
}

// crashedElsewhere reports whether a failed test that is unrelated to the given one has crashed the process.
func (p *packageLog) crashedElsewhere(test string) bool {
	for name, t := range p.tests {
		if name != "" && topLevel(name) != topLevel(test) && t.action == actionFail && len(t.output) > 0 && isCrash(t.output[0]) {
			return true
		}
	}
	return false
}

func (p *packageLog) failed() bool { return p.result("") == actionFail || len(p.failedTests()) > 0 }

// topLevelTests returns the tests without their subtests, sorted by name.
func (p *packageLog) topLevelTests() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.tests)), func(name string) bool { return name == "" || name != topLevel(name) })
}

func (p *packageLog) failedTests() []string {
	return slices.DeleteFunc(p.topLevelTests(), func(name string) bool { return p.result(name) != actionFail })
}

// firstFailure returns the first of the tests that has failed, or "". A crash ends several, so it prefers one with output.
func (p *packageLog) firstFailure(tests []string) string {
	failed := slices.DeleteFunc(slices.Clone(tests), func(test string) bool { return p.result(test) != actionFail })
	return append(failed, "")[max(0, slices.IndexFunc(failed, func(test string) bool { return p.message(test) != "" }))]
}

func (p *packageLog) elapsed(test string) time.Duration {
	return cmp.Or(p.tests[test], &loggedTest{}).elapsed
}

// message returns the output of a test's failed subtests, and its own.
func (p *packageLog) message(test string) string {
	var text []string
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(p.tests))) {
		if name == test || strings.HasPrefix(name, test+"/") && p.result(name) == actionFail {
			text = append(text, shortened(p.tests[name].output)...)
		}
	}
	return strings.TrimSpace(strings.Join(text, "\n"))
}

// shortened returns the last lines of a test's output, or the first lines of a crash.
func shortened(output []string) []string {
	if len(output) > 0 && isCrash(output[0]) {
		return output[:min(len(output), maxLoggedLines)]
	}
	return output[max(0, len(output)-maxLoggedLines):]
}

func (l testLog) failedPackages() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l)), func(pkg string) bool { return !l[pkg].failed() })
}
