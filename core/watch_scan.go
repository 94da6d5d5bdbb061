package core

import (
	"encoding/binary"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// An owner has two ways to find a watcher's changes: it examines the selected keys, or the expiries and writes that the
// watcher has not seen. It takes the cheaper one, so the cost of a query is bounded by the number of its own keys. Both
// end with the deletions whose tombstones are gone.
//
// Expiries precede writes, because a write between two parts erases its key's expiry, and must be reported in its place.

// scanPhase is the source of the next changes.
type scanPhase uint8

const (
	scanArrivals scanPhase = iota // zero, so that a requester can turn a cursor of the store into a scanCursor
	scanExpiries
	scanKeys
	scanDeletions
	scanUnplanned
	scanDone
)

// scanCursor is the place at which the next part of a watcher's changes starts.
type scanCursor struct {
	phase  scanPhase
	number uint64 // a cursor of store.Changes, a slot, or the number of a deletion
	key    string // the last key examined in the phase scanKeys
}

const (
	// numberBytes is the size of each of the two numbers in an encoded cursor.
	numberBytes = 8
	// arrivalsPreference is how many times more versions a scan of arrivals may examine than a scan of keys, and still be
	// preferred. A requester can fetch its parts in parallel.
	arrivalsPreference = 4
	// arrivalsTolerance replaces it once a scan of arrivals has begun. It is larger because a switch repeats work.
	arrivalsTolerance = 2 * arrivalsPreference
)

// encode returns the cursor as a wire.ListingPart.Up. Only in the phase scanArrivals does it have the length at which a
// requester splits the scan (package page).
func (s scanCursor) encode(boot uint64) string {
	buf := binary.BigEndian.AppendUint64(nil, boot)
	buf = binary.BigEndian.AppendUint64(buf, s.number)
	if s.phase != scanArrivals {
		buf = append(append(buf, byte(s.phase)), s.key...)
	}
	return string(buf)
}

// decodeScanCursor reverses encode. If the cursor is from another boot, it returns the beginning, and valid is false.
func decodeScanCursor(text string, boot uint64) (s scanCursor, valid bool) {
	if len(text) < 2*numberBytes || binary.BigEndian.Uint64([]byte(text)) != boot {
		return scanCursor{phase: scanUnplanned}, text == ""
	}
	s.number = binary.BigEndian.Uint64([]byte(text[numberBytes:]))
	if rest := text[2*numberBytes:]; rest != "" {
		s.phase = min(scanPhase(rest[0]), scanDone)
		s.key = rest[1:]
	}
	return s, true
}

// scanChanges adds the part of the changes that starts at the cursor s, and returns the cursor of the next part.
func (l *keyLister) scanChanges(a *watchResponseBuilder, s scanCursor, scale int) scanCursor {
	limit := min(scale, l.config.Limits.PartScale) * l.config.Limits.Changes
	switch {
	case s.phase == scanUnplanned:
		s.phase = l.planScan(a.q, arrivalsPreference)
	case s.phase == scanArrivals && l.planScan(a.q, arrivalsTolerance) == scanKeys:
		// Other keys have been written since the first part, or the store's index of arrivals has become coarser. A scan
		// of keys is complete by itself, for all slots.
		s = scanCursor{phase: scanKeys}
	}
	if s.phase == scanKeys {
		s = l.addSelectedKeys(a, s, limit)
	}
	isResumed := a.q.Since.Epoch != 0
	if s.phase == scanExpiries && !isResumed {
		s = scanCursor{phase: scanArrivals}
	}
	if s.phase == scanExpiries {
		s = l.addExpiries(a, s)
	}
	if s.phase == scanArrivals {
		s = l.addArrivals(a, s, limit)
	}
	if s.phase == scanDeletions && !isResumed {
		return scanCursor{phase: scanDone}
	}
	if s.phase == scanDeletions {
		s = l.addDeletions(a, s)
	}
	return s
}

// planScan returns the phase with which the scan for q begins. It prefers arrivals up to preference times the
// number of selected keys.
func (l *keyLister) planScan(q *wire.Listing, preference int) scanPhase {
	filter := q.Selection()
	if q.Records || filter.Includes(wire.Selector{}) {
		return scanExpiries
	}
	unseen := -1
	own := 0
	for _, s := range filter {
		if s.Exact {
			continue
		}
		if unseen < 0 {
			unseen = l.store.CountChanges(l.firstUnseenArrival(q.Since), q.Since.Expired)
		}
		if unseen <= min(l.config.Limits.Listed, l.config.Limits.Changes) {
			return scanExpiries
		}
		if l.outrunsSorting(unseen) {
			return scanExpiries
		}
		own += l.store.CountRange(store.Range{Prefix: s.Prefix})
		if preference*own >= unseen {
			return scanExpiries
		}
	}
	return scanKeys
}

// outrunsSorting reports whether a scan of keys would have to wait for the key index, and a scan of the unseen changes
// takes fewer steps than sorting the store.
func (l *keyLister) outrunsSorting(unseen int) bool {
	limits := &l.config.Limits
	needsFewerSteps := uint64(unseen)*uint64(limits.Sorted) < l.store.Len()*uint64(limits.Changes)
	return needsFewerSteps && !l.store.SortKeys(&l.servedShard.Slots)
}

func (l *keyLister) firstUnseenArrival(since *wire.ChangesSince) uint64 {
	if since.Epoch != l.configuration.Epoch {
		return 1
	}
	return l.store.FirstUnseenArrival(since.Vector)
}

// addSelectedKeys adds the changes of the selected keys, in byte order. It examines at most limit keys under prefixes.
func (l *keyLister) addSelectedKeys(a *watchResponseBuilder, s scanCursor, limit int) scanCursor {
	slots := &l.servedShard.Slots
	hasRoom := true
	examine := func(v *store.Version, _ uint64) bool {
		limit--
		hasRoom = limit >= 0 && a.addIfChanged(v)
		return hasRoom
	}
	for _, selector := range a.q.Selection() {
		switch key := selector.Prefix; {
		case selector.Exact && key > s.key:
			if v, _ := l.store.Lookup(key); v != nil && slots.Has(shard.SlotOf(key)) && !a.addIfChanged(v) {
				return s
			}
			s.key = key
		case !selector.Exact && (key > s.key || strings.HasPrefix(s.key, key)):
			for last := false; !last; {
				before := s.key
				s.key, last = l.store.ListRange(slots, store.Range{Prefix: key, After: before, End: a.q.End}, examine)
				isSorting := s.key == before && !last
				if isSorting || !hasRoom {
					return s
				}
			}
		}
	}
	return scanCursor{phase: scanDeletions}
}

// addArrivals adds the unseen writes, slot by slot. It examines at most limit versions.
func (l *keyLister) addArrivals(a *watchResponseBuilder, s scanCursor, limit int) scanCursor {
	next, last := l.store.Changes(s.number, &l.servedShard.Slots, l.firstUnseenArrival(a.q.Since), limit, func(v *store.Version) bool {
		if a.q.Records && shard.IsSystemKey(v.Key) {
			return !v.HasWrite(a.isUnseen) || l.addRecords(a, v)
		}
		return !v.HasWrite(a.isUnseen) || a.addVersion(v)
	})
	if last {
		return scanCursor{phase: scanDeletions}
	}
	return scanCursor{phase: scanArrivals, number: next}
}

// addExpiries adds the keys that have expired since the watcher saw them. A part ends only with a slot.
func (l *keyLister) addExpiries(a *watchResponseBuilder, s scanCursor) scanCursor {
	limits := &l.config.Limits
	a.unlimited = true
	from := shard.Slot(min(s.number, shard.Slots))
	add := func(v *store.Version) bool {
		if !a.isUnseen(v.Dot) {
			a.addVersion(v)
		}
		return len(a.part) < limits.PartScale*l.config.ChunkBytes
	}
	slot, last := l.store.ScanExpired(from, &l.servedShard.Slots, a.q.Since.Expired, a.now, limits.PartScale*limits.Changes, add)
	a.unlimited = false
	if last {
		return scanCursor{phase: scanArrivals}
	}
	return scanCursor{phase: scanExpiries, number: uint64(slot)}
}

// addDeletions adds the unseen deletions whose tombstones are gone.
func (l *keyLister) addDeletions(a *watchResponseBuilder, s scanCursor) scanCursor {
	log := &l.collector.deletions
	since := a.q.Since
	first := log.firstMissed(func(b *deletionBound) bool { return l.collector.precedes(since, b) })
	filter := a.q.Selection()
	for s.number = log.seek(max(s.number, first), filter); s.number < log.end(); s.number = log.seek(s.number+1, filter) {
		d := log.at(s.number)
		isMissed := a.q.SelectsKey(d.key) && (a.isUnseen(d.dot) || d.expires > since.Expired)
		if isMissed && l.servedShard.Slots.Has(shard.SlotOf(d.key)) && !l.addDeletion(a, d) {
			return s
		}
	}
	return scanCursor{phase: scanDone}
}

// addDeletion adds d, or else the version that has replaced it, which an earlier part may have missed.
func (l *keyLister) addDeletion(a *watchResponseBuilder, d *deletion) bool {
	if v, _ := l.store.Lookup(d.key); v != nil {
		return a.addIfChanged(v)
	}
	e := wire.Entry{Key: []byte(d.key), Deleted: true, Clock: d.clock, Dot: d.dot, Expires: d.expires}
	return a.addEntry(&e, l.contextOfDropped(d.dot))
}
