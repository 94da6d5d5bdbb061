package checker

import "fmt"

// CheckCausal decides whether a history is causally convergent, within the default limits. If the history is
// malformed, nothing is decided, and the error wraps ErrMalformed and describes the problem.
func CheckCausal(history History) (Verdict, error) {
	return CheckCausalWithin(history, Limits{})
}

// CheckCausalWithin is CheckCausal with limits: a history that needs more gets an Undecided verdict.
func CheckCausalWithin(history History, limits Limits) (Verdict, error) {
	c, err := newHistoryCheck(history, limits)
	if err != nil {
		return undecidedVerdict("the history is malformed"), err
	}
	return c.decide(CausalConvergence), nil
}

// historyCheck holds the state for checking one history against the levels that need neither real time nor a serial
// order: the causal levels, the session guarantees, PRAM, read committed and read atomic.
type historyCheck struct {
	limits  Limits
	index   *historyIndex        // nil if the history exceeds the limits
	refusal Verdict              // if its Reason is set, it is the verdict on all levels
	graph   *causalGraph         // nil if some read matches several writes
	chooser *ambiguousReadSolver // nil unless some read matches several writes
}

func newHistoryCheck(history History, limits Limits) (*historyCheck, error) {
	c := &historyCheck{limits: limits}
	switch n := len(history.Operations); {
	case n > limits.operationLimit():
		c.refusal = undecidedVerdict(fmt.Sprintf("the history has %d operations, the limit is %d; raise Limits.Operations or record a shorter one",
			n, limits.operationLimit()))
		return c, nil
	case operationBytes*int64(n) > limits.byteLimit():
		c.refusal = limits.outOfMemoryVerdict()
		return c, nil
	}
	x, err := newHistoryIndex(history)
	if err != nil {
		return nil, err
	}
	c.index = x
	switch x.buildDependencies(limits); {
	case x.unsupported != "":
		c.refusal = undecidedVerdict(x.unsupported)
	case len(x.choices) == 0:
		c.graph = newCausalGraph(x, nil)
	default:
		c.chooser = &ambiguousReadSolver{historyIndex: x, limits: limits}
	}
	return c, nil
}

// decide returns the verdict on a level, with a minimal witness.
func (c *historyCheck) decide(level Level) Verdict {
	v := c.refusal
	switch {
	case v.Reason != "":
	case c.graph == nil:
		v = c.chooser.decide(level)
	default:
		c.graph.budget = newBudget(c.index, c.limits)
		v = c.graph.minimizeWitness(level, c.graph.decide(level))
	}
	if v.OK() && len(c.index.unattributed) > 0 {
		v = undecidedVerdict(c.index.unknownSourceWriteReason())
	}
	v.Level = level
	return v
}

// decide returns the verdict on a level, given the assignment of writes to reads that the graph was built with.
func (g *causalGraph) decide(level Level) Verdict {
	var v Verdict
	switch {
	case g.invalidRead != nil:
		v = g.invalidReadVerdict(g.invalidRead)
	case len(g.cycles) > 0:
		v = g.causalCycleVerdict()
	case level == CausalConvergence:
		v = g.checkConvergence()
	case level == ReadCommitted || level == ReadAtomic:
		v = g.checkIsolation(level)
	case level == PRAM:
		v = g.checkPerSessionOrders(level)
	case level == CausalMemory:
		v = g.checkCausalMemory()
	default:
		v = g.checkStaleReads(level)
	}
	return g.withWitness(v)
}

// checkCausalMemory decides CausalMemory. If a weaker level is violated too, it returns the witness of that level,
// which is easier to understand.
func (g *causalGraph) checkCausalMemory() Verdict {
	views := g.checkPerSessionOrders(CausalMemory)
	if views.OK() && !g.uncertain { // checkPerSessionOrders ignores swaps of unknown outcome
		return views
	}
	for _, weaker := range []Level{Causal, LevelMonotonicReads} {
		if v := g.checkStaleReads(weaker); v.Status == Violated || v.Status == Undecided && views.OK() {
			return v
		}
	}
	return views
}
