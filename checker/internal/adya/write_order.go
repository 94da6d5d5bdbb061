package adya

import (
	"cmp"
	"slices"
)

// Model is an isolation level for FindOrder.
type Model struct {
	Snapshot bool      // snapshot isolation instead of serializability
	Scope    EdgeScope // the dependencies that the order must respect
}

// Budget limits a search.
type Budget struct{ Steps, Bytes int64 }

func (b *Budget) exhausted() bool { return b.Steps < 0 || b.Bytes < 0 }

// Refutation proves that a graph has no valid order.
type Refutation struct {
	Cycles [][]Dependency // every order of the writes closes at least one of them
	Reads  []int          // the reads for which the proof considers each possible source
}

// FindOrder searches for an order of the transactions that respects the known dependencies and explains every read.
// It returns nil if there is one. If it exhausts the budget, decided is false. It starts from hint, which must list all
// transactions, and requires that Cycles found no cycle that the model forbids.
//
// The search replays the current order until a read returns the wrong write, or two writers of a key overlap. Only
// then does it create the constraint of the polygraph that was broken, so its work depends on how wrong the hint is,
// and not on the number of pairs of writes. Satisfying the constraint adds an edge, which changes a part of the order,
// and the replay resumes at the beginning of that part.
func (g *Graph) FindOrder(m Model, hint []int32, budget *Budget) (refutation *Refutation, decided bool) {
	slices.SortStableFunc(g.accesses, func(a, b access) int { return cmp.Compare(g.owner[a.op], g.owner[b.op]) })
	r := replay{
		solver: newSolver(newEventOrder(g, m, hint, budget)), firstAccess: make([]int32, g.transactions+1),
		latest: slices.Repeat([]int32{none}, int(g.keys)), unmet: make(map[int32]wrongRead),
	}
	for _, a := range g.accesses {
		r.firstAccess[g.owner[a.op]+1]++
	}
	for t := range g.transactions {
		r.firstAccess[t+1] += r.firstAccess[t]
	}
	for !budget.exhausted() {
		broken := r.nextBrokenConstraint()
		if broken == nil {
			return nil, true
		}
		if conflict := r.satisfy(broken); conflict != nil {
			return r.refutation(conflict), true
		}
	}
	return nil, false
}

// replay executes the transactions in the solver's current order.
type replay struct {
	*solver
	firstAccess []int32 // by transaction: its start in Graph.accesses; one more for the end
	latest      []int32 // by key: the last committed write, or none
	undo        []overwrite
	unmet       map[int32]wrongRead // by optional transaction: why it cannot take effect at its position
}

// overwrite records the write that a commit at some position replaced.
type overwrite struct{ position, key, previous int32 }

// wrongRead is a read, and the write that it would return in the current order.
type wrongRead struct {
	access
	found int32
}

// nextBrokenConstraint returns the first constraint that the current order breaks, or nil.
func (r *replay) nextBrokenConstraint() *clause {
	for n := len(r.undo) - 1; n >= 0 && r.undo[n].position >= r.verified; n-- {
		r.latest[r.undo[n].key], r.undo = r.undo[n].previous, r.undo[:n]
	}
	for ; int(r.verified) < len(r.order); r.verified++ {
		event := r.order[r.verified]
		t := r.transactionOf(event)
		if t == none {
			continue
		}
		accesses := r.graph.accesses[r.firstAccess[t]:r.firstAccess[t+1]]
		r.budget.Steps -= int64(len(accesses))
		var broken *clause
		if event == t {
			broken = r.checkReads(t, accesses)
		}
		if broken == nil && event == t+r.commitOffset {
			broken = r.applyWrites(t, accesses)
		}
		if broken != nil {
			return broken
		}
	}
	return nil
}

func (r *replay) checkReads(t int32, accesses []access) *clause {
	delete(r.unmet, t)
	for _, a := range accesses {
		found := r.latest[a.key]
		if a.source == isWrite || a.source == found {
			continue
		}
		if a.source >= none {
			return r.noWriteBetween(a.source, found, a.op)
		}
		choice := r.graph.choiceOf(a)
		_, matches := slices.BinarySearch(choice.sources, found)
		if matches && found != none {
			_, unmet := r.unmet[r.graph.owner[found]]
			matches = !unmet
		}
		switch {
		case matches:
		case choice.optional:
			r.unmet[t] = wrongRead{a, found}
		default:
			return r.constrainChoice(wrongRead{a, found})
		}
	}
	return nil
}

func (r *replay) applyWrites(t int32, accesses []access) *clause {
	for _, a := range accesses {
		if a.source != isWrite {
			continue
		}
		previous := r.latest[a.key]
		if r.commitOffset > 0 && previous != none && r.position[r.graph.owner[previous]+r.commitOffset] > r.position[t] {
			return r.constraint(none, r.literal(AssumedWW, previous, a.op), r.literal(AssumedWW, a.op, previous))
		}
		r.latest[a.key], r.undo = a.op, append(r.undo, overwrite{r.verified, a.key, previous})
	}
	return nil
}

// noWriteBetween returns the constraint that the write other follows a read or precedes its source, unless one of
// the given literals is true.
func (r *replay) noWriteBetween(source, other, read int32, unless ...literal) *clause {
	options := append(unless, r.literal(AssumedRW, read, other))
	if source != none {
		options = append(options, r.literal(AssumedWW, other, source))
	}
	return r.constraint(none, options...)
}

// constrainChoice returns the broken constraint of a read with several possible sources. The read needs no source if
// one of the given literals is true.
func (r *replay) constrainChoice(read wrongRead, unless ...literal) *clause {
	options := unless
	for _, source := range r.graph.choiceOf(read.access).sources {
		if source != none && r.graph.owner[source] == r.graph.owner[read.op] {
			continue
		}
		switch chosen := r.literal(AssumedWR, source, read.op); {
		case !r.isTrue[chosen]:
			options = append(options, chosen)
		case source == read.found: // the source is optional, and now has to take effect
			return r.constrainChoice(r.unmet[r.graph.owner[source]], chosen.not())
		default:
			return r.noWriteBetween(source, read.found, read.op, chosen.not())
		}
	}
	return r.constraint(read.op, options...)
}
