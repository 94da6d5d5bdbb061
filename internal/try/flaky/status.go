package flaky

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

// status is the result of a test, from the simulator and go test combined.
type status string

const (
	statusOK        status = "ok"
	statusFail      status = "FAIL"  // it fails in every run
	statusFlaky     status = "FLAKY" // it has both passed and failed
	statusNotTested status = "not tested"
)

// testReport is the result of a test. If it has failed only outside the simulator, Reason describes how.
type testReport struct {
	gotest.Result
	Status        status   `json:"status"`
	Native        string   `json:"native,omitempty"`         // the result of go test: pass, fail or skip
	NativeMessage string   `json:"native_message,omitempty"` // the output of a failure with go test
	Notes         []string `json:"notes,omitempty"`
	SameAs        string   `json:"same_as,omitempty"` // an earlier test with the same cause
	Accepted      bool     `json:"accepted,omitempty"`
	Again         string   `json:"again,omitempty"`    // the command that replays the failure
	Natively      string   `json:"natively,omitempty"` // a go test command that reproduces it

	broken bool // it never passes with go test, regardless of its simulated failure
}

func (t *testReport) wasTested() bool { return t.Status != statusNotTested }
func (t *testReport) isFailure() bool { return t.Status == statusFail || t.Status == statusFlaky }
func (t *testReport) failsJob() bool  { return t.isFailure() && !t.Accepted }
func (t *testReport) leaks() bool     { return t.Status == statusOK && t.Leak != nil }

// isUndecided reports whether a test ran out of time, or failed in the simulator and has no native result.
func (t *testReport) isUndecided() bool {
	return t.Verdict == gotest.Untried || !t.wasTested() && t.Native == "" && (t.First.Verdict == gotest.Fails || t.First.Verdict == gotest.Hangs)
}

func (t *testReport) failsInSimulator() bool {
	return t.Reason == "" && (t.Verdict == gotest.Fails || t.Verdict == gotest.Hangs)
}

// outcome returns the simulated run that the report shows.
func (t *testReport) outcome() *gotest.Outcome {
	switch {
	case t.Finding != nil:
		return &t.Finding.Outcome
	case t.leaks():
		return &t.Leak.Outcome
	}
	return &t.First
}

// lateLogPanic matches the panic of package testing when a goroutine uses a finished test.
var lateLogPanic = regexp.MustCompile(`panic: Log in goroutine after \S+ has completed`)

// escapesGoTest reports whether a failure is one that go test usually misses, because it does not wait for leftover
// goroutines or sees another schedule. A passing native run does not contradict such a failure.
func escapesGoTest(o *gotest.Outcome) bool {
	return o.Race || o.Over && (o.Verdict == gotest.Hangs || lateLogPanic.MatchString(o.Message))
}

// isFinding reports whether a simulated failure is known to be a defect of the test, rather than of the simulator.
func (t *testReport) isFinding() bool {
	confirmed := t.Native == actionFail && (t.First.Verdict == gotest.Hangs || mentionsFailure(t.NativeMessage, &t.First))
	return t.failsInSimulator() && (t.Finding != nil || escapesGoTest(&t.First) || confirmed)
}

// mentionsFailure reports whether the output of a native failure contains the position of a simulated one.
func mentionsFailure(message string, o *gotest.Outcome) bool {
	at, _, _ := strings.Cut(o.Position(), " ")
	return at == "" || strings.Contains(message, path.Base(at))
}

// setStatus decides the status of a test whose search is over.
func (s *packageSearch) setStatus(ctx context.Context, t *testReport) {
	if s.failsOnlyInSimulator(ctx, t) {
		t.First, t.Finding = t.Finding.Outcome, nil
	}
	switch t.Status = statusNotTested; {
	case t.Finding != nil, t.Needs:
		t.Status = statusFlaky
	case t.isFinding() && !escapesGoTest(&t.First) && !isTimeout(t.NativeMessage) && s.passesNativelyAlone(ctx, t):
		t.Status, t.Reason = statusFlaky, "fails in some runs of go test, and in every simulated run"
	case t.isFinding(), t.failsInSimulator() && !s.native && t.First.Unsupported == "":
		t.Status = statusFail
	case t.failsInSimulator() && t.Native == actionPass && s.failsOnOneProcessor(ctx, t) && s.passesNativelyAlone(ctx, t):
		t.Status, t.Reason, t.NativeMessage = statusFlaky, "fails if its goroutines share one processor (GOMAXPROCS=1)", t.First.Message
	case t.failsInSimulator():
		t.Verdict = gotest.Unable
		if t.Reason = "passes with go test, but not in the simulator: "; t.Native == actionFail {
			t.Reason = "fails in a different way than with go test: "
		} else if t.First.Unsupported != "" {
			t.Reason = "the simulator does not support " + t.First.Unsupported + ": "
		} else if t.Native == "" {
			t.Reason = "fails in the simulator, and go test did not run it: "
		}
		t.Reason += strings.Join(append([]string{t.First.Message}, t.First.Waiting...), "\n")
	case t.Verdict == gotest.Passes:
		t.Status = statusOK
		s.noteGaps(t)
	case t.Verdict == gotest.Skipped:
		t.Reason = strings.TrimSuffix("skipped: "+t.Reason, ": ")
	case t.Verdict == gotest.Untried && s.stopped:
		t.Reason = "stopped by -failfast"
	}
	if t.Native == actionFail && t.findingKind() != "broken" && (t.Reason == "" || !t.isFailure()) {
		s.applyNativeFailure(ctx, t)
	}
	if s.redJob != nil {
		applyLoggedFailure(t, s.redJob.of(s.pkg.ImportPath))
	}
}

