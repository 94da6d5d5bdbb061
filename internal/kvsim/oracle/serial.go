package oracle

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/internal/base/bounded"
)

// The sequential model for the serializability check applies only commands, the writes that need a quorum, and strong
// reads. It treats the other (plain) writes as outside interference: a command may observe the value of a plain PUT or
// DELETE instead of the current value, at most once for each such write. The model ignores plain counter additions and
// set insertions. exact.go has the model of a key without plain writes.

// searchBudget limits the search for a serial order by steps instead of time, so that the verdict is the same on every
// machine.
const searchBudget = 2_000_000

// serialState is the state of all keys in the sequential model of the store. States are immutable.
type serialState struct {
	keys []keyState
	used bitset // the plain resets that commands have built on, by write id
}

// keyState is the state of one key in the sequential model. It reflects only the writes that need a quorum.
type keyState struct {
	base    *write // nil if the key has no base
	updates bitset // by write id
	token   uint64 // the highest fencing token so far

	// Only for an exact key:
	exists bool
	expiry *write // the write that started the time to live, or nil
}

func (k *keyState) baseLabel() string {
	if k.base == nil {
		return ""
	}
	return k.base.label
}

// serialOp is an operation of the sequential model: a command or a strong read, with the values that it observed.
type serialOp struct {
	*event
	found []serialObservedValue
	ends  *write // if not nil, the operation is the expiry of the time to live that this write started
}

// serialObservedValue is the value that a request observed for one key, without the counter additions and set
// insertions that the sequential model does not track.
type serialObservedValue struct {
	key     string
	base    string
	updates bitset
	present bool // see observedValue.present
	exists  bool
}

// serialModel specifies how the store would behave if it executed the writes that need a quorum one at a time.
type serialModel struct {
	*historyChecker
	keys    map[string]int  // index into serialState.keys
	tracked bitset          // the updates by commands, except for removed elements of keys that are not exact
	exact   map[string]bool // see isExact
	tokens  map[string]uint64
}

