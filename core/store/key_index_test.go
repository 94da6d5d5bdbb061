package store_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// indexTrial changes and lists a store at random. Its clock advances by a second with each version.
type indexTrial struct {
	*store.Store
	random *rand.Rand
	seq    uint64
}

func (x *indexTrial) key() string {
	prefixes := []string{"", "a", "a\x00\x00\x00\x00", "a long prefix/", "\xff"}
	return fmt.Sprint(prefixes[x.random.IntN(len(prefixes))], x.random.IntN(30))
}

func (x *indexTrial) pastTime() hlc.Time { return hlc.At(1000 * x.random.Int64N(int64(x.seq)+1)) }

// version returns a new version. It has its own replica id, so a context shows exactly which versions it includes.
func (x *indexTrial) version() *store.Version {
	x.seq++
	v := &store.Version{Key: x.key(), Dot: causal.Dot{Replica: causal.ReplicaID(x.seq), Seq: 1}}
	v.Context = causal.Pack(causal.Context{Clock: hlc.At(1000 * int64(x.seq)), Vector: causal.Vector{v.Dot}})
	switch kind := x.random.IntN(20); {
	case kind < 15:
		v.Deleted = true
	case kind < 19:
		v.TTL = 1
	}
	return v
}

func (x *indexTrial) change() {
	switch kind := x.random.IntN(100); {
	case kind == 0:
		slots := new(shard.All()).Lowest(x.random.IntN(shard.Slots))
		x.DropSlots(&slots, nil)
		x.AddSlots(&slots)
	case kind < 3:
		collect(x.Store, x.pastTime(), 10)
	case kind < 6:
		x.Expire(x.pastTime(), 3, x.seq, func(*store.Version) {})
	case kind < 12: // with a second key in the slot, the transfer replaces a table that has one
		v, other := x.version(), x.version()
		other.Key = shard.SystemKey(shard.SlotOf(v.Key), []byte("x"))
		c := store.NewStagedTransfer(nil)
		c.Add([]store.Version{*v, *other})
		x.Install(c, noneRetired, true, x.seq, nil)
	default:
		v := x.version()
		x.PutIfNewer(v, x.seq)
	}
}

// checkPart compares one part of a listing with a scan of the store.
func (x *indexTrial) checkPart(t *testing.T, slots *shard.Set, r store.Range) {
	var got, want []string
	var gotAbsent, wantAbsent store.Absence
	now := x.pastTime()
	up, last := x.ListValues(slots, r, now, &gotAbsent, func(v *store.Version, _ uint64) bool {
		if len(got) == 3 {
			return false
		}
		got = append(got, v.Key)
		return true
	})
	inRange := 0
	for v := range x.Versions {
		if shard.IsSystemKey(v.Key) || !r.Contains(v.Key) || !slots.Has(shard.SlotOf(v.Key)) {
			continue
		}
		inRange++
		passed := last || !r.Reverse && v.Key <= up || r.Reverse && up != "" && v.Key >= up
		switch {
		case !passed:
		case v.Deleted || v.ExpiredBy(now):
			wantAbsent.Add(x.Lookup(v.Key))
		default:
			want = append(want, v.Key)
		}
	}
	slices.Sort(want)
	if r.Reverse {
		slices.Reverse(want)
	}
	if !slices.Equal(got, want) || fmt.Sprint(gotAbsent) != fmt.Sprint(wantAbsent) {
		t.Fatalf("%+v up to %q returns %q and %+v, want %q and %+v", r, up, got, gotAbsent, want, wantAbsent)
	}
	if count := x.CountRange(r); !x.HasUnsortedKeys() && *slots == shard.All() && count != inRange {
		t.Fatalf("CountRange(%+v) = %d, want %d", r, count, inRange)
	}
}

