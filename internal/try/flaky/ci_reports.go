package flaky

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// testCase is an entry in the reports for CI systems: a test, or one of its failures.
type testCase struct {
	name, headline, details string
	place                   string // distinguishes the failures of one subtest
	// action is the result in the terms of go test. A test that was not tested, or whose findings are accepted, has neither
	// passed nor failed the job, so it counts as skipped.
	action    string
	undecided bool
}

func (f *failure) testCase(t *testReport, withNotes bool) testCase {
	label, _ := f.label()
	c := testCase{name: f.Test, headline: label + ": " + f.headline(), details: finding{t, []*failure{f}}.details(withNotes), action: actionSkip}
	if c.place = cmp.Or(f.outcome().Place, f.Assertion); f.failsJob() {
		c.action = actionFail
	}
	return c
}

// testCases returns the entry of a test, followed by one for each failure. A test whose only failure is its own has
// a single entry.
func (t *testReport) testCases() []testCase {
	if len(t.Failures) == 1 && t.Failures[0].Test == t.Test {
		return []testCase{t.Failures[0].testCase(t, true)}
	}
	all := []testCase{{name: t.Test, headline: t.label() + ": " + t.headline(), details: indentedLines(t.notes()), action: actionSkip, undecided: t.isUndecided()}}
	switch own := &all[0]; {
	case t.failsJob():
		own.action = actionFail
	case t.Accepted:
		own.headline = t.label() + " (accepted): " + t.headline()
	case t.leak != nil:
		own.action, own.details = actionPass, finding{t, []*failure{t.leak}}.details(true)
	case t.Status == statusOK:
		own.action = actionPass
	}
	for _, logged := range t.Logged {
		if logged.Result == gone {
			all[0].details += indented("GONE: "+goneHeadline) + logged.details()
		}
	}
	for _, f := range t.Failures {
		all = append(all, f.testCase(t, false))
	}
	return all
}

// testEvents returns the events of a test and of its failed subtests. Details are not split into lines, because a secret
// that spans several could then not be masked.
func testEvents(t *testReport) (events []event) {
	var names []string
	texts, actions := map[string]string{}, map[string]string{}
	for _, c := range t.testCases() {
		if texts[c.name] += indented(c.headline) + c.details; actions[c.name] == "" {
			names = append(names, c.name)
		}
		if actions[c.name] != actionFail {
			actions[c.name] = c.action
		}
	}
	end := func(name string) {
		result := fmt.Sprintf("--- %s: %s (0.00s)\n", strings.ToUpper(actions[name]), name)
		events = append(events, event{Action: actionOutput, Test: name, Output: result}, event{Action: actions[name], Test: name})
	}
	for _, name := range names {
		events = append(events, event{Action: actionRun, Test: name}, event{Action: actionOutput, Test: name, Output: "=== RUN   " + name + "\n"},
			event{Action: actionOutput, Test: name, Output: texts[name]})
		if name != t.Test {
			end(name)
		}
	}
	end(t.Test)
	return events
}

func packageEvents(p *packageReport) []event {
	label, style := p.label()
	action := map[output.Style]string{output.Good: actionPass, output.Unsure: actionSkip, output.Bad: actionFail}[style]
	return []event{{Action: actionOutput, Output: label + "\t" + p.summary()}, {Action: action, Elapsed: &p.Seconds}}
}

// printEvents implements -jsonfile.
func (c *command) printEvents(pkg string, events ...event) {
	if c.jsonFile == "" {
		return
	}
	to := c.Stdout
	if c.jsonFile != standardOutput {
		to = output.NewWriter(&c.events, c.Secrets)
	}
	for _, e := range events {
		e.Time, e.Package, e.Output = time.Now(), pkg, c.sanitized(e.Output) // gotestsum prints the output unescaped
		_ = to.WriteJSONLine(e)                                              // a closed standard output cancels the command
	}
}

func (c *command) writeEventFile() error {
	if c.jsonFile == "" || c.jsonFile == standardOutput {
		return nil
	}
	return output.ReplaceFile(c.jsonFile, c.events.String(), c.Secrets)
}

// sanitized returns text as the text report would print it, with secrets masked and control characters escaped.
func (c *command) sanitized(text string) string {
	var b strings.Builder
	w := output.NewWriter(&b, c.Secrets)
	fmt.Fprint(w, text)
	_ = w.Flush() // a strings.Builder never fails
	return b.String()
}

type junitReport struct {
	XMLName xml.Name     `xml:"testsuites"`
	Suites  []junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Skipped  int         `xml:"skipped,attr"`
	Time     string      `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Class   string        `xml:"classname,attr"`
	Name    string        `xml:"name,attr"`
	Failure *junitMessage `xml:"failure"`
	Error   *junitMessage `xml:"error"`
	Skipped *junitMessage `xml:"skipped"`
	Output  string        `xml:"system-out,omitempty"`
}

type junitMessage struct {
	Message string `xml:"message,attr"`
	Details string `xml:",chardata"`
}

func (c *command) writeJUnitFile() error {
	if c.junitFile == "" {
		return nil
	}
	var document junitReport
	for _, p := range c.report.Packages {
		document.Suites = append(document.Suites, c.junitSuiteOf(p))
	}
	text, err := xml.MarshalIndent(document, "", "  ")
	if err != nil {
		return err
	}
	return output.ReplaceFile(c.junitFile, xml.Header+string(text)+"\n", c.Secrets)
}

func (c *command) junitSuiteOf(p *packageReport) junitSuite {
	suite := junitSuite{Name: p.Package, Time: fmt.Sprintf("%.3f", p.Seconds)}
	if p.hasError() {
		suite.Errors++
		suite.Cases = []junitCase{{Class: p.Package, Name: "TestMain", Error: &junitMessage{"the package was not tested", c.sanitized(p.Error)}}}
	}
	var cases []testCase
	for _, t := range p.Tests {
		cases = append(cases, t.testCases()...)
	}
	named := map[string]bool{}
	for _, t := range cases {
		test := junitCase{Class: p.Package, Name: c.sanitized(t.name)}
		if named[t.name] {
			test.Name += " at " + c.sanitized(t.place)
		}
		named[t.name] = true
		switch message := (&junitMessage{c.sanitized(t.headline), c.sanitized(t.details)}); {
		case t.action == actionFail:
			suite.Failures, test.Failure = suite.Failures+1, message
		case t.undecided:
			suite.Errors, test.Error = suite.Errors+1, message
		case t.action == actionSkip:
			suite.Skipped, test.Skipped = suite.Skipped+1, message
		default:
			test.Output = message.Message + "\n" + message.Details
		}
		suite.Cases = append(suite.Cases, test)
	}
	suite.Tests = len(suite.Cases)
	return suite
}
