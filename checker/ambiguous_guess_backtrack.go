package checker

import (
	"cmp"
	"slices"
)

// writeOrderConstraints holds the constraints on the order of writes that follow from the reads that the guesser has
// replayed. A place is an index into the guesser's trail.
type writeOrderConstraints struct {
	rank            []int32 // by place: at least the rank of each of its predecessors
	constraints     []orderConstraint
	latest          []int32 // by place: the latest constraint into it, or None
	firstConstraint []int32 // by place: the number of constraints before its reads

	met      []int32 // by place: the last search that visited it
	searches int32
	queue    []predecessorEntry
}

// orderConstraint requires the replayed transaction at index from to precede the one at index to, which link reads
// from. next is the previous constraint with the same to.
type orderConstraint struct{ from, to, link, next int32 }

// predecessorEntry is a queue entry in the cycle search of addOrderConstraint: a replayed transaction that must precede
// its parent in the queue. The reason is a link, the order constraint of a link if demanded is set, or else session
// order.
type predecessorEntry struct {
	place, parent, link int32
	demanded            bool
}

func newWriteOrderConstraints(n int) writeOrderConstraints {
	return writeOrderConstraints{
		rank: make([]int32, n), latest: make([]int32, n), firstConstraint: make([]int32, n), met: make([]int32, n),
	}
}

// dropConstraintsFrom removes the constraints that were added for the transactions from index n of the trail on.
func (a *writeOrderConstraints) dropConstraintsFrom(n int32) {
	for _, d := range slices.Backward(a.constraints[a.firstConstraint[n]:]) {
		a.latest[d.to] = d.next
	}
	a.constraints = a.constraints[:a.firstConstraint[n]]
}

// hasGivenUpOn reports whether the guesser has stopped looking for valid writes for the reads of transaction t.
func (g *assignmentGuesser) hasGivenUpOn(t int32) bool { return g.stuckRound[t] == maxRecoveryRounds }

// verifyReads checks the reads of a transaction. If one is stale, it returns the responsible picks.
func (g *assignmentGuesser) verifyReads(t, n int32) (blamed []writePick, ok bool) {
	for l := g.firstLink[t]; l < g.firstLink[t+1] && !g.hasGivenUpOn(t); l++ {
		link := &g.links[l]
		if link.kind > linkUnresolved {
			return nil, false
		}
		if link.kind != linkReadsFrom && link.kind != linkUnresolved || g.hasTrait(link.operation, traitList) {
			continue
		}
		if g.choiceOf[l] == None || len(g.linksOf(t)) > 1 { // otherwise g.visible is already up to date
			g.findVisibleWrites(n, link.key, None)
		}
		source := g.sourcePlace(l)
		for _, w := range g.visible {
			switch {
			case source >= 0 && g.precedes(w.place, source):
				continue
			case source < 0:
			case g.precedes(source, w.place):
				blamed = g.appendPicksOnPath(blamed, source, w.place)
			case !g.ordered:
				continue
			default:
				if blamed, ok = g.addOrderConstraint(w.place, source, l); ok {
					continue
				}
			}
			return g.appendPicksOnPath(g.appendPickOfLink(blamed, l), w.place, n), false
		}
	}
	return nil, true
}

// appendPickOfLink appends to blamed the write that was picked for link l, if l is an ambiguous read.
func (g *assignmentGuesser) appendPickOfLink(blamed []writePick, l int32) []writePick {
	if l != None && g.choiceOf[l] != None {
		return append(blamed, writePick{g.choiceOf[l], g.picked[g.choiceOf[l]]})
	}
	return blamed
}

// appendPicksOnPath appends to blamed the picks along a causal path between two indices of the trail.
func (g *assignmentGuesser) appendPicksOnPath(blamed []writePick, from, to int32) []writePick {
	for floor := max(from, int32(len(g.trail))-maxBacktrack); to > floor; {
		g.budget.chargeSteps(2)
		t := g.trail[to].transaction
		if p := g.previous[t]; p != None && g.place[p] >= 0 && g.precedes(from, g.place[p]) {
			to = g.place[p]
			continue
		}
		by := int32(None)
		for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
			if source := g.sourcePlace(l); source >= 0 && g.precedes(from, source) &&
				(by == None || g.choiceOf[l] == None) {
				by = l
			}
		}
		if by == None { // sessions that share a clock slot only appear causally related
			break
		}
		blamed, to = g.appendPickOfLink(blamed, by), g.sourcePlace(by)
	}
	return blamed
}

// addOrderConstraint requires the replayed transaction at index from to precede the one at index to, which link l reads
// from. If that would close a cycle, it returns the picks on the cycle instead.
func (g *assignmentGuesser) addOrderConstraint(from, to, l int32) (blamed []writePick, ok bool) {
	g.searches++
	g.queue = g.queue[:0]
	reach := func(r predecessorEntry) {
		if r.place >= 0 && g.rank[r.place] >= g.rank[to] && g.met[r.place] != g.searches {
			g.met[r.place], g.queue = g.searches, append(g.queue, r)
		}
	}
	reach(predecessorEntry{from, None, None, false})
	for at := int32(0); int(at) < len(g.queue); at++ {
		n := g.queue[at].place
		if g.budget.chargeSteps(2); n == to {
			return g.picksOnCycle(at), false
		}
		t, before := g.trail[n].transaction, int32(None)
		if p := g.previous[t]; p != None {
			before = g.place[p]
		}
		reach(predecessorEntry{before, at, None, false})
		for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
			if source := g.sourcePlace(l); source >= 0 && !g.precedes(source, before) {
				reach(predecessorEntry{source, at, l, false})
			}
		}
		for d := g.latest[n]; d != None; d = g.constraints[d].next {
			g.budget.chargeSteps(1)
			reach(predecessorEntry{g.constraints[d].from, at, g.constraints[d].link, true})
		}
	}
	for _, r := range g.queue {
		g.rank[r.place] = g.rank[to] - 1
	}
	if last := g.latest[to]; last == None || g.constraints[last].from != from {
		held := cap(g.constraints)
		g.latest[to], g.constraints = int32(len(g.constraints)), append(g.constraints, orderConstraint{from, to, l, last})
		g.budget.chargeBytes(conflictBytes * int64(cap(g.constraints)-held))
	}
	return nil, true
}

