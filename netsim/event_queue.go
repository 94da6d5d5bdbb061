package netsim

import (
	"math/bits"
	"slices"
)

// queueEntry is an element of the event queue. Its sequence number breaks ties in time, so that the order is total and
// deterministic: urgent entries first, then the others, each in the order of insertion.
type queueEntry struct {
	at       Time
	sequence uint64
	slot     int32
}

func (e queueEntry) before(other queueEntry) bool {
	return e.beforeAsBit(other) == 1
}

// eventQueue is the priority queue of pending events. Most entries are messages that are due very soon. A short sorted
// list keeps them out of the heap that holds the timers and faults.
type eventQueue struct {
	soon []queueEntry // sorted, the earliest last
	// later is a 4-ary heap. It is half as deep as a binary heap, and siblings share cache lines.
	later    []queueEntry
	popped   Time // time of the last entry popped
	sequence uint64
}

// The sorted list eventQueue.soon holds up to maxSoon entries that are due within soonWithin; all others go to the
// heap. Neither constant affects the order of events.
const (
	maxSoon    = 32
	soonWithin = 100 * Millisecond
)

// normalPriority is added to the sequence number of queue entries that are not urgent, so that they sort after the
// urgent entries with the same time.
const normalPriority uint64 = 1 << 63

func (q *eventQueue) push(at Time, slot int32) {
	q.sequence++
	q.insert(queueEntry{at, normalPriority | q.sequence, slot})
}

// pushUrgent adds an entry that precedes all normal entries with the same time.
func (q *eventQueue) pushUrgent(at Time, slot int32) {
	q.sequence++
	q.insert(queueEntry{at, q.sequence, slot})
}

func (q *eventQueue) insert(added queueEntry) {
	if len(q.soon) == maxSoon || added.at-q.popped > soonWithin {
		q.pushToHeap(added)
		return
	}
	soon := append(q.soon, added)
	i := len(soon) - 1
	for ; i > 0 && soon[i-1].before(added); i-- {
		soon[i] = soon[i-1]
	}
	soon[i], q.soon = added, soon
}

func (q *eventQueue) pushToHeap(added queueEntry) {
	q.later = append(q.later, added)
	i := len(q.later) - 1
	for i > 0 {
		parent := (i - 1) / 4
		if !added.before(q.later[parent]) {
			break
		}
		q.later[i] = q.later[parent]
		i = parent
	}
	q.later[i] = added
}

// peek returns the earliest entry, or false if the queue is empty.
func (q *eventQueue) peek() (queueEntry, bool) {
	last := len(q.soon) - 1
	switch {
	case last >= 0 && (len(q.later) == 0 || q.soon[last].before(q.later[0])):
		return q.soon[last], true
	case len(q.later) > 0:
		return q.later[0], true
	}
	return queueEntry{}, false
}

// pop removes the entry that peek has returned.
func (q *eventQueue) pop(next queueEntry) {
	q.popped = next.at
	if last := len(q.soon) - 1; last >= 0 && q.soon[last].sequence == next.sequence {
		q.soon = q.soon[:last]
		return
	}
	q.removeFromHeap(0)
}

// all returns the entries in no particular order.
func (q *eventQueue) all() []queueEntry { return slices.Concat(q.soon, q.later) }

// remove removes the entry that has index i in the slice returned by q.all().
func (q *eventQueue) remove(i int) {
	if i < len(q.soon) {
		q.soon = slices.Delete(q.soon, i, i+1)
		return
	}
	q.removeFromHeap(i - len(q.soon))
}

func (q *eventQueue) removeFromHeap(i int) {
	last := len(q.later) - 1
	moved := q.later[last]
	q.later = q.later[:last]
	if i == last {
		return
	}
	for i > 0 && moved.before(q.later[(i-1)/4]) {
		q.later[i] = q.later[(i-1)/4]
		i = (i - 1) / 4
	}
	for {
		child := 4*i + 1
		if child >= last {
			break
		}
		least := child
		for c := child + 1; c < min(child+4, last); c++ {
			least += (c - least) & -int(q.later[c].beforeAsBit(q.later[least]))
		}
		if !q.later[least].before(moved) {
			break
		}
		q.later[i] = q.later[least]
		i = least
	}
	q.later[i] = moved
}

// beforeAsBit returns 1 if e precedes other, and 0 otherwise. It is branch-free because the processor mispredicts these
// comparisons.
func (e queueEntry) beforeAsBit(other queueEntry) uint64 {
	_, borrow := bits.Sub64(e.sequence, other.sequence, 0)
	_, borrow = bits.Sub64(uint64(e.at)^1<<63, uint64(other.at)^1<<63, borrow)
	return borrow
}
