package checker

import (
	"cmp"
	"slices"
)

// option is a write that a read may pick.
type option struct {
	write int32
	cost  int64
}

// Penalties for an option. Each outweighs all smaller ones together.
const (
	costChanged     = 1 << 43 // the last guess had another write
	costBackward    = 1 << 44 // it must be reordered after a visible write
	costUnstamped   = 1 << 45 // its stamp is not the one that was read
	costOverwritten = 1 << 46
)

// maxOptions limits how many writes outside its causal past a read considers.
const maxOptions = 12

// findVisible sets g.visible to the causally latest writes of key in the past of place n. Unless class is None, it
// also sets g.options to the candidate writes of that class.
func (g *guesser) findVisible(n, key, class int32) {
	g.visible, g.options = g.visible[:0], g.options[:0]
	clear(g.cover)
	past, writes := g.clock(n), g.written[key]
	horizon := g.horizon(n)
	looked, hidden, stale := 0, 0, false
	for i := len(writes) - 1; i >= 0 && hidden < 8+g.width; i-- {
		w, cost := writes[i], int64(0)
		if w.place >= horizon && (class == None || len(g.options) >= maxOptions) {
			i, _ = slices.BinarySearchFunc(writes[:i], horizon, func(w written, place int32) int {
				return int(w.place - place)
			})
			continue
		}
		looked++
		switch {
		case !g.knows(past, w.place, w.slot) && (w.slot != None || !g.precedes(w.place, n)):
			if len(g.options) >= maxOptions {
				continue
			}
		case g.knows(g.cover, w.place, w.slot):
			hidden, cost = hidden+1, costOverwritten
		default:
			g.visible = append(g.visible, w)
			g.cover.join(g.clock(w.place))
		}
		if class != None && w.class == class && (cost == 0 || !stale) {
			g.options, stale = append(g.options, option{w.operation, cost}), stale || cost > 0
		}
	}
	g.budget.work((looked + len(g.visible)*g.width/4) / 4)
}

// horizon returns a bound on the causal past of place n: all of it is at smaller places.
func (g *guesser) horizon(n int32) int32 {
	horizon, t := slices.Max(g.clock(n)), g.trail[n].transaction
	for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
		horizon = max(horizon, g.source(l)+1)
	}
	return horizon
}

// pickAll picks a write for each open read of t. If a read has no candidate, it either returns the responsible picks
// or speculates on a write that is not placed yet.
func (g *guesser) pickAll(t, n int32) (blamed []pick, ok bool) {
	for l := g.firstLink[t]; l < g.firstLink[t+1]; l++ {
		choice := g.choiceOf[l]
		if choice == None {
			continue
		}
		g.rankOptions(n, l, choice)
		best := option{unpicked, costOverwritten}
		blamed = blamed[:0]
		for _, o := range g.options {
			nogood := g.forbidding(pick{choice, o.write})
			if nogood == nil {
				best = o
				break
			}
			blamed = append(blamed, nogood...)
		}
		if best.cost >= costBackward && g.speculate(t, choice) {
			return nil, false
		}
		if best.write == unpicked && !g.gaveUp(t) {
			return slices.DeleteFunc(blamed, func(p pick) bool { return p.choice == choice }), false
		}
		if best.write == unpicked && len(g.options) > 0 {
			best = g.options[0]
		}
		g.picked[choice] = best.write
		g.learn(n, l)
	}
	return nil, true
}

// rankOptions finds the options of a read and sorts them, best first.
func (g *guesser) rankOptions(n, l, choice int32) {
	g.findVisible(n, g.links[l].key, g.classOf[choice])
	top, past := int32(-never), g.clock(n)
	for _, w := range g.visible {
		top = max(top, g.rank[w.place])
	}
	stamp := g.history.Operations[g.links[l].operation].Stamp
	for i := range g.options {
		o := &g.options[i]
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
		for slot, component := range g.clock(place) {
			if !g.fresh {
				o.cost += int64(max(0, component-past[slot]))
			}
		}
	}
	if g.choices[choice].writes[0] == None {
		if len(g.visible) > 0 {
			g.options = append(g.options, option{None, 2 * costOverwritten})
		} else {
			g.options = append(g.options, option{None, 0})
		}
	}
	g.budget.work(len(g.options) * (2 + g.width/8))
	slices.SortStableFunc(g.options, func(a, b option) int { return cmp.Compare(a.cost, b.cost) })
}

// speculate schedules the next unplaced write for a choice that is nearby in the plan, and reports whether there was
// one. The range grows each time the transaction gets stuck.
func (g *guesser) speculate(t, choice int32) bool {
	w := &g.wanted[len(g.wanted)-1]
	skip := w.tried
	if g.speculationDepth() > 2 || g.gaveUp(t) {
		return false
	}
	for write := range g.nearby(t, choice, int(g.stuckRound[t])) {
		g.budget.work(1)
		other := g.transaction[write]
		if g.place[other] != None || g.forbidding(pick{choice, write}) != nil {
			continue
		}
		if skip--; skip < 0 {
			g.want(other, true)
			return true
		}
	}
	return false
}
