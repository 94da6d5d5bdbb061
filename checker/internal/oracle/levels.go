package oracle

import "github.com/sequitur-kv/sequitur/checker"

// satisfiesLevel reports whether the current assignment, which must have no invalid reads and no causal cycle,
// satisfies level.
func (w *readAssignment) satisfiesLevel(level checker.Level) bool {
	switch level {
	case checker.ReadCommitted, checker.ReadAtomic, checker.CausalConvergence:
		return w.existsGlobalOrder(level)
	case checker.LevelMonotonicReads:
		return w.hasNoStaleRead(level, w.happened) && !w.hasNonMonotonicRead(w.happened)
	case checker.PRAM:
		return w.existsOrderForEachSession(level)
	case checker.CausalMemory:
		doubtful := w.happened &^ w.acknowledged
		return w.hasNoStaleRead(checker.Causal, doubtful) &&
			w.hasNoStaleRead(checker.LevelMonotonicReads, doubtful) && !w.hasNonMonotonicRead(doubtful) &&
			w.existsOrderForEachSession(level)
	default:
		return w.hasNoStaleRead(level, w.happened)
	}
}

// visibleWriters returns the nodes that write the key of read i and are visible to it at level, except the one that it
// read from.
func (w *readAssignment) visibleWriters(level checker.Level, i int) nodeSet {
	r := &w.reads[i]
	n := &w.nodes[r.node]
	var seen nodeSet
	switch level {
	case checker.ReadCommitted:
		for j := range i {
			if w.reads[j].node == r.node {
				seen |= w.sourcesOfRead(j)
			}
		}
	case checker.ReadAtomic:
		seen = n.earlier | w.direct[r.node]
	case checker.Causal, checker.CausalConvergence:
		seen = w.co[r.node]
	default:
		seen = w.visibleBySessionGuarantee(level, r)
	}
	return seen & r.writers &^ singletonSet(w.source[i])
}

// visibleBySessionGuarantee returns the nodes that the session guarantee level makes visible to read r.
func (w *readAssignment) visibleBySessionGuarantee(level checker.Level, r *externalRead) nodeSet {
	earlier := w.nodes[r.node].earlier
	soFar := earlier | singletonSet(r.node)
	var sources, ofKeyEarlier, givers nodeSet
	for j, other := range w.reads {
		if !soFar.has(other.node) {
			continue
		}
		sources |= w.sourcesOfRead(j)
		if other.key == r.key && other.node != r.node {
			ofKeyEarlier |= w.sourcesOfRead(j)
		}
	}
	for m := range soFar.all() {
		givers |= w.nodes[m].tokens
	}
	switch level {
	case checker.LevelReadYourWrites:
		own, _ := w.causalPasts(givers)
		return earlier | givers | own
	case checker.LevelMonotonicReads:
		return ofKeyEarlier
	case checker.LevelMonotonicWrites:
		own, _ := w.causalPasts(sources)
		return own | w.multiKeyWriters(sources)
	default:
		_, foreign := w.causalPasts(sources | givers)
		return foreign
	}
}

// multiKeyWriters returns those of the nodes that write more than one key.
func (w *readAssignment) multiKeyWriters(nodes nodeSet) (several nodeSet) {
	for u := range nodes.all() {
		keys := make(map[string]bool)
		for _, op := range w.nodes[u].operations {
			if op.Kind.Writes() {
				keys[op.Key] = true
			}
		}
		if len(keys) > 1 {
			several |= singletonSet(u)
		}
	}
	return several
}

// causalPasts returns the nodes that causally precede one of the given nodes: the first result has those from the same
// session as that node, and the second has those from other sessions.
func (w *readAssignment) causalPasts(nodes nodeSet) (own, foreign nodeSet) {
	for u := range nodes.all() {
		own |= w.co[u] & w.nodes[u].session
		foreign |= w.co[u] &^ w.nodes[u].session
	}
	return own, foreign
}

// hasNoStaleRead reports whether, for each read of the given nodes, no write that is visible at level is newer than the
// write that it returned.
func (w *readAssignment) hasNoStaleRead(level checker.Level, nodes nodeSet) bool {
	for i, r := range w.reads {
		if !nodes.has(r.node) {
			continue
		}
		for t := range w.visibleWriters(level, i).all() {
			newer := w.source[i] == initialState || w.co[t].has(w.source[i])
			if r.list {
				newer = !r.elements.has(t)
			}
			if newer {
				return false
			}
		}
	}
	return true
}

// hasNonMonotonicRead reports whether one of the given nodes reads a write that its session had already read before
// reading a different one.
func (w *readAssignment) hasNonMonotonicRead(nodes nodeSet) bool {
	follows := func(later, earlier externalRead) bool {
		return later.key == earlier.key && w.nodes[later.node].earlier.has(earlier.node)
	}
	for k, third := range w.reads {
		for j, second := range w.reads {
			if !nodes.has(third.node) || !follows(third, second) || w.source[j] == w.source[k] {
				continue
			}
			for i, first := range w.reads {
				if follows(second, first) && w.source[i] == w.source[k] {
					return true
				}
			}
		}
	}
	return false
}

// existsGlobalOrder reports whether the transactions have a total order in which, for every read, all other writes of
// its key that are visible at level precede the write that it returned.
func (w *readAssignment) existsGlobalOrder(level checker.Level) bool {
	var overwritten precedenceRelation
	for i, r := range w.reads {
		if !w.happened.has(r.node) {
			continue
		}
		if visible := w.visibleWriters(level, i); w.source[i] != initialState {
			overwritten[w.source[i]] |= visible
		} else if visible != 0 {
			return false
		}
	}
	return existsOrder(w.happened, func(n int, before nodeSet) bool {
		return (w.co[n]|w.nodes[n].listed|overwritten[n])&^before == 0
	})
}

// existsOrderForEachSession reports whether, for each session, the transactions have an order in which each of that
// session's reads returns the last write before it.
func (w *readAssignment) existsOrderForEachSession(level checker.Level) bool {
	for first := range w.acknowledged.all() {
		if w.nodes[first].earlier != 0 {
			continue
		}
		readers := w.nodes[first].session & w.acknowledged
		mayFollow := func(n int, before nodeSet) bool {
			needs := w.nodes[n].earlier | w.nodes[n].listed
			if level == checker.CausalMemory {
				needs |= w.co[n]
			} else if readers.has(n) {
				needs |= w.direct[n]
			}
			return needs&^before == 0 && !w.wouldOverwriteVersionRead(n, before, readers)
		}
		if !existsOrder(w.happened, mayFollow) {
			return false
		}
	}
	return true
}

// wouldOverwriteVersionRead reports whether placing transaction t directly after the transactions that are already
// ordered (the argument before) would overwrite a version that one of the remaining transactions in readers has read.
func (w *readAssignment) wouldOverwriteVersionRead(t int, before, readers nodeSet) bool {
	for i := range w.reads {
		r := &w.reads[i]
		if (readers &^ before).has(r.node) && r.writers.has(t) &&
			(w.source[i] == initialState || before.has(w.source[i])) {
			return true
		}
	}
	return false
}
