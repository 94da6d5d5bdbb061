package adya

import (
	"cmp"
	"math"
	"slices"
)

const (
	// pruneEffort is the number of events that are visited to rule out an option that the search does not prefer.
	pruneEffort = 1024

	// Approximate memory use, including map entries and spare capacity.
	variableBytes = 300
	clauseBytes   = 250
	itemBytes     = 8
)

// variable is a dependency that may or may not exist. While it is true, the order contains its edge.
type variable struct {
	Dependency
	ends   [2]int32 // the events at the tail and the head; unused for a read of the initial state
	next   [2]int32 // by direction: the next variable in eventOrder.assumed
	level  int32    // the latest decision that its value depends on, or 0
	added  bool     // the order has its edge
	marked bool     // scratch
	reason *clause  // the clause that implied its value, or nil for a decision
}

// literal is 2v if variable v is true, and 2v+1 if it is false.
type literal int32

func (l literal) not() literal    { return l ^ 1 }
func (l literal) variable() int32 { return int32(l >> 1) }

// clause requires that one of its literals is true. The other fields record its origin, for the refutation.
type clause struct {
	literals []literal // the first two are watched
	read     int32     // the read whose sources it lists, or none
	cycle    []int32   // the arcs of the cycle that it forbids
	premises []*clause // the clauses that it was learned from
	facts    []literal // the literals of those that are false regardless of decisions
}

// solver chooses dependencies that satisfy the constraints without closing a cycle. It is a SAT solver with
// conflict-driven clause learning.
type solver struct {
	*eventOrder
	literals    map[Dependency]literal
	constraints map[[4]int32]*clause // by read and first literals

	isTrue     []bool      // by literal
	watchers   [][]*clause // by literal
	trail      []literal   // the true literals; each follows those that implied it
	propagated int         // the number of them whose consequences have been drawn
	decisions  []int       // indices into trail
}

func newSolver(o *eventOrder) *solver {
	return &solver{eventOrder: o, literals: make(map[Dependency]literal), constraints: make(map[[4]int32]*clause)}
}

// literal returns the literal which states that a dependency between two operations exists.
func (s *solver) literal(kind DependencyKind, from, to int32) literal {
	const lookupSteps = 8
	s.budget.Steps -= lookupSteps
	v := variable{Dependency: Dependency{int(from), int(to), kind}}
	l, known := s.literals[v.Dependency]
	if !known {
		if from != none {
			v.ends = s.events(kind, s.graph.owner[from], s.graph.owner[to])
		}
		l = literal(len(s.isTrue))
		s.literals[v.Dependency], s.vars = l, append(s.vars, v)
		s.isTrue, s.watchers = append(s.isTrue, false, false), append(s.watchers, nil, nil)
		s.budget.Bytes -= variableBytes
	}
	return l
}

// constraint returns the clause with the given literals, and adds it if it is new.
func (s *solver) constraint(read int32, literals ...literal) *clause {
	id := [4]int32{read, none, none, none}
	for i, l := range literals[:min(3, len(literals))] {
		id[i+1] = int32(l)
	}
	if s.constraints[id] == nil {
		s.constraints[id] = s.add(&clause{literals: literals, read: read})
	}
	return s.constraints[id]
}

// falseSince returns the level at which a literal became false, or the largest number if it is not false.
func (s *solver) falseSince(l literal) int32 {
	if !s.isTrue[l.not()] {
		return math.MaxInt32
	}
	return s.vars[l.variable()].level
}

// add sorts the literals of a clause so that those that have been false the longest are last, and watches it.
func (s *solver) add(c *clause) *clause {
	s.budget.Bytes -= clauseBytes + itemBytes*int64(len(c.literals)+len(c.cycle)+len(c.premises)+len(c.facts))
	slices.SortStableFunc(c.literals, func(a, b literal) int { return cmp.Compare(s.falseSince(b), s.falseSince(a)) })
	if len(c.literals) > 1 {
		for _, l := range c.literals[:2] {
			s.watchers[l] = append(s.watchers[l], c)
		}
	}
	return c
}

