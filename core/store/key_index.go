package store

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// keyIndex holds the client keys of the slots that are being listed, in byte order. A store has none until the first
// listing. SortKeys then attaches one table after another, and each attached table reports its changes to the index.
type keyIndex struct {
	keyTree
	slots    shard.Set  // the slots that listings have requested
	complete bool       // the tree has all their keys
	loading  *slotTable // the table that was attached last
	pending  []arrival  // its entries from before then that have yet to be inserted
}

const (
	minFanout = 3   // both halves of a split node need two elements
	maxFanout = 128 // bounds the elements that one insertion moves
)

// SortKeys does a bounded amount of the sorting that List needs, and reports whether the index has all keys of the
// slots. Writes keep it that way.
func (s *Store) SortKeys(slots *shard.Set) bool {
	if s.index == nil {
		// One call to List can cross a run of tombstones, including the leaves at both of its ends.
		fanout := min(max(s.limits.Listed/2, minFanout), maxFanout)
		s.index = &keyIndex{keyTree: keyTree{root: new(treeNode), fanout: fanout}}
	}
	x := s.index
	if !x.complete || !x.slots.Contains(slots) {
		x.slots = x.slots.Union(slots)
		x.complete = x.load(&s.tables, s.limits.Sorted)
	}
	return x.complete
}

// load inserts up to limit of the keys that the index lacks, and reports whether it then has all.
func (x *keyIndex) load(tables *slotTables, limit int) bool {
	limit = x.insertPending(limit)
	for slot, st := range tables.all {
		if len(x.pending) > 0 {
			break
		}
		if st.index == nil && x.slots.Has(slot) {
			st.index = x
			x.loading = st
			x.pending = slices.Clone(st.order)
			limit = x.insertPending(limit)
		}
	}
	return len(x.pending) == 0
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
	return limit
}

// isClientKey reports whether a refers to a client's key that has not been removed.
func (a arrival) isClientKey() bool {
	return a.entry != nil && a.entry.index >= 0 && !shard.IsSystemKey(a.entry.key())
}

// unload removes the keys of an attached table that is about to be replaced.
func (x *keyIndex) unload(st *slotTable) {
	for e := range st.all {
		x.remove(e)
	}
	if x.loading == st {
		x.loading = nil
		x.pending = nil
	}
	x.complete = false
}

// CountPrefix returns the number of keys and tombstones that begin with prefix, or limit if there are more. It covers
// the slots that have been passed to List or SortKeys. indexed is false if the index is not ready; CountPrefix does not
// build it.
func (s *Store) CountPrefix(prefix string, limit int) (count int, indexed bool) {
	if s.index == nil || !s.index.complete {
		return 0, false
	}
	r := Range{Prefix: prefix}
	return min(s.index.root.countIn(r.interval()), limit), true
}

// FreeKeyIndexes frees the sorted key index that List has built. Call it when keys are no longer being listed.
func (s *Store) FreeKeyIndexes() {
	s.index = nil
	for _, st := range s.tables.all {
		st.index = nil
	}
}

// checkIndex returns an error if the index is malformed, or does not hold exactly the client keys of the attached
// tables.
func (s *Store) checkIndex() (err error) {
	x := s.index
	for slot, st := range s.tables.all {
		if st.index != nil && st.index != x {
			return fmt.Errorf("slot %d is attached to a key index that the store has freed", slot)
		}
	}
	if x == nil {
		return nil
	}
	want := 0
	for slot, st := range s.tables.all {
		if st.index == x {
			want += st.entries.count - st.system.all
		} else if x.complete && x.slots.Has(slot) {
			return fmt.Errorf("key index is marked as complete, but lacks slot %d", slot)
		}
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
