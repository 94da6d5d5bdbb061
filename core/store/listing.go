package store

import (
	"strings"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Range selects the keys of a listing, and their order.
type Range struct {
	Prefix  string // only keys with this prefix
	After   string // only keys greater than this one
	End     string // if not empty, only keys less than this one
	Reverse bool   // descending order

	// Delimiter, if not empty, makes a listing seek past the other keys of a child; see ChildOf and Store.SkippedChild.
	Delimiter string
}

// Contains reports whether r selects key.
func (r *Range) Contains(key string) bool {
	return strings.HasPrefix(key, r.Prefix) && key > r.After && (r.End == "" || key < r.End)
}

// cursor returns the bound at which a listing of r starts.
func (r *Range) cursor() string {
	if r.Reverse {
		return r.End
	}
	return r.After
}

// interval returns the keys that r selects.
func (r *Range) interval() interval {
	from := max(r.Prefix, r.After+"\x00") // the smallest key greater than After
	to := prefixEnd(r.Prefix)
	if len(to) == 0 || r.End != "" && r.End < string(to) {
		to = []byte(r.End)
	}
	return interval{from: []byte(from), to: to}
}

// prefixEnd returns the smallest key that follows all keys with the prefix, or nil if there is none.
func prefixEnd(prefix string) []byte {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] != 0xff {
			return append([]byte(prefix[:i]), prefix[i]+1)
		}
	}
	return nil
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
	return s.ListValues(slots, r, 0, nil, yield)
}

// ListValues is like ListRange, but adds the tombstones that it passes, and the values that have expired at the time
// now, to absent instead of yielding them. It passes a run of such keys in logarithmic time once a listing has examined
// them with the same slots. If absent is nil, it yields all versions.
func (s *Store) ListValues(
	slots *shard.Set, r Range, now hlc.Time, absent *Absence, yield func(*Version, uint64) bool,
) (up string, last bool) {
	if !s.SortKeys(slots) {
		return r.cursor(), false
	}
	if absent != nil {
		s.index.setSummarizedSlots(slots)
	}
	w := keyWalk{
		store:         s,
		slots:         *slots,
		keys:          r,
		now:           now,
		absent:        absent,
		budget:        s.limits.Listed,
		summaryBudget: s.limits.Sorted,
	}
	last = w.visit(s.index.root, r.interval(), yield)
	for w.child != "" {
		w.seekPastChild()
		last = w.visit(s.index.root, w.keys.interval(), yield)
	}
	if w.passed == nil {
		return r.cursor(), last
	}
	return string(w.passed.key()), last
}

// keyWalk is the state of one call to ListValues.
type keyWalk struct {
	store  *Store
	slots  shard.Set
	keys   Range
	now    hlc.Time
	absent *Absence

	budget        int    // entries and summaries that may still be passed
	summaryBudget int    // see Store.summarize
	passed        *entry // the last one so far
	child         string // if not empty, the walk has stopped in order to skip this child
	copies        slabAllocator
}

// visit passes the keys of the subtree n that are in keys, and reports whether it has passed them all.
func (w *keyWalk) visit(n *treeNode, keys interval, yield func(*Version, uint64) bool) bool {
	if keys.isUnbounded() && w.skip(n) {
		return true
	}
	begin, end := n.span(keys)
	for step := range end - begin {
		i := begin + step
		if w.keys.Reverse {
			i = end - 1 - step
		}
		var passed bool
		if n.isLeaf() {
			passed = w.pass(n.entries[i], yield)
		} else {
			passed = w.visit(n.children[i], keys.forChild(i, begin, end), yield)
		}
		if !passed {
			return false
		}
	}
	return true
}

// skip passes the whole subtree n if all its keys are absent, and reports whether it did.
func (w *keyWalk) skip(n *treeNode) bool {
	if w.absent == nil || w.budget == 0 || !w.store.summarize(n, w.now, &w.summaryBudget) {
		return false
	}
	w.absent.merge(n.absence)
	w.passed = n.edge(!w.keys.Reverse)
	w.budget--
	return true
}

// pass examines e, and reports whether the walk continues with the next entry.
func (w *keyWalk) pass(e *entry, yield func(*Version, uint64) bool) bool {
	if w.budget == 0 {
		return false
	}
	v := w.copies.copyVersion(e)
	slot := shard.SlotOf(v.Key)
	position := w.store.tables.at(slot).durableAt(e)
	switch {
	case !w.slots.Has(slot):
	case w.absent != nil && e.isAbsentAt(w.now):
		w.absent.Add(v, position)
	case !yield(v, position):
		return false
	default:
		w.child = w.store.SkippedChild(&w.keys, v.Key)
	}
	w.passed = e
	w.budget--
	return w.child == ""
}

// HasListingOrWatchState reports whether the store keeps a log of expired keys for watchers.
func (s *Store) HasListingOrWatchState() bool { return s.expiryLog.enabled }
