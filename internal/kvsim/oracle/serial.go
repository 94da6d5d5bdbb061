package oracle

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"sort"

	"github.com/anishathalye/porcupine"

	"github.com/sequitur-kv/sequitur/internal/linearize"
)

// The sequential model for the serializability check applies only commands, the writes that need a quorum, and strong
// reads. It treats the other (plain) writes as outside interference: a command may observe the value of a plain PUT or
// DELETE instead of the current value, at most once for each such write. The model ignores plain counter additions and
// set insertions. exact.go has the model of a key without plain writes.

// searchBudget limits the search for a serial order by steps instead of time, so that the verdict is the same on every
// machine.
const searchBudget = 8_000_000

// serialState is the state of all keys in the sequential model of the store. States are immutable.
type serialState struct {
	keys []keyState
	used bitset // the plain resets that commands have built on, by write id
}

// keyState is the state of one key in the sequential model. It reflects only the writes that need a quorum.
type keyState struct {
	base     *write // nil if the key has no base
	updates  bitset // by write id
	token    uint64 // the highest fencing token so far
	revision uint64 // the highest known revision so far

	// Only for an exact key:
	exists           bool
	expiry           *write // the write that started the time to live, or nil
	hasLaterRevision bool   // no response has shown the revision of the last write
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
	key      string
	base     string
	updates  bitset
	present  bool // see observedValue.present
	exists   bool
	revision uint64 // zero unless the model checks it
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
	result := m.searchSerialOrder(ops, never)
	if result == porcupine.Ok {
		return nil
	}
	// Even if the whole history is undecided, a prefix may show a violation.
	culprit := m.firstFailingEvent(ops, func(prefix porcupine.CheckResult) bool { return prefix == porcupine.Illegal || prefix == result })
	if m.searchSerialOrder(ops, culprit.knownAt) == porcupine.Illegal {
		return a.violation(ruleSerializable, culprit.result, "took effect by %.3f s, but no order of the commands and strong reads up to then explains their results", culprit.knownAt.Seconds())
	}
	return &Violation{Rule: ruleSerializable.Name, Call: -1, Undecided: true,
		Explanation: fmt.Sprintf("the search for an order of the commands up to %s takes more than %d steps", culprit.name, searchBudget)}
}

// firstFailingEvent returns the operation that ends the shortest prefix of the history for which the search fails. It
// must already have failed for the whole of ops.
func (m *serialModel) firstFailingEvent(ops []serialOp, fails func(porcupine.CheckResult) bool) *event {
	byTime := slices.SortedStableFunc(slices.Values(ops), func(x, y serialOp) int { return cmp.Compare(x.knownAt, y.knownAt) })
	first := sort.Search(len(byTime), func(i int) bool { return fails(m.searchSerialOrder(ops, byTime[i].knownAt)) })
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
	m = &serialModel{
		historyChecker: a,
		keys:           make(map[string]int),
		exact:          make(map[string]bool),
		tracked:        newBitset(a.total),
		tokens:         make(map[string]uint64),
	}
	for i := range a.Calls {
		for _, key := range a.Calls[i].AllKeys() {
			if _, known := m.keys[key]; !known {
				m.keys[key] = len(m.keys)
				m.exact[key] = a.isExact(key)
			}
		}
	}
	for _, e := range a.events {
		for _, w := range e.writes {
			if w.command && w.isAddOrInsert() && (m.exact[w.Key] || !a.isRemoved(w)) {
				m.tracked.add(w.id)
			}
			if w.Action == Acquire && e.status.Definite() {
				position := slices.IndexFunc(a.Calls[e.result].Changes, func(c Change) bool { return c.Key == w.Key })
				m.tokens[w.label] = FencingToken(a.Calls[e.result].Results[position].Value)
			}
		}
	}
	for _, e := range a.events {
		// A write whose effect appears in no response can be left out, unless it can make a key absent, renew a
		// lease, change an exact key, or be mistaken for another write.
		leavesNoTrace := func(w *write) bool { return w.Action == Delete || w.TTL != 0 || m.exact[w.Key] || a.repeatsValue(w) }
		isOrdered := (e.command || a.Calls[e.result].Strong) && e.status != Rejected
		if isOrdered && (e.knownAt != never || e.mayRunAgain || slices.ContainsFunc(e.writes, leavesNoTrace)) {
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
		found := serialObservedValue{key: v.key, base: v.base, updates: updates, present: v.present, exists: v.exists}
		if v.hasValue() && !m.isMerged(v.key) {
			found.revision = v.revision
		}
		reduced = append(reduced, found)
	}
	return reduced
}

// searchSerialOrder looks for a valid serial order of the operations invoked up to moment. Those that completed later,
// those with an unknown outcome, and expiries may be left out.
func (m *serialModel) searchSerialOrder(ops []serialOp, moment Time) porcupine.CheckResult {
	var history []porcupine.Operation
	for i := range ops {
		for _, o := range append(m.expiriesOf(&ops[i]), ops[i]) {
			if o.invoked <= moment {
				history = append(history, porcupine.Operation{ClientId: len(history), Input: &o, Call: int64(o.invoked), Return: int64(o.knownAt)})
			}
		}
	}
	initial := &serialState{keys: slices.Repeat([]keyState{{updates: newBitset(m.total)}}, len(m.keys)), used: newBitset(m.total)}
	return linearize.Check(porcupine.Model{
		Init: func() any { return initial },
		Step: func(state, input, _ any) (bool, any) {
			next := m.step(state.(*serialState), input.(*serialOp))
			return next != nil, next
		},
		Equal: func(x, y any) bool { return x.(*serialState).equal(y.(*serialState)) },
		Hash:  func(state any) uint64 { return state.(*serialState).hash() },
	}, history, int64(min(moment, never-1)), searchBudget)
}

// hash returns a number that is the same for equal states.
func (s *serialState) hash() (h uint64) {
	mix := func(words ...uint64) {
		for _, word := range words {
			h = bits.RotateLeft64(h^word, 29) * 0x9e3779b97f4a7c15
		}
	}
	mix(s.used...)
	for i := range s.keys {
		k := &s.keys[i]
		mix(k.updates...)
		mix(k.token, k.revision)
		for _, w := range [...]*write{k.base, k.expiry} {
			if w != nil {
				mix(uint64(w.id) + 1)
			}
		}
	}
	return h
}

func (s *serialState) equal(other *serialState) bool {
	return slices.Equal(s.used, other.used) && slices.EqualFunc(s.keys, other.keys, func(x, y keyState) bool {
		return x.base == y.base && x.token == y.token && x.exists == y.exists && x.expiry == y.expiry &&
			slices.Equal(x.updates, y.updates) && x.revision == y.revision && x.hasLaterRevision == y.hasLaterRevision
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
	if !m.stepRevisions(next, o) {
		return nil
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
			k.base = w
			k.updates = newBitset(m.total)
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
