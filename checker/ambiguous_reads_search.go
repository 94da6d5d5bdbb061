package checker

import (
	"cmp"
	"slices"
)

// readAssignmentSearch is the exhaustive backtracking search for an assignment of writes to ambiguous reads, which are
// also called choices. It assigns one read at a time, always one that the violation under the current guess depends on.
// It recurses once per assigned read, and each recursion costs a check of the whole history, so the depth stays below
// the square root of the step limit.
type readAssignmentSearch struct {
	*ambiguousReadSolver
	fixed    []int32         // by choice: a write, or unpicked
	possible map[int][]int32 // by choice: the cached result of possibleWrites

	verdict Verdict // the result, unless the search exhausted all assignments
	first   []int32 // the fixed choices of the violation to show
	future  bool    // first makes a read return a write from its own future
	witness []int   // union of the witnesses that ruled out assignments
}

// newReadAssignmentSearch starts an exhaustive search. The level must hold while all ambiguous reads are unresolved.
func (c *ambiguousReadSolver) newReadAssignmentSearch() *readAssignmentSearch {
	return &readAssignmentSearch{ambiguousReadSolver: c, fixed: slices.Repeat([]int32{unpicked}, len(c.choices))}
}

// searchAllAssignments runs the exhaustive search and returns the verdict on the level.
func (s *readAssignmentSearch) searchAllAssignments() Verdict {
	if _, ended := s.branchOnAmbiguousRead(); ended {
		return s.verdict
	}
	return s.violationVerdict()
}

// allCandidateWritesViolateLevel reports whether the level is violated whichever write the i-th ambiguous read
// returned, regardless of the other ambiguous reads.
func (s *readAssignmentSearch) allCandidateWritesViolateLevel(i int) bool {
	for _, s.fixed[i] = range s.possibleWrites(i) {
		if !s.budget.chargeSteps(0) || s.checkPartialAssignment().Status != Violated {
			return false
		}
	}
	return true
}

// checkPartialAssignment checks the history with the writes that the search has assigned so far, ignoring the other
// ambiguous reads. It records any violation.
func (s *readAssignmentSearch) checkPartialAssignment() Verdict {
	_, v := s.checkGuess(s.fixed)
	if future := v.Rule == CyclicCO; v.Status == Violated && (s.first == nil || s.future && !future) {
		s.first, s.future = slices.Clone(s.fixed), future
	}
	if v.Status == Violated && len(s.witness) < maxSmallGraphNodes {
		s.witness = sortedUniqueOperations(slices.Concat(s.witness, v.Witness))
	}
	return v
}

// violationVerdict returns the verdict for a history in which every assignment of writes to ambiguous reads violates
// the level.
func (s *readAssignmentSearch) violationVerdict() Verdict {
	v := s.checkGuessWithMinimalWitness(s.first)
	if v.Status == Violated {
		v.Witness, v.Guessed = sortedUniqueOperations(slices.Concat(v.Witness, s.witness)), true
	}
	return v
}

// extendPartialAssignment searches for writes for the ambiguous reads that are still unassigned, such that the level
// holds. If there are none, it returns the already assigned reads that prevent it. If it succeeds or reaches a limit,
// it sets s.verdict and returns ended = true.
func (s *readAssignmentSearch) extendPartialAssignment() (blamed []int, ended bool) {
	if !s.budget.chargeSteps(0) {
		s.verdict = s.limits.outOfStepsVerdict("the writes that reads of repeated values returned")
		return nil, true
	}
	switch v := s.checkPartialAssignment(); v.Status {
	case Holds:
		return s.branchOnAmbiguousRead()
	case Violated:
		return slices.DeleteFunc(s.ambiguousReadsInViolation(v), s.isUnassigned), false
	default:
		s.verdict = v
		return nil, true
	}
}

func (s *readAssignmentSearch) isUnassigned(choice int) bool { return s.fixed[choice] == unpicked }

