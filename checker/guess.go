package checker

import "slices"

// style selects the heuristics of a guess.
type style struct {
	ordered bool // require one write order that satisfies all reads
	fresh   bool // prefer the latest write to the one that adds least to the causal past
}

// advice holds the lessons from checking earlier guesses.
type advice struct {
	previous []int32           // the last guess, which the next one follows where it can
	nogoods  map[pick][][]pick // each is listed under all of its picks
}

// forbid adds a nogood, a set of picks that must not occur together, and reports whether it is new.
func (a *advice) forbid(picks []pick) bool {
	same := func(old []pick) bool { return slices.Equal(old, picks) }
	if len(picks) == 0 || slices.ContainsFunc(a.nogoods[picks[0]], same) {
		return false
	}
	for _, p := range picks {
		a.nogoods = put(a.nogoods, p, append(a.nogoods[p], picks))
	}
	return true
}

// guesser looks for an assignment that satisfies Causal, or CausalConvergence if its style is ordered. It replays the
// transactions with vector clocks and gives each read the most plausible write. On a violation it learns a nogood, a
// set of incompatible picks, and backtracks to the latest of them. The trail is the sequence of replayed
// transactions, and a place is an index into it.
//
// The guesser approximates and may give up on reads, so its result proves nothing until a graph has checked it.
type guesser struct {
	*plan
	style
	advice advice
	budget *budget

	picked     []int32 // by choice: a write, None for the initial state, or unpicked
	nogoods    map[pick][][]pick
	learned    int64   // bytes used by nogoods
	stuckRound []uint8 // by transaction: the highest round in which it was stuck
	recovery

	trail   []placed
	place   []int32           // by transaction: its place in the trail, or None, or onPath
	clocks  []int32           // by place and slot: the last place in its past, plus one
	written [][]written       // by key, in the order of the trail
	readers map[int32][]int32 // by place of an unacknowledged transaction: the places that read from it
	arbiter

	cursor int32    // position in the plan
	wanted []wanted // a stack: each entry waits for the next

	cover   clock // the rest is scratch
	visible []written
	options []option
}

// unpicked stands for the write of a read that has none yet.
const unpicked = -2

// pick assigns a write to a choice.
type pick struct{ choice, write int32 }

// placed is an entry of the trail.
type placed struct {
	transaction int32
	cursor      int32
	slot        int32 // None if unacknowledged
}

// written is a write in the trail.
type written struct{ operation, place, slot, class int32 }

// wanted is a transaction that is to be placed next.
type wanted struct {
	transaction int32
	speculative bool // wanted only because a read might return its write
	depth       int  // number of speculative entries up to this one
	tried       int  // number of failed speculations for its own reads
}

// maxBacktrack is the maximum number of places that a guess backtracks.
const maxBacktrack = 1 << 16

func newGuesser(p *plan, s style, a advice, b *budget) *guesser {
	n := len(p.head)
	return &guesser{
		plan: p, style: s, advice: a, budget: b, picked: slices.Repeat([]int32{unpicked}, len(p.choices)),
		recovery: recovery{stuck: None}, stuckRound: make([]uint8, n), trail: make([]placed, 0, n), place: nones(n),
		clocks: make([]int32, (n+1)*p.width), written: make([][]written, len(p.keys)),
		readers: make(map[int32][]int32), arbiter: newArbiter(n), cover: make(clock, p.width),
	}
}

// run places all acknowledged transactions. It returns false if it exceeds the budget.
func (g *guesser) run() bool {
	for g.budget.work(0) && !g.budget.exhausted() {
		switch {
		case len(g.wanted) > 0:
			g.advance()
		case int(g.cursor) == len(g.order):
			return true
		case g.place[g.order[g.cursor]] == None && g.acknowledged(g.order[g.cursor]):
			g.want(g.order[g.cursor], false)
		default:
			if g.cursor++; g.cursor > g.beyond {
				g.recovery = recovery{stuck: None}
			}
		}
	}
	return false
}

func (g *guesser) want(t int32, hoped bool) {
	w := wanted{transaction: t, speculative: hoped, depth: g.speculationDepth()}
	if hoped {
		w.depth++
	}
	g.place[t], g.wanted = onPath, append(g.wanted, w)
}

// speculationDepth returns how many of the wanted transactions are speculative.
func (g *guesser) speculationDepth() int {
	if len(g.wanted) == 0 {
		return 0
	}
	return g.wanted[len(g.wanted)-1].depth
}

