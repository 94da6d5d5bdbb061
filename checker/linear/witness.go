package linear

import (
	"cmp"
	"iter"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// violationDiagnosis describes why a partition of the history is not linearizable. It identifies the first response
// that no order of the transactions can explain, which is called the culprit.
type violationDiagnosis struct {
	relaxedHistory         // has no order; its last response is the culprit
	demand         int     // the first effect of the culprit that cannot be met, or -1
	shown          []int32 // the transactions needed to show it, ascending
}

// violationVerdict returns the verdict on a partition that is not linearizable. The responses up to the time reached
// are known to be linearizable. If the limits are too low, it may blame a later response than the first failing one,
// and the witness may be larger.
func (j *linearizabilityCheck) violationVerdict(t *timeline, p historyPartition, reached int64) checker.Verdict {
	m, room := j.buildModel(t, p)
	in := newViolationDiagnoser(t, m, j.stride, j.limits.Steps, room-bytesInDiagnoser*int64(len(p.nodes)))
	f := violationDiagnosis{relaxedHistory: in.findFirstFailingResponse(reached)}
	in.steps = j.limits.Steps // the witness is a search of its own
	in.findFailingRead(&f)
	in.minimizeWitness(&f)

	v := newVerdict(checker.Violated)
	v.Rule = checker.NotLinearizable
	v.Read = int(in.transactionAtResponseIndex(f.last).effects[max(f.demand, 0)].operation)
	for _, id := range f.shown {
		for _, e := range in.txns[id].effects {
			v.Witness = append(v.Witness, int(e.operation))
		}
	}
	slices.Sort(v.Witness)
	v.Witness = slices.Compact(v.Witness)
	v.Story = in.explainViolation(f)
	return v
}

// findFirstFailingResponse finds the first response that no order explains.
func (in *violationDiagnoser) findFirstFailingResponse(reached int64) relaxedHistory {
	const recent = 256
	n := len(in.responses)
	from := exponentialSearch(0, n-1, func(rank int) bool { return in.transactionAtResponseIndex(rank).ret > reached })
	first := func(to int, kept func(*searchTransaction) bool) int {
		return exponentialSearch(from, to, func(last int) bool {
			return in.isNotLinearizable(relaxedHistory{last: last, kept: kept})
		})
	}
	if from <= recent {
		return relaxedHistory{last: first(n-1, keepAllTransactions), kept: keepAllTransactions}
	}
	// Checking only the recent transactions is much faster, and nearly always suffices to show the violation.
	since := in.transactionAtResponseIndex(from - recent).ret
	lately := func(t *searchTransaction) bool { return t.ret >= since && (t.mode != unknown || t.call >= since) }
	last := first(n, lately)
	if last < n && (last == from || !in.isNotLinearizable(relaxedHistory{last: last - 1, kept: keepAllTransactions})) {
		return relaxedHistory{last: last, kept: lately}
	}
	return relaxedHistory{last: first(last-1, keepAllTransactions), kept: keepAllTransactions}
}

// findFailingRead finds the first read of the failing transaction that no order satisfies, and drops its later reads.
func (in *violationDiagnoser) findFailingRead(f *violationDiagnosis) {
	culprit := in.transactionAtResponseIndex(f.last)
	var demands []int
	for i, e := range culprit.effects {
		if !e.isWrite() && e.kind != findAnything {
			demands = append(demands, i)
		}
	}
	upTo := func(i int) []keyEffect {
		later := copyWithout(culprit.effects[i+1:], func(e keyEffect) bool { return !e.isWrite() })
		return slices.Concat(culprit.effects[:i+1], later)
	}
	switch {
	case len(demands) == 0:
		f.demand = -1
	case culprit.mode == unmet:
		f.demand = demands[0]
	default:
		f.demand = demands[exponentialSearch(0, len(demands)-1, func(i int) bool {
			return in.isNotLinearizable(relaxedHistory{last: f.last, kept: f.kept, effects: upTo(demands[i])})
		})]
		f.effects = upTo(f.demand)
	}
}

// minimizeWitness sets f.shown to a small set of transactions that shows the violation.
func (in *violationDiagnoser) minimizeWitness(f *violationDiagnosis) {
	f.shown = in.minimalViolatingTransactions(f.relaxedHistory, in.witnessCandidates(*f))
	in.dropIrrelevantReads(f)
	// The writes that the witness reads are shown in any case, and adding them may make other transactions unnecessary.
	// They may have read further writes themselves, so repeat this a few times.
	for round := 0; round < 4 && len(f.shown) > 1; round++ {
		before := f.shown
		f.shown = in.minimalViolatingTransactions(f.relaxedHistory, append(in.writersOfVersionsRead(*f), f.shown...))
		if in.dropIrrelevantReads(f); slices.Equal(f.shown, before) {
			break
		}
	}
	f.shown = append(f.shown, in.writersOfVersionsRead(*f)...)
	slices.Sort(f.shown)
	f.shown = slices.Compact(f.shown)
}

// dropIrrelevantReads finds the reads of the shown transactions that the violation does not depend on, so that the
// writes they returned need not be shown.
func (in *violationDiagnoser) dropIrrelevantReads(f *violationDiagnosis) {
	if len(f.shown) > maxShownTransactions {
		return
	}
	q := f.relaxedHistory
	q.kept = func(t *searchTransaction) bool { return slices.Contains(f.shown, t.id) }
	for _, id := range f.shown {
		for _, e := range in.effectsOf(*f, id) {
			if t := &in.txns[id]; e.isWrite() || t.mode == unmet || len(t.effects) == 1 || f.omitsReadConstraint(e) {
				continue
			}
			if q.waived = append(slices.Clip(f.waived), e.operation); in.isNotLinearizable(q) {
				f.waived = q.waived
			}
		}
	}
}

// witnessCandidates returns the transactions that may belong in the witness: first those that use the key of the
// failing read, then the others, each group most recent first.
func (in *violationDiagnoser) witnessCandidates(f violationDiagnosis) []int32 {
	key := in.transactionAtResponseIndex(f.last).effects[max(f.demand, 0)].key
	var near, far []int32
	for _, t := range in.transactionsSentBeforeResponse(f.last) {
		switch {
		case !f.kept(&in.txns[t.id]):
		case slices.ContainsFunc(t.effects, func(e keyEffect) bool { return e.key == key }):
			near = append(near, t.id)
		default:
			far = append(far, t.id)
		}
	}
	moment := func(id int32) int64 {
		if t := &in.txns[id]; in.hasReturnedByResponse(t, f.last) {
			return t.ret
		}
		return in.txns[id].call
	}
	recent := func(a, b int32) int { return cmp.Or(cmp.Compare(moment(b), moment(a)), int(b-a)) }
	slices.SortFunc(near, recent)
	slices.SortFunc(far, recent)
	return append(near, far...)
}

// minimalViolatingTransactions returns the failing transaction and a minimal subset of others, preferring those at the
// front. The result is not linearizable, but becomes so if any transaction is left out.
func (in *violationDiagnoser) minimalViolatingTransactions(q relaxedHistory, others []int32) []int32 {
	needed := []int32{in.responses[q.last]}
	kept := make([]bool, len(in.txns))
	q.kept = func(t *searchTransaction) bool { return kept[t.id] }
	for in.steps/2 >= int64(len(in.txns)) {
		n := exponentialSearch(0, len(others), func(n int) bool {
			clear(kept)
			for _, id := range slices.Concat(needed, others[:n]) {
				kept[id] = true
			}
			return in.isNotLinearizable(q)
		})
		if n == 0 {
			return needed
		}
		needed, others = append(needed, others[n-1]), others[:n-1]
	}
	return append(needed, others...)
}

// writersOfVersionsRead returns, for each version that the shown transactions read, the last transaction that can have
// written it. Without that write, the version would look to the user as if it was never written.
func (in *violationDiagnoser) writersOfVersionsRead(f violationDiagnosis) []int32 {
	type find struct {
		element keyState
		ret     int64
	}
	var finds []find
	writers := make(map[keyState][]int32) // by element
	for _, id := range f.shown {
		t := &in.txns[id]
		for _, e := range in.effectsOf(f, id) {
			if !e.isWrite() && e.kind != findAnything && t.mode == certain && in.hasReturnedByResponse(t, f.last) {
				finds, writers[in.last[e.content]] = append(finds, find{in.last[e.content], t.ret}), nil
			}
		}
	}
	for t, e := range in.possibleWrites() {
		if ids, wanted := writers[e.content.version()]; wanted {
			writers[e.content.version()] = append(ids, t.id)
		}
	}
	var sources []int32
	for _, found := range finds {
		if ids := writers[found.element]; len(ids) > 0 {
			late := exponentialSearch(0, len(ids), func(i int) bool { return in.txns[ids[i]].call > found.ret })
			sources = append(sources, ids[max(late-1, 0)])
		}
	}
	return sources
}

// possibleWrites returns the writes that can have taken effect, in the order of their calls.
func (in *violationDiagnoser) possibleWrites() iter.Seq2[*searchTransaction, keyEffect] {
	return func(yield func(*searchTransaction, keyEffect) bool) {
		for i := range in.txns {
			for _, e := range in.txns[i].effects {
				if e.isWrite() && in.txns[i].mode != unmet && !yield(&in.txns[i], e) {
					return
				}
			}
		}
	}
}

// effectsOf returns the reads and writes of transaction id that the diagnosis f depends on.
func (in *violationDiagnoser) effectsOf(f violationDiagnosis, id int32) []keyEffect {
	effects := in.txns[id].effects
	if id == in.responses[f.last] && f.effects != nil {
		effects = f.effects
	}
	return copyWithout(effects, func(e keyEffect) bool { return !e.isWrite() && f.omitsReadConstraint(e) })
}
