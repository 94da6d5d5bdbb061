package store

import (
	"bytes"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// keyIndex holds the keys of a slot table in byte order, for listing them. It costs nothing until the first listing,
// which builds it incrementally, a little with each call to Store.List. Afterwards a new key is appended unsorted, and
// the next call moves it into place. Updates of existing keys do not affect the index. The zero value is for a table
// that is not being listed.
type keyIndex struct {
	enabled bool // the index is being maintained
	all     []*entry
	sorted  int  // length of the sorted prefix of all
	next    int  // where the last call to List stopped: before the key at this index
	moved   bool // next may be out of date
}

// add appends a key that is new in the table.
func (n *keyIndex) add(e *entry) {
	if n.enabled {
		n.all = append(n.all, e)
	}
}

// Range selects the keys of a listing, and their order.
type Range struct {
	Prefix  string // only keys with this prefix
	After   string // only keys greater than this one
	End     string // if not empty, only keys less than this one
	Reverse bool   // descending order
}

// Contains reports whether r selects key.
func (r *Range) Contains(key string) bool {
	return strings.HasPrefix(key, r.Prefix) && key > r.After && (r.End == "" || key < r.End)
}

// cursor returns the bound at which a listing of r starts.
func (r *Range) cursor() *string {
	if r.Reverse {
		return &r.End
	}
	return &r.After
}

// seekKey returns the key before which a listing of r starts, or "" if it starts after all keys.
func (r *Range) seekKey() string {
	if !r.Reverse {
		return max(r.Prefix, r.After+"\x00") // the smallest key greater than After
	}
	beyond := []byte(r.Prefix) // becomes the smallest key that follows all keys with the prefix
	for len(beyond) > 0 && beyond[len(beyond)-1] == 0xff {
		beyond = beyond[:len(beyond)-1]
	}
	if len(beyond) == 0 {
		return r.End
	}
	if beyond[len(beyond)-1]++; r.End != "" && r.End < string(beyond) {
		return r.End
	}
	return string(beyond)
}

// listingPosition is the position at which the last call to Store.List ended. The next call usually starts there, and
// can then reuse the heap of each table's next key.
type listingPosition struct {
	slots shard.Set
	rest  Range            // the keys that remain
	heads []nextKeyOfTable // a heap, with the next key first; nil before the first call
}

// buildKeyIndex starts maintaining the key index of a table.
func (s *slotTable) buildKeyIndex() {
	s.keyIndex = keyIndex{enabled: true, moved: true, all: make([]*entry, 0, s.entries.count+s.entries.count/8)}
	for e := range s.all {
		if s.system.all == 0 || !shard.IsSystemKey(e.key()) {
			s.keyIndex.all = append(s.keyIndex.all, e)
		}
	}
}

// compareEntryKeys orders entries by the bytes of their keys.
func compareEntryKeys(a, b *entry) int { return bytes.Compare(a.key(), b.key()) }

// sortNewKeys moves up to limit unsorted keys into place, and returns their number.
func (n *keyIndex) sortNewKeys(limit int) int {
	fresh := slices.Clone(n.all[n.sorted:min(n.sorted+limit, len(n.all))])
	slices.SortFunc(fresh, compareEntryKeys)
	// Merge the new keys into the sorted ones from the end, shifting each greater key up by the number of keys still to
	// be inserted.
	end := n.sorted
	for i, e := range slices.Backward(fresh) {
		at, _ := slices.BinarySearchFunc(n.all[:end], e, compareEntryKeys)
		copy(n.all[at+i+1:], n.all[at:end])
		n.all[at+i] = e
		end = at
	}
	n.sorted, n.moved = n.sorted+len(fresh), true
	return len(fresh)
}

// searchKey returns the index of the first key that is not less than from. The empty string follows all keys.
func (n *keyIndex) searchKey(from string) int {
	if from == "" {
		return len(n.all)
	}
	after := func(i int) bool { return i == len(n.all) || string(n.all[i].key()) >= from }
	if i := n.next; i <= len(n.all) && after(i) && (i == 0 || !after(i-1)) {
		return i
	}
	return sort.Search(len(n.all), after)
}

// nextKeyOfTable is the next key that one slot table contributes to a listing.
type nextKeyOfTable struct {
	key   string
	table *slotTable
}

// List calls yield for the current versions, including tombstones, of the keys in slots that begin with prefix and
// are greater than after. It yields them in byte order, each with the log position at which it is durable, until
// yield returns false. It returns the last key that it passed, and whether the listing is complete. To bound its work
// it may stop early, even before the first key; the next call then continues.
func (s *Store) List(slots *shard.Set, prefix, after string, yield func(*Version, uint64) bool) (up string, last bool) {
	return s.ListRange(slots, Range{Prefix: prefix, After: after}, yield)
}

// ListRange is like List, for the keys and the order of r. To continue, set r.After to up, or r.End if r.Reverse is
// true.
func (s *Store) ListRange(slots *shard.Set, r Range, yield func(*Version, uint64) bool) (up string, last bool) {
	if !s.SortKeys(slots) {
		return *r.cursor(), false
	}
	var u slabAllocator
	s.seekAllTables(slots, r, &u)
	l := &s.listing
	heads, cursor, step := l.heads, l.rest.cursor(), 1
	if r.Reverse {
		step = -1
	}
	for looked := 0; len(heads) > 0; looked++ {
		top := &heads[0]
		e := top.table.keyIndex.nextEntry(r.Reverse)
		if looked == s.limits.Listed || !yield(u.copyVersion(e), top.table.durableAt(e)) {
			l.heads = heads
			return *cursor, false
		}
		*cursor = top.key
		top.table.keyIndex.next += step
		var more bool
		if top.key, more = top.table.keyIndex.nextKey(&r, &u); !more {
			heads[0] = heads[len(heads)-1]
			heads = heads[:len(heads)-1]
		}
		siftDown(heads, 0, r.Reverse)
	}
	l.heads = heads
	return *cursor, true
}

// seekAllTables finds the first key of r in each table, and builds a heap of these keys. When it continues the
// previous listing, it searches only the tables that have changed since.
func (s *Store) seekAllTables(slots *shard.Set, r Range, u *slabAllocator) {
	from, l := r.seekKey(), &s.listing
	goesOn := l.heads != nil && l.slots == *slots && l.rest == r
	heads := l.heads[:0]
	if goesOn {
		heads = slices.DeleteFunc(l.heads, func(h nextKeyOfTable) bool {
			return h.table.keyIndex.moved || s.tables.at(shard.SlotOf(h.key)) != h.table // the table has been replaced
		})
	}
	before := len(heads)
	for slot, st := range s.tables.all {
		if !slots.Has(slot) || goesOn && !st.keyIndex.moved {
			continue
		}
		st.keyIndex.next, st.keyIndex.moved = st.keyIndex.searchKey(from), false
		if key, ok := st.keyIndex.nextKey(&r, u); ok {
			heads = append(heads, nextKeyOfTable{key, st})
		}
	}
	if !goesOn || len(heads) != before || before != len(l.heads) {
		for i := len(heads)/2 - 1; i >= 0; i-- {
			siftDown(heads, i, r.Reverse)
		}
	}
	*l = listingPosition{slots: *slots, rest: r, heads: heads}
}

// nextEntry returns the entry at which a listing continues in this index, or nil.
func (n *keyIndex) nextEntry(reverse bool) *entry {
	i := n.next
	if reverse {
		i--
	}
	if i < 0 || i >= len(n.all) {
		return nil
	}
	return n.all[i]
}

// nextKey returns the key at which a listing of r continues in this index, if there is one.
func (n *keyIndex) nextKey(r *Range, u *slabAllocator) (key string, ok bool) {
	e := n.nextEntry(r.Reverse)
	if e == nil {
		return "", false
	}
	key = u.copyKey(e)
	return key, r.Contains(key)
}

// siftDown moves heads[i] down to its position in a min-heap or, if reverse is true, a max-heap. All keys differ.
func siftDown(heads []nextKeyOfTable, i int, reverse bool) {
	for {
		least := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(heads); child++ {
			if (heads[child].key < heads[least].key) != reverse {
				least = child
			}
		}
		if least == i {
			return
		}
		heads[i], heads[least] = heads[least], heads[i]
		i = least
	}
}

// SortKeys does a bounded amount of the sorting that List needs, and reports whether the indexes of all the slots are
// fully sorted.
func (s *Store) SortKeys(slots *shard.Set) bool {
	left := s.limits.Sorted
	for slot, st := range s.tables.all {
		if !slots.Has(slot) {
			continue
		}
		if !st.keyIndex.enabled {
			st.buildKeyIndex()
		}
		if st.keyIndex.sorted == len(st.keyIndex.all) {
			continue
		}
		if left == 0 {
			return false
		}
		left -= st.keyIndex.sortNewKeys(left)
		if st.keyIndex.sorted < len(st.keyIndex.all) {
			return false
		}
	}
	return true
}

// HasListingOrWatchState reports whether the store keeps any state for listings or watchers.
func (s *Store) HasListingOrWatchState() bool {
	for _, st := range s.tables.all {
		if st.keyIndex.enabled {
			return true
		}
	}
	return s.expiryLog.enabled || s.listing.heads != nil
}

// checkInvariants returns an error if the index does not hold exactly the client keys of entries, or its sorted prefix
// is out of order. systemKeys is the number of other keys in entries.
func (n *keyIndex) checkInvariants(entries *hashTable, systemKeys int) error {
	if want := entries.count - systemKeys; n.enabled && len(n.all) != want || !n.enabled && len(n.all) != 0 {
		return fmt.Errorf("sorted key index has %d keys, but the slot's hash table has %d", len(n.all), want)
	}
	for i, e := range n.all {
		if entries.get(string(e.key())) != e {
			return fmt.Errorf("sorted key index has key %q, which is not in the slot's hash table", e.key())
		}
		if i > 0 && i < n.sorted && compareEntryKeys(n.all[i-1], e) >= 0 {
			return fmt.Errorf("key index is not sorted: %q follows %q", e.key(), n.all[i-1].key())
		}
	}
	return nil
}

// checkListing returns an error if the saved position of the last listing is inconsistent with the key indexes.
func (s *Store) checkListing() error {
	heads := s.listing.heads
	for i, h := range heads {
		if i > 0 && (h.key < heads[(i-1)/2].key) != s.listing.rest.Reverse {
			return fmt.Errorf("the heap that merges slots for a key listing is out of order: key %q precedes key %q", heads[(i-1)/2].key, h.key)
		}
		if h.table.keyIndex.moved || s.tables.at(shard.SlotOf(h.key)) != h.table {
			continue // the next call to List searches this table again
		}
		if next, _ := h.table.keyIndex.nextKey(&s.listing.rest, new(slabAllocator)); next != h.key {
			return fmt.Errorf("key listing would continue with key %q in a slot whose next key is %q", h.key, next)
		}
	}
	return nil
}

// FreeKeyIndexes frees the sorted key indexes that List has built. Call it when keys are no longer being listed.
func (s *Store) FreeKeyIndexes() {
	s.listing = listingPosition{}
	for _, st := range s.tables.all {
		st.keyIndex = keyIndex{}
	}
}
