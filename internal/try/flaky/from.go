package flaky

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// findTargets lists the failures of the package in the log of -from. Subtests with the same symptom are one target.
func (s *packageSearch) findTargets() {
	if s.redJob == nil {
		return
	}
	log := s.redJob.of(s.pkg.ImportPath)
	tests := s.filter(log.failedTests(), nil)
	if len(log.failedTests()) == 0 && !log.buildFailed {
		tests = []string{""}
	}
	known := map[string]*target{}
	for _, test := range tests {
		for _, f := range s.sources.failuresIn(log, test) {
			id := fmt.Sprintln(test, f.main.kind, f.main.places, wordsOf(f.main.text), f.main.kind == unknown && f.test != "")
			if f.main.kind == assertion && f.main.isCertain() {
				id = fmt.Sprintln(test, f.main.places, f.main.stack)
			}
			if first := known[id]; first != nil {
				first.Also = append(first.Also, f.test)
				continue
			}
			t := &target{Test: f.test, Message: strings.Join(shortened(strings.Split(f.main.printed, "\n")), "\n"), loggedFailure: f, sources: s.sources}
			s.Secrets.AddOutput(f.output) // the report truncates it
			t.earlier, known[id], s.targets = s.recall(t), t, append(s.targets, t)
		}
	}
}

// targetsOf returns the targets that a top-level test may have caused.
func (s *packageSearch) targetsOf(test string) []*target {
	return slices.DeleteFunc(slices.Clone(s.targets), func(t *target) bool { return t.Test != "" && topLevel(t.Test) != test })
}

// aimAt directs a search at targets, if there are any.
func (s *packageSearch) aimAt(targets []*target, options gotest.SearchOptions) gotest.SearchOptions {
	if len(targets) == 0 {
		return options
	}
	goal := &gotest.Goal{Targets: len(targets), Time: targets[0].began, Match: func(o *gotest.Outcome) (index int, best gotest.Likeness) {
		found := s.sources.symptomOf(o)
		for i, t := range targets {
			if likeness := t.likeness(o.Test, found, o.Tests); likeness > best {
				index, best = i, likeness
			}
		}
		return index, best
	}}
	var limit time.Duration
	for _, t := range targets {
		goal.Subtests, limit = append(goal.Subtests, t.Test), max(limit, t.longestDelay())
		for _, at := range slices.Concat(t.main.places, t.main.stack) {
			if file := s.sources.file(at.file); file != nil {
				goal.Near = append(goal.Near, program.Place{File: s.pkg.Module + "/" + file.path, Line: at.line})
			}
		}
	}
	if slices.ContainsFunc(goal.Subtests, func(name string) bool { return name == topLevel(name) }) {
		goal.Subtests = nil
	}
	if options.Goal = goal; !s.isSet("late") && limit < s.maxDelay {
		options.Timeouts = netsim.Time(limit)
	}
	return options
}

// longestDelay returns the longest delay that can have caused a target. A longer one would trip any timeout, and so
// explain a failure that the log does not show. A delay cannot have lasted longer than the logged test. After an edit, it
// must also be comparable to the delay that caused the failure before, which -late may have allowed.
func (t *target) longestDelay() time.Duration {
	const rounding, growth = 20 * time.Millisecond, 4
	limit := redJobDelay
	if t.took >= 0 {
		limit = min(limit, t.took+t.took/4+rounding)
	}
	if t.earlier != nil {
		before := t.earlier.Delay.Duration()
		limit = max(min(limit, growth*before), before+before/4)
	}
	return max(limit, defaultTimeoutDelay)
}

// unexplainedTargets returns the targets that have no convincing finding yet, and that other tests may have caused.
func (s *packageSearch) unexplainedTargets() (left []*target) {
	for _, t := range s.targets {
		explains := func(f *gotest.Finding) bool {
			return f.IsConvincing() && t.likeness(f.Outcome.Test, s.sources.symptomOf(&f.Outcome), f.Outcome.Tests) >= gotest.SameWords
		}
		isExplained := slices.ContainsFunc(s.result.Tests, func(test *testReport) bool { return slices.ContainsFunc(test.Findings, explains) })
		if !isExplained && (t.earlier == nil || t.earlier.Together) {
			left = append(left, t)
		}
	}
	return left
}