// picksOnCycle returns the picks on the path from an entry of the queue to its start.
func (g *assignmentGuesser) picksOnCycle(at int32) (blamed []writePick) {
	for ; at != None; at = g.queue[at].parent {
		r := g.queue[at]
		if blamed = g.appendPickOfLink(blamed, r.link); r.demanded {
			blamed = g.appendPicksOnPath(blamed, r.place, g.place[g.transaction[g.links[r.link].operation]])
		}
	}
	return blamed
}

// recoveryState is the state of an attempt to get past a stuck transaction. It proceeds in rounds. Each round discards
// all nogoods, has twice the steps of the previous one, and speculates on writes twice as far away.
type recoveryState struct {
	stuck  int32 // the transaction, or None
	beyond int32 // recovery ends when the cursor passes this position
	round  uint8
	until  int64 // the steps that are left when the round ends
}

const (
	maxRecoveryRounds = 9
	roundSteps        = 20_000 // steps of the first round
)

// recoverFromDeadEnd backtracks after no valid writes were found for the reads of transaction t, which is at index n of
// the trail. blamed lists the picks that caused this.
func (g *assignmentGuesser) recoverFromDeadEnd(t, n int32, blamed []writePick) {
	blamed = slices.DeleteFunc(blamed, func(p writePick) bool { // these picks can no longer change
		return g.placeOf(p) < max(0, n-maxBacktrack) || g.hasGivenUpOn(g.trail[g.placeOf(p)].transaction)
	})
	if slices.ContainsFunc(blamed, func(p writePick) bool { return g.placeOf(p) == n }) {
		g.learnNogoodAndBacktrack(blamed)
		return
	}
	hopeless := len(blamed) == 0 || !g.isAcknowledged(t) || g.round%2 == 0
	if hopeless && g.speculationDepth() > 0 {
		g.truncateTrail(n)
		g.cancelSpeculation()
		return
	}
	if g.stuck == None {
		g.recoveryState = recoveryState{t, g.cursor, 0, g.budget.steps - roundSteps}
	}
	g.stuckRound[t] = max(g.stuckRound[t], g.round)
	if len(blamed) > 0 && g.budget.steps > g.until {
		g.learnNogoodAndBacktrack(blamed)
		return
	}
	g.truncateTrail(n)
	g.dropPendingFrom(0)
	g.budget.releaseBytes(g.learned)
	g.nogoods, g.learned = nil, 0
	g.round++
	g.until = g.budget.steps - roundSteps<<g.round
	if g.round == maxRecoveryRounds || g.budget.steps < g.stepsToFinishPlan() {
		g.stuckRound[g.stuck], g.recoveryState = maxRecoveryRounds, recoveryState{stuck: None}
	}
}

// stepsToFinishPlan returns the steps needed for the rest of the plan without backtracking.
func (g *assignmentGuesser) stepsToFinishPlan() int64 {
	return int64(len(g.order)-int(g.cursor)) * int64(16+g.width/2)
}

// placeOf returns the index in the trail of the transaction that contains the read of pick p.
func (g *assignmentGuesser) placeOf(p writePick) int32 {
	return g.place[g.transaction[g.links[g.choices[p.choice].link].operation]]
}

// learnNogoodAndBacktrack learns that some picks on the trail are incompatible, and backtracks to the latest of them.
func (g *assignmentGuesser) learnNogoodAndBacktrack(picks []writePick) {
	const longest, pickBytes = 32, 100
	slices.SortFunc(picks, func(a, b writePick) int {
		return cmp.Or(cmp.Compare(g.placeOf(b), g.placeOf(a)), cmp.Compare(b.choice, a.choice))
	})
	picks = slices.Compact(picks)
	picks = slices.Clone(picks[:min(len(picks), longest)])
	g.nogoods = setInMap(g.nogoods, picks[0], append(g.nogoods[picks[0]], picks))
	bytes := int64(pickBytes + 8*len(picks))
	g.learned += bytes
	g.budget.chargeBytes(bytes)
	g.budget.chargeSteps(10 * len(picks))

	n := g.placeOf(picks[0])
	if last := len(g.pending) - 1; last >= 0 && g.place[g.pending[last].transaction] == n {
		g.truncateTrail(n)
		g.place[g.pending[last].transaction] = onPath
		return
	}
	g.cursor = g.trail[n].cursor
	g.truncateTrail(n)
	g.dropPendingFrom(0)
}

// findBlockingNogood returns a forbidden set of picks that adding p would complete, or nil.
func (g *assignmentGuesser) findBlockingNogood(p writePick) []writePick {
	lacking := func(other writePick) bool { return other != p && g.picked[other.choice] != other.write }
	for _, nogoods := range [...][][]writePick{g.nogoods[p], g.advice.nogoods[p]} {
		for _, nogood := range nogoods {
			if g.budget.chargeSteps(1); !slices.ContainsFunc(nogood, lacking) {
				return nogood
			}
		}
	}
	return nil
}
