//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// SearchOptions configures a DelaySearch for a goroutine delay that makes a test fail.
type SearchOptions struct {
	// Runs is the budget of a test, in runs. A run that computes a lot counts as several, and explaining a failure takes
	// additional ones. With zero, the budget is 2,000 runs, of which a simple test uses only a part.
	Runs int
	// Latest is the longest goroutine delay to try. Failures that need a longer delay are very rare in practice.
	Latest netsim.Time
	// Timeouts, if not zero, is a lower limit than Latest. A longer delay counts only if the test sleeps instead of waiting
	// for the delayed goroutine, so that it does not trip the timeouts of a correctly synchronized test.
	Timeouts netsim.Time
	// Again, if not nil, is a run that failed in an earlier search. The search repeats it before it tries other runs.
	Again *Run
	// Races, if set, makes the search keep looking for a data race after it has found another kind of failure.
	Races bool
	// Leaks, if set, makes a leaked goroutine a failure. Otherwise it appears in Result.Leak.
	Leaks bool
	// Seeds is the number of seeds for a test that starts no goroutine and always executes the same statements, unless
	// Runs is set. Zero means 500. A test that uses no random numbers gets a fifth of them.
	Seeds int
	// Shuffle selects the first order of Suite.SearchTogether, as for go test -shuffle. Zero means source order. If
	// FixedOrder is set, it is the only order.
	Shuffle    int64
	FixedOrder bool
	// Goal, if not nil, directs the search at known failures.
	Goal *Goal
}

// Result describes what a DelaySearch has found out about one test.
type Result struct {
	Test    string   `json:"test"`
	Verdict Verdict  `json:"verdict"`
	Runs    int      `json:"runs"`
	Places  int      `json:"places"`            // distinct source positions at which a goroutine was delayed
	First   Outcome  `json:"first"`             // outcome of the run without delays
	Finding *Finding `json:"finding,omitempty"` // a failing run, if others pass; the first of Findings
	Needs   bool     `json:"needs,omitempty"`   // the test fails alone, but passes after the preceding tests

	Leak       *Finding `json:"leak,omitempty"`       // a passing run that leaves a goroutine blocked forever
	Concurrent bool     `json:"concurrent,omitempty"` // the test runs more than one goroutine at a time
	Unfinished bool     `json:"unfinished,omitempty"` // the search was canceled before it had used its budget
	Reason     string   `json:"reason,omitempty"`     // explains the verdicts Unable, Untried and Skipped
	// DelayLimit is set if a fast ticker made the search use shorter delays than SearchOptions.Latest.
	DelayLimit netsim.Time `json:"delay_limit_ns,omitempty"`
	// Footprint records the effects of the test outside its process.
	Footprint Footprint `json:"-"`

	// Findings has a run for each failure that occurs only sometimes, the most likely one first. A failure is a subtest
	// and an assertion, or a crash, a hang or a data race. At most MaxSubtests+1 of them have the same assertion.
	Findings []*Finding `json:"-"`
	// Constant lists the failures that occur in every run, and the subtests that the simulator is unable to run.
	Constant []*Finding `json:"-"`
	// RestPasses is set if the other subtests were searched in spite of Constant, and passed.
	RestPasses bool `json:"-"`
	// Pace is the Run.Pace that the test needs.
	Pace netsim.Time `json:"-"`
}

const (
	defaultRuns  = 2000
	defaultSeeds = 500
	// maxDelays is the maximum number of delays in one run.
	maxDelays = 4
	// commonDelay occurs on any busy computer, so it is simulated even if a fast ticker makes that expensive.
	commonDelay = 5 * netsim.Millisecond
	// shortestDelay lets all other goroutines run until they block.
	shortestDelay = 50 * netsim.Microsecond
)