// isLogged reports whether the log of -from has a simulated failure, which therefore is not an artifact of the simulator.
func (s *packageSearch) isLogged(o *gotest.Outcome) bool {
	return slices.ContainsFunc(s.targets, func(t *target) bool { return t.likeness(o.Test, s.sources.symptomOf(o), o.Tests) >= gotest.SameWords })
}

// hasTarget reports whether a test has one of the targets in a native log.
func (s *packageSearch) hasTarget(log *packageLog, test string) bool {
	return slices.ContainsFunc(s.sources.failuresIn(log, test), func(native *loggedFailure) bool {
		return slices.ContainsFunc(s.targets, func(t *target) bool { return t.likenessOf(&failure{native: native}) >= gotest.SameAssertion })
	})
}

// likenessOf compares a failure with the target.
func (t *target) likenessOf(f *failure) gotest.Likeness {
	if o := f.outcome(); f.simulated != nil {
		return t.likeness(o.Test, t.sources.symptomOf(o), o.Tests)
	}
	if f.native == nil {
		return gotest.Unlike
	}
	likeness := t.likeness(f.native.test, f.native.main, nil)
	if likeness == gotest.Similar && f.native.test != t.Test {
		return gotest.Unlike
	}
	return likeness
}

// judgeTargets decides the result of each target, and removes the findings that are of no interest with -from.
func (s *packageSearch) judgeTargets() {
	if s.targets == nil {
		return
	}
	tests := append(slices.Clone(s.result.Tests), s.testMain)
	for _, t := range s.targets {
		owner, best, likeness := s.bestMatch(t, tests)
		if owner.Logged = append(owner.Logged, t); best == nil {
			s.judgeMissing(t, owner)
			continue
		}
		if t.Result = reproduced; likeness == gotest.Similar {
			t.Result = similar
		} else if best.simulated != nil {
			if err := s.remember(t, best); err != nil {
				best.Notes = append(best.Notes, "cannot record this reproduction, so no later search will report it as gone: "+err.Error())
			}
		}
		best.Logged, best.Notes = cmp.Or(best.Logged, t.Result), append(t.differences(best, likeness), best.Notes...)
	}
	for _, test := range tests {
		isExplained := !slices.ContainsFunc(test.Logged, func(t *target) bool { return t.Result != reproduced })
		all := test.Failures
		if test.Failures = nil; all != nil {
			test.Status, test.Verdict = statusOK, gotest.Passes
		}
		for _, f := range all {
			if f.Logged != "" || !isExplained || f.Finding == nil || f.Status == statusFail {
				test.add(f).Logged = cmp.Or(f.Logged, notLogged)
			}
		}
	}
}

// bestMatch returns the failure that is most like a target, or nil, and the test under which to report the target.
func (s *packageSearch) bestMatch(t *target, tests []*testReport) (owner *testReport, best *failure, likeness gotest.Likeness) {
	owner = s.testMain
	for _, test := range tests {
		if test.Test == topLevel(t.Test) && best == nil {
			owner = test
		}
		for _, f := range test.Failures {
			l := min(t.likenessOf(f), gotest.SameWords)
			if l > likeness || l == likeness && best != nil && f.Finding != nil && (best.Finding == nil || f.delay() < best.delay()) {
				owner, best, likeness = test, f, l
			}
		}
	}
	return owner, best, likeness
}

// differences returns the notes that compare a failure with its target.
func (t *target) differences(f *failure, likeness gotest.Likeness) (notes []string) {
	found := t.sources.symptomOf(f.outcome())
	if f.native != nil {
		found = f.native.main
	}
	switch {
	case likeness == gotest.Similar:
		notes = append(notes, "this only resembles the failure in the log, which may have another cause: "+t.Message)
	case t.main.kind == unknown && t.main.text == "":
		notes = append(notes, "the log has no message for this test, so it may have failed in another way")
	default:
		notes = append(notes, "this is the failure in the log")
	}
	if t.earlier != nil && likeness > gotest.Similar {
		notes = append(notes, "it is not gone, although the code has changed since it was last reproduced")
	}
	hasMoved := t.main.kind == assertion && found.kind == assertion && found.places != nil && found.places[0].line != t.main.loggedLine
	if likeness > gotest.Similar && t.Message != "" && (hasMoved || found.kind != hang && compareMessages(t.main.text, found.text) != gotest.SameText) {
		notes = append(notes, "in the log: "+t.Message)
	}
	if t.Also != nil {
		notes = append(notes, "the log has the same failure in "+formatTestNames(t.Also))
	}
	return notes
}

