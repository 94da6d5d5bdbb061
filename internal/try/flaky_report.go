package try

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

// testReport is the result of "try test", as -json prints it.
type testReport struct {
	Verdict  string          `json:"verdict"` // holds, violated or undecided
	Packages []packageReport `json:"packages"`
}

type packageReport struct {
	Package  string          `json:"package"`
	Error    string          `json:"error,omitempty"` // why it was not tested
	Compiled float64         `json:"compiled_in_seconds"`
	Seconds  float64         `json:"seconds"`
	Tests    []gotest.Result `json:"tests,omitempty"`
}

// sortTests orders the tests: those that always fail, then the flaky ones with the most likely failure first, then
// those that did not run, and last those that pass.
func (r *packageReport) sortTests() {
	rank := func(x *gotest.Result) int {
		switch f := x.Finding; {
		case f == nil && x.Verdict == gotest.Passes:
			return 3
		case x.Verdict == gotest.Unable, x.Verdict == gotest.Untried:
			return 2
		case f != nil:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(r.Tests, func(a, b gotest.Result) int {
		order := cmp.Compare(rank(&a), rank(&b))
		if order == 0 && a.Finding != nil && b.Finding != nil {
			order = cmp.Or(a.Finding.Run.Clock.Compare(b.Finding.Run.Clock), cmp.Compare(a.Finding.Least, b.Finding.Least))
		}
		return order
	})
}

// printPackage prints the results of a package's tests.
func (t *flakyTestCommand) printPackage(r *packageReport) {
	if t.json {
		return
	}
	if r.Error != "" {
		_, _ = fmt.Fprintf(t.out, "%s  %s\n    %s\n", paintBad("error"), r.Package, firstLines(r.Error, "    "))
		return
	}
	runs, broken, unable, untried := 0, 0, 0, 0
	for i := range r.Tests {
		x := &r.Tests[i]
		runs += x.Runs
		switch x.Verdict {
		case gotest.Fails, gotest.Hangs:
			broken++
		case gotest.Unable:
			unable++
		case gotest.Untried:
			untried++
		case gotest.Passes:
		}
	}
	word := paintGood("holds")
	switch {
	case broken > 0:
		word = paintBad("fails")
	case unable+untried == len(r.Tests):
		word = "nothing"
	}
	_, _ = fmt.Fprintf(t.out, "%s  %s  %s, %s in %.0f s, compiled in %.0f s\n", word, r.Package, words.Counted(len(r.Tests), "test"), words.Counted(runs, "run"), r.Seconds, r.Compiled)
	for i := range r.Tests {
		t.printTest(&r.Tests[i], r.Package)
	}
	if untried > 0 {
		_, _ = fmt.Fprintf(t.out, "    %s had no turn: -for 5m gives a package more time\n", words.Counted(untried, "test"))
	}
	if broken+unable+untried > 0 {
		_, _ = fmt.Fprintln(t.out)
	}
}

// printTest prints the result of one test.
func (t *flakyTestCommand) printTest(x *gotest.Result, pkg string) {
	line := func(format string, args ...any) { _, _ = fmt.Fprintf(t.out, "      "+format+"\n", args...) }
	head := func(what string) { _, _ = fmt.Fprintf(t.out, "\n    %s  %s\n", x.Test, what) }
	switch f := x.Finding; {
	case x.Verdict == gotest.Passes:
		if t.verbose {
			_, _ = fmt.Fprintf(t.out, "    %s  holds, with a late goroutine at %s, %s\n", x.Test, words.Counted(x.Places, "place"), words.Counted(x.Runs, "run"))
		}
	case x.Verdict == gotest.Untried:
	case x.Verdict == gotest.Unable:
		_, _ = fmt.Fprintf(t.out, "    %s  cannot run here: %s\n", x.Test, x.First.Message)
	case f == nil && (x.First.Over || x.First.Race || x.Needs):
		switch {
		case x.Needs:
			head(paintBad("fails alone") + ", and passes after the tests that come before it")
		case x.First.Race:
			head(paintBad("has a data race") + ", in each run")
		default:
			head(paintBad("fails once it is over") + ", if other tests go on")
		}
		t.printFailure(&x.First, x.Test, line)
		line("again: %s", t.reproCommand(x.Test, pkg, &gotest.Run{Seed: 1}))
	case f == nil:
		head(paintBad("fails in each run") + ", though nobody is late. If go test passes, it needs what simulated machines lack")
		t.printFailure(&x.First, x.Test, line)
	default:
		head(paintBad(describeFailureCondition(f)))
		if f.Outcome.Race { // the race report names the goroutines and lines
			f.Late, f.Waits = nil, nil
		}
		for _, late := range f.Late {
			text := fmt.Sprintf("%-22s %s is %s late here", late.Place, late.Function, formatRoundedDuration(late.For))
			if late.Started != "" {
				text += ", in the goroutine that " + late.Started + " started"
			}
			line("%s", text)
		}
		if w := f.Waits; w != nil {
			line("%-22s %s", w.Place, describeWait(w.For))
		}
		t.printFailure(&f.Outcome, x.Test, line)
		if f.Order != nil {
			line("see it with: %s", t.goTestCommand(x.Test, pkg, f.Order))
			return
		}
		line("again: %s", t.reproCommand(x.Test, pkg, &f.Run))
	}
}

// printFailure prints a test's failure message.
func (t *flakyTestCommand) printFailure(o *gotest.Outcome, test string, line func(string, ...any)) {
	if below, is := strings.CutPrefix(o.Test, test+"/"); is {
		line("in %s", below)
	}
	if o.Race {
		line("%s", strings.ReplaceAll(o.Message, "\n", "\n      "))
		return
	}
	line("%s", firstLines(o.Message, "      "))
	for _, waits := range o.Waiting {
		line("%s", waits)
	}
}

// describeFailureCondition describes the condition under which a test fails, and how likely it is.
func describeFailureCondition(f *gotest.Finding) string {
	what := "fails"
	if f.Outcome.Verdict == gotest.Hangs {
		what = "never ends"
	}
	if f.Outcome.Over {
		what += " once it is over,"
	}
	least := f.Least
	switch {
	case f.Order != nil:
		if f.Outcome.Race {
			what = "has a data race"
		}
		where := " after "
		if f.Order.Beside {
			where = " beside "
		}
		return what + where + formatTestNames(f.Order.After) + ", and passes alone"
	case f.Outcome.Race:
		return "has a data race"
	case f.Run.SecondEnds():
		return what + " if it begins right before a second ends: one time in a hundred, say"
	case !f.Run.Clock.IsZero():
		return what + " on " + f.Run.Clock.Format("2 January 2006 at 15:04:05")
	case least == 0:
		return what + " in another order of goroutines, or by other random numbers: now and then on any machine"
	case least < netsim.Millisecond:
		what += " if a goroutine is %s late: now and then on any machine"
	case least < 20*netsim.Millisecond:
		what += " if a goroutine is %s late: often on a busy machine"
	case least < 200*netsim.Millisecond:
		what += " if a goroutine is %s late: now and then in CI"
	default:
		what += " if a goroutine is %s late: seldom"
	}
	return fmt.Sprintf(what, formatRoundedDuration(least))
}

// formatTestNames formats test names. If there are many, it names only the last few.
func formatTestNames(tests []string) string {
	const limit = 3
	if more := len(tests) - limit; more > 0 {
		return words.Counted(more, "other test") + " and " + strings.Join(tests[more:], ", ")
	}
	return strings.Join(tests, ", ")
}

// describeWait describes the test's activity during the delay. state is a Go runtime wait reason, such as "sleep".
func describeWait(state string) string {
	if state == "sleep" {
		return "the test only sleeps meanwhile, and does not wait for it"
	}
	return "the test waits here meanwhile: " + state
}

// formatRoundedDuration formats a duration with at most three significant digits.
func formatRoundedDuration(duration netsim.Time) string {
	d := duration.Duration()
	unit := time.Nanosecond
	for d/unit >= 1000 {
		unit *= 10
	}
	return d.Round(unit).String()
}
