package checker

import (
	"cmp"
	"slices"
)

// arbiter maintains the write order that the reads on a guesser's trail require.
type arbiter struct {
	rank        []int32 // by place: at least the rank of each of its predecessors
	demands     []demand
	latest      []int32 // by place: the latest demand into it, or None
	firstDemand []int32 // by place: the number of demands before its reads

	met      []int32 // by place: the last search that visited it
	searches int32
	queue    []reached
}

// demand requires the place from to precede to, the source of a link.
type demand struct{ from, to, link, next int32 }

// reached is a place that has to come before its parent in the queue: by a link, by the demand of a
// link, or else by session order.
type reached struct {
	place, parent, link int32
	demanded            bool
}

func newArbiter(n int) arbiter {
	return arbiter{
		rank: make([]int32, n), latest: make([]int32, n), firstDemand: make([]int32, n), met: make([]int32, n),
	}
}

// dropDemands removes the demands made by place n and later places.
func (a *arbiter) dropDemands(n int32) {
	for _, d := range slices.Backward(a.demands[a.firstDemand[n]:]) {
		a.latest[d.to] = d.next
	}
	a.demands = a.demands[:a.firstDemand[n]]
}

// gaveUp reports whether the guess has given up on transaction t.
func (g *guesser) gaveUp(t int32) bool { return g.stuckRound[t] == rounds }

// verify checks the reads of a transaction. If one is stale, it returns the responsible picks.
func (g *guesser) verify(t, n int32) (blamed []pick, ok bool) {
	for l := g.firstLink[t]; l < g.firstLink[t+1] && !g.gaveUp(t); l++ {
		link := &g.links[l]
		if link.kind > open {
			return nil, false
		}
		if link.kind != returned && link.kind != open || g.is(link.operation, listing) {
			continue
		}
		if g.choiceOf[l] == None || len(g.linksOf(t)) > 1 { // otherwise g.visible is already up to date
			g.findVisible(n, link.key, None)
		}
		source := g.source(l)
		for _, w := range g.visible {
			switch {
			case source >= 0 && g.precedes(w.place, source):
				continue
			case source < 0:
			case g.precedes(source, w.place):
				blamed = g.trace(blamed, source, w.place)
			case !g.ordered:
				continue
			default:
				if blamed, ok = g.demand(w.place, source, l); ok {
					continue
				}
			}
			return g.trace(g.blame(blamed, l), w.place, n), false
		}
	}
	return nil, true
}

// blame adds the pick of a link, if it has one.
func (g *guesser) blame(blamed []pick, l int32) []pick {
	if l != None && g.choiceOf[l] != None {
		return append(blamed, pick{g.choiceOf[l], g.picked[g.choiceOf[l]]})
	}
	return blamed
}

// trace adds the picks on a causal path between the places from and to.
func (g *guesser) trace(blamed []pick, from, to int32) []pick {
	for floor := max(from, int32(len(g.trail))-maxBacktrack); to > floor; {
		g.budget.work(2)
		t := g.trail[to].transaction
		if p := g.previous[t]; p != None && g.place[p] >= 0 && g.precedes(from, g.place[p]) {
			to = g.place[p]
			continue
		}
		by := int32(None)
		for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
			if source := g.source(l); source >= 0 && g.precedes(from, source) && (by == None || g.choiceOf[l] == None) {
				by = l
			}
		}
		if by == None { // sessions that share a slot appear causally related
			break
		}
		blamed, to = g.blame(blamed, by), g.source(by)
	}
	return blamed
}

// demand orders the place from before the place to, which link l reads from. If that would close a cycle, it returns
// the picks on the cycle instead.
func (g *guesser) demand(from, to, l int32) (blamed []pick, ok bool) {
	g.searches++
	g.queue = g.queue[:0]
	reach := func(r reached) {
		if r.place >= 0 && g.rank[r.place] >= g.rank[to] && g.met[r.place] != g.searches {
			g.met[r.place], g.queue = g.searches, append(g.queue, r)
		}
	}
	reach(reached{from, None, None, false})
	for at := int32(0); int(at) < len(g.queue); at++ {
		n := g.queue[at].place
		if g.budget.work(2); n == to {
			return g.blameCycle(at), false
		}
		t, before := g.trail[n].transaction, int32(None)
		if p := g.previous[t]; p != None {
			before = g.place[p]
		}
		reach(reached{before, at, None, false})
		for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
			if source := g.source(l); source >= 0 && !g.precedes(source, before) {
				reach(reached{source, at, l, false})
			}
		}
		for d := g.latest[n]; d != None; d = g.demands[d].next {
			g.budget.work(1)
			reach(reached{g.demands[d].from, at, g.demands[d].link, true})
		}
	}
	for _, r := range g.queue {
		g.rank[r.place] = g.rank[to] - 1
	}
	if last := g.latest[to]; last == None || g.demands[last].from != from {
		held := cap(g.demands)
		g.latest[to], g.demands = int32(len(g.demands)), append(g.demands, demand{from, to, l, last})
		g.budget.spend(conflictBytes * int64(cap(g.demands)-held))
	}
	return nil, true
}

