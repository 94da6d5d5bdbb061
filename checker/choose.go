package checker

import "slices"

// chooser decides levels for a history in which some reads match several writes. Each such read is a choice, and the
// problem is NP-complete. Heuristic guesses find most satisfying assignments, and an exhaustive search handles the
// rest.
//
// Only a graph check is trusted. A level holds if a graph with all choices assigned satisfies it. It is violated if
// every assignment extends a partial one whose graph already violates it.
type chooser struct {
	*index
	limits Limits

	// Shared by all levels. A guess assigns a write to each choice.
	plan       *plan
	certain    []int32           // transactions that happened under any assignment, in causal order
	guesses    map[style][]int32 // nil if the guess exceeded the budget
	unresolved []int             // some choices that a guesser gave up on
	good       []int32           // the last guess that satisfied a level

	level  Level
	budget *budget
	guess  []int32 // the best so far
}

// decide returns the verdict on a level.
func (c *chooser) decide(level Level) Verdict {
	c.level, c.budget = level, newBudget(c.index, c.limits)
	c.budget.effort = 0
	if c.guess = c.good; c.guess == nil {
		c.guess = c.latestWrites()
	}
	if _, v := c.try(c.guess); v.Status != Violated {
		return v
	}
	g, v := c.try(nil)
	if !v.OK() {
		return c.explain(nil) // violated under any assignment
	}
	if c.plan == nil {
		c.plan, c.certain = newPlan(g, max(1, int(min(c.budget.bytes/8/int64(len(c.head)), 1024)))), g.of
	}
	for _, s := range c.styles() {
		if guess := c.guessIn(s); guess != nil {
			if _, v := c.try(guess); v.Status != Violated {
				return v
			}
			c.guess = guess
		}
	}
	for _, i := range c.unresolved {
		if s := c.newSearcher(); c.budget.work(0) && s.refutes(i) {
			return s.refutation()
		}
	}
	if (!level.Implies(Causal) || level == CausalMemory) && c.repair(c.styles()[1]) {
		return holds()
	}
	return c.newSearcher().searchAll()
}

// explain is like try, but spends the extra effort to find a clear, minimal witness.
func (c *chooser) explain(guess []int32) Verdict {
	c.budget = newBudget(c.index, c.limits)
	g, v := c.try(guess)
	return g.minimal(c.level, v)
}

// certainGraph returns the graph of the dependencies that hold under any assignment.
func (c *chooser) certainGraph() *graph {
	c.set(nil)
	return newGraph(c.index, newBudget(c.index, c.limits))
}

// styles returns the guessing styles to try for the level. The last one models the level most closely.
func (c *chooser) styles() []style {
	switch c.level {
	case CausalConvergence:
		return []style{{ordered: true}, {ordered: true, fresh: true}}
	case PRAM, CausalMemory:
		return []style{{ordered: true, fresh: true}, {ordered: true}}
	default:
		return []style{{ordered: true}, {}}
	}
}

// latestWrites gives each read the last write before it in the history.
func (c *chooser) latestWrites() []int32 {
	guess := make([]int32, len(c.choices))
	for i, choice := range c.choices {
		after, _ := slices.BinarySearch(choice.writes, c.head[c.transaction[c.links[choice.link].operation]])
		guess[i] = choice.writes[max(0, after-1)]
	}
	return guess
}

// guessIn returns the cached guess for a style, computing it if needed. It returns nil if the budget is too small.
func (c *chooser) guessIn(s style) []int32 {
	guess, known := c.guesses[s]
	if !known {
		guess = c.replay(s, advice{})
		c.guesses = put(c.guesses, s, guess)
	}
	return guess
}

// replay runs a guesser with half of the remaining steps. It returns nil if they are not enough.
func (c *chooser) replay(s style, a advice) []int32 {
	share := *c.budget
	share.steps /= 2
	if share.spend(int64(len(c.head)) * int64(guessBytes+4*c.plan.width)); share.exhausted() || share.steps <= 0 {
		return nil
	}
	c.set(nil)
	c.budget.steps -= share.steps
	g := newGuesser(c.plan, s, a, &share)
	done := g.run()
	for i, choice := range c.choices {
		reader := c.transaction[c.links[choice.link].operation]
		if g.gaveUp(reader) && len(c.unresolved) < 8 && !slices.Contains(c.unresolved, i) {
			c.unresolved = append(c.unresolved, i)
		}
	}
	if c.budget.steps += share.steps; !done {
		return nil
	}
	return overlay(c.latestWrites(), g.picked)
}

// overlay overwrites guess with the assigned entries of picked, and returns it.
func overlay(guess, picked []int32) []int32 {
	for i, write := range picked {
		if write != unpicked {
			guess[i] = write
		}
	}
	return guess
}

// repair handles the levels that the guesser does not model. It forbids the picks that a violation depends on and
// guesses again, until the level holds or half of the steps are spent. It reports whether the level holds.
func (c *chooser) repair(s style) bool {
	a := advice{previous: c.guess}
	for until := c.budget.steps / 2; a.previous != nil && c.budget.steps > until; a.previous = c.replay(s, a) {
		g, v := c.try(a.previous)
		if v.Status != Violated {
			return v.OK()
		}
		if v.unknownWitness() {
			if v = g.shrunk(c.level, v, witnessEffort/64); v.unknownWitness() {
				return false
			}
		}
		var picks []pick
		for _, i := range c.involvedChoices(v) {
			picks = append(picks, pick{int32(i), a.previous[i]})
		}
		if !a.forbid(picks) {
			return false
		}
	}
	return false
}

// unknownWitness reports whether a verdict only names the node at which a view got stuck.
func (v Verdict) unknownWitness() bool { return v.Edges == nil && v.Rule == CyclicHB }

// guessBytes is the memory that a guess needs per transaction, excluding its clock.
const guessBytes = 80

// set applies a guess to the links. Unpicked choices stay open; a nil guess opens all of them.
func (x *index) set(guess []int32) {
	for i, choice := range x.choices {
		l := &x.links[choice.link]
		if l.kind, l.origin = open, None; guess != nil && guess[i] != unpicked {
			l.kind, l.origin = returned, guess[i]
		}
	}
}

// try checks the history under the assignment of a guess.
func (c *chooser) try(guess []int32) (*graph, Verdict) {
	const stepsPerTry, stepsPerOperation = 500, 8
	c.budget.work(stepsPerTry)
	for range stepsPerOperation + min(c.sessions, 128)/16 {
		c.budget.work(len(c.key))
	}
	c.set(guess)
	g := newGraph(c.index, c.budget)
	v := g.decide(c.level)
	if v.OK() && guess != nil && !slices.Contains(guess, unpicked) {
		c.good = guess
	}
	return g, v
}
