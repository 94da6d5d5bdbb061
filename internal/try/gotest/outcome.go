//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Verdict classifies the result of a run.
type Verdict string

// The verdicts.
const (
	Passes  Verdict = "passes"
	Fails   Verdict = "fails"
	Hangs   Verdict = "hangs"   // the test blocks forever, or leaves goroutines in a deadlock
	Unable  Verdict = "unable"  // the simulator cannot run the test
	Untried Verdict = "untried" // the search ran out of time before it had finished its first round
	Skipped Verdict = "skipped" // the test skipped itself, or passed without running any of its subtests
)

// Outcome is the result of a run.
type Outcome struct {
	Verdict Verdict      `json:"verdict"`
	Test    string       `json:"test,omitempty"`    // the innermost failed test
	Message string       `json:"message,omitempty"` // its failure message; may have several lines
	Race    bool         `json:"race,omitempty"`    // Message is a data race report
	Over    bool         `json:"over,omitempty"`    // a leftover goroutine failed after the tests had ended
	Took    netsim.Time  `json:"took_ns"`
	Digest  uint64       `json:"-"`
	Waiting []string     `json:"waiting,omitempty"` // for a hang: each goroutine and what it is blocked on
	Tests   []TestResult `json:"-"`
	// Blocked lists the goroutines that can never continue. A test that passes can leak such goroutines.
	Blocked []BlockedGoroutine `json:"blocked,omitempty"`
	// Unsupported is the last call that failed because the simulator does not support it.
	Unsupported string `json:"unsupported,omitempty"`
	// Effect describes something outside its process that the run tried to touch; see program.TestRun.ExternalEffect.
	Effect string `json:"-"`
	// Place is the position of the failed assertion or the panic, or that at which a test hangs. If it lies in a helper
	// function, Caller is the test's own line.
	Place  string `json:"place,omitempty"`
	Caller string `json:"caller,omitempty"`

	failure
	variation variation
	cost      int  // the number of runs that this one counts as in a budget
	latePanic bool // a leftover goroutine panicked, and a limit of the simulator is not the likely cause
}

const (
	// workPerRun is the program.TestRun.Work that takes about as long as the run of an empty test.
	workPerRun = 300_000
	// lateFailureWindow is the time after the last test in which a panic counts. Natively, the process has exited by
	// then.
	lateFailureWindow = 100 * netsim.Millisecond
	// panicStatus is the exit status of a Go program after a panic or a fatal error.
	panicStatus = 2
)

// failed reports whether a test failed or hung, as opposed to passing or being unable to run.
func (o *Outcome) failed() bool { return o.Verdict == Fails || o.Verdict == Hangs }

// EscapesGoTest reports whether a failure is one that go test usually misses, because it does not wait for leftover
// goroutines or sees another schedule. A passing native run does not contradict such a failure.
func (o *Outcome) EscapesGoTest() bool { return o.Race || o.latePanic || o.Over && o.Verdict == Hangs }

var (
	sourcePosition = regexp.MustCompile(`[\w.-]+\.go:\d+`)
	digits         = regexp.MustCompile(`0x[0-9a-f]+|\d+`)
	// raceFrame matches the position of a frame in a race report.
	raceFrame = regexp.MustCompile(`(?m)^      (\S+\.go:\d+)`)
)

// Position identifies a failure: by the two accesses of a race, the lines at which goroutines are stuck, or the line
// that reported it. Failing that, it returns the first line of the message without its numbers.
func (o *Outcome) Position() string {
	var positions []string
	if sections := strings.Split(o.Message, "\n\n"); o.Race {
		for _, access := range sections[:min(2, len(sections))] {
			positions = append(positions, accessPosition(access))
		}
	}
	for _, g := range o.Blocked {
		if !g.Idle && o.Message != livelockMessage { // a loop is interrupted at a different line each time
			positions = append(positions, g.Stack[0].Place)
		}
	}
	if slices.Sort(positions); positions != nil {
		return strings.Join(slices.Compact(positions), " ")
	}
	first, _, _ := strings.Cut(o.Message, "\n")
	return cmp.Or(sourcePosition.FindString(first), digits.ReplaceAllString(first, ""))
}

// accessPosition returns the innermost position outside the runtime in one stack of a race report.
func accessPosition(stack string) string {
	for _, frame := range raceFrame.FindAllStringSubmatch(stack, -1) {
		if !isRuntimeFile(frame[1]) {
			return frame[1]
		}
	}
	return ""
}

