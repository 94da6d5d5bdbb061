package flaky

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/try/gotest"
)

// goTest runs go test on a package. Failing tests are not an error.
func (c *command) goTest(ctx context.Context, pkg, pattern string, flags ...string) (*packageLog, error) {
	args := slices.Concat([]string{"test", pkg, "-json", "-vet=off", "-run=" + pattern}, c.testFlags(c.nativeRace), flags, c.packageAndArgs(pkg)[1:])
	cmd := exec.CommandContext(ctx, "go", args...)
	var stderr strings.Builder
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Second
	events, runErr := cmd.Output()
	log, err := readTestLog(bytes.NewReader(events))
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return nil, err
	}
	if p := log.of(pkg); p.buildFailed || p.result("") == "" {
		return nil, errors.New(cmp.Or(log.of("").message(""), strings.TrimSpace(stderr.String()), fmt.Sprint("go test: ", runErr)))
	}
	return log.of(pkg).blameByStacks(), nil
}

// goTestAgain is like goTest, for tests that may have run already.
func (s *packageSearch) goTestAgain(ctx context.Context, tests []string, flags ...string) (*packageLog, error) {
	if !s.guard.allows(tests...) {
		return nil, errNotRepeated
	}
	return s.goTest(ctx, s.pkg.ImportPath, gotest.NarrowPattern(s.run, tests...), flags...)
}

// runNatively runs the wanted tests with go test. It returns the tests that a crash has left without a result, unless
// no test got one.
func (s *packageSearch) runNatively(ctx context.Context, declared, wanted []string) (left []string, err error) {
	flags := slices.DeleteFunc(s.givenFlags("shuffle"), func(flag string) bool { return flag == "-shuffle=on" })
	if s.isSet("count") {
		flags = append(flags, "-count=1")
	}
	if s.actionLog != "" {
		flags = append(flags, "-test.testlogfile="+s.actionLog)
	}
	wanted, pattern := slices.DeleteFunc(slices.Clone(wanted), func(name string) bool { return name == replayTestName }), s.run
	if len(wanted) == 0 {
		return nil, nil
	}
	if len(wanted) < len(declared) || s.only != nil {
		pattern = gotest.NarrowPattern(s.run, wanted...)
	}
	log, err := s.goTest(ctx, s.pkg.ImportPath, pattern, flags...)
	if err != nil {
		return nil, err
	}
	for name, t := range log.tests {
		if s.nativeLog.result(name) == "" {
			s.nativeLog.tests[name] = t
		}
	}
	maps.Copy(s.nativeLog.started, log.started)
	left = slices.DeleteFunc(slices.Clone(wanted), func(name string) bool { return log.result(name) != "" })
	if len(left) == len(wanted) || !log.failed() {
		return nil, nil
	}
	return left, nil
}

// resumeNatively runs the tests that a crash has left without a result. That repeats TestMain, and the tests that had
// already started.
func (s *packageSearch) resumeNatively(ctx context.Context, declared, left []string) (err error) {
	for len(left) > 0 && err == nil {
		left = slices.DeleteFunc(left, func(test string) bool {
			if !s.nativeLog.started[test] && s.guard.allows("") {
				return false
			}
			if s.suite != nil && s.guard.allows("") && !s.repeatAll {
				_, footprint := s.simulateOnce(test)
				s.guard.setRisk(test, riskOf(test, footprint, s.nativeLog))
			}
			return !s.guard.allows(test)
		})
		left, err = s.runNatively(ctx, declared, left)
	}
	return err
}

// repeat runs tests natively, and returns the log of the last run. After an error, that log is empty.
func (s *packageSearch) repeat(ctx context.Context, r gotest.Repetition, tests ...string) (*packageLog, error) {
	if !s.guard.allows(tests...) {
		return newPackageLog(), errNotRepeated
	}
	binary, err := s.binary()
	if err != nil {
		return newPackageLog(), err
	}
	timeout := time.Minute // a rare hang should not take the ten minutes of go test
	for _, test := range tests {
		timeout += 10 * s.nativeLog.elapsed(test)
	}
	if s.nativeLog.result(tests[0]) != actionPass || s.isSet("timeout") {
		timeout = s.timeout
	}
	args := []string{"-test.run=" + gotest.NarrowPattern(s.run, tests...), fmt.Sprint("-test.timeout=", timeout)}
	for _, flag := range s.givenFlags("short", "skip", "parallel") {
		args = append(args, "-test."+flag[1:])
	}
	events, runErr := binary.Repeat(ctx, r, append(args, s.args...)...)
	log, err := readTestLog(bytes.NewReader(events))
	return log.of(s.pkg.ImportPath).blameByStacks(), cmp.Or(runErr, err)
}

// canPassNatively reports whether a test or subtest that has failed can pass natively, together with only the given
// other tests. The test "" is the package as a whole. It returns false if the tests may not run again.
func (s *packageSearch) canPassNatively(ctx context.Context, name string, others ...string) bool {
	tests := append([]string{topLevel(name)}, others...)
	log, known := s.retries.Load(fmt.Sprint(tests)) // the subtests of a test share one attempt
	if !known {
		r := gotest.Repetition{Runs: cmp.Or(s.runs, nativeRuns), For: minNativeTime + 5*s.nativeLog.elapsed(tests[0]), UntilPass: true}
		last, err := s.repeat(ctx, r, tests...)
		if err != nil {
			return false
		}
		log, _ = s.retries.LoadOrStore(fmt.Sprint(tests), last)
	}
	last := log.(*packageLog)
	return last.result(name) == actionPass || last.result(tests[0]) == actionPass
}

