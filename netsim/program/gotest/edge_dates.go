//go:build !js && !wasip1

package gotest

import (
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// defaultStart is the time at which runs start by default: an unremarkable moment on a Tuesday.
var defaultStart = time.Date(2026, time.March, 17, 10, 22, 33, 450_000_000, time.UTC)

// edgeDates are unusual start times for a run. They expose tests that depend on the date but pass on most days.
var edgeDates = []time.Time{
	defaultStart.Add(540 * time.Millisecond),                              // just before a full second
	time.Date(2026, time.March, 17, 23, 59, 59, 990_000_000, time.UTC),    // just before midnight
	time.Date(2026, time.May, 31, 9, 0, 0, 0, time.UTC),                   // the next month has no day 31
	time.Date(2026, time.October, 25, 0, 30, 0, 0, time.UTC),              // daylight saving time ends in Europe
	time.Date(2026, time.December, 31, 23, 59, 59, 990_000_000, time.UTC), // just before the new year
	time.Date(2028, time.February, 29, 12, 0, 0, 0, time.UTC),             // leap day
}

// SecondEnds reports whether the run starts just before the clock reaches a full second, on the default date. A failure
// in such a run is caused by the change from one second to the next, not by the date.
func (run *Run) SecondEnds() bool { return run.Clock.Equal(edgeDates[0]) }

// tryEdgeCaseStartDates runs the test at each of edgeDates, until it fails.
func (x *DelaySearch) tryEdgeCaseStartDates() {
	for _, at := range edgeDates {
		run := Run{Seed: 1, Clock: at}
		if o := x.runAndCountAttempt(run, 0); o.failed() {
			x.found, x.finished = &Finding{Run: run, Outcome: o}, true
			return
		}
	}
}

// clockFault returns the clock skew fault that makes the simulated host's clock start at run.Clock. The fault lasts for
// the whole run.
func (run *Run) clockFault(limit netsim.Time) netsim.Fault {
	at := run.Clock
	if at.IsZero() {
		at = defaultStart
	}
	return netsim.Fault{Kind: netsim.Skew, For: limit, Amount: netsim.Time(at.UnixNano() - netsim.DefaultEpoch), Nodes: netsim.Nodes(0)}
}
