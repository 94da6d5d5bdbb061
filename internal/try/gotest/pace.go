//go:build !js && !wasip1

package gotest

import (
	"errors"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Computation takes almost no simulated time, so a worker that makes expensive calls until a timer stops it would never
// see that timer. Such a test gets a Run.Pace.
const (
	// busyWork is the work without blocking after which a pace is tried.
	busyWork = 20 * workPerRun
	// The paces to try go from fastestPace down to slowestPace, in steps of paceFactor.
	fastestPace, slowestPace, paceFactor = 16 * netsim.Millisecond, netsim.Microsecond, 8
	// minPacedPoints is the least number of statements that fit into the duration of a paced test.
	minPacedPoints = 256
)

// runAtSuitablePace executes the base and records it. If it computes for long, it first chooses a pace.
func (x *DelaySearch) runAtSuitablePace() Outcome {
	if !x.paceChosen && x.test != "" {
		x.busyLimit = busyWork
		o := x.try(x.base, true)
		if x.busyLimit = 0; !errors.Is(x.abandoned, errBusy) {
			return o
		}
		x.runs, x.spent, x.stalled = x.runs-1, x.spent-o.cost, ""
		x.paceChosen = true
		x.choosePace(busyWork)
	}
	return x.try(x.base, true)
}

// choosePace gives the base the fastest pace at which it passes, and reports whether there is one. There is none if the
// computation does not end with time, and so still exceeds the given limit of work.
func (x *DelaySearch) choosePace(limit uint64) bool {
	slice := x.slice
	x.slice, x.busyLimit = 0, limit
	defer func() { x.slice, x.busyLimit = slice, 0 }()
	run := x.base
	for run.Pace = fastestPace; run.Pace >= slowestPace && x.test != ""; run.Pace /= paceFactor {
		switch o := x.runOnce(run, false); {
		case x.abandoned != nil:
			return false
		case o.Verdict == Passes && run.Pace <= o.Took/minPacedPoints:
			x.base.Pace = run.Pace
			return true
		case o.Verdict == Passes: // it does end with time, so a slower pace is worth more work
			x.busyLimit = limit * paceFactor
			run.Pace = min(run.Pace, o.Took/(2*minPacedPoints)/netsim.Microsecond*netsim.Microsecond*paceFactor)
		}
	}
	return false
}

// recursAtSlowerPace reports whether a failure is independent of the pace, which exaggerates the time of other statements.
func (x *DelaySearch) recursAtSlowerPace(run Run, o *Outcome) bool {
	x.try(run, true)
	sites := x.delaySites(&run)
	run.Pace /= paceFactor
	run, _ = x.delayAtSites(run, sites)
	other := x.try(run, false)
	return other.isSameFailure(o)
}
