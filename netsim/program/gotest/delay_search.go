//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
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
	// Runs is set. Zero means 500.
	Seeds int
	// Shuffle selects the first order of Suite.SearchTogether, as for go test -shuffle. Zero means source order. If
	// FixedOrder is set, it is the only order.
	Shuffle    int64
	FixedOrder bool
}

// Result describes what a DelaySearch has found out about one test.
type Result struct {
	Test    string   `json:"test"`
	Verdict Verdict  `json:"verdict"`
	Runs    int      `json:"runs"`
	Places  int      `json:"places"`            // distinct source positions at which a goroutine was delayed
	First   Outcome  `json:"first"`             // outcome of the run without delays
	Finding *Finding `json:"finding,omitempty"` // a failing run, if others pass
	Needs   bool     `json:"needs,omitempty"`   // the test fails alone, but passes after the preceding tests

	Leak       *Finding `json:"leak,omitempty"`       // a passing run that leaves a goroutine blocked forever
	Concurrent bool     `json:"concurrent,omitempty"` // the test runs more than one goroutine at a time
	Unfinished bool     `json:"unfinished,omitempty"` // the search was canceled before it had used its budget
	Reason     string   `json:"reason,omitempty"`     // explains the verdicts Unable, Untried and Skipped
	// DelayLimit is set if a fast ticker made the search use shorter delays than SearchOptions.Latest.
	DelayLimit netsim.Time `json:"delay_limit_ns,omitempty"`
	// Footprint records the effects of the test outside its process.
	Footprint Footprint `json:"-"`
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

// DelaySearch runs a test repeatedly with different seeds, delays and start times, and looks for its most likely
// failure. It proceeds in rounds, each of which varies one passing run.
type DelaySearch struct {
	*testRunner
	options SearchOptions
	ctx     context.Context // of the current Step
	random  *rand.Rand

	budget, spent, runs int
	round, foundInRound int
	finished            bool
	elapsed             time.Duration // real time, measured by SearchAll

	needsSubtest bool   // the test is a fuzz test, or the pattern selects only subtests
	noSubtests   string // why the first run executed none of the subtests

	first                        *Outcome
	firstWork                    uint64
	concurrent, startsGoroutines bool
	base                         Run         // the passing run that this round varies
	lastSeed                     uint64      // the highest seed tried
	delayLimit                   netsim.Time // options.Latest, or less if that is too slow to simulate

	schedules map[uint64]bool        // hashes of the paths of undisturbed runs
	attempts  map[attempt]bool       // single delays already tried
	tried     map[delayTarget]int    // how often each target was delayed
	places    map[program.Place]bool // where goroutines were delayed

	found, leak *Finding
	sampled     map[string]*Finding // results of sampleSeeds, by Outcome.Position
	hasLivelock bool                // one was confirmed
	stalled     string              // why a run could not be completed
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
	return x, nil
}

func newDelaySearch(r *testRunner, options SearchOptions) *DelaySearch {
	return &DelaySearch{
		testRunner: r, options: options, random: rand.New(rand.NewPCG(1, 2)),
		budget: cmp.Or(options.Runs, defaultRuns), base: Run{Seed: 1}, lastSeed: 1, delayLimit: options.Latest,
		schedules: map[uint64]bool{}, attempts: map[attempt]bool{}, tried: map[delayTarget]int{},
		places: map[program.Place]bool{}, sampled: map[string]*Finding{},
	}
}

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
	default:
		x.runSequentialRound()
	}
	if x.path.Visits = nil; ctx.Err() == nil && x.first != nil {
		x.round++
		x.finished = !x.hasBudget()
	}
	return x.hasBudget()
}

