package checker_test

import (
	"iter"
	"math/bits"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// nodeSet has room for 640 nodes.
type nodeSet [10]uint64

func (s *nodeSet) add(n int)      { s[n/64] |= 1 << (n % 64) }
func (s *nodeSet) has(n int) bool { return s[n/64]>>(n%64)&1 != 0 }

func (s nodeSet) with(n int) nodeSet {
	s.add(n)
	return s
}

func (s nodeSet) or(other nodeSet) nodeSet {
	for i := range s {
		s[i] |= other[i]
	}
	return s
}

func (s nodeSet) minus(other nodeSet) nodeSet {
	for i := range s {
		s[i] &^= other[i]
	}
	return s
}

func (s nodeSet) and(other nodeSet) nodeSet { return s.minus(s.minus(other)) }

// all returns the nodes, descending.
func (s nodeSet) all() iter.Seq[int] {
	return func(yield func(int) bool) {
		for i, word := range slices.Backward(s[:]) {
			for word != 0 {
				bit := bits.Len64(word) - 1
				if word &^= 1 << bit; !yield(64*i + bit) {
					return
				}
			}
		}
	}
}

// reference decides the weak levels by their definitions, in polynomial time. It supports histories without
// deletions, in which each read matches one write and no read is invalid in itself.
type reference struct {
	nodes                  []referenceNode
	happened, acknowledged nodeSet
	co                     []nodeSet
}

type referenceNode struct {
	session, earlier nodeSet // all nodes of its session; so
	sources, givers  nodeSet // wr; tk
	listed           nodeSet // their elements come just before one of its own
	keys             int     // that it writes
	reads            []referenceRead
}

// referenceRead is an external read.
type referenceRead struct {
	key           string
	source        int // or None
	list          bool
	from, writers nodeSet // its sources; the other nodes that write its key, except its own
}

func counts(op checker.Operation) bool {
	return op.Outcome == checker.Acknowledged || op.Outcome == checker.Indeterminate && op.Kind.Writes()
}

// returnedBy returns the versions that an operation has read.
func returnedBy(op checker.Operation) []string {
	switch {
	case op.Kind == checker.Read && op.Version != "":
		return []string{op.Version}
	case op.Kind == checker.Swap && op.Expected != "":
		return []string{op.Expected}
	}
	return slices.Collect(op.List.All())
}

func newReference(h checker.History) *reference {
	transactions := h.Transactions()
	r := &reference{nodes: make([]referenceNode, len(transactions))}
	author, giver := map[[2]string]int{}, map[string]int{}
	writers, sessions, longest := map[string]nodeSet{}, map[int]nodeSet{}, map[string][]string{}
	each := func(visit func(n int, node *referenceNode, op checker.Operation)) {
		for n, operations := range transactions {
			for _, i := range operations {
				if counts(h.Operations[i]) {
					visit(n, &r.nodes[n], h.Operations[i])
				}
			}
		}
	}
	each(func(n int, node *referenceNode, op checker.Operation) {
		node.earlier = sessions[op.Session].and(r.acknowledged).minus(nodeSet{}.with(n))
		sessions[op.Session] = sessions[op.Session].with(n)
		if op.Outcome == checker.Acknowledged {
			r.acknowledged.add(n)
			giver[op.Token] = n
		}
		if op.Kind.Writes() {
			author[[2]string{op.Key, op.Version}], writers[op.Key] = n, writers[op.Key].with(n)
		}
		if list := slices.Collect(op.List.All()); len(list) > len(longest[op.Key]) {
			longest[op.Key] = list
		}
	})
	written := map[string]int{} // by key: the latest node so far, plus one
	each(func(n int, node *referenceNode, op checker.Operation) {
		node.session = sessions[op.Session]
		if g, known := giver[op.After]; known && op.After != "" && g != n {
			node.givers.add(g)
		}
		own, self := written[op.Key] == n+1, nodeSet{}.with(n)
		read := referenceRead{key: op.Key, source: checker.None, list: op.Kind == checker.ReadList}
		for _, version := range returnedBy(op) {
			if w := author[[2]string{op.Key, version}]; w != n || !own {
				read.source, read.from = w, read.from.with(w)
			}
		}
		if read.writers = writers[op.Key].minus(self); read.source != checker.None {
			read.writers = read.writers.minus(nodeSet{}.with(read.source))
		}
		if read.list || !own && (op.Kind == checker.Read || op.Kind == checker.Swap) {
			node.reads, node.sources = append(node.reads, read), node.sources.or(read.from)
		}
		if op.Kind.Writes() && !own {
			written[op.Key] = n + 1
			node.keys++
		}
		if list := longest[op.Key]; op.Kind == checker.Append {
			if at := slices.Index(list, op.Version); at >= 0 {
				list = list[:at]
			}
			if len(list) > 0 {
				node.listed = node.listed.or(nodeSet{}.with(author[[2]string{op.Key, list[len(list)-1]}]).minus(self))
			}
		}
	})
	for next := r.acknowledged; next != r.happened; {
		r.happened = next
		for n := range r.happened.all() {
			next = next.or(r.nodes[n].sources)
		}
	}
	r.co = r.closure(r.steps(r.direct))
	return r
}

func (r *reference) direct(n int) nodeSet {
	return r.nodes[n].earlier.or(r.nodes[n].sources).or(r.nodes[n].givers)
}

// steps returns the predecessors of each node that happened.
func (r *reference) steps(into func(n int) nodeSet) []nodeSet {
	steps := make([]nodeSet, len(r.nodes))
	for n := range r.happened.all() {
		steps[n] = into(n)
	}
	return steps
}

// closure returns the past of each node, or nil if there is a cycle.
func (r *reference) closure(steps []nodeSet) []nodeSet {
	past := make([]nodeSet, len(steps))
	var begun, done nodeSet
	var visit func(n int) bool
	visit = func(n int) bool {
		if begun.has(n) {
			return done.has(n)
		}
		begun.add(n)
		for p := range steps[n].all() {
			if !past[n].has(p) {
				if !visit(p) {
					return false
				}
				past[n] = past[n].or(past[p]).with(p)
			}
		}
		done.add(n)
		return true
	}
	for n := range steps {
		if !visit(n) {
			return nil
		}
	}
	return past
}

func (r *reference) holds(level checker.Level) bool {
	steps := r.steps(func(n int) nodeSet { return r.direct(n).or(r.nodes[n].listed) })
	if r.closure(steps) == nil {
		return false
	}
	switch level {
	case checker.ReadCommitted, checker.ReadAtomic, checker.CausalConvergence:
		return r.oneOrder(level, steps)
	case checker.PRAM:
		return r.views(level)
	case checker.CausalMemory:
		doubtful := r.happened.minus(r.acknowledged)
		return r.nothingNewer(checker.Causal, doubtful) && r.nothingNewer(checker.LevelMonotonicReads, doubtful) &&
			r.views(level)
	default:
		return r.nothingNewer(level, r.happened)
	}
}

func (r *reference) oneOrder(level checker.Level, steps []nodeSet) bool {
	for n := range r.happened.all() {
		visible := map[checker.Level]nodeSet{checker.ReadAtomic: r.direct(n), checker.CausalConvergence: r.co[n]}[level]
		for _, read := range r.nodes[n].reads {
			if seen := visible.and(read.writers); read.source != checker.None {
				steps[read.source] = steps[read.source].or(seen)
			} else if seen != (nodeSet{}) {
				return false
			}
			visible = visible.or(read.from)
		}
	}
	return r.closure(steps) != nil
}

// views puts each write that has to precede a read before its source, until nothing more follows. That
// suffices, since the readers are a chain: all other writes can come after the read.
func (r *reference) views(level checker.Level) bool {
	for first := range r.acknowledged.all() {
		if r.nodes[first].earlier != (nodeSet{}) {
			continue
		}
		readers := r.nodes[first].session.and(r.acknowledged)
		steps := r.steps(func(n int) nodeSet {
			if level == checker.CausalMemory || readers.has(n) {
				return r.direct(n).or(r.nodes[n].listed)
			}
			return r.nodes[n].earlier.or(r.nodes[n].listed)
		})
		for grown := true; grown; {
			past := r.closure(steps)
			if grown = false; past == nil {
				return false
			}
			for n := range readers.all() {
				for _, read := range r.nodes[n].reads {
					switch seen := past[n].and(read.writers); {
					case seen == nodeSet{}:
					case read.source == checker.None:
						return false
					case seen.minus(past[read.source]) != nodeSet{}:
						steps[read.source], grown = steps[read.source].or(seen), true
					}
				}
			}
		}
	}
	return true
}

func (r *reference) nothingNewer(level checker.Level, readers nodeSet) bool {
	for n := range readers.all() {
		visible := r.visible(level, n)
		for _, read := range r.nodes[n].reads {
			if level == checker.LevelMonotonicReads {
				var reverts bool
				if visible, reverts = r.readBefore(n, read); reverts {
					return false
				}
			}
			for t := range visible.and(read.writers).minus(read.from).all() {
				if read.list || read.source == checker.None || r.co[t].has(read.source) {
					return false
				}
			}
		}
	}
	return true
}

// readBefore returns the nodes from which n's session has read the key, and whether this read reverts to one.
func (r *reference) readBefore(n int, read referenceRead) (sources nodeSet, reverts bool) {
	other := checker.None // the latest node with another source
	for m := range r.nodes[n].earlier.all() {
		for _, earlier := range r.nodes[m].reads {
			if earlier.key != read.key {
				continue
			}
			if sources = sources.or(earlier.from); earlier.source != read.source {
				other = max(other, m)
			} else if other > m {
				reverts = true
			}
		}
	}
	return sources, reverts
}

func (r *reference) visible(level checker.Level, n int) (visible nodeSet) {
	var sources, givers nodeSet
	for m := range r.nodes[n].earlier.with(n).all() {
		sources, givers = sources.or(r.nodes[m].sources), givers.or(r.nodes[m].givers)
	}
	switch level {
	case checker.LevelReadYourWrites:
		visible = r.nodes[n].earlier.or(givers)
		for g := range givers.all() {
			visible = visible.or(r.co[g].and(r.nodes[g].session))
		}
	case checker.LevelMonotonicWrites:
		for u := range sources.all() {
			if visible = visible.or(r.co[u].and(r.nodes[u].session)); r.nodes[u].keys > 1 {
				visible.add(u)
			}
		}
	case checker.LevelWritesFollowReads:
		for u := range sources.or(givers).all() {
			visible = visible.or(r.co[u].minus(r.nodes[u].session))
		}
	default:
		visible = r.co[n]
	}
	return visible
}
