package store_test

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// collect drops all tombstones up to clock in small batches, and returns their number.
func collect(s *store.Store, clock hlc.Time, most int) (count int) {
	from, more := shard.Slot(0), true
	for more {
		from, more = s.CollectTombstones(1, clock, from, most, func(*store.Version) { count++ })
	}
	return count
}

// After any sequence of writes and deletions, CollectTombstones drops exactly the tombstones up to its time.
func TestCollect(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, want, seq := full(), map[string]*store.Version{}, uint64(0)
		for range rapid.IntRange(1, 6).Draw(t, "rounds") {
			for range rapid.IntRange(0, 40).Draw(t, "writes") {
				seq++
				v := write(1, seq, fmt.Sprint(rapid.IntRange(0, 30).Draw(t, "key")), hlc.Time(seq), rapid.Bool().Draw(t, "deleted"))
				apply(s, v, seq)
				want[v.Key] = v
			}
			upTo := hlc.Time(rapid.Uint64Range(0, seq).Draw(t, "up to"))
			expected := 0
			for key, v := range want {
				if v.Deleted && v.Clock() <= upTo {
					delete(want, key)
					expected++
				}
			}
			if got := collect(s, upTo, rapid.IntRange(1, 50).Draw(t, "most")); got != expected {
				t.Fatalf("%d tombstones are dropped, want %d", got, expected)
			}
			live := 0
			for key, v := range want {
				if here, _ := s.Lookup(key); here == nil || here.Dot != v.Dot {
					t.Fatalf("%s is %v, want %v", key, here, v.Dot)
				}
				if !v.Deleted {
					live++
				}
			}
			if s.Len() != uint64(len(want)) || s.LiveKeyCount() != uint64(live) || s.Tombstones() != uint64(len(want)-live) {
				t.Fatalf("%d keys, %d live, %d tombstones; want %d and %d", s.Len(), s.LiveKeyCount(), s.Tombstones(), len(want), live)
			}
			request := store.TransferRequest{Slots: shard.All(), Gone: noneRetired}
			if versions, _, last := s.NextTransferPart(0, &request, 1<<30); len(versions) != len(want) || !last {
				t.Fatalf("a copy has %d versions, want %d", len(versions), len(want))
			}
		}
	})
}

// A tombstone of a later epoch stays, however old its timestamp: it was written later, under an old time.
func TestCollectKeepsLaterEpochs(t *testing.T) {
	s := full()
	v := write(1, 1, "x", 5, true)
	v.Context = causal.Pack(causal.Context{Epoch: 2, Clock: 5, Vector: causal.Vector{v.Dot}})
	apply(s, v, 1)
	if got := collect(s, 9, 1); got != 0 {
		t.Errorf("%d tombstones are dropped", got)
	}
}

// A version with an old timestamp, from a replica that has dropped a tombstone, wins against that tombstone at other
// replicas.
func TestTombstoneUnderWatermarkYields(t *testing.T) {
	restored := write(2, 1, "x", 5, false)
	restored.Context = causal.Pack(causal.Context{Epoch: 2, Clock: 5, Vector: causal.Vector{restored.Dot}})
	for _, below := range []bool{false, true} {
		s, want := full(), store.Loser
		apply(s, write(1, 1, "x", 9, true), 1)
		if below {
			s.SetWatermark(1, 9)
			want = store.Stored
		}
		if got := apply(s, restored, 2); got != want {
			t.Errorf("below the watermark %v: result %v, want %v", below, got, want)
		}
	}
}

// The memory of dropped keys is released, whichever keys remain.
func TestCollectReleasesMemory(t *testing.T) {
	const keys = 50_000
	s, seq := full(), uint64(0)
	put := func(name string, deleted bool) {
		for i := range keys {
			seq++
			apply(s, write(1, seq, fmt.Sprint(name, i), hlc.Time(seq), deleted), seq)
		}
	}
	put("kept ", false)
	before := liveHeap()
	put("gone ", false)
	put("gone ", true)
	full := liveHeap()
	if got := collect(s, hlc.Time(seq), 1000); got != keys {
		t.Fatalf("%d tombstones are dropped, want %d", got, keys)
	}
	after := liveHeap()
	if after > before+before*15/100 || full < before+before/4 {
		t.Errorf("%d bytes before, %d with tombstones, %d without", before, full, after)
	}
	if s.LiveKeyCount() != keys {
		t.Errorf("%d keys are left", s.LiveKeyCount())
	}
}

// CollectTombstones does not examine keys with values: it finishes even with a budget of zero.
func TestCollectSkipsValues(t *testing.T) {
	s := full()
	apply(s, write(1, 1, "k", 1, false), 1)
	if _, more := s.CollectTombstones(1, 9, 0, 0, func(*store.Version) {}); more {
		t.Error("a store without tombstones has keys to look at")
	}
}
