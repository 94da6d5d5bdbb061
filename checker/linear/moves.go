package linear

import "slices"

// choose computes the moves of a state and reports whether there are any. It omits a task only if, for every order
// that continues with that task, there is also one that continues with a move. urgent is the pending task with the
// earliest response.
func (w *window) choose(st *state, urgent int) bool {
	st.moves = make(bits, len(st.done))
	w.near = w.near[:0]
	for i := range w.tasks {
		t := &w.tasks[i]
		if t.call > st.now || st.done.has(i) {
			continue
		}
		// A read that matches now can always be taken now.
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
			// A write that is never read is best placed just before another write.
		default:
			st.moves.set(i)
			found = true
		}
	}
	return found
}

// ready reports whether all tasks tied before t are done.
func (w *window) ready(st *state, t *task) bool {
	for _, id := range t.after {
		if slot := w.taskSlot[id]; slot >= 0 && !st.done.has(int(slot)) {
			return false
		}
	}
	return true
}

// blind reports whether a single-key task has the same effect regardless of the key's content.
func blind(t *task) bool { return t.mode == expiry || t.effects[0].verb == put }

// plain reports whether a task is one write or deletion.
func plain(t *task) bool { return t.mode != expiry && len(t.effects) == 1 && t.effects[0].verb == put }

// idle reports whether t is a write that must take effect and that no task can observe.
func (w *window) idle(t *task) bool {
	e := t.effects[0]
	return t.mode == certain && plain(t) && w.visible(e.content, never) == unseen &&
		w.uses[e.key].lastUnmet == never
}

// narrow reduces w.near to the urgent task and, transitively, the tasks that conflict with or are tied before a kept
// one. The others can just as well follow the urgent task.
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

// makesUnsatisfiable reports whether a write of task i, which changes held to next, makes the demand of a later task
// impossible to meet.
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
