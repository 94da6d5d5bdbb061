package flaky

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	indent       = "    "
	namesPerLine = 4
	slowGoTest   = 10 * time.Second // the summary mentions a first native run that is as long, because -for omits it

	notReproducedLabel = "NOT REPRODUCED"
)

// printf prints to the text report, unless standard output carries JSON.
func (c *command) printf(format string, args ...any) {
	if !c.json && c.jsonFile != standardOutput {
		c.Stderr.ShowStatus("")
		fmt.Fprintf(c.Stdout, format, args...)
	}
}

// label returns the word that the reports use for a failure.
func (f *failure) label() (string, output.Style) {
	label, style := string(f.Status), output.Bad
	if f.Status == statusOK {
		return "LEAK", output.Unsure
	} else if f.Logged == notReproduced {
		label, style = notReproducedLabel, output.Unsure
	}
	if f.Accepted {
		return label + " (accepted)", output.Unsure
	}
	return label, style
}

// label returns the word that the reports use for a test as a whole.
func (t *testReport) label() string {
	if t.failedOnlyInLog() {
		return notReproducedLabel
	}
	return string(t.Status)
}

// printResults prints the tests that pass, the logged failures that are gone, and the findings.
func (c *command) printResults(p *packageReport) {
	for _, t := range p.Tests {
		c.printEvents(p.Package, testEvents(t)...)
		if t.Status == statusOK && t.leak == nil && t.Logged == nil && (c.verbose || len(t.Notes) > 0) {
			c.printf("--- %s: %s  %s\n%s", output.Good.Paint(string(t.Status)), t.Test, t.headline(), indentedLines(t.notes()))
		}
		for _, logged := range t.Logged {
			if logged.Result == gone {
				c.printf("--- %s: %s  %s\n%s", output.Good.Paint("GONE"), cmp.Or(logged.Test, t.Test), goneHeadline, logged.details())
			}
		}
	}
	noted := map[*testReport]bool{}
	for _, group := range p.findings() {
		size := len(group.failures)
		if c.verbose {
			size = 1
		}
		for failures := range slices.Chunk(group.failures, size) {
			f, details := failures[0], ""
			if !f.Accepted || c.verbose || f.Logged != "" && f.Logged != notLogged {
				details, noted[group.test] = finding{group.test, failures}.details(!noted[group.test]), true
			}
			label, style := f.label()
			c.printf("--- %s: %s  %s\n%s", style.Paint(label), f.Test, f.headline(), details)
		}
	}
}

// printFindings lists the new findings of all packages, the shortest delay first.
func (c *command) printFindings() {
	var all []*failure
	packages := map[*failure]string{}
	for _, p := range c.report.Packages {
		for _, found := range p.findings() {
			if f := found.failures[0]; f.Status != statusOK && f.failsJob() {
				all, packages[f] = append(all, f), p.Package
			}
		}
	}
	slices.SortStableFunc(all, compareFailures)
	for _, f := range all {
		label, style := f.label()
		c.printf("%s  %s %s  %s\n", style.Paint(label), packages[f], f.Test, f.headline())
	}
}

// printPackage prints the results of a package, the tests that were not tested or not repeated, and its summary.
func (c *command) printPackage(p *packageReport) {
	c.printResults(p)
	c.printEvents(p.Package, packageEvents(p)...)
	c.printByReason("NOT TESTED", p.Tests, func(t *testReport) (string, bool) { return t.Reason, !t.wasTested() })
	ranOnce := func(t *testReport) (string, bool) { return t.NotRepeated, t.NotRepeated != "" && !t.isFailure() }
	if c.printByReason("NOT REPEATED NATIVELY", p.Tests, ranOnce) {
		c.printf("%s", indented("-repeat-all repeats these tests, with any side effects"))
	}
	label, style := p.label()
	if c.printf("%s  %s", style.Paint(label), p.summary()); p.NotSimulated && !p.Accepted {
		c.printf("%s", indented("the simulator cannot run this package; after -accept, that no longer fails the job"))
	}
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
	case p.hasError(), slices.ContainsFunc(p.findings(), func(found finding) bool {
		return found.failures[0].failsJob() && found.failures[0].Status == statusFail
	}):
		return string(statusFail), output.Bad
	case slices.ContainsFunc(p.Tests, (*testReport).failsJobHere):
		return string(statusFlaky), output.Bad
	case slices.ContainsFunc(p.Tests, (*testReport).failsJob):
		return notReproducedLabel, output.Bad
	case slices.ContainsFunc(p.Tests, (*testReport).wasTested) && !slices.ContainsFunc(p.Tests, (*testReport).isUndecided):
		return string(statusOK), output.Good
	}
	return "?", output.Unsure
}

func (p *packageReport) summary() string {
	switch {
	case p.Error != "" && p.Cached:
		return p.Package + "  (cached)\n" + indented(output.Truncate(p.Error))
	case p.Error != "":
		return p.Package + "\n" + indented(output.Truncate(p.Error))
	case p.Cached:
		return fmt.Sprintf("%s  %s; %s (cached)\n", p.Package, countTests(p.Tests), words.Counted(p.Runs, "run"))
	}
	text := fmt.Sprintf("%s  %s; %s in %.0f s, compiled in %.0f s", p.Package, countTests(p.Tests), words.Counted(p.Runs, "run"), p.Seconds, p.Compiled)
	if p.GoTest >= slowGoTest.Seconds() {
		text += fmt.Sprintf(", go test took %.0f s", p.GoTest)
	}
	if text += "\n"; p.Unfinished {
		text += indented("the search ended before it had used its budget; -for sets the time limit")
	}
	return text
}

func (c *command) printSummary() {
	switch n := len(c.report.Packages); {
	case n > 1:
		c.printf("\n")
		c.printFindings()
		c.printf("%s, %s\n", words.Counted(n, "package"), countTests(c.allTests()))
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
		case t.failedOnlyInLog():
			counts[status(notReproduced)]++
		default:
			counts[t.Status]++
		}
	}
	var parts []string
	for _, s := range []status{statusOK, leaking, statusFail, statusFlaky, accepted, status(notReproduced), statusNotTested} {
		if counts[s] > 0 {
			parts = append(parts, fmt.Sprint(counts[s], " ", s))
		}
	}
	return strings.TrimSuffix(words.Counted(len(tests), "test")+": "+strings.Join(parts, ", "), ": ")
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
