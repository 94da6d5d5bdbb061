package store

import (
	"container/heap"
	"fmt"

	"github.com/sequitur-kv/sequitur/core/hlc"
)

// expiryQueue is a heap of the keys with a TTL in one slot table, ordered by expiry time. The zero value is empty.
type expiryQueue struct {
	items []expiry
}

// expiry is the expiry time of one key.
type expiry struct {
	at    hlc.Time
	entry *entry
}

func (x *expiryQueue) Len() int           { return len(x.items) }
func (x *expiryQueue) Less(i, j int) bool { return x.items[i].at < x.items[j].at }

func (x *expiryQueue) Swap(i, j int) {
	x.items[i], x.items[j] = x.items[j], x.items[i]
	x.items[i].entry.expiry = int32(i)
	x.items[j].entry.expiry = int32(j)
}

// Push appends an *entry.
func (x *expiryQueue) Push(item any) {
	e := item.(*entry)
	e.expiry = int32(len(x.items))
	x.items = append(x.items, expiry{at: new(e.version()).Expires(), entry: e})
}

// Pop removes and returns the last *entry.
func (x *expiryQueue) Pop() any {
	last := len(x.items) - 1
	e := x.items[last].entry
	e.expiry = -1
	clear(x.items[last:])
	x.items = x.items[:last]
	return e
}

// schedule updates the expiry time of e for its new version v.
func (x *expiryQueue) schedule(e *entry, v *Version) {
	switch hasTTL := v.TTL != 0 && !v.Deleted; {
	case e.expires() && hasTTL:
		x.items[e.expiry].at = v.Expires()
		heap.Fix(x, int(e.expiry))
	case e.expires():
		x.remove(e)
	case hasTTL:
		heap.Push(x, e)
	}
}

func (x *expiryQueue) remove(e *entry) { heap.Remove(x, int(e.expiry)) }

// earliestExpiry returns the earliest expiry time, or zero if there is none.
func (x *expiryQueue) earliestExpiry() hlc.Time {
	if len(x.items) == 0 {
		return 0
	}
	return x.items[0].at
}

// forEachExpired yields the keys that have expired at the time now, in heap order.
func (x *expiryQueue) forEachExpired(now hlc.Time, yield func(*entry)) {
	for places := []int{0}; len(places) > 0; places = places[1:] {
		if i := places[0]; i < len(x.items) && x.items[i].at <= now {
			yield(x.items[i].entry)
			places = append(places, 2*i+1, 2*i+2)
		}
	}
}

// checkInvariants returns an error if the queue is out of order, or does not hold exactly the keys that have a TTL, with
// their expiry times.
func (x *expiryQueue) checkInvariants(keys []arrival) error {
	expire, noted := 0, 0
	for _, a := range keys {
		e := a.entry
		if e == nil {
			continue
		}
		if e.expires() {
			noted++
		}
		v := e.version()
		if v.TTL == 0 || v.Deleted {
			continue
		}
		expire++
		i := int(e.expiry)
		if i < 0 || i >= len(x.items) || x.items[i] != (expiry{at: v.Expires(), entry: e}) {
			return fmt.Errorf("key %q expires at %s, but has no matching entry in the expiry queue", e.key(), v.Expires())
		}
		if x.Less(i, (i-1)/2) {
			return fmt.Errorf("key %q expires before its parent in the expiry queue", e.key())
		}
	}
	if noted != expire || len(x.items) != expire {
		return fmt.Errorf("%d keys have a TTL, but %d point into the expiry queue, which has %d elements", expire, noted, len(x.items))
	}
	return nil
}
