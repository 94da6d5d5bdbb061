package try

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

// replayRunFlag is the value of the flag -again, which identifies the test run to replay. It has the form "SEED",
// "SEED,POINT:DELAY" or "SEED,2026-12-31T23:59:59Z".
type replayRunFlag struct{ run *gotest.Run }

// String implements flag.Value.
func (a *replayRunFlag) String() string {
	if a.run == nil {
		return ""
	}
	text := fmt.Sprint(a.run.Seed)
	if !a.run.Clock.IsZero() {
		text += "," + a.run.Clock.Format(time.RFC3339Nano)
	}
	for _, h := range a.run.Holds {
		text += fmt.Sprintf(",%d:%s", h.Point, h.For.Duration())
	}
	return text
}

// Set implements flag.Value.
func (a *replayRunFlag) Set(text string) error {
	wrong := errors.New("invalid run identifier; copy it from the -again flag in a failure report, for example 1,60:940µs")
	parts := strings.Split(text, ",")
	run := &gotest.Run{}
	var err error
	if run.Seed, err = strconv.ParseUint(parts[0], 10, 64); err != nil {
		return wrong
	}
	for _, part := range parts[1:] {
		if at, err := time.Parse(time.RFC3339Nano, part); err == nil {
			run.Clock = at
			continue
		}
		point, late, _ := strings.Cut(part, ":")
		n, err := strconv.ParseUint(point, 10, 32)
		d, err2 := time.ParseDuration(late)
		if err != nil || err2 != nil || n == 0 || d <= 0 {
			return wrong
		}
		run.Holds = append(run.Holds, gotest.GoroutineDelay{Point: uint32(n), For: netsim.Time(d)})
	}
	a.run = run
	return nil
}

// reproCommand returns the command that reproduces a failure.
func (t *flakyTestCommand) reproCommand(test, pkg string, run *gotest.Run) string {
	line := "go run github.com/sequitur-kv/sequitur/cmd/try@latest test -run " + words.QuoteForShell("^"+test+"$")
	if _, below, more := strings.Cut(t.runPattern, "/"); more {
		line = strings.TrimSuffix(line, "'") + "/" + below + "'"
	}
	return line + t.goTestFlags() + " -again " + (&replayRunFlag{run}).String() + " " + pkg
}

// goTestCommand returns a go test command that reproduces a failure that depends on the order of tests.
func (t *flakyTestCommand) goTestCommand(test, pkg string, order *gotest.OrderDependency) string {
	line := "go test -run " + words.QuoteForShell("^("+strings.Join(append(slices.Clone(order.After), test), "|")+")$")
	switch order.Shuffle {
	case 0:
	case -1:
		line += " -shuffle=on -count=100"
	default:
		line += fmt.Sprintf(" -shuffle=%d", order.Shuffle)
	}
	return line + t.goTestFlags() + " " + pkg
}

// goTestFlags returns the go test flags that the user gave, for use in printed commands.
func (t *flakyTestCommand) goTestFlags() (line string) {
	for _, f := range []struct {
		name string
		set  bool
	}{{"-race", t.race}, {"-short", t.short}, {"-tags " + words.QuoteForShell(t.tags), t.tags != ""}} {
		if f.set {
			line += " " + f.name
		}
	}
	return line
}
