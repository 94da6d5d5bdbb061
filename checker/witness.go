package checker

import "slices"

// witnessEffort limits how many graph nodes and edges are visited in the search for a simpler proof of a violation (a
// witness), once one has been found.
const witnessEffort = 1 << 22

func newHoldsVerdict() Verdict { return Verdict{Status: Holds, Read: None, Stale: None, Newer: None} }

func undecidedVerdict(reason string) Verdict {
	return Verdict{Reason: reason, Read: None, Stale: None, Newer: None}
}

func newViolationVerdict(rule Rule, guarantee Guarantee) Verdict {
	return Verdict{Status: Violated, Rule: rule, Guarantee: guarantee, Read: None, Stale: None, Newer: None}
}

// clearestStaleReadVerdict returns the clearest witness that one of the given reads breaks a level.
func (g *causalGraph) clearestStaleReadVerdict(level Level, found []staleReadCandidate) Verdict {
	var best Verdict
	f := newPathFinder(&conflictGraph{causalGraph: g})
	for _, s := range found {
		if best.Status == Violated && f.visits > f.budget.effort {
			break
		}
		var v Verdict
		if level == Causal {
			v = f.explainStaleRead(s.read)
		} else {
			v = f.explainBrokenGuarantee(level, s)
		}
		if best.Status != Violated || len(v.Edges) < len(best.Edges) ||
			len(v.Edges) == len(best.Edges) && v.Guarantee < best.Guarantee {
			best = v
		}
	}
	return best
}

// explainStaleRead returns the shortest witness that a read is stale.
func (f *pathFinder) explainStaleRead(l *dependencyLink) Verdict {
	q := pathQuery{start: f.nodeOf(l.operation), target: l.from, floor: max(l.from, 0), stale: l}
	if f.hasFlag(l.operation, flagList) {
		q.target = None
	}
	older, seen := f.shortestPath(q).splitAtWaypoint()
	newer := f.lastWriteOfKey(seen[0].from, l.key)
	return f.staleReadVerdict(l, newer, f.pathToEdges(older, l.origin, newer), f.pathToEdges(seen, newer, l.operation))
}

// explainBrokenGuarantee returns a verdict with the shortest witness that the read of s violates a session guarantee.
func (f *pathFinder) explainBrokenGuarantee(level Level, s staleReadCandidate) Verdict {
	l, t := s.read, s.writer
	n, newer := f.nodeOf(l.operation), f.lastWriteOfKey(t, l.key)
	var older witnessPath
	if l.from != None && !f.hasFlag(l.operation, flagList) {
		older = f.shortestPath(pathQuery{start: t, target: l.from, floor: l.from})
	}
	q := pathQuery{start: n, target: t, floor: t, leave: func(by *dependencyLink) bool {
		if level == LevelMonotonicReads {
			return by.from == t && by.key == l.key && by.kind != linkToken && f.nodeOf(by.operation) != n
		}
		return f.makesSessionWritesVisible(level, by, f.sessionOf(t)) &&
			(by.from != t || level != LevelMonotonicWrites || f.wrote[t] > 1)
	}}
	seen := witnessPath{{from: t, to: n}}
	if level != LevelReadYourWrites || f.chain[t] != f.sessionOf(n) || t > f.before[n] {
		seen = f.shortestPath(q)
	}
	v := f.staleReadVerdict(l, newer, f.pathToEdges(older, l.origin, newer), f.pathToEdges(seen, newer, l.operation))
	v.Guarantee = Guarantee(level-LevelReadYourWrites) + ReadYourWrites
	return v
}

// staleReadVerdict returns the verdict on the stale read l, which missed the write newer. older is the path from the
// write that l returned to newer, and is empty for the initial state and for lists. seen is the path from newer to the
// read.
func (g *causalGraph) staleReadVerdict(l *dependencyLink, newer int32, older, seen []Edge) Verdict {
	v := newViolationVerdict(WriteCORead, g.violatedGuarantee(seen, l.key))
	v.Read, v.Stale, v.Newer = int(l.operation), int(l.origin), int(newer)
	switch {
	case l.from == None:
		v.Rule, older = WriteCOInitRead, []Edge{{From: None, To: v.Newer, Kind: Initial, Read: None}}
	case len(older) == 0:
		older = []Edge{{From: v.Stale, To: v.Newer, Kind: ListOrder, Read: v.Read}}
	}
	v.Edges = append(older, seen...)
	return v
}

// violatedGuarantee returns the guarantee that a stale read of key breaks, such as read your writes. It derives this
// from the kinds of edges in seen, the path from the missed write to the read.
func (g *causalGraph) violatedGuarantee(seen []Edge, key int32) Guarantee {
	rest := seen
	inSession := func(e Edge) bool { return e.Kind == SessionOrder }
	if inSession(rest[len(rest)-1]) {
		rest = rest[:len(rest)-1]
	}
	direct := len(rest) == len(seen)
	later := len(rest) > 0 && inSession(rest[0])
	if later {
		rest = rest[1:]
	}
	switch {
	case len(rest) == 0 || len(rest) == 1 && rest[0].Kind == Handed:
		return ReadYourWrites
	case len(rest) > 1 || rest[0].Kind != ReadsFrom:
		return WritesFollowReads
	case later:
		return MonotonicWrites
	case direct && g.key[rest[0].To] == key:
		return NonRepeatableRead
	case direct:
		return FracturedRead
	case g.key[rest[0].To] == key:
		return MonotonicReads
	}
	return MonotonicWrites
}

