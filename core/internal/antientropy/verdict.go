package antientropy

import (
	"bytes"
	"cmp"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Replica is the state of the local node.
type Replica struct {
	Store         *store.Store
	Configuration *view.Configuration
	Watermark     causal.Context
}

// judge compares the local version of a key with theirs, which a sibling held when its applied vector in that slot was
// have. It returns the version that must replace the local one, or nil. If one side has yet to receive a write of the
// key, or the verdict depends on a cold value (see NeededValues), decided is false.
func (r *Replica) judge(theirs *store.Version, have causal.Vector) (repair *store.Version, decided bool) {
	slot := shard.SlotOf(theirs.Key)
	watermark := r.Watermark.Clock
	mine, _ := r.Store.Lookup(theirs.Key)
	switch {
	case mine != nil && isSame(mine, theirs):
		return nil, true
	case mayBeDropped(theirs, watermark) && (mine == nil || mayBeDropped(mine, watermark)):
		return nil, true
	case !r.covers(r.Store.Applied().At(slot), theirs), mine != nil && !r.covers(have, mine):
		return nil, false
	case r.lacks(slot, have, r.Watermark.Vector): // the response may be older than a deletion whose tombstone is gone
		return nil, false
	case mine == nil:
		return theirs, true
	}
	repair = reconcile(mine, theirs)
	if repair == nil {
		return nil, false
	}
	if isSame(repair, mine) {
		return nil, true // the sibling's own pass repairs its copy
	}
	return repair, true
}

// NeededValues returns the local versions whose values must be resident to judge a sibling's versions. There are none
// unless a loss of data has given two writes the same dot and timestamp.
func (r *Replica) NeededValues(versions []store.Version) (needed []store.Version) {
	for i := range versions {
		theirs := &versions[i]
		mine, _ := r.Store.Lookup(theirs.Key)
		if mine != nil && compareWrites(mine, theirs) == 0 && !isSame(mine, theirs) {
			needed = append(needed, *mine)
		}
	}
	return needed
}

func compareWrites(a, b *store.Version) int {
	return cmp.Or(cmp.Compare(a.Clock(), b.Clock()), a.Compare(b))
}

// covers reports whether an owner with the applied vector have has received all writes of v.
func (r *Replica) covers(have causal.Vector, v *store.Version) bool {
	return !v.HasWrite(func(dot causal.Dot) bool { return !have.Covers(dot) && r.Configuration.Assignment(dot.Replica) != nil })
}

// lacks reports whether the applied vector have of an owner of slot is missing a write in need.
func (r *Replica) lacks(slot shard.Slot, have, need causal.Vector) bool {
	_, missing := r.Configuration.Missing(slot, have, need)
	return missing
}

// isSame reports whether two versions of a key are equivalent. Replicas expire a key at different moments, and the
// metadata of a counter or set depends on the order of merging.
func isSame(a, b *store.Version) bool {
	hasExpired := a.TTL != 0 && b.TTL != 0 && a.Deleted != b.Deleted
	if !hasExpired && (a.Deleted != b.Deleted || !haveSameValue(a, b)) {
		return false
	}
	return a.IsCounterOrSet() || b.IsCounterOrSet() || a.Dot == b.Dot && a.Clock() == b.Clock() && a.Expires() == b.Expires()
}

func haveSameValue(a, b *store.Version) bool {
	if a.IsCold() || b.IsCold() {
		return a.ValueSize() == b.ValueSize() && a.ValueHash() == b.ValueHash()
	}
	return bytes.Equal(a.Value, b.Value)
}

// reconcile returns the version on which two replicas converge, whichever of them computes it. The usual rules for
// conflicts are not enough: they assume that a dot names one write, and that a replica's later writes have higher dots.
//
// All releases break the last tie by the encodings. reconcile returns nil if that needs a cold value.
func reconcile(a, b *store.Version) *store.Version {
	if a.IsCounterOrSet() || b.IsCounterOrSet() {
		a, b = store.MergeVersions(a, b), store.MergeVersions(b, a)
	}
	order := compareWrites(a, b)
	if order == 0 && a != b {
		if a.IsCold() || b.IsCold() {
			return nil
		}
		order = bytes.Compare(store.AppendVersion(nil, a), store.AppendVersion(nil, b))
	}
	if order < 0 {
		return b
	}
	return a
}