// advance takes one step for the transaction on top of the wanted stack: it places it, pushes one of its
// dependencies, or backtracks.
func (g *guesser) advance() {
	t := g.wanted[len(g.wanted)-1].transaction
	g.budget.work(8 + g.width/8)
	g.unpick(t)
	for p := range g.predecessors(t) {
		if g.place[p] == None {
			g.want(p, false)
			return
		}
		if g.place[p] == onPath && g.abandon() {
			return
		}
	}
	n := g.begin(t)
	blamed, ok := g.pickAll(t, n)
	if g.wanted[len(g.wanted)-1].transaction != t { // it waits for a write
		g.retract(n)
		g.unpick(t)
		g.place[t] = onPath
		return
	}
	if ok {
		blamed, ok = g.verify(t, n)
	}
	if ok {
		g.finish(t, n)
	} else {
		g.recover(t, n, blamed)
	}
}

// begin appends t to the trail, with the causal past that does not depend on its picks.
func (g *guesser) begin(t int32) (n int32) {
	n = int32(len(g.trail))
	slot := int32(None)
	if g.acknowledged(t) {
		slot = g.slot[g.session[t]]
	}
	g.trail, g.place[t] = append(g.trail, placed{t, g.cursor, slot}), n
	g.rank[n], g.latest[n], g.firstDemand[n] = n, None, int32(len(g.demands))
	if p := g.previous[t]; p != None && g.place[p] >= 0 {
		copy(g.clock(n), g.clock(g.place[p]))
	} else {
		clear(g.clock(n))
	}
	for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
		g.learn(n, l)
	}
	return n
}

// source returns the place that a link leads to, or a negative number.
func (g *guesser) source(l int32) int32 {
	origin := g.links[l].origin
	if choice := g.choiceOf[l]; choice != None {
		origin = g.picked[choice]
	}
	if origin < 0 {
		return None
	}
	return g.place[g.transaction[origin]]
}

// learn merges the source of link l into the causal past of place n.
func (g *guesser) learn(n, l int32) {
	from := g.source(l)
	if from < 0 || g.links[l].kind == appended {
		return
	}
	if g.trail[from].slot == None && !g.knows(g.clock(n), from, None) {
		g.readers[from] = append(g.readers[from], n)
	}
	g.clock(n).join(g.clock(from))
}

func (g *guesser) clock(n int32) clock { return g.clocks[int(n)*g.width:][:g.width] }

// knows reports whether place, which has the given slot, is in the past of clock c. A place without a slot is found
// through its readers.
func (g *guesser) knows(c clock, place, slot int32) bool {
	if slot != None {
		return c[slot] > place
	}
	return slices.ContainsFunc(g.readers[place], func(reader int32) bool {
		return g.trail[reader].slot != None && c[g.trail[reader].slot] > reader
	})
}

// precedes reports whether the place a is b or in its past.
func (g *guesser) precedes(a, b int32) bool {
	if a >= b {
		return a == b
	}
	slot := g.trail[a].slot
	return g.knows(g.clock(b), a, slot) || slot == None && slices.Contains(g.readers[a], b)
}

func (g *guesser) finish(t, n int32) {
	slot := g.trail[n].slot
	if slot != None {
		g.clock(n)[slot] = n + 1
	}
	for i := range g.operationsOf(t) {
		if g.isLastWrite(i) {
			g.written[g.key[i]] = append(g.written[g.key[i]], written{i, n, slot, g.class[i]})
		}
	}
	g.wanted = g.wanted[:len(g.wanted)-1]
}

// abandon cancels the latest speculation and reports whether there was one.
func (g *guesser) abandon() bool {
	for i, w := range slices.Backward(g.wanted) {
		if g.budget.work(1); w.speculative {
			g.unwant(i)
			g.wanted[i-1].tried++
			return true
		}
	}
	return false
}

func (g *guesser) unwant(from int) {
	for _, w := range g.wanted[from:] {
		g.place[w.transaction] = None
	}
	g.wanted = g.wanted[:from]
}

func (g *guesser) unpick(t int32) {
	for _, choice := range g.choiceOf[g.firstLink[t]:g.firstLink[t+1]] {
		if choice != None {
			g.picked[choice] = unpicked
		}
	}
}

// retract removes place n and all later places from the trail.
func (g *guesser) retract(n int32) {
	g.dropDemands(n)
	for last := int32(len(g.trail)) - 1; last >= n; last-- {
		t := g.trail[last].transaction
		for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
			if from := g.source(l); from >= 0 && g.trail[from].slot == None {
				g.readers[from] = slices.DeleteFunc(g.readers[from], func(reader int32) bool { return reader == last })
			}
		}
		for i := range g.operationsOf(t) {
			if writes := g.written[g.key[i]]; len(writes) > 0 && writes[len(writes)-1].place == last {
				g.written[g.key[i]] = writes[:len(writes)-1]
			}
		}
		g.unpick(t)
		g.place[t] = None
	}
	g.trail = g.trail[:n]
}
