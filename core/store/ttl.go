package store

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/heap"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// Expires is the time from which on the key counts as deleted by this version; zero: never. It depends on the write alone, so that
// it is the same wherever the version is.
func (v *Version) Expires() hlc.Time {
	if v.TTL == 0 {
		return 0
	}
	return v.Clock() + hlc.At(int64(v.TTL)*1000)
}

// ExpiredBy tells whether the version is a value that has expired at a time.
func (v *Version) ExpiredBy(now hlc.Time) bool { return v.TTL != 0 && !v.Deleted && v.Expires() <= now }

// Expired is what becomes of a version when it expires: a tombstone that takes its place among the writes of the key, so that it
// beats what the version beats.
func (v *Version) Expired() *Version {
	return &Version{Key: v.Key, Dot: v.Dot, Context: v.Context, Deleted: true, TTL: v.TTL, Notes: v.Notes}
}

// Known is the time that whoever hears of the version has reached: a key that has expired for one reader has for the next.
func (v *Version) Known() hlc.Time {
	if v.Deleted && v.TTL != 0 {
		return v.Expires()
	}
	return v.Clock()
}

// expiring are the keys of a shelf that expire. The zero value is that of a shelf without any.
type expiring struct {
	next heap.Heap[*expiry]
}

// expiry says when a key expires.
type expiry struct {
	at    hlc.Time
	entry *entry
	index int // in the heap
}

// schedule notes when a key expires that has the version v now.
func (x *expiring) schedule(e *entry, v *Version) {
	if v.TTL == 0 && e.expiry == nil {
		return
	}
	at, known := v.Expires(), e.expiry
	if v.Deleted {
		at = 0
	}
	switch {
	case known != nil && at != 0:
		known.at = at
		x.next.Fix(known.index)
	case known != nil:
		x.next.Remove(known.index)
		e.expiry = nil
	case at != 0:
		if x.isEmpty() {
			x.next = heap.New(func(a, b *expiry) bool { return a.at < b.at }, func(e *expiry) *int { return &e.index })
		}
		e.expiry = &expiry{at: at, entry: e}
		x.next.Push(e.expiry)
	}
}

func (x *expiring) isEmpty() bool { return len(x.next.Items()) == 0 }

// due is when the next key expires; zero: none does.
func (x *expiring) due() hlc.Time {
	if x.isEmpty() {
		return 0
	}
	return x.next.Items()[0].at
}

// until yields the keys that have expired at a time, in the order of the heap.
func (x *expiring) until(now hlc.Time, yield func(*entry)) {
	items := x.next.Items()
	for places := []int{0}; len(places) > 0; places = places[1:] {
		if i := places[0]; i < len(items) && items[i].at <= now {
			yield(items[i].entry)
			places = append(places, 2*i+1, 2*i+2)
		}
	}
}

// discard takes a receipt off the shelf that has expired.
func (s *slotTable) discard(e *entry) {
	s.expiring.next.Remove(e.expiry.index)
	s.live--
	s.system.live--
	s.remove(e)
	s.shrink(1)
}

// check is Store.Check for when the keys of a shelf expire.
func (x *expiring) check(keys []arrival) error {
	expire, noted := 0, 0
	for _, a := range keys {
		e := a.entry
		if e == nil {
			continue
		}
		if e.expiry != nil {
			noted++
		}
		v := e.version()
		if v.TTL == 0 || v.Deleted {
			continue
		}
		expire++
		if known := e.expiry; known == nil || known.entry != e || known.at != v.Expires() {
			return fmt.Errorf("%q expires at %s, and that is not noted", e.key(), v.Expires())
		}
	}
	if queued := len(x.next.Items()); noted != expire || queued != expire {
		return fmt.Errorf("%d keys expire; it is noted of %d, and %d are waited for", expire, noted, queued)
	}
	return x.next.Check()
}

// Due is a time before which no key expires here; zero: none ever does.
func (s *Store) Due() hlc.Time { return s.due }

// awaitExpiry notes that a key expires at a time, zero for none.
func (s *Store) awaitExpiry(at hlc.Time) {
	if at != 0 && (s.due == 0 || at < s.due) {
		s.due = at
	}
}

// Expire puts tombstones in the place of versions that have expired at a time, of some keys at most, and calls expired for each.
// Receipts go without a tombstone, and eight of them count as one key.
func (s *Store) Expire(now hlc.Time, most int, position uint64, expired func(*Version)) {
	if s.due == 0 || s.due > now {
		return
	}
	s.due, most = 0, most*8
	for _, st := range s.tables.all {
		for most > 0 && !st.expiring.isEmpty() && st.expiring.due() <= now {
			e := st.expiring.next.Items()[0].entry
			v := e.version()
			v.Key = string(e.key()) // of its own: lapses keep it
			s.live--
			if KindOf(v.Key) == KindReceipt && !e.listed {
				st.discard(e)
				s.keys--
				most--
			} else {
				st.replace(e, v.Expired(), position)
				s.expiryLog.add(&v, s.limits.Lapses)
				most -= 8
			}
			expired(v.Expired())
		}
		s.awaitExpiry(st.expiring.due())
	}
}