// DelaySearch runs a test repeatedly with different seeds, delays and start times, and looks for the most likely cause
// of each of its failures. It proceeds in rounds, each of which varies one passing run.
type DelaySearch struct {
	*testRunner
	options SearchOptions
	ctx     context.Context // of the current Step
	random  *rand.Rand

	budget, spent, runs int
	round               int
	finished, widened   bool
	elapsed             time.Duration // real time, measured by SearchAll
	replays             []Run

	needsSubtest bool   // the test is a fuzz test, or the pattern selects only subtests
	noSubtests   string // why the first run executed none of the subtests

	first                        *Outcome // of the subtests that are being searched; nil before their first run
	shown                        Outcome  // for Result.First
	paceChosen                   bool
	firstWork                    uint64
	concurrent, startsGoroutines bool
	base                         Run         // the passing run that this round varies
	lastSeed                     uint64      // the highest seed tried
	delayLimit                   netsim.Time // options.Latest, or less if that is too slow to simulate

	schedules map[uint64]bool        // hashes of the paths of undisturbed runs
	attempts  map[attempt]bool       // single delays already tried
	tried     map[delayTarget]int    // how often each target was delayed
	places    map[program.Place]bool // where goroutines were delayed

	pairsDone, librariesDone bool // tryPairs and tryLibraryDelays have nothing left to try

	found       findingSet
	constant    []*Finding
	leak        *Finding
	ignored     map[failureKey]bool     // the failures of the base
	isKnown     func(*Outcome) bool     // if not nil, selects further failures to ignore
	sampled     map[failureKey]*Finding // results of sampleSeeds
	hasLivelock bool                    // one was confirmed
	stalled     string                  // why a run could not be completed
}

// NewDelaySearch prepares a search for goroutine delays that make one test fail. Only the subtests that match pattern
// run.
func (s *Suite) NewDelaySearch(test, pattern string, options SearchOptions) (*DelaySearch, error) {
	r, err := s.newRunner(NarrowPattern(pattern, test))
	if err != nil {
		return nil, err
	}
	r.test, r.leaksFail = test, options.Leaks
	x := newDelaySearch(r, options)
	x.needsSubtest = strings.HasPrefix(test, "Fuzz") || selectsOnlySubtests(pattern, test)
	if options.Goal != nil && !selectsOnlySubtests(pattern, test) {
		x.base.Subtests = options.Goal.Subtests
	}
	if options.Again != nil {
		x.Replay(*options.Again)
	}
	return x, nil
}

func newDelaySearch(r *testRunner, options SearchOptions) *DelaySearch {
	return &DelaySearch{
		testRunner: r, options: options, random: rand.New(rand.NewPCG(1, 2)),
		budget: cmp.Or(options.Runs, defaultRuns), base: Run{Seed: 1}, lastSeed: 1, delayLimit: options.Latest,
		schedules: map[uint64]bool{}, attempts: map[attempt]bool{}, tried: map[delayTarget]int{},
		places: map[program.Place]bool{}, sampled: map[failureKey]*Finding{}, ignored: map[failureKey]bool{},
	}
}

// Replay adds runs that failed in an earlier search, like SearchOptions.Again. Call it before the first Step.
func (x *DelaySearch) Replay(runs ...Run) { x.replays = append(x.replays, runs...) }

// Step runs one round of the search, and reports whether there is more to try. The first step runs the test
// undisturbed.
func (x *DelaySearch) Step(ctx context.Context) bool {
	if x.ctx = ctx; x.finished || ctx.Err() != nil {
		return false
	}
	switch {
	case x.first == nil:
		x.runBaseline()
	case x.concurrent:
		x.runConcurrentRound()
	case x.options.Runs == 0 && !x.footprint.variation.needsSeeds() && len(x.schedules) == 1:
		x.runInvariantRound()
	default:
		x.runSequentialRound()
	}
	if x.path.Visits = nil; ctx.Err() == nil && x.first != nil {
		x.round++
		if x.finished = !x.hasBudget(); x.finished && x.base.Subtests != nil && !x.hasExplainedGoal() {
			x.widen()
		}
	}
	return x.hasBudget()
}

// Result returns the result of the search so far.
func (x *DelaySearch) Result() Result {
	r := Result{
		Test: x.test, Runs: x.runs, Places: len(x.places), Concurrent: x.concurrent, Unfinished: !x.finished,
		First: x.shown, Leak: x.leak, Findings: x.found.sorted(), Constant: x.constant, Pace: x.base.Pace,
	}
	r.Verdict, r.Reason = x.verdictOfBase()
	r.RestPasses = x.constant != nil && r.Verdict == Passes
	switch {
	case len(r.Findings) > 0:
		r.Verdict, r.Finding, r.Reason = r.Findings[0].Outcome.Verdict, r.Findings[0], ""
	case r.First.failed() && x.constant != nil:
		r.Verdict, r.Reason = r.First.Verdict, ""
	}
	for _, f := range r.Findings {
		x.explainFailure(f)
	}
	if x.delayLimit < x.options.Latest {
		r.DelayLimit = x.delayLimit
	}
	if x.leak != nil {
		x.explainFailure(x.leak)
	}
	r.Footprint = x.footprint
	return r
}

