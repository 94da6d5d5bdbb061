package flaky

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

const (
	indent               = "    "
	namesPerLine         = 4
	maxBlockedGoroutines = 8
)

// printf prints to the text report, unless standard output carries JSON.
func (c *command) printf(format string, args ...any) {
	if !c.json && c.jsonFile != standardOutput {
		c.Stderr.ShowStatus("")
		fmt.Fprintf(c.Stdout, format, args...)
	}
}

// printTest prints the result of a test. printPackage lists those that were not tested.
func (c *command) printTest(pkg string, t *testReport) {
	c.printEvents(pkg, testEvents(t)...)
	label, details := output.Good.Paint(string(t.Status)), t.details()
	switch {
	case t.Accepted:
		if label = output.Unsure.Paint(string(t.Status) + " (accepted)"); !c.verbose {
			details = ""
		}
	case t.isFailure():
		label = output.Bad.Paint(string(t.Status))
	case t.leaks():
		label = output.Unsure.Paint("LEAK")
	case !t.wasTested(), !c.verbose && len(t.Notes) == 0:
		return
	}
	c.printf("--- %s: %s  %s\n%s", label, t.Test, t.headline(), details)
}

// printPackage prints the tests that were not tested or not repeated, and the summary of the package.
func (c *command) printPackage(p *packageReport) {
	c.printEvents(p.Package, packageEvents(p)...)
	c.printByReason("NOT TESTED", p.Tests, func(t *testReport) (string, bool) { return t.Reason, !t.wasTested() })
	ranOnce := func(t *testReport) (string, bool) { return t.NotRepeated, t.NotRepeated != "" && !t.isFailure() }
	if c.printByReason("NOT REPEATED NATIVELY", p.Tests, ranOnce) {
		c.printf("%s", indented("-repeat-all repeats these tests, with any side effects"))
	}
	label, style := p.label()
	c.printf("%s  %s", style.Paint(label), p.summary())
}

// printByReason lists the tests for which reasonOf returns true, grouped by reason, and reports whether there are any.
func (c *command) printByReason(label string, tests []*testReport, reasonOf func(*testReport) (string, bool)) bool {
	var reasons []string
	names := map[string][]string{}
	for _, t := range tests {
		if reason, listed := reasonOf(t); listed {
			reasons, names[reason] = append(reasons, reason), append(names[reason], t.Test)
		}
	}
	for _, reason := range withoutDuplicates(reasons) {
		for some := range slices.Chunk(names[reason], namesPerLine) {
			c.printf("--- %s: %s\n", output.Unsure.Paint(label), strings.Join(some, ", "))
		}
		c.printf("%s", indented(output.Truncate(reason)))
	}
	return len(reasons) > 0
}

func (p *packageReport) label() (string, output.Style) {
	switch {
	case p.Error != "", slices.ContainsFunc(p.Tests, func(t *testReport) bool { return t.failsJob() && t.Status == statusFail }):
		return string(statusFail), output.Bad
	case slices.ContainsFunc(p.Tests, (*testReport).failsJob):
		return string(statusFlaky), output.Bad
	case slices.ContainsFunc(p.Tests, (*testReport).wasTested) && !slices.ContainsFunc(p.Tests, (*testReport).isUndecided):
		return string(statusOK), output.Good
	}
	return "?", output.Unsure
}

func (p *packageReport) summary() string {
	if p.Error != "" {
		return p.Package + "\n" + indented(output.Truncate(p.Error))
	}
	text := fmt.Sprintf("%s  %s; %s in %.0f s, compiled in %.0f s\n", p.Package, countTests(p.Tests), words.Counted(p.Runs, "run"), p.Seconds, p.Compiled)
	if p.Unfinished {
		text += indented("the search ended before it had used its budget; -for sets the time limit")
	}
	return text
}

func (c *command) printSummary() {
	switch n := len(c.report.Packages); {
	case n > 1:
		c.printf("\n%s, %s\n", words.Counted(n, "package"), countTests(c.allTests()))
	case n == 1:
	case c.changes != nil:
		c.printf("%s  no test has changed since %s\n", output.Good.Paint(string(statusOK)), c.since)
	case c.from != "":
		c.printf("?  %s has no failed tests to explain\n", c.from)
	default:
		c.printf("?  no test ran in %s\n", strings.Join(c.patterns, " "))
	}
}

