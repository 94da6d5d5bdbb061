package store

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// watermark identifies the tombstones that may be garbage collected: those up to this configuration epoch and
// timestamp. All versions that they superseded are gone from every replica. So a version that arrives now with an older
// timestamp was in fact written after them. The zero value covers no tombstone.
type watermark struct {
	epoch uint64
	clock hlc.Time
}

// covers reports whether v is a tombstone that may be garbage collected.
func (w watermark) covers(v *Version) bool {
	return w.clock != 0 && v.Deleted && v.Context.Epoch() <= w.epoch && v.ObservedTime() <= w.clock
}

// allowsOlderVersion reports whether incoming replaces local although it has the older timestamp. That is the case if
// local is a collectable tombstone, and incoming was written in a later epoch than the watermark.
func (w watermark) allowsOlderVersion(local, incoming *Version) bool {
	return w.covers(local) && incoming.Context.Epoch() > w.epoch
}

// SetWatermark declares that the tombstones of the given epoch or earlier, up to the given time, may be garbage
// collected. They no longer win against writes of later epochs.
func (s *Store) SetWatermark(epoch uint64, clock hlc.Time) {
	s.watermark = watermark{epoch: epoch, clock: clock}
}

// Watermark returns the arguments of the last call to SetWatermark.
func (s *Store) Watermark() (epoch uint64, clock hlc.Time) {
	return s.watermark.epoch, s.watermark.clock
}

// Tombstones returns the number of tombstones in the store.
func (s *Store) Tombstones() uint64 { return uint64(s.keys - s.live) }

// TombstoneBytes returns the approximate memory of the tombstones, excluding system keys.
func (s *Store) TombstoneBytes() (bytes uint64) {
	for _, st := range s.tables.all {
		bytes += st.tombstoneBytes
	}
	return bytes
}

// tombstoneMemory returns the memory of e if it is a tombstone, and otherwise zero.
func (e *entry) tombstoneMemory() uint64 {
	if !e.isDeleted() {
		return 0
	}
	return e.memory()
}

// CollectTombstones drops the tombstones of the given epoch or earlier, up to the given time, and calls dropped for
// each. It starts at the slot from, and stops after the slot in which the total of examined tombstones reaches limit.
// If more is true, the next call should start at next.
func (s *Store) CollectTombstones(
	epoch uint64, clock hlc.Time, from shard.Slot, limit int, dropped func(*Version),
) (next shard.Slot, more bool) {
	return s.CollectTombstonesExpiredBy(clock, epoch, clock, from, limit, dropped)
}

// CollectTombstonesExpiredBy is like CollectTombstones, but keeps the tombstones of the keys that expired after the
// time expired.
func (s *Store) CollectTombstonesExpiredBy(
	expired hlc.Time, epoch uint64, clock hlc.Time, from shard.Slot, limit int, dropped func(*Version),
) (next shard.Slot, more bool) {
	w := watermark{epoch: epoch, clock: clock}
	var u slabAllocator
	for slot, st := range s.tables.all {
		if slot < from || len(st.deleted) == 0 {
			continue
		}
		if limit <= 0 {
			return slot, true
		}
		limit -= len(st.deleted)
		s.keys -= st.dropTombstones(w, expired, func(e *entry) { dropped(u.copyVersion(e)) })
	}
	return 0, false
}

// dropTombstones drops the tombstones that w covers, except for keys that expired after the given time, and returns
// their number.
func (s *slotTable) dropTombstones(w watermark, expired hlc.Time, dropped func(*entry)) (count int) {
	kept := s.deleted[:0]
	for _, e := range s.deleted {
		switch v := e.version(); {
		case !v.Deleted:
			e.setFlag(entryInTombstoneList, false) // the key has been written again
		case v.Expires() > expired:
			kept = append(kept, e)
		case !w.covers(&v) || s.open != nil && s.open.hasIntentOn(string(e.key())):
			kept = append(kept, e)
		default:
			dropped(e)
			s.remove(e)
			count++
		}
	}
	clear(s.deleted[len(kept):])
	s.deleted = kept
	if count > 0 {
		s.shrinkAfterRemovals(count)
	}
	return count
}

// remove deletes the entry e from the table. e must not be counted as a live key, and must not be in the expiry queue.
func (s *slotTable) remove(e *entry) {
	if shard.IsSystemKey(e.key()) {
		s.system.all--
		s.system.records.remove(e)
	} else if s.index != nil {
		s.index.remove(e)
	}
	s.count(e, -1)
	s.entries.remove(e)
	s.order[e.index].entry = nil
	e.index = -1
	s.holes++
}

// shrinkAfterRemovals adds removed to the count of removed keys, and shrinks the table once that count exceeds half the
// number of remaining keys.
func (s *slotTable) shrinkAfterRemovals(removed int) {
	s.gone += removed
	if 2*s.gone <= s.entries.count {
		return
	}
	s.gone = 0
	s.compactArrivals()
	s.shrinkClock()
	s.order = slices.Clone(s.order)
	s.deleted = slices.Clone(s.deleted)
	s.entries = newHashTable(s.order, s.entries.count)
}
