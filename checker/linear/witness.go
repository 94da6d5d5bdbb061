package linear

import (
	"cmp"
	"iter"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// finding describes why a part has no order.
type finding struct {
	relaxation         // has no order; its last response is the culprit
	demand     int     // the first effect of the culprit that cannot be met, or -1
	shown      []int32 // the tasks needed to show it, ascending
}

// explain returns the verdict on a part that has no order. The responses up to the time reached have one. If the
// limits are too low, the culprit may be a later response and the witness may be larger.
func (j *checkRun) explain(t *timeline, p part, reached int64) checker.Verdict {
	m, room := j.model(t, p)
	in := newDiagnoser(t, m, j.stride, j.limits.Steps, room-bytesInDiagnoser*int64(len(p.nodes)))
	f := finding{relaxation: in.firstFailure(reached)}
	in.steps = j.limits.Steps // the witness is a search of its own
	in.findDemand(&f)
	in.shrink(&f)

	v := verdict(checker.Violated)
	v.Rule = checker.NotLinearizable
	v.Read = int(in.responseAt(f.last).effects[max(f.demand, 0)].operation)
	for _, id := range f.shown {
		for _, e := range in.tasks[id].effects {
			v.Witness = append(v.Witness, int(e.operation))
		}
	}
	slices.Sort(v.Witness)
	v.Witness = slices.Compact(v.Witness)
	v.Story = in.explanation(f)
	return v
}

// firstFailure finds the first response that no order explains.
func (in *diagnoser) firstFailure(reached int64) relaxation {
	const recent = 256
	n := len(in.responses)
	from := firstOf(0, n-1, func(rank int) bool { return in.responseAt(rank).ret > reached })
	first := func(to int, kept func(*task) bool) int {
		return firstOf(from, to, func(last int) bool { return in.violated(relaxation{last: last, kept: kept}) })
	}
	if from <= recent {
		return relaxation{last: first(n-1, everything), kept: everything}
	}
	// Relaxations that keep only the recent past are much faster, and nearly always sufficient.
	since := in.responseAt(from - recent).ret
	lately := func(t *task) bool { return t.ret >= since && (t.mode != unknown || t.call >= since) }
	last := first(n, lately)
	if last < n && (last == from || !in.violated(relaxation{last: last - 1, kept: everything})) {
		return relaxation{last: last, kept: lately}
	}
	return relaxation{last: first(last-1, everything), kept: everything}
}

// findDemand finds the first demand of the culprit that cannot be met, and drops the later ones.
func (in *diagnoser) findDemand(f *finding) {
	culprit := in.responseAt(f.last)
	var demands []int
	for i, e := range culprit.effects {
		if !e.writes() {
			demands = append(demands, i)
		}
	}
	upTo := func(i int) []effect {
		later := without(culprit.effects[i+1:], func(e effect) bool { return !e.writes() })
		return slices.Concat(culprit.effects[:i+1], later)
	}
	switch {
	case len(demands) == 0:
		f.demand = -1
	case culprit.mode == unmet:
		f.demand = demands[0]
	default:
		f.demand = demands[firstOf(0, len(demands)-1, func(i int) bool {
			return in.violated(relaxation{last: f.last, kept: f.kept, effects: upTo(demands[i])})
		})]
		f.effects = upTo(f.demand)
	}
}

// shrink finds the tasks to show.
func (in *diagnoser) shrink(f *finding) {
	f.shown = in.needed(f.relaxation, in.suspects(*f))
	in.waive(f)
	// The sources are shown anyway, and may make other tasks needless. They may have sources, too.
	for round := 0; round < 4 && len(f.shown) > 1; round++ {
		before := f.shown
		f.shown = in.needed(f.relaxation, append(in.sources(*f), f.shown...))
		if in.waive(f); slices.Equal(f.shown, before) {
			break
		}
	}
	f.shown = append(f.shown, in.sources(*f)...)
	slices.Sort(f.shown)
	f.shown = slices.Compact(f.shown)
}

// waive finds the demands of the shown tasks that do not matter. Their sources need not be shown.
func (in *diagnoser) waive(f *finding) {
	if len(f.shown) > maxShownTasks {
		return
	}
	q := f.relaxation
	q.kept = func(t *task) bool { return slices.Contains(f.shown, t.id) }
	for _, id := range f.shown {
		for _, e := range in.effectsOf(*f, id) {
			if t := &in.tasks[id]; e.writes() || t.mode == unmet || len(t.effects) == 1 || f.waives(e) {
				continue
			}
			if q.waived = append(slices.Clip(f.waived), e.operation); in.violated(q) {
				f.waived = q.waived
			}
		}
	}
}

// suspects returns the tasks that are kept: first those with the culprit's key, the recent ones first.
func (in *diagnoser) suspects(f finding) []int32 {
	key := in.responseAt(f.last).effects[max(f.demand, 0)].key
	var near, far []int32
	for _, t := range in.known(f.last) {
		switch {
		case !f.kept(&in.tasks[t.id]):
		case slices.ContainsFunc(t.effects, func(e effect) bool { return e.key == key }):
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

// needed returns the culprit and some of the other tasks, if possible from the front. They have no
// order if only they are kept, and have one if any of them is left out.
func (in *diagnoser) needed(q relaxation, others []int32) []int32 {
	needed := []int32{in.responses[q.last]}
	kept := make([]bool, len(in.tasks))
	q.kept = func(t *task) bool { return kept[t.id] }
	for in.steps/2 >= int64(len(in.tasks)) {
		n := firstOf(0, len(others), func(n int) bool {
			clear(kept)
			for _, id := range slices.Concat(needed, others[:n]) {
				kept[id] = true
			}
			return in.violated(q)
		})
		if n == 0 {
			return needed
		}
		needed, others = append(needed, others[n-1]), others[:n-1]
	}
	return append(needed, others...)
}

// sources returns, for each version that the shown tasks read, the last task that can have written it. Without that
// write, the version would look to the user as if it was never written.
func (in *diagnoser) sources(f finding) []int32 {
	type find struct {
		element content
		ret     int64
	}
	var finds []find
	writers := make(map[content][]int32) // by element
	for _, id := range f.shown {
		t := &in.tasks[id]
		for _, e := range in.effectsOf(f, id) {
			if !e.writes() && t.mode == certain && in.hasReturned(t, f.last) {
				finds, writers[in.last[e.content]] = append(finds, find{in.last[e.content], t.ret}), nil
			}
		}
	}
	for t, e := range in.writes() {
		if ids, wanted := writers[e.content.version()]; wanted {
			writers[e.content.version()] = append(ids, t.id)
		}
	}
	var sources []int32
	for _, found := range finds {
		if ids := writers[found.element]; len(ids) > 0 {
			late := firstOf(0, len(ids), func(i int) bool { return in.tasks[ids[i]].call > found.ret })
			sources = append(sources, ids[max(late-1, 0)])
		}
	}
	return sources
}

// writes returns the writes that can have taken effect, in the order of their calls.
func (in *diagnoser) writes() iter.Seq2[*task, effect] {
	return func(yield func(*task, effect) bool) {
		for i := range in.tasks {
			for _, e := range in.tasks[i].effects {
				if e.writes() && in.tasks[i].mode != unmet && !yield(&in.tasks[i], e) {
					return
				}
			}
		}
	}
}

// effectsOf returns the effects of a task that a finding rests on.
func (in *diagnoser) effectsOf(f finding, id int32) []effect {
	effects := in.tasks[id].effects
	if id == in.responses[f.last] && f.effects != nil {
		effects = f.effects
	}
	return without(effects, func(e effect) bool { return !e.writes() && f.waives(e) })
}
