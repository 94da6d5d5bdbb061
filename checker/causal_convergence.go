package checker

// checkConvergence decides CausalConvergence. Each read implies conflict edges: every write of its key in its causal
// past must precede the write that it returned. Nearly all of these edges agree with the topological order of the
// transactions, so a first pass looks only for those that point backwards. A second pass collects all conflict edges in
// the ranges of transactions that the backward edges span, since no cycle can leave such a range.
func (g *causalGraph) checkConvergence() Verdict {
	var spans possibleCycleRanges
	uninitialized := false
	s := newVectorClockPass(g, 1, g.earliestOverwritingTransaction)
	ok := s.run(func(n int32, past vectorClock) {
		s.eachNewerVisibleWrite(n, past, func(l *dependencyLink, t int32) {
			if l.from == None {
				uninitialized = true
			} else {
				spans.addBackwardEdge(g, l.from, t)
			}
		})
	})
	switch {
	case uninitialized:
		return g.checkStaleReads(Causal)
	case !ok:
		return g.budget.limits.outOfMemoryVerdict()
	case spans == nil:
		return newHoldsVerdict()
	}
	o := newConflictGraph(g)
	defer o.releaseMemory()
	spans.mergeOverlaps()
	if !o.collectConflicts(spans) {
		return g.budget.limits.outOfMemoryVerdict()
	}
	component, cyclic := o.findCyclicConflicts(spans)
	if len(cyclic) == 0 {
		return newHoldsVerdict()
	}
	if v := g.checkStaleReads(Causal); v.Status == Violated {
		return v
	}
	return o.conflictCycleVerdict(CausalConvergence, component, cyclic)
}

// earliestOverwritingTransaction returns the earliest transaction, in topological order, that writes a key after the
// write that a read of transaction n returned for that key. It returns afterAllNodes if no read of n may be stale.
func (g *causalGraph) earliestOverwritingTransaction(n int32) int32 {
	if !g.mayHaveStaleRead[n] {
		return afterAllNodes
	}
	earliest := int32(afterAllNodes)
	links := g.incomingDependencies(n)
	for i := range links {
		if links[i].mayBeStale {
			earliest = min(earliest, g.firstWriterAfterVersionRead(&links[i]))
		}
	}
	return earliest
}

// eachNewerVisibleWrite finds the writes that may make a read of the current transaction n stale. For each read l, it
// calls found with each session's last transaction t that writes the key and is included in vector clock c, if t comes
// after the write that l returned in topological order.
func (s *vectorClockPass) eachNewerVisibleWrite(n int32, c vectorClock, found func(l *dependencyLink, t int32)) {
	if !s.mayHaveStaleRead[n] {
		return
	}
	links := s.incomingDependencies(n)
	for i := range links {
		if l := &links[i]; l.mayBeStale {
			s.eachSessionLastWriter(n, l.key, l.from+1, c, nil, func(t int32) { found(l, t) })
		}
	}
}

// collectConflicts adds the write-order constraints that the reads imply within the ranges of transactions in spans,
// except those that already follow from causal order. It returns false if it runs out of memory.
func (o *conflictGraph) collectConflicts(spans possibleCycleRanges) bool {
	start := func(l *dependencyLink) int32 {
		if l.kind != linkReadsFrom || l.from == None || spans[l.from] == None {
			return afterAllNodes
		}
		return spans[l.from]
	}
	s := newVectorClockPass(o.causalGraph, 1, func(n int32) int32 {
		earliest := int32(afterAllNodes)
		links := o.incomingDependencies(n)
		for i := range links {
			earliest = min(earliest, start(&links[i]))
		}
		return earliest
	})
	return s.run(func(n int32, past vectorClock) {
		links := o.incomingDependencies(n)
		for i := range links {
			if l := &links[i]; start(l) != afterAllNodes {
				s.eachSessionLastWriter(n, l.key, start(l), past, s.clockOf(l.from),
					func(t int32) { o.addConflict(t, l) })
			}
		}
	})
}
