package checker

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
)

// These constants give the step limit of a search for an order of the transactions if Limits.Steps is 0.
const (
	defaultOrderSteps             = 1_000_000_000
	defaultOrderStepsPerOperation = 1000
)

// orderSearch is the result of a search for an order of the transactions. The zero value means that there is one.
type orderSearch struct {
	refutation *adya.Refutation
	reason     string // why it gave up
}

// modelOf returns the model of a level that implies snapshot isolation.
func modelOf(level Level) adya.Model {
	m := adya.Model{Snapshot: !level.Implies(RepeatableRead)}
	if level == StrictSerializable {
		m.Scope = adya.Time
	} else if level.Implies(StrongSessionSnapshotIsolation) {
		m.Scope = adya.Process
	}
	return m
}

// anomalyForbiddenBy returns the first anomaly found so far that a level forbids, or nil.
func (x *anomalyFinder) anomalyForbiddenBy(level Level) *Anomaly {
	if i := slices.IndexFunc(x.found, func(a Anomaly) bool { return level.Implies(a.weakest) }); i >= 0 {
		return &x.found[i]
	}
	return nil
}

// verdictFor returns the verdict on read uncommitted, or on a level from snapshot isolation to strict serializability.
func (x *anomalyFinder) verdictFor(level Level) Verdict {
	v, found := undecidedVerdict(x.undecidedReason), x.anomalyForbiddenBy(level)
	if level == StrictSerializable {
		v.Reason = cmp.Or(v.Reason, x.realTimeReason)
	}
	if found == nil && x.graph != nil && level != ReadUncommitted {
		search := x.searchWithSessionsFirst(level)
		if v.Reason = cmp.Or(v.Reason, search.reason); search.refutation != nil {
			found = x.addRefutation(x.minimizeRefutation(level, search.refutation))
		}
	}
	if found != nil {
		v = newViolationVerdict(Anomalous, 0)
		v.Story, v.Edges, v.Witness, v.labeled = found.Story, found.Edges, found.Witness, found.labeled
	} else if v.Reason == "" {
		v.Status = Holds
	}
	v.Level = level
	return v
}

// searchWithSessionsFirst searches for an order that satisfies a level. Most databases preserve session order, and it
// prunes the search, so that is tried first even if the level does not require it.
func (x *anomalyFinder) searchWithSessionsFirst(level Level) orderSearch {
	m, strong := modelOf(level), StrongSessionSerializable
	if m.Snapshot {
		strong = StrongSessionSnapshotIsolation
	}
	// Without registers, any topological order of the known dependencies is a serial execution.
	if !x.registers && (!m.Snapshot || x.anomalyForbiddenBy(StrongSessionSerializable) == nil) {
		return orderSearch{}
	}
	if m.Scope == adya.Data && x.anomalyForbiddenBy(strong) == nil && x.searchOrder(modelOf(strong)) == (orderSearch{}) {
		return orderSearch{}
	}
	return x.searchOrder(m)
}

func (x *anomalyFinder) searchOrder(m adya.Model) orderSearch {
	if m.Scope == adya.Time && !x.timed {
		m.Scope = adya.Process
	}
	search, known := x.searches[m]
	if known {
		return search
	}
	limits := x.limits
	if limits.Steps <= 0 {
		limits.Steps = defaultOrderSteps + defaultOrderStepsPerOperation*int64(len(x.ops))
	}
	budget := adya.Budget{Steps: limits.Steps, Bytes: x.freeBytes}
	switch refutation, decided := x.graph.FindOrder(m, x.likelyOrder(), &budget); {
	case decided:
		search.refutation = refutation
	case budget.Bytes < 0:
		search.reason = limits.outOfMemoryVerdict().Reason
	default:
		search.reason = limits.outOfStepsVerdict("an order of the transactions").Reason
	}
	x.searches, x.spentSteps = setInMap(x.searches, m, search), x.spentSteps+limits.Steps-budget.Steps
	return search
}

// likelyOrder returns the transactions in the order in which they probably committed.
func (x *anomalyFinder) likelyOrder() []int32 {
	const longRun = 8 // if sessions alternate less often on average, the history is not in commit order
	order, ends, runs := identityPermutation(len(x.head)), make([]int64, len(x.head)), 0
	for _, t := range order {
		if ends[t] = int64(x.transactionSpan(t, 0, 0).Last); x.realTimeReason == "" {
			sent, returned := x.transactionTimes(t)
			ends[t] = max(sent, returned)
		}
		if t == 0 || x.session[t] != x.session[t-1] {
			runs++
		}
	}
	if x.realTimeReason != "" && runs*longRun < len(order) {
		x.graph.SortByDepth(order)
	} else {
		slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(ends[a], ends[b]) })
	}
	return order
}

// addRefutation returns a refutation as an anomaly, which is named after the least severe of its cycles, and adds it
// to the result.
func (x *anomalyFinder) addRefutation(r *adya.Refutation) *Anomaly {
	class := adya.CycleClass{Shape: adya.G1c}
	for _, cycle := range r.Cycles {
		c := adya.Classify(cycle)
		class = adya.CycleClass{Shape: max(class.Shape, c.Shape), Scope: max(class.Scope, c.Scope)}
	}
	explainer := x.newExplainer()
	explainer.explainRefutation(r)
	found := explainer.buildAnomaly(class.String())
	found.Count, found.weakest = 1, weakestLevelForbidding(class)
	x.found = append(x.found, found)
	return &found
}