// countTests returns a summary such as "3 tests: 2 ok, 1 not tested".
func countTests(tests []*testReport) string {
	const accepted, leaking status = "accepted", "ok with a leak"
	counts := map[status]int{}
	for _, t := range tests {
		switch {
		case t.Accepted:
			counts[accepted]++
		case t.leaks():
			counts[leaking]++
		default:
			counts[t.Status]++
		}
	}
	var parts []string
	for _, s := range []status{statusOK, leaking, statusFail, statusFlaky, accepted, statusNotTested} {
		if counts[s] > 0 {
			parts = append(parts, fmt.Sprint(counts[s], " ", s))
		}
	}
	return strings.TrimSuffix(words.Counted(len(tests), "test")+": "+strings.Join(parts, ", "), ": ")
}

// headline describes the result of a test, usually in one line.
func (t *testReport) headline() string {
	switch {
	case t.Reason != "":
		return t.Reason
	case t.leaks():
		return "passes, but can leave a goroutine blocked forever"
	case t.Status == statusOK && t.Unfinished:
		return words.Counted(t.Runs, "run") + "; the search ended early"
	case t.Status == statusOK && !t.Concurrent:
		return words.Counted(t.Runs, "run") + "; starts no goroutine"
	case t.Status == statusOK:
		return words.Counted(t.Runs, "run") + ", with delays at " + words.Counted(t.Places, "place")
	case t.Needs:
		return "fails alone, and passes after the tests that precede it"
	case t.Finding == nil:
		return symptom(&t.First) + " in every run"
	}
	text := symptom(&t.Finding.Outcome)
	if order := t.Finding.Order; order != nil && (order.Beside || t.Finding.Cause == gotest.CauseSchedule) {
		text += " together with " + formatTestNames(order.After)
	} else if order != nil {
		text += " after " + formatTestNames(order.After)
	}
	return text + condition(t.Finding)
}

func symptom(o *gotest.Outcome) string {
	switch {
	case o.Race:
		return "has a data race"
	case o.Verdict == gotest.Hangs && o.Over:
		return "leaves goroutines blocked forever"
	case o.Verdict == gotest.Hangs:
		return "hangs"
	case o.Over:
		return "fails after it has returned"
	}
	return "fails"
}

// condition describes when a flaky test fails.
func condition(f *gotest.Finding) string {
	switch f.Cause {
	case gotest.CauseDelay:
		if n := len(f.Run.Holds); n > 1 {
			return fmt.Sprintf(" if goroutines are delayed %d times, by up to %s", n, formatDelay(f.Least))
		}
		return " if a goroutine is delayed by " + formatDelay(f.Least)
	case gotest.CauseSeed:
		return " with other random numbers, or another order of goroutines or map keys"
	case gotest.CauseStartTime:
		return " at some start times, such as " + f.Run.Clock.Format(time.RFC3339Nano)
	case gotest.CauseTick:
		return " if a new second begins between two reads of the clock"
	case gotest.CauseDate:
		return " on " + f.Run.Clock.Format("2 January 2006 at 15:04:05 MST")
	case gotest.CauseZone:
		return " in the time zone " + f.Run.Zone
	case gotest.CauseOrder:
		return ", and passes alone"
	case gotest.CauseReplay:
		return " in the replayed run"
	default:
		if f.Outcome.Race {
			return ""
		}
		return " in a rare run; no single cause was confirmed"
	}
}

