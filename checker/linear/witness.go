package linear

import (
	"cmp"
	"iter"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// violationDiagnosis describes why a part of the history is not linearizable. Its culprit is the first response that no
// order explains.
type violationDiagnosis struct {
	relaxation         // has no order; its last response is the culprit
	demand     int     // the first effect of the culprit that cannot be met, or -1
	shown      []int32 // the tasks needed to show it, ascending
}

// violationVerdict returns the verdict on a part that is not linearizable. The responses up to the time reached are
// known to be linearizable. If the limits are too low, it may blame a later response than the first failing one, and
// the witness may be larger.
func (j *checkRun) violationVerdict(t *timeline, p historyPart, reached int64) checker.Verdict {
	m, room := j.buildModel(t, p)
	in := newViolationDiagnoser(t, m, j.stride, j.limits.Steps, room-bytesInDiagnoser*int64(len(p.nodes)))
	f := violationDiagnosis{relaxation: in.findFirstFailingResponse(reached)}
	in.steps = j.limits.Steps // the witness is a search of its own
	in.findFailingRead(&f)
	in.minimizeWitness(&f)

	v := newVerdict(checker.Violated)
	v.Rule = checker.NotLinearizable
	v.Read = int(in.responseAt(f.last).effects[max(f.demand, 0)].operation)
	for _, id := range f.shown {
		for _, e := range in.tasks[id].effects {
			v.Witness = append(v.Witness, int(e.operation))
		}
	}
	slices.Sort(v.Witness)
	v.Witness = slices.Compact(v.Witness)
	v.Story = in.explainViolation(f)
	return v
}

// findFirstFailingResponse finds the first response that no order explains.
func (in *violationDiagnoser) findFirstFailingResponse(reached int64) relaxation {
	const recent = 256
	n := len(in.responses)
	from := exponentialSearch(0, n-1, func(rank int) bool { return in.responseAt(rank).ret > reached })
	first := func(to int, kept func(*searchTask) bool) int {
		return exponentialSearch(from, to, func(last int) bool {
			return in.isViolated(relaxation{last: last, kept: kept})
		})
	}
	if from <= recent {
		return relaxation{last: first(n-1, keepAllTasks), kept: keepAllTasks}
	}
	// Relaxations that keep only the recent past are much faster, and nearly always sufficient.
	since := in.responseAt(from - recent).ret
	lately := func(t *searchTask) bool { return t.ret >= since && (t.mode != unknown || t.call >= since) }
	last := first(n, lately)
	if last < n && (last == from || !in.isViolated(relaxation{last: last - 1, kept: keepAllTasks})) {
		return relaxation{last: last, kept: lately}
	}
	return relaxation{last: first(last-1, keepAllTasks), kept: keepAllTasks}
}

// findFailingRead finds the first read of the failing transaction that no order satisfies, and drops its later reads.
func (in *violationDiagnoser) findFailingRead(f *violationDiagnosis) {
	culprit := in.responseAt(f.last)
	var demands []int
	for i, e := range culprit.effects {
		if !e.isWrite() {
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
			return in.isViolated(relaxation{last: f.last, kept: f.kept, effects: upTo(demands[i])})
		})]
		f.effects = upTo(f.demand)
	}
}

// minimizeWitness sets f.shown to a small set of tasks that shows the violation.
func (in *violationDiagnoser) minimizeWitness(f *violationDiagnosis) {
	f.shown = in.minimalViolatingTasks(f.relaxation, in.witnessCandidates(*f))
	in.dropIrrelevantReads(f)
	// The writes that the shown tasks read are shown anyway, and may make other tasks unnecessary. They may have read
	// other writes in turn.
	for round := 0; round < 4 && len(f.shown) > 1; round++ {
		before := f.shown
		f.shown = in.minimalViolatingTasks(f.relaxation, append(in.sourceWriters(*f), f.shown...))
		if in.dropIrrelevantReads(f); slices.Equal(f.shown, before) {
			break
		}
	}
	f.shown = append(f.shown, in.sourceWriters(*f)...)
	slices.Sort(f.shown)
	f.shown = slices.Compact(f.shown)
}

