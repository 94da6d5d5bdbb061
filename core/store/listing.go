package store

import (
	"bytes"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// keyIndex holds the keys of a slot table in byte order, for listings. The first listing builds it incrementally, a
// little with each part; until then it costs nothing. Afterwards a new key is appended unsorted, and the next part
// moves it into place. Updates of existing keys do not affect it. The zero value is for a table that is not being
// listed.
type keyIndex struct {
	kept   bool // the index is being maintained
	all    []*entry
	sorted int  // length of the sorted prefix of all
	next   int  // index of the first key after the last part
	moved  bool // next may be out of date
}

// add appends a key that is new in the table.
func (n *keyIndex) add(e *entry) {
	if n.kept {
		n.all = append(n.all, e)
	}
}

// listing is the position at which the last part ended. The next part usually starts there, and can reuse the heap of
// heads.
type listing struct {
	slots         shard.Set
	prefix, after string
	heads         []head // nil if there was no previous part
}

// buildKeyIndex starts maintaining the key index of a table.
func (s *slotTable) buildKeyIndex() {
	s.keyIndex = keyIndex{kept: true, moved: true, all: make([]*entry, 0, s.entries.count+s.entries.count/8)}
	for e := range s.all {
		if s.system.all == 0 || !shard.IsHidden(e.key()) {
			s.keyIndex.all = append(s.keyIndex.all, e)
		}
	}
}

func byKey(a, b *entry) int { return bytes.Compare(a.key(), b.key()) }

// sort moves up to most unsorted keys into place, and returns their number.
func (n *keyIndex) sort(most int) int {
	fresh := slices.Clone(n.all[n.sorted:min(n.sorted+most, len(n.all))])
	slices.SortFunc(fresh, byKey)
	// Merge from the end: greater keys shift up by the number of keys still to be inserted.
	end := n.sorted
	for i, e := range slices.Backward(fresh) {
		at, _ := slices.BinarySearchFunc(n.all[:end], e, byKey)
		copy(n.all[at+i+1:], n.all[at:end])
		n.all[at+i] = e
		end = at
	}
	n.sorted, n.moved = n.sorted+len(fresh), true
	return len(fresh)
}

// find returns the index of the first key that is not less than from.
func (n *keyIndex) find(from string) int {
	after := func(i int) bool { return i == len(n.all) || string(n.all[i].key()) >= from }
	if i := n.next; i <= len(n.all) && after(i) && (i == 0 || !after(i-1)) {
		return i
	}
	return sort.Search(len(n.all), after)
}

// head is the next key of one table in a listing.
type head struct {
	key   string
	table *slotTable
}

// List calls yield for the current versions, including tombstones, of the keys in slots that begin with prefix and
// are greater than after. It yields them in byte order, each with the log position at which it is durable, until
// yield returns false. It returns the last key that it passed, and whether the listing is complete. To bound its work
// it may stop early, even before the first key; the next call then continues.
func (s *Store) List(slots *shard.Set, prefix, after string, yield func(*Version, uint64) bool) (up string, last bool) {
	if !s.sortKeys(slots) {
		return after, false
	}
	var u unpacker
	s.seekHeads(slots, prefix, after, &u)
	l := &s.listing
	heads := l.heads
	for looked := 0; len(heads) > 0; looked++ {
		top := &heads[0]
		e := top.table.keyIndex.all[top.table.keyIndex.next]
		if looked == s.limits.Listed || !yield(u.version(e), top.table.durableAt(e)) {
			l.heads = heads
			return l.after, false
		}
		l.after = top.key
		top.table.keyIndex.next++
		var more bool
		if top.key, more = top.table.keyIndex.head(prefix, &u); !more {
			heads[0] = heads[len(heads)-1]
			heads = heads[:len(heads)-1]
		}
		siftDown(heads, 0)
	}
	l.heads = heads
	return l.after, true
}

// seekHeads finds the first key greater than after in each table. When it continues the last part, it searches only
// the tables that have changed.
func (s *Store) seekHeads(slots *shard.Set, prefix, after string, u *unpacker) {
	from := prefix
	if after >= prefix {
		from = after + "\x00" // the smallest key greater than after
	}
	l := &s.listing
	goesOn := l.heads != nil && l.slots == *slots && l.prefix == prefix && l.after == after
	heads := l.heads[:0]
	if goesOn {
		heads = slices.DeleteFunc(l.heads, func(h head) bool {
			return h.table.keyIndex.moved || s.tables.at(shard.SlotOf(h.key)) != h.table // the table has been replaced
		})
	}
	before := len(heads)
	for slot, st := range s.tables.all {
		if !slots.Has(slot) || goesOn && !st.keyIndex.moved {
			continue
		}
		st.keyIndex.next, st.keyIndex.moved = st.keyIndex.find(from), false
		if key, ok := st.keyIndex.head(prefix, u); ok {
			heads = append(heads, head{key, st})
		}
	}
	if !goesOn || len(heads) != before || before != len(l.heads) {
		for i := len(heads)/2 - 1; i >= 0; i-- {
			siftDown(heads, i)
		}
	}
	*l = listing{slots: *slots, prefix: prefix, after: after, heads: heads}
}

// head returns the key at next, if there is one and it begins with prefix.
func (n *keyIndex) head(prefix string, u *unpacker) (key string, ok bool) {
	if n.next == len(n.all) {
		return "", false
	}
	key = u.key(n.all[n.next])
	return key, strings.HasPrefix(key, prefix)
}

// siftDown moves heads[i] down to its position in a min-heap.
func siftDown(heads []head, i int) {
	for {
		least := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(heads); child++ {
			if heads[child].key < heads[least].key {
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

// sortKeys does a bounded amount of sorting, and reports whether the indexes of all the slots are fully sorted.
func (s *Store) sortKeys(slots *shard.Set) bool {
	left := s.limits.Sorted
	for slot, st := range s.tables.all {
		if !slots.Has(slot) {
			continue
		}
		if !st.keyIndex.kept {
			st.buildKeyIndex()
		}
		if st.keyIndex.sorted == len(st.keyIndex.all) {
			continue
		}
		if left == 0 {
			return false
		}
		left -= st.keyIndex.sort(left)
		if st.keyIndex.sorted < len(st.keyIndex.all) {
			return false
		}
	}
	return true
}

// IsFollowed reports whether the store keeps any state for listings or watchers.
func (s *Store) IsFollowed() bool {
	for _, st := range s.tables.all {
		if st.keyIndex.kept {
			return true
		}
	}
	return s.expiryLog.kept || s.listing.heads != nil
}

// check is the part of Store.Check for the key index of one table.
func (n *keyIndex) check(entries *hashTable, hidden int) error {
	if want := entries.count - hidden; n.kept && len(n.all) != want || !n.kept && len(n.all) != 0 {
		return fmt.Errorf("key index has %d keys, but the table has %d", len(n.all), want)
	}
	for i, e := range n.all {
		if entries.get(string(e.key())) != e {
			return fmt.Errorf("key index has %q, which is not in the table", e.key())
		}
		if i > 0 && i < n.sorted && byKey(n.all[i-1], e) >= 0 {
			return fmt.Errorf("key index is not sorted: %q follows %q", e.key(), n.all[i-1].key())
		}
	}
	return nil
}

// checkListing is the part of Check for the position of the last listing.
func (s *Store) checkListing() error {
	heads := s.listing.heads
	for i, h := range heads {
		if i > 0 && h.key < heads[(i-1)/2].key {
			return fmt.Errorf("listing heap is not ordered: %q precedes %q", heads[(i-1)/2].key, h.key)
		}
		if h.table.keyIndex.moved || s.tables.at(shard.SlotOf(h.key)) != h.table {
			continue // the next part seeks it again
		}
		if next, _ := h.table.keyIndex.head(s.listing.prefix, new(unpacker)); next != h.key {
			return fmt.Errorf("listing heap has %q, but the slot's next key is %q", h.key, next)
		}
	}
	return nil
}

// Unlist discards the key indexes. Call it when keys are no longer being listed.
func (s *Store) Unlist() {
	s.listing = listing{}
	for _, st := range s.tables.all {
		st.keyIndex = keyIndex{}
	}
}
