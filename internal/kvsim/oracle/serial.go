package oracle

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// The sequential model applies commands only. Plain writes are its environment: a command may find a plain reset in
// place of the current value, at most once for each reset, and the model ignores plain updates.

// searchBudget limits the steps of one search, so that the verdict is the same on every machine.
const searchBudget = 2_000_000

// serialState is a state of the model. States are immutable.
type serialState struct {
	keys []keyState
	used bitset // the plain resets that commands have built on, by write id
}

// keyState is the part of a key's value that commands have produced.
type keyState struct {
	base    *write // nil if the key has no base
	updates bitset // by write id
	token   uint64 // the highest fencing token so far
}

// serialOp is a command in the model.
type serialOp struct {
	*event
	found []serialView
}

// serialView is a view, reduced to the updates that the model tracks.
type serialView struct {
	key     string
	base    string
	updates bitset
	present bool // see view.present
}

// serialModel is the sequential specification of commands.
type serialModel struct {
	*analysis
	keys    map[string]int // index into serialState.keys
	tracked bitset         // the updates by commands, except for elements that some request removes
	tokens  map[string]uint64
}

// checkSerializability searches for an order of the commands that explains their responses.
func (a *analysis) checkSerializability() *Violation {
	m, ops := a.newSerialModel()
	// Commands that may not have taken effect make the search much larger, and are rarely needed. So add them only to
	// explain a response on one of their keys, and all of them before giving up.
	included := make(map[*event]bool)
	for {
		subset := slices.DeleteFunc(slices.Clone(ops), func(o serialOp) bool { return o.knownAt == never && !included[o.event] })
		if ok, _ := m.search(subset, never); ok {
			return nil
		}
		culprit, before := m.firstUnexplained(subset), len(included)
		for _, o := range ops {
			if o.knownAt == never && o.invoked <= culprit.knownAt && slices.ContainsFunc(o.writes, func(w *write) bool { return a.namesKey(culprit, w.Key) }) {
				included[o.event] = true
			}
		}
		if len(included) > before {
			continue
		}
		if ok, decided := m.search(ops, culprit.knownAt); !ok && decided {
			return a.violation(ruleSerializable, culprit.result, "took effect by %.3f s, but no order of the commands up to then explains their results", culprit.knownAt.Seconds())
		}
		if len(subset) == len(ops) {
			return &Violation{Rule: ruleSerializable.Name, Call: -1, Undecided: true,
				Explanation: fmt.Sprintf("the search for an order of the commands up to %s takes more than %d steps", culprit.name, searchBudget)}
		}
		for _, o := range ops {
			included[o.event] = true
		}
	}
}

// firstUnexplained returns the earliest command up to which the search finds no order. The search must have failed for
// the whole of ops.
func (m *serialModel) firstUnexplained(ops []serialOp) *event {
	byTime := slices.SortedStableFunc(slices.Values(ops), func(x, y serialOp) int { return cmp.Compare(x.knownAt, y.knownAt) })
	first, _ := slices.BinarySearchFunc(byTime, 0, func(o serialOp, _ int) int {
		if ok, _ := m.search(ops, o.knownAt); ok {
			return -1
		}
		return 0
	})
	return byTime[min(first, len(byTime)-1)].event
}

func (a *analysis) newSerialModel() (m *serialModel, ops []serialOp) {
	m = &serialModel{analysis: a, keys: make(map[string]int), tracked: newBitset(a.total), tokens: make(map[string]uint64)}
	for i := range a.Calls {
		for _, change := range a.Calls[i].Changes {
			if _, known := m.keys[change.Key]; !known {
				m.keys[change.Key] = len(m.keys)
			}
		}
	}
	for _, e := range a.events {
		for _, w := range e.writes {
			if w.command && w.isUpdate() &&
				!slices.ContainsFunc(a.writes[w.Key], func(x *write) bool { return x.Action == Remove && x.label == w.label }) {
				m.tracked.add(w.id)
			}
			if w.Action == Acquire && e.status.Definite() {
				m.tokens[w.label] = FencingToken(a.Calls[e.result].Results[slices.IndexFunc(a.Calls[e.result].Changes, func(c Change) bool { return c.Key == w.Key })].Value)
			}
		}
	}
	for _, e := range a.events {
		// A command that no response shows can be left out, unless it can make a key absent or renew a lease.
		leavesNoTrace := func(w *write) bool { return w.Action == Delete || w.TTL != 0 }
		if e.command && e.status != Rejected && (e.knownAt != never || e.shown || slices.ContainsFunc(e.writes, leavesNoTrace)) {
			o := serialOp{event: e}
			if !a.mayReplayUncommitted(e) && !a.followsLostCommand(e) {
				o.found = m.toSerialViews(e.views)
			}
			ops = append(ops, o)
		}
	}
	return m, ops
}

// followsLostCommand reports whether a command may have run after an earlier one on one of its keys was lost.
func (a *analysis) followsLostCommand(e *event) bool {
	return slices.ContainsFunc(e.views, func(v view) bool {
		return slices.ContainsFunc(a.writes[v.key], func(w *write) bool { return w.command && w.lostAt < e.knownAt })
	})
}

