package store

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Arrived counts what has come or expired: as long as it stays as it is, there are no changes.
func (s *Store) Arrived() uint64 { return s.next + s.expiryLog.count }

// Since is the number of an arrival before which somebody who knows a vector lacks nothing that those wrote who have not retired.
func (s *Store) Since(known causal.Vector) uint64 {
	for _, c := range s.growth {
		if !known.Covers(c.dot) {
			return c.number
		}
	}
	return s.next
}

// Changes calls yield for the current versions in some slots that arrived under a number or a later one, from a cursor on, until it
// has looked at most of them or yield refuses one. It returns the cursor of the next part, and whether nothing was left. What
// changes between two parts was in one before, or will be in a later one.
func (s *Store) Changes(cursor uint64, slots *shard.Set, since uint64, most int, yield func(*Version) bool) (next uint64, last bool) {
	var u unpacker
	return s.arrivals(cursor, slots, since, most, func(e *entry) bool { return yield(u.version(e)) })
}

// arrivals is Changes, for entries.
func (s *Store) arrivals(cursor uint64, slots *shard.Set, since uint64, most int, yield func(*entry) bool) (next uint64, last bool) {
	slot, number := splitCursor(cursor)
	for at, st := range s.tables.all {
		if at < slot || !slots.Has(at) {
			continue
		}
		if at > slot {
			number = 0
		}
		for _, a := range st.since(max(number, since)) {
			if a.entry == nil {
				continue
			}
			if most--; most < 0 || !yield(a.entry) {
				return cursorOf(at, a.number), false
			}
		}
	}
	return cursor, true
}

// expiryLog are the keys that expired last, for those who ask for changes: the write of such a key is none that they lack. The zero
// value is that of a store which nobody has asked.
type expiryLog struct {
	keys  []expiredKey
	from  hlc.Time // whatever expired after this is among them
	kept  bool
	count uint64 // of all that ever were
}

type expiredKey struct {
	key string
	at  hlc.Time
}

// add notes a key that has expired. It forgets the older half if most keys are remembered already.
func (l *expiryLog) add(v *Version, most int) {
	if shard.IsHidden(v.Key) {
		return
	}
	l.count++
	if !l.kept {
		return
	}
	if len(l.keys) >= most {
		older := len(l.keys) - most/2
		for _, old := range l.keys[:older] {
			l.from = max(l.from, old.at)
		}
		l.keys = append(l.keys[:0], l.keys[older:]...)
	}
	l.keys = append(l.keys, expiredKey{v.Key, v.Expires()})
}

// Lapsed calls yield for the keys in some slots that expired after a time and up to another one, and were not written since.
func (s *Store) Lapsed(slots *shard.Set, after, now hlc.Time, yield func(*Version)) {
	var u unpacker
	lapsed := func(e *entry) {
		v := e.version()
		if at := v.Expires(); at > after && at <= now {
			yield(u.version(e))
		}
	}
	if s.due != 0 && s.due <= now {
		for slot, st := range s.tables.all {
			if !slots.Has(slot) || st.expiring.isEmpty() || st.expiring.due() > now {
				continue
			}
			st.expiring.until(now, lapsed)
		}
	}
	l := &s.expiryLog
	if !l.kept || after < l.from {
		latest := now // keys may have expired by a later time, before the clock went back
		for slot, st := range s.tables.all {
			for _, e := range st.deleted {
				if v := e.version(); v.Deleted {
					latest = max(latest, v.Expires())
				}
				if slots.Has(slot) {
					lapsed(e)
				}
			}
		}
		if !l.kept {
			*l = expiryLog{from: latest, kept: true, count: l.count}
		}
		return
	}
	for _, k := range l.keys {
		if k.at <= after || !slots.Has(shard.SlotOf(k.key)) {
			continue
		}
		if e, _ := s.find(k.key); e != nil {
			lapsed(e)
		}
	}
}

// Unwatch forgets what expired, as nobody asks for changes any more.
func (s *Store) Unwatch() { s.expiryLog = expiryLog{count: s.expiryLog.count} }