// forbidCycle adds a clause against the cycle that the edge of l closes. The last forward search must have found it.
func (s *solver) forbidCycle(l literal) *clause {
	ends, known := s.vars[l.variable()].ends, int32(len(s.graph.arcs))
	c := &clause{read: none, cycle: append([]int32{known + l.variable()}, s.trees[forward].pathArcs(ends[1], ends[0])...)}
	for _, a := range c.cycle {
		if a >= known {
			c.literals = append(c.literals, literal(2*(a-known)).not())
		}
	}
	return s.add(c)
}

// levelOf returns the latest decision that the false literals of a clause depend on.
func (s *solver) levelOf(c *clause) (level int32) {
	for _, l := range c.literals {
		if s.isTrue[l.not()] {
			level = max(level, s.falseSince(l))
		}
	}
	return level
}

// assign makes l true, because all other literals of reason are false, or as a decision if reason is nil.
func (s *solver) assign(l literal, reason *clause) {
	v := &s.vars[l.variable()]
	if v.reason = reason; reason != nil {
		v.level = s.levelOf(reason)
	} else {
		s.decisions = append(s.decisions, len(s.trail))
		v.level = int32(len(s.decisions))
	}
	s.isTrue[l], s.trail = true, append(s.trail, l)
}

// satisfy takes a step towards satisfying a clause without a true literal. If the constraints turn out to be
// unsatisfiable, it returns a clause that is false regardless of decisions.
func (s *solver) satisfy(c *clause) *clause {
	conflict := c
	if s.choose(c) {
		conflict = s.propagate()
	}
	for ; conflict != nil && !s.budget.exhausted(); conflict = s.propagate() {
		if s.levelOf(conflict) == 0 {
			return conflict
		}
		learned, level := s.learn(conflict), int32(0)
		if len(learned.literals) > 1 {
			level = s.falseSince(learned.literals[1])
		}
		s.backtrack(level)
		s.assign(learned.literals[0], learned)
	}
	return nil
}

// choose prunes the options of a clause that would close a cycle, and takes the one that changes the order least. It
// reports whether there was one.
func (s *solver) choose(c *clause) bool {
	options := slices.DeleteFunc(slices.Clone(c.literals), func(l literal) bool { return s.isTrue[l.not()] })
	slices.SortStableFunc(options, func(a, b literal) int { return cmp.Compare(s.distance(a), s.distance(b)) })
	best, effort := literal(none), len(s.order)
	for _, l := range options {
		if v := &s.vars[l.variable()]; v.From != none && !s.budget.exhausted() {
			if _, cyclic := s.explore(v.ends, forward, effort); cyclic {
				s.assign(l.not(), s.forbidCycle(l))
				continue
			}
		}
		if best != none {
			s.assign(best, nil)
			return true
		}
		best, effort = l, pruneEffort
	}
	if best != none {
		s.assign(best, c)
	}
	return best != none
}

// distance returns how far apart the two ends of a dependency are in the current order.
func (s *solver) distance(l literal) int32 {
	v := &s.vars[l.variable()]
	if v.From == none {
		return s.position[s.graph.owner[v.To]]
	}
	d := s.position[v.ends[0]] - s.position[v.ends[1]]
	return max(d, -d)
}

