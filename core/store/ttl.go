package store

import (
	"math"

	"github.com/sequitur-kv/sequitur/core/hlc"
)

// Expires returns the time from which the key counts as deleted, or zero if the version has no TTL. It depends only
// on the write, so it is the same at every replica.
func (v *Version) Expires() hlc.Time {
	if v.TTL == 0 {
		return 0
	}
	if at := v.Metadata().Expires; at != 0 {
		return at // it can precede the timestamp, which a fast clock may have raised
	}
	return v.Clock() + hlc.At(int64(v.TTL)*1000)
}

// SetExpiry makes v, whose timestamp is now, expire at the given time.
func (v *Version) SetExpiry(now, at hlc.Time) {
	notes := v.Metadata()
	notes.Expires = at
	seconds := (at.Millis() - now.Millis() + 999) / 1000
	v.Notes = notes.Encode()
	v.TTL = uint32(min(max(1, seconds), math.MaxUint32))
}

// ExpiredBy reports whether v is a value that has expired at the time now.
func (v *Version) ExpiredBy(now hlc.Time) bool { return v.TTL != 0 && !v.Deleted && v.Expires() <= now }

// ExpiryTombstone returns the tombstone that replaces v when it expires. The tombstone keeps the timestamp and write id
// of v, so it wins conflicts against the same versions.
func (v *Version) ExpiryTombstone() *Version {
	return &Version{Key: v.Key, Dot: v.Dot, Context: v.Context, Deleted: true, TTL: v.TTL, Notes: v.Notes}
}

// ObservedTime returns the time to which the clock of a node or session must advance once it has seen v. That is the
// timestamp of the write or, for an expired key, the expiry time if that is later.
func (v *Version) ObservedTime() hlc.Time {
	if v.Deleted && v.TTL != 0 {
		return max(v.Expires(), v.Clock())
	}
	return v.Clock()
}

// discardIdempotencyRecord removes an expired idempotency record without leaving a tombstone.
func (s *slotTable) discardIdempotencyRecord(e *entry) {
	s.expiring.remove(e)
	s.live--
	s.system.live--
	s.remove(e)
	s.shrinkAfterRemovals(1)
}

// NextExpiryTime returns a lower bound on the next expiry time, or zero if no key expires.
func (s *Store) NextExpiryTime() hlc.Time { return s.due }

// lowerNextExpiry moves s.due, the earliest time at which a key may expire, back to at if that is earlier. It ignores a
// zero time.
func (s *Store) lowerNextExpiry(at hlc.Time) {
	if at != 0 && (s.due == 0 || at < s.due) {
		s.due = at
	}
}

// Expire replaces up to limit versions that have expired at the time now with tombstones, and calls expired for each.
// Idempotency records leave no tombstone and are cheaper to remove, so eight of them count as one toward the limit.
func (s *Store) Expire(now hlc.Time, limit int, position uint64, expired func(*Version)) {
	if s.due == 0 || s.due > now {
		return
	}
	s.due = 0
	limit *= 8
	for _, st := range s.tables.all {
		for limit > 0 && st.expiring.Len() > 0 && st.expiring.earliestExpiry() <= now {
			e := st.expiring.items[0].entry
			v := e.version()
			v.Key = string(e.key()) // a copy, since expiryLog retains it
			s.live--
			if isIdempotencyRecord(SystemKeyKind(v.Key)) && !e.inTombstoneList() {
				st.discardIdempotencyRecord(e)
				s.keys--
				limit--
			} else {
				st.replace(e, v.ExpiryTombstone(), position)
				s.noteExpiry(&v)
				limit -= 8
			}
			expired(v.ExpiryTombstone())
		}
		s.lowerNextExpiry(st.expiring.earliestExpiry())
	}
}
