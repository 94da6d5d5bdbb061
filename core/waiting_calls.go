package core

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/internal/heap"
	"github.com/sequitur-kv/sequitur/core/internal/loader"
)

// waitingCalls holds all waiting calls, indexed by each event that can end a wait. Only the methods add and remove
// change the set of calls.
type waitingCalls struct {
	byRequestID map[RequestID]*call // local requests
	forwarded   map[uint64]*call    // forwarded calls, by the counter of each attempt
	timers      heap.Heap[*call]    // all calls, by due time
	missing     []*replicaWaitList  // calls waiting for a write, by its replica id
	ahead       callList            // calls waiting for a newer configuration, or postponed
	ready       callList            // parked calls whose wait has ended; see resume_queue.go
	deciding    callList            // commands waiting for their shard's log
	watching    callList            // watch queries waiting for a change
	parked      waitingCallTotals   // load of the calls waiting for dependencies
	elsewhere   waitingCallTotals   // load of the calls waiting for other nodes or the disk
	imports     waitingCallTotals   // load of this node's imports, which importFlow limits

	values *loader.Loader
}

func newWaitingCalls(values *loader.Loader) waitingCalls {
	timers := heap.New(func(a, b *call) bool { return a.due < b.due }, func(c *call) *int { return &c.timerIndex })
	return waitingCalls{byRequestID: make(map[RequestID]*call), forwarded: make(map[uint64]*call), timers: timers, values: values}
}

// waitingCallTotals counts waiting calls and the bytes of their keys and values.
type waitingCallTotals struct{ calls, size int }

// hasRoomFor reports whether the request c can wait too without exceeding the limits on the number and size of waiting
// requests. A single request may have any size, or a transaction could take locks that it can never release.
func (l *waitingCallTotals) hasRoomFor(c *call, config *Config) bool {
	return l.calls == 0 || l.calls < config.MaxWaiting && l.size+c.payloadBytes() <= config.MaxWaitingBytes
}

// totalsForState returns the counters that track c while it waits in the given state. Requests waiting for
// dependencies and requests waiting for other nodes have separate limits, and imports take no room from either.
func (w *waitingCalls) totalsForState(c *call, state callState) *waitingCallTotals {
	switch {
	case c.isFromLocalRestore():
		return &w.imports
	case state == callParked:
		return &w.parked
	}
	return &w.elsewhere
}

// adjustCountAndSize adds the request c to the count and size of the requests that wait in the same state, or subtracts
// it if delta is -1.
func (w *waitingCalls) adjustCountAndSize(c *call, delta int) {
	load := w.totalsForState(c, c.state)
	load.calls += delta
	load.size += delta * c.payloadBytes()
}

// all returns the calls in a new slice. Calls may finish while the caller iterates; check c.isWaiting().
func (w *waitingCalls) all() []*call { return slices.Clone(w.timers.Items()) }

// len returns the number of waiting calls.
func (w *waitingCalls) len() int { return len(w.timers.Items()) }

// add registers a waiting call.
func (w *waitingCalls) add(c *call) {
	w.timers.Push(c)
	w.adjustCountAndSize(c, 1)
	if !c.isForwardedByMember() {
		w.byRequestID[c.request] = c
	}
}

// remove removes c from all indexes.
func (w *waitingCalls) remove(c *call) {
	if c.isWaiting() {
		w.timers.Remove(c.timerIndex)
		w.adjustCountAndSize(c, -1)
	}
	w.removeFromStateIndex(c)
	w.dropForwards(c)
	w.releaseValues(c)
	if !c.isForwardedByMember() {
		delete(w.byRequestID, c.request)
	}
}

// changeState makes the request c wait for another kind of event, and updates the counts and indexes.
func (w *waitingCalls) changeState(c *call, state callState) {
	if state != c.state {
		w.releaseValues(c)
	}
	w.removeFromStateIndex(c)
	w.adjustCountAndSize(c, -1)
	c.state = state
	w.adjustCountAndSize(c, 1)
}

// releaseValues ends the wait of c for cold values, if it has one, and unpins them.
func (w *waitingCalls) releaseValues(c *call) {
	if c.load != nil {
		w.values.Release(c.load)
		c.load = nil
	}
}