// passingNatively returns the names of the wanted tests that passed with go test and have no finding.
func (s *packageSearch) passingNatively(wanted func(*testReport) bool) (names []string) {
	for _, t := range s.result.Tests {
		if t.Native == actionPass && !t.isFailure() && wanted(t) {
			names = append(names, t.Test)
		}
	}
	return names
}

// searchNatively repeats the wanted tests that have no finding, to catch failures that the simulator cannot produce.
func (s *packageSearch) searchNatively(ctx context.Context, r gotest.Repetition, wanted func(*testReport) bool) error {
	left := s.guard.repeatable(s.passingNatively(wanted))
	for end := time.Now().Add(r.For); len(left) > 0 && !s.stopped && r.For > 0; r.For = time.Until(end) {
		log, err := s.repeat(ctx, r, left...)
		if err != nil || !log.failed() {
			return err
		}
		failed, t, involved := log.firstFailure(left), s.testMain, left
		if i := slices.IndexFunc(s.result.Tests, func(t *testReport) bool { return t.Test == failed }); i >= 0 {
			t, involved = s.result.Tests[i], []string{failed}
		}
		if !s.canPassNatively(ctx, failed, involved...) { // it needs another test, or cannot run twice on one computer
			t.Notes = append(t.Notes, "cannot be repeated natively: "+log.message(failed))
		} else if r.Count <= 1 || !s.failsInIteration(ctx, log.iterations, left) {
			s.addNativeFailures(t, statusFlaky, "fails in some runs of go test", log, failed)
		} else if reason := fmt.Sprint("fails with go test -count=", max(log.iterations, 2)); s.hasTarget(log, failed) {
			s.addNativeFailures(t, statusFlaky, reason, log, failed)
		} else {
			t.Notes = append(t.Notes, reason+": "+log.message(failed))
		}
		left = slices.DeleteFunc(slices.Clone(left), func(name string) bool { return slices.Contains(involved, name) })
	}
	return nil
}

// failsInIteration reports whether a loop over the tests fails again in iteration n. A random failure rarely does.
func (s *packageSearch) failsInIteration(ctx context.Context, n int, tests []string) bool {
	log, err := s.repeat(ctx, gotest.Repetition{Runs: 3, Count: max(n, 2), UntilPass: true}, tests...)
	return err != nil || log.failed() && log.iterations == n
}

// failsOnlyInSimulator reports whether a failure occurs in most undisturbed runs without a confirmed delay, but
// not in repeated runs of go test. It then depends on something that is not simulated, such as speed.
func (s *packageSearch) failsOnlyInSimulator(ctx context.Context, t *testReport, f *gotest.Finding) bool {
	if t.Native != actionPass || f.Cause != gotest.CauseSeed || f.Order != nil || 2*f.Failures <= f.Seeds || f.Outcome.EscapesGoTest() {
		return false
	}
	log, err := s.repeat(ctx, gotest.Repetition{Runs: 10, For: s.limit}, t.Test)
	return err == nil && !(log.failed() && mentionsFailure(log.message(t.Test), &f.Outcome)) // a repetition can fail for another reason
}

// failsOnOneProcessor reports whether go test repeats a simulated failure if it has one processor, like the simulator.
func (s *packageSearch) failsOnOneProcessor(ctx context.Context, t *testReport, o *gotest.Outcome) bool {
	if t.oneProcessor == nil {
		log, err := s.goTestAgain(ctx, []string{t.Test}, "-exec=env GOMAXPROCS=1", "-timeout=10s")
		if t.oneProcessor = log; err != nil {
			t.oneProcessor = newPackageLog()
		}
	}
	message := t.oneProcessor.message(t.Test)
	return t.oneProcessor.failed() && !isTimeout(message) && mentionsFailure(message, o)
}

// isRefutedNatively reports whether go test passes tests in an order in which they always fail in the simulator. Tests
// that overlap can pass natively by chance, so that refutes nothing.
func (s *packageSearch) isRefutedNatively(ctx context.Context, f *gotest.Finding) bool {
	if !s.native || f.Cause != gotest.CauseOrder || f.Order.Beside || f.Order.Shuffle < 0 || f.Outcome.Race {
		return false
	}
	if f.Outcome.Effect != "" && !s.repeatAll { // it may occur only in this order
		return false
	}
	log, err := s.goTestAgain(ctx, f.Run.Tests, shuffleFlag(f.Order))
	if err != nil || log.failed() || slices.ContainsFunc(f.Run.Tests, func(test string) bool { return log.tests[test] == nil }) {
		return false
	}
	// The same seed gives another order if a build constraint adds tests to the native binary.
	return slices.IsSortedFunc(f.Run.Tests, func(a, b string) int { return log.tests[a].index - log.tests[b].index })
}
