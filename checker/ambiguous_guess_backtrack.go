package checker

import (
	"cmp"
	"slices"
)

// writeOrderConstraints holds the constraints on the order of writes that follow from the reads replayed so far. In the
// comments on its fields, "place" means an index into the list of replayed transactions.
type writeOrderConstraints struct {
	rank            []int32 // by place: at least the rank of each of its predecessors
	constraints     []orderConstraint
	latest          []int32 // by place: the latest constraint into it, or None
	firstConstraint []int32 // by place: the number of constraints before its reads

	met      []int32 // by place: the last search that visited it
	searches int32
	queue    []cycleSearchEntry
}

// orderConstraint requires the replayed transaction at index from to precede the one at index to. link is the
// dependency link of the read that requires this order, and next is the index of the previous constraint with the same
// to.
type orderConstraint struct{ from, to, link, next int32 }

// cycleSearchEntry is a queue entry in the breadth-first cycle search of addOrderConstraint: a replayed transaction
// that must precede the one in the queue entry with index parent. If link is None, the two are ordered by their
// session. Otherwise they are ordered by that dependency link or, if the field demanded is set, by the order constraint
// that the link caused.
type cycleSearchEntry struct {
	place, parent, link int32
	demanded            bool
}

func newWriteOrderConstraints(n int) writeOrderConstraints {
	return writeOrderConstraints{
		rank: make([]int32, n), latest: make([]int32, n), firstConstraint: make([]int32, n), met: make([]int32, n),
	}
}

// dropConstraintsFrom removes the order constraints that were added for the n-th replayed transaction and for all later
// ones.
func (a *writeOrderConstraints) dropConstraintsFrom(n int32) {
	for _, d := range slices.Backward(a.constraints[a.firstConstraint[n]:]) {
		a.latest[d.to] = d.next
	}
	a.constraints = a.constraints[:a.firstConstraint[n]]
}

// hasGivenUpOnTransaction reports whether the guesser has stopped looking for valid writes for the reads of transaction
// t.
func (g *readSourceGuesser) hasGivenUpOnTransaction(t int32) bool {
	return g.stuckRound[t] == maxRecoveryRounds
}

// verifyReads checks that no read of transaction t is stale with the writes guessed so far. If one is, it returns the
// pairings of reads with writes that caused this.
func (g *readSourceGuesser) verifyReads(t, n int32) (blamed []readWritePairing, ok bool) {
	for l := g.firstLink[t]; l < g.firstLink[t+1] && !g.hasGivenUpOnTransaction(t); l++ {
		link := &g.links[l]
		if link.kind > linkUnresolved {
			return nil, false
		}
		if link.kind != linkReadsFrom && link.kind != linkUnresolved || g.hasFlag(link.operation, flagList) {
			continue
		}
		if g.choiceOf[l] == None || len(g.dependenciesOf(t)) > 1 { // otherwise g.visible is already up to date
			g.findVisibleWrites(n, link.key, None)
		}
		source := g.replayIndexOfDependency(l)
		for _, w := range g.visible {
			switch {
			case source >= 0 && g.precedes(w.place, source):
				continue
			case source < 0:
			case g.precedes(source, w.place):
				blamed = g.appendPairingsOnCausalPath(blamed, source, w.place)
			case !g.ordered:
				continue
			default:
				if blamed, ok = g.addOrderConstraint(w.place, source, l); ok {
					continue
				}
			}
			return g.appendPairingsOnCausalPath(g.appendPairingForRead(blamed, l), w.place, n), false
		}
	}
	return nil, true
}

// appendPairingForRead appends to blamed the pairing of the read of link l with its guessed write, if that read is
// ambiguous.
func (g *readSourceGuesser) appendPairingForRead(blamed []readWritePairing, l int32) []readWritePairing {
	if l != None && g.choiceOf[l] != None {
		return append(blamed, readWritePairing{g.choiceOf[l], g.picked[g.choiceOf[l]]})
	}
	return blamed
}

