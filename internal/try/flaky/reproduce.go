package flaky

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

// formatRun returns the value of -again for a run. It is a seed, followed by any of these, separated by commas: a date, a
// start time in RFC 3339 format, TZ=ZONE, tests=NAME+NAME, and delays as POINT:DURATION.
func formatRun(run *gotest.Run) string {
	text := fmt.Sprint(run.Seed)
	if !run.Day.IsZero() {
		text += "," + run.Day.Format(time.DateOnly)
	}
	if !run.Clock.IsZero() {
		text += "," + run.Clock.Format(time.RFC3339Nano)
	}
	if run.Zone != "" {
		text += ",TZ=" + run.Zone
	}
	if run.Tests != nil {
		text += ",tests=" + strings.Join(run.Tests, "+")
	}
	for _, h := range run.Holds {
		text += fmt.Sprintf(",%d:%s", h.Point, h.For.Duration())
	}
	return text
}

// parseRun is the inverse of formatRun.
func parseRun(text string) (*gotest.Run, error) {
	parts := strings.Split(text, ",")
	seed, err := strconv.ParseUint(parts[0], 10, 64)
	run := &gotest.Run{Seed: seed}
	if err != nil || slices.ContainsFunc(parts[1:], func(part string) bool { return !parseRunPart(run, part) }) {
		return nil, errors.New("invalid run identifier; copy it from the -again flag in a failure report, for example 1,60:940µs")
	}
	return run, nil
}

// parseRunPart adds one part of a run identifier to run, and reports whether it is valid.
func parseRunPart(run *gotest.Run, part string) bool {
	if day, err := time.Parse(time.DateOnly, part); err == nil {
		run.Day = day
	} else if start, err := time.Parse(time.RFC3339Nano, part); err == nil {
		run.Clock = start
	} else if zone, ok := strings.CutPrefix(part, "TZ="); ok {
		run.Zone = zone
	} else if tests, ok := strings.CutPrefix(part, "tests="); ok {
		run.Tests = strings.Split(tests, "+")
	} else {
		number, duration, _ := strings.Cut(part, ":")
		point, pointErr := strconv.ParseUint(number, 10, 32)
		delay, delayErr := time.ParseDuration(duration)
		run.Holds = append(run.Holds, gotest.GoroutineDelay{Point: uint32(point), For: netsim.Time(delay)})
		return pointErr == nil && delayErr == nil && point > 0 && delay > 0
	}
	return !strings.HasSuffix(part, "=")
}

// addCommands adds the commands that reproduce a finding to its report.
func (s *packageSearch) addCommands(t *testReport) {
	switch {
	case t.leaks():
		t.Again = s.replayCommand(t, &t.Leak.Run)
	case t.Finding != nil:
		t.Again, t.Natively = s.replayCommand(t, &t.Finding.Run), s.nativeCommand(t)
	case t.failsInSimulator():
		t.Again = s.replayCommand(t, &gotest.Run{Seed: 1})
	}
}

func (s *packageSearch) replayCommand(t *testReport, run *gotest.Run) string {
	args := []string{"-run", gotest.NarrowPattern(s.run, t.Test), "-again", formatRun(run)}
	if s.leaks || t.leaks() {
		args = append(args, "-leaks")
	}
	return s.commandLine(output.Self()+" test", slices.Concat(args, s.givenFlags("native", "repeat-all"), s.serverFlags))
}

// nativeCommand returns a go test command that reproduces the finding of a test, or "" if there is none.
func (s *packageSearch) nativeCommand(t *testReport) string {
	f := t.Finding
	args := []string{"-run", gotest.NarrowPattern(s.run, withoutDuplicates(append(slices.Clone(f.Run.Tests), t.Test))...)}
	if f.Order != nil {
		args = append(args, shuffleFlag(f.Order))
	}
	switch {
	case !f.Run.Clock.IsZero(), f.Outcome.Over: // go test can neither set the clock nor wait for leftover goroutines
		return ""
	case f.Run.Zone != "":
		return s.commandLine("TZ="+words.QuoteForShell(f.Run.Zone)+" go test", append(args, "-count=1"))
	case len(f.Run.Holds) > 0:
		overlay, err := os.UserCacheDir()
		if err == nil {
			overlay, err = s.suite.NativeOverlay(t.Test, s.run, f, filepath.Join(overlay, "try-delays"))
		}
		if err != nil {
			t.Notes = append(t.Notes, "cannot write the overlay for go test: "+err.Error())
		}
		if err != nil || overlay == "" {
			return ""
		}
		args = append(args, "-count=1", "-overlay", overlay)
	case f.Cause != gotest.CauseOrder:
		args = append(args, "-count=1000", "-failfast")
		if risk := s.guard.knownRisk(append([]string{"", t.Test}, f.Run.Tests...)); risk != "" {
			t.Notes = append(t.Notes, "go test -count=1000 would repeat any side effects of this test: "+risk)
		}
	}
	return s.commandLine("go test", args)
}

func shuffleFlag(order *gotest.OrderDependency) string {
	switch order.Shuffle {
	case 0:
		return "-shuffle=off"
	case -1:
		return "-shuffle=on"
	}
	return fmt.Sprint("-shuffle=", order.Shuffle)
}

// commandLine returns a shell command with the given arguments, the user's test flags and the package.
func (s *packageSearch) commandLine(line string, args []string) string {
	return output.ShellCommand(line, slices.Concat(args, s.testFlags(s.race), s.packageAndArgs(s.pkg.ImportPath)))
}
