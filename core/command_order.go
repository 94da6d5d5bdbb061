package core

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Every open intent makes the entries for its slot larger, so a leader ends transactions before it begins others, and
// limits how many are open. It rejects new transactions that wait for too long (§24).

// priority orders the waiting commands. Lower ones are evaluated first.
type priority uint8

const (
	priorityRelease priority = iota // it removes intents or a decision
	priorityCommit                  // its transaction has locks elsewhere, and takes none here
	prioritySenior                  // its transaction has timed out before, and would lose its place with each attempt
	priorityOrdinary
)

func (c *call) priority() priority {
	switch step := c.step; {
	case step != nil && (step.Kind == hidden.Decide || step.Kind == hidden.Resolve || step.Kind == hidden.Finish):
		return priorityRelease
	case c.commitsAtHome():
		return priorityCommit
	case c.postponedAt != 0 && !c.beginsTransaction(): // or a stream of Commits would starve it
		return priorityCommit
	case c.takesLocks() && step.Senior:
		return prioritySenior
	}
	return priorityOrdinary
}

// inTurn returns the commands that have yet to be evaluated, by priority and then in the order of their arrival.
func (q *commandQueue) inTurn() []*call {
	var first []*call
	ordinary := make([]*call, 0, q.queued.len())
	for _, c := range q.queued.calls {
		switch {
		case !c.awaitsLeader():
		case c.priority() == priorityOrdinary:
			ordinary = append(ordinary, c)
		default:
			first = append(first, c)
		}
	}
	slices.SortStableFunc(first, func(a, b *call) int { return cmp.Compare(a.priority(), b.priority()) })
	return slices.Insert(ordinary, 0, first...)
}

// beginsTransaction reports whether c is a request with which a transaction starts.
func (c *call) beginsTransaction() bool {
	return c.step != nil && (c.step.Kind == hidden.Transact || c.takesLocks() && !c.step.Waits)
}

// exceedsWindow reports whether c must wait until earlier transactions have released their locks.
func (q *commandQueue) exceedsWindow(c *call) bool {
	return c.takesLocks() && !c.step.Waits && !q.window.admits(&c.step.Attempt, q.config.Limits.Intents)
}

// postpone is called for a command that is ready, but for which the entry or the window has no room. It rejects a new
// transaction that has found none for two thirds of its timeout. Rejecting it sooner would only add retries to the load.
func (q *commandQueue) postpone(c *call) {
	c.postponedAt = q.mono
	switch {
	case !c.beginsTransaction() || c.wasLocked || c.lagging:
	case c.shedAt == 0:
		c.shedAt = q.mono + (c.deadline-q.mono)*2/3
	case q.mono >= c.shedAt:
		q.rejectForOverload(c)
	}
}

// isDelayedByLoad reports whether c is waiting only for other commands. Its rejection must then not blame a missing quorum.
func (q *commandQueue) isDelayedByLoad(c *call) bool {
	wasJustPostponed := c.postponedAt != 0 && q.mono-c.postponedAt < q.config.RetryInterval
	return wasJustPostponed && q.obstacles.obstacle(c) == ""
}

func (q *commandQueue) rejectForOverload(c *call) {
	q.probe(ProbeOverloaded)
	q.responder.respond(c, c.rejection(wire.StatusOverloaded, "The shard is overloaded; try again later"))
}
