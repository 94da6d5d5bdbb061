package checker

import "slices"

// subhistory returns the given transactions, which must be ascending, as a separate history, along with the original
// index of each operation. Each version is renamed after its write, which preserves the current assignment of writes to
// reads. Reads and list elements whose writes are not among the transactions are dropped.
func (x *historyIndex) subhistory(transactions []int32) (h History, originals []int) {
	kept := func(operation int32) bool {
		_, found := slices.BinarySearch(transactions, x.transaction[operation])
		return found
	}
	name := func(operation int32) string { return formatInt(int64(operation)) }
	sessions := make(map[int]int)
	h.Operations = make([]Operation, 0, len(transactions))
	for _, t := range transactions {
		links := x.dependenciesOf(t)
		for i := range x.operationsOf(t) {
			op := x.history.Operations[i]
			if _, known := sessions[op.Session]; !known {
				sessions[op.Session] = len(sessions)
			}
			copied := Operation{
				Session: sessions[op.Session], Kind: op.Kind, Key: op.Key, Outcome: op.Outcome,
				Transaction: int(t) + 1, Token: name(i),
			}
			source, linked := "", false
			for ; len(links) > 0 && links[0].operation == i; links = links[1:] {
				switch l := links[0]; {
				case l.kind == linkToken && kept(l.origin):
					copied.After = name(l.origin)
				case l.kind == linkReadsFrom && l.origin == None:
					linked = true
				case l.kind == linkReadsFrom && kept(l.origin):
					source, linked = name(l.origin), true
				}
			}
			switch {
			case op.Kind == ReadList && x.hasFlag(i, flagRead):
				var elements []string
				for element := range op.List.All() {
					if w := x.versions.firstWriteOf(x, x.key[i], element); w != None && kept(w) {
						elements = append(elements, name(w))
					}
				}
				copied.List = NewList(elements...)
			case op.Kind == Swap && linked:
				copied.Expected, copied.Version = source, name(i)
			case op.Kind == Swap:
				copied.Kind, copied.Version = Write, name(i)
			case op.Kind.Writes():
				copied.Version = name(i)
			case linked:
				copied.Version = source
			default: // the read is irrelevant here, but its token may matter
				copied.Kind, copied.Key = Read, op.Key+"\x00"+name(i)
			}
			h.Operations, originals = append(h.Operations, copied), append(originals, int(i))
		}
	}
	h.Exact = true
	return h, originals
}

// witnessShrinker minimizes the witness of a violation, so that removing any one transaction from it makes the level
// hold.
type witnessShrinker struct {
	*causalGraph
	level Level
	best  Verdict
	left  int // remaining number of operations that it may check
}

// minimizeWitness returns v with a witness from which no transaction can be removed, as far as the effort limit allows.
// The witness of a stale read is left unchanged, because it is already a shortest path.
func (g *causalGraph) minimizeWitness(level Level, v Verdict) Verdict {
	return g.minimizeWitnessWithin(level, v, witnessEffort/2)
}

// minimizeWitnessWithin is like minimizeWitness, with a limit on the number of operations checked.
func (g *causalGraph) minimizeWitnessWithin(level Level, v Verdict, operations int) Verdict {
	if v.Rule != CyclicCO && v.Rule != CyclicCF && v.Rule != CyclicHB && v.Rule != WriteHBInitRead {
		return v
	}
	s := witnessShrinker{causalGraph: g, level: level, best: v, left: operations}
	kept := g.transactionsOf(v.Witness)
	if v.Edges == nil {
		kept = s.findViolatingRange(g.nodeOf(int32(v.Witness[0])))
	} else if len(kept) > maxSmallGraphNodes {
		return v
	}
	shrinkTransactions(kept, func() bool { return s.left > 0 }, s.violatesLevel)
	return s.best
}

// shrinkTransactions tries to remove ever shorter ranges of kept, and continues with each rest that violates a level.
func shrinkTransactions(kept []int32, hasEffort func() bool, violates func(rest []int32) bool) {
	for size := len(kept) / 2; size > 0; size /= 2 {
		for end := len(kept); end > 0 && hasEffort(); end -= size {
			if rest := slices.Concat(kept[:max(0, end-size)], kept[end:]); violates(rest) {
				kept = rest
			}
		}
	}
}

// findViolatingRange returns the transactions of a small range around node n that violates the level, or nil. It
// doubles the range until it finds one.
func (s *witnessShrinker) findViolatingRange(n int32) []int32 {
	nodeBytes := excerptBytes * int64(len(s.key)) / int64(s.nodeCount())
	for reach := int32(maxSmallGraphNodes / 2); s.left > 0 && 2*int64(reach)*nodeBytes < s.budget.bytes; reach *= 2 {
		transactions := slices.Sorted(slices.Values(s.transactionAt[max(0, n-reach):min(s.nodeCount(), n+reach)]))
		if s.violatesLevel(transactions) {
			return transactions
		}
		if len(transactions) == len(s.transactionAt) {
			break
		}
	}
	return nil
}

// violatesLevel reports whether the transactions violate the level by themselves, and if so saves the verdict.
func (s *witnessShrinker) violatesLevel(transactions []int32) bool {
	h, originals := s.subhistory(transactions)
	s.left -= len(originals) + 1
	s.budget.chargeSteps(30 * len(originals))
	x, err := newHistoryIndex(h)
	if err != nil {
		return false
	}
	if x.buildDependencies(s.budget.limits); x.unsupported != "" {
		return false
	}
	g := newCausalGraph(x, newBudget(x, s.budget.limits))
	if g.invalidRead != nil {
		return false
	}
	v := g.decide(s.level)
	if v.Status == Violated && v.Story == "" {
		s.best = v.withOriginalIndices(originals)
	}
	return v.Status == Violated
}

// transactionsOf returns the transactions of some operations, ascending.
func (x *historyIndex) transactionsOf(operations []int) (transactions []int32) {
	for _, i := range operations {
		transactions = append(transactions, x.transaction[i])
	}
	slices.Sort(transactions)
	return slices.Compact(transactions)
}

// withOriginalIndices translates the operation indices in v, a verdict on a subset of the history, to indices into the
// whole history.
func (v Verdict) withOriginalIndices(originals []int) Verdict {
	original := func(i *int) {
		if *i != None {
			*i = originals[*i]
		}
	}
	var renumber func(edges []Edge) []Edge
	renumber = func(edges []Edge) []Edge {
		edges = slices.Clone(edges)
		for i := range edges {
			e := &edges[i]
			original(&e.From)
			original(&e.To)
			original(&e.Read)
			e.Past = renumber(e.Past)
		}
		return edges
	}
	original(&v.Read)
	original(&v.Stale)
	original(&v.Newer)
	for i := range v.Witness {
		original(&v.Witness[i])
	}
	slices.Sort(v.Witness)
	v.Edges = renumber(v.Edges)
	return v
}
