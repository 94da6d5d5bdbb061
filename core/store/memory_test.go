package store_test

import (
	"bytes"
	"fmt"
	"math"
	"runtime"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

func liveHeap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// The overhead per key is at most 140 bytes: at every size, after any number of overwrites, during a listing, and
// after a transfer. Each version's context names three replicas with a million writes each.
func TestBytesPerKey(t *testing.T) {
	const slots, most = 32, 140
	var keys []string // in few slots, so that their tables are as full as in a large store
	for i := 0; len(keys) < 500*slots; i++ {
		if key := fmt.Sprintf("k%09d", i); shard.SlotOf(key) < slots {
			keys = append(keys, key)
		}
	}
	s, seq, value := full(), uint64(1_000_000), []byte(`"12345678"`)
	s.SetTransferIndexLimit(16)
	put := func(keys []string) {
		for _, key := range keys {
			seq++
			dot := causal.Dot{Replica: 3, Seq: seq}
			seen := causal.Vector{{Replica: 1, Seq: seq}, {Replica: 2, Seq: seq}, dot}
			context := causal.Pack(causal.Context{Epoch: 1, Clock: hlc.At(1_800_000_000_000 + int64(seq)), Vector: seen})
			apply(s, &store.Version{Key: key, Dot: dot, Context: context, Value: value}, seq)
		}
	}
	empty := liveHeap()
	check := func(when string) {
		t.Helper()
		got := int((liveHeap()-empty)/s.Len()) - len(keys[0]) - len(value)
		if t.Logf("%d keys %s: %d bytes each", s.Len(), when, got); got > most {
			t.Errorf("want at most %d", most)
		}
	}
	for n := 100 * slots; n <= len(keys); n += 50 * slots {
		put(keys[s.Len():n])
		check("written")
	}
	for range 4 {
		put(keys)
		check("overwritten")
	}
	all := shard.All()
	c := store.NewStagedTransfer(s.Applied())
	part, _, _ := s.NextTransferPart(0, &store.TransferRequest{Slots: all}, math.MaxInt)
	c.Add(part)
	s = full()
	s.Install(c, noneRetired, true, 1, nil)
	check("copied")
	for after, last := "", false; !last; {
		after, last = s.List(&all, "", after, func(*store.Version, uint64) bool { return true })
	}
	check("listed")
	runtime.KeepAlive(keys)
}

// The store returns a version unchanged, for any lengths and numbers, and shares no memory with the input.
func TestVersionIsKeptAsItIs(t *testing.T) {
	text := rapid.Custom(func(t *rapid.T) []byte {
		times := rapid.SampledFrom([]int{1, 127, 128, 16384}).Draw(t, "times")
		return append([]byte(nil), bytes.Repeat(rapid.SliceOfN(rapid.Byte(), 0, 3).Draw(t, "bytes"), times)...)
	})
	rapid.Check(t, func(t *rapid.T) {
		dot := causal.Dot{Replica: causal.ReplicaID(rapid.Uint32Range(1, 1<<32-2).Draw(t, "replica")), Seq: rapid.Uint64Min(1).Draw(t, "seq")}
		want := store.Version{Key: string(text.Draw(t, "key")), Dot: dot, Deleted: rapid.Bool().Draw(t, "deleted"), TTL: rapid.Uint32().Draw(t, "ttl")}
		context := causal.Context{Epoch: 1, Clock: 1}
		for replica := range rapid.SampledFrom([]causal.ReplicaID{0, 100}).Draw(t, "others") {
			context.Vector = context.Vector.Raise(causal.Dot{Replica: replica + 1, Seq: 1})
		}
		context.Vector = context.Vector.Raise(dot)
		if want.Context = causal.Pack(context); !want.Deleted {
			want.Value = text.Draw(t, "value")
		}
		encoded := store.AppendVersion(nil, &want)
		first, second := codec.NewReader(encoded), codec.NewReader(encoded)
		offered, restored, read := store.New(), store.New(), store.ReadVersion(&first)
		restored.Restore(&second, 1)
		clear(encoded)
		offered.PutIfNewer(&read, 1)
		clear(read.Context)
		clear(read.Value)
		for _, s := range []*store.Store{offered, restored} {
			if got, _ := s.Lookup(want.Key); got == nil || !bytes.Equal(store.AppendVersion(nil, got), store.AppendVersion(nil, &want)) ||
				(got.Value == nil) != (want.Value == nil) || cap(got.Context) != len(got.Context) {
				t.Fatalf("got %+v, want %+v", got, want)
			}
		}
	})
}

// Callers may retain the versions that they get: neither the next version nor a later write modifies them.
func TestVersionsMayBeKept(t *testing.T) {
	const keys = 200
	all := shard.All()
	for name, each := range map[string]func(*store.Store, func(*store.Version) bool){
		"Versions": (*store.Store).Versions,
		"Changes":  func(s *store.Store, yield func(*store.Version) bool) { s.Changes(0, &all, 1, keys, yield) },
		"List": func(s *store.Store, yield func(*store.Version) bool) {
			s.List(&all, "", "", func(v *store.Version, _ uint64) bool { return yield(v) })
		},
	} {
		s, want := full(), map[string]*store.Version{}
		for i := range uint64(keys) {
			v := write(1, i+1, fmt.Sprint("key-", i), 1, false)
			want[v.Key] = v
			apply(s, v, 1)
		}
		var kept []*store.Version
		each(s, func(v *store.Version) bool {
			kept = append(kept, v)
			return true
		})
		got := map[string]*store.Version{}
		for i, v := range kept {
			apply(s, write(2, uint64(i+1), v.Key, 2, false), 2)
			got[v.Key] = v
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// Arrival numbers appear in cursors, so they must not depend on slice capacities, which differ between platforms.
func TestNumbersOfACopyIgnoreCapacity(t *testing.T) {
	const again = 12 // more than the initial capacity of order, but too few to trigger compaction
	s := full()
	c, before := store.NewStagedTransfer(s.Applied()), s.ArrivalCount()
	for seq := range uint64(again) {
		c.Add([]store.Version{*write(1, seq+1, "x", 1, false)})
	}
	s.Install(c, noneRetired, true, 1, nil)
	if got := s.ArrivalCount() - before; got != again {
		t.Errorf("%d numbers are used, want %d", got, again)
	}
}
