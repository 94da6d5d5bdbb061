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

// narrowToPrefix returns applied without the plain writes that the keys under prefix do not depend on. It returns all
// of applied if it cannot examine these keys in one step.
func (l *keyLister) narrowToPrefix(applied causal.Vector, slots *shard.Set, prefix string) (narrowed causal.Vector) {
	mayBeStranded := func(dot causal.Dot) bool {
		return l.configuration.Log(dot.Replica) == nil && !l.collector.watermark.Vector.Covers(dot)
	}
	if prefix == "" || !slices.ContainsFunc(applied, mayBeStranded) {
		return applied
	}
	needed, ok := l.contextOfPrefix(slots, prefix)
	if !ok {
		return applied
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

// contextOfPrefix returns the union of the contexts of the versions under prefix, with the watermark in place of dropped
// tombstones. ok is false if they are too many or not sorted yet, or if a transaction without a quorum is open on them.
func (l *keyLister) contextOfPrefix(slots *shard.Set, prefix string) (union causal.Context, ok bool) {
	limit := l.config.Limits.PartScale * l.config.Limits.Listed
	if !l.store.SortKeys(slots) || l.store.CountPrefix(prefix) > limit {
		return union, false
	}
	keys := store.Range{Prefix: prefix}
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
