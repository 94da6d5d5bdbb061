package linear

import "slices"

// selectNextTransactions sets st.moves to the transactions that are worth trying next, and reports whether there are
// any. It omits a transaction only if, for every order that continues with that transaction, there is also one that
// continues with a transaction in st.moves. urgent is the pending transaction with the earliest response.
func (w *searchWindow) selectNextTransactions(st *windowState, urgent int) bool {
	st.moves = make(transactionSet, len(st.done))
	w.near = w.near[:0]
	for i := range w.txns {
		t := &w.txns[i]
		if t.call > st.now || st.done.has(i) {
			continue
		}
		// A read-only transaction that matches the current state can always be linearized now, so no other needs to be
		// tried.
		if !t.hasWrite() && w.arePredecessorsDone(st, t) && w.applyTransaction(st, i) {
			st.moves.set(i)
			return true
		}
		w.near = append(w.near, i)
	}
	if len(w.touched) > 1 {
		w.keepConflictingTransactions(urgent)
	}
	w.near = slices.DeleteFunc(w.near, func(i int) bool { return !w.arePredecessorsDone(st, &w.txns[i]) })

	// If there is only one key, a transaction of unknown outcome can be postponed until just before one that depends on
	// it.
	wanted := w.keys > 1 || slices.ContainsFunc(w.near, func(i int) bool {
		return w.txns[i].mode != unknown && !isBlindWrite(&w.txns[i])
	})
	clear(w.marks)
	found := false
	for _, i := range w.near {
		if t := &w.txns[i]; w.isUnobservedWrite(t) && w.marks[w.keySlot[t.effects[0].key]] == 0 && !st.needsDependent {
			w.marks[w.keySlot[t.effects[0].key]], found = 1, true
			st.moves.set(i)
		}
	}
	for _, i := range w.near {
		switch t := &w.txns[i]; {
		case !t.hasWrite(), st.needsDependent && isBlindWrite(t), t.mode == unknown && !wanted:
		case isSingleWrite(t) && w.marks[w.keySlot[t.effects[0].key]] != 0:
			// Skip this write for now. Another pending write of the same key is never read, so it is best to linearize
			// that one first and let this one overwrite it.
		default:
			st.moves.set(i)
			found = true
		}
	}
	return found
}

// arePredecessorsDone reports whether all transactions in t.after have taken effect in state st.
func (w *searchWindow) arePredecessorsDone(st *windowState, t *searchTransaction) bool {
	for _, id := range t.after {
		if slot := w.txnSlot[id]; slot >= 0 && !st.done.has(int(slot)) {
			return false
		}
	}
	return true
}

// isBlindWrite reports whether a single-key transaction has the same effect regardless of the key's value.
func isBlindWrite(t *searchTransaction) bool { return t.mode == expiry || t.effects[0].kind == put }

// isSingleWrite reports whether a transaction is one write or deletion.
func isSingleWrite(t *searchTransaction) bool {
	return t.mode != expiry && len(t.effects) == 1 && t.effects[0].kind == put
}

// isUnobservedWrite reports whether t is a write that must take effect and that no transaction can observe.
func (w *searchWindow) isUnobservedWrite(t *searchTransaction) bool {
	e := t.effects[0]
	return t.mode == certain && isSingleWrite(t) &&
		w.keyStateIfObserved(e.content, beforeAllTimes) == unobservedKeyState &&
		w.uses[e.key].lastUnmet == beforeAllTimes
}

// keepConflictingTransactions reduces the candidates for the next step, w.near, to the pending transaction with the
// earliest response (the argument urgent) and, transitively, those that conflict with or must precede a kept one. The
// others can just as well be linearized after that transaction.
func (w *searchWindow) keepConflictingTransactions(urgent int) {
	const read, written = 1, 2
	clear(w.marks)
	kept := 0
	keep := func(at int) {
		w.near[kept], w.near[at] = w.near[at], w.near[kept]
		for _, e := range w.txns[w.near[kept]].effects {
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
		after := w.txns[w.near[next]].after
		w.budget.Steps -= int64(len(w.near)-kept) / 2
		for at := kept; at < len(w.near); at++ {
			if t := &w.txns[w.near[at]]; slices.Contains(after, t.id) || slices.ContainsFunc(t.effects, conflicts) {
				keep(at)
			}
		}
	}
	w.near = w.near[:kept]
}

// writeBreaksLaterRead reports whether write e of transaction i, which changes its key from one value (held) to another
// (next), makes it impossible for a later read to return its recorded result.
func (w *searchWindow) writeBreaksLaterRead(st *windowState, i int, e keyEffect, held, next keyState) bool {
	if element := &w.facts[e.content.version()]; element.writers == 1 && element.home != unobservedKeyState &&
		element.home != next.version() {
		return true
	}
	if !w.occursAtMostOnce(held.version()) {
		return false
	}
	f := &w.facts[held.version()]
	if f.needed > st.now ||
		f.extension != unobservedKeyState && f.extension != next && w.facts[f.extension].lastNeed > st.now {
		return true
	}
	if f.needed == beforeAllTimes {
		return false
	}
	w.budget.Steps -= int64(len(w.due) / 4)
	needs := func(d keyEffect) bool { return !d.isWrite() && d.content == held.version() }
	return slices.ContainsFunc(w.due, func(other int) bool {
		t := &w.txns[other]
		return other != i && t.mode == certain && !st.done.has(other) && slices.ContainsFunc(t.effects, needs)
	})
}