// judgeMissing decides the result of a target that no failure resembles.
func (s *packageSearch) judgeMissing(t *target, owner *testReport) {
	searched := []*testReport{owner}
	if owner == s.testMain {
		searched = s.result.Tests
	}
	t.Result, t.Search = notReproduced, []string{s.describeSearch(searched)}
	switch obstacle := s.obstacle(t, searched); {
	case obstacle != "":
		t.Search = append(t.Search, obstacle)
	case t.earlier == nil:
		t.Search = append(t.Search, "this does not show that it is fixed, because no search on this computer has reproduced it in other code",
			"to check a fix, run this command before and after it; -late and -count extend the search")
	default:
		before := "before the code changed, the same search reproduced it"
		if t.earlier.Delay > 0 {
			before += " with a delay of " + formatDelay(t.earlier.Delay)
		}
		if t.Result, t.Search = gone, append(t.Search, before); slices.ContainsFunc(t.earlier.Places, func(l *rememberedLine) bool { return l.edited }) {
			t.Search = append(t.Search, "the line that failed has been edited or removed")
		}
		if owner == s.testMain && !owner.isFailure() {
			owner.Status, owner.Verdict = statusOK, gotest.Passes
		}
		return
	}
	if owner.wasTested() || owner.Native == actionPass {
		owner.add(&failure{
			Test: cmp.Or(t.Test, owner.Test), Assertion: s.identify(t.main), Status: statusFlaky,
			Reason: "failed in the log, but not here", Message: t.Message, Notes: t.Search, Logged: notReproduced,
		})
	}
}

// describeSearch describes the runs and delays that some tests have had.
func (s *packageSearch) describeSearch(tests []*testReport) string {
	runs, places, limit, whileSleeping := 0, 0, netsim.Time(0), netsim.Time(0)
	for _, t := range tests {
		longest := cmp.Or(t.DelayLimit, t.options.Latest)
		runs, places = runs+t.Runs, places+t.Places
		limit, whileSleeping = max(limit, min(longest, cmp.Or(t.options.Timeouts, longest))), max(whileSleeping, longest)
	}
	text := "searched " + words.Counted(runs, "simulated run")
	if s.runsTogether > 0 {
		text += ", and " + words.Counted(s.runsTogether, "run") + " with other tests"
	}
	if places > 0 {
		text += fmt.Sprintf("; delays at %s, of up to %s", words.Counted(places, "place"), formatDelay(limit))
	}
	if places > 0 && whileSleeping > limit {
		text += ", or " + formatDelay(whileSleeping) + " while the test sleeps"
	}
	return text
}

// obstacle returns the reason why the search of some tests could not find a target, or "".
func (s *packageSearch) obstacle(t *target, tests []*testReport) string {
	if t.main.kind == race && !s.race {
		return "the log has a data race, but -race is off"
	}
	hasFailedBefore := func(test *testReport) bool { return test.Test == t.earlier.Test && test.Runs > 0 && test.wasTested() }
	if t.earlier != nil && t.Test == "" && !slices.ContainsFunc(tests, hasFailedBefore) {
		return t.earlier.Test + ", which reproduced it before, is missing or was not tested in the simulator"
	}
	for _, test := range tests {
		ran := func(r gotest.TestResult) bool {
			return r.Result == "PASS" && (r.Name == t.Test || hasGeneratedName(t.Test, r.Name) && !s.nativeLog.started[t.Test])
		}
		switch {
		case test.Unfinished || s.result.Unfinished && (t.earlier == nil || t.earlier.Together):
			return "the search ended before it had used its budget; -for sets the time limit"
		case t.Test == "" && (t.earlier == nil || test.Test != t.earlier.Test):
		case test.Runs == 0 || !test.wasTested():
			return "not tested in the simulator: " + test.Reason
		case t.Test != "" && !slices.ContainsFunc(slices.Concat(test.First.Tests, test.Footprint.Completed), ran) && !slices.ContainsFunc(test.Findings, func(f *gotest.Finding) bool { return f.Outcome.Test == t.Test }):
			return t.Test + " is missing, is skipped, or fails in another way in the simulator"
		case t.earlier != nil && (cmp.Or(s.runs, defaultBudget) < cmp.Or(t.earlier.Runs, defaultBudget) || cmp.Or(test.DelayLimit, test.options.Latest) < t.earlier.Delay):
			return "this search was smaller than the one that reproduced it"
		}
	}
	return ""
}