// details returns the indented lines that follow the headline.
func (t *testReport) details() string {
	var text []string
	switch o := t.outcome(); {
	case t.SameAs != "":
		if text = append(text, "same cause as "+t.SameAs); !o.Race && len(o.Blocked) == 0 {
			text = append(text, output.Truncate(o.Message))
		}
	case t.leaks():
		text = append(describeDelays(t.Leak), describeOutcome(o, t.Test)...)
	case t.failsInSimulator():
		text = append(describeDelays(t.Finding), describeOutcome(o, t.Test)...)
	case t.isFailure():
		text = append(text, output.Truncate(t.NativeMessage))
	}
	if f := t.Finding; f != nil && f.Failures > 0 {
		text = append(text, fmt.Sprintf("the scheduler and random numbers alone cause this failure in %d of %d runs", f.Failures, f.Seeds))
	}
	if f := t.Finding; f != nil && !f.Repeats {
		text = append(text, "a replay did not repeat this failure")
	}
	for _, note := range withoutDuplicates(t.Notes) {
		text = append(text, output.Truncate(note))
	}
	if t.NotRepeated != "" {
		text = append(text, "not repeated natively, because "+t.NotRepeated+"; -repeat-all repeats it, with any side effects")
	}
	if t.Again != "" && !(t.leaks() && t.SameAs != "") {
		text = append(text, "again: "+t.Again)
	}
	if t.Natively != "" && t.SameAs == "" {
		text = append(text, "natively: "+t.Natively)
	}
	return indented(strings.Join(slices.DeleteFunc(text, func(line string) bool { return line == "" }), "\n"))
}

func atPlace(place, text string) string { return fmt.Sprintf("%-22s %s", place, text) }

func describeDelays(f *gotest.Finding) (text []string) {
	if f == nil || f.Outcome.Race { // the race report names the goroutines and lines
		return nil
	}
	for _, late := range f.Late {
		line := fmt.Sprintf("%s is delayed here by %s", late.Function, formatDelay(late.For))
		if late.AtStart {
			line = fmt.Sprintf("the goroutine that %s starts here begins %s late", late.Function, formatDelay(late.For))
		} else if late.Deferred {
			line += ", after this deferred call and before the next"
		} else if late.InCall {
			line += ", between evaluating the arguments and the call"
		} else if late.Started != "" {
			line += ", in the goroutine started at " + late.Started
		}
		if text = append(text, atPlace(late.Place, line)); late.Caller != "" {
			text = append(text, atPlace(late.Caller, "called from here"))
		}
	}
	if w := f.Waits; w != nil && w.For == "sleep" {
		text = append(text, atPlace(w.Place, "the test sleeps here instead of waiting for it"))
	} else if w != nil {
		text = append(text, atPlace(w.Place, "the test waits here meanwhile: "+w.For))
	}
	return text
}

func describeOutcome(o *gotest.Outcome, test string) (text []string) {
	if subtest, ok := strings.CutPrefix(o.Test, test+"/"); ok {
		text = append(text, "in subtest "+subtest)
	}
	if o.Race {
		return append(text, o.Message)
	}
	if text = append(text, output.Truncate(o.Message)); o.Message == "" && o.Verdict == gotest.Fails {
		text = append(text, "the test failed without a message")
	}
	for i, g := range o.Blocked {
		if i == maxBlockedGoroutines {
			return append(text, "…")
		}
		text = append(text, fmt.Sprintf("%s [%s]:", words.Counted(g.Count, "goroutine"), g.For))
		for _, frame := range g.Stack {
			text = append(text, "  "+atPlace(frame.Place, frame.Function))
		}
		if g.Started != "" {
			text = append(text, "  "+atPlace(g.Started, "started here"))
		}
	}
	return text
}

func indented(text string) string {
	if text == "" {
		return ""
	}
	return indent + strings.ReplaceAll(text, "\n", "\n"+indent) + "\n"
}

// formatTestNames formats test names. If there are many, it names only the last few.
func formatTestNames(tests []string) string {
	const limit = 3
	if more := len(tests) - limit; more > 0 {
		return words.Counted(more, "other test") + " and " + strings.Join(tests[more:], ", ")
	}
	return strings.Join(tests, ", ")
}

// formatDelay formats a duration with at most three significant digits.
func formatDelay(delay netsim.Time) string {
	d, unit := delay.Duration(), time.Nanosecond
	for d/unit >= 1000 {
		unit *= 10
	}
	return d.Round(unit).String()
}
