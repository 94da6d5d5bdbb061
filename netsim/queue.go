package netsim

import (
	"math/bits"
	"slices"
)

// entry is one place in the queue. Sequence breaks ties of time, so that the
// order is total and the same everywhere: what is urgent, then the rest, each in
// the order of pushing.
type entry struct {
	at       Time
	sequence uint64
	slot     int32
}

func (e entry) before(other entry) bool {
	return e.borrow(other) == 1
}

// queue holds what is to happen. Most entries are messages that are due in a moment,
// and a short sorted list spares them the way through all timers and faults.
type queue struct {
	soon []entry // sorted, the earliest last
	// later is a heap of four children per entry: half as deep as a binary one, and
	// the children of an entry share cache lines.
	later    []entry
	popped   Time // of the latest entry that was popped
	sequence uint64
}

// The list takes so many entries, of those that are due within so long. Neither number
// changes the order.
const (
	maxSoon    = 32
	soonWithin = 100 * Millisecond
)

// normalPriority is added to the sequence of what is not urgent.
const normalPriority uint64 = 1 << 63

func (q *queue) push(at Time, slot int32) {
	q.sequence++
	q.insert(entry{at, normalPriority | q.sequence, slot})
}

// pushUrgent pushes what comes before everything else of its time.
func (q *queue) pushUrgent(at Time, slot int32) {
	q.sequence++
	q.insert(entry{at, q.sequence, slot})
}

func (q *queue) insert(added entry) {
	if len(q.soon) == maxSoon || added.at-q.popped > soonWithin {
		q.insertLater(added)
		return
	}
	soon := append(q.soon, added)
	i := len(soon) - 1
	for ; i > 0 && soon[i-1].before(added); i-- {
		soon[i] = soon[i-1]
	}
	soon[i], q.soon = added, soon
}

func (q *queue) insertLater(added entry) {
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

// next is the earliest entry; false when there is none.
func (q *queue) next() (entry, bool) {
	last := len(q.soon) - 1
	switch {
	case last >= 0 && (len(q.later) == 0 || q.soon[last].before(q.later[0])):
		return q.soon[last], true
	case len(q.later) > 0:
		return q.later[0], true
	}
	return entry{}, false
}

// pop removes the entry that next has returned.
func (q *queue) pop(next entry) {
	q.popped = next.at
	if last := len(q.soon) - 1; last >= 0 && q.soon[last].sequence == next.sequence {
		q.soon = q.soon[:last]
		return
	}
	q.removeLater(0)
}

// all are the entries, in no order.
func (q *queue) all() []entry { return slices.Concat(q.soon, q.later) }

// remove removes an entry by its place in all.
func (q *queue) remove(i int) {
	if i < len(q.soon) {
		q.soon = slices.Delete(q.soon, i, i+1)
		return
	}
	q.removeLater(i - len(q.soon))
}

func (q *queue) removeLater(i int) {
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
			least += (c - least) & -int(q.later[c].borrow(q.later[least]))
		}
		if !q.later[least].before(moved) {
			break
		}
		q.later[i] = q.later[least]
		i = least
	}
	q.later[i] = moved
}

// borrow is 1 if an entry comes before another one, else 0. It takes no branch: the processor guesses those wrongly here.
func (e entry) borrow(other entry) uint64 {
	_, borrow := bits.Sub64(e.sequence, other.sequence, 0)
	_, borrow = bits.Sub64(uint64(e.at)^1<<63, uint64(other.at)^1<<63, borrow)
	return borrow
}