// reschedule sets the time of the next retry of the waiting request c, which is never later than its deadline.
func (w *waitingCalls) reschedule(c *call, due time.Duration) {
	c.due = min(due, c.deadline)
	w.timers.Fix(c.timerIndex)
}

// timer is due at the first retry or timeout of any call.
func (w *waitingCalls) timer() timer {
	if w.len() == 0 {
		return never
	}
	return timer(w.earliest().due)
}

// earliest returns the call whose retry or timeout comes first. There must be one.
func (w *waitingCalls) earliest() *call { return w.timers.Items()[0] }

// indexByMissingWrite indexes c by the write that it is waiting for. If missing is zero, it adds c to the calls that
// wait for a newer configuration or are postponed.
func (w *waitingCalls) indexByMissingWrite(c *call, missing causal.Dot) {
	c.missing = missing
	if missing == (causal.Dot{}) {
		w.ahead.add(c)
	} else {
		w.waitListFor(missing.Replica).calls.Push(c)
	}
}

// removeFromStateIndex removes the request c from the index of the requests that wait for the same kind of event.
func (w *waitingCalls) removeFromStateIndex(c *call) {
	switch {
	case c.waitIndex >= 0:
		w.waitListFor(c.missing.Replica).calls.Remove(c.waitIndex)
	case c.state == callParked:
		w.ahead.remove(c)
		w.ready.remove(c)
	case c.state == callAwaitingVotes:
		w.deciding.remove(c)
		c.contest = nil
	case c.state == callWatching:
		w.watching.remove(c)
	}
}

// addForward registers an attempt to forward c, so that the reply can be matched to c.
func (w *waitingCalls) addForward(c *call, a forwardAttempt) {
	c.attempts = append(c.attempts, a)
	c.tries++
	w.forwarded[a.counter] = c
}

// dropForward forgets the attempt to forward c that has the given request number, so that a reply to it is ignored.
func (w *waitingCalls) dropForward(c *call, counter uint64) {
	delete(w.forwarded, counter)
	c.attempts = slices.DeleteFunc(c.attempts, func(a forwardAttempt) bool { return a.counter == counter })
}

// dropForwards unregisters all attempts to forward c, so that late replies are ignored.
func (w *waitingCalls) dropForwards(c *call) {
	for _, a := range c.attempts {
		delete(w.forwarded, a.counter)
	}
	c.attempts = nil
}

// callList holds calls in order of arrival. Its slice is empty when no call is waiting. The zero value is an empty
// list.
type callList struct {
	calls   []*call // nil where a call was removed
	removed int
}

func (l *callList) add(c *call) {
	c.listIndex = len(l.calls)
	l.calls = append(l.calls, c)
}

// remove removes c if it is in the list.
func (l *callList) remove(c *call) {
	if !l.contains(c) {
		return
	}
	l.calls[c.listIndex] = nil
	if l.removed++; 2*l.removed > len(l.calls) {
		l.calls, l.removed = slices.DeleteFunc(l.calls, func(c *call) bool { return c == nil }), 0
		for i, c := range l.calls {
			c.listIndex = i
		}
	}
}

func (l *callList) len() int { return len(l.calls) - l.removed }

func (l *callList) contains(c *call) bool {
	return c.listIndex < len(l.calls) && l.calls[c.listIndex] == c
}

func (l *callList) isCountConsistent() bool { return l.len() == len(l.all()) }

// all returns the calls in a new slice, since calls may be removed while the caller iterates.
func (l *callList) all() []*call {
	return slices.DeleteFunc(slices.Clone(l.calls), func(c *call) bool { return c == nil })
}

// replicaWaitList holds the calls waiting for writes of one replica, lowest sequence number first.
type replicaWaitList struct {
	replica causal.ReplicaID
	calls   heap.Heap[*call]
}

func (w *waitingCalls) waitListFor(replica causal.ReplicaID) *replicaWaitList {
	for _, list := range w.missing {
		if list.replica == replica {
			return list
		}
	}
	calls := heap.New(func(a, b *call) bool { return a.missing.Seq < b.missing.Seq }, func(c *call) *int { return &c.waitIndex })
	w.missing = append(w.missing, &replicaWaitList{replica: replica, calls: calls})
	return w.missing[len(w.missing)-1]
}

// pruneEmptyWaitLists removes the empty wait lists.
func (w *waitingCalls) pruneEmptyWaitLists() {
	w.missing = slices.DeleteFunc(w.missing, func(list *replicaWaitList) bool { return len(list.calls.Items()) == 0 })
}

