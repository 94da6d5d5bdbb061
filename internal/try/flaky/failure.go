package flaky

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/netsim"
)

// status is the result of a test or a failure, from the simulator and go test combined.
type status string

const (
	statusOK        status = "ok"
	statusFail      status = "FAIL"  // it fails in every run
	statusFlaky     status = "FLAKY" // it has both passed and failed
	statusNotTested status = "not tested"
)

// testReport is the result of a top-level test. The fields that describe a failure repeat one of Failures, with a
// finding if possible.
type testReport struct {
	gotest.Result
	Status        status     `json:"status"`
	Native        string     `json:"native,omitempty"`         // the result of go test: pass, fail or skip
	NativeMessage string     `json:"native_message,omitempty"` // the output of a failure with go test
	NotRepeated   string     `json:"not_repeated,omitempty"`   // why it ran natively only once
	Notes         []string   `json:"notes,omitempty"`
	SameAs        string     `json:"same_as,omitempty"`  // an earlier test with the same cause
	Accepted      bool       `json:"accepted,omitempty"` // all its failures are
	Again         string     `json:"again,omitempty"`
	Natively      string     `json:"natively,omitempty"`
	Failures      []*failure `json:"failures,omitempty"` // the shortest delay first
	Logged        []*target  `json:"logged,omitempty"`   // its failures in the log of -from

	options      gotest.SearchOptions
	leak         *failure    // with the status ok
	oneProcessor *packageLog // see failsOnOneProcessor
}

// failure is one way in which a test fails.
type failure struct {
	Test      string          `json:"test"`                // the full name of the test or subtest
	Assertion string          `json:"assertion,omitempty"` // its source text, which unlike its line survives edits
	Status    status          `json:"status"`
	Kind      string          `json:"kind"`             // one of findingKinds
	Reason    string          `json:"reason,omitempty"` // how it fails, unless the simulator shows that
	Message   string          `json:"message,omitempty"`
	Finding   *gotest.Finding `json:"finding,omitempty"`
	Notes     []string        `json:"notes,omitempty"`
	SameAs    string          `json:"same_as,omitempty"` // an earlier test or subtest with the same cause
	Accepted  bool            `json:"accepted,omitempty"`
	Again     string          `json:"again,omitempty"`    // the command that replays it
	Natively  string          `json:"natively,omitempty"` // a go test command that reproduces it
	Logged    logResult       `json:"logged,omitempty"`   // how it relates to the log of -from

	simulated  *gotest.Finding // Finding, or a run of a constant failure; nil if the simulator did not show it
	native     *loggedFailure  // if go test has shown it, and the simulator has not
	sequential bool            // its test starts no goroutine
}

func (t *testReport) wasTested() bool { return t.Status != statusNotTested }
func (t *testReport) isFailure() bool { return t.Status == statusFail || t.Status == statusFlaky }
func (t *testReport) failsJob() bool  { return slices.ContainsFunc(t.Failures, (*failure).failsJob) }
func (t *testReport) leaks() bool     { return t.Status == statusOK && t.Leak != nil }

func (f *failure) failsJob() bool     { return !f.Accepted }
func (f *failure) occurredHere() bool { return f.Logged != notReproduced }

// failsJobHere is like failsJob, but ignores the failures in the log of -from that were not reproduced.
func (t *testReport) failsJobHere() bool {
	return slices.ContainsFunc(t.Failures, func(f *failure) bool { return f.failsJob() && f.occurredHere() })
}

// failedOnlyInLog reports whether a test has failures, and none of them was reproduced.
func (t *testReport) failedOnlyInLog() bool {
	return t.Failures != nil && !slices.ContainsFunc(t.Failures, (*failure).occurredHere)
}

// isUndecided reports whether a test ran out of time, failed in the simulator and has no native result, or has a logged
// failure and could not be tested.
func (t *testReport) isUndecided() bool {
	if t.Failures != nil {
		return false
	}
	return t.Verdict == gotest.Untried || !t.wasTested() && (t.Logged != nil || t.Native == "" && (t.First.Verdict == gotest.Fails || t.First.Verdict == gotest.Hangs))
}

// outcome returns the simulated failure, which is empty if there is none.
func (f *failure) outcome() *gotest.Outcome {
	return &cmp.Or(f.simulated, &gotest.Finding{}).Outcome
}

// delay returns the delay that the failure needs, or zero.
func (f *failure) delay() netsim.Time { return cmp.Or(f.Finding, &gotest.Finding{}).Least }

// compareFailures puts the failures of a log first, and sorts the others by the delay that they need.
func compareFailures(a, b *failure) int {
	rank := func(f *failure) int {
		return slices.Index([]logResult{reproduced, similar, notReproduced, "", notLogged}, f.Logged)
	}
	return cmp.Or(rank(a)-rank(b), cmp.Compare(a.delay(), b.delay()))
}

// kind classifies a failure, so that accepting a flaky assertion does not hide that it breaks.
func (f *failure) kind() string {
	switch o := f.outcome(); {
	case o.Race, f.native != nil && f.native.main.kind == race:
		return kindRace
	case o.Verdict == gotest.Hangs && o.Over:
		return kindBlocked
	case f.Status == statusFail:
		return kindBroken
	}
	return kindFlaky
}