// verdictOfBase returns the verdict of the test apart from its findings and the constant failures of its subtests.
func (x *DelaySearch) verdictOfBase() (_ Verdict, reason string) {
	switch first := cmp.Or(x.first, &x.shown); {
	case x.noSubtests != "": // it was searched nevertheless, because it may have checks of its own
		return Skipped, x.noSubtests
	case !x.finished && x.round < 2 && (!x.widened || x.shown.Verdict == ""):
		return Untried, errCanceled.Error()
	case first.failed() && !first.hasPassingSubtest():
		return first.Verdict, ""
	case !first.failed() && first.Verdict != Passes:
		return first.Verdict, first.Message
	case x.stalled != "":
		return Unable, "the first run passed, but a later one could not be completed: " + x.stalled
	case x.options.Runs != 1 && (x.runs == 1 || x.concurrent && len(x.places) == 0):
		return Unable, fmt.Sprintf("the budget of %d runs is too small, because one run of this test counts as %d", x.budget, first.cost)
	}
	return Passes, ""
}

func (x *DelaySearch) hasBudget() bool {
	return !x.finished && x.stalled == "" && x.spent < x.budget && x.ctx.Err() == nil
}

// try executes a run and charges it to the budget. A run that has only ignored failures passes.
func (x *DelaySearch) try(run Run, record bool) Outcome {
	o := x.sift(x.runAndConfirmLivelock(run, record))
	x.runs++
	x.spent += o.cost
	if o.Verdict == Unable && !errors.Is(x.abandoned, errCanceled) && !errors.Is(x.abandoned, errSlowDelay) {
		x.stalled = o.Message
	}
	for _, h := range x.path.Held {
		x.places[h.Place] = true
	}
	if o.Verdict == Passes && len(o.Blocked) > 0 && (x.leak == nil || len(run.Holds) < len(x.leak.Run.Holds)) {
		x.leak = &Finding{Run: run, Outcome: o, Cause: CauseSchedule}
	}
	return o
}

// explore tries a new run, examines its failures, and reports whether it passed.
func (x *DelaySearch) explore(run Run, record bool) bool {
	if x.cancel = x.ctx.Done(); run.maxDelay() > commonDelay {
		x.workLimit = 4*x.firstWork + 20*workPerRun
	}
	o := x.try(run, record)
	x.cancel, x.workLimit = nil, 0
	if errors.Is(x.abandoned, errSlowDelay) {
		x.delayLimit = min(x.delayLimit, max(run.maxDelay()/4, commonDelay))
	}
	switch {
	case !o.failed():
	case x.options.Timeouts > 0 && run.maxDelay() > x.options.Timeouts && len(x.path.Held) > 0:
		x.spareTimeouts(run, &o)
	default:
		if delay := x.examine(run, o); delay > 0 && len(run.Holds) == 1 && x.hasBudget() {
			x.explore(run.withOnlyDelay(delay), false)
		}
	}
	return o.Verdict == Passes
}

// runInvariantRound searches a test that uses nothing that a seed decides. Another seed confirms that: if it executes other
// statements, the ordinary search follows.
func (x *DelaySearch) runInvariantRound() {
	v := &x.footprint.variation
	if x.round == 1 && v.uses(seeded) {
		x.trySeeds()
	} else if x.round == 1 && x.explore(x.nextSeed(), true) {
		x.schedules[x.scheduleHash()] = true
	}
	if v.needsSeeds() || len(x.schedules) > 1 {
		return
	}
	if x.tryClocks(); !v.needsSeeds() && x.ctx.Err() == nil {
		x.budget = x.spent
	}
}

// nextSeed returns an undisturbed run with a new seed.
func (x *DelaySearch) nextSeed() Run {
	x.lastSeed++
	return x.base.withSeed(x.lastSeed)
}
