// Package linearize checks the linearizability of histories in which many operations have an unknown outcome, under any
// porcupine model.
//
// Such an open operation may take effect at any time after its call, or never. Porcupine's own search tries to place
// every one, so k of them cost up to k! steps. This search leaves them out until it is stuck. It keeps the partial
// order that explains the most responses, and tries changes to it, the small and recent ones first, until it explains
// one more. The costs of changes only determine the order of the search: it reports a violation only after it has tried
// everything. Three rules keep that affordable, and none of them can lose a linearization:
//
//   - An open operation is not placed where it leaves the state unchanged.
//   - A partial order is dropped if another has the same completed operations and state, and a subset of its open ones.
//   - Of the open operations that behave alike in every state that the search reaches, only one is tried at a time.
package linearize

import (
	"math/bits"
	"slices"

	"github.com/anishathalye/porcupine"
)

// Check searches for a linearization of history, and ignores Model.Partition. Operations that return after end are
// open. An operation that a client calls at the instant at which its previous one returns comes after that one.
//
// The budget limits the calls of the model's functions and the search's own work, so the result is the same on every
// computer. If the budget runs out, Check returns porcupine.Unknown.
//
// A model with Equal should have a Hash. If that differs for equal states, the search is slower but still correct.
func Check(model porcupine.Model, history []porcupine.Operation, end int64, budget int) porcupine.CheckResult {
	s := &search{history: newHistory(history, end), states: newStates(model, budget), placed: map[int][]*operation{}}
	s.best = &prefix{position: &position{}, state: s.states.initial(), used: make(set, (len(s.open)+63)/64)}
	for s.best.position.next < len(s.completed) {
		longer := s.extend()
		switch {
		case s.states.budget < 0:
			return porcupine.Unknown
		case longer == nil:
			return porcupine.Illegal
		}
		s.adopt(longer)
	}
	return porcupine.Ok
}

// prefix is the beginning of a linearization.
type prefix struct {
	parent   *prefix    // without the last operation; nil for the empty prefix
	last     *operation // nil for the empty prefix
	position *position  // its completed operations
	used     set        // its open operations
	state    *state
	adopted  bool // it has been a part of search.best
}

type search struct {
	*history
	states *states
	best   *prefix              // explains the most responses
	placed map[int][]*operation // its open operations in order, by position.depth
}

// adopt makes p the best prefix.
func (s *search) adopt(p *prefix) {
	var added []*prefix
	for s.best = p; p.parent != nil && !p.adopted; p = p.parent {
		added = append(added, p)
	}
	for _, p := range slices.Backward(added) {
		depth := p.parent.position.depth
		if p.parent.parent == nil || p.parent.position != p.parent.parent.position { // the first operation at this depth
			delete(s.placed, depth)
		}
		if p.adopted, p.last.depth = true, depth; p.position == p.parent.position {
			s.placed[depth] = append(s.placed[depth], p.last)
		}
	}
}

// The costs of changes to the best prefix, tuned on queues, where a mistake shows only much later. Going back n
// operations costs log n.
const (
	skipCost    = 1 // leave out one of its open operations
	reorderCost = 2 // continue with another completed operation
	placeCost   = 3 // place an open operation
	againCost   = 2 // place it right after another one
	uniqueCost  = 8 // extra if it has no hint and no other is like it, plus log n if it was called n responses ago
	repeatCost  = 4 // for each earlier prefix that reached the same position and state with other open operations
)

// extend returns a prefix that explains more responses than s.best. It returns nil if there is none, or if the budget
// runs out.
func (s *search) extend() *prefix {
	s.addHints()
	alike := newClasses(s.calledBy(s.best.position))
	for {
		r := round{search: s, alike: alike, seen: map[situation][]set{}}
		if longer := r.run(); longer != nil || !alike.takeMistake() {
			return longer
		}
	}
}

// addHints looks for an open operation that makes the next response possible, in the initial or the current state. For
// a dequeued value, that is the operation that enqueued it, however long ago.
func (s *search) addHints() {
	p := s.best
	stuck := s.completed[p.position.next]
	if s.states.step(p.state, stuck) != nil {
		return
	}
	for _, before := range []*state{s.states.initial(), p.state} {
		if s.states.step(before, stuck) != nil {
			continue
		}
		for i, after := range s.states.effects(before, s.open[:s.calledBy(p.position)]) {
			if after != nil && !p.used.has(i) && s.states.step(after, stuck) != nil {
				s.open[i].hinted = true
				break
			}
		}
	}
}

// round is a best-first search for a prefix that explains more responses than search.best.
type round struct {
	*search
	alike *classes
	seen  map[situation][]set // the open operations of the prefixes that were expanded
	tasks [][]task            // a stack for each cost
}

type situation struct {
	position *position
	state    *state
}

type task struct {
	kind   taskKind
	back   int32 // for goBack: the distance from search.best
	prefix *prefix
}

type taskKind uint8

