package checker

import (
	"cmp"
	"iter"
	"slices"
)

// replayPlan holds the data shared by all attempts to guess which write each ambiguous read returned, mainly the likely
// order of the transactions.
type replayPlan struct {
	*historyIndex
	order    []int32 // the transactions
	position []int32 // by transaction: its index in order
	timed    bool    // order is sorted by response time

	slot  []int32 // by session: its component of a clock
	width int

	// These fields group the ambiguous reads, which are also called choices. Reads that match the same set of writes
	// form one class.
	choiceOf []int32   // by link, or None
	classOf  []int32   // by choice
	class    []int32   // by operation: one that it is in, or None
	members  [][]int32 // by class, in the planned order
}

// newReplayPlan returns the plan for an acyclic graph in which all ambiguous reads are unresolved. Vector clocks have
// at most maxWidth components.
func newReplayPlan(g *causalGraph, maxWidth int) *replayPlan {
	p := &replayPlan{
		historyIndex: g.historyIndex, choiceOf: filledWithNone(len(g.links)), class: filledWithNone(len(g.key)),
	}
	p.orderTransactions(g)
	p.assignVectorClockSlots(maxWidth)
	classes := make(map[*int32]int32)
	for i, c := range p.choices {
		class, known := classes[&c.writes[0]]
		if !known {
			class = int32(len(p.members))
			members := slices.DeleteFunc(slices.Clone(c.writes), func(w int32) bool { return w == None })
			slices.SortFunc(members, func(a, b int32) int { return cmp.Compare(p.positionOf(a), p.positionOf(b)) })
			for _, w := range members {
				p.class[w] = class
			}
			classes[&c.writes[0]], p.members = class, append(p.members, members)
		}
		p.choiceOf[c.link], p.classOf = int32(i), append(p.classOf, class)
	}
	return p
}

func (p *replayPlan) positionOf(operation int32) int32 { return p.position[p.transaction[operation]] }

// orderTransactions orders the transactions by their times. If the history has no times, it keeps the order in which
// the history lists the transactions, unless the history lists one whole session after the other.
func (p *replayPlan) orderTransactions(g *causalGraph) {
	n := len(p.head)
	moment := make([]int64, n)
	p.order, p.position, p.timed = make([]int32, n), make([]int32, n), true
	turns := 0
	for t := range int32(n) {
		op := &p.history.Operations[p.head[t]]
		if p.order[t], moment[t] = t, op.Invoked; op.Outcome == Acknowledged {
			moment[t], p.timed = op.Returned, p.timed && (op.Returned != 0 || p.previous[t] == None)
		}
		if t > 0 && p.session[t] != p.session[t-1] {
			turns++
		}
	}
	p.timed = p.timed && slices.Max(moment) > 0
	if !p.timed && turns < p.sessions {
		moment = g.estimateTimes()
	}
	if p.timed || turns < p.sessions {
		slices.SortFunc(p.order, func(a, b int32) int {
			return cmp.Or(cmp.Compare(moment[a], moment[b]), cmp.Compare(a, b))
		})
	}
	for turn, t := range p.order {
		p.position[t] = int32(turn)
	}
}

// estimateTimes estimates when each transaction of a history without times happened, from the lengths of the dependency
// paths. Each session is assumed to end as late as the reads of its writes by other sessions allow, and to begin as
// late as that end allows. The transactions in between are put in the middle of their possible range.
func (g *causalGraph) estimateTimes() []int64 {
	early, late := make([]int64, len(g.head)), slices.Repeat([]int64{afterAllNodes}, len(g.head))
	forward := func() {
		for _, t := range g.transactionAt {
			for p := range g.predecessors(t) {
				early[t] = max(early[t], early[p]+1)
			}
		}
	}
	forward()
	slack := slices.Repeat([]int64{afterAllNodes}, g.sessions)
	for _, t := range g.transactionAt {
		for p := range g.predecessors(t) {
			if s := g.session[p]; s != g.session[t] {
				slack[s] = min(slack[s], early[t]-early[p]-1)
			}
		}
	}
	for _, t := range slices.Backward(g.transactionAt) {
		if s := g.session[t]; slack[s] != None { // its last transaction
			late[t], slack[s] = min(late[t], early[t]+slack[s]%afterAllNodes), None
		}
		for p := range g.predecessors(t) {
			late[p] = min(late[p], late[t]-1)
		}
		if g.previous[t] == None && g.isAcknowledged(t) {
			early[t] = late[t]
		}
	}
	forward()
	for t, p := range g.previous {
		switch {
		case g.isAcknowledged(int32(t)):
			early[t] += late[t]
		case p != None:
			early[t] = early[p] + 1
		}
	}
	return early
}

// predecessors yields the transactions that t directly depends on, under the current assignment of writes to reads.
func (x *historyIndex) predecessors(t int32) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		if p := x.previous[t]; p != None && !yield(p) {
			return
		}
		for _, l := range x.dependenciesOf(t) {
			if l.kind.impliesOrder() && l.origin != None && !yield(x.transaction[l.origin]) {
				return
			}
		}
	}
}

// assignVectorClockSlots assigns each session a component (slot) of the vector clocks, reusing the slots of sessions
// that ended long ago. A clock that includes the new session then appears to include the old one too, which is nearly
// always true.
func (p *replayPlan) assignVectorClockSlots(maxWidth int) {
	spare := max(48, 5_000_000/len(p.order))
	last := make([]int32, p.sessions)
	for _, t := range p.order {
		last[p.session[t]] = t
	}
	p.slot = filledWithNone(p.sessions)
	var free []int32
	for turn, t := range p.order {
		slot := &p.slot[p.session[t]]
		switch {
		case *slot != None:
		case len(free) <= spare && p.width < maxWidth:
			*slot = int32(p.width)
			p.width++
		case len(free) > 0:
			*slot, free = free[0], free[1:]
		default:
			*slot = int32(turn % p.width)
		}
		if last[p.session[t]] == t {
			free = append(free, *slot)
		}
	}
}

// nearbyMatchingWrites yields the writes that match the ambiguous read with index choice and are close to its
// transaction t in the planned replay order: first those before t, then later ones that the plan may have misplaced.
// The range grows with stuckRound, the highest backtracking round in which the replay of t failed.
func (p *replayPlan) nearbyMatchingWrites(t, choice int32, stuckRound int) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		members := p.members[p.classOf[choice]]
		at, _ := slices.BinarySearchFunc(members, p.position[t], func(w, turn int32) int {
			return cmp.Compare(p.positionOf(w), turn)
		})
		for _, w := range slices.Backward(members[max(0, at-4-stuckRound):at]) {
			if !yield(w) {
				return
			}
		}
		returned := p.history.Operations[p.head[t]].Returned
		for _, w := range members[at:min(len(members), at+4+stuckRound)] {
			near := int64(p.positionOf(w)-p.position[t]) <= 64<<stuckRound
			if p.timed {
				near = p.history.Operations[w].Invoked <= returned || near && stuckRound > maxRecoveryRounds/2
			}
			if near && !yield(w) {
				return
			}
		}
	}
}
