package store

import (
	"fmt"
	"testing"

	"github.com/cespare/xxhash/v2"
	"pgregory.net/rapid"
)

// keysWhere returns n keys whose hashes satisfy wanted, as an attacker could find them.
func keysWhere(n int, wanted func(hash uint64) bool) (keys []string) {
	for i := 0; len(keys) < n; i++ {
		if key := fmt.Sprint("key-", i); wanted(xxhash.Sum64String(key)) {
			keys = append(keys, key)
		}
	}
	return keys
}

func anyHash(uint64) bool { return true }

// colliding returns a predicate for hashes that select the first of up to 16 buckets twice, and have one of 4 tags.
func colliding() func(uint64) bool {
	t := hashTable{buckets: make([]bucket, 16)}
	return func(hash uint64) bool {
		both, tag := t.candidateBuckets(hash)
		return both[0] == &t.buckets[0] && both[1] == both[0] && tag < 4
	}
}

// A hash table behaves like a map while it grows and shrinks, even with colliding keys.
func TestTableIsAMap(t *testing.T) {
	keys := append(keysWhere(40, anyHash), keysWhere(24, colliding())...)
	keys = append(keys, "", string(make([]byte, 300)))
	spilled := false
	rapid.Check(t, func(t *rapid.T) {
		var s slotTable
		model := map[string]*entry{}
		for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(keys)-1), 100, 300).Draw(t, "keys that come or go") {
			key := keys[len(keys)-1-i] // rapid favors low numbers
			if e := model[key]; e == nil {
				s.stageTransferredVersion(&Version{Key: key})
				model[key] = s.order[len(s.order)-1].entry
			} else {
				s.stageTransferredVersion(&Version{Key: key, Deleted: true})
				s.dropTombstones(watermark{clock: 1}, 1, func(*entry) {})
				delete(model, key)
			}
			for _, key := range keys {
				if got := s.entries.get(key); got != model[key] {
					t.Fatalf("%q is at %p, want %p", key, got, model[key])
				}
			}
			if err := s.checkInvariants(); err != nil || s.entries.count != len(model) {
				t.Fatalf("%d keys, want %d: %v", s.entries.count, len(model), err)
			}
			spilled = spilled || len(s.entries.spilled) > 0
		}
	})
	if !spilled {
		t.Error("no key went into the map")
	}
}

// Ordinary keys stay in the buckets of a full table. Colliding keys do not make it grow.
func TestTableSpills(t *testing.T) {
	fill := func(keys []string) *hashTable {
		var s slotTable
		s.entries = newHashTable(nil, len(keys))
		for _, key := range keys {
			s.stageTransferredVersion(&Version{Key: key})
		}
		if got, want := len(s.entries.buckets), bucketsFor(len(keys)); got != want {
			t.Errorf("%d keys have %d buckets, want %d", len(keys), got, want)
		}
		return &s.entries
	}
	if got := len(fill(keysWhere(55_000, anyHash)).spilled); got >= 55 {
		t.Errorf("%d of 55,000 ordinary keys are in the map", got)
	}
	if got := len(fill(keysWhere(30, colliding())).spilled); got != 30-bucketSize {
		t.Errorf("%d of 30 keys of one bucket are in the map", got)
	}
}
