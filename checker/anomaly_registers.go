package checker

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
)

// registerAnomalyFinder finds the anomalies and dependency edges of the keys that are registers. Little is known about
// the order of their writes: all follow the initial state, and each follows the version that its transaction read.
type registerAnomalyFinder struct {
	*anomalyFinder
	updates  map[[2]int32]registerUpdate
	lastRead []*dependencyLink // by key: the latest read with a known source
	initial  []unorderedWrites // by key: the reads of the initial state, and the writes that they missed
	failed   map[[2]string]int // by key and version: a failed write; nil until it is needed
}

func (x *anomalyFinder) findRegisterAnomalies(isList []bool) {
	x.applyGuess(nil)
	if len(x.unattributed) > 0 {
		x.undecidedReason = cmp.Or(x.undecidedReason, x.unknownSourceWriteReason())
	}
	x.findVisibleTransactions(isList)
	r := registerAnomalyFinder{
		anomalyFinder: x, updates: x.findUpdates(isList), lastRead: make([]*dependencyLink, len(x.keys)),
		initial: slices.Repeat([]unorderedWrites{{last: None}}, len(x.keys)),
	}
	for t := range int32(len(x.head)) {
		if !x.mayBeVisible(int(x.head[t])) {
			continue
		}
		for link := x.firstLink[t]; link < x.firstLink[t+1]; link++ {
			switch l, sources := &x.links[link], x.possibleSources(link); {
			case l.kind == linkToken || isList[l.key] || l.kind == linkUnresolved && sources == nil:
			case l.kind == linkUnresolved || !x.tookEffect(t):
				x.graph.AddAmbiguousRead(l.key, l.operation, sources, !x.tookEffect(t))
			default:
				r.checkRead(l)
			}
		}
		for i := range x.operationsOf(t) {
			if key := x.key[i]; x.isLastWrite(i) && !isList[key] {
				x.graph.AddWrite(key, i)
				r.initial[key].writes = append(r.initial[key].writes, int(i))
			}
		}
	}
	x.registers, x.unordered = slices.Contains(isList, false), append(x.unordered, r.initial...)
}

// possibleSources returns the writes that the read of a link may legally have returned.
func (x *historyIndex) possibleSources(link int32) []int32 {
	if l := &x.links[link]; l.kind == linkReadsFrom {
		return []int32{l.origin}
	}
	if i, ok := slices.BinarySearchFunc(x.choices, link, func(c ambiguousRead, l int32) int { return int(c.link - l) }); ok {
		return x.choices[i].writes
	}
	return nil
}

// findVisibleTransactions finds the indeterminate transactions that a read has seen, or may have seen.
func (x *anomalyFinder) findVisibleTransactions(isList []bool) {
	if !x.uncertain {
		return
	}
	expanded := make(map[*int32]bool) // the reads of one version share their list of sources
	for queue := identityPermutation(len(x.head)); len(queue) > 0; queue = queue[1:] {
		reader := queue[0]
		for link := x.firstLink[reader]; link < x.firstLink[reader+1]; link++ {
			l, sources := x.links[link], x.possibleSources(link)
			if isList[l.key] || len(sources) == 0 || expanded[&sources[0]] {
				continue
			}
			if len(sources) > 1 {
				expanded[&sources[0]] = true
			}
			for _, write := range sources {
				switch {
				case write == None || x.tookEffect(x.transaction[write]):
				case len(sources) == 1 && x.tookEffect(reader):
					x.markWriteObserved(int(write), int(l.operation))
					queue = append(queue, x.transaction[write])
				default:
					x.optional = setInMap(x.optional, x.transaction[write], true)
				}
			}
		}
	}
}

func (x *historyIndex) isFutureRead(l dependencyLink) bool {
	return l.kind == linkReadsFrom && l.origin != None && x.transaction[l.origin] == x.transaction[l.operation]
}

// checkRead finds the anomalies and dependency edges of a read that took effect and matches at most one write.
func (r *registerAnomalyFinder) checkRead(l *dependencyLink) {
	read, write := int(l.operation), int(l.origin)
	switch {
	case l.kind == linkUnwritten:
		r.countUnwrittenRead(read)
	case l.kind == linkMissedOwnWrite:
		r.countAnomaly(anomalyInternal, func(e *anomalyExplainer) { e.explainMissedOwnWrites(read, []int{write}) })
		if _, _, found := r.versions.matchingWrites(r.historyIndex, l.operation); !found && !r.readsUnknownVersion(l.operation) {
			r.countUnwrittenRead(read)
		}
	case l.kind == linkIntermediate:
		r.countAnomaly(anomalyIntermediate, func(e *anomalyExplainer) {
			e.explainIntermediateRead(read, write, int(r.lastWriteIn(r.transaction[write], l.key)))
		})
	case r.isFutureRead(*l):
		r.countAnomaly(anomalyFuture, func(e *anomalyExplainer) { e.explainFutureRead(read, write) })
	default:
		if last := r.lastRead[l.key]; last != nil && r.sameTransaction(int(last.operation), read) && last.origin != l.origin {
			r.countAnomaly(anomalyInternal, func(e *anomalyExplainer) { e.explainNonRepeatableRead(int(last.operation), read) })
		}
		if r.lastRead[l.key] = l; write == None {
			r.initial[l.key].reads = append(r.initial[l.key].reads, read)
			return
		}
		r.graph.Add(adya.WR, write, read)
		r.graph.AddRead(l.key, l.operation, l.origin)
		if next, known := r.updates[[2]int32{l.key, l.origin}]; known {
			r.graph.Add(adya.RW, read, int(next.write))
		}
	}
}

// countUnwrittenRead counts a read of a version that only a failed write has, or none.
func (r *registerAnomalyFinder) countUnwrittenRead(read int) {
	if r.failed == nil {
		r.failed = make(map[[2]string]int)
		for i := range r.ops {
			if op := &r.ops[i]; op.Kind.Writes() && r.hasFailed(i) {
				r.failed[[2]string{op.Key, op.Version}] = i
			}
		}
	}
	version := r.ops[read].readVersion()
	if write, known := r.failed[[2]string{r.ops[read].Key, version}]; known {
		r.countAnomaly(anomalyAborted, func(e *anomalyExplainer) { e.explainAbortedRead(read, write) })
	} else {
		r.countAnomaly(anomalyGarbage, func(e *anomalyExplainer) { e.explainReadOfUnwrittenValue(read, version) })
	}
}
