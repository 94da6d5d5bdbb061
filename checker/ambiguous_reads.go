package checker

import "slices"

// ambiguousReadSolver decides levels for a history in which some reads match several writes. Each such read is called a
// choice, and an assignment gives each choice one of its writes. Finding a valid assignment is NP-complete. Heuristic
// guesses find most satisfying assignments, and an exhaustive search handles the rest.
//
// A result is trusted only after a causalGraph has been built and checked for it. A level holds if a graph with all
// choices assigned satisfies it. It is violated if every assignment extends a partial one whose graph already violates
// it.
type ambiguousReadSolver struct {
	*historyIndex
	limits Limits

	// These fields are reused for all consistency levels. A guess lists the assumed write for each ambiguous read.
	plan       *replayPlan
	certain    []int32                     // transactions that happened under any assignment, in causal order
	guesses    map[guessHeuristics][]int32 // nil if the guess exceeded the budget
	unresolved []int                       // some choices that a guesser gave up on
	good       []int32                     // the last guess that satisfied a level

	level  Level
	budget *resourceBudget
	guess  []int32 // the best so far
}

// decide returns the verdict on a consistency level, which holds if it holds for some assignment of writes to the
// ambiguous reads.
func (c *ambiguousReadSolver) decide(level Level) Verdict {
	c.level, c.budget = level, newBudget(c.historyIndex, c.limits)
	c.budget.effort = 0
	if c.guess = c.good; c.guess == nil {
		c.guess = c.guessLatestWrites()
	}
	if _, v := c.checkGuess(c.guess); v.Status != Violated {
		return v
	}
	g, v := c.checkGuess(nil)
	if !v.OK() {
		return c.checkGuessWithMinimalWitness(nil) // violated under any assignment
	}
	if c.plan == nil {
		c.plan, c.certain = newReplayPlan(g, max(1, int(min(c.budget.bytes/8/int64(len(c.head)), 1024)))),
			g.transactionAt
	}
	for _, s := range c.heuristicsForLevel() {
		if guess := c.cachedGuess(s); guess != nil {
			if _, v := c.checkGuess(guess); v.Status != Violated {
				return v
			}
			c.guess = guess
		}
	}
	for _, i := range c.unresolved {
		if s := c.newReadAssignmentSearch(); c.budget.chargeSteps(0) && s.allCandidateWritesViolateLevel(i) {
			return s.violationVerdict()
		}
	}
	if (!level.Implies(Causal) || level == CausalMemory) && c.retryGuessUntilLevelHolds(c.heuristicsForLevel()[1]) {
		return newHoldsVerdict()
	}
	return c.newReadAssignmentSearch().searchAllAssignments()
}

// checkGuessWithMinimalWitness is like checkGuess, but spends the extra effort to find a clear, minimal witness.
func (c *ambiguousReadSolver) checkGuessWithMinimalWitness(guess []int32) Verdict {
	c.budget = newBudget(c.historyIndex, c.limits)
	g, v := c.checkGuess(guess)
	return g.minimizeWitness(c.level, v)
}

// heuristicsForLevel returns the heuristics to try for guessing which writes the ambiguous reads returned. The last one
// models the current consistency level most closely.
func (c *ambiguousReadSolver) heuristicsForLevel() []guessHeuristics {
	switch c.level {
	case CausalConvergence:
		return []guessHeuristics{{ordered: true}, {ordered: true, fresh: true}}
	case PRAM, CausalMemory:
		return []guessHeuristics{{ordered: true, fresh: true}, {ordered: true}}
	default:
		return []guessHeuristics{{ordered: true}, {}}
	}
}

// guessLatestWrites returns a guess that assigns each ambiguous read the last matching write before it in the history.
func (c *ambiguousReadSolver) guessLatestWrites() []int32 {
	guess := make([]int32, len(c.choices))
	for i, choice := range c.choices {
		after, _ := slices.BinarySearch(choice.writes, c.head[c.transaction[c.links[choice.link].operation]])
		guess[i] = choice.writes[max(0, after-1)]
	}
	return guess
}

// cachedGuess returns the assignment of writes to ambiguous reads that the heuristics s produce, and computes it on
// first use. It returns nil if the step or memory limit is too low.
func (c *ambiguousReadSolver) cachedGuess(s guessHeuristics) []int32 {
	guess, known := c.guesses[s]
	if !known {
		guess = c.runGuesser(s, previousGuessResults{})
		c.guesses = setInMap(c.guesses, s, guess)
	}
	return guess
}

