package checker

import "slices"

// guessHeuristics selects the heuristics for guessing which write each ambiguous read returned.
type guessHeuristics struct {
	ordered bool // require one write order that satisfies all reads
	fresh   bool // prefer the latest write to the one that adds least to the causal past
}

// previousGuessResults holds the results of earlier failed attempts to guess which write each ambiguous read returned.
// The next attempt starts from them.
type previousGuessResults struct {
	previous []int32                                   // the last guess, which the next one follows where it can
	nogoods  map[readWritePairing][][]readWritePairing // forbidden sets of pairings, each listed under all of its members
}

// forbidCombination records that the given pairings of reads with writes must not all be chosen together. It reports
// whether this combination was not forbidden before.
func (a *previousGuessResults) forbidCombination(picks []readWritePairing) bool {
	same := func(old []readWritePairing) bool { return slices.Equal(old, picks) }
	if len(picks) == 0 || slices.ContainsFunc(a.nogoods[picks[0]], same) {
		return false
	}
	for _, p := range picks {
		a.nogoods = setInMap(a.nogoods, p, append(a.nogoods[p], picks))
	}
	return true
}

// readSourceGuesser guesses which write each ambiguous read returned, so that the history satisfies Causal, or
// CausalConvergence if guessHeuristics.ordered is set. It replays the transactions with vector clocks and pairs each
// read with the most plausible write. On a violation it forbids the combination of pairings that caused it (a nogood,
// in constraint solving), and backtracks to the latest of them. The field trail lists the replayed transactions in
// order, and a variable named place is an index into that list.
//
// The guesser approximates and may give up on reads, so its result proves nothing until it has been verified by
// building and checking a causalGraph.
type readSourceGuesser struct {
	*replayPlan
	guessHeuristics
	advice previousGuessResults
	budget *resourceBudget

	picked     []int32 // by choice: a write, None for the initial state, or unpicked
	nogoods    map[readWritePairing][][]readWritePairing
	learned    int64   // bytes used by nogoods
	stuckRound []uint8 // by transaction: the highest round in which it was stuck
	backtrackingState

	trail   []replayedTransaction
	place   []int32           // by transaction: its place in the trail, or None, or onPath
	clocks  []int32           // by place and slot: the last place in its past, plus one
	written [][]replayedWrite // by key, in the order of the trail
	readers map[int32][]int32 // by place of an unacknowledged transaction: the places that read from it
	writeOrderConstraints

	cursor  int32                // position in the plan
	pending []pendingTransaction // a stack: each entry waits for the next

	cover      vectorClock // the rest is scratch
	visible    []replayedWrite
	candidates []candidateWrite
}

// unpicked is the placeholder for the write of an ambiguous read (one that matches several writes) until the guesser
// has chosen one.
const unpicked = -2

// readWritePairing is a guess that an ambiguous read returned a certain write. choice is the index of the read in
// historyIndex.choices.
type readWritePairing struct{ choice, write int32 }

// replayedTransaction is a transaction that has been replayed while guessing which writes the ambiguous reads returned.
type replayedTransaction struct {
	transaction int32
	cursor      int32
	slot        int32 // None if unacknowledged
}

// replayedWrite is a write of a transaction that the guesser has replayed.
type replayedWrite struct{ operation, place, slot, class int32 }

// pendingTransaction is a transaction that the guesser wants to replay as soon as its dependencies have been replayed.
type pendingTransaction struct {
	transaction int32
	speculative bool // pending only because a read might return its write
	depth       int  // number of speculative entries up to this one
	tried       int  // number of failed speculations for its own reads
}

// maxBacktrack is the maximum number of replayed transactions that the guesser undoes when it backtracks.
const maxBacktrack = 1 << 16

