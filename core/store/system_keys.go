package store

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// Hidden keys are replicated like all others. They are not counted or listed, and two kinds of them are known here.

// The first byte of the name of a hidden key says what it is. Package hidden has the rest.
const (
	KindReceipt  = 'r' // leaves no tombstone when it expires: whatever it has replaced has expired as well
	KindIntent   = 'i'
	KindDecision = 'd'
)

// KindOf is the kind of a hidden key; 0 for a key of a client.
func KindOf[Key string | []byte](key Key) byte {
	if !shard.IsHidden(key) {
		return 0
	}
	return key[shard.HiddenPrefix]
}

// systemKeys are those of a shelf.
type systemKeys struct {
	all  int      // tombstones included
	live int      // of them, those that exist
	open []*entry // of these, those that do not expire: somebody has to end them
}

// update takes a hidden key that has a version now. It had another one before, unless it is new; was says whether that existed.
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

// hasIntentOn tells whether an intent may be about a key: its name ends with that key. The tombstone of such a key has to stay,
// as the intent may hold a counter or a set from before the deletion.
func (h *systemKeys) hasIntentOn(e *entry) bool {
	return slices.ContainsFunc(h.open, func(open *entry) bool {
		return KindOf(open.key()) == KindIntent && bytes.HasSuffix(open.key(), e.key())
	})
}

// Traces tells which kinds of versions a store has met since it was made.
type Traces uint8

// The kinds.
const (
	TraceAny     Traces = 1 << iota // a hidden key, or notes
	TraceMerges                     // a counter or a set
	TraceIntents                    // a write of several keys
)

func tracesOf(v *Version) Traces {
	switch kind := KindOf(v.Key); {
	case kind == KindIntent || kind == KindDecision || v.Noted().Joint != 0:
		return TraceAny | TraceIntents
	case v.Merges():
		return TraceAny | TraceMerges
	default:
		return TraceAny
	}
}

// addTraces notes a version that IsNoted.
func (s *Store) addTraces(t Traces) {
	s.traces |= t
	if t&TraceIntents != 0 {
		s.intentChanges++
	}
}

// Traces tells what the store has met.
func (s *Store) Traces() Traces { return s.traces }

// Turns stays the same as long as all intents and decisions do.
func (s *Store) Turns() uint64 { return s.intentChanges }

// OpenAt returns the intents and the decisions of a slot that nobody has ended yet.
func (s *Store) OpenAt(slot shard.Slot) []*Version {
	if s.traces&TraceIntents == 0 {
		return nil
	}
	if st := s.tables.at(slot); st != nil {
		return st.system.appendOpen(nil)
	}
	return nil
}

// Open is OpenAt for some slots; nil: for all.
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

// check is Store.Check for the hidden keys of a shelf.
func (h *systemKeys) check(s *slotTable) error {
	all, live, open := 0, 0, 0
	for e := range s.all {
		if !shard.IsHidden(e.key()) {
			continue
		}
		all, live = all+1, live+liveOf(e.deleted)
		if !e.deleted && e.version().TTL == 0 {
			if open++; !slices.Contains(h.open, e) {
				return fmt.Errorf("%q is open, and not listed as that", e.key())
			}
		}
	}
	if all != h.all || live != h.live || open != len(h.open) {
		return fmt.Errorf("hidden keys are counted as %d, %d live and %d open; they are %d, %d and %d", h.all, h.live, len(h.open), all, live, open)
	}
	return nil
}
