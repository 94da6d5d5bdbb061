package linear

import "slices"

// computeMoves sets st.moves to the tasks that are worth trying next, and reports whether there are any. It omits a
// task only if, for every order that continues with that task, there is also one that continues with a task in
// st.moves. urgent is the pending task with the earliest response.
func (w *searchWindow) computeMoves(st *windowState, urgent int) bool {
	st.moves = make(taskSet, len(st.done))
	w.near = w.near[:0]
	for i := range w.tasks {
		t := &w.tasks[i]
		if t.call > st.now || st.done.has(i) {
			continue
		}
		// A read that matches now can always be taken now.
		if !t.hasWrite() && w.arePredecessorsDone(st, t) && w.applyTask(st, i) {
			st.moves.set(i)
			return true
		}
		w.near = append(w.near, i)
	}
	if len(w.touched) > 1 {
		w.keepConflictingTasks(urgent)
	}
	w.near = slices.DeleteFunc(w.near, func(i int) bool { return !w.arePredecessorsDone(st, &w.tasks[i]) })

	// With one key, an unknown task can wait until just before a task that depends on it.
	wanted := w.keys > 1 || slices.ContainsFunc(w.near, func(i int) bool {
		return w.tasks[i].mode != unknown && !isBlindWrite(&w.tasks[i])
	})
	clear(w.marks)
	found := false
	for _, i := range w.near {
		if t := &w.tasks[i]; w.isUnobservedWrite(t) && w.marks[w.keySlot[t.effects[0].key]] == 0 && !st.needsDependent {
			w.marks[w.keySlot[t.effects[0].key]], found = 1, true
			st.moves.set(i)
		}
	}
	for _, i := range w.near {
		switch t := &w.tasks[i]; {
		case !t.hasWrite(), st.needsDependent && isBlindWrite(t), t.mode == unknown && !wanted:
		case isSingleWrite(t) && w.marks[w.keySlot[t.effects[0].key]] != 0:
			// A write that is never read is best placed just before another write.
		default:
			st.moves.set(i)
			found = true
		}
	}
	return found
}

// arePredecessorsDone reports whether all tasks in t.after have taken effect in state st.
func (w *searchWindow) arePredecessorsDone(st *windowState, t *searchTask) bool {
	for _, id := range t.after {
		if slot := w.taskSlot[id]; slot >= 0 && !st.done.has(int(slot)) {
			return false
		}
	}
	return true
}

// isBlindWrite reports whether a single-key task has the same effect regardless of the key's content.
func isBlindWrite(t *searchTask) bool { return t.mode == expiry || t.effects[0].kind == put }

// isSingleWrite reports whether a task is one write or deletion.
func isSingleWrite(t *searchTask) bool {
	return t.mode != expiry && len(t.effects) == 1 && t.effects[0].kind == put
}

// isUnobservedWrite reports whether t is a write that must take effect and that no task can observe.
func (w *searchWindow) isUnobservedWrite(t *searchTask) bool {
	e := t.effects[0]
	return t.mode == certain && isSingleWrite(t) && w.contentIfObserved(e.content, beforeAllTimes) == unobservedContent &&
		w.uses[e.key].lastUnmet == beforeAllTimes
}

// keepConflictingTasks reduces w.near to the urgent task and, transitively, the tasks that conflict with or must
// precede a kept one. The others can just as well follow the urgent task.
func (w *searchWindow) keepConflictingTasks(urgent int) {
	const read, written = 1, 2
	clear(w.marks)
	kept := 0
	keep := func(at int) {
		w.near[kept], w.near[at] = w.near[at], w.near[kept]
		for _, e := range w.tasks[w.near[kept]].effects {
			if mark := &w.marks[w.keySlot[e.key]]; e.isWrite() {
				*mark = written
			} else {
				*mark = max(*mark, read)
			}
		}
		kept++
	}
	conflicts := func(e keyEffect) bool {
		mark := w.marks[w.keySlot[e.key]]
		return mark == written || mark == read && e.isWrite()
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

// makesUnsatisfiable reports whether a write of task i, which changes held to next, makes it impossible for a later
// read to return its recorded result.
func (w *searchWindow) makesUnsatisfiable(st *windowState, i int, e keyEffect, held, next keyContent) bool {
	if element := &w.facts[e.content.version()]; element.writers == 1 && element.home != unobservedContent &&
		element.home != next.version() {
		return true
	}
	if !w.occursAtMostOnce(held.version()) {
		return false
	}
	f := &w.facts[held.version()]
	if f.needed > st.now ||
		f.extension != unobservedContent && f.extension != next && w.facts[f.extension].lastNeed > st.now {
		return true
	}
	if f.needed == beforeAllTimes {
		return false
	}
	w.budget.Steps -= int64(len(w.due) / 4)
	needs := func(d keyEffect) bool { return !d.isWrite() && d.content == held.version() }
	return slices.ContainsFunc(w.due, func(other int) bool {
		t := &w.tasks[other]
		return other != i && t.mode == certain && !st.done.has(other) && slices.ContainsFunc(t.effects, needs)
	})
}
