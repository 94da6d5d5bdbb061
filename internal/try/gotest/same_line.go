//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// tryPairs holds two goroutines at the same statement, and releases them in the order of their arrival. With one delay,
// the second goroutine would run to its end first, and so undo its changes, such as those of a variable that it restores.
// Each statement that several goroutines reach gets short delays, and in a later round long ones.
func (x *DelaySearch) tryPairs() {
	limit := min(x.delayLimit, cmp.Or(x.options.Timeouts, x.delayLimit))
	if x.pairsDone || limit < 3*shortestDelay || !x.hasBudget() || !x.explore(x.base, true) {
		return
	}
	totals := []netsim.Time{min(reorderingDelay, limit), limit}
	tries := func(v program.InterruptionPointVisit) int { return x.tried[delayTarget{place: v.Place, paired: true}] }
	shared := slices.DeleteFunc(x.sharedStatements(), func(v program.InterruptionPointVisit) bool { return tries(v) >= len(totals) })
	x.pairsDone = len(shared) == 0
	x.random.Shuffle(len(shared), func(i, j int) { shared[i], shared[j] = shared[j], shared[i] })
	slices.SortStableFunc(shared, func(a, b program.InterruptionPointVisit) int { return tries(a) - tries(b) })
	until := x.spent + x.budget/12
	for _, first := range shared {
		if x.spent >= until || !x.hasBudget() {
			return
		}
		delay := (totals[tries(first)] - shortestDelay) / 2
		x.tried[delayTarget{place: first.Place, paired: true}]++
		run := x.base.withDelay(first.Point, delay)
		if !x.explore(run, true) {
			continue
		}
		if i := slices.IndexFunc(x.path.Visits, func(v program.InterruptionPointVisit) bool {
			return v.Place == first.Place && v.Point > first.Point && v.Goroutine != first.Goroutine && v.At < first.At+delay
		}); i >= 0 {
			x.explore(run.withDelay(x.path.Visits[i].Point, delay+shortestDelay), false)
		}
	}
}

// sharedStatements returns the first visit to each statement of the module that several goroutines reach in the latest,
// recorded run. It leaves out the subtests that run one after the other.
func (x *DelaySearch) sharedStatements() (visits []program.InterruptionPointVisit) {
	type progress struct {
		first  program.InterruptionPointVisit
		shared bool
	}
	_, parallel := x.concurrency()
	places := map[uint64]progress{}
	for _, v := range x.path.Visits {
		switch p, seen := places[v.Place]; {
		case p.shared, seen && p.first.Goroutine == v.Goroutine:
		case !seen, !parallel && x.output.turnAt(p.first.Point) != x.output.turnAt(v.Point):
			places[v.Place] = progress{first: v}
		default:
			places[v.Place] = progress{shared: true}
			if at := x.path.Places[v.Place]; at.Column > 0 && x.suite.isInModule(at) {
				visits = append(visits, p.first)
			}
		}
	}
	return visits
}

// failsLikePair reports whether o has the failure of f in any subtest, provided that f holds two goroutines at the same
// statement. The seed decides which of several parallel subtests arrive there first.
func (o *Outcome) failsLikePair(f *Finding, sites []delaySite) bool {
	return len(sites) == 2 && sites[0].Place == sites[1].Place &&
		slices.ContainsFunc(o.failures, func(other Outcome) bool { return other.key().place == f.Outcome.key().place })
}
