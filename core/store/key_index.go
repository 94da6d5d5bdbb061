package store

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// keyIndex holds the client keys of a store in byte order. Each attached table reports its changes to the index. Tables are
// attached from their creation, except that a full state transfer and the removal of slots affect too many keys for one
// step. SortKeys then attaches one table after another.
type keyIndex struct {
	keyTree
	slots    shard.Set  // those whose tables have been attached
	unsorted shard.Set  // those with keys that the tree lacks
	loading  shard.Slot // the one that SortKeys attached last
	pending  []arrival  // its entries from before then that have yet to be inserted

	summarized shard.Set // the slots whose keys the summaries in the tree describe
}

const (
	minFanout = 3   // both halves of a split node need two elements
	maxFanout = 128 // bounds the elements that one insertion moves
)

// resetIndex replaces the index with an empty one, and begins to fill it.
func (s *Store) resetIndex() {
	// One call to List can cross a run of tombstones, including the leaves at both of its ends.
	fanout := min(max(s.limits.Listed/2, minFanout), maxFanout)
	s.index = keyIndex{keyTree: keyTree{root: new(treeNode), fanout: fanout}}
	for slot, st := range s.tables.all {
		st.index = nil
		s.index.unsorted.Add(slot)
	}
	s.index.load(&s.tables, s.limits.Sorted)
}

// HasUnsortedKeys reports whether SortKeys has work, which only Install, SetLimits and the removal of slots leave.
func (s *Store) HasUnsortedKeys() bool { return !s.index.unsorted.IsEmpty() }

// SortKeys reports whether the index that List needs has all keys of the slots, after a bounded amount of sorting if it
// lacks some.
func (s *Store) SortKeys(slots *shard.Set) bool {
	if s.index.unsorted.Intersects(slots) {
		s.index.load(&s.tables, s.limits.Sorted)
	}
	return !s.index.unsorted.Intersects(slots)
}

// load inserts up to limit of the keys that the index lacks.
func (x *keyIndex) load(tables *slotTables, limit int) {
	if len(x.pending) > 0 {
		limit = x.insertPending(limit)
	}
	for slot, st := range tables.all {
		if len(x.pending) > 0 {
			break
		}
		if st.index == nil {
			x.attach(slot, st)
			x.loading = slot
			x.pending = slices.Clone(st.order)
			limit = x.insertPending(limit)
		}
	}
}

// attach makes the table of a slot report its changes.
func (x *keyIndex) attach(slot shard.Slot, st *slotTable) {
	st.index = x
	x.slots.Add(slot)
}

// insertPending inserts up to limit pending keys, and returns the rest of the limit.
func (x *keyIndex) insertPending(limit int) int {
	for i, a := range x.pending {
		if !a.isClientKey() {
			continue
		}
		if limit == 0 {
			x.pending = x.pending[i:]
			return 0
		}
		x.insert(a.entry)
		limit--
	}
	x.pending = nil
	var loaded shard.Set
	loaded.Add(x.loading)
	x.unsorted = x.unsorted.Minus(&loaded)
	return limit
}

// isClientKey reports whether a refers to a client's key that has not been removed.
func (a arrival) isClientKey() bool {
	return a.entry != nil && a.entry.index >= 0 && !shard.IsSystemKey(a.entry.key())
}

// unload removes the keys of a slot whose table st is about to be replaced.
func (x *keyIndex) unload(slot shard.Slot, st *slotTable) {
	for e := range st.all {
		x.remove(e)
	}
	if x.loading == slot {
		x.pending = nil
	}
	x.unsorted.Add(slot)
}

// CountRange returns the number of keys and tombstones in r, apart from those that are not sorted yet.
func (s *Store) CountRange(r Range) int {
	return s.index.root.countIn(r.interval())
}

// checkIndex returns an error if the index is malformed, or does not hold exactly the client keys of the attached
// tables.
func (s *Store) checkIndex() (err error) {
	x := &s.index
	want := 0
	var attached, unsorted shard.Set
	for slot, st := range s.tables.all {
		if st.index == x {
			want += st.entries.count - st.system.all
			attached.Add(slot)
		}
		if st.index != x || slot == x.loading && len(x.pending) > 0 {
			unsorted.Add(slot)
		}
	}
	if unsorted != x.unsorted || !x.slots.Contains(&attached) {
		return fmt.Errorf("key index covers the slots %v and lacks keys of %v, want %v and %v", x.slots, x.unsorted, attached, unsorted)
	}
	for _, a := range x.pending {
		if a.isClientKey() {
			want--
		}
	}
	if x.root.count != want {
		return fmt.Errorf("key index has %d keys, want %d", x.root.count, want)
	}
	x.root.nodes(func(n *treeNode) bool {
		for _, e := range n.entries {
			if found, _ := s.find(string(e.key())); found != e {
				err = fmt.Errorf("key index has key %q, which is not in its slot's hash table", e.key())
				return false
			}
		}
		err = cmp.Or(n.checkInvariants(x.fanout), s.checkAbsence(n))
		return err == nil
	})
	return err
}