// propagate adds the edges of new true literals, and assigns the literals that they imply. It returns a clause that
// has become false, or nil.
func (s *solver) propagate() *clause {
	for ; s.propagated < len(s.trail) && !s.budget.exhausted(); s.propagated++ {
		l := s.trail[s.propagated]
		if v := &s.vars[l.variable()]; l%2 == 0 && v.From != none && !v.added && !s.addEdge(l.variable()) {
			return s.forbidCycle(l)
		}
		var conflict *clause
		s.watchers[l.not()] = slices.DeleteFunc(s.watchers[l.not()], func(c *clause) (moved bool) {
			s.budget.Steps -= int64(len(c.literals))
			all := c.literals
			if all[0] == l.not() {
				all[0], all[1] = all[1], all[0]
			}
			if conflict != nil || s.isTrue[all[0]] {
				return false
			}
			switch i := slices.IndexFunc(all[2:], func(other literal) bool { return !s.isTrue[other.not()] }); {
			case i >= 0:
				all[1], all[i+2] = all[i+2], all[1]
				s.watchers[all[1]] = append(s.watchers[all[1]], c)
				return true
			case s.isTrue[all[0].not()]:
				conflict = c
			default:
				s.assign(all[0], c)
			}
			return false
		})
		if conflict != nil {
			return conflict
		}
	}
	return nil
}

// learn resolves a false clause with the reasons of its literals until only one literal depends on its latest
// decision (the first unique implication point), and adds the result.
func (s *solver) learn(conflict *clause) *clause {
	learned, level, open := &clause{read: none}, s.levelOf(conflict), 0
	for c, at := conflict, len(s.trail)-1; ; c = s.vars[s.trail[at].variable()].reason {
		learned.premises = append(learned.premises, c)
		s.budget.Steps -= int64(len(c.literals))
		for _, l := range c.literals {
			switch v := &s.vars[l.variable()]; {
			case v.marked || s.isTrue[l]:
			case v.level == 0:
				learned.facts = append(learned.facts, l)
			case v.level < level:
				v.marked, learned.literals = true, append(learned.literals, l)
			default:
				v.marked = true
				open++
			}
		}
		for !s.vars[s.trail[at].variable()].marked || s.vars[s.trail[at].variable()].level != level {
			at--
		}
		s.vars[s.trail[at].variable()].marked = false
		if open--; open == 0 {
			learned.literals = append(learned.literals, s.trail[at].not())
			break
		}
	}
	for _, l := range learned.literals {
		s.vars[l.variable()].marked = false
	}
	return s.add(learned)
}

// backtrack undoes the decisions after the given level, and the literals that depend on them.
func (s *solver) backtrack(level int32) {
	begin := s.decisions[level]
	s.budget.Steps -= int64(len(s.trail) - begin)
	kept := s.trail[:begin]
	for _, l := range s.trail[begin:] {
		v := &s.vars[l.variable()]
		if s.isTrue[l] = v.level <= level; s.isTrue[l] {
			kept = append(kept, l)
		} else if v.added {
			s.removeEdge(l.variable())
		}
	}
	s.trail, s.decisions, s.propagated = kept, s.decisions[:level], min(s.propagated, begin)
}

// refutation collects the cycles and reads from which the final conflict was derived.
func (s *solver) refutation(conflict *clause) *Refutation {
	r, seen := &Refutation{}, make(map[*clause]bool)
	clauses, facts := []*clause{conflict}, slices.Clone(conflict.literals)
	for ; len(clauses) > 0; clauses = clauses[1:] {
		c := clauses[0]
		if seen[c] {
			continue
		}
		seen[c], clauses = true, append(clauses, c.premises...)
		for facts = append(facts, c.facts...); len(facts) > 0; facts = facts[1:] {
			if v := &s.vars[facts[0].variable()]; !v.marked {
				v.marked, clauses, facts = true, append(clauses, v.reason), append(facts, v.reason.literals...)
			}
		}
		var cycle []Dependency
		for _, a := range c.cycle {
			if v := int(a) - len(s.graph.arcs); v >= 0 {
				cycle = append(cycle, s.vars[v].Dependency)
			} else if a != none {
				cycle = appendArc(cycle, s.graph.arcs[a])
			}
		}
		if cycle != nil {
			r.Cycles = append(r.Cycles, cycle)
		} else if c.read != none {
			r.Reads = append(r.Reads, int(c.read))
		}
	}
	return r
}
