package kvsim

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// adminOp is an event with its output and the interval in which it happened. An optional event may have no end, in
// which case to is zero.
type adminOp struct {
	event    adminEvent
	output   adminOutput
	from, to uint64
}

// intervalEndpoint is the start or the end of an adminOp's interval.
type intervalEndpoint struct {
	at      uint64
	isEnd   bool
	opIndex int
}

// searchState is the result of one order of the operations so far: a model state, and the bit set of open mandatory
// operations that have already taken effect.
type searchState struct {
	state adminState
	done  uint64
}

// searchFrontier is the set of reachable search states. Each has the bit sets of optional operations that were used to
// reach it. Only minimal sets are kept, because a subset leaves more choices open.
type searchFrontier struct {
	used  map[searchState][]uint64
	order []searchState // in order of discovery, to keep the search deterministic
}

func newFrontier() *searchFrontier { return &searchFrontier{used: map[searchState][]uint64{}} }

// add records that a state is reachable by using the given optional operations. It returns false if the state was
// already reachable with a subset of them.
func (f *searchFrontier) add(at searchState, used uint64) bool {
	known, found := f.used[at]
	if !found {
		f.order = append(f.order, at)
	}
	if slices.ContainsFunc(known, func(other uint64) bool { return other&^used == 0 }) {
		return false
	}
	f.used[at] = append(slices.DeleteFunc(known, func(other uint64) bool { return used&^other == 0 }), used)
	return true
}

// adminOrderSearch looks for an order of operations that is legal from an initial state and includes all mandatory
// operations. Open operations are ordered only when one of them ends, so those that may never have happened cost
// little. The verdict is Undecided if the budget runs out.
type adminOrderSearch struct {
	all    []adminOp
	bit    []uint64 // bit assigned to each open operation
	open   []int
	taken  uint64
	budget int
}

// findOrder searches from the initial state. It returns Holds if there is a legal order, and Violated if there is none.
func (s *adminOrderSearch) findOrder(initial adminState) lab.Verdict {
	endpoints := make([]intervalEndpoint, 0, 2*len(s.all))
	for i := range s.all {
		endpoints = append(endpoints, intervalEndpoint{s.all[i].from, false, i})
		if to := s.all[i].to; to != 0 {
			endpoints = append(endpoints, intervalEndpoint{to, true, i})
		}
	}
	slices.SortFunc(endpoints, func(a, b intervalEndpoint) int { return cmp.Compare(a.at, b.at) }) // a start and an end never coincide
	s.bit = make([]uint64, len(s.all))
	now := newFrontier()
	now.add(searchState{state: initial}, 0)
	for _, m := range endpoints {
		if !m.isEnd {
			if s.taken == 1<<64-1 {
				return lab.Undecided
			}
			s.bit[m.opIndex] = 1 << bits.TrailingZeros64(^s.taken)
			s.taken |= s.bit[m.opIndex]
			s.open = append(s.open, m.opIndex)
			continue
		}
		now = s.endOperation(now, m.opIndex)
		if s.budget < 0 {
			return lab.Undecided
		}
		if len(now.order) == 0 {
			return lab.Violated
		}
	}
	return lab.Holds
}

// endOperation returns the states that are reachable from current once the interval of the operation with index ended
// is over.
func (s *adminOrderSearch) endOperation(current *searchFrontier, ended int) *searchFrontier {
	bit, next := s.bit[ended], newFrontier()
	type step struct {
		searchState
		used uint64
	}
	var steps []step
	for _, at := range current.order {
		for _, used := range current.used[at] {
			steps = append(steps, step{at, used})
		}
	}
	for len(steps) > 0 && s.budget >= 0 {
		at := steps[len(steps)-1]
		steps = steps[:len(steps)-1]
		if (at.done|at.used)&bit != 0 {
			at.done &^= bit
			next.add(at.searchState, at.used&^bit)
			continue
		}
		if s.all[ended].output.maybe {
			next.add(at.searchState, at.used)
		}
		if !slices.Contains(current.used[at.searchState], at.used) {
			continue // a subset has been found since
		}
		for _, i := range s.open {
			o := &s.all[i]
			if (at.done|at.used)&s.bit[i] != 0 {
				continue
			}
			s.budget--
			finding := o.output
			finding.maybe = false // only the case in which it happens needs ordering
			for _, state := range at.state.successors(&o.event, &finding) {
				then := step{searchState{state, at.done}, at.used}
				switch {
				case i == ended:
					next.add(then.searchState, then.used)
					continue
				case o.output.maybe:
					then.used |= s.bit[i]
				default:
					then.done |= s.bit[i]
				}
				if current.add(then.searchState, then.used) {
					steps = append(steps, then)
				}
			}
		}
	}
	s.open = slices.DeleteFunc(s.open, func(i int) bool { return i == ended })
	s.taken &^= bit
	return next
}
