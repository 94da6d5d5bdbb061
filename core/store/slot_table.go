package store

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// slotTable holds the versions of one slot. The zero value is empty.
type slotTable struct {
	entries        hashTable
	live           int       // number of keys that are not deleted
	bytes          uint64    // memory of the entries, except for system keys
	tombstoneBytes uint64    // the part of bytes that tombstones take
	order          []arrival // the current versions in order of arrival, with holes for superseded ones
	holes          int       // number of holes in order
	floor          uint64    // nothing in the table is durable before this log position
	index          *keyIndex // the index that this table keeps up to date, or nil
	deleted        []*entry  // all tombstones, and some keys that have been written again since
	expiring       expiryQueue
	system         systemKeys
	open           *openTransactions // set by the Store; nil in a state transfer that has not been installed
	gone           int               // keys removed since memory was last released

	usage        Usage
	minColdBytes int      // see Limits
	ejector      *ejector // that of the Store; nil in a state transfer that has not been installed
	clock        []*entry // the entries with the flag entryEjectable, and some that have lost it
	hasClock     bool     // false until Eject first visits the table, so that clock costs nothing while all values fit
}

// arrival is an element of a slot table's arrival order. The store numbers versions as it receives them, so that state
// transfers and watches can find the recent ones without a full scan.
type arrival struct {
	number uint64
	entry  *entry // nil if superseded
}

// durableAt returns the position in the node's write-ahead log from which the entry e is durable.
func (s *slotTable) durableAt(e *entry) uint64 { return max(e.position(), s.floor) }

// storeIfNewer stores v unless its key already has a version that wins the conflict. In either case the key moves to
// the end of the arrival order, with the given number.
func (s *slotTable) storeIfNewer(v *Version, position, number uint64, w watermark) PutResult {
	e := s.entries.get(v.Key)
	if e == nil {
		s.moveToEndOfArrivals(s.add(v, position), number)
		return Stored
	}
	s.moveToEndOfArrivals(e, number)
	here := e.version()
	if here.IsCounterOrSet() || v.IsCounterOrSet() {
		return s.mergeVersion(e, &here, v, position)
	}
	order := v.Compare(&here)
	switch {
	case order < 0 && !w.allowsOlderVersion(&here, v):
		return Loser
	case order == 0:
		return Present
	}
	s.replace(e, v, position)
	return Stored
}

// mergeVersion stores the result of merging v with here, the current version of the entry e. storeIfNewer calls it for
// counters and sets.
func (s *slotTable) mergeVersion(e *entry, here, v *Version, position uint64) PutResult {
	joined := MergeVersions(here, v)
	if joined == here {
		return Loser
	}
	s.replace(e, joined, position)
	if joined == v {
		return Stored
	}
	return Joined
}

// stageTransferredVersion stores a version received in a state transfer, replacing any version of that key that the
// source sent earlier.
func (s *slotTable) stageTransferredVersion(v *Version) {
	e := s.entries.get(v.Key)
	if e == nil {
		e = s.add(v, 0)
	} else {
		s.replace(e, v, 0)
	}
	s.moveToEndOfArrivals(e, 0)
}

// add creates the entry for a new key.
func (s *slotTable) add(v *Version, position uint64) *entry {
	if s.entries.isFull() {
		s.entries = newHashTable(s.order, s.entries.count*3/2+1)
	}
	e := &entry{index: -1, expiry: -1}
	s.write(e, v, position)
	s.entries.add(e)
	if shard.IsSystemKey(v.Key) {
		s.system.update(e, v, true, false)
	} else if s.index != nil {
		s.index.insert(e)
	}
	s.live += oneIfLive(v.Deleted)
	s.trackTombstone(e)
	s.expiring.schedule(e, v)
	return e
}

// replace makes v the current version of the existing entry e, and updates the table's counts and indexes.
func (s *slotTable) replace(e *entry, v *Version, position uint64) {
	if shard.IsSystemKey(v.Key) {
		s.system.update(e, v, false, !e.isDeleted())
	} else if s.index != nil && (e.isDeleted() || e.expires()) {
		s.index.discardAbsences(e.key())
	}
	s.live += oneIfLive(v.Deleted) - oneIfLive(e.isDeleted())
	s.rewrite(e, v, position)
	s.trackTombstone(e)
	s.expiring.schedule(e, v)
}

// trackTombstone adds e to the table's list of tombstones, if it is a tombstone and not yet listed.
func (s *slotTable) trackTombstone(e *entry) {
	if e.isDeleted() && !e.inTombstoneList() {
		e.setFlag(entryInTombstoneList, true)
		s.deleted = append(s.deleted, e)
	}
}