// blameCycle returns the picks on the path from an entry of the queue to its start.
func (g *guesser) blameCycle(at int32) (blamed []pick) {
	for ; at != None; at = g.queue[at].parent {
		r := g.queue[at]
		if blamed = g.blame(blamed, r.link); r.demanded {
			blamed = g.trace(blamed, r.place, g.place[g.transaction[g.links[r.link].operation]])
		}
	}
	return blamed
}

// recovery is the state of an attempt to get past a stuck transaction. It proceeds in rounds. Each round discards all
// nogoods, has twice the steps of the previous one, and speculates on writes twice as far away.
type recovery struct {
	stuck  int32 // the transaction, or None
	beyond int32 // recovery ends when the cursor passes this position
	round  uint8
	until  int64 // the steps that are left when the round ends
}

const (
	rounds     = 9
	roundSteps = 20_000 // steps of the first round
)

// recover backtracks after transaction t got stuck at place n.
func (g *guesser) recover(t, n int32, blamed []pick) {
	blamed = slices.DeleteFunc(blamed, func(p pick) bool { // these picks can no longer change
		return g.placeOf(p) < max(0, n-maxBacktrack) || g.gaveUp(g.trail[g.placeOf(p)].transaction)
	})
	if slices.ContainsFunc(blamed, func(p pick) bool { return g.placeOf(p) == n }) {
		g.forbid(blamed)
		return
	}
	hopeless := len(blamed) == 0 || !g.acknowledged(t) || g.round%2 == 0
	if hopeless && g.speculationDepth() > 0 {
		g.retract(n)
		g.abandon()
		return
	}
	if g.stuck == None {
		g.recovery = recovery{t, g.cursor, 0, g.budget.steps - roundSteps}
	}
	g.stuckRound[t] = max(g.stuckRound[t], g.round)
	if len(blamed) > 0 && g.budget.steps > g.until {
		g.forbid(blamed)
		return
	}
	g.retract(n)
	g.unwant(0)
	g.budget.release(g.learned)
	g.nogoods, g.learned = nil, 0
	g.round++
	g.until = g.budget.steps - roundSteps<<g.round
	if g.round == rounds || g.budget.steps < g.reserve() {
		g.stuckRound[g.stuck], g.recovery = rounds, recovery{stuck: None}
	}
}

// reserve returns the steps needed for the rest of the plan without backtracking.
func (g *guesser) reserve() int64 { return int64(len(g.order)-int(g.cursor)) * int64(16+g.width/2) }

// placeOf returns the place of a pick's read.
func (g *guesser) placeOf(p pick) int32 {
	return g.place[g.transaction[g.links[g.choices[p.choice].link].operation]]
}

// forbid learns that some picks on the trail are incompatible, and backtracks to the latest of them.
func (g *guesser) forbid(picks []pick) {
	const longest, pickBytes = 32, 100
	slices.SortFunc(picks, func(a, b pick) int {
		return cmp.Or(cmp.Compare(g.placeOf(b), g.placeOf(a)), cmp.Compare(b.choice, a.choice))
	})
	picks = slices.Compact(picks)
	picks = slices.Clone(picks[:min(len(picks), longest)])
	g.nogoods = put(g.nogoods, picks[0], append(g.nogoods[picks[0]], picks))
	bytes := int64(pickBytes + 8*len(picks))
	g.learned += bytes
	g.budget.spend(bytes)
	g.budget.work(10 * len(picks))

	n := g.placeOf(picks[0])
	if last := len(g.wanted) - 1; last >= 0 && g.place[g.wanted[last].transaction] == n {
		g.retract(n)
		g.place[g.wanted[last].transaction] = onPath
		return
	}
	g.cursor = g.trail[n].cursor
	g.retract(n)
	g.unwant(0)
}

// forbidding returns a nogood that a pick would complete, or nil.
func (g *guesser) forbidding(p pick) []pick {
	lacking := func(other pick) bool { return other != p && g.picked[other.choice] != other.write }
	for _, nogoods := range [...][][]pick{g.nogoods[p], g.advice.nogoods[p]} {
		for _, nogood := range nogoods {
			if g.budget.work(1); !slices.ContainsFunc(nogood, lacking) {
				return nogood
			}
		}
	}
	return nil
}
