package checker

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
)

// listElement is an element that was appended to a list, or read in it.
type listElement struct {
	text    string
	appends int // number of its appends that did not fail
	op      int // an append that did not fail, else one that failed, else None

	// previous is the element that the same transaction appended just before this one. The field followed is the index
	// of that transaction's next append operation, or None.
	previous *listElement
	followed int

	lastRead, times int // the last resolved read that contains it, or None; and how often
}

// isUnique reports whether the element has exactly one append, so that reads can be attributed to it.
func (e *listElement) isUnique() bool { return e.appends == 1 }

// listWithAppends is a list that was read, with each element resolved to its append. It is reused for all prefixes of
// the list.
type listWithAppends struct {
	elements []*listElement
	appends  []int // by element; None if ambiguous or a repetition
	twice    int   // first index at which an element occurs too often, or the length
}

// listAnomalyFinder finds the anomalies and dependency edges of one key that holds a list.
type listAnomalyFinder struct {
	*anomalyFinder
	elements   map[string]*listElement
	longest    int // the read of the longest list, or None
	order      listWithAppends
	following  []int // by prefix length: the first append after that prefix, or None
	unobserved unorderedWrites
	disordered bool
	updates    map[List][]int // by list: read, append, … of the first two transactions that extended it
}

func (x *anomalyFinder) findListAnomalies(ops []int) {
	l := listAnomalyFinder{
		anomalyFinder: x, elements: make(map[string]*listElement), longest: None,
		unobserved: unorderedWrites{last: None}, updates: make(map[List][]int),
	}
	x.eachTransaction(ops, l.collectAppends)
	most := -1
	for _, i := range ops {
		if op := &x.ops[i]; op.Kind == ReadList && len(op.List.encoded) > most {
			l.longest, most = i, len(op.List.encoded)
		}
	}
	if l.longest != None {
		x.longestRead = setInMap(x.longestRead, x.ops[l.longest].Key, l.longest)
		l.order = l.matchElementsToAppends(l.longest)
		l.addAppendOrderEdges()
		x.eachTransaction(ops, l.checkTransactionReads)
	}
	for _, i := range ops {
		if x.ops[i].Kind != Append {
			continue
		}
		if e := l.findOrAddElement(x.ops[i].Version); e.isUnique() && e.op == i && e.lastRead == None {
			l.unobserved.writes = append(l.unobserved.writes, i)
		}
	}
	x.unordered = append(x.unordered, l.unobserved)
}

func (l *listAnomalyFinder) findOrAddElement(text string) *listElement {
	e := l.elements[text]
	if e == nil {
		e = &listElement{text: text, op: None, followed: None, lastRead: None}
		l.elements[text] = e
	}
	return e
}

// collectAppends records the appends of one transaction.
func (l *listAnomalyFinder) collectAppends(txOps []int) {
	var previous *listElement
	for _, i := range txOps {
		if l.ops[i].Kind != Append {
			continue
		}
		e := l.findOrAddElement(l.ops[i].Version)
		if l.hasFailed(i) {
			if e.op == None {
				e.op = i
			}
			continue
		}
		if e.appends++; !e.isUnique() {
			l.markUndecidable(i, "had "+quoteIfNeeded(e.text)+" appended more than once")
		}
		if previous != nil {
			previous.followed = i
		}
		e.op, e.previous, previous = i, previous, e
	}
}

// matchElementsToAppends finds the append of each element that a read returned.
func (l *listAnomalyFinder) matchElementsToAppends(read int) listWithAppends {
	s := listWithAppends{twice: None}
	for text := range l.ops[read].List.All() {
		e, op := l.findOrAddElement(text), None
		if e.lastRead != read {
			e.lastRead, e.times = read, 0
		}
		if e.times++; e.times > max(e.appends, 1) && s.twice == None {
			s.twice = len(s.elements)
		}
		if e.isUnique() && e.times == 1 {
			op = e.op
			l.markWriteObserved(op, read)
			if before := e.previous; before != nil && before.isUnique() && before.lastRead != read {
				l.reportIncompatibleListOrder(func(explainer *anomalyExplainer) {
					explainer.explainReorderedAppends(read, before.op, op)
				})
			}
		}
		s.elements, s.appends = append(s.elements, e), append(s.appends, op)
	}
	if s.twice == None {
		s.twice = len(s.elements)
	}
	return s
}

// reportIncompatibleListOrder counts an incompatible-order anomaly, at most once per key.
func (l *listAnomalyFinder) reportIncompatibleListOrder(explain func(*anomalyExplainer)) {
	if !l.disordered {
		l.disordered = true
		l.countAnomaly(anomalyIncompatible, explain)
	}
}

