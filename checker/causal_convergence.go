package checker

// checkConvergence decides CausalConvergence. A read orders every write of its key in its causal past before the write
// that it returned. Nearly all of these conflict edges agree with the node order, so a first pass looks only for
// those that do not. A second pass collects all conflicts in the regions that these edges span, since no cycle can
// leave such a region.
func (g *causalGraph) checkConvergence() Verdict {
	var spans cycleRegions
	uninitialized := false
	s := newVectorClockPass(g, 1, g.firstOverwriter)
	ok := s.run(func(n int32, past vectorClock) {
		s.eachNewerVisibleWrite(n, past, func(l *dependencyLink, t int32) {
			if l.from == None {
				uninitialized = true
			} else {
				spans.addBackwardConflict(g, l.from, t)
			}
		})
	})
	switch {
	case uninitialized:
		return g.checkStaleReads(Causal)
	case !ok:
		return g.budget.limits.outOfMemoryVerdict()
	case spans == nil:
		return holdsVerdict()
	}
	o := newConflictGraph(g)
	defer o.releaseMemory()
	spans.mergeOverlaps()
	if !o.collectConflicts(spans) {
		return g.budget.limits.outOfMemoryVerdict()
	}
	component, cyclic := o.findCyclicConflicts(spans)
	if len(cyclic) == 0 {
		return holdsVerdict()
	}
	if v := g.checkStaleReads(Causal); v.Status == Violated {
		return v
	}
	return o.conflictCycleVerdict(CausalConvergence, component, cyclic)
}

// firstOverwriter returns the earliest node that writes a key after the write that a read of node n returned, or
// afterAllNodes if no read of n may be stale.
func (g *causalGraph) firstOverwriter(n int32) int32 {
	if !g.mayHaveStaleRead[n] {
		return afterAllNodes
	}
	earliest := int32(afterAllNodes)
	links := g.linksInto(n)
	for i := range links {
		if links[i].mayBeStale {
			earliest = min(earliest, g.nextWriterAfterSource(&links[i]))
		}
	}
	return earliest
}

// eachNewerVisibleWrite finds the writes that may make a read of the current node n stale. For each read l, it calls
// found with the last writer t of the key in each session chain, if t is in the past of clock c and follows the read's
// source in node order.
func (s *vectorClockPass) eachNewerVisibleWrite(n int32, c vectorClock, found func(l *dependencyLink, t int32)) {
	if !s.mayHaveStaleRead[n] {
		return
	}
	links := s.linksInto(n)
	for i := range links {
		if l := &links[i]; l.mayBeStale {
			s.eachLastWriter(n, l.key, l.from+1, c, nil, func(t int32) { found(l, t) })
		}
	}
}

// collectConflicts adds the conflicts within the regions, except those that causal order implies.
func (o *conflictGraph) collectConflicts(spans cycleRegions) bool {
	start := func(l *dependencyLink) int32 {
		if l.kind != linkReadsFrom || l.from == None || spans[l.from] == None {
			return afterAllNodes
		}
		return spans[l.from]
	}
	s := newVectorClockPass(o.causalGraph, 1, func(n int32) int32 {
		earliest := int32(afterAllNodes)
		links := o.linksInto(n)
		for i := range links {
			earliest = min(earliest, start(&links[i]))
		}
		return earliest
	})
	return s.run(func(n int32, past vectorClock) {
		links := o.linksInto(n)
		for i := range links {
			if l := &links[i]; start(l) != afterAllNodes {
				s.eachLastWriter(n, l.key, start(l), past, s.clockOf(l.from), func(t int32) { o.addConflict(t, l) })
			}
		}
	})
}
