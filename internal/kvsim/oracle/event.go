package oracle

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// never is the time of something that does not happen. It is later than any time in a simulated run, and adding such a
// time to it does not overflow.
const never = Time(math.MaxInt64 / 2)

// event is a unit of the history that takes effect at most once: a read, one attempt of a plain write (which needs no
// quorum), or all attempts of a command (which needs one). For an exception, see loss.go.
type event struct {
	index    int
	calls    []int // indexes into History.Calls
	result   int   // the first call with a definite response, or else the last with an unknown outcome, or else the first
	name     string
	command  bool
	barrier  bool // a read that must see what a command would
	status   Status
	writes   []*write
	observed []observedValue

	invoked Time
	// knownAt is the time at which the event was first acknowledged or seen in a response. It is the constant never if
	// neither happened.
	knownAt Time
	// durableAt is the time after which every write that needs a quorum must see the event. It is the constant never if
	// there is no such time.
	durableAt Time
	lostAt    Time // see Call.LostAt; never if it cannot be lost
	// mayRunAgain is set when the replay of the history passes lostAt, if a later attempt cannot be lost.
	mayRunAgain bool

	prior bitset // the causal past of the session at the first attempt
	past  bitset // prior, and what the response has shown
}

// write is a change to one key that a request has made or may have made.
type write struct {
	*event
	*Change
	id    int    // unique among all writes
	label string // the base or update by which values refer to it, or the element that it removes
	// deletesAbsentKey marks a deletion that reports an absent key, but may count as a write: it is part of a
	// transaction. It can explain an absent key, but no reader is required to see it.
	deletesAbsentKey bool
	expires          Time   // see Result.Expires
	removed          bool   // see Result.Removed
	revision         uint64 // zero if no response shows it
}

func (w *write) replacesWholeValue() bool {
	return w.Action == Put || w.Action == Delete || w.Action == Acquire
}

// createsValue reports whether the write gives an absent key a value. Even removing an element from an absent set
// creates the set.
func (w *write) createsValue() bool { return w.Action != Delete && w.Action != Touch }

func (w *write) isAddOrInsert() bool { return w.Action == Add || w.Action == Insert }

// isRemoved reports whether any request removes the element that w inserts.
func (a *historyChecker) isRemoved(w *write) bool {
	return slices.ContainsFunc(a.writes[w.Key], func(other *write) bool { return other.Action == Remove && other.label == w.label })
}

// repeatsValue reports whether w is a PUT whose value another operation writes too.
func (a *historyChecker) repeatsValue(w *write) bool {
	isSame := func(other *write) bool { return other.Action == Put && other.label == w.label && other.name != w.name }
	return w.Action == Put && slices.ContainsFunc(a.writes[w.Key], isSame)
}

// String describes the write for use in the explanation of a violation.
func (w *write) String() string {
	return fmt.Sprintf("the %s by %s", [...]string{"check", "PUT", "DELETE", "addition", "insertion", "removal", "lease acquisition", "touch"}[w.Action], w.name)
}

// observedValue is the value that a request observed for one key.
type observedValue struct {
	key string
	decodedValue
	// notInToken is true for the previous value that a write without a quorum reports having replaced. The causal token
	// of the response need not cover that value.
	notInToken bool
	present    bool   // the key had a value, but the response does not show which
	revision   uint64 // zero if the response does not show it
}

func (v *observedValue) hasValue() bool { return v.present || v.exists }

// groupCallsIntoEvents builds a.events from the calls of the history. All retries of a write that needs a quorum become
// one event, and every other call becomes an event of its own.
func (a *historyChecker) groupCallsIntoEvents() {
	commands := make(map[string]*event)
	a.writes = make(map[string][]*write)
	for i := range a.Calls {
		c := &a.Calls[i]
		identity := ""
		if c.ID != "" {
			identity = c.ID + "\n" + canonicalChanges(c.Changes)
		}
		e := commands[identity]
		if e == nil || a.writesNothingAfterLoss(e, c) {
			e = &event{index: len(a.events), result: i, name: c.Name, command: c.IsCommand(), barrier: c.Barrier || c.Strong, status: Rejected, invoked: c.Invoked}
			a.events = append(a.events, e)
		}
		if identity != "" {
			commands[identity] = e
		}
		if !e.status.Definite() && c.Status != Rejected && c.Status != Reused {
			e.status, e.result = c.Status, i
		}
		e.calls, a.eventOf = append(e.calls, i), append(a.eventOf, e)
	}
	for _, e := range a.events {
		a.initEvent(e)
	}
}

// canonicalChanges encodes changes as a string that does not depend on their order.
func canonicalChanges(changes []Change) string {
	texts := make([]string, len(changes))
	for i := range changes {
		texts[i] = fmt.Sprint(changes[i])
	}
	slices.Sort(texts)
	return strings.Join(texts, "\n")
}