// reserve allocates space for keys in an empty table.
func (s *slotTable) reserve(keys int) {
	s.entries = newHashTable(nil, keys+keys/8)
	s.order = make([]arrival, 0, keys+keys/8)
}

// oneIfLive returns 1 for a value and 0 for a tombstone.
func oneIfLive(deleted bool) int {
	if deleted {
		return 0
	}
	return 1
}

// moveToEndOfArrivals makes e the most recently received entry of the table, and gives it the sequence number number.
// That number is 0 in a state transfer that has not been installed yet.
func (s *slotTable) moveToEndOfArrivals(e *entry, number uint64) {
	if e.index >= 0 {
		s.order[e.index].entry = nil
		s.holes++
	}
	if len(s.order) == cap(s.order) {
		s.makeRoomForArrival(number != 0)
	}
	e.index = int32(len(s.order))
	s.order = append(s.order, arrival{number: number, entry: e})
	if s.holes > 16 && s.holes > len(s.order)/2 {
		s.compactArrivals()
	}
}

// makeRoomForArrival makes space in s.order, the list of entries in arrival order, when it is full. It compacts the
// slice if many elements are unused (holes), and otherwise grows it by a quarter; with the growth of append, an
// overwritten key could take up to four elements. numbered is false for a state transfer that has not been installed,
// which is never compacted here: replaceTable numbers its holes too, and arrival numbers must not depend on the
// capacity of a slice.
func (s *slotTable) makeRoomForArrival(numbered bool) {
	if numbered && s.holes > len(s.order)/4 {
		s.compactArrivals()
		return
	}
	s.order = append(slices.Grow([]arrival(nil), len(s.order)+len(s.order)/4+4), s.order...)
}

// compactArrivals removes the unused elements that overwritten versions have left in the list of entries in arrival
// order.
func (s *slotTable) compactArrivals() {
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

// arrivalsSince returns the entries that the store received with the given arrival number or later, in order of
// arrival.
func (s *slotTable) arrivalsSince(number uint64) []arrival {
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

// checkInvariants returns an error if the table's counts and indexes are inconsistent with its entries.
func (s *slotTable) checkInvariants() error {
	live := 0
	holes := 0
	listed := 0
	bytes := uint64(0)
	inTombstones := uint64(0)
	for i, a := range s.order {
		e := a.entry
		switch {
		case i > 0 && a.number < s.order[i-1].number:
			return fmt.Errorf("a slot's keys are not listed in the order in which they were received: sequence number %d follows %d",
				a.number, s.order[i-1].number)
		case e == nil:
			holes++
			continue
		case int(e.index) != i || s.entries.get(string(e.key())) != e:
			return fmt.Errorf("key %q is at index %d of the slot's list of keys in order of last write, "+
				"but its entry records index %d or is missing from the hash table",
				e.key(), i, e.index)
		case e.isDeleted() && !e.inTombstoneList():
			return fmt.Errorf("tombstone %q is missing from the tombstone list", e.key())
		case e.inTombstoneList():
			listed++
		}
		live += oneIfLive(e.isDeleted())
		if !shard.IsSystemKey(e.key()) {
			bytes += e.memory()
			inTombstones += e.tombstoneMemory()
		}
	}
	for _, e := range s.deleted {
		if !e.inTombstoneList() || e.index < 0 {
			return fmt.Errorf("key %q is in the tombstone list, but its entry was removed or lacks the inTombstoneList flag", e.key())
		}
	}
	switch keys := len(s.order) - holes; {
	case s.holes != holes:
		return fmt.Errorf("the slot's list of keys in order of last write counts %d gaps left by overwritten or removed keys, want %d",
			s.holes, holes)
	case s.entries.count != keys:
		return fmt.Errorf("hash table has %d keys, but the slot's list of entries in arrival order has %d", s.entries.count, keys)
	case s.live != live:
		return fmt.Errorf("count of live keys is %d, want %d", s.live, live)
	case s.bytes != bytes:
		return fmt.Errorf("count of bytes is %d, want %d", s.bytes, bytes)
	case s.tombstoneBytes != inTombstones:
		return fmt.Errorf("count of bytes in tombstones is %d, want %d", s.tombstoneBytes, inTombstones)
	case 2*s.gone > keys:
		return fmt.Errorf("a slot's table of %d keys should have been shrunk after %d removals", keys, s.gone)
	case len(s.deleted) != listed:
		return fmt.Errorf("tombstone list has %d keys, but %d entries have the inTombstoneList flag", len(s.deleted), listed)
	}
	return cmp.Or(s.entries.checkInvariants(), s.expiring.checkInvariants(s.order), s.system.checkInvariants(s))
}
