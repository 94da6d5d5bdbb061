package flaky

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim"
)

// formatRun returns the value of -again for a run. It is a seed, followed by any of these, separated by commas: a date, a
// start time in RFC 3339 format, TZ=ZONE, tests=NAME+NAME, only=SUBTEST and skip=SUBTEST with escapes as in URLs,
// pace=DURATION, the word libraries, and delays as POINT:DURATION.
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
	for _, subtest := range run.Subtests {
		text += ",only=" + escapeName(subtest)
	}
	for _, subtest := range run.Skip {
		text += ",skip=" + escapeName(subtest)
	}
	if run.Pace > 0 {
		text += ",pace=" + run.Pace.Duration().String()
	}
	if run.Libraries {
		text += ",libraries"
	}
	for _, h := range run.Holds {
		text += fmt.Sprintf(",%d:%s", h.Point, h.For.Duration())
	}
	return text
}

// escapeName escapes the characters in the name of a subtest that have a meaning in run identifiers and in files.
var escapeName = strings.NewReplacer("%", "%25", ",", "%2C", "#", "%23", `"`, "%22", "`", "%60").Replace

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
	} else if key, value, _ := strings.Cut(part, "="); key == "only" || key == "skip" {
		list := map[string]*[]string{"only": &run.Subtests, "skip": &run.Skip}[key]
		name, err := url.PathUnescape(value)
		*list = append(*list, name)
		return err == nil && name != ""
	} else if part == "libraries" {
		run.Libraries = true
	} else if key == "pace" {
		pace, err := time.ParseDuration(value)
		run.Pace = netsim.Time(pace)
		return err == nil && pace > 0
	} else {
		number, duration, _ := strings.Cut(part, ":")
		point, pointErr := strconv.ParseUint(number, 10, 32)
		delay, delayErr := time.ParseDuration(duration)
		run.Holds = append(run.Holds, gotest.GoroutineDelay{Point: uint32(point), For: netsim.Time(delay)})
		return pointErr == nil && delayErr == nil && point > 0 && delay > 0
	}
	return !strings.HasSuffix(part, "=")
}

// replayCommand returns the command that replays a simulated failure or leak of a test.
func (s *packageSearch) replayCommand(test string, f *failure) string {
	args := []string{"-run", gotest.NarrowPattern(s.run, test), "-again", formatRun(&f.simulated.Run)}
	if s.leaks || f.Status == statusOK {
		args = append(args, "-leaks")
	}
	return s.commandLine(output.Self()+" test", slices.Concat(args, s.givenFlags("native", "repeat-all"), s.serverFlags), s.testFlags(s.race))
}

// nativeCommand returns a go test command that reproduces a finding of a test, or "" if there is none.
func (s *packageSearch) nativeCommand(test string, failed *failure) string {
	f := failed.Finding
	pattern, skip := f.Run.Patterns(gotest.NarrowPattern(s.run, withoutDuplicates(append(slices.Clone(f.Run.Tests), test))...), s.skip)
	args, flags := []string{"-run", pattern}, s.testFlags(s.race)
	if f.Run.Skip != nil {
		flags = append(flags, "-skip="+skip)
	}
	if f.Order != nil {
		args = append(args, shuffleFlag(f.Order))
	}
	switch {
	case !f.Run.Clock.IsZero(), f.Outcome.Over: // go test can neither set the clock nor wait for leftover goroutines
		return ""
	case f.Run.Zone != "":
		return s.commandLine("TZ="+words.QuoteForShell(f.Run.Zone)+" go test", append(args, "-count=1"), flags)
	case len(f.Run.Holds) > 0:
		overlay, err := os.UserCacheDir()
		if err == nil {
			overlay, err = s.suite.NativeOverlay(test, s.run, f, filepath.Join(overlay, "try-delays"))
		}
		if err != nil {
			failed.Notes = append(failed.Notes, "cannot write the overlay for go test: "+err.Error())
		}
		if err != nil || overlay == "" {
			return ""
		}
		s.overlays = append(s.overlays, filepath.Dir(overlay))
		args = append(args, "-count=1", "-overlay", overlay)
	case f.Cause != gotest.CauseOrder:
		args = append(args, "-count=1000", "-failfast")
		if risk := s.guard.knownRisk(append([]string{"", test}, f.Run.Tests...)); risk != "" {
			failed.Notes = append(failed.Notes, "go test -count=1000 would repeat any side effects of this test: "+risk)
		}
	}
	return s.commandLine("go test", args, flags)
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

// commandLine returns a shell command with the given arguments, test flags and the package.
func (s *packageSearch) commandLine(line string, args, flags []string) string {
	return output.ShellCommand(line, slices.Concat(args, flags, s.packageAndArgs(s.pkg.ImportPath)))
}
