//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// inLibrary is the column of an interruption point in a library; see Run.Libraries.
const inLibrary = -1

// tryLibraryDelays delays goroutines where dependencies and net/http synchronize: at the first visit to each position,
// and in a later round at the last. The delay only reorders goroutines, so it spares the library's own timeouts. A known
// failure is also sought with the longest delay.
func (x *DelaySearch) tryLibraryDelays() {
	if x.librariesDone || x.base.Pace > 0 || !x.hasBudget() { // further points would change the pace
		return
	}
	x.base.Libraries = true
	defer func() { x.base.Libraries, x.stalled = false, "" }() // the test itself can be simulated
	until, passes := x.spent+x.budget/10, 2
	if x.options.Goal != nil {
		passes = 4
	}
	if !x.explore(x.base, true) {
		x.librariesDone = x.stalled != ""
		return
	}
	schedule := x.scheduleHash()
	all := slices.DeleteFunc(x.candidates(0), func(c *candidate) bool {
		return x.path.Places[c.place].Column != inLibrary || x.tried[c.delayTarget] >= passes
	})
	x.librariesDone = len(all) == 0
	x.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	slices.SortStableFunc(all, func(a, b *candidate) int {
		return cmp.Or(x.tried[a.delayTarget]-x.tried[b.delayTarget], x.rank(a)-x.rank(b))
	})
	for _, c := range all {
		if x.spent >= until || !x.hasBudget() {
			return
		}
		pass := x.tried[c.delayTarget]
		x.tried[c.delayTarget]++
		switch point := c.points[pass%2*(len(c.points)-1)]; {
		case pass%2 == 1 && len(c.points) == 1:
		case pass < 2:
			x.tryDelayOnce(schedule, point, min(reorderingDelay, x.delayLimit))
		default:
			x.tryDelayForGoal(schedule, point, x.delayLimit)
		}
	}
}

// tryDelayForGoal is like tryDelayOnce, but ignores the failures that are not targets of the Goal.
func (x *DelaySearch) tryDelayForGoal(schedule uint64, point uint32, delay netsim.Time) {
	isKnown := x.isKnown
	defer func() { x.isKnown = isKnown }()
	x.isKnown = func(o *Outcome) bool { return o.likeness < SameAssertion || isKnown != nil && isKnown(o) }
	x.tryDelayOnce(schedule, point, delay)
}

// originInModule returns the statement of the module that has led a goroutine to a point of the latest, recorded run: its
// own latest one, or else that of the goroutine that created it, and so on. The result is zero if there is none.
func (r *testRunner) originInModule(goroutine uint64, point uint32) program.Place {
	for _, v := range slices.Backward(r.path.Visits) {
		for start, known := r.path.Test.Starts[goroutine]; known && v.Point <= start.Point; start, known = r.path.Test.Starts[goroutine] {
			goroutine = start.Creator
		}
		if at := r.path.Places[v.Place]; v.Point < point && uint64(v.Goroutine) == goroutine && r.suite.isInModule(at) {
			return at
		}
	}
	return program.Place{}
}
