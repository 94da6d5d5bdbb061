//go:build !js && !wasip1

package gotest

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Options configures a search.
type Options struct {
	// Runs is the maximum number of runs per test. Zero means as many as time allows.
	Runs int
	// Latest is the longest delay to try. Failures that need a longer one are very rare in practice.
	Latest netsim.Time
	// Again, if not nil, is a previously failing run to try first.
	Again *Run
	// Races continues the search for data races even after another kind of failure is found.
	Races bool
}

// Result is the result of a search.
type Result struct {
	Test    string   `json:"test"`
	Verdict Verdict  `json:"verdict"`
	Runs    int      `json:"runs"`
	Places  int      `json:"places"`            // distinct pairs of goroutine and position selected for a delay
	First   Outcome  `json:"first"`             // outcome of the run without delays
	Finding *Finding `json:"finding,omitempty"` // a failing run, if others pass
	Needs   bool     `json:"needs,omitempty"`   // it fails alone, but passes after the preceding tests
}

// Finding is a failing run of a test that passes in other runs.
type Finding struct {
	Run     Run     `json:"run"`
	Outcome Outcome `json:"outcome"`
	// Least is the shortest delay that causes the failure. It is zero if the goroutine order or the start time is
	// enough.
	Least netsim.Time `json:"least_ns"`
	Late  []Late      `json:"late,omitempty"`
	Waits *Wait       `json:"waits,omitempty"`
	// Order lists the tests that must run first, in which case there is no delay. It is nil if the test fails alone.
	Order *Order `json:"order,omitempty"`
}

const (
	// maxPoints is the number of points recorded per run. A search could not try more anyway.
	maxPoints = 200_000
	// rounds is enough to try each of the five delay lengths twice.
	rounds = 10
	// timeSlice is how long Step runs before it lets other searches continue.
	timeSlice = 300 * time.Millisecond
)

// Search runs a test repeatedly, delaying a different goroutine each time, and looks for the failure that needs the
// shortest delay.
type Search struct {
	*runner
	test    string
	options Options
	runs    int
	random  *rand.Rand
	tried   map[visitor]int
	first   *Outcome
	found   *Finding

	round       uint64 // starts at 1
	run         Run    // this round's run, without delays
	delay       netsim.Time
	pending     []uint32 // points still to be tried in this round
	before      *Finding // the best finding before this round
	staleRounds int      // consecutive rounds without a better finding
	over        bool
}

// visitor is a goroutine at a source position.
type visitor struct {
	goroutine uint32
	place     uint64
}

// Search creates a search for one test, limited to the subtests that match pattern.
func (s *Suite) Search(test, pattern string, options Options) (*Search, error) {
	r, err := s.runner(runPattern(test, pattern))
	if err != nil {
		return nil, err
	}
	return &Search{runner: r, test: test, options: options, random: rand.New(rand.NewPCG(1, 2)), tried: map[visitor]int{}, delay: options.Latest}, nil
}

// Step continues the search briefly, and reports whether there is more to try.
func (x *Search) Step(ctx context.Context) bool {
	x.searchDeadline, _ = ctx.Deadline()
	for begin := time.Now(); !x.over && time.Since(begin) < timeSlice; {
		switch {
		case ctx.Err() != nil:
			return false
		case x.options.Runs > 0 && x.runs >= x.options.Runs:
			x.over = true
		case x.first == nil:
			x.begin()
		case len(x.pending) == 0:
			x.nextRound()
		default:
			x.delayNext()
		}
	}
	return !x.over
}

// Result returns the result of the search so far.
func (x *Search) Result() Result {
	r := Result{Test: x.test, Verdict: Untried, Runs: x.runs, Places: len(x.tried)}
	if x.first != nil {
		r.First, r.Verdict = *x.first, x.first.Verdict
	}
	if x.searchDeadline = (time.Time{}); x.found != nil {
		x.blame()
		r.Verdict, r.Finding = x.found.Outcome.Verdict, x.found
	}
	return r
}

func (x *Search) try(run Run, points int) Outcome {
	x.runs++
	return x.play(run, points)
}