func newReadSourceGuesser(
	p *replayPlan, s guessHeuristics, a previousGuessResults, b *resourceBudget,
) *readSourceGuesser {
	n := len(p.head)
	return &readSourceGuesser{
		replayPlan: p, guessHeuristics: s, advice: a, budget: b,
		picked:            slices.Repeat([]int32{unpicked}, len(p.choices)),
		backtrackingState: backtrackingState{stuck: None}, stuckRound: make([]uint8, n),
		trail:  make([]replayedTransaction, 0, n),
		place:  filledWithNone(n),
		clocks: make([]int32, (n+1)*p.width), written: make([][]replayedWrite, len(p.keys)),
		readers: make(map[int32][]int32), writeOrderConstraints: newWriteOrderConstraints(n),
		cover: make(vectorClock, p.width),
	}
}

// run replays all acknowledged transactions and guesses a write for each of their ambiguous reads. It returns false if
// it exceeds the step or memory limit.
func (g *readSourceGuesser) run() bool {
	for g.budget.chargeSteps(0) && !g.budget.isOutOfMemory() {
		switch {
		case len(g.pending) > 0:
			g.processPendingTransaction()
		case int(g.cursor) == len(g.order):
			return true
		case g.place[g.order[g.cursor]] == None && g.isAcknowledged(g.order[g.cursor]):
			g.pushPendingTransaction(g.order[g.cursor], false)
		default:
			if g.cursor++; g.cursor > g.beyond {
				g.backtrackingState = backtrackingState{stuck: None}
			}
		}
	}
	return false
}

func (g *readSourceGuesser) pushPendingTransaction(t int32, speculative bool) {
	w := pendingTransaction{transaction: t, speculative: speculative, depth: g.countSpeculativeTransactions()}
	if speculative {
		w.depth++
	}
	g.place[t], g.pending = onPath, append(g.pending, w)
}

// countSpeculativeTransactions returns how many transactions on the pending stack are there only because a read might
// have returned one of their writes.
func (g *readSourceGuesser) countSpeculativeTransactions() int {
	if len(g.pending) == 0 {
		return 0
	}
	return g.pending[len(g.pending)-1].depth
}

// processPendingTransaction takes one step for the transaction on top of the pending stack: it replays the transaction,
// pushes one of its dependencies, or backtracks.
func (g *readSourceGuesser) processPendingTransaction() {
	t := g.pending[len(g.pending)-1].transaction
	g.budget.chargeSteps(8 + g.width/8)
	g.clearGuessedWrites(t)
	for p := range g.predecessors(t) {
		if g.place[p] == None {
			g.pushPendingTransaction(p, false)
			return
		}
		if g.place[p] == onPath && g.cancelSpeculativeReplay() {
			return
		}
	}
	n := g.startReplay(t)
	blamed, ok := g.pickWritesForReads(t, n)
	if g.pending[len(g.pending)-1].transaction != t { // it waits for a write
		g.undoReplayFrom(n)
		g.clearGuessedWrites(t)
		g.place[t] = onPath
		return
	}
	if ok {
		blamed, ok = g.verifyReads(t, n)
	}
	if ok {
		g.finishReplay(t, n)
	} else {
		g.backtrackAfterFailedRead(t, n, blamed)
	}
}

// startReplay appends transaction t to the replayed transactions and returns its index. It initializes t's vector
// clock from the dependencies that are already known.
func (g *readSourceGuesser) startReplay(t int32) (n int32) {
	n = int32(len(g.trail))
	slot := int32(None)
	if g.isAcknowledged(t) {
		slot = g.slot[g.session[t]]
	}
	g.trail, g.place[t] = append(g.trail, replayedTransaction{t, g.cursor, slot}), n
	g.rank[n], g.latest[n], g.firstConstraint[n] = n, None, int32(len(g.constraints))
	if p := g.previous[t]; p != None && g.place[p] >= 0 {
		copy(g.clockAt(n), g.clockAt(g.place[p]))
	} else {
		clear(g.clockAt(n))
	}
	for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
		g.mergeDependencyClock(n, l)
	}
	return n
}

// replayIndexOfDependency returns the index in g.trail, the list of replayed transactions, of the transaction that
// dependency link l comes from. It returns a negative number if that transaction is unknown or has not been replayed.
func (g *readSourceGuesser) replayIndexOfDependency(l int32) int32 {
	origin := g.links[l].origin
	if choice := g.choiceOf[l]; choice != None {
		origin = g.picked[choice]
	}
	if origin < 0 {
		return None
	}
	return g.place[g.transaction[origin]]
}

