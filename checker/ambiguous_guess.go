package checker

import "slices"

// guessStyle selects the heuristics of a guess.
type guessStyle struct {
	ordered bool // require one write order that satisfies all reads
	fresh   bool // prefer the latest write to the one that adds least to the causal past
}

// guessHints holds what earlier failed guesses have shown, for use by the next guess.
type guessHints struct {
	previous []int32                     // the last guess, which the next one follows where it can
	nogoods  map[writePick][][]writePick // forbidden sets of picks, each listed under all of its picks
}

// addNogood adds a nogood, a set of picks that must not occur together, and reports whether it is new.
func (a *guessHints) addNogood(picks []writePick) bool {
	same := func(old []writePick) bool { return slices.Equal(old, picks) }
	if len(picks) == 0 || slices.ContainsFunc(a.nogoods[picks[0]], same) {
		return false
	}
	for _, p := range picks {
		a.nogoods = setInMap(a.nogoods, p, append(a.nogoods[p], picks))
	}
	return true
}

// assignmentGuesser looks for an assignment that satisfies Causal, or CausalConvergence if its style is ordered. It
// replays the transactions with vector clocks and gives each read the most plausible write. On a violation it learns a
// nogood, a set of incompatible picks, and backtracks to the latest of them. The trail is the sequence of replayed
// transactions, and a place is an index into it.
//
// The guesser approximates and may give up on reads, so its result proves nothing until a graph has checked it.
type assignmentGuesser struct {
	*guessPlan
	guessStyle
	advice guessHints
	budget *budget

	picked     []int32 // by choice: a write, None for the initial state, or unpicked
	nogoods    map[writePick][][]writePick
	learned    int64   // bytes used by nogoods
	stuckRound []uint8 // by transaction: the highest round in which it was stuck
	recoveryState

	trail   []trailEntry
	place   []int32           // by transaction: its place in the trail, or None, or onPath
	clocks  []int32           // by place and slot: the last place in its past, plus one
	written [][]trailWrite    // by key, in the order of the trail
	readers map[int32][]int32 // by place of an unacknowledged transaction: the places that read from it
	writeOrderConstraints

	cursor  int32                // position in the plan
	pending []pendingTransaction // a stack: each entry waits for the next

	cover      vectorClock // the rest is scratch
	visible    []trailWrite
	candidates []candidateWrite
}

// unpicked is the write of an ambiguous read that has not been assigned one yet.
const unpicked = -2

// writePick assigns a write to an ambiguous read, which is identified by its index in historyIndex.choices.
type writePick struct{ choice, write int32 }

// trailEntry is a transaction that the guesser has replayed.
type trailEntry struct {
	transaction int32
	cursor      int32
	slot        int32 // None if unacknowledged
}

// trailWrite is a write of a transaction that the guesser has replayed.
type trailWrite struct{ operation, place, slot, class int32 }

// pendingTransaction is a transaction that the guesser wants to replay as soon as its dependencies have been replayed.
type pendingTransaction struct {
	transaction int32
	speculative bool // pending only because a read might return its write
	depth       int  // number of speculative entries up to this one
	tried       int  // number of failed speculations for its own reads
}

// maxBacktrack is the maximum number of replayed transactions that the guesser undoes when it backtracks.
const maxBacktrack = 1 << 16

func newAssignmentGuesser(p *guessPlan, s guessStyle, a guessHints, b *budget) *assignmentGuesser {
	n := len(p.head)
	return &assignmentGuesser{
		guessPlan: p, guessStyle: s, advice: a, budget: b, picked: slices.Repeat([]int32{unpicked}, len(p.choices)),
		recoveryState: recoveryState{stuck: None}, stuckRound: make([]uint8, n), trail: make([]trailEntry, 0, n),
		place:  filledWithNone(n),
		clocks: make([]int32, (n+1)*p.width), written: make([][]trailWrite, len(p.keys)),
		readers: make(map[int32][]int32), writeOrderConstraints: newWriteOrderConstraints(n),
		cover: make(vectorClock, p.width),
	}
}

// run replays all acknowledged transactions. It returns false if it exceeds the budget.
func (g *assignmentGuesser) run() bool {
	for g.budget.chargeSteps(0) && !g.budget.isOutOfMemory() {
		switch {
		case len(g.pending) > 0:
			g.processNextPending()
		case int(g.cursor) == len(g.order):
			return true
		case g.place[g.order[g.cursor]] == None && g.isAcknowledged(g.order[g.cursor]):
			g.pushPending(g.order[g.cursor], false)
		default:
			if g.cursor++; g.cursor > g.beyond {
				g.recoveryState = recoveryState{stuck: None}
			}
		}
	}
	return false
}

func (g *assignmentGuesser) pushPending(t int32, speculative bool) {
	w := pendingTransaction{transaction: t, speculative: speculative, depth: g.speculationDepth()}
	if speculative {
		w.depth++
	}
	g.place[t], g.pending = onPath, append(g.pending, w)
}

// speculationDepth returns how many of the pending transactions are speculative.
func (g *assignmentGuesser) speculationDepth() int {
	if len(g.pending) == 0 {
		return 0
	}
	return g.pending[len(g.pending)-1].depth
}

