package checker

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
)

// operationsOfRefutation returns the operations that a refutation mentions, and the possible sources of its reads.
func (x *anomalyFinder) operationsOfRefutation(r *adya.Refutation) []int {
	ops, reads := slices.Clone(r.Reads), slices.Clone(r.Reads)
	for _, step := range slices.Concat(r.Cycles...) {
		if ops = append(ops, step.From, step.To); step.Kind.Base() == adya.RW {
			reads = append(reads, step.From)
		}
	}
	for _, read := range sortedUniqueOperations(reads) {
		for _, write := range x.sourcesOf(int32(read)) {
			if write != None {
				ops = append(ops, int(write))
			}
		}
	}
	for i := 0; i < len(ops); i++ {
		if read, seen := x.seenBy[x.transaction[ops[i]]]; seen {
			ops = append(ops, read)
		}
	}
	return sortedUniqueOperations(ops)
}

// sourcesOf returns the writes of other transactions that a read of a register may have returned.
func (x *historyIndex) sourcesOf(read int32) []int32 {
	t := x.transaction[read]
	at := slices.IndexFunc(x.dependenciesOf(t), func(l dependencyLink) bool { return l.operation == read && l.kind != linkToken })
	if at < 0 || x.hasFlag(read, flagList) {
		return nil
	}
	return x.possibleSources(x.firstLink[t] + int32(at))
}

// minimizeRefutation returns a refutation from which no transaction can be removed, as far as the effort allows.
func (x *anomalyFinder) minimizeRefutation(level Level, best *adya.Refutation) *adya.Refutation {
	const stepsPerOperation = 200 // for building the graph of an excerpt
	x.applyGuess(nil)
	limits := Limits{Bytes: max(1, x.freeBytes), Steps: x.limits.stepLimit()}
	hasEffort := func() bool { return !x.lists && limits.Steps > 0 }
	shrinkTransactions(x.transactionsOf(x.operationsOfRefutation(best)), hasEffort, func(rest []int32) bool {
		h, originals := x.excerpt(rest)
		index, err := newHistoryIndex(h)
		if err != nil {
			return false
		}
		index.buildDependencies(limits)
		part := newAnomalyFinder(index, limits)
		if part.graph == nil || part.anomalyForbiddenBy(level) != nil {
			return false
		}
		r := part.searchOrder(modelOf(level)).refutation
		if limits.Steps -= part.spentSteps + stepsPerOperation*int64(len(originals)); r == nil {
			return false
		}
		for _, cycle := range r.Cycles {
			for i, step := range cycle {
				cycle[i].From, cycle[i].To = originals[step.From], originals[step.To]
			}
		}
		for i, read := range r.Reads {
			r.Reads[i] = originals[read]
		}
		best = r
		return true
	})
	return best
}

// excerpt returns the given transactions, which must be ascending, as a separate history, along with the original
// index of each operation. Unlike subhistory, it keeps reads ambiguous. It disables those that may have returned a
// write of an omitted transaction.
func (x *historyIndex) excerpt(transactions []int32) (h History, originals []int) {
	omitted := func(write int32) bool {
		if write == None {
			return false
		}
		_, kept := slices.BinarySearch(transactions, x.transaction[write])
		return !kept
	}
	sessions := make(map[int]int)
	for _, t := range transactions {
		for i := range x.operationsOf(t) {
			op := x.history.Operations[i]
			if _, known := sessions[op.Session]; !known {
				sessions[op.Session] = len(sessions)
			}
			op.Session, op.Transaction, op.Key = sessions[op.Session], int(t)+1, formatInt(int64(x.key[i]))
			if origin, known := x.tokens[op.Token]; !known || origin != i {
				op.Token = ""
			}
			switch {
			case !slices.ContainsFunc(x.sourcesOf(i), omitted) && !slices.Contains(x.unattributed, i):
			case op.Kind == Swap:
				op.Kind = Write
			default: // its token and times may still matter
				op.Key, op.Version = "", ""
			}
			h.Operations, originals = append(h.Operations, op), append(originals, int(i))
		}
	}
	h.Exact = x.history.Exact
	return h, originals
}
