//go:build !js && !wasip1

package gotest

import (
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// defaultStart is when runs begin: a moment that nothing depends on. It is a Tuesday.
var defaultStart = time.Date(2026, time.March, 17, 10, 22, 33, 450_000_000, time.UTC)

// edgeDates are others, at which tests of dates fail that pass on most days.
var edgeDates = []time.Time{
	defaultStart.Add(540 * time.Millisecond),                              // a second ends soon
	time.Date(2026, time.March, 17, 23, 59, 59, 990_000_000, time.UTC),    // midnight comes
	time.Date(2026, time.May, 31, 9, 0, 0, 0, time.UTC),                   // the next month has no such day
	time.Date(2026, time.October, 25, 0, 30, 0, 0, time.UTC),              // clocks change in Europe
	time.Date(2026, time.December, 31, 23, 59, 59, 990_000_000, time.UTC), // a new year comes
	time.Date(2028, time.February, 29, 12, 0, 0, 0, time.UTC),             // a year has one day more
}

// SecondEnds tells whether all that is special of the moment at which a run begins is that a second ends soon.
func (run *Run) SecondEnds() bool { return run.Clock.Equal(edgeDates[0]) }

// tryDates runs the test at these moments.
func (x *Search) tryDates() {
	for _, at := range edgeDates {
		run := Run{Seed: 1, Clock: at}
		if o := x.try(run, 0); o.failed() {
			x.found, x.over = &Finding{Run: run, Outcome: o}, true
			return
		}
	}
}

// clock sets that of the machine, for the whole run.
func (run *Run) clock(limit netsim.Time) netsim.Fault {
	at := run.Clock
	if at.IsZero() {
		at = defaultStart
	}
	return netsim.Fault{Kind: netsim.Skew, For: limit, Amount: netsim.Time(at.UnixNano() - netsim.DefaultEpoch), Nodes: netsim.Nodes(0)}
}