// checkSerializability checks that the commands and strong reads are strictly serializable, by searching for a serial
// order that produces their responses.
func (a *historyChecker) checkSerializability() *Violation {
	m, ops := a.newSerialModel()
	// Writes with an unknown outcome make the search much larger, and are rarely needed to find an order. Leave them
	// out at first, and add a few at a time that may explain a response. Add all of them before giving up.
	included := make(map[*event]bool)
	for {
		subset := slices.DeleteFunc(slices.Clone(ops), func(o serialOp) bool { return o.knownAt == never && !included[o.event] })
		if ok, _ := m.searchSerialOrder(subset, never); ok {
			return nil
		}
		culprit := m.firstUnserializableEvent(subset)
		suspects := slices.DeleteFunc(slices.Clone(ops), func(o serialOp) bool {
			return o.knownAt != never || included[o.event] || o.invoked > culprit.knownAt ||
				!slices.ContainsFunc(o.writes, func(w *write) bool { return slices.Contains(a.Calls[culprit.result].AllKeys(), w.Key) })
		})
		for _, o := range m.likeliestCauses(culprit, subset, suspects) {
			included[o.event] = true
		}
		if len(suspects) > 0 {
			continue
		}
		if ok, decided := m.searchSerialOrder(ops, culprit.knownAt); !ok && decided {
			return a.violation(ruleSerializable, culprit.result, "took effect by %.3f s, but no order of the commands and strong reads up to then explains their results", culprit.knownAt.Seconds())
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

// likeliestCauses returns those of the suspects, which have an unknown outcome, to add to ops so as to explain the
// response of culprit. That is one which does so by itself, or else those that replace a value, or else all.
func (m *serialModel) likeliestCauses(culprit *event, ops, suspects []serialOp) []serialOp {
	for i, suspect := range slices.Backward(suspects) {
		if ok, _ := m.searchSerialOrder(append(slices.Clip(ops), suspect), culprit.knownAt); ok {
			return suspects[i : i+1]
		}
	}
	resets := slices.DeleteFunc(slices.Clone(suspects), func(o serialOp) bool { return !slices.ContainsFunc(o.writes, (*write).replacesWholeValue) })
	if len(resets) > 0 {
		return resets
	}
	return suspects
}

// firstUnserializableEvent returns the operation that ends the shortest prefix of the history that has no valid serial
// order. The search must already have failed for the whole of ops.
func (m *serialModel) firstUnserializableEvent(ops []serialOp) *event {
	byTime := slices.SortedStableFunc(slices.Values(ops), func(x, y serialOp) int { return cmp.Compare(x.knownAt, y.knownAt) })
	first, _ := slices.BinarySearchFunc(byTime, 0, func(o serialOp, _ int) int {
		if ok, _ := m.searchSerialOrder(ops, o.knownAt); ok {
			return -1
		}
		return 0
	})
	first = min(first, len(byTime)-1)
	// A write with an unknown outcome becomes known with the response that shows it, and that response is what needs an
	// explanation.
	for _, o := range byTime[first:] {
		if o.knownAt == byTime[first].knownAt && m.Calls[o.result].Returned == o.knownAt {
			return o.event
		}
	}
	return byTime[first].event
}

func (a *historyChecker) newSerialModel() (m *serialModel, ops []serialOp) {
	m = &serialModel{historyChecker: a, keys: make(map[string]int), exact: make(map[string]bool), tracked: newBitset(a.total), tokens: make(map[string]uint64)}
	for i := range a.Calls {
		for _, key := range a.Calls[i].AllKeys() {
			if _, known := m.keys[key]; !known {
				m.keys[key], m.exact[key] = len(m.keys), a.isExact(key)
			}
		}
	}
	for _, e := range a.events {
		for _, w := range e.writes {
			if w.command && w.isAddOrInsert() && (m.exact[w.Key] || !a.isRemoved(w)) {
				m.tracked.add(w.id)
			}
			if w.Action == Acquire && e.status.Definite() {
				m.tokens[w.label] = FencingToken(a.Calls[e.result].Results[slices.IndexFunc(a.Calls[e.result].Changes, func(c Change) bool { return c.Key == w.Key })].Value)
			}
		}
	}
	for _, e := range a.events {
		// A write whose effect appears in no response can be left out, unless it can make a key absent, renew a
		// lease, or change an exact key.
		leavesNoTrace := func(w *write) bool { return w.Action == Delete || w.TTL != 0 || m.exact[w.Key] }
		if (e.command || a.Calls[e.result].Strong) && e.status != Rejected && (e.knownAt != never || slices.ContainsFunc(e.writes, leavesNoTrace)) {
			o := serialOp{event: e}
			if !a.mayFollowLostQuorumWrite(e) {
				o.found = m.toSerialObservedValues(e.observed)
			}
			ops = append(ops, o)
		}
	}
	return m, ops
}

// mayFollowLostQuorumWrite reports whether e may have run after an earlier quorum write to one of its keys was lost
// with the disks that held it.
func (a *historyChecker) mayFollowLostQuorumWrite(e *event) bool {
	return slices.ContainsFunc(e.observed, func(v observedValue) bool {
		return slices.ContainsFunc(a.writes[v.key], func(w *write) bool { return w.command && w.lostAt < e.knownAt })
	})
}

func (m *serialModel) toSerialObservedValues(observed []observedValue) (reduced []serialObservedValue) {
	for _, v := range observed {
		updates := newBitset(m.total)
		for _, w := range m.writes[v.key] {
			if m.tracked.has(w.id) && slices.Contains(v.updates, w.label) {
				updates.add(w.id)
			}
		}
		reduced = append(reduced, serialObservedValue{key: v.key, base: v.base, updates: updates, present: v.present, exists: v.exists})
	}
	return reduced
}

// searchSerialOrder looks for a valid serial order of the operations invoked up to moment, treating those that
// completed later as still pending. decided is false if the search reached its step limit.
func (m *serialModel) searchSerialOrder(ops []serialOp, moment Time) (ok, decided bool) {
	var history []porcupine.Operation
	for i := range ops {
		for _, o := range append(m.expiriesOf(&ops[i]), ops[i]) {
			if o.invoked > moment {
				continue
			}
			end := o.knownAt
			if end > moment {
				end = never
			}
			history = append(history, porcupine.Operation{Input: &o, Call: int64(o.invoked), Return: int64(end)})
		}
	}
	// Add a final marker operation. Writes with an unknown outcome that did not take effect are ordered after it.
	// Allowing them to be no-ops at any position would multiply the number of orders to search.
	history = append(history, porcupine.Operation{Input: (*serialOp)(nil), Call: int64(never - 1), Return: int64(never)})
	ended := &serialState{}
	initial := &serialState{keys: slices.Repeat([]keyState{{updates: newBitset(m.total)}}, len(m.keys)), used: newBitset(m.total)}
	budget := bounded.Budget{Steps: searchBudget, Bytes: math.MaxInt64}
	ok = budget.CheckLinearizable(porcupine.Model{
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
	return ok, !budget.IsExceeded()
}

func (s *serialState) equal(other *serialState) bool {
	return slices.Equal(s.used, other.used) && slices.EqualFunc(s.keys, other.keys, func(x, y keyState) bool {
		return x.base == y.base && x.token == y.token && x.exists == y.exists && x.expiry == y.expiry && slices.Equal(x.updates, y.updates)
	})
}

// step returns the model's state after applying o to s, or nil if o's response is impossible in state s.
func (m *serialModel) step(s *serialState, o *serialOp) *serialState {
	next := &serialState{keys: slices.Clone(s.keys), used: s.used}
	if o.ends != nil {
		k := &next.keys[m.keys[o.ends.Key]]
		if k.expiry != o.ends {
			return nil
		}
		m.clear(k)
	}
	for i := range o.found {
		if !m.canObserveValue(next, o, &o.found[i]) {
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
		case m.exact[w.Key]:
			if !m.applyExactly(k, w) {
				return nil
			}
		case w.deletesAbsentKey:
		case w.replacesWholeValue():
			k.base, k.updates = w, newBitset(m.total)
		case m.tracked.has(w.id):
			k.updates = k.updates.with(w.id)
		}
	}
	return next
}

// canObserveValue reports whether the operation o can observe the value v in state s. If that requires an expiry, or a
// PUT or DELETE that needed no quorum, canObserveValue applies it to s.
func (m *serialModel) canObserveValue(s *serialState, o *serialOp, v *serialObservedValue) bool {
	k := &s.keys[m.keys[v.key]]
	if m.exact[v.key] {
		return m.matchesExactly(k, o, v)
	}
	if v.present {
		return slices.ContainsFunc(m.writes[v.key], func(w *write) bool {
			inState := w == k.base || k.updates.has(w.id)
			modeled := w.knownAt != never && (m.tracked.has(w.id) || w.command && w.replacesWholeValue())
			outside := !modeled && w.invoked <= o.knownAt && !m.isOlder(w, k.base)
			return w.createsValue() && w.event != o.event && (inState || outside)
		})
	}
	if k.baseLabel() == v.base && slices.Equal(k.updates, v.updates) {
		return true
	}
	if !v.updates.isSubsetOf(k.updates) {
		return false
	}
	// A plain reset cannot undo a command that had to see it.
	canUndoState := func(w *write) bool {
		return !slices.ContainsFunc(m.writes[v.key], func(u *write) bool {
			return u.command && (u == k.base || k.updates.has(u.id) && !v.updates.has(u.id)) && u.mustObserve(w.event)
		})
	}
	hasExpired := func(w *write) bool { return v.base == "" && m.mayBeGone(w, o.knownAt) }
	// survives reports whether v misses a write of the state, although no value that includes it can have expired.
	survives := func(w *write) bool {
		return (w == k.base || k.updates.has(w.id) && !v.updates.has(w.id)) && !hasExpired(w) &&
			!slices.ContainsFunc(m.writes[v.key], func(u *write) bool { return u.isUpdate() && !m.isOlder(u, w) && hasExpired(u) })
	}
	// Among the PUTs and DELETEs without a quorum that match the value, choose the latest. That leaves the most choices
	// for other operations. DELETEs are interchangeable, so the one that can undo the state may count as used already.
	var reset *write
	plainExpired, undone := false, false
	for _, w := range m.writes[v.key] {
		if !w.replacesWholeValue() || w.command {
			continue
		}
		matches, unused := w.label == v.base && w.invoked <= o.knownAt, !s.used.has(w.id)
		if matches && unused && (reset == nil || w.invoked > reset.invoked) {
			reset = w
		}
		undone = undone || matches && canUndoState(w)
		plainExpired = plainExpired || unused && hasExpired(w) && canUndoState(w)
	}
	if !undone {
		reset = nil
	}
	switch writes := slices.ContainsFunc(o.writes, func(w *write) bool { return w.Key == v.key && !w.deletesAbsentKey }); {
	case !writes && (reset != nil || plainExpired): // reading a plain write does not commit it
	case plainExpired || v.base == "" && !slices.ContainsFunc(m.writes[v.key], survives):
		k.base, k.updates = nil, v.updates
	case reset == nil:
		return false
	default:
		k.base, k.updates, s.used = reset, v.updates, s.used.with(reset.id)
	}
	return true
}