// runGuesser runs the heuristic guesser with half of the remaining steps, and returns its assignment of writes to
// reads. It returns nil if the budget is too small.
func (c *ambiguousReadSolver) runGuesser(s guessHeuristics, a previousGuessResults) []int32 {
	share := *c.budget
	share.steps /= 2
	share.chargeBytes(int64(len(c.head)) * int64(guessBytes+4*c.plan.width))
	if share.isOutOfMemory() || share.steps <= 0 {
		return nil
	}
	c.applyGuess(nil)
	c.budget.steps -= share.steps
	g := newReadSourceGuesser(c.plan, s, a, &share)
	done := g.run()
	for i, choice := range c.choices {
		reader := c.transaction[c.links[choice.link].operation]
		if g.hasGivenUpOnTransaction(reader) && len(c.unresolved) < 8 && !slices.Contains(c.unresolved, i) {
			c.unresolved = append(c.unresolved, i)
		}
	}
	if c.budget.steps += share.steps; !done {
		return nil
	}
	return overlayAssignedWrites(c.guessLatestWrites(), g.picked)
}

// overlayAssignedWrites copies each write in picked, other than unpicked, to the same index of guess, and returns
// guess. Both slices hold one write for each ambiguous read.
func overlayAssignedWrites(guess, picked []int32) []int32 {
	for i, write := range picked {
		if write != unpicked {
			guess[i] = write
		}
	}
	return guess
}

// retryGuessUntilLevelHolds searches for an assignment of writes to ambiguous reads that satisfies a level which the
// heuristics do not model. After each violation it forbids the combination of read-write pairings that caused it and
// guesses again, until the level holds or half of the steps are spent. It reports whether the level holds.
func (c *ambiguousReadSolver) retryGuessUntilLevelHolds(s guessHeuristics) bool {
	a := previousGuessResults{previous: c.guess}
	for until := c.budget.steps / 2; a.previous != nil && c.budget.steps > until; a.previous = c.runGuesser(s, a) {
		g, v := c.checkGuess(a.previous)
		if v.Status != Violated {
			return v.OK()
		}
		if v.isViolationWithoutWitness() {
			if v = g.minimizeWitnessWithin(c.level, v, witnessEffort/64); v.isViolationWithoutWitness() {
				return false
			}
		}
		var picks []readWritePairing
		for _, i := range c.ambiguousReadsInViolation(v) {
			picks = append(picks, readWritePairing{int32(i), a.previous[i]})
		}
		if !a.forbidCombination(picks) {
			return false
		}
	}
	return false
}

// isViolationWithoutWitness reports whether v is a violation of PRAM or causal memory that has no edges yet, and names
// only the operation at which the search for a session's order got stuck.
func (v Verdict) isViolationWithoutWitness() bool { return v.Edges == nil && v.Rule == CyclicHB }

// guessBytes is the memory per transaction, excluding its vector clock, that is needed to guess which write each
// ambiguous read returned.
const guessBytes = 80

// applyGuess makes each ambiguous read depend on the write that guess lists for it. A read for which guess lists no
// write stays unresolved, and a nil guess leaves all of them unresolved.
func (x *historyIndex) applyGuess(guess []int32) {
	for i, choice := range x.choices {
		l := &x.links[choice.link]
		if l.kind, l.origin = linkUnresolved, None; guess != nil && guess[i] != unpicked {
			l.kind, l.origin = linkReadsFrom, guess[i]
		}
	}
}

// checkGuess checks the current consistency level, assuming that each ambiguous read returned the write that guess
// lists for it.
func (c *ambiguousReadSolver) checkGuess(guess []int32) (*causalGraph, Verdict) {
	const stepsPerTry, stepsPerOperation = 500, 8
	c.budget.chargeSteps(stepsPerTry)
	for range stepsPerOperation + min(c.sessions, 128)/16 {
		c.budget.chargeSteps(len(c.key))
	}
	c.applyGuess(guess)
	g := newCausalGraph(c.historyIndex, c.budget)
	v := g.decide(c.level)
	if v.OK() && guess != nil && !slices.Contains(guess, unpicked) {
		c.good = guess
	}
	return g, v
}
