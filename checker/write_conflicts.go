package checker

import "github.com/sequitur-kv/sequitur/checker/internal/adya"

// writeConflictEdge orders two transactions that write the same key. The transaction from must precede the transaction
// to, because a read returned the later one's write although it also saw the earlier one's.
type writeConflictEdge struct {
	from, to int32
	read     int32 // an operation
	next     int32 // the next conflict into the same node, or None
}

// conflictGraph is a causalGraph extended with write conflict edges. Together they are the known constraints on the
// order of writes. Like dependency links, conflicts are stored by target, since the reversed graph has the same cycles.
type conflictGraph struct {
	*causalGraph
	conflicts []writeConflictEdge
	latest    []int32 // by node: the latest conflict into it, or None
	target    []int32 // by node: where the latest conflict from it leads, or None
}

func newConflictGraph(g *causalGraph) *conflictGraph {
	numbers := filledWithNone(2 * len(g.transactionAt))
	return &conflictGraph{causalGraph: g, latest: numbers[:len(g.transactionAt)], target: numbers[len(g.transactionAt):]}
}

// addConflict records that node t must precede the node whose write read l returned.
func (o *conflictGraph) addConflict(t int32, l *dependencyLink) {
	if o.target[t] == l.from || o.budget.isOutOfMemory() {
		return
	}
	o.conflicts = append(o.conflicts, writeConflictEdge{from: t, to: l.from, read: l.operation, next: o.latest[l.from]})
	o.latest[l.from], o.target[t] = int32(len(o.conflicts)-1), l.from
	o.budget.chargeBytes(conflictBytes)
}

func (o *conflictGraph) releaseMemory() {
	o.budget.releaseBytes(conflictBytes * int64(len(o.conflicts)))
}

// possibleCycleRanges holds the ranges of transactions, in topological order, that can contain a cycle: those spanned
// by a write-order constraint that points backwards. After mergeOverlaps, it maps each transaction to the start of its
// range, or None. It is nil while there are no ranges.
type possibleCycleRanges []int32

// addBackwardEdge records the range of transactions from first to last, because a write-order constraint points
// backwards from last to first and may close a cycle there.
func (r *possibleCycleRanges) addBackwardEdge(g *causalGraph, first, last int32) {
	if *r == nil {
		*r = filledWithNone(len(g.transactionAt))
	}
	(*r)[first] = max((*r)[first], last)
}

// mergeOverlaps joins overlapping ranges.
func (r possibleCycleRanges) mergeOverlaps() {
	start, end := int32(None), int32(None)
	for n := range int32(len(r)) {
		if n > end {
			start = n
		}
		if end = max(end, r[n]); n <= end {
			r[n] = start
		}
	}
}

// findCyclicConflicts returns the strongly connected component of each transaction in the ranges spans, and the
// write-order constraints that lie on a cycle and point backwards in topological order. Every cycle contains such a
// constraint.
func (o *conflictGraph) findCyclicConflicts(spans possibleCycleRanges) (component []int32, cyclic []writeConflictEdge) {
	component = adya.Components(o.nodeCount(), nil, func(n, cursor int32) (from, next int32) {
		if spans[n] == None {
			return None, None
		}
		if from, next = o.predecessorAt(n, cursor); from < spans[n] {
			return None, next
		}
		return from, next
	})
	for _, c := range o.conflicts {
		if c.from >= c.to && component[c.from] == component[c.to] {
			cyclic = append(cyclic, c)
		}
	}
	return component, cyclic
}

// predecessorAt enumerates the edges into node n for adya.Components. The cursor counts its links, then stands for
// session order, and beyond that encodes the index of a conflict.
func (o *conflictGraph) predecessorAt(n, cursor int32) (from, next int32) {
	links := o.incomingDependencies(n)
	offset := int32(len(links)) + 1
	switch {
	case int(cursor) < len(links):
		return links[cursor].from, cursor + 1
	case cursor < offset:
		from, next = o.before[n], o.latest[n]
	default:
		from, next = o.conflicts[cursor-offset].from, o.conflicts[cursor-offset].next
	}
	if next != None {
		next += offset
	}
	return from, next
}
