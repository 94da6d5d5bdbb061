package store

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// System keys ("hidden" in exported names) hold the store's own state: idempotency records, transaction intents
// (provisional writes) and transaction decisions. They are replicated like other keys, but are neither counted nor
// listed.

// The first byte of a system key's name is its kind. Package hidden defines the rest of the name.
const (
	KindReceipt  = 'r' // an idempotency record; leaves no tombstone, since any version that it replaced has expired too
	KindNames    = 'n' // the names under which a client's secret has written idempotency records
	KindIntent   = 'i'
	KindDecision = 'd'
	KindTable    = 't' // a TransactionTable
	KindOutcome  = 'o' // the decision of a finished transaction of a shard's log; leaves no tombstone either
	// KindStream is the record of the latest call on an idempotency stream, and leaves no tombstone. Its value begins
	// with the call's number as a varint, and the higher number wins a conflict.
	KindStream = 's'
)

// isIdempotencyRecord reports whether a system key of the given kind holds the result of a completed write.
func isIdempotencyRecord(kind byte) bool {
	return kind == KindReceipt || kind == KindOutcome || kind == KindStream
}

// mayBeOpen reports whether a system key of the given kind can hold an unfinished transaction.
func mayBeOpen(kind byte) bool {
	return kind == KindIntent || kind == KindDecision || kind == KindTable
}

// compareCallNumbers orders two versions of a key of KindStream by the numbers of their calls.
func compareCallNumbers(v, other *Version) int {
	a, _ := binary.Uvarint(v.Value)
	b, _ := binary.Uvarint(other.Value)
	return cmp.Compare(a, b)
}

// SystemKeyKind returns the kind of a system key, or 0 for a client's key.
func SystemKeyKind[Key string | []byte](key Key) byte {
	if !shard.IsSystemKey(key) {
		return 0
	}
	return key[shard.SystemKeyPrefixLen]
}

// systemKeys tracks the system keys of one slot table.
type systemKeys struct {
	all        int      // number of keys, including tombstones
	live       int      // number of keys that are not deleted
	unresolved []*entry // the live keys without a TTL, which have yet to be resolved
	records    recordUsage
}

// update adjusts the counts and the list of open transactions for the new version v of a system key. isNew is true if
// the key had no version before, and hadValue is true if it had a value.
func (h *systemKeys) update(e *entry, v *Version, isNew, hadValue bool) {
	if isNew {
		h.all++
	} else {
		h.records.remove(e)
	}
	h.records.add(v)
	h.live += oneIfLive(v.Deleted) - oneIfLive(!hadValue)
	switch at, open := slices.Index(h.unresolved, e), isOpenTransaction(SystemKeyKind(v.Key), v); {
	case open && at < 0:
		h.unresolved = append(h.unresolved, e)
	case !open && at >= 0:
		h.unresolved = slices.Delete(h.unresolved, at, at+1)
	}
}

// VersionKinds is a bit set of the special kinds of versions that a store has seen since it was created. Code for
// counters, sets and transactions is skipped until their bit is set.
type VersionKinds uint8

// The special kinds of versions that VersionKinds records.
const (
	TraceAny     VersionKinds = 1 << iota // a system key, or version metadata
	TraceMerges                           // a counter or a set
	TraceIntents                          // a transaction
)

// versionKindsOf returns the bits for the special kind of the version v, such as a counter or part of a transaction. v
// must have metadata or a system key.
func versionKindsOf(v *Version) VersionKinds {
	switch kind := SystemKeyKind(v.Key); {
	case mayBeOpen(kind) || kind == KindOutcome || v.Metadata().Joint != 0:
		return TraceAny | TraceIntents
	case v.IsCounterOrSet():
		return TraceAny | TraceMerges
	default:
		return TraceAny
	}
}

// recordVersionKinds records that the store has seen the special kinds of versions in t, such as counters or
// transaction writes.
func (s *Store) recordVersionKinds(t VersionKinds) {
	s.traces |= t
	if t&TraceIntents != 0 {
		s.intentChanges++
	}
}

// VersionKindsSeen returns which special kinds of versions, such as counters or transaction writes, the store has seen.
func (s *Store) VersionKindsSeen() VersionKinds { return s.traces }

// TransactionChangeCount returns a counter that increases whenever a transaction intent or decision may have changed.
func (s *Store) TransactionChangeCount() uint64 { return s.intentChanges }

// checkInvariants returns an error if the counts or the list of unresolved keys differ from the system keys in s.
func (h *systemKeys) checkInvariants(s *slotTable) error {
	all := 0
	live := 0
	open := 0
	records := recordUsage{}
	for e := range s.all {
		if !shard.IsSystemKey(e.key()) {
			continue
		}
		v := e.version()
		v.Key = string(e.key())
		records.add(&v)
		all++
		live += oneIfLive(e.isDeleted())
		if isOpenTransaction(SystemKeyKind(v.Key), &v) {
			open++
			if !slices.Contains(h.unresolved, e) {
				return fmt.Errorf("system key %q belongs to an unfinished transaction, but is missing from the list of such keys", e.key())
			}
		}
	}
	if !records.equal(&h.records) {
		return fmt.Errorf("the bytes of idempotency records are counted as %+v, want %+v", h.records, records)
	}
	if all != h.all || live != h.live || open != len(h.unresolved) {
		return fmt.Errorf("system keys are counted as %d in total, %d not deleted and %d in unfinished transactions, want %d, %d and %d",
			h.all, h.live, len(h.unresolved), all, live, open)
	}
	return nil
}
