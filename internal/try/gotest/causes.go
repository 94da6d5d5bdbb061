//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Finding is a failing run of a test that passes in other runs.
type Finding struct {
	Run     Run     `json:"run"`
	Outcome Outcome `json:"outcome"`
	// Least is the shortest delay that causes the failure; of several delays, the longest. It is zero if the failure
	// needs no delay.
	Least netsim.Time          `json:"least_ns"`
	Late  []DelayedGoroutine   `json:"late,omitempty"`
	Waits *BlockedTestPosition `json:"waits,omitempty"`
	// Order lists the other tests that must run for this test to fail. It is nil if the test can fail on its own.
	Order *OrderDependency `json:"order,omitempty"`

	// Meanwhile is how far another goroutine got during the delay, if the test was not just waiting.
	Meanwhile *Frame `json:"meanwhile,omitempty"`
	// For CauseSeed, MapLoops and RandomCalls are statements of the failing run that appear to range over a map and to
	// use random numbers.
	MapLoops    []Frame `json:"map_loops,omitempty"`
	RandomCalls []Frame `json:"random_calls,omitempty"`

	Cause Cause `json:"cause"`
	// Failures of Seeds undisturbed runs failed in the same way. Both are zero if that was not measured.
	Failures int `json:"failures,omitempty"`
	Seeds    int `json:"seeds,omitempty"`
	// Repeats reports whether a replay of Run failed in the same way.
	Repeats bool `json:"repeats"`

	sites []delaySite
}

// Name returns the full name of the failed test or subtest. A name that differs from run to run ends in "/*".
func (f *Finding) Name() string { return f.Outcome.name }

// Cause is the circumstance that makes a flaky test fail.
type Cause string

// The causes.
const (
	CauseDelay     Cause = "delay"      // the delays of the run
	CauseSeed      Cause = "seed"       // random numbers, map order or the order of goroutines
	CauseStartTime Cause = "start time" // the exact start time
	CauseTick      Cause = "tick"       // a new second begins during the test
	CauseDate      Cause = "date"
	CauseZone      Cause = "zone"
	CauseOrder     Cause = "order"    // other tests
	CauseSchedule  Cause = "schedule" // no single cause was confirmed
	CauseReplay    Cause = "replay"   // the run is SearchOptions.Again, and was not investigated
)

// affordable returns how many runs like o an experiment can use, within the given bounds.
func affordable(o *Outcome, least, most int) int { return max(least, min(most, 400/o.cost)) }

// recurs reports whether each of several variations of a run, numbered from 1, fails like o.
func (x *DelaySearch) recurs(o *Outcome, variation func(i int) Run) bool {
	for i := range affordable(o, 2, 8) {
		if other := x.try(variation(i+1), false); !other.isSameFailure(o) {
			return false
		}
	}
	return true
}

// reproduces reports whether a run fails like f, and if so makes it the run of f.
func (x *DelaySearch) reproduces(f *Finding, run Run) bool {
	o := x.try(run, false)
	same := o.find(&f.Outcome)
	if same == nil || same.likeness < f.Outcome.likeness {
		return false
	}
	f.Run, f.Outcome = run, *same
	return true
}

// investigate determines the cause of a failure.
func (x *DelaySearch) investigate(run Run, o Outcome) {
	if run.Pace > 0 && !o.Race && !x.recursAtSlowerPace(run, &o) {
		x.found.countAttempt(&o)
		return
	}
	f := &Finding{Run: run, Outcome: o, Cause: CauseSchedule}
	for i := len(run.Holds) - 1; i >= 0 && len(f.Run.Holds) > 1; i-- { // the run without any delay is known to pass
		fewer := f.Run
		fewer.Holds = slices.Delete(slices.Clone(fewer.Holds), i, i+1)
		x.reproduces(f, fewer)
	}
	switch twin := x.found.twin(&f.Outcome); {
	case o.Race: // the report is the explanation
	case twin != nil: // another subtest has failed in the same way, and its cause was confirmed
		f.Cause = twin.Cause
		x.minimizeDelays(f, false)
	case len(run.Holds) == 0:
		f.Cause = CauseSeed
		f = cmp.Or(x.sampleSeeds(&o), f)
	default:
		f = x.confirmDelays(f)
	}
	x.offer(f)
}

// confirmDelays returns f with its cause, or an undisturbed run that fails in the same way. A delay also changes the
// clock and the random numbers that a test gets, so it is the cause only if it fails other seeds clearly more often
// than chance does.
func (x *DelaySearch) confirmDelays(f *Finding) *Finding {
	const reliable = 0.9
	effect, plain := x.delayEffect(f), x.sampled[f.Outcome.key()]
	for i := 0; i < 2 && effect >= reliable && plain != nil; i++ { // a frequent failure can seem reliable by chance
		effect = x.delayEffect(f)
	}
	if effect < reliable {
		if plain = x.sampleSeeds(&f.Outcome); plain != nil && effect < 0.3+3*float64(plain.Failures)/float64(plain.Seeds) {
			return plain
		}
	}
	if effect > 0 {
		f.Cause = CauseDelay
		x.minimizeDelays(f, effect < reliable)
	}
	return f
}

