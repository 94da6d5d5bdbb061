package store

import (
	"bytes"
	"cmp"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
)

// MergeVersions resolves a conflict between here, the local version of a key, and another version v. It returns the
// winner of the two, or a new version if they merge into a counter or set. The result does not depend on which of
// them arrived first. For equal versions it returns here.
func MergeVersions(here, v *Version) *Version {
	mine, theirs := here.IsCounterOrSet(), v.IsCounterOrSet()
	if !mine && !theirs {
		if v.Compare(here) <= 0 {
			return here
		}
		return v
	}
	a, b := here.mergeState(), v.mergeState()
	switch {
	case !theirs && a.Outlives(b.Floor, !b.OnValue), v.TTL != 0 && here.TTL == 0 && b.Floor.Clock <= a.Since:
		return here
	case !mine && b.Outlives(a.Floor, !a.OnValue), here.TTL != 0 && v.TTL == 0 && a.Floor.Clock <= b.Since:
		return v
	case merge.Meet(&a, &b):
		return joinStates(here, v, a, b)
	case a.Floor.Compare(b.Floor) > 0:
		return here
	default:
		return v
	}
}

// mergeState returns v as a CRDT state, so that it can be merged with a counter or set. If v is an ordinary value, the
// state is based on it and has no updates.
func (v *Version) mergeState() merge.State {
	if v.IsCounterOrSet() {
		return v.State()
	}
	s, ok := merge.Found(v.Rank(), v.Value)
	if v.TTL != 0 { // it may have expired at other replicas, so nothing that outlasts it may depend on its value
		return merge.State{Floor: s.Floor, Elements: s.Elements}
	}
	if !ok {
		return merge.State{Floor: s.Floor, OnValue: !v.Deleted}
	}
	return s
}

// baseExpiry returns the expiry time of the later base write of here and v, whose states are a and b. It returns zero
// if that write does not expire, or if one of the versions is known to outlast it. expired reports whether a replica
// has reached that time.
func baseExpiry(here, v *Version, a, b *merge.State) (at hlc.Time, expired bool) {
	switch order := a.Floor.Compare(b.Floor); {
	case order > 0:
		v = here
	case order < 0:
		here = v
	}
	if here.TTL == 0 || v.TTL == 0 {
		return 0, false
	}
	return v.Expires(), here.Deleted || v.Deleted
}

// joinStates returns a new version that merges here, with its state a, and v, with its state b. Its context and its
// Writes cover both, even if one is a plain write.
//
// Insertions that did not see a write with a time to live expire with it. The tombstone keeps their state, so later
// merges do not depend on when a replica reached the expiry.
func joinStates(here, v *Version, a, b merge.State) *Version {
	joined := &Version{Key: v.Key, Dot: here.Dot}
	if cmp.Or(cmp.Compare(v.Clock(), here.Clock()), cmp.Compare(v.Dot.Replica, here.Dot.Replica), cmp.Compare(v.Dot.Seq, here.Dot.Seq)) > 0 {
		joined.Dot = v.Dot
	}
	context := here.Context.Unpack()
	v.Context.MergeInto(&context)
	joined.Context = causal.Pack(context)
	// The merged version keeps the idempotency records of only one input: the one whose last quorum-decided write is
	// more recent.
	receipts, others := here.Metadata().Receipts, v.Metadata().Receipts
	if cmp.Or(cmp.Compare(b.DecidedAt(), a.DecidedAt()), bytes.Compare(others, receipts)) > 0 {
		receipts = others
	}
	a.Writes, b.Writes = a.Writes.Raise(here.Dot), b.Writes.Raise(v.Dot)
	s := merge.Join(&a, &b)
	expires, expired := baseExpiry(here, v, &a, &b)
	if expires != 0 && !s.InsertedBefore(expires) {
		s.DropBase()
		expires = 0
	}
	if joined.SetState(&s, receipts); expires != 0 {
		if joined.SetExpiry(joined.Clock(), expires); expired {
			return joined.ExpiryTombstone()
		}
	}
	return joined
}
