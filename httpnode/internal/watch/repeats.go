package watch

import (
	"crypto/sha256"
	"maps"
	"slices"

	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A transaction's write can reach a watcher more than once: every catch-up returns it while the key has the intent, and it
// arrives again when the intent is resolved (SPEC §24).

// repeatFilter holds the last entry that a client was sent for each key that may be reported again. It drops only an
// entry that equals this one, so it cannot lose a change.
type repeatFilter map[string]entryDigest

// entryDigest identifies a version of a key. It omits the dot, which changes when an intent is resolved. It includes
// the value, because a counter or set can change and keep its timestamp.
type entryDigest struct {
	clock, expires hlc.Time
	deleted        bool
	value          [sha256.Size]byte
}

// apply removes the repeated entries, in place, and returns the others, which the caller must send. It remembers the
// entries for which mayRepeat returns true, unless they were fetched without their values.
func (f repeatFilter) apply(entries []wire.Entry, mayRepeat func(wire.Entry) bool) []wire.Entry {
	return slices.DeleteFunc(entries, func(e wire.Entry) bool {
		last, found := f[string(e.Key)]
		remember := mayRepeat(e) && (e.Deleted || len(e.Value) > 0)
		if !found && !remember {
			return false
		}
		digest := entryDigest{clock: e.Clock, expires: e.Expires, deleted: e.Deleted, value: sha256.Sum256(e.Value)}
		if e.Deleted {
			digest.expires = 0 // only feeds state it
		}
		if remember {
			f[string(e.Key)] = digest
		} else {
			delete(f, string(e.Key))
		}
		return found && digest == last
	})
}

// keepOnly forgets all keys except the given ones, which must be sorted.
func (f repeatFilter) keepOnly(keys []string) {
	maps.DeleteFunc(f, func(key string, _ entryDigest) bool {
		_, found := slices.BinarySearch(keys, key)
		return !found
	})
}

// hasIntent reports whether the key of e has an intent at the watcher's position.
func (w *Watcher) hasIntent(e wire.Entry) bool {
	_, found := slices.BinarySearch(w.position.Open, string(e.Key))
	return found
}
