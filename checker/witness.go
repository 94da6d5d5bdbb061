package checker

import "slices"

// witnessEffort limits how many nodes and links the search for a better witness visits after finding the first.
const witnessEffort = 1 << 22

func holds() Verdict { return Verdict{Status: Holds, Read: None, Stale: None, Newer: None} }

func undecided(reason string) Verdict {
	return Verdict{Reason: reason, Read: None, Stale: None, Newer: None}
}

func violation(rule Rule, guarantee Guarantee) Verdict {
	return Verdict{Status: Violated, Rule: rule, Guarantee: guarantee, Read: None, Stale: None, Newer: None}
}

// clearestStale returns the clearest witness that one of the given reads breaks a level.
func (g *graph) clearestStale(level Level, found []suspect) Verdict {
	var best Verdict
	f := newSearch(&order{graph: g})
	for _, s := range found {
		if best.Status == Violated && f.visits > f.budget.effort {
			break
		}
		var v Verdict
		if level == Causal {
			v = f.anyOverwriter(s.read)
		} else {
			v = f.brokenGuarantee(level, s)
		}
		if best.Status != Violated || len(v.Edges) < len(best.Edges) ||
			len(v.Edges) == len(best.Edges) && v.Guarantee < best.Guarantee {
			best = v
		}
	}
	return best
}

// anyOverwriter returns the shortest witness that a read is stale.
func (f *search) anyOverwriter(l *link) Verdict {
	q := query{start: f.nodeOf(l.operation), target: l.from, floor: max(l.from, 0), stale: l}
	if f.is(l.operation, listing) {
		q.target = None
	}
	older, seen := f.find(q).split()
	newer := f.writeOf(seen[0].from, l.key)
	return f.overwritten(l, newer, f.edges(older, l.origin, newer), f.edges(seen, newer, l.operation))
}

// brokenGuarantee returns the shortest witness that a suspect breaks a session guarantee.
func (f *search) brokenGuarantee(level Level, s suspect) Verdict {
	l, t := s.read, s.writer
	n, newer := f.nodeOf(l.operation), f.writeOf(t, l.key)
	var older path
	if l.from != None && !f.is(l.operation, listing) {
		older = f.find(query{start: t, target: l.from, floor: l.from})
	}
	q := query{start: n, target: t, floor: t, leave: func(by *link) bool {
		if level == LevelMonotonicReads {
			return by.from == t && by.key == l.key && by.kind != viaToken && f.nodeOf(by.operation) != n
		}
		return f.passes(level, by, f.sessionOf(t)) && (by.from != t || level != LevelMonotonicWrites || f.wrote[t] > 1)
	}}
	seen := path{{from: t, to: n}}
	if level != LevelReadYourWrites || f.lane[t] != f.sessionOf(n) || t > f.before[n] {
		seen = f.find(q)
	}
	v := f.overwritten(l, newer, f.edges(older, l.origin, newer), f.edges(seen, newer, l.operation))
	v.Guarantee = Guarantee(level-LevelReadYourWrites) + ReadYourWrites
	return v
}

