//go:build !js && !wasip1

package gotest

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Goal describes failures that have occurred elsewhere, such as those in a log. A search then looks for the most likely
// cause of each of these targets, and ends when it has found them all. Its other findings are limited to the subtests of
// the targets, and to ordinary delays.
type Goal struct {
	// Targets is the number of failures.
	Targets int
	// Match returns the index of the target that a failure is most like, and how much. It may be called concurrently.
	Match func(*Outcome) (target int, _ Likeness)
	// Subtests, if not nil, are the full names of the subtests with the targets. They are searched alone at first.
	Subtests []string
	// Near lists positions that the failures point to. Their files begin with the path of the module.
	Near []program.Place
	// Time is when the failures occurred, or zero.
	Time time.Time
}

// Likeness is the degree to which a failure resembles a target of a Goal.
type Likeness int

// The degrees of likeness.
const (
	Unlike        Likeness = iota
	Similar                // it has only the position or only the message, so it may be another failure
	SameAssertion          // it has the position and most of the message
	SameWords              // its message differs only in numbers
	SameText
)

// class merges the degrees that differ only in numbers.
func (l Likeness) class() Likeness { return min(l, SameWords) }

const (
	// ordinaryDelay is the longest delay for a failure that is not a target. It spares timeouts of 100 ms.
	ordinaryDelay = 85 * netsim.Millisecond
	// nearLines is how far a statement near a position of the Goal may precede it.
	nearLines = 20
)

// isWanted reports whether a failure in the given run deserves a finding.
func (x *DelaySearch) isWanted(run *Run, o *Outcome) bool {
	goal := x.options.Goal
	return o.likeness > Unlike ||
		!o.follows && (goal == nil || run.maxDelay() <= ordinaryDelay && (goal.Subtests == nil || goal.includes(o.Test)))
}

// includes reports whether a test is one of the Subtests, or part of one.
func (g *Goal) includes(name string) bool {
	return slices.ContainsFunc(g.Subtests, func(subtest string) bool { return isWithin(name, subtest) })
}

// shorterDelay returns the delay to try after a longer one has caused a failure that is not a target.
func shorterDelay(delay netsim.Time) netsim.Time {
	if delay > ordinaryDelay {
		return max(delay/3, ordinaryDelay)
	}
	return delay / 3
}

// hasReachedGoal reports whether each target has a finding that satisfies the condition.
func (x *DelaySearch) hasReachedGoal(condition func(*Finding) bool) bool {
	reached := 0
	for _, f := range x.found.best {
		if f.Outcome.likeness >= SameAssertion && condition(f) {
			reached++
		}
	}
	return x.options.Goal != nil && reached >= x.options.Goal.Targets
}

// hasExplainedGoal reports whether each target has a convincing finding.
func (x *DelaySearch) hasExplainedGoal() bool { return x.hasReachedGoal((*Finding).IsConvincing) }

// IsConvincing reports whether the finding has the message of its target, and a confirmed cause that occurs on any busy
// computer. Otherwise the target may well have another cause.
func (f *Finding) IsConvincing() bool {
	return f.Outcome.likeness >= SameWords && f.Least <= commonDelay && (f.Cause != CauseSchedule || f.Outcome.Race)
}

// widen starts over with all subtests, because the Goal's subtests may fail, or pass, only together with others.
func (x *DelaySearch) widen() {
	x.base = Run{Seed: 1, Pace: x.base.Pace}
	x.first, x.constant, x.finished, x.widened, x.stalled, x.noSubtests = nil, nil, false, true, "", ""
	x.round, x.found.latestRound, x.spent, x.budget, x.generated = 0, 0, 0, x.fullBudget(), nil
	x.pairsDone, x.librariesDone = false, false
	clear(x.ignored)
	clear(x.sampled)
	clear(x.schedules)
}

// isInGoal reports whether a subtest of the Goal has its turn at a point of the latest, recorded run.
func (x *DelaySearch) isInGoal(point uint32) bool {
	if x.options.Goal == nil {
		return false
	}
	turn := x.output.turnAt(point)
	return turn >= 0 && x.options.Goal.includes(x.output.turns[turn].test)
}

// isNearGoal reports whether a statement is at a position of the Goal, or shortly before one.
func (x *DelaySearch) isNearGoal(at program.Place) bool {
	return x.options.Goal != nil && slices.ContainsFunc(x.options.Goal.Near, func(near program.Place) bool {
		return near.File == at.File && at.Line <= near.Line && near.Line-at.Line <= nearLines
	})
}
