package store

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Absence summarizes tombstones and expired values, for a reader that observes that their keys do not exist. The zero
// value summarizes none.
type Absence struct {
	Context  causal.Context // the union of their contexts
	Position uint64         // log position at which all are durable
	Expired  hlc.Time       // their latest expiry time, or zero

	since hlc.Time // the latest expiry time of the values: a reader at an earlier time still sees one
}

// Add includes v, a tombstone or an expired value that is durable at the given log position.
func (a *Absence) Add(v *Version, position uint64) {
	v.Context.MergeInto(&a.Context)
	a.Position = max(a.Position, position)
	a.Expired = max(a.Expired, v.Expires())
	if !v.Deleted {
		a.since = max(a.since, v.Expires())
	}
}

func (a *Absence) merge(other *Absence) {
	a.Context.Merge(other.Context)
	a.Position = max(a.Position, other.Position)
	a.Expired = max(a.Expired, other.Expired)
	a.since = max(a.since, other.since)
}

// isAbsentAt reports whether e is a tombstone, or has expired at the time now.
func (e *entry) isAbsentAt(now hlc.Time) bool {
	return e.isDeleted() || e.expires() && new(e.version()).Expires() <= now
}

// setSummarizedSlots makes the summaries ignore the keys of all other slots, such as those that a reshard brings in. A
// change of slots discards the summaries.
func (x *keyIndex) setSummarizedSlots(slots *shard.Set) {
	if x.summarized == *slots {
		return
	}
	x.summarized = *slots
	x.root.nodes(func(n *treeNode) bool {
		n.absence = nil
		return true
	})
}

// hasValue reports whether n is a leaf with a key of the summarized slots that exists at the time now.
func (x *keyIndex) hasValue(n *treeNode, now hlc.Time) bool {
	return slices.ContainsFunc(n.entries, func(e *entry) bool {
		return !e.isAbsentAt(now) && x.summarized.Has(shard.SlotOf(string(e.key())))
	})
}

// summarize reports whether all keys of the subtree n are known to be absent at the time now, and then leaves their
// summary in n.absence. It subtracts the cost of new summaries from budget, and begins none once that is spent.
func (s *Store) summarize(n *treeNode, now hlc.Time, budget *int) bool {
	if n.absence != nil {
		return n.absence.since <= now
	}
	if *budget <= 0 || s.index.hasValue(n, now) {
		return false
	}
	for _, child := range n.children {
		if !s.summarize(child, now, budget) {
			return false
		}
	}
	*budget -= n.width()
	n.absence = s.computeAbsence(n)
	return true
}

// computeAbsence returns the summary of the entries of a leaf, or of the summaries of an inner node's children.
func (s *Store) computeAbsence(n *treeNode) *Absence {
	a := new(Absence)
	var u slabAllocator
	for _, e := range n.entries {
		slot := shard.SlotOf(u.copyKey(e))
		if s.index.summarized.Has(slot) {
			v := e.version()
			a.Add(&v, s.tables.at(slot).durableAt(e))
		}
	}
	for _, child := range n.children {
		a.merge(child.absence)
	}
	return a
}

// checkAbsence returns an error if n has a summary that is out of date.
func (s *Store) checkAbsence(n *treeNode) error {
	got := n.absence
	if got == nil {
		return nil
	}
	if s.index.hasValue(n, got.since) || slices.ContainsFunc(n.children, func(child *treeNode) bool { return child.absence == nil }) {
		return fmt.Errorf("key index marks the keys from %q on as absent, but one has changed", n.edge(false).key())
	}
	want := s.computeAbsence(n)
	sameContext := slices.Equal(causal.Pack(got.Context), causal.Pack(want.Context))
	if !sameContext || got.Position != want.Position || got.Expired != want.Expired || got.since != want.since {
		return fmt.Errorf("key index summarizes the absent keys from %q on as %+v, want %+v", n.edge(false).key(), got, want)
	}
	return nil
}
