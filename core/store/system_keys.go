package store

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// System keys ("hidden" in exported names) are replicated like other keys, but are neither counted nor listed. This
// package treats idempotency records, intents and decisions specially.

// The first byte of a system key's name is its kind. Package hidden defines the rest of the name.
const (
	KindReceipt  = 'r' // an idempotency record; leaves no tombstone, since any version that it replaced has expired too
	KindIntent   = 'i'
	KindDecision = 'd'
)

// KindOf returns the kind of a system key, or 0 for a client's key.
func KindOf[Key string | []byte](key Key) byte {
	if !shard.IsHidden(key) {
		return 0
	}
	return key[shard.HiddenPrefix]
}

// systemKeys tracks the system keys of one slot table.
type systemKeys struct {
	all  int      // number of keys, including tombstones
	live int      // number of keys that are not deleted
	open []*entry // the live keys without a TTL, which have yet to be resolved
}

// update accounts for the new version v of a system key. isNew is true if the key had no version before, and was is
// true if it had a value.
func (h *systemKeys) update(e *entry, v *Version, isNew, was bool) {
	if isNew {
		h.all++
	}
	h.live += liveOf(v.Deleted) - liveOf(!was)
	switch at, open := slices.Index(h.open, e), !v.Deleted && v.TTL == 0; {
	case open && at < 0:
		h.open = append(h.open, e)
	case !open && at >= 0:
		h.open = slices.Delete(h.open, at, at+1)
	}
}

// hasIntentOn reports whether an open intent may refer to e, that is, whether its name ends with e's key. The
// tombstone of such a key must stay, because the intent may hold a counter or set from before the deletion.
func (h *systemKeys) hasIntentOn(e *entry) bool {
	return slices.ContainsFunc(h.open, func(open *entry) bool {
		return KindOf(open.key()) == KindIntent && bytes.HasSuffix(open.key(), e.key())
	})
}

// Traces is the set of special kinds of versions that a store has seen since it was created.
type Traces uint8

// The kinds of versions.
const (
	TraceAny     Traces = 1 << iota // a system key, or version metadata
	TraceMerges                     // a counter or a set
	TraceIntents                    // a transaction
)

func tracesOf(v *Version) Traces {
	switch kind := KindOf(v.Key); {
	case kind == KindIntent || kind == KindDecision || v.Metadata().Joint != 0:
		return TraceAny | TraceIntents
	case v.Merges():
		return TraceAny | TraceMerges
	default:
		return TraceAny
	}
}

// addTraces records the traces of a version for which IsNoted is true.
func (s *Store) addTraces(t Traces) {
	s.traces |= t
	if t&TraceIntents != 0 {
		s.intentChanges++
	}
}

// Traces returns the kinds of versions that the store has seen.
func (s *Store) Traces() Traces { return s.traces }

// Turns returns a counter that changes whenever an intent or a decision may have changed.
func (s *Store) Turns() uint64 { return s.intentChanges }

// OpenAt returns the unresolved intents and decisions of a slot.
func (s *Store) OpenAt(slot shard.Slot) []*Version {
	if s.traces&TraceIntents == 0 {
		return nil
	}
	if st := s.tables.at(slot); st != nil {
		return st.system.appendOpen(nil)
	}
	return nil
}

// Open is like OpenAt for a set of slots, or for all slots if slots is nil.
func (s *Store) Open(slots *shard.Set) (open []*Version) {
	if s.traces&TraceIntents == 0 {
		return nil
	}
	for slot, st := range s.tables.all {
		if len(st.system.open) > 0 && (slots == nil || slots.Has(slot)) {
			open = st.system.appendOpen(open)
		}
	}
	return open
}

func (h *systemKeys) appendOpen(open []*Version) []*Version {
	for _, e := range h.open {
		v := e.version()
		v.Key = string(e.key())
		open = append(open, &v)
	}
	return open
}

// check is the part of Store.Check for the system keys of one table.
func (h *systemKeys) check(s *slotTable) error {
	all, live, open := 0, 0, 0
	for e := range s.all {
		if !shard.IsHidden(e.key()) {
			continue
		}
		all, live = all+1, live+liveOf(e.deleted)
		if !e.deleted && e.version().TTL == 0 {
			if open++; !slices.Contains(h.open, e) {
				return fmt.Errorf("open system key %q is missing from the open list", e.key())
			}
		}
	}
	if all != h.all || live != h.live || open != len(h.open) {
		return fmt.Errorf("system keys are counted as %d total, %d live and %d open, want %d, %d and %d", h.all, h.live, len(h.open), all, live, open)
	}
	return nil
}
