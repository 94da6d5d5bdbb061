package checker

// convergence decides CausalConvergence. A read orders every write of its key in its causal past before the write
// that it returned. Nearly all of these conflict edges agree with the node order, so a first pass looks only for
// those that do not. A second pass collects all conflicts in the regions that these edges span, since no cycle can
// leave such a region.
func (g *graph) convergence() Verdict {
	var spans regions
	uninitialized := false
	s := newClockPass(g, 1, g.firstOverwriter)
	ok := s.run(func(n int32, past clock) {
		s.eachNewer(n, past, func(l *link, t int32) {
			if l.from == None {
				uninitialized = true
			} else {
				spans.add(g, l.from, t)
			}
		})
	})
	switch {
	case uninitialized:
		return g.staleRead(Causal)
	case !ok:
		return g.budget.limits.outOfMemory()
	case spans == nil:
		return holds()
	}
	o := newOrder(g)
	defer o.release()
	spans.merge()
	if !o.collect(spans) {
		return g.budget.limits.outOfMemory()
	}
	component, cyclic := o.cycles(spans)
	if len(cyclic) == 0 {
		return holds()
	}
	if v := g.staleRead(Causal); v.Status == Violated {
		return v
	}
	return o.conflictCycle(CausalConvergence, component, cyclic)
}

// firstOverwriter returns the earliest overwriter of a node's reads, or never.
func (g *graph) firstOverwriter(n int32) int32 {
	if !g.doubts[n] {
		return never
	}
	earliest := int32(never)
	links := g.into(n)
	for i := range links {
		if links[i].doubtful {
			earliest = min(earliest, g.overwriter(&links[i]))
		}
	}
	return earliest
}

// eachNewer calls found for each read of the current node n and each lane's last write of the same key that is in c's
// past and follows the read's source in node order.
func (s *clockPass) eachNewer(n int32, c clock, found func(l *link, t int32)) {
	if !s.doubts[n] {
		return
	}
	links := s.into(n)
	for i := range links {
		if l := &links[i]; l.doubtful {
			s.lastWriters(n, l.key, l.from+1, c, nil, func(t int32) { found(l, t) })
		}
	}
}

// collect adds the conflicts within the regions, except those that causal order implies.
func (o *order) collect(spans regions) bool {
	start := func(l *link) int32 {
		if l.kind != returned || l.from == None || spans[l.from] == None {
			return never
		}
		return spans[l.from]
	}
	s := newClockPass(o.graph, 1, func(n int32) int32 {
		earliest := int32(never)
		links := o.into(n)
		for i := range links {
			earliest = min(earliest, start(&links[i]))
		}
		return earliest
	})
	return s.run(func(n int32, past clock) {
		links := o.into(n)
		for i := range links {
			if l := &links[i]; start(l) != never {
				s.lastWriters(n, l.key, start(l), past, s.clock(l.from), func(t int32) { o.add(t, l) })
			}
		}
	})
}