// causeID identifies the cause of a failure, so that failures which share it are explained once. It may be empty.
func (f *failure) causeID() string {
	switch o, found := f.outcome(), f.Finding; {
	case f.simulated == nil, f.Reason != "":
	case o.Race, len(o.Blocked) > 0:
		return fmt.Sprint(o.Verdict, " ", o.Position())
	case found != nil && found.Cause == gotest.CauseDelay && len(found.Late) == 1:
		return "delay " + found.Late[0].Place + " " + found.Late[0].Caller
	case found != nil && found.Cause == gotest.CauseOrder:
		return fmt.Sprint("after ", found.Order.After)
	}
	return ""
}

// groups returns the failures of a test that the text report shows as one: the rows of a table that fail at the same
// assertion for the same cause, and the assertions of a subtest that all fail in every run.
func (t *testReport) groups() (all [][]*failure) {
	index, firstConstant := map[string]int{}, map[string]string{}
	for _, f := range t.Failures {
		id := fmt.Sprintln(f.Assertion, f.causeID(), cmp.Or(f.Finding, &gotest.Finding{}).Cause)
		if f.simulated != nil && f.Finding == nil {
			subtest := f.outcome().Test + " " + f.Kind
			firstConstant[subtest] = cmp.Or(firstConstant[subtest], id)
			id = firstConstant[subtest]
		}
		if id += fmt.Sprintln(f.Status, f.Kind, f.Reason, f.Accepted, f.Logged); index[id] == 0 {
			all = append(all, nil)
			index[id] = len(all)
		}
		all[index[id]-1] = append(all[index[id]-1], f)
	}
	return all
}

// finding is a group of failures of a test, or its leak.
type finding struct {
	test     *testReport
	failures []*failure
}

// findings returns the findings of a package, the shortest delay first. Leaks come last.
func (p *packageReport) findings() (all []finding) {
	for _, t := range p.Tests {
		for _, group := range t.groups() {
			all = append(all, finding{t, group})
		}
	}
	slices.SortStableFunc(all, func(a, b finding) int { return compareFailures(a.failures[0], b.failures[0]) })
	for _, t := range p.Tests {
		if t.leak != nil {
			all = append(all, finding{t, []*failure{t.leak}})
		}
	}
	return all
}

// complete sorts the failures of a test, and compares them with the accepted ones.
func (s *packageSearch) complete(t *testReport) {
	if s.native {
		t.NotRepeated = s.guard.refusal(t.Test)
	}
	texts := append([]string{t.Reason, t.NativeMessage, t.First.Message}, t.Notes...)
	for _, f := range t.Failures {
		texts = append(append(texts, f.Message), f.Notes...)
	}
	for _, text := range texts {
		s.Secrets.AddOutput(text) // the report truncates it
	}
	slices.SortStableFunc(t.Failures, compareFailures)
	for _, f := range t.Failures {
		f.Kind, f.Assertion = f.kind(), strings.TrimSpace(s.sanitized(f.Assertion))
	}
	if s.accepted.mark(s.pkg.ImportPath, t, s.accept); t.leaks() {
		t.leak = &failure{Test: t.Test, Status: statusOK, Finding: t.Leak, simulated: t.Leak}
	}
}

// addCommands adds the commands that reproduce each finding, and notes which of them have the same cause.
func (s *packageSearch) addCommands() {
	for _, found := range s.result.findings() {
		first, sameAs := found.failures[0], ""
		if cause := first.causeID(); cause != "" && !first.Accepted {
			cause = s.pkg.ImportPath + " " + cause
			if sameAs = s.causes[cause]; sameAs == "" {
				s.causes[cause] = first.Test
			}
		}
		for _, f := range found.failures {
			if f.SameAs = sameAs; f.simulated != nil {
				f.Again = s.replayCommand(found.test.Test, f)
			}
			if sameAs == "" && f.causeID() != "" {
				sameAs = first.Test
			}
		}
		if first.Finding != nil && first != found.test.leak {
			first.Natively = s.nativeCommand(found.test.Test, first)
		}
	}
	for _, t := range s.result.Tests {
		t.summarize()
	}
}

// summarize sets the fields of a test that describe one of its failures.
func (t *testReport) summarize() {
	main := t.leak
	if i := slices.IndexFunc(t.Failures, func(f *failure) bool { return f.Finding != nil && f.Logged != notLogged }); t.Failures != nil {
		main = t.Failures[max(0, i)]
		if t.Finding, t.Verdict, t.Reason = nil, cmp.Or(main.outcome().Verdict, gotest.Fails), main.Reason; i >= 0 {
			t.Finding = main.Finding
		} else if main.Reason != "" && !t.Needs {
			t.NativeMessage = main.Message
		}
	}
	if main != nil && main.Logged != notLogged {
		t.Again, t.Natively = main.Again, main.Natively
		if other := topLevel(main.SameAs); other != t.Test {
			t.SameAs = other
		}
	}
}
