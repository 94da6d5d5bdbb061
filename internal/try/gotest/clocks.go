//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// morning is the time of day at which the run with seed 1 starts.
const morning = 10*time.Hour + 22*time.Minute + 33*time.Second + 450*time.Millisecond

// zones are the time zones to try. In the morning UTC, the first two are on the next and on the previous day, and the
// third has daylight saving time and an offset that is not a whole hour.
var zones = []string{"Pacific/Kiritimati", "Pacific/Pago_Pago", "America/St_Johns"}

// maxTicks and maxWaits limit the moments of a test at which the search lets a new second and a new year begin.
const maxTicks, maxWaits = 24, 6

// minWait is the shortest wait in which a new year begins. Midnight practically never falls into a shorter one.
const minWait = 10 * netsim.Millisecond

// startTime returns the time at which a run starts. It varies with the seed, because tests seed random numbers from it.
func (s *Suite) startTime(run *Run) time.Time {
	if !run.Clock.IsZero() {
		return run.Clock
	}
	start := cmp.Or(run.Day, s.Day).Add(morning)
	if run.Seed == 1 {
		return start
	}
	return start.Add(time.Second + time.Duration(netsim.Seed(run.Seed).At(0)%uint64(20*time.Minute)))
}

// SecondEnds reports whether the start time of the run was chosen so that a new second begins during the test. A
// failure in such a run is caused by that tick, not by the date.
func (run *Run) SecondEnds() bool {
	return run.Clock.Sub(run.Clock.Truncate(24*time.Hour)).Truncate(time.Second) == morning.Truncate(time.Second)
}

// tryClocks runs the base with a new second beginning between two statements, in other time zones, at the time of the Goal,
// on edge dates, with a new year beginning during a wait, and when daylight saving time changes. It leaves out the local zones
// if the test does not use them.
func (x *DelaySearch) tryClocks() {
	v := &x.footprint.variation
	if !v.uses(program.VariesWithClock|program.VariesWithZone) || !x.hasBudget() || !x.explore(x.base, true) {
		return
	}
	until, ticks, waits, loaded := x.spent+x.budget/4, x.tickTimes(), x.waitTimes(), x.path.Test.Zones
	attempt := func(clock time.Time, zone string, cause Cause, least Likeness) {
		if !x.hasBudget() || x.spent > until || zone != "" && !v.uses(program.VariesWithZone) {
			return
		}
		run := x.base
		run.Clock, run.Zone = clock, zone
		o := x.withStableNames(run, x.try(run, false))
		for i := range o.failures {
			if f := &o.failures[i]; f.likeness >= least && x.isWanted(&run, f) && x.found.mayImprove(&run, f) {
				found := &Finding{Run: run, Outcome: *f, Cause: cause}
				if cause != CauseDate || !x.hasExpired(found) {
					x.investigateClock(found)
				}
			}
		}
	}
	nextSecond := x.suite.Day.Add(morning.Truncate(time.Second) + time.Second)
	for _, at := range ticks {
		attempt(nextSecond.Add(-(at.Duration()+10)%time.Second), "", CauseTick, Unlike)
	}
	for _, zone := range zones {
		attempt(time.Time{}, zone, CauseZone, Unlike)
	}
	for _, date := range edgeDates(x.suite.Day) {
		attempt(date, "", CauseDate, Unlike)
	}
	if goal := x.options.Goal; goal != nil && !goal.Time.IsZero() { // today's fixtures may fail in other ways on that day
		attempt(goal.Time.UTC(), "", CauseDate, SameAssertion)
	}
	for _, at := range waits {
		attempt(nextYear(x.suite.Day).Add(-at.Duration()), "", CauseDate, Unlike)
	}
	for _, run := range seasonalRuns(x.suite.Day, loaded) {
		attempt(run.Clock, run.Zone, CauseDate, Unlike)
	}
	for i := 0; i < len(ticks) && x.options.Goal != nil; i++ { // too rare to report, unless it has happened
		attempt(nextYear(x.suite.Day).Add(-ticks[i].Duration()-10), "", CauseDate, SameAssertion)
	}
}

// tickTimes returns times of the latest, recorded run that may lie between two reads of the clock.
func (x *DelaySearch) tickTimes() (times []netsim.Time) {
	seen := map[uint64]bool{}
	for i, v := range x.path.Visits {
		if previous := x.path.Visits[max(0, i-1)]; previous.At != v.At && previous.Goroutine == v.Goroutine && !seen[v.Place] {
			seen[v.Place], times = true, append(times, v.At)
		}
	}
	x.random.Shuffle(len(times), func(i, j int) { times[i], times[j] = times[j], times[i] })
	return times[:min(len(times), affordable(x.first, 2, maxTicks))]
}

// waitTimes returns the middles of the longest waits of the tests in the latest, recorded run.
func (x *DelaySearch) waitTimes() (times []netsim.Time) {
	var waits []netsim.Range
	for i, v := range x.path.Visits {
		wait := netsim.Range{Min: v.At, Max: x.path.Test.EndedAt}
		if i+1 < len(x.path.Visits) {
			wait.Max = min(wait.Max, x.path.Visits[i+1].At)
		}
		if wait.Max-wait.Min >= minWait {
			waits = append(waits, wait)
		}
	}
	slices.SortStableFunc(waits, func(a, b netsim.Range) int { return cmp.Compare(b.Max-b.Min, a.Max-a.Min) })
	for _, wait := range waits[:min(len(waits), maxWaits)] {
		times = append(times, (wait.Min+wait.Max)/2)
	}
	return times
}

// hasExpired reports whether a failure on an edge date also occurs on ordinary days in two later months. Then a fixture
// has expired, or the zone is the cause.
func (x *DelaySearch) hasExpired(f *Finding) bool {
	return !slices.ContainsFunc([]int{10, 45}, func(days int) bool {
		control := f.Run
		control.Clock = f.Run.Clock.Truncate(24*time.Hour).AddDate(0, 0, days).Add(morning)
		o := x.try(control, false)
		return !o.isSameFailure(&f.Outcome)
	})
}

// investigateClock confirms the cause of a failure from tryClocks: the failure must recur when irrelevant details
// change.
func (x *DelaySearch) investigateClock(f *Finding) {
	confirmed := x.recurs(&f.Outcome, func(i int) Run {
		run := f.Run
		switch f.Cause {
		case CauseTick:
			run.Clock = run.Clock.Add(time.Duration(i) * time.Second)
		case CauseDate:
			run.Clock = run.Clock.Add(time.Duration(i))
		default:
			run.Seed += uint64(i)
		}
		return run
	})
	if !confirmed {
		f.Cause = CauseSchedule
		f = cmp.Or(x.sampleSeeds(&f.Outcome), f)
	}
	x.offer(f)
}