func (m *serialModel) toSerialViews(views []view) (reduced []serialView) {
	for _, v := range views {
		updates := newBitset(m.total)
		for _, w := range m.writes[v.key] {
			if m.tracked.has(w.id) && slices.Contains(v.updates, w.label) {
				updates.add(w.id)
			}
		}
		reduced = append(reduced, serialView{key: v.key, base: v.base, updates: updates, present: v.present})
	}
	return reduced
}

// search checks the history as it was known at a moment.
func (m *serialModel) search(ops []serialOp, moment Time) (ok, decided bool) {
	var history []porcupine.Operation
	for _, o := range ops {
		if o.invoked > moment {
			continue
		}
		end := o.knownAt
		if end > moment {
			end = never
		}
		history = append(history, porcupine.Operation{Input: &o, Call: int64(o.invoked), Return: int64(end)})
	}
	// The optional commands that did not take effect are ordered after this operation. Letting them do nothing at any
	// point would multiply the orders to search.
	history = append(history, porcupine.Operation{Input: (*serialOp)(nil), Call: int64(never - 1), Return: int64(never)})
	ended := &serialState{}
	initial := &serialState{keys: slices.Repeat([]keyState{{updates: newBitset(m.total)}}, len(m.keys)), used: newBitset(m.total)}
	budget := bounded.Budget{Steps: searchBudget, Bytes: math.MaxInt64}
	ok = budget.Search(porcupine.Model{
		Init: func() any { return initial },
		Step: func(state, input, _ any) (bool, any) {
			s, o := state.(*serialState), input.(*serialOp)
			if o == nil || s == ended {
				return true, ended
			}
			next := m.step(s, o)
			return next != nil, next
		},
		Equal: func(x, y any) bool { return x.(*serialState).equal(y.(*serialState)) },
	}, history)
	return ok, !budget.Spent()
}

func (s *serialState) equal(other *serialState) bool {
	return slices.Equal(s.used, other.used) && slices.EqualFunc(s.keys, other.keys, func(x, y keyState) bool {
		return x.base == y.base && x.token == y.token && slices.Equal(x.updates, y.updates)
	})
}

// step returns the state after a command, or nil if the command cannot run in s.
func (m *serialModel) step(s *serialState, o *serialOp) *serialState {
	next := &serialState{keys: slices.Clone(s.keys), used: s.used}
	for i := range o.found {
		if !m.isUnchecked(o.found[i].key, o.knownAt) && !m.canFind(next, o, &o.found[i]) {
			return nil
		}
	}
	for _, w := range o.writes {
		k := &next.keys[m.keys[w.Key]]
		if token := m.tokens[w.label]; w.Action == Acquire && token != 0 {
			if token <= k.token {
				return nil
			}
			k.token = token
		}
		switch {
		case w.deletesAbsentKey:
		case w.isReset():
			k.base, k.updates = w, newBitset(m.total)
		case m.tracked.has(w.id):
			k.updates = k.updates.with(w.id)
		}
	}
	return next
}

// canFind reports whether a command can find a value in s. If that takes a plain reset or an expiry, it applies it to s.
func (m *serialModel) canFind(s *serialState, o *serialOp, v *serialView) bool {
	k := &s.keys[m.keys[v.key]]
	if v.present {
		return slices.ContainsFunc(m.writes[v.key], func(w *write) bool {
			inState := w == k.base || k.updates.has(w.id)
			modeled := w.knownAt != never && (m.tracked.has(w.id) || w.command && w.isReset() && !m.mayArriveLate(w))
			outside := !modeled && w.invoked <= o.knownAt && !m.isOlder(w, k.base)
			return w.createsValue() && w.event != o.event && (inState || outside)
		})
	}
	if (k.base == nil && v.base == "" || k.base != nil && k.base.label == v.base) && slices.Equal(k.updates, v.updates) {
		return true
	}
	if !v.updates.isSubsetOf(k.updates) {
		return false
	}
	isPlainReset := func(w *write) bool { return w.isReset() && (!w.command || m.mayArriveLate(w)) && !s.used.has(w.id) }
	hasExpired := func(w *write) bool { return v.base == "" && w != nil && w.TTL != 0 && m.expiresFrom(w) <= o.knownAt }
	// Of the plain resets that fit, take the latest, which leaves the most choice to other commands.
	var reset *write
	plainExpired := false
	for _, w := range m.writes[v.key] {
		if isPlainReset(w) && w.label == v.base && w.invoked <= o.knownAt && (reset == nil || w.invoked > reset.invoked) {
			reset = w
		}
		plainExpired = plainExpired || isPlainReset(w) && hasExpired(w)
	}
	switch writes := slices.ContainsFunc(o.writes, func(w *write) bool { return w.Key == v.key && !w.deletesAbsentKey }); {
	case !writes && (reset != nil || plainExpired): // reading a plain write does not commit it
	case plainExpired || hasExpired(k.base):
		k.base, k.updates = nil, v.updates
	case reset == nil:
		return false
	default:
		k.base, k.updates, s.used = reset, v.updates, s.used.with(reset.id)
	}
	return true
}
