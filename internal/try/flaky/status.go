package flaky

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
)

// mentionsFailure reports whether the output of a native failure contains the position of a simulated one.
func mentionsFailure(message string, o *gotest.Outcome) bool {
	at, _, _ := strings.Cut(o.Position(), " ")
	return at == "" || regexp.MustCompile(regexp.QuoteMeta(strings.ToValidUTF8(path.Base(at), "\uFFFD"))+`(\D|$)`).MatchString(message)
}

// isConfirmed reports whether the first run of go test has shown a simulated failure too.
func (s *packageSearch) isConfirmed(t *testReport, o *gotest.Outcome) bool {
	result := s.nativeLog.result(o.Test)
	return t.Native == actionFail && (result == actionFail || result == "" || o.Test == "") &&
		(o.Verdict == gotest.Hangs || mentionsFailure(t.NativeMessage, o))
}

// setStatus decides the status and the failures of a test whose search is over.
func (s *packageSearch) setStatus(ctx context.Context, t *testReport) {
	constant, findings := t.Constant, []*gotest.Finding(nil)
	for _, f := range t.Findings {
		if !s.isLogged(&f.Outcome) && s.failsOnlyInSimulator(ctx, t, f) {
			constant, t.First = append(slices.Clip(constant), f), f.Outcome
		} else {
			findings = append(findings, f)
		}
	}
	t.Status, t.Finding = statusNotTested, nil
	var untested []*gotest.Finding
	for _, f := range constant {
		if result, reason, isDefect := s.judgeConstant(ctx, t, &f.Outcome); isDefect {
			t.add(s.simulatedFailure(t, f, result)).Reason = reason
		} else {
			untested = append(untested, f)
		}
	}
	for _, f := range findings { // a test that the simulator cannot run properly can fail in any way
		if !slices.ContainsFunc(untested, func(u *gotest.Finding) bool { return u.Name() == f.Name() }) || f.Outcome.Race {
			t.add(s.simulatedFailure(t, f, statusFlaky)).Finding = f
		}
	}
	switch {
	case untested != nil:
		s.setUntested(t, untested)
	case t.isFailure():
	case t.Verdict == gotest.Passes:
		s.setPassed(t)
	case t.Verdict == gotest.Skipped:
		t.Reason = strings.TrimSuffix("skipped: "+t.Reason, ": ")
	case t.Verdict == gotest.Untried && s.stopped:
		t.Reason = "stopped by -failfast"
	}
	if t.Native == actionFail {
		s.applyNativeFailures(ctx, t)
	}
}

// add adds a failure to a test, and returns it.
func (t *testReport) add(f *failure) *failure {
	if t.Failures = append(t.Failures, f); t.Status != statusFail {
		t.Status = f.Status
	}
	return f
}

// identify is like sourceTree.identify. It masks secrets first, because their separate words would not be recognized.
func (s *packageSearch) identify(found *symptom) string {
	s.Secrets.AddOutput(found.text)
	masked := *found
	masked.text = s.sanitized(found.text)
	return s.sources.identify(&masked)
}

func (s *packageSearch) simulatedFailure(t *testReport, f *gotest.Finding, result status) *failure {
	name := f.Name()
	if !isPartOf(name, t.Test) { // it occurred after the test, or while another one was running
		name = t.Test
	}
	return &failure{
		Test: name, Assertion: s.identify(s.sources.symptomOf(&f.Outcome)), Status: result, Message: f.Outcome.Message,
		simulated: f, sequential: !t.Concurrent && f.Order == nil,
	}
}

// judgeConstant decides whether a failure of every simulated run is a defect of the test, rather than of the simulator.
func (s *packageSearch) judgeConstant(ctx context.Context, t *testReport, o *gotest.Outcome) (_ status, reason string, isDefect bool) {
	switch confirmed := s.isConfirmed(t, o); {
	case o.Verdict == gotest.Unable:
		return "", "", false
	case t.Needs:
		return statusFlaky, "fails alone, and passes after the tests that precede it", true
	case o.EscapesGoTest():
	case confirmed && !isTimeout(t.NativeMessage) && s.canPassNatively(ctx, cmp.Or(o.Test, t.Test)):
		return statusFlaky, "fails in some runs of go test, and in every simulated run", true
	case confirmed, !s.native && o.Unsupported == "" && t.First.Unsupported == "":
	case t.Native == actionPass && s.failsOnOneProcessor(ctx, t, o) && s.canPassNatively(ctx, t.Test):
		return statusFlaky, "fails if its goroutines share one processor (GOMAXPROCS=1)", true
	case t.Native == actionPass && o.Unsupported == "" && s.isLogged(o):
		return statusFlaky, "fails in the log and in every simulated run, but passes with go test", true
	default:
		return "", "", false
	}
	return statusFail, "", true
}

