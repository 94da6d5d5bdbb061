package checker

import (
	"cmp"
	"slices"
)

// searcher is the exhaustive backtracking search. It fixes one choice at a time, always one that the current guess's
// violation depends on. It recurses once per fixed choice, and each level costs a check of the whole history, so the
// depth stays below the square root of the step limit.
type searcher struct {
	*chooser
	fixed    []int32         // by choice: a write, or unpicked
	possible map[int][]int32 // by choice: see possibleWrites

	verdict Verdict // the result, unless the search exhausted all assignments
	first   []int32 // the fixed choices of the violation to show
	future  bool    // first makes a read return a write from its own future
	witness []int   // union of the witnesses that ruled out assignments
}

// newSearcher returns a searcher. The level must hold while all choices are open.
func (c *chooser) newSearcher() *searcher {
	return &searcher{chooser: c, fixed: slices.Repeat([]int32{unpicked}, len(c.choices))}
}

// searchAll decides the level.
func (s *searcher) searchAll() Verdict {
	if _, ended := s.branch(); ended {
		return s.verdict
	}
	return s.refutation()
}

// refutes reports whether every write for choice i violates the level, regardless of the other choices.
func (s *searcher) refutes(i int) bool {
	for _, s.fixed[i] = range s.possibleWrites(i) {
		if !s.budget.work(0) || s.tryFixed().Status != Violated {
			return false
		}
	}
	return true
}

// tryFixed checks the history with only the fixed choices assigned, and records any violation.
func (s *searcher) tryFixed() Verdict {
	_, v := s.try(s.fixed)
	if future := v.Rule == CyclicCO; v.Status == Violated && (s.first == nil || s.future && !future) {
		s.first, s.future = slices.Clone(s.fixed), future
	}
	if v.Status == Violated && len(s.witness) < smallGraph {
		s.witness = ascending(slices.Concat(s.witness, v.Witness))
	}
	return v
}

// refutation returns the verdict after all assignments have been ruled out.
func (s *searcher) refutation() Verdict {
	v := s.explain(s.first)
	if v.Status == Violated {
		v.Witness, v.Guessed = ascending(slices.Concat(v.Witness, s.witness)), true
	}
	return v
}

// search looks for an assignment of the free choices. If there is none, it returns the fixed choices that are
// responsible. If it finds one or reaches a limit, it sets s.verdict and returns ended = true.
func (s *searcher) search() (blamed []int, ended bool) {
	if !s.budget.work(0) {
		s.verdict = s.limits.outOfSteps("the writes that reads of repeated values returned")
		return nil, true
	}
	switch v := s.tryFixed(); v.Status {
	case Holds:
		return s.branch()
	case Violated:
		return slices.DeleteFunc(s.involvedChoices(v), s.free), false
	default:
		s.verdict = v
		return nil, true
	}
}

func (s *searcher) free(choice int) bool { return s.fixed[choice] == unpicked }

// branch is like search, for fixed choices that are known not to violate the level by themselves.
func (s *searcher) branch() (blamed []int, ended bool) {
	_, v := s.try(overlay(slices.Clone(s.guess), s.fixed))
	if v.Status != Violated {
		s.verdict = v
		return nil, true
	}
	i := s.narrowest(v)
	defer func() { s.fixed[i] = unpicked }()
	for _, s.fixed[i] = range s.possibleWrites(i) {
		others, ended := s.search()
		if ended || !slices.Contains(others, i) { // no other write would help
			return others, ended
		}
		blamed = append(blamed, others...)
		slices.Sort(blamed)
		blamed = slices.Compact(blamed)
	}
	return slices.DeleteFunc(blamed, func(other int) bool { return other == i }), false
}

