//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// trySeveralDelays adds delays to a run one at a time. Each is at a point that the run reaches after the previous
// delay has begun, so it can be in code that only a delay leads to. Their sum is at most delayLimit.
func (x *DelaySearch) trySeveralDelays() {
	for until := x.spent + min(4*len(x.tried), x.budget/12); x.spent < until; {
		run, after, left := x.nextSeed(), uint32(0), min(x.delayLimit, cmp.Or(x.options.Timeouts, x.delayLimit))
		for x.hasBudget() && x.explore(run, true) && len(run.Holds) < maxDelays && left > 0 {
			if after = x.randomPointAfter(after); after == 0 {
				break
			}
			delay := x.randomDelay(left)
			run, left = run.withDelay(after, delay), left-delay
		}
		if !x.hasBudget() {
			return
		}
	}
}

// tryLateStarts lets each goroutine that the test starts begin at each later step of the test. One delay cannot do that,
// because the steps take almost no simulated time, so a second delay holds the test at that step.
// A third one then pauses the late goroutine, so that the goroutines that it has woken can run too.
func (x *DelaySearch) tryLateStarts() {
	until := x.spent + x.budget/4
	// visit executes a run, and returns the promising candidates among the wanted visits to test files.
	visit := func(run Run, wanted func(program.InterruptionPointVisit, program.Place) bool) []*candidate {
		if x.spent >= until || !x.hasBudget() || !x.explore(run, true) || len(x.path.Held) < len(run.Holds) {
			return nil
		}
		x.path.Visits = slices.DeleteFunc(x.path.Visits, func(v program.InterruptionPointVisit) bool {
			at := x.path.Places[v.Place]
			return !strings.HasSuffix(at.File, "_test.go") || !wanted(v, at)
		})
		return slices.DeleteFunc(x.candidates(0), func(c *candidate) bool { return !c.promising })
	}
	isStart := func(_ program.InterruptionPointVisit, at program.Place) bool {
		return at.Column == 0 && x.delayLimit >= 6*shortestDelay
	}
	inLateGoroutine := func(v program.InterruptionPointVisit, _ program.Place) bool {
		return uint64(v.Goroutine) == x.path.Held[0].Goroutine
	}
	for _, start := range visit(x.base, isStart) {
		late := x.base.withDelay(start.points[0], shortestDelay)
		for _, step := range slices.Backward(visit(late, func(v program.InterruptionPointVisit, at program.Place) bool {
			return at.Column > 0 && v.Point > start.points[0] && v.At < x.path.Test.DelayedUntil
		})) {
			held := late.withDelay(step.points[len(step.points)-1], 4*shortestDelay)
			for _, pause := range visit(held, inLateGoroutine) {
				visit(held.withDelay(pause.points[0], shortestDelay), inLateGoroutine)
			}
		}
	}
}
