package store

import (
	"bytes"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// keyIndex are the keys of a shelf in the order of their bytes, for those who list them. They are made by the first listing, a
// few with each part of it, and cost nothing before. From then on a new key waits at the end until the next part
// puts it in its place; what happens to a key that is there already changes nothing. The zero value is that of a shelf
// that nobody lists.
type keyIndex struct {
	kept   bool // new keys are added
	all    []*entry
	sorted int  // how many of all, from the first on, are in order
	next   int  // place of the first key behind the last part
	moved  bool // next may be another one by now
}

// add takes a key that is new on the shelf.
func (n *keyIndex) add(e *entry) {
	if n.kept {
		n.all = append(n.all, e)
	}
}

// listing is where the last part ended. Mostly the next one begins there, and finds the heads of the shelves in their heap.
type listing struct {
	slots         shard.Set
	prefix, after string
	heads         []head // nil: there was none
}

// buildKeyIndex begins to keep the keys of a shelf.
func (s *slotTable) buildKeyIndex() {
	s.keyIndex = keyIndex{kept: true, moved: true, all: make([]*entry, 0, s.entries.count+s.entries.count/8)}
	for e := range s.all {
		if s.system.all == 0 || !shard.IsHidden(e.key()) {
			s.keyIndex.all = append(s.keyIndex.all, e)
		}
	}
}

func byKey(a, b *entry) int { return bytes.Compare(a.key(), b.key()) }

// sort puts at most a number of keys in their places, and returns how many it were.
func (n *keyIndex) sort(most int) int {
	fresh := slices.Clone(n.all[n.sorted:min(n.sorted+most, len(n.all))])
	slices.SortFunc(fresh, byKey)
	// From the last one on: what is greater moves up by as many places as there are keys to come.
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

// find returns the first place whose key is not less than from.
func (n *keyIndex) find(from string) int {
	after := func(i int) bool { return i == len(n.all) || string(n.all[i].key()) >= from }
	if i := n.next; i <= len(n.all) && after(i) && (i == 0 || !after(i-1)) {
		return i
	}
	return sort.Search(len(n.all), after)
}

// head is the next key of a shelf in a listing.
type head struct {
	key   string
	table *slotTable
}

// List calls yield for the current versions, tombstones too, of the keys in some slots that begin with prefix and come after
// a key, in the order of their bytes, each with the log position that made it durable, until yield refuses one. It returns up to
// which key it came, and whether none are left. It may end before there is any reason to: then the next call goes on.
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

// seekHeads finds the first key behind after on every shelf, or on those alone where it may be another one than at the end of
// the last part.
func (s *Store) seekHeads(slots *shard.Set, prefix, after string, u *unpacker) {
	from := prefix
	if after >= prefix {
		from = after + "\x00" // the least key above it
	}
	l := &s.listing
	goesOn := l.heads != nil && l.slots == *slots && l.prefix == prefix && l.after == after
	heads := l.heads[:0]
	if goesOn {
		heads = slices.DeleteFunc(l.heads, func(h head) bool {
			return h.table.keyIndex.moved || s.tables.at(shard.SlotOf(h.key)) != h.table // another one has taken its place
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

// head is the key at next, if there is one that begins with prefix.
func (n *keyIndex) head(prefix string, u *unpacker) (key string, ok bool) {
	if n.next == len(n.all) {
		return "", false
	}
	key = u.key(n.all[n.next])
	return key, strings.HasPrefix(key, prefix)
}

// siftDown moves a head down to its place in a heap with the least key on top.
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

// sortKeys puts some keys in their places, and tells whether all are there.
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

// IsFollowed tells whether anything is kept for those who list keys, or ask for changes.
func (s *Store) IsFollowed() bool {
	for _, st := range s.tables.all {
		if st.keyIndex.kept {
			return true
		}
	}
	return s.expiryLog.kept || s.listing.heads != nil
}

// check is Store.Check for the order of the keys of a shelf.
func (n *keyIndex) check(entries *hashTable, hidden int) error {
	if want := entries.count - hidden; n.kept && len(n.all) != want || !n.kept && len(n.all) != 0 {
		return fmt.Errorf("%d keys are kept in order, of %d", len(n.all), want)
	}
	for i, e := range n.all {
		if entries.get(string(e.key())) != e {
			return fmt.Errorf("%q is kept in order, and is gone", e.key())
		}
		if i > 0 && i < n.sorted && byKey(n.all[i-1], e) >= 0 {
			return fmt.Errorf("%q stands behind %q in the order of keys", e.key(), n.all[i-1].key())
		}
	}
	return nil
}

// checkListing is Check for where the last part of a listing ended.
func (s *Store) checkListing() error {
	heads := s.listing.heads
	for i, h := range heads {
		if i > 0 && h.key < heads[(i-1)/2].key {
			return fmt.Errorf("a listing goes on with %q before %q", heads[(i-1)/2].key, h.key)
		}
		if h.table.keyIndex.moved || s.tables.at(shard.SlotOf(h.key)) != h.table {
			continue // the next part looks for it again
		}
		if next, _ := h.table.keyIndex.head(s.listing.prefix, new(unpacker)); next != h.key {
			return fmt.Errorf("a listing goes on with %q, and the next key is %q", h.key, next)
		}
	}
	return nil
}

// Unlist gives the order of the keys up, as nobody lists them any more.
func (s *Store) Unlist() {
	s.listing = listing{}
	for _, st := range s.tables.all {
		st.keyIndex = keyIndex{}
	}
}
