package flaky

import (
	"context"
	"fmt"
	"maps"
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
	NotRepeated   string   `json:"not_repeated,omitempty"`   // why it ran natively only once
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

// isFinding reports whether a simulated failure is known to be a defect of the test, rather than of the simulator.
func (t *testReport) isFinding() bool {
	confirmed := t.Native == actionFail && (t.First.Verdict == gotest.Hangs || mentionsFailure(t.NativeMessage, &t.First))
	return t.failsInSimulator() && (t.Finding != nil || t.First.EscapesGoTest() || confirmed)
}

// mentionsFailure reports whether the output of a native failure contains the position of a simulated one.
func mentionsFailure(message string, o *gotest.Outcome) bool {
	at, _, _ := strings.Cut(o.Position(), " ")
	return at == "" || regexp.MustCompile(regexp.QuoteMeta(strings.ToValidUTF8(path.Base(at), "\uFFFD"))+`(\D|$)`).MatchString(message)
}

// setStatus decides the status of a test whose search is over.
func (s *packageSearch) setStatus(ctx context.Context, t *testReport) {
	if s.failsOnlyInSimulator(ctx, t) {
		t.First, t.Finding = t.Finding.Outcome, nil
	}
	switch t.Status = statusNotTested; {
	case t.Finding != nil, t.Needs:
		t.Status = statusFlaky
	case t.isFinding() && !t.First.EscapesGoTest() && !isTimeout(t.NativeMessage) && s.canPassNatively(ctx, t.Test):
		t.Status, t.Reason = statusFlaky, "fails in some runs of go test, and in every simulated run"
	case t.isFinding(), t.failsInSimulator() && !s.native && t.First.Unsupported == "":
		t.Status = statusFail
	case t.failsInSimulator() && t.Native == actionPass && s.failsOnOneProcessor(ctx, t) && s.canPassNatively(ctx, t.Test):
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
		s.setPassed(t)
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

// setFailure reports a failure that the simulator did not reproduce.
func (t *testReport) setFailure(result status, reason, message string) {
	switch t.Status {
	case statusOK:
		t.Notes = append(t.Notes, "no cause found in "+words.Counted(t.Runs, "simulated run"))
	case statusNotTested:
		t.Notes = append(t.Notes, "not tested in the simulator: "+t.Reason)
	default:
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
		f := t.Finding
		inSourceOrder := f != nil && f.Cause == gotest.CauseOrder && !f.Order.Beside && f.Order.Shuffle == 0
		if !inSourceOrder && !s.guard.allows(t.Test) {
			if t.broken = !mentionsFailure(message, t.outcome()); t.broken {
				t.Status, t.Notes = statusFail, append(t.Notes, "fails in another way with go test: "+message)
			}
		} else if t.broken = inSourceOrder || !s.canPassNatively(ctx, t.Test) && ctx.Err() == nil; t.broken {
			t.Status, t.Notes = statusFail, append(t.Notes, "fails in every run of go test: "+message)
		}
	case !s.canPassNatively(ctx, t.Test):
		t.setFailure(statusFail, "fails with go test", message)
	case isTimeout(message): // the limit applies to all tests together
		s.testMain.setFailure(statusFail, "go test timed out, but the test that was running passes alone", message)
	default:
		t.setFailure(statusFlaky, "failed with go test, and passed when it ran again alone", message)
	}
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
		t.setFailure(statusFlaky, "failed in the log, but passes here", message)
	}
}

// setPassed sets the status of a test that has passed in the simulator, and notes the gaps in its search.
func (s *packageSearch) setPassed(t *testReport) {
	simulated := slices.DeleteFunc(slices.Clone(t.First.Tests), func(sub gotest.TestResult) bool { return sub.Result != "PASS" })
	native := slices.DeleteFunc(slices.Collect(maps.Keys(s.nativeLog.tests)), func(name string) bool {
		return topLevel(name) != t.Test || s.nativeLog.result(name) != actionPass
	})
	if len(native) > len(simulated) { // both include the test itself; the names of subtests can be random
		gap := fmt.Sprintf("go test passes %s, but the simulator only %d", words.Counted(len(native)-1, "subtest"), len(simulated)-1)
		if len(simulated) == 1 {
			t.Verdict, t.Reason = gotest.Unable, gap
			return
		}
		t.Notes = append(t.Notes, gap)
	}
	if t.Status = statusOK; t.DelayLimit > 0 {
		t.Notes = append(t.Notes, "a fast ticker limited the delays to "+formatDelay(t.DelayLimit))
	}
}

// checkFailureOutsideTests sets the status of s.testMain if go test failed and no new finding accounts for that.
func (s *packageSearch) checkFailureOutsideTests(ctx context.Context) {
	log := s.nativeLog
	accountsForIt := func(t *testReport) bool {
		return t.failsJob() && (t.Native == actionFail || t.outcome().Over || t.outcome().Race)
	}
	if s.testMain.isFailure() || slices.ContainsFunc(s.result.Tests, accountsForIt) {
		return
	}
	others := s.guard.repeatable(s.passingNatively(func(*testReport) bool { return true }))
	if len(log.failedTests()) > 0 && len(others) > 0 {
		var err error // an accepted failure must not hide another one
		if log, err = s.repeat(ctx, gotest.Repetition{}, others...); err != nil && ctx.Err() == nil {
			s.testMain.setFailure(statusFail, "go test fails, and the passing tests could not be run alone", err.Error())
		}
	}
	if log.failed() && len(log.failedTests()) == 0 {
		s.testMain.setFailure(statusFail, "go test fails outside of any test", log.message(""))
	} else if s.redJob != nil && s.suite != nil && s.only == nil && !s.nativeLog.failed() && !s.redJob.of(s.pkg.ImportPath).buildFailed {
		s.testMain.setFailure(statusFlaky, "the package failed outside of any test in the log, but not here", s.redJob.of(s.pkg.ImportPath).message(""))
	}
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