// narrowest returns a free choice with few candidate writes, among those that violation v depends on.
func (s *searcher) narrowest(v Verdict) int {
	free := slices.DeleteFunc(s.involvedChoices(v), func(i int) bool { return !s.free(i) })
	if len(free) == 0 {
		return slices.Index(s.fixed, unpicked)
	}
	if v.unknownWitness() { // the nearest read of the session that got stuck is the best bet
		stuck := int32(v.Witness[0])
		distance := func(i int) int32 {
			read := s.links[s.choices[i].link].operation
			if s.session[s.transaction[read]] != s.session[s.transaction[stuck]] {
				return never
			}
			return max(read-stuck, stuck-read)
		}
		return slices.MinFunc(free, func(a, b int) int { return cmp.Compare(distance(a), distance(b)) })
	}
	return slices.MinFunc(free[:min(len(free), 8)], func(a, b int) int {
		return cmp.Compare(len(s.possibleWrites(a)), len(s.possibleWrites(b)))
	})
}

// involvedChoices returns the choices that violation v may depend on, latest first.
func (c *chooser) involvedChoices(v Verdict) (choices []int) {
	if v.unknownWitness() {
		for i := range c.choices {
			choices = append(choices, len(c.choices)-1-i)
		}
		return choices
	}
	for _, operation := range slices.Backward(v.Witness) {
		t := c.transaction[operation]
		for l := c.firstLink[t]; l < c.firstLink[t+1]; l++ {
			if i := c.plan.choiceOf[l]; i != None && c.links[l].operation == int32(operation) {
				choices = append(choices, int(i))
			}
		}
	}
	return choices
}

// possibleWrites returns the writes to try for a choice, the nearest to its read first. In a small
// history that is all of them, so that the witness shows what rules each one out.
func (s *searcher) possibleWrites(i int) []int32 {
	writes, known := s.possible[i]
	if known {
		return writes
	}
	read := s.links[s.choices[i].link].operation
	writes = slices.Clone(s.choices[i].writes)
	distance := func(write int32) int32 {
		if write == None {
			return s.plan.positionOf(read)
		}
		return max(s.plan.positionOf(read)-s.plan.positionOf(write), s.plan.positionOf(write)-s.plan.positionOf(read))
	}
	slices.SortStableFunc(writes, func(a, b int32) int { return cmp.Compare(distance(a), distance(b)) })
	if len(s.head) > smallGraph {
		earlier := func(write int32) bool { return write == None || s.plan.positionOf(write) < s.plan.positionOf(read) }
		likeliest := writes[max(0, slices.IndexFunc(writes, earlier))]
		if writes = slices.DeleteFunc(writes, s.ruledOut(read)); len(writes) == 0 {
			writes = append(writes, likeliest) // to show a violation
		}
	}
	s.budget.work(10 * len(s.choices[i].writes))
	s.possible = put(s.possible, i, writes)
	return writes
}

// ruledOut returns a predicate for the writes that read cannot have returned at this level under any assignment:
// writes in its causal future, and writes overwritten by one that it must see.
func (c *chooser) ruledOut(read int32) func(write int32) bool {
	n := c.transaction[read]
	if !c.acknowledged(n) { // it need not have happened
		return func(int32) bool { return false }
	}
	c.budget.work(2 * len(c.key))
	c.set(nil)
	const future, seen, hidden = 1, 2, 4
	marks := make([]uint8, len(c.head))
	marks[n] = future
	for _, t := range c.certain {
		for p := range c.predecessors(t) {
			marks[t] |= marks[p]
		}
	}
	causal, anyVisible := c.level.Implies(Causal), false
	if causal || c.level == LevelReadYourWrites || c.level == ReadAtomic || c.level == PRAM {
		marks[n] |= seen
	}
	for _, t := range slices.Backward(c.certain) {
		inSession := marks[t] &^ future
		if t != n && inSession&seen != 0 && c.lastWriteIn(t, c.key[read]) != None {
			inSession, anyVisible = inSession|hidden, true
		}
		if p := c.previous[t]; p != None {
			marks[p] |= inSession
		}
		if !causal {
			inSession &^= seen
		}
		for _, l := range c.linksOf(t) {
			if l.kind.causal() && l.origin != None && c.level != PRAM {
				marks[c.transaction[l.origin]] |= inSession
			}
		}
	}
	return func(write int32) bool {
		if write == None {
			return anyVisible
		}
		t := c.transaction[write]
		return marks[t]&(future|hidden) != 0 || c.previous[t] != None && marks[c.previous[t]]&future != 0
	}
}