// initEvent fills in the times, the writes and the observed values of e from its request and response.
func (a *historyChecker) initEvent(e *event) {
	c := &a.Calls[e.result]
	e.lostAt = a.earliestLoss(e, c)
	e.prior = newBitset(len(a.events))
	e.past = newBitset(len(a.events))
	if c.Changes != nil && c.Commit == Committed { // even if it was sent as plain, since a key may be guarded or expire
		e.command = true
	}
	e.setTimesFromResponse(c)
	if a.mayReplayLaterValue(c) {
		return
	}
	if c.Changes == nil || e.status == Failed {
		for _, r := range c.Results {
			e.observed = append(e.observed, observedValue{key: r.Key, decodedValue: decodeValue(r.Value), revision: r.Revision})
		}
		return
	}
	for i := range c.Changes {
		change := &c.Changes[i]
		var result *Result
		if e.status.Definite() {
			result = &c.Results[i]
		}
		if v, ok := valueObservedByChange(change, result); ok && e.status != Rejected && (e.command || !c.Replayed && !v.present) {
			v.notInToken = !e.command && change.Action != Add && change.Action != Delete
			v.revision = a.revisionFoundBy(c, change, result)
			e.observed = append(e.observed, v)
		}
		needless := change.Action == Delete && result != nil && !result.Existed
		onlyReads := change.Action == Verify || change.Action == Touch && result != nil && !result.Existed
		if e.status != Rejected && !onlyReads && (!needless || len(c.Changes) > 1) {
			w := &write{event: e, Change: change, id: a.total, label: identifyingLabel(change), deletesAbsentKey: needless}
			w.revision = c.Imported
			if result != nil {
				w.expires = result.Expires
				w.removed = result.Removed
				w.revision = result.Revision
			}
			e.writes = append(e.writes, w)
			a.writes[change.Key] = append(a.writes[change.Key], w)
			a.total++
		}
	}
}

// revisionFoundBy returns the revision that a key had before a successful change of c, or zero if that is unknown. A
// renewal may overtake a transaction that checks a lease in any other way than by its revision.
func (a *historyChecker) revisionFoundBy(c *Call, change *Change, result *Result) uint64 {
	if change.If == IfRevision || change.Action != Verify || result == nil {
		return change.Revision
	}
	if len(c.Changes) > 1 && a.wasSent(change.Key, c.Returned, func(other Change) bool { return other.Action == Acquire }) {
		return 0
	}
	return result.Revision
}

// mayReplayLaterValue reports whether c replays a failure whose value may have been too large for its record.
func (a *historyChecker) mayReplayLaterValue(c *Call) bool {
	if c.Status != Failed || !c.Replayed {
		return false
	}
	for i := range a.Calls {
		original := &a.Calls[i]
		isSameWrite := c.ID != "" && original.ID == c.ID // a key that the client has generated is unknown
		if isSameWrite && original.Status == Failed && !original.Replayed {
			return len(original.Results[0].Value) > maxRecordedFailure
		}
	}
	return a.wasSent(c.Results[0].Key, c.Returned, func(other Change) bool { return len(other.Value) > maxRecordedFailure })
}

// wasSent reports whether a matching change of a key was sent before a time.
func (a *historyChecker) wasSent(key string, before Time, matches func(Change) bool) bool {
	return slices.ContainsFunc(a.Calls, func(c Call) bool {
		matchesAtKey := func(change Change) bool { return change.Key == key && matches(change) }
		return c.Invoked < before && slices.ContainsFunc(c.Changes, matchesAtKey)
	})
}

// setTimesFromResponse sets knownAt and durableAt as if no other request had seen e.
func (e *event) setTimesFromResponse(result *Call) {
	e.knownAt, e.durableAt = never, never
	if e.status.Definite() {
		e.knownAt = result.Returned
		if e.command || result.Majority && e.status == OK {
			e.durableAt = result.Returned
		}
	}
}

func identifyingLabel(c *Change) string {
	if c.Action == Put {
		return decodeValue(c.Value).base
	}
	return c.Value
}

// valueObservedByChange returns the value that the key had before the successful change c, and reports whether the
// change's condition or result reveals that value. result is nil if there was no response.
func valueObservedByChange(c *Change, result *Result) (v observedValue, ok bool) {
	v.key = c.Key
	switch {
	case c.If == IfValue || c.If == IfLease:
		v.decodedValue = decodeValue(c.Expected)
	case c.If == IfAbsent || c.Action == Acquire || result != nil && !result.Existed:
	case c.Previous && result != nil:
		v.decodedValue = decodeValue(result.Previous)
	case c.Action == Add && result != nil:
		v.decodedValue = decodeValue(fmt.Sprint(parseCounter(result.Value) - parseCounter(c.Value)))
	case c.If == IfPresent || c.If == IfRevision || result != nil:
		v.present = true
	default:
		return v, false
	}
	return v, true
}

// mustObserve reports whether the store's guarantees require e to see the effects of other, on every key of e.
func (e *event) mustObserve(other *event) bool {
	return e.prior.has(other.index) || (e.command || e.barrier) && other.durableAt < e.invoked
}

// isOlder reports whether the timestamp of a write is certainly lower than that of another write of the same key. A
// nil write is the initial state.
func (a *historyChecker) isOlder(first, second *write) bool {
	if first == nil || second == nil {
		return first == nil && second != nil
	}
	if first.mayRunAgain && second.invoked <= first.knownAt {
		return false
	}
	isEarlier := first.knownAt+a.maxClockError(first.knownAt) < second.invoked-a.maxClockError(second.invoked)
	// A transaction that observed a write on one key need not have seen that write on its other keys.
	saw := len(a.Calls[second.result].Changes) == 1 && second.past.has(first.index)
	return saw || second.mustObserve(first.event) || isEarlier
}