// begin runs the test without delays. If it fails, further runs determine whether it depends on the goroutine order
// or always fails.
func (x *Search) begin() {
	begin := x.now()
	first := x.try(Run{Seed: 1}, 0)
	if first.Verdict == Unable && !x.searchDeadline.IsZero() && time.Now().After(x.searchDeadline) && x.now().Sub(begin) < runTimeout {
		x.over = true // the search ran out of time
		return
	}
	x.first = &first
	if x.now().Sub(begin) > runTimeout { // delays are pointless in a CPU-bound test
		x.over = true
		return
	}
	if x.options.Runs == 1 {
		return
	}
	if first.Verdict == Passes {
		if again := x.options.Again; again != nil {
			if o := x.try(*again, 0); o.failed() {
				x.found, x.over = &Finding{Run: *again, Outcome: o, Least: again.maxDelay()}, true
				return
			}
		}
		x.tryDates()
		return
	}
	if x.over = true; first.failed() && x.canPass() {
		x.found = &Finding{Run: Run{Seed: 1}, Outcome: first}
	}
}

// canPass looks for a passing run of a test whose first run failed. It tries other goroutine orders, and short delays
// that let goroutines proceed that would natively run in parallel.
func (x *Search) canPass() bool {
	begin := time.Now()
	goes := func() bool { return time.Since(begin) < 2*runTimeout }
	for seed := uint64(2); seed < 12 && goes(); seed++ {
		if o := x.try(Run{Seed: seed}, 0); o.Verdict == Passes {
			return true
		}
	}
	x.try(Run{Seed: 1}, maxPoints)
	points := x.choosePoints()
	const few = 100
	for _, point := range points[max(0, len(points)-few):] {
		if !goes() {
			break
		}
		if o := x.try(Run{Seed: 1, Holds: []Hold{{Point: point, For: netsim.Millisecond}}}, 0); o.Verdict == Passes {
			return true
		}
	}
	return false
}

// nextRound starts a round with another goroutine order, other visits of the same positions, and another delay,
// because a short delay can hit a window that a longer one skips.
func (x *Search) nextRound() {
	if x.staleRounds++; x.found != x.before {
		x.staleRounds = 0
	}
	if x.round == rounds || x.found != nil && x.staleRounds == 2 && !x.wantsRace() {
		x.over = true // no recent run failed with half the delay
		return
	}
	x.before = x.found
	x.run = Run{Seed: 1 + x.round}
	if x.found == nil || x.wantsRace() {
		x.delay = x.options.Latest >> (3 * (x.round % 5))
	}
	x.round++
	if o := x.try(x.run, maxPoints); o.failed() {
		x.found = &Finding{Run: x.run, Outcome: o}
		if x.over = !x.wantsRace(); x.over {
			return
		}
	}
	x.pending = x.choosePoints()
}

// wantsRace reports whether the search is still looking for a data race.
func (x *Search) wantsRace() bool {
	return x.options.Races && (x.found == nil || !x.found.Outcome.Race)
}

// delayNext runs the test with a delay at the next pending point.
func (x *Search) delayNext() {
	run := x.run
	run.Holds = []Hold{{Point: x.pending[0], For: x.delay}}
	x.pending = x.pending[1:]
	begin := time.Now()
	o := x.try(run, 0)
	if !o.failed() {
		if time.Since(begin) > timeSlice && x.delay > netsim.Millisecond { // long delays are slow if a ticker keeps firing
			x.delay /= 4
		}
		return
	}
	if x.found != nil && x.wantsRace() && !o.Race {
		return
	}
	x.found = x.minimizeDelay(run, o)
	if x.wantsRace() {
		return
	}
	x.delay = x.found.Least / 2 // look for a failure that is more likely
	x.over = x.delay < netsim.Microsecond
}

// choosePoints returns one point for each goroutine and source position of the last run, in chronological order. It
// picks the first visit the first time, the last visit the second time, and a random one after that.
func (x *Search) choosePoints() (points []uint32) {
	visits := map[visitor][]uint32{}
	var order []visitor
	for _, v := range x.path.Visits {
		at := visitor{v.Goroutine, v.Place}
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
