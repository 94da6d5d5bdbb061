//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// morning is the time of day at which the run with seed 1 starts.
const morning = 10*time.Hour + 22*time.Minute + 33*time.Second + 450*time.Millisecond

// zones are the time zones to try. In the morning UTC, the first two are on the next and on the previous day, and the
// third has daylight saving time and an offset that is not a whole hour.
var zones = []string{"Pacific/Kiritimati", "Pacific/Pago_Pago", "America/St_Johns"}

// maxTicks limits the moments of a test at which the search lets a new second begin.
const maxTicks = 24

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

// edgeDates returns the next unusual start times after day. They expose tests that pass on most days.
func edgeDates(day time.Time) []time.Time {
	next := func(month time.Month, wanted func(time.Time) bool) time.Time {
		date := day
		for date.Month() != month || !wanted(date) {
			date = date.AddDate(0, 0, 1)
		}
		return date
	}
	isDay := func(n int) func(time.Time) bool { return func(t time.Time) bool { return t.Day() == n } }
	isLastSunday := func(t time.Time) bool { return t.Day() >= 25 && t.Weekday() == time.Sunday }
	const beforeMidnight = 24*time.Hour - 10*time.Millisecond
	return []time.Time{
		day.Add(beforeMidnight),
		next(time.May, isDay(31)).Add(9 * time.Hour),           // the adjacent months have no day 31
		next(time.October, isLastSunday).Add(30 * time.Minute), // daylight saving time ends in Europe
		next(time.December, isDay(31)).Add(beforeMidnight),
		next(time.February, isDay(29)).Add(12 * time.Hour),
	}
}

// tryClocks runs the base with a new second beginning between two statements, in other time zones, on edge dates, and at
// the time of the Goal.
func (x *DelaySearch) tryClocks() {
	if !x.hasBudget() || !x.explore(x.base, true) {
		return
	}
	until, ticks := x.spent+x.budget/4, x.tickTimes()
	attempt := func(clock time.Time, zone string, cause Cause, least Likeness) {
		if !x.hasBudget() || x.spent > until {
			return
		}
		run := x.base
		run.Clock, run.Zone = clock, zone
		o := x.withStableNames(run, x.try(run, false))
		for i := range o.failures {
			if f := &o.failures[i]; f.likeness >= least && x.isWanted(&run, f) && x.found.mayImprove(&run, f) {
				x.investigateClock(&Finding{Run: run, Outcome: *f, Cause: cause})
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

// investigateClock confirms the cause of a failure from tryClocks: the failure must recur when irrelevant details
// change.
func (x *DelaySearch) investigateClock(f *Finding) {
	if f.Cause == CauseDate {
		control := f.Run
		control.Clock = f.Run.Clock.Truncate(24*time.Hour).AddDate(0, 0, 10).Add(morning)
		if o := x.try(control, false); o.isSameFailure(&f.Outcome) {
			x.found.countAttempt(&f.Outcome)
			return // an ordinary day fails too, so a fixture has expired by then
		}
	}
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
