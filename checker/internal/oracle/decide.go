package oracle

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// Levels returns the levels that the oracle decides, in the order of checker.Levels.
func Levels() []checker.Level {
	return []checker.Level{
		checker.LevelReadYourWrites, checker.LevelMonotonicReads, checker.LevelMonotonicWrites,
		checker.LevelWritesFollowReads, checker.ReadCommitted, checker.ReadAtomic, checker.PRAM,
		checker.Causal, checker.CausalConvergence, checker.CausalMemory,
	}
}

// LevelSet is a set of levels.
type LevelSet uint32

// Has reports whether the level is in the set.
func (h LevelSet) Has(level checker.Level) bool { return h&(1<<level) != 0 }

// Decide reports whether a well-formed history satisfies a level. It panics if the level is not one of Levels, or if
// the history has more than MaxNodes nodes. Its time grows exponentially.
func Decide(h checker.History, level checker.Level) bool {
	if !slices.Contains(Levels(), level) {
		panic("oracle: unsupported consistency level: " + level.String())
	}
	return decide(newIndexedHistory(h), []checker.Level{level}).Has(level)
}

// DecideAll returns the set of Levels that a history satisfies. It decides each one by its own definition, and never
// infers one from another.
func DecideAll(h checker.History) LevelSet { return decide(newIndexedHistory(h), Levels()) }

func decide(h *indexedHistory, levels []checker.Level) LevelSet {
	w := readAssignment{indexedHistory: h}
	w.source = slices.Repeat([]int{unassigned}, len(w.reads))
	var held LevelSet
	w.anyAssignmentSatisfies(w.acknowledged, func() bool {
		if !w.computeCausalOrder() {
			return false
		}
		levels = slices.DeleteFunc(levels, func(level checker.Level) bool {
			if w.satisfiesLevel(level) {
				held |= 1 << level
			}
			return held.Has(level)
		})
		return len(levels) == 0
	})
	return held
}

// unassigned is the placeholder for the write that a read returned, if the read has not been assigned one yet. It is
// also used for a read whose transaction did not take effect.
const unassigned = -2

// readAssignment is a history together with an assignment of the write that each read returned.
type readAssignment struct {
	*indexedHistory
	source   []int // of each read: a node, initialState or unassigned
	happened nodeSet
	direct   precedenceRelation // wr and tk
	co       precedenceRelation
}

// anyAssignmentSatisfies tries every assignment of writes to the unassigned reads, and reports whether the callback
// returns true for one of them. It considers only the reads of transactions that took effect: those in the set
// happened, and those that an assigned read has read from.
func (w *readAssignment) anyAssignmentSatisfies(happened nodeSet, enough func() bool) bool {
	if happened&w.faulty != 0 {
		return false
	}
	for i, r := range w.reads {
		if w.source[i] != unassigned || !happened.has(r.node) {
			continue
		}
		for _, w.source[i] = range r.fits {
			if w.anyAssignmentSatisfies(happened|w.sourcesOfRead(i), enough) {
				return true
			}
		}
		w.source[i] = unassigned
		return false
	}
	w.happened = happened
	return enough()
}

// sourcesOfRead returns the transactions whose writes read i returned. For a list, there may be several.
func (w *readAssignment) sourcesOfRead(i int) nodeSet {
	return singletonSet(w.source[i]) | w.reads[i].elements
}

// computeCausalOrder computes the causal order for the current assignment. It reports whether that order is acyclic,
// even when combined with the order of list appends.
func (w *readAssignment) computeCausalOrder() bool {
	for n := range w.happened.all() {
		w.direct[n] = w.nodes[n].tokens
	}
	for i, r := range w.reads {
		if w.happened.has(r.node) {
			w.direct[r.node] |= w.sourcesOfRead(i)
		}
	}
	var steps, withLists precedenceRelation
	for n := range w.happened.all() {
		steps[n] = w.nodes[n].earlier | w.direct[n]
		withLists[n] = steps[n] | w.nodes[n].listed
	}
	w.co, withLists = steps.closure(w.happened), withLists.closure(w.happened)
	for n := range w.happened.all() {
		if withLists[n].has(n) {
			return false
		}
	}
	return true
}
