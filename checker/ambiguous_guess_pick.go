package checker

import (
	"cmp"
	"slices"
)

// candidateWrite is a write that an ambiguous read may have returned. The guesser prefers the lowest cost.
type candidateWrite struct {
	write int32
	cost  int64
}

// These penalties are added to the cost of a write that an ambiguous read may have returned; the cheapest write is
// tried first. Each penalty is greater than the sum of all smaller ones.
const (
	costChanged     = 1 << 43 // the last guess had another write
	costBackward    = 1 << 44 // it must be reordered after a visible write
	costUnstamped   = 1 << 45 // its stamp is not the one that was read
	costOverwritten = 1 << 46
)

// maxCandidateWrites limits how many writes that do not causally precede an ambiguous read are considered as the write
// that it returned.
const maxCandidateWrites = 12

// findVisibleWrites sets g.visible to the causally latest writes of key that precede the n-th replayed transaction.
// Unless class is None, it also sets g.candidates to the writes that a read in that transaction may have returned.
// class identifies the set of writes that match the read (see replayPlan).
func (g *readSourceGuesser) findVisibleWrites(n, key, class int32) {
	g.visible, g.candidates = g.visible[:0], g.candidates[:0]
	clear(g.cover)
	past, writes := g.clockAt(n), g.written[key]
	horizon := g.causalPastEndIndex(n)
	looked, hidden, stale := 0, 0, false
	for i := len(writes) - 1; i >= 0 && hidden < 8+g.width; i-- {
		w, cost := writes[i], int64(0)
		if w.place >= horizon && (class == None || len(g.candidates) >= maxCandidateWrites) {
			i, _ = slices.BinarySearchFunc(writes[:i], horizon, func(w replayedWrite, place int32) int {
				return int(w.place - place)
			})
			continue
		}
		looked++
		switch {
		case !g.isInCausalPast(past, w.place, w.slot) && (w.slot != None || !g.precedes(w.place, n)):
			if len(g.candidates) >= maxCandidateWrites {
				continue
			}
		case g.isInCausalPast(g.cover, w.place, w.slot):
			hidden, cost = hidden+1, costOverwritten
		default:
			g.visible = append(g.visible, w)
			g.cover.join(g.clockAt(w.place))
		}
		if class != None && w.class == class && (cost == 0 || !stale) {
			g.candidates, stale = append(g.candidates, candidateWrite{w.operation, cost}), stale || cost > 0
		}
	}
	g.budget.chargeSteps((looked + len(g.visible)*g.width/4) / 4)
}

// causalPastEndIndex returns an index such that all transactions that causally precede the n-th replayed transaction
// were replayed at lower indices.
func (g *readSourceGuesser) causalPastEndIndex(n int32) int32 {
	horizon, t := slices.Max(g.clockAt(n)), g.trail[n].transaction
	for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
		horizon = max(horizon, g.replayIndexOfDependency(l)+1)
	}
	return horizon
}

// pickWritesForReads guesses a write for each ambiguous read of transaction t. If a read has no usable candidate, it
// either returns the earlier guesses that caused this, or schedules the replay of a transaction with a matching write.
func (g *readSourceGuesser) pickWritesForReads(t, n int32) (blamed []readWritePairing, ok bool) {
	for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
		choice := g.choiceOf[l]
		if choice == None {
			continue
		}
		g.rankCandidateWrites(n, l, choice)
		best := candidateWrite{unpicked, costOverwritten}
		blamed = blamed[:0]
		for _, o := range g.candidates {
			nogood := g.findForbiddenCombination(readWritePairing{choice, o.write})
			if nogood == nil {
				best = o
				break
			}
			blamed = append(blamed, nogood...)
		}
		if best.cost >= costBackward && g.scheduleMatchingWriteForReplay(t, choice) {
			return nil, false
		}
		if best.write == unpicked && !g.hasGivenUpOnTransaction(t) {
			return slices.DeleteFunc(blamed, func(p readWritePairing) bool { return p.choice == choice }), false
		}
		if best.write == unpicked && len(g.candidates) > 0 {
			best = g.candidates[0]
		}
		g.picked[choice] = best.write
		g.mergeDependencyClock(n, l)
	}
	return nil, true
}

// rankCandidateWrites finds the candidate writes of a read and sorts them, best first.
func (g *readSourceGuesser) rankCandidateWrites(n, l, choice int32) {
	g.findVisibleWrites(n, g.links[l].key, g.classOf[choice])
	top, past := int32(-afterAllNodes), g.clockAt(n)
	for _, w := range g.visible {
		top = max(top, g.rank[w.place])
	}
	stamp := g.history.Operations[g.links[l].operation].Stamp
	for i := range g.candidates {
		o := &g.candidates[i]
		place := g.place[g.transaction[o.write]]
		if g.rank[place] < top && g.ordered {
			o.cost += costBackward
		}
		if liked := g.advice.previous; liked != nil && liked[choice] != o.write {
			o.cost += costChanged
		}
		if !stamp.IsZero() && stamp != g.history.Operations[o.write].Stamp {
			o.cost += costUnstamped
		}
		for slot, component := range g.clockAt(place) {
			if !g.fresh {
				o.cost += int64(max(0, component-past[slot]))
			}
		}
	}
	if g.choices[choice].writes[0] == None {
		if len(g.visible) > 0 {
			g.candidates = append(g.candidates, candidateWrite{None, 2 * costOverwritten})
		} else {
			g.candidates = append(g.candidates, candidateWrite{None, 0})
		}
	}
	g.budget.chargeSteps(len(g.candidates) * (2 + g.width/8))
	slices.SortStableFunc(g.candidates, func(a, b candidateWrite) int { return cmp.Compare(a.cost, b.cost) })
}

// scheduleMatchingWriteForReplay looks for a write that matches an ambiguous read of transaction t, is close to t in
// the planned replay order, and has not been replayed yet. It schedules that write's transaction, and reports whether
// there was one. It searches further from t each time that the replay of t fails.
func (g *readSourceGuesser) scheduleMatchingWriteForReplay(t, choice int32) bool {
	w := &g.pending[len(g.pending)-1]
	skip := w.tried
	if g.countSpeculativeTransactions() > 2 || g.hasGivenUpOnTransaction(t) {
		return false
	}
	for write := range g.nearbyMatchingWrites(t, choice, int(g.stuckRound[t])) {
		g.budget.chargeSteps(1)
		other := g.transaction[write]
		if g.place[other] != None || g.findForbiddenCombination(readWritePairing{choice, write}) != nil {
			continue
		}
		if skip--; skip < 0 {
			g.pushPendingTransaction(other, true)
			return true
		}
	}
	return false
}
