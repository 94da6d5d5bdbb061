package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// A strong page waits for a vector from each leader, which then becomes part of the client's token (§22). A quorum holds
// the entries of a log, but a plain write may be on one node only. The vector therefore omits plain writes of other keys.

// narrowToRange returns applied without the plain writes that keys do not depend on, as far as one step can find that
// out. keys must be ascending and have no delimiter.
func (l *keyLister) narrowToRange(applied causal.Vector, slots *shard.Set, keys store.Range) (narrowed causal.Vector) {
	mayBeStranded := func(dot causal.Dot) bool {
		return l.configuration.Log(dot.Replica) == nil && !l.collector.watermark.Vector.Covers(dot)
	}
	if !slices.ContainsFunc(applied, mayBeStranded) {
		return applied
	}
	needed, ok := l.contextOfRange(slots, keys)
	if !ok {
		return l.withoutPartialWrites(applied, slots, keys)
	}
	for _, dot := range applied {
		if mayBeStranded(dot) {
			dot.Seq = min(dot.Seq, needed.Vector.Get(dot.Replica))
		}
		if dot.Seq != 0 {
			narrowed = narrowed.Raise(dot)
		}
	}
	return narrowed
}

// contextOfRange returns the union of the contexts of the versions of keys, with the watermark in place of dropped
// tombstones. ok is false for the range of all keys, if the keys are too many or not sorted yet, or if a transaction
// without a quorum is open on them.
func (l *keyLister) contextOfRange(slots *shard.Set, keys store.Range) (union causal.Context, ok bool) {
	limit := l.config.Limits.PartScale * l.config.Limits.Listed
	if keys == (store.Range{}) || !l.store.SortKeys(slots) || l.store.CountRange(keys) > limit {
		return union, false
	}
	for key := range l.store.KeysWithIntents(keys, "") {
		for v := range l.store.IntentsOn(key) {
			if hidden.IntentOf(v).Arbiter != hidden.ByLog {
				return union, false
			}
		}
	}
	union.Vector = l.collector.watermark.Vector.Clone()
	for last := false; !last; {
		keys.After, last = l.store.ListRange(slots, keys, func(v *store.Version, _ uint64) bool {
			v.Context.MergeInto(&union)
			return true
		})
	}
	return union, true
}

// withoutPartialWrites returns applied without the plain writes that a state transfer has brought to only some of the
// slots, unless they have written a current version of keys. A page waits for its vector in every slot, so not even
// this node could serve it without the source of that transfer.
func (l *keyLister) withoutPartialWrites(applied causal.Vector, slots *shard.Set, keys store.Range) causal.Vector {
	var needed causal.Vector
	for _, dot := range applied {
		if l.configuration.Log(dot.Replica) == nil {
			dot.Seq = l.seqInAllSlots(dot, slots)
		}
		if dot.Seq != 0 {
			needed = needed.Raise(dot)
		}
	}
	if needed.CoversAll(applied) {
		return applied
	}
	limit := l.config.Limits.PartScale * l.config.Limits.Listed
	_, examinedAll := l.store.Changes(0, slots, l.store.FirstUnseenArrival(needed), limit, func(v *store.Version) bool {
		kind := store.SystemKeyKind(v.Key)
		isListed := kind == 0 && keys.Contains(v.Key)
		if isListed || kind == store.KindIntent || kind == store.KindDecision {
			for _, dot := range v.Writes(nil) {
				if applied.Covers(dot) { // its replica id has not retired
					needed = needed.Raise(dot)
				}
			}
		}
		return true
	})
	if !examinedAll {
		return applied
	}
	return needed
}

// seqInAllSlots returns the latest write of dot.Replica, up to dot, for which none of the slots would wait here.
func (l *keyLister) seqInAllSlots(dot causal.Dot, slots *shard.Set) uint64 {
	for _, group := range l.store.Applied() {
		held := group.Vector.Get(dot.Replica)
		for slot := shard.Slot(0); held < dot.Seq && slot < shard.Slots; slot++ {
			if group.Slots.Has(slot) && slots.Has(slot) && l.configuration.RequiredSeq(slot, dot) > held {
				dot.Seq = held
			}
		}
	}
	return dot.Seq
}
