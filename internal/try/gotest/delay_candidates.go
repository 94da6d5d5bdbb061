//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// delayTarget is a source position, as reached by one kind of goroutine.
type delayTarget struct {
	role  uint64 // the first position that the goroutine passed
	place uint64
	// inGoal is set if a subtest with a failure of the Goal is running.
	inGoal bool
	// paired is set if two goroutines are held at the position.
	paired bool
}

// candidate is a target, with the interruption points at which a recorded run reached it.
type candidate struct {
	delayTarget
	points []uint32
	point  uint32 // the one to try
	// promising is set if the statement starts a goroutine, synchronizes, or follows a system call or a goroutine switch.
	// A delay before any other statement usually has the same effect as one before the next promising statement.
	promising bool
}

// mainGoroutine runs the initialization of packages and TestMain.
const mainGoroutine = 1

// concurrency reports whether the latest, recorded run had goroutines besides those of its tests, and whether several
// of the tests were parallel. It ignores the goroutines that end within the initialization of a dependency.
func (r *testRunner) concurrency() (startsGoroutines, parallel bool) {
	goroutines := map[uint32]bool{mainGoroutine: true}
	hasOwn := r.footprint.variation.own&program.VariesWithSchedule != 0
	for _, v := range r.path.Visits {
		goroutines[v.Goroutine] = true
		startsGoroutines = startsGoroutines || hasOwn && r.path.Places[v.Place].Column == 0
	}
	return startsGoroutines || len(goroutines) > 1+len(r.output.tests), r.parallelTests() > 1
}

// scheduleHash identifies the sequence of statements in the latest, recorded run.
func (r *testRunner) scheduleHash() uint64 {
	var hash netsim.Seed
	for _, v := range r.path.Visits {
		hash = netsim.Seed(hash.At(uint64(v.Goroutine), v.Place))
	}
	return uint64(hash)
}

// candidates groups the visits of the latest, recorded run that follow the given point, in chronological order.
func (x *DelaySearch) candidates(after uint32) (all []*candidate) {
	roles, byTarget := map[uint32]uint64{}, map[delayTarget]*candidate{}
	for i, v := range x.path.Visits {
		if roles[v.Goroutine] == 0 {
			roles[v.Goroutine] = v.Place
		}
		previous := x.path.Visits[max(0, i-1)]
		resumed := previous.At != v.At || previous.Goroutine != v.Goroutine
		if v.Point <= after || !x.concurrent && (!resumed || previous.Goroutine != v.Goroutine) {
			continue // a lone goroutine notices a delay only between two reads of the clock
		}
		target := delayTarget{role: roles[v.Goroutine], place: v.Place, inGoal: x.isInGoal(v.Point)}
		c := byTarget[target]
		if c == nil {
			at := x.path.Places[v.Place]
			c = &candidate{delayTarget: target, promising: at.Column == 0 || x.suite.source(at).syncLines[at.Line] || x.isNearGoal(at)}
			byTarget[target], all = c, append(all, c)
		}
		c.points, c.promising = append(c.points, v.Point), c.promising || resumed
	}
	return all
}

// chooseCandidates returns the delays for a round: all promising candidates and some others, the least tried first. A
// target is delayed at its first visit, the next time at its last, and then at random ones.
func (x *DelaySearch) chooseCandidates() []*candidate {
	var promising, others []*candidate
	all := x.candidates(0)
	if len(all)*x.first.cost > x.budget/3 { // do not spend the whole round on the setup of the test
		x.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	}
	slices.SortStableFunc(all, func(a, b *candidate) int {
		return cmp.Or(x.tried[a.delayTarget]-x.tried[b.delayTarget], x.rank(a)-x.rank(b))
	})
	for _, c := range all {
		switch x.tried[c.delayTarget] {
		case 0:
			c.point = c.points[0]
		case 1:
			c.point = c.points[len(c.points)-1]
		default:
			c.point = c.points[x.random.IntN(len(c.points))]
		}
		if c.promising {
			promising = append(promising, c)
		} else {
			others = append(others, c)
		}
	}
	return append(promising, others[:min(len(others), 20+len(promising)/3)]...)
}

// rank orders candidates: the module's go statements come first, then the statements near the Goal, and those of other
// modules last. All candidates in the subtests of the Goal precede the others.
func (x *DelaySearch) rank(c *candidate) (rank int) {
	switch at := x.path.Places[c.place]; {
	case !x.suite.isInModule(at):
		rank = 3
	case at.Column == 0:
	case x.isNearGoal(at):
		rank = 1
	default:
		rank = 2
	}
	if !c.inGoal {
		rank += 4
	}
	return rank
}

// randomPointAfter returns a promising point of the latest, recorded run that follows the given one, or 0.
func (x *DelaySearch) randomPointAfter(after uint32) uint32 {
	all := slices.DeleteFunc(x.candidates(after), func(c *candidate) bool { return !c.promising })
	if len(all) == 0 {
		return 0
	}
	points := all[x.random.IntN(len(all))].points
	return points[x.random.IntN(len(points))]
}
