package flaky

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

// supportsNativeRace reports whether go test -race works here. It needs cgo, except on macOS.
func supportsNativeRace(ctx context.Context) bool {
	cgo, _ := commandOutput(ctx, "", "go", "env", "CGO_ENABLED") // go list reports a broken installation
	return strings.TrimSpace(cgo) == "1" || runtime.GOOS == "darwin"
}

// goTest runs go test on a package. Failing tests are not an error.
func (c *command) goTest(ctx context.Context, pkg, pattern string, flags ...string) (*packageLog, error) {
	args := slices.Concat([]string{"test", "-json", "-vet=off", "-run=" + pattern}, c.testFlags(c.nativeRace), flags, c.packageAndArgs(pkg))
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
	return log.of(pkg), nil
}

// runNatively runs the named tests with go test. If the test binary crashes, it continues with the remaining tests.
func (s *packageSearch) runNatively(ctx context.Context, names []string) error {
	var flags []string
	if s.given["count"] {
		flags = append(flags, "-count=1")
	}
	if s.shuffle != "on" {
		flags = append(flags, "-shuffle="+s.shuffle)
	}
	left, pattern := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == replayTestName }), s.run
	for len(left) > 0 {
		if len(left) < len(names) || s.only != nil {
			pattern = gotest.NarrowPattern(s.run, left...)
		}
		log, err := s.goTest(ctx, s.pkg.ImportPath, pattern, flags...)
		if err != nil {
			return err
		}
		for name, t := range log.tests {
			if s.nativeLog.result(name) == "" {
				s.nativeLog.tests[name] = t
			}
		}
		before := len(left)
		if left = slices.DeleteFunc(left, func(name string) bool { return log.result(name) != "" }); len(left) == before || !log.failed() {
			break
		}
	}
	return nil
}

// nativeRetries is how often a test that failed with go test runs again, to distinguish flaky from broken.
const nativeRetries = 2

// passesNativelyAlone reports whether go test passes a test that has failed, when the test runs on its own.
func (s *packageSearch) passesNativelyAlone(ctx context.Context, test string) bool {
	for range nativeRetries {
		log, err := s.goTest(ctx, s.pkg.ImportPath, gotest.NarrowPattern(s.run, test), "-count=1")
		if err != nil || strings.HasPrefix(log.message(test), "panic: test timed out") {
			return false
		}
		if log.result(test) == actionPass {
			return true
		}
	}
	return false
}

// failsOnlyInSimulator reports whether a test fails in most undisturbed runs without a confirmed delay, but
// passes repeatedly with go test. It then depends on something that is not simulated, such as speed.
func (s *packageSearch) failsOnlyInSimulator(ctx context.Context, t *testReport) bool {
	f := t.Finding
	if f == nil || t.Native != actionPass || f.Cause != gotest.CauseSeed || f.Order != nil || 2*f.Failures <= f.Seeds || escapesGoTest(&f.Outcome) {
		return false
	}
	log, err := s.goTest(ctx, s.pkg.ImportPath, gotest.NarrowPattern(s.run, t.Test), "-count=10")
	return err == nil && !log.failed()
}

// isRefutedNatively reports whether go test passes tests in an order in which they always fail in the simulator. Tests
// that overlap can pass natively by chance, so that refutes nothing.
func (s *packageSearch) isRefutedNatively(ctx context.Context, f *gotest.Finding) bool {
	if !s.native || f.Cause != gotest.CauseOrder || f.Order.Beside || f.Order.Shuffle < 0 || f.Outcome.Race {
		return false
	}
	log, err := s.goTest(ctx, s.pkg.ImportPath, gotest.NarrowPattern(s.run, f.Run.Tests...), shuffleFlag(f.Order))
	return err == nil && !log.failed()
}
