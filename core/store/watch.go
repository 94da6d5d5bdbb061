package store

import (
	"math"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// ArrivalCount returns a counter of the versions that have been passed to PutIfNewer or have expired. While it stays
// the same, no key has changed.
func (s *Store) ArrivalCount() uint64 { return s.next + s.expiryLog.count }

// changedKeys lists the keys that have changed since the last call of Store.TakeChangedKeys.
type changedKeys struct {
	keys    []string
	from    uint64 // Store.ArrivalCount at that call
	enabled bool
}

// add must be called once for each increment of Store.ArrivalCount; otherwise the list is incomplete.
func (c *changedKeys) add(key string, limit int) {
	if c.enabled && len(c.keys) < limit {
		c.keys = append(c.keys, key)
	}
}

// TakeChangedKeys returns the keys that were written or have expired since the last call, unless complete is false. They
// are valid until the next change. track says whether to collect the keys for the next call.
func (s *Store) TakeChangedKeys(track bool) (keys []string, complete bool) {
	keys = s.changed.keys
	complete = s.changed.from+uint64(len(keys)) == s.ArrivalCount()
	s.changed = changedKeys{from: s.ArrivalCount(), enabled: track}
	if track {
		s.changed.keys = keys[:0]
	}
	return keys, complete
}

// noteExpiry records for watchers that v has expired.
func (s *Store) noteExpiry(v *Version) {
	if !shard.IsSystemKey(v.Key) {
		s.expiryLog.add(v, s.limits.Lapses)
		s.changed.add(v.Key, s.limits.Lapses)
	}
}

// CountChanges estimates how many versions Changes examines from the arrival number since, and ScanExpired from the time
// expired.
func (s *Store) CountChanges(since uint64, expired hlc.Time) int {
	count := s.next - since
	if expired < s.expiryLog.from {
		count += s.Tombstones()
	} else {
		for _, k := range s.expiryLog.keys {
			if k.at > expired {
				count++
			}
		}
	}
	return int(min(count, s.Len()))
}

// FirstUnseenArrival returns the place in the store's arrival order at which Changes must start for a watcher that has
// seen the writes in known. The watcher has seen all earlier arrivals, apart from those of retired replica ids.
func (s *Store) FirstUnseenArrival(known causal.Vector) uint64 {
	for _, c := range s.growth {
		if !known.Covers(c.dot) {
			return c.number
		}
	}
	return s.next
}

// Changes calls yield for the current versions in slots whose arrival number is at least since, starting at cursor.
// It stops after limit versions, or when yield returns false. It returns the cursor of the next part, and whether the
// scan is complete. A key that changes between two parts was in an earlier part or will be in a later one.
func (s *Store) Changes(cursor uint64, slots *shard.Set, since uint64, limit int, yield func(*Version) bool) (next uint64, last bool) {
	var u slabAllocator
	return s.scanArrivals(cursor, slots, since, limit, func(e *entry) bool { return yield(u.copyVersion(e)) })
}

// scanArrivals is like Changes, but yields entries.
func (s *Store) scanArrivals(cursor uint64, slots *shard.Set, since uint64, limit int, yield func(*entry) bool) (next uint64, last bool) {
	if since >= s.next {
		return cursor, true
	}
	slot, number := splitCursor(cursor)
	for at, st := range s.tables.all {
		if at < slot || !slots.Has(at) || len(st.order) == 0 || st.order[len(st.order)-1].number < since {
			continue
		}
		if at > slot {
			number = 0
		}
		for _, a := range st.arrivalsSince(max(number, since)) {
			if a.entry == nil {
				continue
			}
			limit--
			if limit < 0 || !yield(a.entry) {
				return cursorOf(at, a.number), false
			}
		}
	}
	return cursor, true
}

// expiryLog lists the most recently expired keys, for watchers. An expiry is not a new write, so a version vector
// cannot reveal it. The zero value is for a store without watchers.
type expiryLog struct {
	keys    []expiredKey
	from    hlc.Time // all keys that expired after this time are listed
	enabled bool
	count   uint64 // total number of expiries
}

// expiredKey is a key in the expiryLog, with the time at which it expired.
type expiredKey struct {
	key string
	at  hlc.Time
}

// add records an expired key. If the log already has limit keys, it drops the older half.
func (l *expiryLog) add(v *Version, limit int) {
	l.count++
	if !l.enabled {
		l.omit(v.Expires())
		return
	}
	if len(l.keys) >= limit {
		older := len(l.keys) - limit/2
		for _, old := range l.keys[:older] {
			l.omit(old.at)
		}
		l.keys = append(l.keys[:0], l.keys[older:]...)
	}
	l.keys = append(l.keys, expiredKey{v.Key, v.Expires()})
}

// omit notes that the log lacks the keys that expired at the time at.
func (l *expiryLog) omit(at hlc.Time) { l.from = max(l.from, at) }

// ForEachExpiredBetween calls yield for the keys in slots that expired in the interval (after, now] and have not been
// written since.
func (s *Store) ForEachExpiredBetween(slots *shard.Set, after, now hlc.Time, yield func(*Version)) {
	s.ScanExpired(0, slots, after, now, math.MaxInt, func(v *Version) bool { yield(v); return true })
}

// ScanExpired is like ForEachExpiredBetween, but works in parts. It starts at the slot from, and stops after the slot
// in which yield returns false, or the total of examined keys reaches limit. Unless last is true, the next call should
// start at next.
func (s *Store) ScanExpired(from shard.Slot, slots *shard.Set, after, now hlc.Time, limit int, yield func(*Version) bool) (next shard.Slot, last bool) {
	var u slabAllocator
	examine := func(e *entry) {
		limit--
		v := e.version()
		if at := v.Expires(); at > after && at <= now && !yield(u.copyVersion(e)) {
			limit = 0
		}
	}
	s.expiryLog.enabled = true
	isLogged, hasBacklog := after >= s.expiryLog.from, s.due != 0 && s.due <= now
	next = shard.Slots
	for slot, st := range s.tables.all {
		if isLogged && !hasBacklog {
			break
		}
		if slot < from || !slots.Has(slot) {
			continue
		}
		if limit <= 0 {
			next = slot
			break
		}
		st.expiring.forEachExpired(now, examine)
		for i := 0; i < len(st.deleted) && !isLogged; i++ {
			examine(st.deleted[i])
		}
	}
	if isLogged {
		s.forEachLoggedExpiry(after, func(slot shard.Slot) bool { return slot >= from && slot < next && slots.Has(slot) }, examine)
	}
	return next, next == shard.Slots
}

// forEachLoggedExpiry yields the entries of the keys in the expiry log that expired after the given time, in the slots
// that are selected.
func (s *Store) forEachLoggedExpiry(after hlc.Time, selected func(shard.Slot) bool, yield func(*entry)) {
	for _, k := range s.expiryLog.keys {
		if k.at <= after || !selected(shard.SlotOf(k.key)) {
			continue
		}
		if e, _ := s.find(k.key); e != nil {
			yield(e)
		}
	}
}

// DiscardExpiryLog discards the log of expired keys. Call it when there are no more watchers.
func (s *Store) DiscardExpiryLog() {
	l := &s.expiryLog
	for _, k := range l.keys {
		l.omit(k.at)
	}
	l.keys, l.enabled = nil, false
}
