//go:build !js && !wasip1

package gotest

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// maxSleeps limits the consecutive sleeps of a test that one delay outlasts.
const maxSleeps = 4

// spareTimeouts handles the latest run, which has failed with one delay that exceeds options.Timeouts. Such a delay may
// only outlast a sleep of the test, so this tries the limit itself, and then delays that end just after each sleep.
func (x *DelaySearch) spareTimeouts(run Run, o *Outcome) {
	held, races := x.path.Held[0], *o
	races.failures = slices.DeleteFunc(slices.Clone(o.failures), func(f Outcome) bool { return !f.Race })
	x.examine(run, races)
	x.explore(run.withOnlyDelay(x.options.Timeouts), false)
	for i := range o.failures {
		f := &o.failures[i]
		if known := x.found.of(f); f.Race || !x.isWanted(&run, f) || known != nil && known.Least <= x.options.Timeouts && known.Outcome.likeness >= f.likeness {
			continue
		}
		for sleeps, delay := 0, x.options.Timeouts; sleeps < maxSleeps && x.hasBudget(); sleeps++ {
			end := x.endOfSleep(run, held, held.At+delay, f) - held.At
			if end < delay || end > held.For {
				break
			}
			shorter := run.withOnlyDelay(min(end+max(commonDelay, end/10), held.For))
			if other := x.try(shorter, false); other.isSameFailure(f) {
				x.examine(shorter, other)
				break
			}
			delay = shorter.maxDelay()
		}
		return
	}
}

// endOfSleep returns when the test that fails with o wakes up, or zero unless it sleeps at the given time of the run. A
// sleep in a polling loop does not count, because the test is then waiting properly.
func (x *DelaySearch) endOfSleep(run Run, held program.RecordedDelay, at netsim.Time, o *Outcome) netsim.Time {
	for _, g := range waitingTests(parseGoroutines(x.goroutineStacksAt(run, at)), held, o) {
		if g.state != "sleep" || x.suite.isPolling(&g) {
			continue
		}
		x.try(run, true)
		for _, v := range x.path.Visits {
			if uint64(v.Goroutine) == g.number && v.At > at {
				return v.At
			}
		}
		return held.At + held.For // the visit was not recorded
	}
	return 0
}

// isPolling reports whether a goroutine sleeps in a loop that waits for a condition, or in another module, whose loops
// are not known.
func (s *Suite) isPolling(g *dumpedGoroutine) bool {
	return !s.isInModule(g.blockedAt()) || slices.ContainsFunc(g.frames, func(at program.Place) bool { return s.source(at).pollLines[at.Line] })
}