// overwritten returns the verdict on a stale read. older is the path from its source to the write newer, and is empty
// for the initial state and for lists. seen is the path from newer to the read.
func (g *graph) overwritten(l *link, newer int32, older, seen []Edge) Verdict {
	v := violation(WriteCORead, g.guarantee(seen, l.key))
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

// guarantee determines the violated guarantee from the shape of the path from a write to a read of its key.
func (g *graph) guarantee(seen []Edge, key int32) Guarantee {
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

// causalCycle returns a shortest of the cycles that the graph had to break.
func (g *graph) causalCycle() Verdict {
	v := violation(CyclicCO, Cycle)
	f := newSearch(&order{graph: g})
	for _, n := range g.cycles {
		if v.Edges != nil && f.visits > f.budget.effort {
			break
		}
		p := f.find(query{start: n, target: n, follow: func(int32, *link) bool { return true }})
		if last := len(p) - 1; last > 0 && p[0].link == nil && p[last].link == nil {
			p[0].from, p = p[last].from, p[:last]
		}
		first := slices.IndexFunc(p, func(s step) bool { return s.link != nil })
		p = slices.Concat(p[first:], p[:first])
		if edges := g.edges(p, None, p[0].link.origin); v.Edges == nil || len(edges) < len(v.Edges) {
			v.Edges = edges
		}
	}
	return v
}

// conflictCycle returns the cycle with the fewest operations that one of the given conflicts closes.
func (o *order) conflictCycle(level Level, component []int32, cyclic []conflict) Verdict {
	best, size := violation(CyclicCF, Cycle), 0
	f := newSearch(o)
	for _, c := range cyclic {
		if best.Edges != nil && f.visits > f.budget.effort {
			break
		}
		closing := o.conflictEdge(c)
		back := f.find(query{
			start: c.from, target: c.to, component: component, conflicts: true,
			follow: func(int32, *link) bool { return true },
		})
		v := best
		v.Edges = append(o.edges(back, int32(closing.To), int32(closing.From)), closing)
		for i, e := range v.Edges {
			if e.Kind == Conflict {
				v.Edges[i].Past = f.past(level, int32(e.From), int32(e.Read))
			}
		}
		if count := len(v.mentioned()); best.Edges == nil || count < size {
			best, size = v, count
		}
	}
	best.Guarantee = o.nameCycle(best.Edges)
	return best
}

// past returns the edges by which a read could see a write.
func (f *search) past(level Level, write, read int32) []Edge {
	if level != CausalConvergence {
		f.visits += int64(len(f.linksOf(f.transaction[read])))
		return f.directPast(level, write, read)
	}
	t := f.nodeOf(write)
	return f.edges(f.find(query{start: f.nodeOf(read), target: t, floor: t}), write, read)
}

// nameCycle returns a more specific guarantee than Cycle if all conflicts in edges come from the reads of one
// transaction.
func (g *graph) nameCycle(edges []Edge) Guarantee {
	name, reader := Cycle, int32(None)
	for _, e := range edges {
		if e.Kind != Conflict {
			continue
		}
		if reader != None && reader != g.transaction[e.Read] {
			return Cycle
		}
		reader = g.transaction[e.Read]
		if name = g.guarantee(e.Past, g.key[e.Read]); name != FracturedRead && name != NonRepeatableRead {
			return Cycle
		}
	}
	return name
}

// mentioned returns the operations that a verdict refers to, ascending.
func (v Verdict) mentioned() []int {
	operations := append([]int{v.Read, v.Stale, v.Newer}, v.Witness...)
	for edges := slices.Clone(v.Edges); len(edges) > 0; edges = edges[1:] {
		e := edges[0]
		operations, edges = append(operations, e.From, e.To, e.Read), append(edges, e.Past...)
	}
	return ascending(operations)
}

// ascending sorts operations, and leaves out None and repetitions.
func ascending(operations []int) []int {
	slices.Sort(operations)
	return slices.DeleteFunc(slices.Compact(operations), func(i int) bool { return i == None })
}

// complete sets the Witness of a violation: the operations that it refers to, the reads that show the order of lists,
// and the reads that prove that an unacknowledged write happened.
func (g *graph) complete(v Verdict) Verdict {
	if v.Status != Violated {
		return v
	}
	g.showListOrder(v.Edges)
	v.Witness = v.mentioned()
	if g.seenBy == nil {
		return v
	}
	shown := make(map[int32]bool)
	for _, i := range v.Witness {
		if t := g.transaction[i]; g.acknowledged(t) && g.is(int32(i), reading) {
			for _, l := range g.linksOf(t) {
				if l.operation == int32(i) && l.origin != None && l.kind <= contained {
					shown[g.transaction[l.origin]] = true
				}
			}
		}
	}
	for _, i := range v.Witness {
		for t := g.transaction[i]; !g.acknowledged(t) && !shown[t] && g.seenBy[t] != None; t = g.transaction[g.seenBy[t]] {
			shown[t], v.Witness = true, append(v.Witness, int(g.seenBy[t]))
		}
	}
	v.Witness = v.mentioned()
	return v
}

// showListOrder gives each edge of list order the longest read of its list.
func (g *graph) showListOrder(edges []Edge) {
	for i, e := range edges {
		if e.Kind == ListOrder && e.Read == None {
			edges[i].Read = int(g.longest[g.key[e.To]])
		}
		g.showListOrder(e.Past)
	}
}
