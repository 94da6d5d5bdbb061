package flaky

import (
	"encoding/xml"
	"fmt"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/try/output"
)

// action returns the result of a test in the terms of go test. A test that was not tested, or whose finding is accepted,
// has neither passed nor failed the job, so it counts as skipped.
func (t *testReport) action() string {
	switch {
	case t.failsJob():
		return actionFail
	case t.Status == statusOK:
		return actionPass
	}
	return actionSkip
}

func (t *testReport) statusAndHeadline() string {
	if t.Accepted {
		return fmt.Sprintf("%s (accepted): %s", t.Status, t.headline())
	}
	return fmt.Sprintf("%s: %s", t.Status, t.headline())
}

// testEvents returns the events of a test. Its details are not split into lines, because a secret that spans several
// could then not be masked.
func testEvents(t *testReport) []event {
	return []event{
		{Action: actionRun, Test: t.Test},
		{Action: actionOutput, Test: t.Test, Output: "=== RUN   " + t.Test + "\n"},
		{Action: actionOutput, Test: t.Test, Output: indented(t.statusAndHeadline()) + t.details()},
		{Action: actionOutput, Test: t.Test, Output: fmt.Sprintf("--- %s: %s (0.00s)\n", strings.ToUpper(t.action()), t.Test)},
		{Action: t.action(), Test: t.Test},
	}
}

func packageEvents(p *packageReport) []event {
	label, style := p.label()
	action := map[output.Style]string{output.Good: actionPass, output.Unsure: actionSkip, output.Bad: actionFail}[style]
	return []event{{Action: actionOutput, Output: label + "\t" + p.summary()}, {Action: action, Elapsed: p.Seconds}}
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
	if p.Error != "" {
		suite.Errors++
		suite.Cases = []junitCase{{Class: p.Package, Name: "TestMain", Error: &junitMessage{"the package was not tested", c.sanitized(p.Error)}}}
	}
	for _, t := range p.Tests {
		test := junitCase{Class: p.Package, Name: t.Test}
		switch message := (&junitMessage{c.sanitized(t.statusAndHeadline()), c.sanitized(t.details())}); {
		case t.failsJob():
			suite.Failures, test.Failure = suite.Failures+1, message
		case t.isUndecided():
			suite.Errors, test.Error = suite.Errors+1, message
		case t.action() == actionSkip:
			suite.Skipped, test.Skipped = suite.Skipped+1, message
		default:
			test.Output = message.Message + "\n" + message.Details
		}
		suite.Cases = append(suite.Cases, test)
	}
	suite.Tests = len(suite.Cases)
	return suite
}
