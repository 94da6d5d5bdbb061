//go:build !js && !wasip1

package gotest

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// SearchOptions configures a DelaySearch for a goroutine delay that makes a test fail.
type SearchOptions struct {
	// Runs is the maximum number of runs per test. Zero means as many as time allows.
	Runs int
	// Latest is the longest goroutine delay to try. Failures that need a longer delay are very rare in practice.
	Latest netsim.Time
	// Again, if not nil, is a run that failed in an earlier search. The search repeats it before it tries other runs.
	Again *Run
	// Races, if set, makes the search keep looking for a data race after it has found another kind of failure.
	Races bool
}

// Result describes what a DelaySearch has found out about one test.
type Result struct {
	Test    string   `json:"test"`
	Verdict Verdict  `json:"verdict"`
	Runs    int      `json:"runs"`
	Places  int      `json:"places"`            // distinct pairs of goroutine and position selected for a delay
	First   Outcome  `json:"first"`             // outcome of the run without delays
	Finding *Finding `json:"finding,omitempty"` // a failing run, if others pass
	Needs   bool     `json:"needs,omitempty"`   // the test fails alone, but passes after the preceding tests
}

// Finding is a failing run of a test that passes in other runs.
type Finding struct {
	Run     Run     `json:"run"`
	Outcome Outcome `json:"outcome"`
	// Least is the shortest delay that causes the failure. It is zero if the goroutine order or the start time is
	// enough.
	Least netsim.Time          `json:"least_ns"`
	Late  []DelayedGoroutine   `json:"late,omitempty"`
	Waits *BlockedTestPosition `json:"waits,omitempty"`
	// Order lists the other tests that must run first for this test to fail. It is nil if the test can fail on its own.
	// If it is set, the failure needs no goroutine delay.
	Order *OrderDependency `json:"order,omitempty"`
}

const (
	// maxPoints is the maximum number of interruption points that one run records. A search would not have time to try
	// a delay at more points than that.
	maxPoints = 200_000
	// maxRounds limits the rounds of a search. A round delays each goroutine once at each of its source positions, by
	// one of five durations, so each duration is tried twice.
	maxRounds = 10
	// timeSlice is the real time for which DelaySearch.Step runs before it returns, so that other searches can
	// continue.
	timeSlice = 300 * time.Millisecond
)

// DelaySearch runs a test repeatedly, delaying a different goroutine each time, and looks for the failure that needs
// the shortest delay.
type DelaySearch struct {
	*testRunner
	test    string
	options SearchOptions
	runs    int
	random  *rand.Rand
	tried   map[goroutinePosition]int
	first   *Outcome
	found   *Finding

	round           uint64 // starts at 1
	run             Run    // this round's run, without delays
	delay           netsim.Time
	pending         []uint32 // points still to be tried in this round
	bestBeforeRound *Finding // the best finding before this round
	staleRounds     int      // consecutive rounds without a better finding
	finished        bool
}

// goroutinePosition is a goroutine at a source position.
type goroutinePosition struct {
	goroutine uint32
	place     uint64
}

// NewDelaySearch prepares a search for goroutine delays that make one test fail. Only the subtests that match pattern
// run.
func (s *Suite) NewDelaySearch(test, pattern string, options SearchOptions) (*DelaySearch, error) {
	r, err := s.newRunner(singleTestPattern(test, pattern))
	if err != nil {
		return nil, err
	}
	return &DelaySearch{testRunner: r, test: test, options: options, random: rand.New(rand.NewPCG(1, 2)), tried: map[goroutinePosition]int{}, delay: options.Latest}, nil
}

// Step continues the search briefly, and reports whether there is more to try.
func (x *DelaySearch) Step(ctx context.Context) bool {
	x.searchDeadline, _ = ctx.Deadline()
	for begin := time.Now(); !x.finished && time.Since(begin) < timeSlice; {
		switch {
		case ctx.Err() != nil:
			return false
		case x.options.Runs > 0 && x.runs >= x.options.Runs:
			x.finished = true
		case x.first == nil:
			x.runBaseline()
		case len(x.pending) == 0:
			x.nextRound()
		default:
			x.tryNextDelayPoint()
		}
	}
	return !x.finished
}

// Result returns the result of the search so far.
func (x *DelaySearch) Result() Result {
	r := Result{Test: x.test, Verdict: Untried, Runs: x.runs, Places: len(x.tried)}
	if x.first != nil {
		r.First, r.Verdict = *x.first, x.first.Verdict
	}
	if x.searchDeadline = (time.Time{}); x.found != nil {
		x.explainFailure()
		r.Verdict, r.Finding = x.found.Outcome.Verdict, x.found
	}
	return r
}

func (x *DelaySearch) runAndCountAttempt(run Run, points int) Outcome {
	x.runs++
	return x.runOnce(run, points)
}

