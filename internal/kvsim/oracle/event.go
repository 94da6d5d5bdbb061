package oracle

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// never is later than any time of a run, even after adding one.
const never = Time(math.MaxInt64 / 2)

// event is something that takes effect at most once: a read, one attempt of a plain write, or all attempts of a
// command.
type event struct {
	index   int
	calls   []int // indexes into History.Calls
	result  int   // the first call with a definite response, or else the first call
	name    string
	command bool
	status  Status
	writes  []*write
	views   []view

	invoked Time
	// knownAt is the time by which the event was acknowledged or seen, or never.
	knownAt Time
	// durableAt is the time after which every command must see the event, or never.
	durableAt Time
	lostAt    Time // see Call.LostAt; never if it cannot be lost
	// actsAsCommand marks a plain reset of a counter that no concurrent addition may override.
	actsAsCommand bool
	shown         bool   // a response has shown one of its writes, perhaps uncommitted
	prior         bitset // the causal past of the session at the first attempt
	past          bitset // prior, and what the response has shown
}

// write is a change that an event has made or may have made.
type write struct {
	*event
	*Change
	id    int    // unique among all writes
	label string // the base or update by which values refer to it, or the element that it removes
	// deletesAbsentKey marks the deletion of an absent key in a transaction, which may or may not count as a write.
	deletesAbsentKey bool
}

func (w *write) isReset() bool { return w.Action == Put || w.Action == Delete || w.Action == Acquire }

// createsValue reports whether the key has a value after the write. Even a removal creates a set.
func (w *write) createsValue() bool { return w.Action != Delete }

func (w *write) isUpdate() bool { return w.Action == Add || w.Action == Insert }

// String names the write for explanations.
func (w *write) String() string {
	return fmt.Sprintf("the %s by %s", [...]string{"check", "PUT", "DELETE", "addition", "insertion", "removal", "lease acquisition"}[w.Action], w.name)
}

// view is the value of one key as an event found it.
type view struct {
	key string
	value
	// notInToken marks what a plain write reports about the value that it replaced. Its token need not cover that.
	notInToken bool
	present    bool // the key had a value, but the response does not show which
}

// groupCalls creates the events.
func (a *analysis) groupCalls() {
	commands := make(map[string]*event)
	a.writes = make(map[string][]*write)
	for i := range a.Calls {
		c := &a.Calls[i]
		identity := ""
		if c.ID != "" && c.IsCommand() {
			identity = c.ID + "\n" + canonicalChanges(c.Changes)
		}
		e := commands[identity]
		if e == nil {
			e = &event{index: len(a.events), result: i, name: c.Name, command: c.IsCommand(), status: Rejected, invoked: c.Invoked}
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
	a.addUncommittedAttempts()
	for _, e := range a.events {
		a.initEvent(e)
	}
}

// canonicalChanges returns a text that is equal for the same changes in any order.
func canonicalChanges(changes []Change) string {
	texts := make([]string, len(changes))
	for i := range changes {
		texts[i] = fmt.Sprint(changes[i])
	}
	slices.Sort(texts)
	return strings.Join(texts, "\n")
}

// initEvent fills in the times, writes and views of an event.
func (a *analysis) initEvent(e *event) {
	c := &a.Calls[e.result]
	e.knownAt, e.durableAt, e.lostAt, e.prior, e.past = never, never, never, newBitset(len(a.events)), newBitset(len(a.events))
	if first := a.FirstAttempt(c); c.Replayed && first.NoQuorum { // the write may be that of an attempt with w=1
		e.command, e.invoked = false, first.Invoked
	}
	if c.LostAt != 0 {
		e.lostAt = c.LostAt
	}
	if e.status.Definite() {
		e.knownAt = c.Returned
		if e.command || c.Majority && e.status == OK && (c.All || !a.tolerates(missesMajorityWrite)) {
			e.durableAt = c.Returned
		}
	}
	if c.Changes == nil || e.status == Failed {
		for _, r := range c.Results {
			e.views = append(e.views, view{key: r.Key, value: decode(r.Value)})
		}
		return
	}
	for i := range c.Changes {
		change, result := &c.Changes[i], (*Result)(nil)
		if e.status.Definite() {
			result = &c.Results[i]
		}
		if v, ok := viewOf(change, result); ok && e.status != Rejected && (e.command || !c.Replayed && !v.present) {
			v.notInToken = !e.command && change.Action != Add && change.Action != Delete
			e.views = append(e.views, v)
		}
		needless := change.Action == Delete && result != nil && !result.Existed
		if e.status != Rejected && change.Action != Verify && (!needless || len(c.Changes) > 1) {
			w := &write{event: e, Change: change, id: a.total, label: labelOf(change), deletesAbsentKey: needless}
			e.writes, a.writes[change.Key], a.total = append(e.writes, w), append(a.writes[change.Key], w), a.total+1
		}
	}
}

func labelOf(c *Change) string {
	if c.Action == Put {
		return decode(c.Value).base
	}
	return c.Value
}

// viewOf returns the value that a successful change has found, if its condition or its result shows that. result is
// nil if there was no response.
func viewOf(c *Change, result *Result) (v view, ok bool) {
	v.key = c.Key
	switch {
	case c.If == IfValue || c.If == IfLease:
		v.value = decode(c.Expected)
	case c.If == IfAbsent || c.Action == Acquire || result != nil && !result.Existed:
	case c.Action == Add && result != nil:
		v.value = decode(fmt.Sprint(parseCounter(result.Value) - parseCounter(c.Value)))
	case c.If == IfPresent || result != nil:
		v.present = true
	default:
		return v, false
	}
	return v, true
}

// hadToSee reports whether e had to see the other event on each of its keys.
func (e *event) hadToSee(other *event) bool {
	return e.prior.has(other.index) || e.command && other.durableAt < e.invoked
}

// isOlder reports whether the timestamp of a write is certainly lower than that of another write of the same key. A
// nil write is the initial state.
func (a *analysis) isOlder(first, second *write) bool {
	if first == nil || second == nil {
		return first == nil && second != nil
	}
	// What a transaction has found on one key says nothing about what it has seen on another.
	saw := len(a.Calls[second.result].Changes) == 1 && second.past.has(first.index)
	return saw || second.hadToSee(first.event) ||
		first.knownAt+a.clockError(first.knownAt) < second.invoked-a.clockError(second.invoked)
}

// expiresFrom returns the earliest time at which the value of a write may expire.
func (a *analysis) expiresFrom(w *write) Time {
	if w.TTL == 0 {
		return never
	}
	return w.invoked + max(0, w.TTL-a.clockError(w.invoked)-a.clockError(w.invoked+w.TTL))
}

// expiredBy returns the time by which the value of a write must have expired.
func (a *analysis) expiredBy(w *write) Time {
	if w.TTL == 0 {
		return never
	}
	return w.knownAt + w.TTL + a.clockError(w.knownAt) + a.clockError(w.knownAt+w.TTL)
}