const (
	goBack       taskKind = iota // visit a part of search.best, and later its parent
	visit                        // append completed operations, and later open ones
	visitDelayed                 // the same, after repeatCost has been paid
	placeOpen                    // append open operations
)

func (r *round) push(cost int, t task) {
	for cost >= len(r.tasks) {
		r.tasks = append(r.tasks, nil)
	}
	r.tasks[cost] = append(r.tasks[cost], t)
}

// run returns the result of search.extend, or nil if it has wrongly treated two open operations as alike.
func (r *round) run() *prefix {
	r.push(0, task{kind: goBack, prefix: r.best})
	for cost := 0; cost < len(r.tasks); cost++ {
		for len(r.tasks[cost]) > 0 {
			if r.states.budget--; r.states.budget < 0 || r.alike.mistaken {
				return nil
			}
			last := len(r.tasks[cost]) - 1
			t := r.tasks[cost][last]
			r.tasks[cost] = r.tasks[cost][:last]
			switch {
			case t.prefix.position.next > r.best.position.next:
				return t.prefix
			case t.kind == placeOpen:
				r.appendOpen(t.prefix, cost)
			case t.kind == goBack:
				if t.prefix.parent != nil {
					r.push(bits.Len32(uint32(t.back+1)), task{kind: goBack, back: t.back + 1, prefix: t.prefix.parent})
				}
				r.push(cost, task{kind: visit, prefix: t.prefix})
			default:
				r.visit(t, cost)
			}
		}
	}
	return nil
}

// visit expands a prefix, unless an earlier one can be continued in every way that it can.
func (r *round) visit(t task, cost int) {
	p := t.prefix
	key := situation{p.position, p.state}
	earlier := r.seen[key]
	r.states.budget -= len(earlier) / 16
	if slices.ContainsFunc(earlier, p.used.contains) {
		return
	}
	earlier = slices.DeleteFunc(earlier, func(other set) bool { return other.contains(p.used) })
	if r.seen[key] = earlier; len(earlier) > 0 && t.kind != visitDelayed {
		r.push(cost+repeatCost*len(earlier), task{kind: visitDelayed, prefix: p})
		return
	}
	r.seen[key] = append(earlier, p.used)
	if len(r.open) > 0 {
		place := placeCost
		if p.parent != nil && p.parent.position == p.position {
			place = againCost
		}
		r.push(cost+place, task{kind: placeOpen, prefix: p})
	}
	// Following the best prefix is free, so that a change far back is carried to its end.
	extra := 0
	for _, o := range r.placed[p.position.depth] {
		if p.used.has(o.index) || !p.position.admits(o) {
			continue
		}
		if after := r.states.step(p.state, o); after != nil && after != p.state {
			r.push(cost, task{kind: visit, prefix: p.withOpen(o, after)})
			extra = skipCost
			break
		}
	}
	for _, o := range r.successors(p.position) {
		if after := r.states.step(p.state, o); after != nil {
			longer := &prefix{parent: p, last: o, position: r.advance(p.position, o), used: p.used, state: after}
			r.push(cost+extra, task{kind: visit, prefix: longer})
			if isPostponed := p.position.depth-o.depth > 1; !isPostponed { // a long operation may belong much later
				extra = reorderCost
			}
		}
	}
}

// appendOpen continues a prefix with one operation of each class that changes its state.
func (r *round) appendOpen(p *prefix, cost int) {
	effects := r.states.effects(p.state, r.open[:len(r.alike.of)])
	r.alike.refine(p.state, effects)
	r.states.budget -= len(effects) / 16
	first := make([]*operation, len(effects)) // by class
	shared := make([]bool, len(effects))      // by class: it has several members
	for i, after := range effects {
		o, class := r.open[i], r.alike.of[i]
		shared[class] = class != i
		switch {
		case after == nil || after == p.state || p.used.has(i) || !p.position.admits(o):
		case first[class] != nil:
			r.alike.trusted[class] = true
		default:
			first[class] = o
		}
	}
	for class, o := range first {
		if o == nil {
			continue
		}
		extra := 0
		if !shared[class] && !o.hinted {
			extra = uniqueCost + bits.Len(uint(p.position.next-o.earliest))
		}
		r.states.budget--
		r.push(cost+extra, task{kind: visit, prefix: p.withOpen(o, effects[o.index])})
	}
}

func (p *prefix) withOpen(o *operation, after *state) *prefix {
	return &prefix{parent: p, last: o, position: p.position, used: p.used.with(o.index), state: after}
}

// set is an immutable set of indexes into history.open.
type set []uint64

func (s set) has(i int) bool { return s[i/64]>>(i%64)&1 != 0 }

func (s set) with(i int) set {
	s = slices.Clone(s)
	s[i/64] |= 1 << (i % 64)
	return s
}

func (s set) contains(subset set) bool {
	for i, word := range subset {
		if word&^s[i] != 0 {
			return false
		}
	}
	return true
}
