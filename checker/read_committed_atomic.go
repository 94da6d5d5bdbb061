package checker

import "slices"

// checkIsolation decides ReadCommitted or ReadAtomic. At these levels a write is visible to a read only through a
// direct dependency, so no vector clocks are needed.
func (g *causalGraph) checkIsolation(level Level) Verdict {
	i := isolationChecker{
		conflictGraph: newConflictGraph(g), level: level, met: filledWithNone(len(g.transactionAt)),
		firstRead: filledWithNone(len(g.keys)),
	}
	defer i.releaseMemory()
	for n := range g.nodeCount() {
		if i.checkNode(n); i.missed != nil {
			return i.missedWriteVerdict(level, i.missed, i.missedWriter)
		}
	}
	if g.budget.isOutOfMemory() {
		return g.budget.limits.outOfMemoryVerdict()
	}
	if i.spans == nil {
		return newHoldsVerdict()
	}
	i.spans.mergeOverlaps()
	component, cyclic := i.findCyclicConflicts(i.spans)
	if len(cyclic) == 0 {
		return newHoldsVerdict()
	}
	return i.conflictCycleVerdict(level, component, cyclic)
}

// isolationChecker holds the state of checkIsolation.
type isolationChecker struct {
	*conflictGraph
	level Level
	spans possibleCycleRanges

	met []int32 // by node: the last node that had a link to it

	// These fields form a linked list of the current transaction's reads for each key. A read is an index into the
	// transaction's dependency links.
	firstRead []int32 // by key, or None
	nextRead  []int32 // by link index: another read of the same key, or None

	missed       *dependencyLink // a read that had to see missedWriter and did not
	missedWriter int32
}

// makesWritesVisible reports whether, at the given isolation level, the transaction that has dependency l must see all
// writes of the transaction that it depends on.
func (l *dependencyLink) makesWritesVisible(level Level) bool {
	return l.from != None && l.kind.isCausal() && (l.kind != linkToken || level == ReadAtomic)
}

func (i *isolationChecker) checkNode(n int32) {
	links := i.incomingDependencies(n)
	i.nextRead = slices.Grow(i.nextRead[:0], len(links))[:len(links)]
	for place := range links {
		if l := &links[place]; l.kind == linkReadsFrom {
			i.nextRead[place], i.firstRead[l.key] = i.firstRead[l.key], int32(place)
			if i.level == ReadAtomic {
				i.markSessionWriteVisible(n, l)
			}
		}
	}
	for place := range links {
		if l := &links[place]; l.makesWritesVisible(i.level) && i.met[l.from] != n && !i.budget.isOutOfMemory() {
			i.met[l.from] = n
			i.markSourceWritesVisible(links, l)
		}
	}
	for _, l := range links {
		i.firstRead[l.key] = None
	}
}

// markSessionWriteVisible records that read l of transaction n must see the last earlier write of its key in the same
// session.
func (i *isolationChecker) markSessionWriteVisible(n int32, l *dependencyLink) {
	if i.before[n] == None {
		return
	}
	chain, sorted := uint64(i.sessionOf(n)), i.writersSortedBySession(l.key)
	if at, _ := slices.BinarySearch(sorted, chain<<32|uint64(i.before[n]+1)); at > 0 && sorted[at-1]>>32 == chain {
		i.markWriterVisibleToRead(int32(uint32(sorted[at-1])), l)
	}
}

// markSourceWritesVisible records that the reads in links must see the writes of the transaction that the link source
// depends on. It iterates over the writes or over the reads, depending on which is cheaper.
func (i *isolationChecker) markSourceWritesVisible(links []dependencyLink, source *dependencyLink) {
	t := source.from
	see := func(l *dependencyLink) {
		if i.level == ReadAtomic || l.operation > source.operation {
			i.markWriterVisibleToRead(t, l)
		}
	}
	left := 8 * len(links)
	for w := range i.operationsOf(i.transactionAt[t]) {
		if left--; left < 0 {
			break
		}
		for place := i.firstRead[i.key[w]]; place != None && i.isLastWrite(w); place = i.nextRead[place] {
			see(&links[place])
		}
	}
	for place := 0; left < 0 && place < len(links); place++ {
		if l := &links[place]; l.kind == linkReadsFrom && i.writesKey(t, l.key) {
			see(l)
		}
	}
}

// markWriterVisibleToRead records that node t, which writes the key of read l, is visible to that read.
func (i *isolationChecker) markWriterVisibleToRead(t int32, l *dependencyLink) {
	switch {
	case t == l.from:
	case l.from == None || t > l.from && i.hasFlag(l.operation, flagList):
		if i.missed == nil {
			i.missed, i.missedWriter = l, t
		}
	default:
		if i.addConflict(t, l); t > l.from {
			i.spans.addBackwardEdge(i.causalGraph, l.from, t)
		}
	}
}

// directVisibilityPath returns the single edge that makes a write visible to a read at the given isolation level.
func (g *causalGraph) directVisibilityPath(level Level, write, read int32) []Edge {
	links := g.dependenciesOf(g.transaction[read])
	for i := range links {
		if l := &links[i]; l.makesWritesVisible(level) && l.from == g.nodeOf(write) {
			return []Edge{l.toEdge()}
		}
	}
	return []Edge{{From: int(write), To: int(read), Kind: SessionOrder, Read: None}}
}

// missedWriteVerdict returns the verdict on a read that had to see the write of transaction t, but returned nothing or
// a list without that element.
func (i *isolationChecker) missedWriteVerdict(level Level, l *dependencyLink, t int32) Verdict {
	newer := i.lastWriteOfKey(t, l.key)
	return i.staleReadVerdict(l, newer, nil, i.directVisibilityPath(level, newer, l.operation))
}