// offer keeps f if it is more useful than the best finding so far for its failure.
func (x *DelaySearch) offer(f *Finding) {
	f.Least = f.Run.maxDelay()
	best := x.found.offer(f, x.round)
	if plain := x.sampled[best.Outcome.key()]; plain != nil {
		best.Failures, best.Seeds = plain.Failures, plain.Seeds
	}
	x.finished = x.finished || x.hasReachedGoal(func(f *Finding) bool {
		return f.Outcome.likeness == SameText && (f.Outcome.Race || f.Cause == CauseDelay && f.Least <= shortestDelay)
	})
}

// sampleSeeds measures how often undisturbed runs fail like o. It returns one of them, or nil if none does.
func (x *DelaySearch) sampleSeeds(o *Outcome) *Finding {
	f, known := x.sampled[o.key()]
	if known && (f == nil || f.Outcome.likeness >= o.likeness) {
		return f
	}
	f = &Finding{Outcome: *o, Cause: CauseSeed}
	for f.Seeds < affordable(o, 3, 200) && f.Failures < 10 {
		if f.Seeds++; x.reproduces(f, x.base.withSeed(uint64(f.Seeds))) {
			f.Failures++
		}
	}
	if f.Failures == 0 {
		f = nil
	} else {
		x.checkStartTime(f)
	}
	x.sampled[o.key()] = f
	return f
}

// checkStartTime changes the cause of f if its seed matters only because it selects the start time.
func (x *DelaySearch) checkStartTime(f *Finding) {
	start := x.suite.startTime(&f.Run)
	if x.recurs(&f.Outcome, func(i int) Run {
		run := f.Run.withSeed(x.base.Seed + uint64(i-1))
		run.Clock = start
		return run
	}) {
		f.Cause, f.Run.Clock = CauseStartTime, start
	}
}

// delaySite identifies a delay by its source position, which unlike its point has a meaning in other runs.
type delaySite struct {
	program.Place
	visit int // the number of earlier visits to the position
	delay netsim.Time
}

// delaySites returns the sites of the delays in the latest, recorded run.
func (r *testRunner) delaySites(run *Run) (sites []delaySite) {
	for i, h := range r.path.Held {
		visit, _ := slices.BinarySearch(r.pointsAt(h.Place), run.Holds[i].Point)
		sites = append(sites, delaySite{h.Place, visit, h.For})
	}
	return sites
}

// pointsAt returns the points at which the latest, recorded run passed a position.
func (r *testRunner) pointsAt(at program.Place) (points []uint32) {
	for _, v := range r.path.Visits {
		if r.path.Places[v.Place] == at {
			points = append(points, v.Point)
		}
	}
	return points
}

// delayAtSites replaces the delays of a run with delays at the given sites, as far as it reaches them. It also reports
// whether the run passes without delays.
func (x *DelaySearch) delayAtSites(run Run, sites []delaySite) (_ Run, passes bool) {
	run.Holds, run.Libraries = nil, slices.ContainsFunc(sites, func(site delaySite) bool { return site.Column == inLibrary })
	for _, site := range sites {
		if o := x.try(run, true); o.Verdict != Passes {
			return run, run.Holds != nil
		}
		if points := x.pointsAt(site.Place); len(points) > 0 {
			run = run.withDelay(points[min(site.visit, len(points)-1)], site.delay)
		}
	}
	return run, true
}

// delayEffect returns the fraction of other, passing seeds that fail like f when they get its delays.
func (x *DelaySearch) delayEffect(f *Finding) float64 {
	x.try(f.Run, true)
	sites, wanted := x.delaySites(&f.Run), affordable(&f.Outcome, 2, 16)
	tries, failures := 0, 0
	for i := 0; tries < wanted && i < 8*wanted; i++ {
		if run, passes := x.delayAtSites(x.nextSeed(), sites); passes {
			tries++
			if o := x.try(run, false); o.isSameFailure(&f.Outcome) || o.failsLikePair(f, sites) {
				failures++
			}
		}
	}
	return float64(failures) / float64(wanted)
}

// minimizeDelays shortens each delay of f by bisection, to within one sixteenth of its minimum or to shortestDelay.
// If the failure also depends on chance, each step tries several seeds.
func (x *DelaySearch) minimizeDelays(f *Finding, byChance bool) {
	for i := range f.Run.Holds {
		passes, next := netsim.Time(0), shortestDelay
		for range affordable(&f.Outcome, 4, 20) {
			if fails := f.Run.Holds[i].For; fails-passes <= max(fails/16, shortestDelay) {
				break
			}
			shorter := f.Run
			shorter.Holds = slices.Clone(shorter.Holds)
			if shorter.Holds[i].For = next; !x.reproduces(f, shorter) && !(byChance && x.reproducesWithOtherSeed(f, shorter)) {
				passes = next
			}
			next = max(f.Run.Holds[i].For/8, passes)
			if next < 2*passes {
				next = (passes + f.Run.Holds[i].For) / 2
			}
			next -= next % netsim.Microsecond
		}
	}
}

// reproducesWithOtherSeed is like reproduces, but applies the delays of the run to a few other seeds.
func (x *DelaySearch) reproducesWithOtherSeed(f *Finding, run Run) bool {
	x.try(run, true)
	sites := x.delaySites(&run)
	for range affordable(&f.Outcome, 0, 40) / 8 {
		if other, _ := x.delayAtSites(x.nextSeed(), sites); len(other.Holds) == len(run.Holds) && x.reproduces(f, other) {
			return true
		}
	}
	return false
}