// mergeDependencyClock merges the vector clock of the transaction that dependency link l comes from into the clock of
// the n-th replayed transaction.
func (g *readSourceGuesser) mergeDependencyClock(n, l int32) {
	from := g.replayIndexOfDependency(l)
	if from < 0 || g.links[l].kind == linkAppendOrder {
		return
	}
	if g.trail[from].slot == None && !g.isInCausalPast(g.clockAt(n), from, None) {
		g.readers[from] = append(g.readers[from], n)
	}
	g.clockAt(n).join(g.clockAt(from))
}

func (g *readSourceGuesser) clockAt(n int32) vectorClock { return g.clocks[int(n)*g.width:][:g.width] }

// isInCausalPast reports whether vector clock c includes the replayed transaction at index place, whose session uses
// the clock component slot. An unacknowledged transaction has no clock component. It counts as included if c includes a
// transaction that read one of its writes.
func (g *readSourceGuesser) isInCausalPast(c vectorClock, place, slot int32) bool {
	if slot != None {
		return c[slot] > place
	}
	return slices.ContainsFunc(g.readers[place], func(reader int32) bool {
		return g.trail[reader].slot != None && c[g.trail[reader].slot] > reader
	})
}

// precedes reports whether the a-th replayed transaction causally precedes the b-th, or is the same transaction.
func (g *readSourceGuesser) precedes(a, b int32) bool {
	if a >= b {
		return a == b
	}
	slot := g.trail[a].slot
	return g.isInCausalPast(g.clockAt(b), a, slot) || slot == None && slices.Contains(g.readers[a], b)
}

func (g *readSourceGuesser) finishReplay(t, n int32) {
	slot := g.trail[n].slot
	if slot != None {
		g.clockAt(n)[slot] = n + 1
	}
	for i := range g.operationsOf(t) {
		if g.isLastWrite(i) {
			g.written[g.key[i]] = append(g.written[g.key[i]], replayedWrite{i, n, slot, g.class[i]})
		}
	}
	g.pending = g.pending[:len(g.pending)-1]
}

// cancelSpeculativeReplay undoes the latest speculation, which is a transaction that was scheduled for replay only
// because a read might have returned its write. It pops that transaction and all entries above it from the pending
// stack, and reports whether there was one.
func (g *readSourceGuesser) cancelSpeculativeReplay() bool {
	for i, w := range slices.Backward(g.pending) {
		if g.budget.chargeSteps(1); w.speculative {
			g.truncatePendingStack(i)
			g.pending[i-1].tried++
			return true
		}
	}
	return false
}

func (g *readSourceGuesser) truncatePendingStack(from int) {
	for _, w := range g.pending[from:] {
		g.place[w.transaction] = None
	}
	g.pending = g.pending[:from]
}

func (g *readSourceGuesser) clearGuessedWrites(t int32) {
	for _, choice := range g.choiceOf[g.firstLink[t]:g.firstLink[t+1]] {
		if choice != None {
			g.picked[choice] = unpicked
		}
	}
}

// undoReplayFrom undoes the replay of the n-th replayed transaction and of all later ones.
func (g *readSourceGuesser) undoReplayFrom(n int32) {
	g.dropConstraintsFrom(n)
	for last := int32(len(g.trail)) - 1; last >= n; last-- {
		t := g.trail[last].transaction
		for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
			if from := g.replayIndexOfDependency(l); from >= 0 && g.trail[from].slot == None {
				g.readers[from] = slices.DeleteFunc(g.readers[from], func(reader int32) bool { return reader == last })
			}
		}
		for i := range g.operationsOf(t) {
			if writes := g.written[g.key[i]]; len(writes) > 0 && writes[len(writes)-1].place == last {
				g.written[g.key[i]] = writes[:len(writes)-1]
			}
		}
		g.clearGuessedWrites(t)
		g.place[t] = None
	}
	g.trail = g.trail[:n]
}
