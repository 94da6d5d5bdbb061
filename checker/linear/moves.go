package linear

import "slices"

// choose finds the moves of a state, and reports whether it has any. It leaves a task out only if,
// given an order that goes on with that task, there is also one that goes on with a move. urgent is
// the task that is not done and was answered first.
func (w *window) choose(st *state, urgent int) bool {
	st.moves = make(bits, len(st.done))
	w.near = w.near[:0]
	for i := range w.tasks {
		t := &w.tasks[i]
		if t.call > st.now || st.done.has(i) {
			continue
		}
		// A read that fits now loses nothing by coming now.
		if !t.writes() && w.ready(st, t) && w.apply(st, i) {
			st.moves.set(i)
			return true
		}
		w.near = append(w.near, i)
	}
	if len(w.touched) > 1 {
		w.narrow(urgent)
	}
	w.near = slices.DeleteFunc(w.near, func(i int) bool { return !w.ready(st, &w.tasks[i]) })

	// With one key, an unknown task can wait until just before a task that depends on it.
	wanted := w.keys > 1 || slices.ContainsFunc(w.near, func(i int) bool {
		return w.tasks[i].mode != unknown && !blind(&w.tasks[i])
	})
	clear(w.marks)
	found := false
	for _, i := range w.near {
		if t := &w.tasks[i]; w.idle(t) && w.marks[w.keySlot[t.effects[0].key]] == 0 && !st.needsDependent {
			w.marks[w.keySlot[t.effects[0].key]], found = 1, true
			st.moves.set(i)
		}
	}
	for _, i := range w.near {
		switch t := &w.tasks[i]; {
		case !t.writes(), st.needsDependent && blind(t), t.mode == unknown && !wanted:
		case plain(t) && w.marks[w.keySlot[t.effects[0].key]] != 0:
			// A write that nobody reads is best hidden just before another write.
		default:
			st.moves.set(i)
			found = true
		}
	}
	return found
}

// ready reports whether all that is tied before a task is done.
func (w *window) ready(st *state, t *task) bool {
	for _, id := range t.after {
		if slot := w.taskSlot[id]; slot >= 0 && !st.done.has(int(slot)) {
			return false
		}
	}
	return true
}

// blind reports of a task of one key whether it does the same whatever the key holds.
func blind(t *task) bool { return t.mode == expiry || t.effects[0].verb == put }

// plain reports whether a task is one write or deletion.
func plain(t *task) bool { return t.mode != expiry && len(t.effects) == 1 && t.effects[0].verb == put }

// idle reports whether a task is a write that has to take effect, and that no task can profit from.
func (w *window) idle(t *task) bool {
	e := t.effects[0]
	return t.mode == certain && plain(t) && w.visible(e.content, never) == unseen &&
		w.uses[e.key].lastUnmet == never
}

// narrow keeps of the near tasks the urgent one and all that conflict with, or are tied before, one
// that is kept. The others can as well come after the urgent one.
func (w *window) narrow(urgent int) {
	const read, written = 1, 2
	clear(w.marks)
	kept := 0
	keep := func(at int) {
		w.near[kept], w.near[at] = w.near[at], w.near[kept]
		for _, e := range w.tasks[w.near[kept]].effects {
			if mark := &w.marks[w.keySlot[e.key]]; e.writes() {
				*mark = written
			} else {
				*mark = max(*mark, read)
			}
		}
		kept++
	}
	conflicts := func(e effect) bool {
		mark := w.marks[w.keySlot[e.key]]
		return mark == written || mark == read && e.writes()
	}
	keep(slices.Index(w.near, urgent))
	for next := 0; next < kept; next++ {
		after := w.tasks[w.near[next]].after
		w.budget.Steps -= int64(len(w.near)-kept) / 2
		for at := kept; at < len(w.near); at++ {
			if t := &w.tasks[w.near[at]]; slices.Contains(after, t.id) || slices.ContainsFunc(t.effects, conflicts) {
				keep(at)
			}
		}
	}
	w.near = w.near[:kept]
}

// makesUnsatisfiable reports whether a write of the task i, which turns one content into the next, makes it
// impossible that a task to come finds what it needs.
func (w *window) makesUnsatisfiable(st *state, i int, e effect, held, next content) bool {
	if element := &w.facts[e.content.version()]; element.writers == 1 && element.home != unseen &&
		element.home != next.version() {
		return true
	}
	if !w.once(held.version()) {
		return false
	}
	f := &w.facts[held.version()]
	if f.needed > st.now || f.extension != unseen && f.extension != next && w.facts[f.extension].lastNeed > st.now {
		return true
	}
	if f.needed == never {
		return false
	}
	w.budget.Steps -= int64(len(w.due) / 4)
	needs := func(d effect) bool { return !d.writes() && d.content == held.version() }
	return slices.ContainsFunc(w.due, func(other int) bool {
		t := &w.tasks[other]
		return other != i && t.mode == certain && !st.done.has(other) && slices.ContainsFunc(t.effects, needs)
	})
}