// setUntested handles the failures of a test that only the simulator shows. Its other subtests still count.
func (s *packageSearch) setUntested(t *testReport, untested []*gotest.Finding) {
	o, reason := &untested[0].Outcome, "passes with go test, but not in the simulator: "
	switch {
	case o.Verdict == gotest.Unable:
		reason = ""
	case s.nativeLog.result(cmp.Or(o.Test, t.Test)) == actionFail:
		reason = "fails in a different way than with go test: "
	case o.Unsupported != "":
		reason = "the simulator does not support " + o.Unsupported + ": "
	case t.Native == "":
		reason = "fails in the simulator, and go test did not run it: "
	}
	reason += strings.Join(append([]string{o.Message}, o.Waiting...), "\n")
	var names []string
	for _, f := range untested {
		names = append(names, cmp.Or(f.Name(), t.Test))
	}
	if !t.isFailure() && (!t.RestPasses || t.Native == "" || slices.Contains(names, t.Test)) {
		t.Verdict, t.Reason = gotest.Unable, reason
		return
	}
	if t.Notes = append(t.Notes, "not tested: "+formatTestNames(withoutDuplicates(names))+"; "+reason); !t.isFailure() {
		t.Status, t.Verdict = statusOK, gotest.Passes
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

// addNative adds a failure that the simulator did not reproduce.
func (s *packageSearch) addNative(t *testReport, result status, reason string, native *loggedFailure) {
	switch {
	case t == s.testMain:
	case t.Status == statusOK:
		t.Notes = append(t.Notes, "no cause found in "+words.Counted(t.Runs, "simulated run"))
	case t.Status == statusNotTested:
		t.Notes = append(t.Notes, "not tested in the simulator: "+t.Reason)
	}
	name := native.test
	if !isPartOf(name, t.Test) {
		name = t.Test
	}
	t.add(&failure{Test: name, Assertion: s.identify(native.main), Status: result, Reason: reason, Message: native.message, native: native})
}

// addNativeFailures adds the failures of one test in a log. The test "" is the package as a whole.
func (s *packageSearch) addNativeFailures(t *testReport, result status, reason string, log *packageLog, test string) {
	for _, native := range s.sources.failuresIn(log, test) {
		s.addNative(t, result, reason, native)
	}
}

// applyNativeFailures compares the failures of the first run of go test with the simulated ones.
func (s *packageSearch) applyNativeFailures(ctx context.Context, t *testReport) {
	for _, native := range s.sources.failuresIn(s.nativeLog, t.Test) {
		switch i := slices.IndexFunc(t.Failures, func(f *failure) bool { return f.accountsFor(native) }); {
		case i >= 0:
			s.checkIfBroken(ctx, t, t.Failures[i], native)
		case !s.canPassNatively(ctx, native.test):
			s.addNative(t, statusFail, "fails with go test", native)
		case isTimeout(native.message) && !s.testMain.isFailure(): // the limit applies to all tests together
			s.addNative(s.testMain, statusFail, "go test timed out, but the test that was running passes alone", native)
		case !isTimeout(native.message):
			s.addNative(t, statusFlaky, "failed with go test, and passed when it ran again alone", native)
		}
	}
}

// accountsFor reports whether a simulated failure is the one that go test has shown.
func (f *failure) accountsFor(native *loggedFailure) bool {
	switch o := f.outcome(); {
	case f.simulated == nil:
		return false
	case native.main.kind == race || o.Race:
		return o.Race && native.main.kind == race
	case native.main.kind == hang:
		return o.Verdict == gotest.Hangs
	default:
		return mentionsFailure(native.output, o) && (native.main.kind != assertion || matchesName(f.Test, native.test))
	}
}

// checkIfBroken changes the status of a flaky failure that go test shows in every run.
func (s *packageSearch) checkIfBroken(ctx context.Context, t *testReport, f *failure, native *loggedFailure) {
	found := f.Finding
	if found == nil || f.Status == statusFail || found.Outcome.Race {
		return
	}
	inSourceOrder := found.Cause == gotest.CauseOrder && !found.Order.Beside && found.Order.Shuffle == 0
	if inSourceOrder || s.guard.allows(t.Test) && !s.canPassNatively(ctx, native.test) && ctx.Err() == nil {
		t.Status, f.Status, f.Notes = statusFail, statusFail, append(f.Notes, "fails in every run of go test: "+native.message)
	}
}

// checkFailureOutsideTests sets the status of s.testMain if go test failed and no new finding accounts for that.
func (s *packageSearch) checkFailureOutsideTests(ctx context.Context) {
	log := s.nativeLog
	accountsForIt := func(t *testReport) bool {
		return slices.ContainsFunc(t.Failures, func(f *failure) bool {
			return f.failsJob() && f.occurredHere() && (t == s.testMain || t.Native == actionFail || f.outcome().Over || f.outcome().Race)
		})
	}
	if accountsForIt(s.testMain) || slices.ContainsFunc(s.result.Tests, accountsForIt) {
		return
	}
	others := s.guard.repeatable(s.passingNatively(func(*testReport) bool { return true }))
	if len(log.failedTests()) > 0 && len(others) > 0 {
		var err error // an accepted failure must not hide another one
		if log, err = s.repeat(ctx, gotest.Repetition{}, others...); err != nil && ctx.Err() == nil {
			s.testMain.add(&failure{Test: s.testMain.Test, Status: statusFail, Reason: "go test fails, and the passing tests could not be run alone", Message: err.Error()})
		}
	}
	if log.failed() && len(log.failedTests()) == 0 {
		s.addNativeFailures(s.testMain, statusFail, "go test fails outside of any test", log, "")
	}
}
