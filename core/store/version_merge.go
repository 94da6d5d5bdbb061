package store

import (
	"bytes"
	"cmp"

	"github.com/sequitur-kv/sequitur/core/causal"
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
	case !theirs && a.Outlives(b.Floor, !b.OnValue):
		return here
	case !mine && b.Outlives(a.Floor, !a.OnValue):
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
	// Do not treat a value with a TTL as the base of a counter or set: it may have expired at some replicas but not at
	// others.
	onValue := !v.Deleted && v.TTL == 0
	if s, ok := merge.Found(v.Rank(), v.Value); ok && onValue {
		return s
	}
	return merge.State{Floor: v.Rank(), OnValue: onValue}
}

// joinStates returns a new version that merges here, with its state a, and v, with its state b. Its context and its
// Writes cover both, even if one is a plain write.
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
	joined.SetState(&s, receipts)
	return joined
}