// appendPairingsOnCausalPath appends to blamed the guessed pairings of reads with writes that lie on a causal path
// between the replayed transactions at the indices from and to.
func (g *readSourceGuesser) appendPairingsOnCausalPath(blamed []readWritePairing, from, to int32) []readWritePairing {
	for floor := max(from, int32(len(g.trail))-maxBacktrack); to > floor; {
		g.budget.chargeSteps(2)
		t := g.trail[to].transaction
		if p := g.previous[t]; p != None && g.place[p] >= 0 && g.precedes(from, g.place[p]) {
			to = g.place[p]
			continue
		}
		by := int32(None)
		for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
			if source := g.replayIndexOfDependency(l); source >= 0 && g.precedes(from, source) &&
				(by == None || g.choiceOf[l] == None) {
				by = l
			}
		}
		if by == None { // sessions that share a clock slot only appear causally related
			break
		}
		blamed, to = g.appendPairingForRead(blamed, by), g.replayIndexOfDependency(by)
	}
	return blamed
}

// addOrderConstraint requires the replayed transaction at index from to precede the one at index to, whose write the
// read l returned. If that would close a cycle, it instead returns the guessed pairings of reads with writes on that
// cycle.
func (g *readSourceGuesser) addOrderConstraint(from, to, l int32) (blamed []readWritePairing, ok bool) {
	g.searches++
	g.queue = g.queue[:0]
	reach := func(r cycleSearchEntry) {
		if r.place >= 0 && g.rank[r.place] >= g.rank[to] && g.met[r.place] != g.searches {
			g.met[r.place], g.queue = g.searches, append(g.queue, r)
		}
	}
	reach(cycleSearchEntry{from, None, None, false})
	for at := int32(0); int(at) < len(g.queue); at++ {
		n := g.queue[at].place
		if g.budget.chargeSteps(2); n == to {
			return g.pairingsOnCycle(at), false
		}
		t, before := g.trail[n].transaction, int32(None)
		if p := g.previous[t]; p != None {
			before = g.place[p]
		}
		reach(cycleSearchEntry{before, at, None, false})
		for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
			if source := g.replayIndexOfDependency(l); source >= 0 && !g.precedes(source, before) {
				reach(cycleSearchEntry{source, at, l, false})
			}
		}
		for d := g.latest[n]; d != None; d = g.constraints[d].next {
			g.budget.chargeSteps(1)
			reach(cycleSearchEntry{g.constraints[d].from, at, g.constraints[d].link, true})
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

// pairingsOnCycle returns the guessed pairings of reads with writes on the cycle that addOrderConstraint has found. The
// cycle leads from the entry of g.queue with index at back to the first entry.
func (g *readSourceGuesser) pairingsOnCycle(at int32) (blamed []readWritePairing) {
	for ; at != None; at = g.queue[at].parent {
		r := g.queue[at]
		if blamed = g.appendPairingForRead(blamed, r.link); r.demanded {
			blamed = g.appendPairingsOnCausalPath(blamed, r.place, g.place[g.transaction[g.links[r.link].operation]])
		}
	}
	return blamed
}

// backtrackingState is the state of the backtracking for a transaction whose reads cannot be paired with valid writes.
// The backtracking proceeds in rounds. Each round forgets the forbidden combinations learned so far, may take twice as
// many steps as the previous one, and considers writes that are twice as far away.
type backtrackingState struct {
	stuck  int32 // the transaction, or None
	beyond int32 // recovery ends when the cursor passes this position
	round  uint8
	until  int64 // the steps that are left when the round ends
}

const (
	maxRecoveryRounds = 9
	roundSteps        = 20_000 // steps of the first round
)

// backtrackAfterFailedRead backtracks after no valid writes were found for the reads of t, the n-th replayed
// transaction. blamed lists the guessed pairings of reads with writes that caused this.
func (g *readSourceGuesser) backtrackAfterFailedRead(t, n int32, blamed []readWritePairing) {
	blamed = slices.DeleteFunc(blamed, func(p readWritePairing) bool { // these pairings can no longer change
		return g.replayIndexOfRead(p) < max(0, n-maxBacktrack) ||
			g.hasGivenUpOnTransaction(g.trail[g.replayIndexOfRead(p)].transaction)
	})
	if slices.ContainsFunc(blamed, func(p readWritePairing) bool { return g.replayIndexOfRead(p) == n }) {
		g.forbidCombinationAndBacktrack(blamed)
		return
	}
	hopeless := len(blamed) == 0 || !g.isAcknowledged(t) || g.round%2 == 0
	if hopeless && g.countSpeculativeTransactions() > 0 {
		g.undoReplayFrom(n)
		g.cancelSpeculativeReplay()
		return
	}
	if g.stuck == None {
		g.backtrackingState = backtrackingState{t, g.cursor, 0, g.budget.steps - roundSteps}
	}
	g.stuckRound[t] = max(g.stuckRound[t], g.round)
	if len(blamed) > 0 && g.budget.steps > g.until {
		g.forbidCombinationAndBacktrack(blamed)
		return
	}
	g.undoReplayFrom(n)
	g.truncatePendingStack(0)
	g.budget.releaseBytes(g.learned)
	g.nogoods, g.learned = nil, 0
	g.round++
	g.until = g.budget.steps - roundSteps<<g.round
	if g.round == maxRecoveryRounds || g.budget.steps < g.estimateRemainingSteps() {
		g.stuckRound[g.stuck], g.backtrackingState = maxRecoveryRounds, backtrackingState{stuck: None}
	}
}

// estimateRemainingSteps estimates the search steps needed to replay the remaining transactions without backtracking.
func (g *readSourceGuesser) estimateRemainingSteps() int64 {
	return int64(len(g.order)-int(g.cursor)) * int64(16+g.width/2)
}

// replayIndexOfRead returns the index, in the list of replayed transactions, of the transaction that contains the read
// of p.
func (g *readSourceGuesser) replayIndexOfRead(p readWritePairing) int32 {
	return g.place[g.transaction[g.links[g.choices[p.choice].link].operation]]
}

// forbidCombinationAndBacktrack records that the given pairings of reads with writes must not all be chosen together,
// and undoes the replay back to the latest of them.
func (g *readSourceGuesser) forbidCombinationAndBacktrack(picks []readWritePairing) {
	const longest, pickBytes = 32, 100
	slices.SortFunc(picks, func(a, b readWritePairing) int {
		return cmp.Or(cmp.Compare(g.replayIndexOfRead(b), g.replayIndexOfRead(a)), cmp.Compare(b.choice, a.choice))
	})
	picks = slices.Compact(picks)
	picks = slices.Clone(picks[:min(len(picks), longest)])
	g.nogoods = setInMap(g.nogoods, picks[0], append(g.nogoods[picks[0]], picks))
	bytes := int64(pickBytes + 8*len(picks))
	g.learned += bytes
	g.budget.chargeBytes(bytes)
	g.budget.chargeSteps(10 * len(picks))

	n := g.replayIndexOfRead(picks[0])
	if last := len(g.pending) - 1; last >= 0 && g.place[g.pending[last].transaction] == n {
		g.undoReplayFrom(n)
		g.place[g.pending[last].transaction] = onPath
		return
	}
	g.cursor = g.trail[n].cursor
	g.undoReplayFrom(n)
	g.truncatePendingStack(0)
}

// findForbiddenCombination returns a forbidden combination of read-write pairings whose other members have all been
// chosen, so that p must not be chosen. It returns nil if there is none.
func (g *readSourceGuesser) findForbiddenCombination(p readWritePairing) []readWritePairing {
	lacking := func(other readWritePairing) bool { return other != p && g.picked[other.choice] != other.write }
	for _, nogoods := range [...][][]readWritePairing{g.nogoods[p], g.advice.nogoods[p]} {
		for _, nogood := range nogoods {
			if g.budget.chargeSteps(1); !slices.ContainsFunc(nogood, lacking) {
				return nogood
			}
		}
	}
	return nil
}