// causalCycleVerdict returns a violation with the shortest cycle in the causal order that it finds.
func (g *causalGraph) causalCycleVerdict() Verdict {
	v := newViolationVerdict(CyclicCO, Cycle)
	f := newPathFinder(&conflictGraph{causalGraph: g})
	for _, n := range g.cycles {
		if v.Edges != nil && f.visits > f.budget.effort {
			break
		}
		p := f.shortestPath(pathQuery{start: n, target: n, follow: func(int32, *dependencyLink) bool { return true }})
		if last := len(p) - 1; last > 0 && p[0].link == nil && p[last].link == nil {
			p[0].from, p = p[last].from, p[:last]
		}
		first := slices.IndexFunc(p, func(s pathStep) bool { return s.link != nil })
		p = slices.Concat(p[first:], p[:first])
		if edges := g.pathToEdges(p, None, p[0].link.origin); v.Edges == nil || len(edges) < len(v.Edges) {
			v.Edges = edges
		}
	}
	return v
}

// conflictCycleVerdict returns a violation with the smallest cycle that one of the given conflicts closes.
func (o *conflictGraph) conflictCycleVerdict(level Level, component []int32, cyclic []writeConflictEdge) Verdict {
	best, size := newViolationVerdict(CyclicCF, Cycle), 0
	f := newPathFinder(o)
	for _, c := range cyclic {
		if best.Edges != nil && f.visits > f.budget.effort {
			break
		}
		closing := o.conflictEdge(c)
		back := f.shortestPath(pathQuery{
			start: c.from, target: c.to, component: component, conflicts: true,
			follow: func(int32, *dependencyLink) bool { return true },
		})
		v := best
		v.Edges = append(o.pathToEdges(back, int32(closing.To), int32(closing.From)), closing)
		for i, e := range v.Edges {
			if e.Kind == Conflict {
				v.Edges[i].Past = f.visibilityPath(level, int32(e.From), int32(e.Read))
			}
		}
		if count := len(v.mentionedOperations()); best.Edges == nil || count < size {
			best, size = v, count
		}
	}
	best.Guarantee = o.classifyCycle(best.Edges)
	return best
}

// visibilityPath returns the edges that make a write visible to a read at the given level.
func (f *pathFinder) visibilityPath(level Level, write, read int32) []Edge {
	if level != CausalConvergence {
		f.visits += int64(len(f.dependenciesOf(f.transaction[read])))
		return f.directVisibilityPath(level, write, read)
	}
	t := f.nodeOf(write)
	return f.pathToEdges(f.shortestPath(pathQuery{start: f.nodeOf(read), target: t, floor: t}), write, read)
}

// classifyCycle returns FracturedRead or NonRepeatableRead if all Conflict edges of the cycle come from such reads in
// one transaction. Otherwise it returns Cycle.
func (g *causalGraph) classifyCycle(edges []Edge) Guarantee {
	name, reader := Cycle, int32(None)
	for _, e := range edges {
		if e.Kind != Conflict {
			continue
		}
		if reader != None && reader != g.transaction[e.Read] {
			return Cycle
		}
		reader = g.transaction[e.Read]
		if name = g.violatedGuarantee(e.Past, g.key[e.Read]); name != FracturedRead && name != NonRepeatableRead {
			return Cycle
		}
	}
	return name
}

// mentionedOperations returns the operations that a verdict refers to, ascending.
func (v Verdict) mentionedOperations() []int {
	operations := append([]int{v.Read, v.Stale, v.Newer}, v.Witness...)
	for edges := slices.Clone(v.Edges); len(edges) > 0; edges = edges[1:] {
		e := edges[0]
		operations, edges = append(operations, e.From, e.To, e.Read), append(edges, e.Past...)
	}
	return sortedUniqueOperations(operations)
}

// sortedUniqueOperations sorts operations, and leaves out None and repetitions.
func sortedUniqueOperations(operations []int) []int {
	slices.Sort(operations)
	return slices.DeleteFunc(slices.Compact(operations), func(i int) bool { return i == None })
}

// withWitness sets the Witness of a violation: the operations that it refers to, the reads that show the order of
// lists, and the reads that prove that an unacknowledged write happened.
func (g *causalGraph) withWitness(v Verdict) Verdict {
	if v.Status != Violated {
		return v
	}
	g.attachReadsToListOrderEdges(v.Edges)
	v.Witness = v.mentionedOperations()
	if g.seenBy == nil {
		return v
	}
	shown := make(map[int32]bool)
	for _, i := range v.Witness {
		if t := g.transaction[i]; g.isAcknowledged(t) && g.hasFlag(int32(i), flagRead) {
			for _, l := range g.dependenciesOf(t) {
				if l.operation == int32(i) && l.origin != None && l.kind <= linkListElement {
					shown[g.transaction[l.origin]] = true
				}
			}
		}
	}
	for _, i := range v.Witness {
		for t := g.transaction[i]; !g.isAcknowledged(t) && !shown[t] && g.seenBy[t] != None; t = g.transaction[g.seenBy[t]] {
			shown[t], v.Witness = true, append(v.Witness, int(g.seenBy[t]))
		}
	}
	v.Witness = v.mentionedOperations()
	return v
}

// attachReadsToListOrderEdges sets Read in each ListOrder edge that has none to the longest read of its list, which
// shows the order.
func (g *causalGraph) attachReadsToListOrderEdges(edges []Edge) {
	for i, e := range edges {
		if e.Kind == ListOrder && e.Read == None {
			edges[i].Read = int(g.longest[g.key[e.To]])
		}
		g.attachReadsToListOrderEdges(e.Past)
	}
}
