//go:build !js && !wasip1

package gotest

import (
	"cmp"

	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	// A test that is known to fail gets goalRounds rounds, unless the failure is found.
	defaultRounds, goalRounds = 10, 40
	// The first round has few seeds, so that each test of a package soon has had one round.
	firstSeeds, seedsPerRound = 4, 25
	// Tests that use only the clock and the order of maps get 1/fewSeedsShare of the seeds.
	fewSeedsShare = 5
)

// attempt is a delay in a run whose undisturbed path has the given hash.
type attempt struct {
	schedule uint64
	GoroutineDelay
}

// runSequentialRound searches a test with one goroutine, which only time and random numbers can fail, in two rounds.
func (x *DelaySearch) runSequentialRound() {
	if x.round == 1 {
		x.trySingleDelays(x.delayLimit)
		x.trySeeds()
		return
	}
	x.tryClocks()
	switch seeds := cmp.Or(x.options.Seeds, defaultSeeds); {
	case x.options.Runs > 0:
	case x.options.Goal == nil && !x.footprint.variation.needsManySeeds():
		x.budget = min(x.budget, x.spent+seeds/fewSeedsShare)
	case len(x.schedules) == 1:
		x.budget = min(x.budget, x.spent+seeds)
	}
	for !x.hasExplainedGoal() && x.hasBudget() {
		x.explore(x.nextSeed(), false)
	}
	x.finished = x.ctx.Err() == nil
}

// runConcurrentRound delays each goroutine of the base run at each of its positions, and then selects the next base.
func (x *DelaySearch) runConcurrentRound() {
	if x.round == 2 {
		x.tryClocks()
		x.tryLateStarts()
		x.tryStartsInSubtests()
	}
	exhausted := x.trySingleDelays(x.roundDelay())
	if !x.hasExplainedGoal() && (exhausted || x.round > 1) {
		x.tryPairs()
		x.tryLibraryDelays()
	}
	if x.round > 1 && !x.hasExplainedGoal() && (exhausted || x.round%2 == 1) {
		x.trySeveralDelays()
	}
	x.trySeeds()
	x.findAffectedSubtests()
	rounds := defaultRounds
	if x.options.Goal != nil && !x.hasReachedGoal(func(*Finding) bool { return true }) {
		rounds = goalRounds
	}
	if x.options.Runs == 0 && x.round >= rounds || x.hasExplainedGoal() && x.round > x.found.latestRound+1 {
		x.finished = true
	}
}

// roundDelay returns the delay of this round. It varies, because a short delay can hit a window that a long one skips.
func (x *DelaySearch) roundDelay() netsim.Time {
	schedule := []netsim.Time{x.delayLimit, x.delayLimit, shortestDelay, x.delayLimit / 8, x.delayLimit, x.delayLimit / 64, x.delayLimit / 2}
	if x.round <= len(schedule) {
		return max(schedule[x.round-1], shortestDelay)
	}
	return x.randomDelay(x.delayLimit)
}

// randomDelay returns a delay up to limit, with a roughly uniform logarithm.
func (x *DelaySearch) randomDelay(limit netsim.Time) netsim.Time {
	upper := limit >> x.random.IntN(13)
	return max(upper-netsim.Time(x.random.Int64N(int64(upper)/2+1)), min(limit, shortestDelay))
}

// trySeeds runs the test undisturbed. The first seed with a new schedule becomes the base, or else the last one.
func (x *DelaySearch) trySeeds() {
	isNew, seeds := false, seedsPerRound
	if x.round == 1 {
		seeds = firstSeeds
	}
	for i, until := 0, x.spent+4*seeds; i < seeds && x.spent < until && x.hasBudget(); i++ {
		if run := x.nextSeed(); x.explore(run, !isNew) && !isNew {
			hash := x.scheduleHash()
			x.base, isNew, x.schedules[hash] = run, !x.schedules[hash], true
		}
	}
}

// trySingleDelays runs the base once for each candidate, and reports whether a round's share of the budget covered
// them all.
func (x *DelaySearch) trySingleDelays(delay netsim.Time) (exhausted bool) {
	if !x.hasBudget() || !x.explore(x.base, true) {
		return false
	}
	schedule, until := x.scheduleHash(), x.spent+x.budget/3
	for _, c := range x.chooseCandidates() {
		if delay = min(delay, x.delayLimit); !x.hasBudget() || x.spent > until {
			return false
		}
		x.tried[c.delayTarget]++
		x.tryDelayOnce(schedule, c.point, delay)
	}
	return true
}

// tryDelayOnce explores the base with one delay, unless a base with the same schedule has had it.
func (x *DelaySearch) tryDelayOnce(schedule uint64, point uint32, delay netsim.Time) {
	if a := (attempt{schedule, GoroutineDelay{point, delay}}); !x.attempts[a] {
		x.attempts[a] = true
		x.explore(x.base.withDelay(point, delay), false)
	}
}