// classify returns the outcome of the latest run. The exit status, the race detector and the results of package testing
// decide the verdict. What the test printed only supplies the message.
func (r *testRunner) classify(run *Run, result *lab.Result) Outcome {
	t, work := r.path.Test, int(r.path.Test.Work/workPerRun)
	o := Outcome{Verdict: Passes, Took: cmp.Or(t.EndedAt, r.output.lastOutputAt), Digest: result.Digest, Tests: r.output.tests, Unsupported: t.Unsupported}
	o.Effect, o.variation = t.ExternalEffect(), r.observedVariation()
	o.cost = 1 + min(work, 10+work/4) // the discount leaves slow tests a useful number of runs
	selected := run.Tests
	if selected == nil && r.test != "" {
		selected = []string{r.test}
	}
	if failed := r.output.firstFailedTest(selected...); failed != nil {
		o.Verdict, o.Test, o.Message = Fails, failed.Name, r.output.failureMessage(failed)
	}
	switch {
	case t.Races > 0:
		if o.Verdict = Fails; result.Failure != nil && r.abandoned == nil && !t.InGracePeriod {
			r.classifyAbnormalEnd(&o, result.Failure)
		}
	case r.abandoned != nil && o.Verdict == Passes:
		o.Verdict, o.Message = Unable, r.abandoned.Error()
	case t.InGracePeriod && (o.failed() || !r.crashedSoonAfterTests(run)):
	case result.Failure != nil:
		r.classifyAbnormalEnd(&o, result.Failure)
	case o.Verdict == Passes && run.Tests == nil:
		r.classifyLeftovers(&o)
	}
	if r.listFailures(&o, selected, result.Failure); o.Verdict == Passes && r.test != "" {
		if i := r.output.index[r.test]; i > 0 && o.Tests[i-1].Result == "SKIP" {
			o.Verdict, o.Message = Skipped, lastLogEntry(o.Tests[i-1].lines)
		} else if i == 0 || o.Tests[i-1].Result == "" {
			o.Verdict, o.Message = Unable, "the test binary exited without a result for this test"
		}
	}
	return o
}

// crashedSoonAfterTests reports whether the process panicked within lateFailureWindow, not counting the time for which
// goroutines were delayed after the tests.
func (r *testRunner) crashedSoonAfterTests(run *Run) bool {
	t, delayed := r.path.Test, netsim.Time(0)
	for _, h := range run.Holds {
		delayed += h.For
	}
	delayed = min(delayed, max(0, t.DelayedUntil-t.EndedAt))
	return r.output.lastOutputAt <= t.EndedAt+delayed+lateFailureWindow && r.node.ExitStatus() == panicStatus
}

// classifyAbnormalEnd completes the outcome of a run whose process did not exit with status 0.
func (r *testRunner) classifyAbnormalEnd(o *Outcome, f *lab.Failure) {
	crash := ""
	if r.node.ExitStatus() == panicStatus {
		crash = strings.Join(r.output.panicLines, "\n")
	}
	running := r.output.runningTestName()
	switch rule := f.Rule(); {
	case rule == "eventually", strings.HasPrefix(crash, "fatal error: all goroutines are asleep"):
		o.Verdict, o.Test, o.Message = Hangs, running, "the test never finishes; blocked goroutines:"
		if r.exceededSpinLimit() {
			o.Message = livelockMessage
		}
		goroutines := parseGoroutines(cmp.Or(r.node.stacks, crash))
		o.setBlocked(r.describeBlocked(goroutines))
		if o.fatal = true; o.Message != livelockMessage { // a loop is interrupted at a different line each time
			r.locateHang(o, goroutines)
		}
	case strings.HasPrefix(crash, "fatal error: out of memory"):
		o.Verdict, o.Message = Unable, "the test needs more than the 1 GiB of memory available to a simulated process"
	case crash != "":
		o.Verdict, o.Test, o.fatal = Fails, cmp.Or(r.output.panicked.test, running), true
		r.describePanic(o, crash)
		o.Over = o.Test == "" && len(o.Tests) > 0
		usedFinishedTest := strings.Contains(r.output.panicLines[0], " in goroutine after ")
		o.latePanic = o.Over && (usedFinishedTest || r.path.Test.InGracePeriod && o.Unsupported == "")
	case o.failed():
	case rule == "spins", rule == program.OutsideRule:
		o.Verdict, o.Message = Unable, explanation(f)
	case r.path.Test.EndedAt > 0:
		o.Verdict, o.Over = Fails, true
		o.Message = fmt.Sprintf("the test binary exited with status %d\n%s", r.node.ExitStatus(), strings.Join(r.output.other, "\n"))
	default:
		o.Verdict, o.Test, o.Message, o.fatal = Fails, running, "the test binary "+explanation(f), true
	}
}

// simulatorAdvice matches the parts of a failure that do not apply to tests, and the status lines of package testing.
var simulatorAdvice = regexp.MustCompile(`^t1 |; set Program.Restart to restart it|\n` + framingByte + `.*`)

func explanation(f *lab.Failure) string {
	return withoutMarkers(simulatorAdvice.ReplaceAllString(f.Explanation, ""))
}

// describePanic sets the message of a panic, and its position in the module.
func (r *testRunner) describePanic(o *Outcome, crash string) {
	o.Message, o.stacks = strings.TrimSuffix(r.output.panicLines[0], " [recovered, repanicked]"), crash
	o.at, o.point, o.goroutine = r.output.panicked.at, r.output.panicked.point, r.output.panicked.goroutine
	for _, g := range parseGoroutines(crash) {
		if at := g.innermostFrameIn(r.suite.Package.Module); at != nil && g.state == "running" {
			o.Place, o.Caller = r.suite.formatPosition(*at), r.suite.callerOf(*at, g.testFrames())
			o.Message = fmt.Sprintf("%s: %s\n%s", o.Place, o.Message, trimPackagePath(at.Function))
			return
		}
	}
}

// locateHang sets the position at which the running test is blocked.
func (r *testRunner) locateHang(o *Outcome, goroutines []dumpedGoroutine) {
	for _, g := range goroutines {
		if at := g.innermostFrameIn(r.suite.Package.Module); at != nil && g.isRunningTest() {
			o.Place, o.Caller = r.suite.formatPosition(*at), r.suite.callerOf(*at, g.testFrames())
			return
		}
	}
}