// Result returns the result of the search so far.
func (x *DelaySearch) Result() Result {
	r := Result{Test: x.test, Verdict: Untried, Runs: x.runs, Places: len(x.places), Concurrent: x.concurrent, Unfinished: !x.finished, Leak: x.leak}
	if x.first != nil {
		r.First = *x.first
	}
	switch {
	case x.found != nil:
		x.explainFailure(x.found)
		r.Verdict, r.Finding = x.found.Outcome.Verdict, x.found
	case x.noSubtests != "": // it was searched nevertheless, because it may have checks of its own
		r.Verdict, r.Reason = Skipped, x.noSubtests
	case !x.finished && x.round < 2:
		r.Reason = errCanceled.Error()
	case r.First.failed():
		r.Verdict = r.First.Verdict
	case r.First.Verdict != Passes:
		r.Verdict, r.Reason = r.First.Verdict, r.First.Message
	case x.stalled != "":
		r.Verdict, r.Reason = Unable, "the first run passed, but a later one could not be completed: "+x.stalled
	case x.options.Runs != 1 && (x.runs == 1 || x.concurrent && len(x.places) == 0):
		r.Verdict, r.Reason = Unable, fmt.Sprintf("the budget of %d runs is too small, because one run of this test counts as %d", x.budget, r.First.cost)
	default:
		r.Verdict = Passes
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

func (x *DelaySearch) hasBudget() bool {
	return !x.finished && x.stalled == "" && x.spent < x.budget && x.ctx.Err() == nil
}

// try executes a run and charges it to the budget.
func (x *DelaySearch) try(run Run, record bool) Outcome {
	o := x.runAndConfirmLivelock(run, record)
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

// explore tries a new run, investigates it if it fails, and reports whether it passed.
func (x *DelaySearch) explore(run Run, record bool) bool {
	if x.cancel = x.ctx.Done(); run.maxDelay() > commonDelay {
		x.workLimit = 4*x.firstWork + 20*workPerRun
	}
	o := x.try(run, record)
	x.cancel, x.workLimit = nil, 0
	if errors.Is(x.abandoned, errSlowDelay) {
		x.delayLimit = min(x.delayLimit, max(run.maxDelay()/4, commonDelay))
	}
	if o.failed() && !o.Race && x.tripsTimeout(run) {
		run.Holds = []GoroutineDelay{{run.Holds[0].Point, x.options.Timeouts}}
		return x.explore(run, record)
	}
	if o.failed() {
		x.investigate(run, o)
	}
	return o.Verdict == Passes
}

// tripsTimeout reports whether options.Timeouts rules out the latest run, which has failed.
func (x *DelaySearch) tripsTimeout(run Run) bool {
	if x.options.Timeouts == 0 || run.maxDelay() <= x.options.Timeouts || len(x.path.Held) == 0 {
		return false
	}
	held := x.path.Held[0]
	return !slices.ContainsFunc(parseGoroutines(x.goroutineStacksAt(run, held.At+held.For/2)), func(g dumpedGoroutine) bool {
		return g.isRunningTest() && g.state == "sleep" && g.number != held.Goroutine
	})
}

// runBaseline runs the test undisturbed, and then replays options.Again.
func (x *DelaySearch) runBaseline() {
	x.cancel, x.spinLimit = x.ctx.Done(), 0
	first := x.try(x.base, true)
	if x.slice = 0; errors.Is(x.abandoned, errPostponed) {
		x.runs, x.spent, x.stalled, x.cancel = 0, 0, "", nil
		return
	}
	if errors.Is(x.abandoned, errTimeout) && x.passesQuicklyWithOtherSeed() {
		first = x.try(x.base, true)
	} else {
		x.spinLimit = spinFactor*x.path.Test.LongestSpin + minSpinLimit
	}
	if x.cancel = nil; errors.Is(x.abandoned, errCanceled) {
		return
	}
	starts, parallel := x.concurrency()
	x.first, x.firstWork, x.startsGoroutines = &first, x.path.Test.Work, starts
	x.concurrent = starts || parallel || len(x.path.Visits) == maxVisits // the rest of the run is unknown
	if x.options.Runs == 0 && !starts && x.base.Tests == nil {
		x.budget = max(defaultSeeds, min(x.budget, 4*first.cost))
	}
	if x.schedules[x.scheduleHash()] = true; first.Verdict == Passes {
		x.learnFinishers()
		x.noteMissingSubtests()
	}
	switch again := x.options.Again; {
	case first.failed() && x.options.Runs != 1 && x.findPassingSeed():
		x.investigate(Run{Seed: 1, Tests: x.base.Tests}, first)
	case first.Verdict != Passes:
		if x.finished = true; first.Verdict == Fails && x.test != "" && x.footprint.Effect == "" {
			x.traceWithProcessors()
		}
	case again != nil:
		x.delayLimit = max(x.delayLimit, 2*again.maxDelay()) // an edit may have renumbered the points
		if x.options.Timeouts != 0 && again.maxDelay() > x.options.Timeouts {
			x.options.Timeouts = 0
		}
	}
	if x.options.Again != nil && !x.finished {
		x.replay(*x.options.Again)
	}
}

// noteMissingSubtests sets noSubtests after the first run has passed.
func (x *DelaySearch) noteMissingSubtests() {
	if reason, skipped := x.output.allSubtestsSkipped(); skipped && x.test != "" {
		x.noSubtests = cmp.Or(reason, "all of its subtests")
	} else if x.needsSubtest && len(x.output.tests) == 1 {
		x.noSubtests = "it has no matching subtest or fuzz seed"
	}
}

// replay repeats a run of an earlier search. If it still fails, the search is over.
func (x *DelaySearch) replay(run Run) {
	args := x.program.Args
	if run.Tests != nil {
		x.program.Args = slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return strings.HasPrefix(arg, "-test.run=") })
	}
	if o := x.try(run, false); o.failed() {
		x.found, x.finished = &Finding{Run: run, Outcome: o, Least: run.maxDelay(), Cause: CauseReplay}, true
		if len(run.Tests) > 1 {
			all, _ := x.suite.shuffledTests() // without them, the value of -shuffle is unknown
			x.found.setOrder(x.test, all)
		}
	} else {
		x.program.Args = args
	}
}

// nextSeed returns an undisturbed run with a new seed.
func (x *DelaySearch) nextSeed() Run {
	x.lastSeed++
	return Run{Seed: x.lastSeed, Tests: x.base.Tests}
}

// findPassingSeed reports whether a test whose first run failed passes with another seed, which becomes the base.
func (x *DelaySearch) findPassingSeed() bool {
	for range affordable(x.first, 1, 30) {
		if run := x.nextSeed(); x.try(run, false).Verdict == Passes {
			x.base = run
			return true
		}
	}
	return false
}