// checkIndexes returns an error if the indexes and counters are inconsistent with the set of waiting requests.
func (w *waitingCalls) checkIndexes() error {
	own := 0
	forwarded := 0
	parked := 0
	unindexed := 0
	loads := map[*waitingCallTotals]waitingCallTotals{}
	for _, c := range w.timers.Items() {
		l := loads[w.totalsForState(c, c.state)]
		loads[w.totalsForState(c, c.state)] = waitingCallTotals{calls: l.calls + 1, size: l.size + c.payloadBytes()}
		if !c.isForwardedByMember() {
			own++
		}
		forwarded += len(c.attempts)
		switch {
		case !c.isForwardedByMember() && w.byRequestID[c.request] != c:
			return fmt.Errorf("waiting request %d is not indexed by its id", c.request)
		case slices.ContainsFunc(c.attempts, func(a forwardAttempt) bool { return w.forwarded[a.counter] != c }):
			return fmt.Errorf("forwarded request for key %q is missing from the index of requests that await a reply", c.key)
		case c.state == callLoading && (!c.load.IsLoading() || c.due != c.deadline):
			return fmt.Errorf("request for key %q is waiting for values, but has no load in progress, or has a retry scheduled", c.key)
		case c.load != nil && c.state != callLoading && !c.awaitsLeader():
			return fmt.Errorf("request for key %q has pinned values, but is not about to read them", c.key)
		case c.state == callParked && c.waitIndex >= 0:
			parked++
		case c.state == callParked:
			unindexed++
			if !w.ahead.contains(c) && !w.ready.contains(c) {
				return fmt.Errorf("request for key %q is waiting for a newer configuration, but is missing from the list of such requests",
					c.key)
			}
		case c.state == callAwaitingVotes && !w.deciding.contains(c):
			return fmt.Errorf("command on %q is waiting for its shard's log, but is missing from the list of such commands", c.key)
		case c.state == callWatching && !w.watching.contains(c):
			return fmt.Errorf("a watch is waiting, but is missing from the list of waiting watches")
		case c.waitIndex >= 0:
			return fmt.Errorf("request for key %q is not waiting for a dependency, but is indexed as waiting for write %s",
				c.key, c.missing)
		}
	}
	for _, list := range w.missing {
		for _, c := range list.calls.Items() {
			if !c.isWaiting() || c.state != callParked || c.missing.Replica != list.replica {
				return fmt.Errorf("request for key %q is in the wait list for writes of replica id %d, but is not waiting for such a write",
					c.key, list.replica)
			}
		}
		parked -= len(list.calls.Items())
		if err := list.calls.Check(); err != nil {
			return fmt.Errorf("list of requests waiting for writes of replica id %d: %w", list.replica, err)
		}
	}
	switch {
	case !w.ahead.isCountConsistent() || !w.ready.isCountConsistent() || !w.deciding.isCountConsistent() || !w.watching.isCountConsistent():
		return errors.New("a list of waiting requests has a cached count of removed requests that does not match its contents")
	case len(w.byRequestID) != own:
		return fmt.Errorf("index of waiting requests from local clients has %d entries, want %d", len(w.byRequestID), own)
	case len(w.forwarded) != forwarded:
		return fmt.Errorf("index of forwarded requests has %d entries, want %d", len(w.forwarded), forwarded)
	case parked != 0:
		return fmt.Errorf("%d requests are waiting for a missing write, but are not in the wait list for that write", parked)
	case w.ahead.len()+w.ready.len() != unindexed:
		return fmt.Errorf("%d requests are waiting for a newer configuration or their turn, but the lists of such requests have %d",
			unindexed, w.ahead.len()+w.ready.len())
	case w.parked != loads[&w.parked] || w.elsewhere != loads[&w.elsewhere]:
		return fmt.Errorf("cached count and size are %v for requests waiting for dependencies and %v for requests waiting for other nodes, want %v and %v",
			w.parked, w.elsewhere, loads[&w.parked], loads[&w.elsewhere])
	case w.imports != loads[&w.imports]:
		return fmt.Errorf("cached count and size of the imports in flight are %v, want %v", w.imports, loads[&w.imports])
	}
	return w.timers.Check()
}