// Whatever happens to the store, a part depends on exactly the absent keys that it has passed.
func TestListValuesAgreesWithScan(t *testing.T) {
	for seed := range 12 {
		x := &indexTrial{Store: full(), random: rand.New(rand.NewPCG(uint64(seed), 0))}
		x.SetLimits(store.Limits{Sorted: 1 + x.random.IntN(16), Listed: 3 + seed})
		for range 500 {
			x.change()
			r := store.Range{Reverse: x.random.IntN(2) == 0}
			for _, bound := range []*string{&r.Prefix, &r.After, &r.End} {
				if key := x.key(); x.random.IntN(2) == 0 {
					*bound = key[:len(key)-x.random.IntN(2)]
				}
			}
			slots := shard.All()
			if x.random.IntN(8) == 0 {
				slots = slots.Lowest(shard.Slots / 2)
			}
			x.checkPart(t, &slots, r)
			if err := x.Check(nil); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
	}
}

// The head of a queue is found in a few parts from either end, however many jobs are deleted or have expired.
func TestListValuesSkipsAbsentKeys(t *testing.T) {
	const jobs = 20_000
	s, all := full(), shard.All()
	for i := range uint64(jobs) {
		v := write(1, i+1, fmt.Sprintf("job/%05d", i), 1, i%2 == 1)
		if !v.Deleted && i != jobs/2 {
			v.TTL = 1
		}
		apply(s, v, i)
	}
	partsToHead := func(r store.Range) (parts int) {
		for found := false; !found && parts < jobs; parts++ {
			up, _ := s.ListValues(&all, r, hlc.At(5000), new(store.Absence), func(*store.Version, uint64) bool {
				found = true
				return false
			})
			if r.Reverse {
				r.End = up
			} else {
				r.After = up
			}
		}
		return parts
	}
	for _, r := range []store.Range{{Prefix: "job/"}, {Prefix: "job/", Reverse: true}} {
		partsToHead(r)
		if parts := partsToHead(r); parts > 2 {
			t.Errorf("%+v takes %d parts, want at most 2", r, parts)
		}
	}
}

// During a reshard, a store also has keys of slots that it does not list.
func TestListValuesSkipsOtherSlots(t *testing.T) {
	w := &writer{Store: full()}
	listed := new(shard.All()).Lowest(shard.Slots / 2)
	for i := range 20_000 {
		key := fmt.Sprintf("job/%05d", i)
		w.write(key, listed.Has(shard.SlotOf(key)))
	}
	countParts := func() (parts int) {
		r := store.Range{Prefix: "job/"}
		for last := false; !last; parts++ {
			r.After, last = w.ListValues(&listed, r, 0, new(store.Absence), func(*store.Version, uint64) bool { return true })
		}
		return parts
	}
	countParts()
	if parts := countParts(); parts > 2 {
		t.Errorf("the second listing takes %d parts, want at most 2", parts)
	}
}

// Writes keep the keys sorted. A full transfer and the removal of slots leave work, which is done in batches.
func TestKeysStaySorted(t *testing.T) {
	const keys, batch = 5000, 100
	w, all := &writer{Store: full()}, shard.All()
	w.SetLimits(store.Limits{Sorted: batch})
	for i := range keys {
		w.write(fmt.Sprintf("%04d", i), i%2 == 0)
	}
	if count := w.CountRange(store.Range{Prefix: "3"}); count != 1000 || w.HasUnsortedKeys() {
		t.Fatalf("after writes, CountRange = %d and HasUnsortedKeys = %t, want 1000 and false", count, w.HasUnsortedKeys())
	}
	s := full()
	s.SetLimits(store.Limits{Sorted: batch})
	checkBatches := func(after string) {
		t.Helper()
		for want := batch; want < int(s.Len()); want += batch {
			if got := s.CountRange(store.Range{}); got != want || !s.HasUnsortedKeys() {
				t.Fatalf("after %s, %d keys are sorted, want %d and more work", after, got, want)
			}
			s.SortKeys(&all)
		}
		if s.HasUnsortedKeys() {
			t.Fatalf("after %s, sorting does not end", after)
		}
	}
	c := store.NewStagedTransfer(w.Applied())
	part, _, _ := w.NextTransferPart(0, &store.TransferRequest{Slots: all}, math.MaxInt)
	c.Add(part)
	s.Install(c, noneRetired, true, 1, nil)
	checkBatches("a transfer")
	s.DropSlots(new(all.Lowest(shard.Slots/2)), nil)
	checkBatches("dropping slots")
}
