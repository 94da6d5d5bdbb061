//go:build !js && !wasip1

package gotest

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Options say how long a search is.
type Options struct {
	// Runs are the most for one test; 0: as many as there is time for.
	Runs int
	// Latest is how late a goroutine may be. What needs more than that happens hardly ever.
	Latest netsim.Time
	// Again is a run to begin with, which failed before; nil: none.
	Again *Run
	// Races are looked for, also after a failure that is none.
	Races bool
}

// Result is what a search came to.
type Result struct {
	Test    string   `json:"test"`
	Verdict Verdict  `json:"verdict"`
	Runs    int      `json:"runs"`
	Places  int      `json:"places"`            // where a goroutine was late, each goroutine apart
	First   Outcome  `json:"first"`             // of the run in which nobody is late
	Finding *Finding `json:"finding,omitempty"` // a run that fails, though others pass
	Needs   bool     `json:"needs,omitempty"`   // it fails alone, and passes after the tests that come before it
}

// Finding is a run that fails, though others pass.
type Finding struct {
	Run     Run     `json:"run"`
	Outcome Outcome `json:"outcome"`
	// Least is how late a goroutine has to be. Zero: the order in which goroutines run is enough, or the time of the day.
	Least netsim.Time `json:"least_ns"`
	Late  []Late      `json:"late,omitempty"`
	Waits *Wait       `json:"waits,omitempty"`
	// Order has the tests that have to run before it. Then nobody is late; nil: it fails alone.
	Order *Order `json:"order,omitempty"`
}

const (
	// maxPoints are noted of a run: a search cannot try more anyway.
	maxPoints = 200_000
	// rounds are as many as have all lengths of delays twice.
	rounds = 10
	// timeSlice is how long a search goes on before others have their turn.
	timeSlice = 300 * time.Millisecond
)

// Search runs a test again and again, each time with another goroutine that is late, and looks for the failure that needs the
// least.
type Search struct {
	*runner
	test    string
	options Options
	runs    int
	random  *rand.Rand
	tried   map[visitor]int
	first   *Outcome
	found   *Finding

	round       uint64 // from 1
	run         Run    // of this round, with nobody late
	delay       netsim.Time
	pending     []uint32 // the points of this round at which somebody is still to be late
	before      *Finding // what was found before this round
	staleRounds int      // how many rounds have found nothing better
	over        bool
}

// visitor is a goroutine at a place.
type visitor struct {
	goroutine uint32
	place     uint64
}

// Search makes the search of one test, and of those of its subtests that a pattern names.
func (s *Suite) Search(test, pattern string, options Options) (*Search, error) {
	r, err := s.runner(runPattern(test, pattern))
	if err != nil {
		return nil, err
	}
	return &Search{runner: r, test: test, options: options, random: rand.New(rand.NewPCG(1, 2)), tried: map[visitor]int{}, delay: options.Latest}, nil
}

// Step goes on for a moment, and tells whether there is more to try.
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

// Result is what the search has come to.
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

// begin runs the test as it is. If it fails it is tried again: then the order of goroutines decides, or it is just broken.
func (x *Search) begin() {
	begin := x.now()
	first := x.try(Run{Seed: 1}, 0)
	if first.Verdict == Unable && !x.searchDeadline.IsZero() && time.Now().After(x.searchDeadline) && x.now().Sub(begin) < runTimeout {
		x.over = true // there was no time for it
		return
	}
	x.first = &first
	if x.now().Sub(begin) > runTimeout { // who only computes is late nowhere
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

// canPass looks for a run that passes where the first one failed: in another order, or since somebody lets others go ahead, who
// natively work at the same time.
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

// nextRound begins a round: another order of goroutines, other visits of the same places, and another delay, since a short one can
// meet what a longer one leaves behind.
func (x *Search) nextRound() {
	if x.staleRounds++; x.found != x.before {
		x.staleRounds = 0
	}
	if x.round == rounds || x.found != nil && x.staleRounds == 2 && !x.wantsRace() {
		x.over = true // nothing that was tried since needs less by half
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

// wantsRace tells whether a race is still worth more than what was found.
func (x *Search) wantsRace() bool {
	return x.options.Races && (x.found == nil || !x.found.Outcome.Race)
}

// delayNext has the next goroutine be late.
func (x *Search) delayNext() {
	run := x.run
	run.Holds = []Hold{{Point: x.pending[0], For: x.delay}}
	x.pending = x.pending[1:]
	begin := time.Now()
	o := x.try(run, 0)
	if !o.failed() {
		if time.Since(begin) > timeSlice && x.delay > netsim.Millisecond { // a ticker goes on all the while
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
	x.delay = x.found.Least / 2 // is there something that happens more often?
	x.over = x.delay < netsim.Microsecond
}

// choosePoints returns a point for each goroutine and place of the last run, in the order of time: the first visit at first, then the
// last one, then any.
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