// runBaseline runs the test without delays. If the test fails, further runs determine whether it always fails or
// depends on the goroutine order.
func (x *DelaySearch) runBaseline() {
	begin := x.nowMinusCompileTime()
	first := x.runAndCountAttempt(Run{Seed: 1}, 0)
	if first.Verdict == Unable && !x.searchDeadline.IsZero() && time.Now().After(x.searchDeadline) && x.nowMinusCompileTime().Sub(begin) < runTimeout {
		x.finished = true // the search ran out of time
		return
	}
	x.first = &first
	if x.nowMinusCompileTime().Sub(begin) > runTimeout { // delays are pointless in a CPU-bound test
		x.finished = true
		return
	}
	if x.options.Runs == 1 {
		return
	}
	if first.Verdict == Passes {
		if again := x.options.Again; again != nil {
			if o := x.runAndCountAttempt(*again, 0); o.failed() {
				x.found, x.finished = &Finding{Run: *again, Outcome: o, Least: again.maxDelay()}, true
				return
			}
		}
		x.tryEdgeCaseStartDates()
		return
	}
	if x.finished = true; first.failed() && x.findPassingRun() {
		x.found = &Finding{Run: Run{Seed: 1}, Outcome: first}
	}
}

// findPassingRun reports whether a test whose first run failed passes in any other run. It tries other goroutine
// orders, and short delays, which let goroutines proceed that would run in parallel outside the simulator.
func (x *DelaySearch) findPassingRun() bool {
	begin := time.Now()
	hasTime := func() bool { return time.Since(begin) < 2*runTimeout }
	for seed := uint64(2); seed < 12 && hasTime(); seed++ {
		if o := x.runAndCountAttempt(Run{Seed: seed}, 0); o.Verdict == Passes {
			return true
		}
	}
	x.runAndCountAttempt(Run{Seed: 1}, maxPoints)
	points := x.chooseDelayPoints()
	const maxTries = 100
	for _, point := range points[max(0, len(points)-maxTries):] {
		if !hasTime() {
			break
		}
		if o := x.runAndCountAttempt(Run{Seed: 1, Holds: []GoroutineDelay{{Point: point, For: netsim.Millisecond}}}, 0); o.Verdict == Passes {
			return true
		}
	}
	return false
}

// nextRound starts the next round of the search. Rounds differ in the goroutine order, in the length of the delay, and
// in which pass of a goroutine through a source position is delayed. The length varies because a short delay can hit a
// timing window that a longer one skips.
func (x *DelaySearch) nextRound() {
	if x.staleRounds++; x.found != x.bestBeforeRound {
		x.staleRounds = 0
	}
	if x.round == maxRounds || x.found != nil && x.staleRounds == 2 && !x.isLookingForRace() {
		x.finished = true // no rounds are left, or two rounds found no failure with half the delay
		return
	}
	x.bestBeforeRound = x.found
	x.run = Run{Seed: 1 + x.round}
	if x.found == nil || x.isLookingForRace() {
		x.delay = x.options.Latest >> (3 * (x.round % 5))
	}
	x.round++
	if o := x.runAndCountAttempt(x.run, maxPoints); o.failed() {
		x.found = &Finding{Run: x.run, Outcome: o}
		if x.finished = !x.isLookingForRace(); x.finished {
			return
		}
	}
	x.pending = x.chooseDelayPoints()
}

// isLookingForRace reports whether the search is still looking for a data race.
func (x *DelaySearch) isLookingForRace() bool {
	return x.options.Races && (x.found == nil || !x.found.Outcome.Race)
}

// tryNextDelayPoint runs the test once, delaying a goroutine at the next interruption point that this round has not
// tried yet.
func (x *DelaySearch) tryNextDelayPoint() {
	run := x.run
	run.Holds = []GoroutineDelay{{Point: x.pending[0], For: x.delay}}
	x.pending = x.pending[1:]
	begin := time.Now()
	o := x.runAndCountAttempt(run, 0)
	if !o.failed() {
		if time.Since(begin) > timeSlice && x.delay > netsim.Millisecond { // long delays are slow if a ticker keeps firing
			x.delay /= 4
		}
		return
	}
	if x.found != nil && x.isLookingForRace() && !o.Race {
		return
	}
	x.found = x.minimizeDelay(run, o)
	if x.isLookingForRace() {
		return
	}
	x.delay = x.found.Least / 2 // look for a failure that needs a shorter delay, and so is more likely
	x.finished = x.delay < netsim.Microsecond
}

// chooseDelayPoints returns the interruption points at which to delay a goroutine in this round, in chronological
// order: one for each pair of goroutine and source position in the last run. A goroutine may pass a position many
// times. The first round picks the first pass, the second round the last, and later rounds a random one.
func (x *DelaySearch) chooseDelayPoints() (points []uint32) {
	visits := map[goroutinePosition][]uint32{}
	var order []goroutinePosition
	for _, v := range x.path.Visits {
		at := goroutinePosition{v.Goroutine, v.Place}
		if visits[at] == nil {
			order = append(order, at)
		}
		visits[at] = append(visits[at], v.Point)
	}
	for _, at := range order {
		all := visits[at]
		which := x.random.IntN(len(all))
		switch x.tried[at] {
		case 0:
			which = 0
		case 1:
			which = len(all) - 1
		}
		points = append(points, all[which])
		x.tried[at]++
	}
	return points
}
