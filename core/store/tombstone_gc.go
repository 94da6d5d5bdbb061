package store

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// watermark says which tombstones count no more: those of its epoch or an earlier one, up to its time. All versions that they
// beat are gone everywhere, so that a version which comes now, and is older by its time, was written after them all the same. The
// zero value covers none.
type watermark struct {
	epoch uint64
	clock hlc.Time
}

func (w watermark) covers(v *Version) bool {
	return w.clock != 0 && v.Deleted && v.Context.Epoch() <= w.epoch && v.Known() <= w.clock
}

// yields tells whether a version that is here gives way to one that loses against it by its time.
func (w watermark) yields(here, to *Version) bool {
	return w.covers(here) && to.Context.Epoch() > w.epoch
}

// SetWatermark says that tombstones made in an epoch or before it, up to a time, count no more.
func (s *Store) SetWatermark(epoch uint64, clock hlc.Time) {
	s.watermark = watermark{epoch: epoch, clock: clock}
}

// Watermark returns what SetWatermark was told last.
func (s *Store) Watermark() (epoch uint64, clock hlc.Time) {
	return s.watermark.epoch, s.watermark.clock
}

// Tombstones is the number of deleted keys whose tombstones are held.
func (s *Store) Tombstones() uint64 { return uint64(s.keys - s.live) }

// Collect drops tombstones made in an epoch or before it, up to a time. It calls dropped for each, goes through the slots from
// one on, and ends behind the first one in which it has looked at most of them or more, all slots together. next is where to go
// on, and more tells whether there is anything.
func (s *Store) Collect(epoch uint64, clock hlc.Time, from shard.Slot, most int, dropped func(*Version)) (next shard.Slot, more bool) {
	w := watermark{epoch: epoch, clock: clock}
	var u unpacker
	for slot, st := range s.tables.all {
		if slot < from || len(st.deleted) == 0 {
			continue
		}
		if most <= 0 {
			return slot, true
		}
		most -= len(st.deleted)
		s.keys -= st.dropTombstones(w, func(e *entry) { dropped(u.version(e)) })
	}
	return 0, false
}

// dropTombstones drops the tombstones that a watermark covers, and returns how many it were.
func (s *slotTable) dropTombstones(w watermark, dropped func(*entry)) (count int) {
	kept := s.deleted[:0]
	for _, e := range s.deleted {
		switch v := e.version(); {
		case !v.Deleted:
			e.listed = false // the key has been written again
		case !w.covers(&v) || s.system.hasIntentOn(e):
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
		s.keyIndex.drop()
		s.shrink(count)
	}
	return count
}

// remove takes a key off the shelf that neither exists nor expires.
func (s *slotTable) remove(e *entry) {
	if shard.IsHidden(e.key()) {
		s.system.all--
	}
	s.entries.remove(e)
	s.order[e.index].entry = nil
	e.index = -1
	s.holes++
}

// shrink gives memory back once half as many keys have gone as are left.
func (s *slotTable) shrink(gone int) {
	if s.gone += gone; 2*s.gone <= s.entries.count {
		return
	}
	s.gone = 0
	s.compact()
	s.order, s.deleted = slices.Clone(s.order), slices.Clone(s.deleted)
	s.entries = newHashTable(s.order, s.entries.count)
}

// drop takes the keys out that are gone.
func (n *keyIndex) drop() {
	if !n.kept {
		return
	}
	kept, sorted := n.all[:0], 0
	for i, e := range n.all {
		if e.index < 0 {
			continue
		}
		if i < n.sorted {
			sorted++
		}
		kept = append(kept, e)
	}
	clear(n.all[len(kept):])
	n.all, n.sorted, n.moved = kept, sorted, true
}