// dropIrrelevantReads finds the reads of the shown tasks that the violation does not depend on, so that the writes they
// returned need not be shown.
func (in *violationDiagnoser) dropIrrelevantReads(f *violationDiagnosis) {
	if len(f.shown) > maxShownTasks {
		return
	}
	q := f.relaxation
	q.kept = func(t *searchTask) bool { return slices.Contains(f.shown, t.id) }
	for _, id := range f.shown {
		for _, e := range in.effectsOf(*f, id) {
			if t := &in.tasks[id]; e.isWrite() || t.mode == unmet || len(t.effects) == 1 || f.ignoresRead(e) {
				continue
			}
			if q.waived = append(slices.Clip(f.waived), e.operation); in.isViolated(q) {
				f.waived = q.waived
			}
		}
	}
}

// witnessCandidates returns the tasks that may belong in the witness: first those that use the key of the failing read,
// then the others, each group most recent first.
func (in *violationDiagnoser) witnessCandidates(f violationDiagnosis) []int32 {
	key := in.responseAt(f.last).effects[max(f.demand, 0)].key
	var near, far []int32
	for _, t := range in.tasksCalledBy(f.last) {
		switch {
		case !f.kept(&in.tasks[t.id]):
		case slices.ContainsFunc(t.effects, func(e keyEffect) bool { return e.key == key }):
			near = append(near, t.id)
		default:
			far = append(far, t.id)
		}
	}
	moment := func(id int32) int64 {
		if t := &in.tasks[id]; in.hasReturned(t, f.last) {
			return t.ret
		}
		return in.tasks[id].call
	}
	recent := func(a, b int32) int { return cmp.Or(cmp.Compare(moment(b), moment(a)), int(b-a)) }
	slices.SortFunc(near, recent)
	slices.SortFunc(far, recent)
	return append(near, far...)
}

// minimalViolatingTasks returns the failing task and a minimal subset of others, preferring those at the front. The
// result is not linearizable, but becomes so if any task is left out.
func (in *violationDiagnoser) minimalViolatingTasks(q relaxation, others []int32) []int32 {
	needed := []int32{in.responses[q.last]}
	kept := make([]bool, len(in.tasks))
	q.kept = func(t *searchTask) bool { return kept[t.id] }
	for in.steps/2 >= int64(len(in.tasks)) {
		n := exponentialSearch(0, len(others), func(n int) bool {
			clear(kept)
			for _, id := range slices.Concat(needed, others[:n]) {
				kept[id] = true
			}
			return in.isViolated(q)
		})
		if n == 0 {
			return needed
		}
		needed, others = append(needed, others[n-1]), others[:n-1]
	}
	return append(needed, others...)
}

// sourceWriters returns, for each version that the shown tasks read, the last task that can have written it. Without
// that write, the version would look to the user as if it was never written.
func (in *violationDiagnoser) sourceWriters(f violationDiagnosis) []int32 {
	type find struct {
		element keyContent
		ret     int64
	}
	var finds []find
	writers := make(map[keyContent][]int32) // by element
	for _, id := range f.shown {
		t := &in.tasks[id]
		for _, e := range in.effectsOf(f, id) {
			if !e.isWrite() && t.mode == certain && in.hasReturned(t, f.last) {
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
			late := exponentialSearch(0, len(ids), func(i int) bool { return in.tasks[ids[i]].call > found.ret })
			sources = append(sources, ids[max(late-1, 0)])
		}
	}
	return sources
}

// possibleWrites returns the writes that can have taken effect, in the order of their calls.
func (in *violationDiagnoser) possibleWrites() iter.Seq2[*searchTask, keyEffect] {
	return func(yield func(*searchTask, keyEffect) bool) {
		for i := range in.tasks {
			for _, e := range in.tasks[i].effects {
				if e.isWrite() && in.tasks[i].mode != unmet && !yield(&in.tasks[i], e) {
					return
				}
			}
		}
	}
}

// effectsOf returns the reads and writes of task id that the diagnosis f depends on.
func (in *violationDiagnoser) effectsOf(f violationDiagnosis, id int32) []keyEffect {
	effects := in.tasks[id].effects
	if id == in.responses[f.last] && f.effects != nil {
		effects = f.effects
	}
	return copyWithout(effects, func(e keyEffect) bool { return !e.isWrite() && f.ignoresRead(e) })
}