// processNextPending takes one step for the transaction on top of the pending stack: it replays the transaction, pushes
// one of its dependencies, or backtracks.
func (g *assignmentGuesser) processNextPending() {
	t := g.pending[len(g.pending)-1].transaction
	g.budget.chargeSteps(8 + g.width/8)
	g.clearPicks(t)
	for p := range g.predecessors(t) {
		if g.place[p] == None {
			g.pushPending(p, false)
			return
		}
		if g.place[p] == onPath && g.cancelSpeculation() {
			return
		}
	}
	n := g.appendToTrail(t)
	blamed, ok := g.pickWritesForReads(t, n)
	if g.pending[len(g.pending)-1].transaction != t { // it waits for a write
		g.truncateTrail(n)
		g.clearPicks(t)
		g.place[t] = onPath
		return
	}
	if ok {
		blamed, ok = g.verifyReads(t, n)
	}
	if ok {
		g.finishTransaction(t, n)
	} else {
		g.recoverFromDeadEnd(t, n, blamed)
	}
}

// appendToTrail appends transaction t to the replayed transactions and returns its index. It initializes t's vector
// clock from the dependencies that are already known.
func (g *assignmentGuesser) appendToTrail(t int32) (n int32) {
	n = int32(len(g.trail))
	slot := int32(None)
	if g.isAcknowledged(t) {
		slot = g.slot[g.session[t]]
	}
	g.trail, g.place[t] = append(g.trail, trailEntry{t, g.cursor, slot}), n
	g.rank[n], g.latest[n], g.firstConstraint[n] = n, None, int32(len(g.constraints))
	if p := g.previous[t]; p != None && g.place[p] >= 0 {
		copy(g.clockAt(n), g.clockAt(g.place[p]))
	} else {
		clear(g.clockAt(n))
	}
	for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
		g.mergeSourceClock(n, l)
	}
	return n
}

// sourcePlace returns the index in the trail of the transaction that link l depends on, or a negative number if that is
// unknown or has not been replayed.
func (g *assignmentGuesser) sourcePlace(l int32) int32 {
	origin := g.links[l].origin
	if choice := g.choiceOf[l]; choice != None {
		origin = g.picked[choice]
	}
	if origin < 0 {
		return None
	}
	return g.place[g.transaction[origin]]
}

// mergeSourceClock merges the vector clock of the source of link l into the clock of the transaction at index n of the
// trail.
func (g *assignmentGuesser) mergeSourceClock(n, l int32) {
	from := g.sourcePlace(l)
	if from < 0 || g.links[l].kind == linkAppendOrder {
		return
	}
	if g.trail[from].slot == None && !g.isInPast(g.clockAt(n), from, None) {
		g.readers[from] = append(g.readers[from], n)
	}
	g.clockAt(n).join(g.clockAt(from))
}

func (g *assignmentGuesser) clockAt(n int32) vectorClock { return g.clocks[int(n)*g.width:][:g.width] }

// isInPast reports whether the transaction at index place of the trail, which uses the given clock slot, is in the
// causal past of clock c. An unacknowledged transaction has no slot, and is found through its readers.
func (g *assignmentGuesser) isInPast(c vectorClock, place, slot int32) bool {
	if slot != None {
		return c[slot] > place
	}
	return slices.ContainsFunc(g.readers[place], func(reader int32) bool {
		return g.trail[reader].slot != None && c[g.trail[reader].slot] > reader
	})
}

// precedes reports whether the transaction at index a of the trail is the one at index b, or is in its causal past.
func (g *assignmentGuesser) precedes(a, b int32) bool {
	if a >= b {
		return a == b
	}
	slot := g.trail[a].slot
	return g.isInPast(g.clockAt(b), a, slot) || slot == None && slices.Contains(g.readers[a], b)
}

func (g *assignmentGuesser) finishTransaction(t, n int32) {
	slot := g.trail[n].slot
	if slot != None {
		g.clockAt(n)[slot] = n + 1
	}
	for i := range g.operationsOf(t) {
		if g.isLastWrite(i) {
			g.written[g.key[i]] = append(g.written[g.key[i]], trailWrite{i, n, slot, g.class[i]})
		}
	}
	g.pending = g.pending[:len(g.pending)-1]
}

// cancelSpeculation removes the latest speculative transaction, and those above it, from the pending stack. It reports
// whether there was one.
func (g *assignmentGuesser) cancelSpeculation() bool {
	for i, w := range slices.Backward(g.pending) {
		if g.budget.chargeSteps(1); w.speculative {
			g.dropPendingFrom(i)
			g.pending[i-1].tried++
			return true
		}
	}
	return false
}

func (g *assignmentGuesser) dropPendingFrom(from int) {
	for _, w := range g.pending[from:] {
		g.place[w.transaction] = None
	}
	g.pending = g.pending[:from]
}

func (g *assignmentGuesser) clearPicks(t int32) {
	for _, choice := range g.choiceOf[g.firstLink[t]:g.firstLink[t+1]] {
		if choice != None {
			g.picked[choice] = unpicked
		}
	}
}

// truncateTrail undoes the replay of the transactions from index n of the trail on.
func (g *assignmentGuesser) truncateTrail(n int32) {
	g.dropConstraintsFrom(n)
	for last := int32(len(g.trail)) - 1; last >= n; last-- {
		t := g.trail[last].transaction
		for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
			if from := g.sourcePlace(l); from >= 0 && g.trail[from].slot == None {
				g.readers[from] = slices.DeleteFunc(g.readers[from], func(reader int32) bool { return reader == last })
			}
		}
		for i := range g.operationsOf(t) {
			if writes := g.written[g.key[i]]; len(writes) > 0 && writes[len(writes)-1].place == last {
				g.written[g.key[i]] = writes[:len(writes)-1]
			}
		}
		g.clearPicks(t)
		g.place[t] = None
	}
	g.trail = g.trail[:n]
}
