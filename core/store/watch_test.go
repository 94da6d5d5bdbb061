package store_test

import (
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// watchedStore is a store with a watcher. Two replicas write to it, one write per second.
type watchedStore struct {
	*store.Store
	t       *rapid.T
	seq     [3]uint64
	now     hlc.Time
	writes  uint64
	lapses  uint64 // number of expired keys
	touched map[string]bool
}

func (f *watchedStore) write(*rapid.T) {
	id := causal.ReplicaID(rapid.IntRange(1, 2).Draw(f.t, "replica"))
	f.seq[id]++
	f.writes++
	f.now += hlc.At(1000)
	key := fmt.Sprint(rapid.IntRange(0, 12).Draw(f.t, "key"))
	v := write(id, f.seq[id], key, f.now, rapid.IntRange(0, 3).Draw(f.t, "deleted") == 0)
	if !v.Deleted {
		v.TTL = rapid.Uint32Max(6).Draw(f.t, "ttl")
	}
	f.touched[key] = true
	apply(f.Store, v, f.writes)
}

// expire removes some of the expired keys.
func (f *watchedStore) expire(*rapid.T) {
	f.Expire(f.now, rapid.IntRange(1, 3).Draw(f.t, "most"), f.writes, func(*store.Version) { f.lapses++ })
}

// drawHalf returns all slots or every second slot, at random.
func drawHalf(t *rapid.T) (slots shard.Set) {
	step := rapid.IntRange(1, 2).Draw(t, "step")
	for slot := 0; slot < shard.Slots; slot += step {
		slots.Add(shard.Slot(slot))
	}
	return slots
}

// A watcher that reads changes part by part gets every write that it lacks and no older one. It also gets every key
// that has expired since its last query.
func TestChanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := &watchedStore{Store: full(), t: t, touched: map[string]bool{}}
		var known causal.Vector
		expired := hlc.Time(0)
		arrived, happened := f.ArrivalCount(), uint64(0)
		ask := func(*rapid.T) {
			slots := drawHalf(t)
			f.changes(&slots, known)
			known = f.Applied().At(0).Clone()
		}
		lapse := func(*rapid.T) {
			slots := drawHalf(t)
			f.lapsed(&slots, expired)
			expired = f.now
		}
		count := func(*rapid.T) {
			if now := f.writes + f.lapses; (f.ArrivalCount() != arrived) != (now != happened) {
				t.Fatalf("%d writes and lapses were %d before, and the store counts %d after %d", now, happened, f.ArrivalCount(), arrived)
			}
			arrived, happened = f.ArrivalCount(), f.writes+f.lapses
		}
		steps := []func(*rapid.T){f.write, f.write, f.write, f.write, f.expire, ask, lapse, count, func(*rapid.T) { f.DiscardExpiryLog() }}
		for range rapid.IntRange(10, 60).Draw(t, "steps") {
			steps[rapid.IntRange(0, len(steps)-1).Draw(t, "step")](t)
		}
	})
}

// changes queries all versions that known does not cover, while keys are being written.
func (f *watchedStore) changes(slots *shard.Set, known causal.Vector) {
	since := f.FirstUnseenArrival(known)
	clear(f.touched)
	lacks := map[string]causal.Dot{}
	f.Versions(func(v *store.Version) bool {
		if slots.Has(shard.SlotOf(v.Key)) && !known.Covers(v.Dot) {
			lacks[v.Key] = v.Dot
		}
		return true
	})
	got := map[string]causal.Dot{}
	for cursor, last := uint64(0), false; !last; {
		looked, most, size := 0, rapid.IntRange(1, 5).Draw(f.t, "most"), rapid.IntRange(1, 5).Draw(f.t, "size")
		cursor, last = f.Changes(cursor, slots, since, most, func(v *store.Version) bool {
			if looked == size {
				return false
			}
			looked++
			got[v.Key] = v.Dot
			return true
		})
		if !last && looked != min(most, size) {
			f.t.Fatalf("a part has %d versions, and could have %d", looked, min(most, size))
		}
		if !last && rapid.IntRange(0, 3).Draw(f.t, "meanwhile") == 0 {
			f.write(f.t)
		}
	}
	for key, dot := range lacks {
		if got[key] != dot && !f.touched[key] {
			f.t.Fatalf("%s was changed by %s, but the watch reports %v", key, dot, got)
		}
	}
	if len(lacks) == 0 && len(got) > len(f.touched) {
		f.t.Fatalf("only %v changed, but the watch reports %v", f.touched, got)
	}
}

// lapsed queries the keys that have expired since after.
func (f *watchedStore) lapsed(slots *shard.Set, after hlc.Time) {
	want, got := map[string]hlc.Time{}, map[string]hlc.Time{}
	f.Versions(func(v *store.Version) bool {
		if at := v.Expires(); at > after && at <= f.now && slots.Has(shard.SlotOf(v.Key)) {
			want[v.Key] = at
		}
		return true
	})
	for from, last := shard.Slot(0), false; !last; {
		limit, hasRoom := rapid.IntRange(1, 5).Draw(f.t, "limit"), rapid.Bool().Draw(f.t, "has room")
		from, last = f.ScanExpired(from, slots, after, f.now, limit, func(v *store.Version) bool { got[v.Key] = v.Expires(); return hasRoom })
		if !last && rapid.IntRange(0, 3).Draw(f.t, "meanwhile") == 0 {
			f.Expire(f.now, 1, 1, func(*store.Version) { f.lapses++ })
		}
	}
	if !maps.Equal(got, want) {
		f.t.Fatalf("between %s and %s keys expired at %v, but the watch reports %v", after, f.now, want, got)
	}
}

// ForEachExpiredBetween reports every key that expires between two queries, however many there are.
func TestManyKeysExpire(t *testing.T) {
	s, all := full(), shard.All()
	s.ForEachExpiredBetween(&all, 0, 1, func(*store.Version) {})
	const keys = 7000
	for i := range uint64(keys) {
		v := write(1, i+1, fmt.Sprint(i), hlc.At(int64(i)), false)
		v.TTL = 1
		apply(s, v, i+1)
	}
	for now := hlc.At(1000); now < hlc.At(keys+1000); now += hlc.At(500) {
		s.Expire(now, keys, keys, func(*store.Version) {})
	}
	for _, since := range []int{0, 1000, 3000, 6000} {
		told := map[string]bool{}
		s.ForEachExpiredBetween(&all, hlc.At(int64(since+999)), hlc.At(keys+1000), func(v *store.Version) { told[v.Key] = true })
		if len(told) != keys-since {
			t.Errorf("the watch reports %d keys, want %d expired keys", len(told), keys-since)
		}
	}
}