// branchOnAmbiguousRead selects an unassigned ambiguous read and tries each of its candidate writes. Its results are as
// for extendPartialAssignment. The writes assigned so far must not violate the level by themselves.
func (s *readAssignmentSearch) branchOnAmbiguousRead() (blamed []int, ended bool) {
	_, v := s.checkGuess(overlayAssignedWrites(slices.Clone(s.guess), s.fixed))
	if v.Status != Violated {
		s.verdict = v
		return nil, true
	}
	i := s.mostConstrainedRead(v)
	defer func() { s.fixed[i] = unpicked }()
	for _, s.fixed[i] = range s.possibleWrites(i) {
		others, ended := s.extendPartialAssignment()
		if ended || !slices.Contains(others, i) { // choice i is not to blame, so no other write would help
			return others, ended
		}
		blamed = append(blamed, others...)
		slices.Sort(blamed)
		blamed = slices.Compact(blamed)
	}
	return slices.DeleteFunc(blamed, func(other int) bool { return other == i }), false
}

// mostConstrainedRead returns the index of an unassigned ambiguous read that violation v depends on, preferring one
// with few candidate writes.
func (s *readAssignmentSearch) mostConstrainedRead(v Verdict) int {
	free := slices.DeleteFunc(s.ambiguousReadsInViolation(v), func(i int) bool { return !s.isUnassigned(i) })
	if len(free) == 0 {
		return slices.Index(s.fixed, unpicked)
	}
	if v.isViolationWithoutWitness() { // try the nearest read of the session that got stuck
		stuck := int32(v.Witness[0])
		distance := func(i int) int32 {
			read := s.links[s.choices[i].link].operation
			if s.session[s.transaction[read]] != s.session[s.transaction[stuck]] {
				return afterAllNodes
			}
			return max(read-stuck, stuck-read)
		}
		return slices.MinFunc(free, func(a, b int) int { return cmp.Compare(distance(a), distance(b)) })
	}
	return slices.MinFunc(free[:min(len(free), 8)], func(a, b int) int {
		return cmp.Compare(len(s.possibleWrites(a)), len(s.possibleWrites(b)))
	})
}

// ambiguousReadsInViolation returns the indices of the ambiguous reads that violation v may depend on, latest first.
func (c *ambiguousReadSolver) ambiguousReadsInViolation(v Verdict) (choices []int) {
	if v.isViolationWithoutWitness() {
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

// possibleWrites returns the writes to try for the i-th ambiguous read, nearest first. In a small history it returns
// all matching writes, even impossible ones, so that the witness shows why each is ruled out.
func (s *readAssignmentSearch) possibleWrites(i int) []int32 {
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
	if len(s.head) > maxSmallGraphNodes {
		earlier := func(write int32) bool { return write == None || s.plan.positionOf(write) < s.plan.positionOf(read) }
		likeliest := writes[max(0, slices.IndexFunc(writes, earlier))]
		if writes = slices.DeleteFunc(writes, s.impossibleWriteFilter(read)); len(writes) == 0 {
			writes = append(writes, likeliest) // to show a violation
		}
	}
	s.budget.chargeSteps(10 * len(s.choices[i].writes))
	s.possible = setInMap(s.possible, i, writes)
	return writes
}

// impossibleWriteFilter returns a predicate for the writes that read cannot have returned at this level under any
// assignment: writes that causally follow the read, and writes overwritten by one that it must see.
func (c *ambiguousReadSolver) impossibleWriteFilter(read int32) func(write int32) bool {
	n := c.transaction[read]
	if !c.isAcknowledged(n) { // its transaction may not have taken effect
		return func(int32) bool { return false }
	}
	c.budget.chargeSteps(2 * len(c.key))
	c.applyGuess(nil)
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
		for _, l := range c.dependenciesOf(t) {
			if l.kind.isCausal() && l.origin != None && c.level != PRAM {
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
