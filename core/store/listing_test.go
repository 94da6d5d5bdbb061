package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// writer offers versions to a store, each newer than all earlier ones.
type writer struct {
	*store.Store
	written uint64
}

func (w *writer) write(key string, deleted bool) {
	w.written++
	dot := causal.Dot{Replica: 1, Seq: w.written}
	all := shard.All()
	w.MarkReceived(&all, w.written-1, dot)
	w.PutIfNewer(&store.Version{
		Key: key, Dot: dot, Deleted: deleted, Context: causal.Pack(causal.Context{Clock: hlc.Time(w.written), Vector: causal.Vector{dot}}),
	}, w.written)
}

// list lists all keys in parts of up to most keys, and calls between after each part.
func (w *writer) list(slots *shard.Set, r store.Range, most int, between func()) (keys []string) {
	cursor := &r.After
	if r.Reverse {
		cursor = &r.End
	}
	for last := false; !last; between() {
		n := 0
		*cursor, last = w.ListRange(slots, r, func(v *store.Version, _ uint64) bool {
			if n == most {
				return false
			}
			if n++; !v.Deleted {
				keys = append(keys, v.Key)
			}
			return true
		})
	}
	return keys
}

// For any split into parts and any concurrent writes, a listing returns keys in order and without duplicates. It
// includes every key that exists throughout, and no key that never exists.
func TestListing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &writer{Store: store.New()}
		limits := store.Limits{Sorted: rapid.IntRange(0, 20).Draw(t, "sorted"), Listed: rapid.IntRange(0, 12).Draw(t, "listed")}
		w.SetLimits(limits)
		key := rapid.StringMatching(`[a-c\x00éz]{1,4}`)
		key = rapid.Map(key, func(k string) string { return strings.ReplaceAll(k, "z", "\xff") })
		bound := rapid.OneOf(rapid.Just(""), key)
		all := shard.All()
		w.AddSlots(&all)
		stays := map[string]bool{} // false if the key is deleted, or written during the listing
		for _, k := range rapid.SliceOfN(key, 0, 60).Draw(t, "keys") {
			deleted := rapid.IntRange(0, 4).Draw(t, "deleted") == 0
			w.write(k, deleted)
			stays[k] = !deleted
		}
		slots := all
		if rapid.Bool().Draw(t, "half") {
			slots = shard.Set{}
			for slot := range shard.Slot(shard.Slots / 2) {
				slots.Add(slot)
			}
		}
		prefix := rapid.SampledFrom([]string{"", "a", "b\x00", "é", "a\xff", "\xff"}).Draw(t, "prefix")
		for range 2 {
			touched := map[string]bool{}
			r := store.Range{Prefix: prefix, After: bound.Draw(t, "after"), End: bound.Draw(t, "end"), Reverse: rapid.Bool().Draw(t, "reverse")}
			got := w.list(&slots, r, rapid.IntRange(1, 20).Draw(t, "most"), func() {
				for _, k := range rapid.SliceOfN(key, 0, 3).Draw(t, "meanwhile") {
					deleted := rapid.Bool().Draw(t, "deleted")
					w.write(k, deleted)
					touched[k], stays[k] = true, !deleted
				}
				if rapid.Bool().Draw(t, "collect") {
					collect(w.Store, hlc.Time(w.written), 10)
				}
			})
			if r.Reverse {
				slices.Reverse(got)
			}
			if !slices.IsSorted(got) || len(slices.Compact(slices.Clone(got))) != len(got) {
				t.Fatalf("not in order, or twice: %q", got)
			}
			for k, exists := range stays {
				in := strings.HasPrefix(k, prefix) && k > r.After && (r.End == "" || k < r.End) && slots.Has(shard.SlotOf(k))
				if _, listed := slices.BinarySearch(got, k); !touched[k] && listed != (in && exists) {
					t.Fatalf("%q exists: %v, is asked for: %v, is listed: %v", k, exists, in, listed)
				}
			}
			if rapid.Bool().Draw(t, "sort again") {
				w.SetLimits(limits)
			}
		}
	})
}

// One part examines a bounded number of keys.
func TestListingInShortSteps(t *testing.T) {
	const keys = 10_000
	w := &writer{Store: store.New()}
	for i := range keys {
		w.write(fmt.Sprintf("key-%d", i), i%10 != 0)
	}
	all := shard.All()
	parts, seen := 0, 0
	for after, last := "", false; !last; parts++ {
		looked := 0
		after, last = w.List(&all, "", after, func(v *store.Version, _ uint64) bool {
			looked++
			if !v.Deleted {
				seen++
			}
			return true
		})
		if looked > 1024 {
			t.Fatalf("a part looks at %d versions", looked)
		}
	}
	if seen != keys/10 || parts < 2*keys/1024 {
		t.Errorf("%d keys in %d parts", seen, parts)
	}
}

// A listing examines no key outside its range, not even a tombstone.
func TestListingSeeks(t *testing.T) {
	w := &writer{Store: store.New()}
	for i := range 10_000 {
		w.write(fmt.Sprintf("key-%04d", i), true)
	}
	all := shard.All()
	for _, r := range []store.Range{
		{Prefix: "key-500", Reverse: true}, {Prefix: "key-", After: "key-4999", End: "key-5010"}, {After: "key-4999", End: "key-5010", Reverse: true},
	} {
		looked := 0
		if _, last := w.ListRange(&all, r, func(*store.Version, uint64) bool { looked++; return true }); looked != 10 || !last {
			t.Errorf("%+v examines %d versions, want 10; complete: %t", r, looked, last)
		}
	}
}

// BenchmarkListing measures one part of a listing of a million keys.
func BenchmarkListing(b *testing.B) {
	const keys = 1_000_000
	w := &writer{Store: store.New()}
	for i := range keys {
		w.write(fmt.Sprintf("key-%d", i), false)
	}
	all := shard.All()
	after, last, parts := "", false, 0
	for b.Loop() {
		if last {
			after = ""
		}
		after, last = w.List(&all, "", after, func(*store.Version, uint64) bool { return true })
		parts++
	}
}

// BenchmarkKeyIndex measures the index of a million keys: building it, and listing one key.
func BenchmarkKeyIndex(b *testing.B) {
	const keys = 1_000_000
	w := &writer{Store: store.New()}
	for i := range keys {
		w.write(fmt.Sprintf("key-%06d", i), false)
	}
	all := shard.All()
	b.Run("build", func(b *testing.B) {
		for b.Loop() {
			w.SetLimits(store.Limits{})
			w.list(&all, store.Range{Prefix: "none"}, 1, func() {})
		}
	})
	b.Run("seek", func(b *testing.B) {
		w.list(&all, store.Range{Prefix: "none"}, 1, func() {})
		for i := 0; b.Loop(); i = (i + 7919) % keys {
			w.List(&all, fmt.Sprintf("key-%06d", i), "", func(*store.Version, uint64) bool { return true })
		}
	})
}
