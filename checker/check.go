package checker

import "fmt"

// CheckCausal decides whether a history is causally convergent, within the default limits. If the history is
// malformed, nothing is decided, and the error wraps ErrMalformed and describes the problem.
func CheckCausal(history History) (Verdict, error) {
	return CheckCausalWithin(history, Limits{})
}

// CheckCausalWithin is CheckCausal with limits: a history that needs more gets an Undecided verdict.
func CheckCausalWithin(history History, limits Limits) (Verdict, error) {
	c, err := newCheck(history, limits)
	if err != nil {
		return undecided("the history is malformed"), err
	}
	return c.decide(CausalConvergence), nil
}

// check decides the levels that need no real time and no serial order, for one history.
type check struct {
	limits  Limits
	index   *index   // nil if the history exceeds the limits
	refusal Verdict  // if its Reason is set, it is the verdict on all levels
	graph   *graph   // nil if there are choices
	chooser *chooser // nil if there are none
}

func newCheck(history History, limits Limits) (*check, error) {
	c := &check{limits: limits}
	switch n := len(history.Operations); {
	case n > limits.operations():
		c.refusal = undecided(fmt.Sprintf("the history has %d operations, the limit is %d; raise Limits.Operations or record a shorter one",
			n, limits.operations()))
		return c, nil
	case operationBytes*int64(n) > limits.bytes():
		c.refusal = limits.outOfMemory()
		return c, nil
	}
	x, err := newIndex(history)
	if err != nil {
		return nil, err
	}
	c.index = x
	switch x.link(limits); {
	case x.unsupported != "":
		c.refusal = undecided(x.unsupported)
	case len(x.choices) == 0:
		c.graph = newGraph(x, nil)
	default:
		c.chooser = &chooser{index: x, limits: limits}
	}
	return c, nil
}

// decide returns the verdict on a level, with a minimal witness.
func (c *check) decide(level Level) Verdict {
	v := c.refusal
	switch {
	case v.Reason != "":
	case c.graph == nil:
		v = c.chooser.decide(level)
	default:
		c.graph.budget = newBudget(c.index, c.limits)
		v = c.graph.minimal(level, c.graph.decide(level))
	}
	if v.OK() && len(c.index.unattributed) > 0 {
		v = undecided(c.index.unattributedReason())
	}
	v.Level = level
	return v
}

// decide returns the verdict on a level, given the choices that the graph was built with.
func (g *graph) decide(level Level) Verdict {
	var v Verdict
	switch {
	case g.broken != nil:
		v = g.impossible(g.broken)
	case len(g.cycles) > 0:
		v = g.causalCycle()
	case level == CausalConvergence:
		v = g.convergence()
	case level == ReadCommitted || level == ReadAtomic:
		v = g.isolation(level)
	case level == PRAM:
		v = g.views(level)
	case level == CausalMemory:
		v = g.causalMemory()
	default:
		v = g.staleRead(level)
	}
	return g.complete(v)
}

// causalMemory decides CausalMemory. It prefers the witness of a weaker level, which is easier to understand.
func (g *graph) causalMemory() Verdict {
	views := g.views(CausalMemory)
	if views.OK() && !g.uncertain { // views do not cover swaps of unknown outcome
		return views
	}
	for _, weaker := range []Level{Causal, LevelMonotonicReads} {
		if v := g.staleRead(weaker); v.Status == Violated || v.Status == Undecided && views.OK() {
			return v
		}
	}
	return views
}