// setUnexplained reports a failure that the simulator did not reproduce.
func (t *testReport) setUnexplained(result status, reason, message string) {
	if t.wasTested() {
		t.Notes = append(t.Notes, "no cause found in "+words.Counted(t.Runs, "simulated run"))
	} else {
		t.Notes = append(t.Notes, "not tested in the simulator: "+t.Reason)
	}
	t.Status, t.Verdict, t.Reason, t.NativeMessage = result, gotest.Fails, reason, message
}

// applyNativeFailure sets the status of a test that has failed with go test, but not in every simulated run.
func (s *packageSearch) applyNativeFailure(ctx context.Context, t *testReport) {
	switch message := t.NativeMessage; {
	case t.isFailure() && isRace(message):
		if !t.outcome().Race {
			t.Notes = append(t.Notes, "go test also reports a data race: "+message)
		}
	case t.isFailure():
		if t.broken = !s.passesNativelyAlone(ctx, t) && ctx.Err() == nil; t.broken {
			t.Status, t.Notes = statusFail, append(t.Notes, "fails in every run of go test: "+message)
		}
	case !s.passesNativelyAlone(ctx, t):
		t.setUnexplained(statusFail, "fails with go test", message)
	case isTimeout(message): // the limit applies to all tests together
		s.timeoutMessage = message
	case !s.isCausedByOtherTest(message):
		t.setUnexplained(statusFlaky, "failed with go test, and passed when it ran again alone", message)
	}
}

// isCausedByOtherTest reports whether a native failure is a race or a crash in a test that has its own finding. Go
// reports those under whichever test is running.
func (s *packageSearch) isCausedByOtherTest(message string) bool {
	return (isCrash(message) || isRace(message)) &&
		slices.ContainsFunc(s.result.Tests, func(other *testReport) bool {
			return other.isFinding() && (strings.Contains(message, "."+other.Test+".") || strings.Contains(message, "."+other.Test+"("))
		})
}

// applyLoggedFailure compares the result of a test with its failure in the log of -from.
func applyLoggedFailure(t *testReport, log *packageLog) {
	message := log.message(t.Test)
	switch o := t.outcome(); {
	case log.result(t.Test) != actionFail:
	case t.failsInSimulator():
		if !mentionsFailure(message, o) {
			t.Notes = append(t.Notes, "the failure in the log may be a different one: "+message)
		}
	case t.Status == statusOK, t.Native == actionPass:
		t.setUnexplained(statusFlaky, "failed in the log, but passes here", message)
	}
}

// noteGaps notes what the search of a passing test did not cover.
func (s *packageSearch) noteGaps(t *testReport) {
	if t.DelayLimit > 0 {
		t.Notes = append(t.Notes, "a fast ticker limited the delays to "+formatDelay(t.DelayLimit))
	}
	for _, sub := range t.First.Tests {
		if sub.Result == "SKIP" && s.nativeLog.result(sub.Name) == actionPass {
			t.Notes = append(t.Notes, sub.Name+" is not tested: it skips itself in the simulator")
		}
	}
}

// reportFailureOutsideTests adds a failure named TestMain if go test failed and no test accounts for that.
func (s *packageSearch) reportFailureOutsideTests() {
	accountsForIt := func(t *testReport) bool {
		return t.isFailure() && (t.Native == actionFail || !t.Accepted && (t.outcome().Over || t.outcome().Race))
	}
	t := &testReport{Result: gotest.Result{Test: "TestMain", Verdict: gotest.Fails}}
	switch {
	case s.timeoutMessage != "":
		t.Status, t.Reason, t.NativeMessage = statusFail, "go test timed out, but the test that was running passes alone", s.timeoutMessage
	case slices.ContainsFunc(s.result.Tests, accountsForIt):
		return
	case s.nativeLog.failed():
		t.Status, t.Reason, t.NativeMessage = statusFail, "go test fails outside of any test", s.nativeLog.message("")
	case s.redJob != nil && s.suite != nil && s.only == nil && !s.redJob.of(s.pkg.ImportPath).buildFailed:
		t.Status, t.Reason = statusFlaky, "the package failed outside of any test in the log, but not here"
		t.NativeMessage = s.redJob.of(s.pkg.ImportPath).message("")
	default:
		return
	}
	s.result.Tests = append(s.result.Tests, t)
	s.publish(t)
}

// causeID identifies the cause of a finding, so that tests which share it are explained once. It may be empty.
func (t *testReport) causeID() string {
	switch o, f := t.outcome(), t.Finding; {
	case !t.failsInSimulator() && !t.leaks():
	case o.Race, len(o.Blocked) > 0:
		return fmt.Sprint(o.Verdict, " ", o.Position())
	case f != nil && f.Cause == gotest.CauseDelay && len(f.Late) == 1:
		return "delay " + f.Late[0].Place + " " + f.Late[0].Caller
	case f != nil && f.Cause == gotest.CauseOrder:
		return fmt.Sprint("after ", f.Order.After)
	}
	return ""
}
