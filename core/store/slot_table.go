package store

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// slotTable holds the versions of one slot. The zero value is empty.
type slotTable struct {
	entries  hashTable
	live     int       // number of keys that are not deleted
	order    []arrival // the current versions in order of arrival, with holes for superseded ones
	holes    int       // number of holes in order
	floor    uint64    // nothing in the table is durable before this log position
	keyIndex keyIndex  // the sorted keys, while they are being listed
	deleted  []*entry  // all tombstones, and some keys that have been written again since
	expiring expiring
	system   systemKeys
	gone     int // keys removed since memory was last released
}

type arrival struct {
	number uint64
	entry  *entry // nil if superseded
}

func (s *slotTable) durableAt(e *entry) uint64 { return max(e.position, s.floor) }

// offer stores v unless the key has a version that wins against it. In either case the key gets the given arrival
// number.
func (s *slotTable) offer(v *Version, position, number uint64, w watermark) Result {
	e := s.entries.get(v.Key)
	if e == nil {
		s.arrive(s.add(v, position), number)
		return Stored
	}
	s.arrive(e, number)
	here := e.version()
	if here.Merges() || v.Merges() {
		return s.join(e, &here, v, position)
	}
	order := v.Compare(&here)
	switch {
	case order < 0 && !w.yields(&here, v):
		return Loser
	case order == 0:
		return Present
	}
	s.replace(e, v, position)
	return Stored
}

// join is the part of offer for a counter or set.
func (s *slotTable) join(e *entry, here, v *Version, position uint64) Result {
	joined := Join(here, v)
	if joined == here {
		return Loser
	}
	s.replace(e, joined, position)
	if joined == v {
		return Stored
	}
	return Joined
}

// stage stores a version of a transfer, replacing any version that the source sent earlier.
func (s *slotTable) stage(v *Version) {
	e := s.entries.get(v.Key)
	if e == nil {
		e = s.add(v, 0)
	} else {
		s.replace(e, v, 0)
	}
	s.arrive(e, 0)
}

// add creates the entry for a new key.
func (s *slotTable) add(v *Version, position uint64) *entry {
	if s.entries.isFull() {
		s.entries = newHashTable(s.order, s.entries.count*3/2+1)
	}
	e := &entry{index: -1}
	e.set(v, position)
	s.entries.add(e)
	if shard.IsHidden(v.Key) {
		s.system.update(e, v, true, false)
	} else {
		s.keyIndex.add(e)
	}
	s.live += liveOf(v.Deleted)
	s.trackTombstone(e)
	s.expiring.schedule(e, v)
	return e
}

func (s *slotTable) replace(e *entry, v *Version, position uint64) {
	if shard.IsHidden(v.Key) {
		s.system.update(e, v, false, !e.deleted)
	}
	s.live += liveOf(v.Deleted) - liveOf(e.deleted)
	e.set(v, position)
	s.trackTombstone(e)
	s.expiring.schedule(e, v)
}

// trackTombstone adds e to deleted if it is a tombstone.
func (s *slotTable) trackTombstone(e *entry) {
	if e.deleted && !e.listed {
		e.listed = true
		s.deleted = append(s.deleted, e)
	}
}

// reserve allocates space for keys in an empty table.
func (s *slotTable) reserve(keys int) {
	s.entries = newHashTable(nil, keys+keys/8)
	s.order = make([]arrival, 0, keys+keys/8)
}

// liveOf returns 1 for a value and 0 for a tombstone.
func liveOf(deleted bool) int {
	if deleted {
		return 0
	}
	return 1
}

// arrive moves a key to the end of the order. The number is 0 in a staged transfer.
func (s *slotTable) arrive(e *entry, number uint64) {
	if e.index >= 0 {
		s.order[e.index].entry = nil
		s.holes++
	}
	if len(s.order) == cap(s.order) {
		s.makeRoom(number != 0)
	}
	e.index = int32(len(s.order))
	s.order = append(s.order, arrival{number: number, entry: e})
	if s.holes > 16 && s.holes > len(s.order)/2 {
		s.compact()
	}
}

// makeRoom makes space in a full order slice. It compacts the slice if it has many holes, and otherwise grows it by a
// quarter; with append, an overwritten key could take up to four elements. A staged transfer is not compacted here,
// because replaceTable numbers its holes too, and no arrival number may depend on a capacity.
func (s *slotTable) makeRoom(numbered bool) {
	if numbered && s.holes > len(s.order)/4 {
		s.compact()
		return
	}
	s.order = append(slices.Grow([]arrival(nil), len(s.order)+len(s.order)/4+4), s.order...)
}

func (s *slotTable) compact() {
	kept := s.order[:0]
	for i, a := range s.order {
		if a.entry == nil {
			continue
		}
		if i != len(kept) { // avoid a cache miss for entries that do not move
			a.entry.index = int32(len(kept))
		}
		kept = append(kept, a)
	}
	clear(s.order[len(kept):])
	s.order, s.holes = kept, 0
}

// since returns the arrivals whose number is at least number.
func (s *slotTable) since(number uint64) []arrival {
	start, _ := slices.BinarySearchFunc(s.order, number, func(a arrival, number uint64) int {
		return cmp.Compare(a.number, number)
	})
	return s.order[start:]
}

// all yields every entry in order of arrival.
func (s *slotTable) all(yield func(*entry) bool) {
	for _, a := range s.order {
		if a.entry != nil && !yield(a.entry) {
			return
		}
	}
}

// check is the part of Store.Check for one table.
func (s *slotTable) check() error {
	live, holes, listed := 0, 0, 0
	for i, a := range s.order {
		e := a.entry
		switch {
		case i > 0 && a.number < s.order[i-1].number:
			return fmt.Errorf("arrivals are not sorted: %d follows %d", a.number, s.order[i-1].number)
		case e == nil:
			holes++
			continue
		case int(e.index) != i || s.entries.get(string(e.key())) != e:
			return fmt.Errorf("%q is at index %d of the arrival order, but stores index %d or is not in the hash table", e.key(), i, e.index)
		case e.deleted && !e.listed:
			return fmt.Errorf("tombstone %q is missing from the tombstone list", e.key())
		case e.listed:
			listed++
		}
		live += liveOf(e.deleted)
	}
	for _, e := range s.deleted {
		if !e.listed || e.index < 0 {
			return fmt.Errorf("%q is in the tombstone list, but is removed or not marked as listed", e.key())
		}
	}
	switch keys := len(s.order) - holes; {
	case s.holes != holes:
		return fmt.Errorf("count of holes is %d, want %d", s.holes, holes)
	case s.entries.count != keys:
		return fmt.Errorf("hash table has %d keys, but the arrival order has %d", s.entries.count, keys)
	case s.live != live:
		return fmt.Errorf("count of live keys is %d, want %d", s.live, live)
	case 2*s.gone > keys:
		return fmt.Errorf("table of %d keys was not compacted after %d removals", keys, s.gone)
	case len(s.deleted) != listed:
		return fmt.Errorf("tombstone list has %d keys, but %d are marked as listed", len(s.deleted), listed)
	}
	return cmp.Or(s.entries.check(), s.expiring.check(s.order), s.system.check(s), s.keyIndex.check(&s.entries, s.system.all))
}
