//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"errors"
	"slices"
	"strings"
)

// maxSkips limits the subtests that a search leaves out because they end every run.
const maxSkips = 8

func (x *DelaySearch) fullBudget() int { return cmp.Or(x.options.Runs, defaultRuns) }

// runBaseline runs the test undisturbed, and then repeats the runs of Replay. It leaves x.first nil if it has to be
// called again.
func (x *DelaySearch) runBaseline() {
	first, done := x.runFirst()
	if !done {
		return
	}
	starts, parallel := x.concurrency()
	x.first, x.firstWork, x.startsGoroutines = &first, x.path.Test.Work, starts
	x.concurrent = starts || parallel || len(x.path.Visits) == maxVisits // the rest of the run is unknown
	if x.budget = x.fullBudget(); x.options.Runs == 0 && !starts && x.base.Tests == nil && x.options.Goal == nil {
		x.budget = max(defaultSeeds, min(x.budget, 4*first.cost))
	}
	running := x.output.runningTestName()
	if x.schedules[x.scheduleHash()] = true; first.Verdict == Passes {
		x.learnFinishers()
		x.noteMissingSubtests()
	}
	switch {
	case first.failed():
		x.separateConstantFailures()
	case first.Verdict == Unable && x.skip(running):
		first.Test, first.name = running, running
		x.constant = append(x.constant, &Finding{Run: x.base, Outcome: first})
	case first.Verdict != Passes:
		x.finished = true
	}
	if x.base.Subtests != nil && (x.constant != nil || x.finished && !x.hasExplainedGoal() || !first.hasRun(x.base.Subtests)) {
		x.widen()
		return
	}
	if x.base.Skip == nil || x.shown.Verdict == "" || x.shown.Verdict == Passes {
		x.shown = first
	}
	if x.first != nil && !x.finished {
		x.replay()
	}
}

// runFirst executes the base for the first time, and reports whether that run was neither postponed nor canceled.
func (x *DelaySearch) runFirst() (first Outcome, done bool) {
	runs, spent := x.runs, x.spent
	defer func() { x.cancel, x.slice = nil, 0 }()
	x.cancel, x.spinLimit = x.ctx.Done(), 0
	first = x.runAtSuitablePace()
	if x.slice = 0; errors.Is(x.abandoned, errPostponed) {
		x.runs, x.spent, x.stalled = runs, spent, ""
		return first, false
	}
	timedOut := errors.Is(x.abandoned, errTimeout)
	if timedOut && (x.choosePace(0) || x.passesQuicklyWithOtherSeed()) {
		x.spent, x.stalled = spent, ""
		first = x.try(x.base, true)
	}
	if !timedOut || x.base.Pace > 0 {
		x.spinLimit = spinFactor*x.path.Test.LongestSpin + minSpinLimit
	}
	return first, !errors.Is(x.abandoned, errCanceled)
}

// hasRun reports whether all the named subtests have run and were not skipped.
func (o *Outcome) hasRun(subtests []string) bool {
	return !slices.ContainsFunc(subtests, func(name string) bool {
		return !slices.ContainsFunc(o.Tests, func(t TestResult) bool { return t.Name == name && t.Result != "SKIP" })
	})
}

// skip starts over without a subtest that ends every run, and reports whether that is possible.
func (x *DelaySearch) skip(subtest string) bool {
	if x.test == "" || !strings.Contains(subtest, "/") || len(x.base.Skip) == maxSkips || slices.Contains(x.base.Skip, subtest) {
		return false
	}
	x.base.Skip, x.first, x.stalled = append(slices.Clone(x.base.Skip), subtest), nil, ""
	return true
}

// separateConstantFailures handles a first run that has failed. If another seed passes, that becomes the base. Otherwise
// the search ignores the failures of the first run from now on, so that it can find others.
func (x *DelaySearch) separateConstantFailures() {
	run := x.base
	*x.first = x.withStableNames(run, *x.first)
	first, constant := *x.first, slices.Clone(x.first.failures)
	for i := 0; x.options.Runs != 1 && i < affordable(&first, 1, 30); i++ {
		other := x.nextSeed()
		o := x.try(other, false)
		if o.Verdict == Passes {
			x.base = other
			x.examine(run, first)
			return
		}
		constant = slices.DeleteFunc(constant, func(f Outcome) bool { return !f.Race && o.passes(f.Test) })
	}
	for i := range constant {
		x.constant, x.ignored[constant[i].key()] = append(x.constant, &Finding{Run: run, Outcome: constant[i]}), true
	}
	x.examine(run, x.sift(first))
	for i := range first.failures {
		x.ignored[first.failures[i].key()] = true
	}
	last := &first.failures[len(first.failures)-1]
	if delete(x.ignored, last.key()); last.fatal && last.name == last.Test && x.skip(last.Test) {
		return
	}
	x.ignored[last.key()] = true
	lacksSomething := first.Unsupported != "" || first.Effect != ""
	x.finished = x.finished || last.fatal || x.test == "" || x.options.Runs == 1 || lacksSomething && !first.hasPassingSubtest()
	if first.Verdict == Fails && x.test != "" && x.footprint.Effect == "" {
		x.traceWithProcessors()
	}
}

// passes reports whether a test has ended in a failing run without a failure of its own.
func (o *Outcome) passes(test string) bool {
	return o.failed() && slices.ContainsFunc(o.Tests, func(t TestResult) bool { return t.Name == test && (t.Result == "PASS" || t.Result == "FAIL") }) &&
		!slices.ContainsFunc(o.failures, func(f Outcome) bool { return f.Test == test || f.fatal && isWithin(f.Test, test) })
}

// noteMissingSubtests sets noSubtests after the first run has passed.
func (x *DelaySearch) noteMissingSubtests() {
	if reason, skipped := x.output.allSubtestsSkipped(); skipped && x.test != "" {
		x.noSubtests = cmp.Or(reason, "all of its subtests")
	} else if x.needsSubtest && len(x.output.tests) == 1 {
		x.noSubtests = "it has no matching subtest or fuzz seed"
	}
}

// replay repeats the runs of an earlier search. If one of them still fails, the search is over.
func (x *DelaySearch) replay() {
	var replayed findingSet
	for _, run := range x.replays {
		x.delayLimit = max(x.delayLimit, 2*run.maxDelay()) // an edit may have renumbered the points
		if run.maxDelay() > x.options.Timeouts {
			x.options.Timeouts = 0
		}
		for _, o := range x.withStableNames(run, x.try(run, false)).failures {
			f := &Finding{Run: run, Outcome: o, Least: run.maxDelay(), Cause: CauseReplay}
			if len(run.Tests) > 1 {
				all, _ := x.suite.shuffledTests() // without them, the value of -shuffle is unknown
				f.setOrder(x.test, all)
			}
			if isOwn := run.Tests == nil || o.fatal || o.Race || o.Over || topLevel(o.Test) == x.test; isOwn && (!o.follows || o.likeness > Unlike) {
				replayed.offer(f, 0)
			}
		}
	}
	if x.replays = nil; replayed.best != nil {
		x.found, x.finished = replayed, true
	}
}