// addAppendOrderEdges adds a write-write dependency between each two consecutive appends of the longest list that was
// read.
func (l *listAnomalyFinder) addAppendOrderEdges() {
	aborted := None
	for at, op := range l.order.appends {
		if e := l.order.elements[at]; e.appends == 0 && aborted == None {
			aborted = e.op
		}
		if op == None {
			continue
		}
		if aborted != None && l.ops[op].Outcome == Acknowledged {
			l.countAnomaly(anomalyDirty, func(explainer *anomalyExplainer) {
				explainer.explainDirtyUpdate(l.longest, aborted, op)
			})
			aborted = None
		}
		if l.unobserved.last != None {
			l.graph.Add(adya.WW, l.unobserved.last, op)
		}
		l.unobserved.last, l.position[op] = op, int32(at+1)
	}
	l.following = append(slices.Clone(l.order.appends), None)
	for at := len(l.following) - 2; at >= 0; at-- {
		if l.following[at] == None {
			l.following[at] = l.following[at+1]
		}
	}
}

// checkTransactionReads finds the anomalies and dependency edges of one transaction's reads of the list.
func (l *listAnomalyFinder) checkTransactionReads(txOps []int) {
	var own []int                   // its appends so far
	earlier, earlierSeen := None, 0 // its last read, and the number of foreign elements in it
	for _, i := range txOps {
		if l.ops[i].Kind == Append {
			own = append(own, i)
			continue
		}
		seen, sound := l.checkRead(i, own)
		if !sound {
			continue
		}
		if earlier != None && (seen != earlierSeen || !l.ops[i].List.HasPrefix(l.ops[earlier].List)) {
			l.countAnomaly(anomalyInternal, func(explainer *anomalyExplainer) {
				explainer.explainNonRepeatableRead(earlier, i)
			})
		}
		earlier, earlierSeen = i, seen
	}
	if read := txOps[0]; l.ops[read].Kind == ReadList && len(own) > 0 {
		list := l.ops[read].List
		if others := l.updates[list]; len(others) < 4 {
			l.updates[list] = append(others, read, own[0])
			if len(others) > 0 {
				l.countAnomaly(anomalyLost, func(explainer *anomalyExplainer) {
					explainer.explainLostUpdate(others[0], others[1], read, own[0])
				})
			}
		}
	}
}

// checkRead finds the anomalies and edges of a read. The argument own lists the earlier appends of the same
// transaction. It returns the number of elements before those appends, and whether the read is consistent with its own
// transaction.
func (l *listAnomalyFinder) checkRead(read int, own []int) (seen int, sound bool) {
	list, s := l.ops[read].List, l.order
	fits := l.ops[l.longest].List.HasPrefix(list)
	if !fits {
		l.reportIncompatibleListOrder(func(explainer *anomalyExplainer) {
			explainer.explainDivergentLists(min(read, l.longest), max(read, l.longest))
		})
		s = l.matchElementsToAppends(read)
	}
	length := 0
	for range list.All() {
		length++
	}
	if s.twice < length {
		l.countAnomaly(anomalyDuplicate, func(explainer *anomalyExplainer) {
			explainer.explainDuplicateElement(read, s.elements[s.twice])
		})
	}
	future := l.checkListElements(read, s.elements[:length])
	seen = length - len(own)
	appended := func(e *listElement, op int) bool { return e.text == l.ops[op].Version }
	switch {
	case future:
		return 0, false
	case seen < 0 || !slices.EqualFunc(s.elements[seen:length], own, appended):
		l.countAnomaly(anomalyInternal, func(explainer *anomalyExplainer) { explainer.explainMissedOwnWrites(read, own) })
		return 0, false
	}
	for _, op := range slices.Backward(s.appends[:seen]) {
		if op != None {
			l.graph.Add(adya.WR, op, read)
			break
		}
	}
	if seen > 0 {
		if e := s.elements[seen-1]; e.isUnique() && e.followed != None && !l.sameTransaction(e.op, read) {
			l.countAnomaly(anomalyIntermediate, func(explainer *anomalyExplainer) {
				explainer.explainIntermediateRead(read, e.op, e.followed)
			})
			return seen, true
		}
	}
	switch {
	case !fits || len(own) > 0: // the edge from its own append covers the missing elements
	case l.following[length] != None:
		l.graph.Add(adya.RW, read, l.following[length])
	default:
		l.unobserved.reads = append(l.unobserved.reads, read)
	}
	return seen, true
}

// checkListElements counts one anomaly for each kind of impossible element in a read. It reports whether the read
// contains an element that its own transaction appends later.
func (l *listAnomalyFinder) checkListElements(read int, elements []*listElement) (future bool) {
	garbage, aborted := false, false
	for _, e := range elements {
		switch {
		case e.op == None && !garbage:
			garbage = true
			l.countAnomaly(anomalyGarbage, func(explainer *anomalyExplainer) {
				explainer.explainReadOfUnwrittenValue(read, e.text)
			})
		case e.op != None && e.appends == 0 && !aborted:
			aborted = true
			l.countAnomaly(anomalyAborted, func(explainer *anomalyExplainer) { explainer.explainAbortedRead(read, e.op) })
		case e.isUnique() && e.op > read && l.sameTransaction(e.op, read) && !future:
			future = true
			l.countAnomaly(anomalyFuture, func(explainer *anomalyExplainer) { explainer.explainFutureRead(read, e.op) })
		}
	}
	return future
}
