package store_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// write returns a version as a replica would create it.
func write(replica causal.ReplicaID, seq uint64, key string, clock hlc.Time, deleted bool) *store.Version {
	dot := causal.Dot{Replica: replica, Seq: seq}
	v := &store.Version{Key: key, Dot: dot, Context: causal.Pack(causal.Context{Epoch: 1, Clock: clock, Vector: causal.Vector{dot}}), Deleted: deleted}
	if !deleted {
		v.Value = []byte(dot.String())
	}
	return v
}

// apply covers and offers the next write of its replica id.
func apply(s *store.Store, v *store.Version, position uint64) store.PutResult {
	all := shard.All()
	s.MarkReceived(&all, v.Dot.Seq-1, v.Dot)
	return s.PutIfNewer(v, position)
}

// full returns a store that holds every slot.
func full() *store.Store {
	s, all := store.New(), shard.All()
	s.AddSlots(&all)
	return s
}

func noneRetired(causal.ReplicaID) bool { return false }

func copyOf(to causal.Coverage, versions ...store.Version) *store.StagedTransfer {
	c := store.NewStagedTransfer(to)
	c.Add(versions)
	return c
}

// A store keeps its invariant while it writes, receives writes, gains and drops slots, fetches transfers from
// changing sources, and restarts. After transfers between all pairs of replicas, all holders of a slot are equal
// there.
func TestStoreMatchesModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(4)
		steps := [16]func(*rapid.T){
			w.write, w.write, w.write, w.write, w.stream, w.stream, w.begin, w.begin, w.part, w.part, w.part, w.hold, w.drop, w.retire, w.forget, w.restart,
		}
		for range rapid.IntRange(40, 160).Draw(t, "steps") {
			steps[drawIndex(t, 4, "step")](t)
			for _, r := range w.replicas {
				w.check(t, r)
			}
		}
		for _, r := range w.replicas {
			for _, id := range w.retired {
				r.forget(id)
			}
		}
		for range 2 { // after one round, the first replica lacks what the last one fetched
			for _, r := range w.replicas {
				for _, source := range w.replicas {
					w.copyAll(t, r, source)
				}
			}
		}
		for _, slot := range w.slots {
			var first *replica
			for _, r := range w.replicas {
				switch {
				case r.have[slot] == nil:
				case first == nil:
					first = r
				case contents(first.store, slot) != contents(r.store, slot):
					t.Fatalf("in slot %d replica %d ends with\n%s\nreplica %d with\n%s", slot, first.id, contents(first.store, slot), r.id, contents(r.store, slot))
				}
			}
		}
	})
}

// copyAll transfers everything from source, with one request for each part of the requester's coverage.
func (w *world) copyAll(t *rapid.T, r, source *replica) {
	if r == source {
		return
	}
	for _, first := range []bool{true, false} {
		for _, part := range r.store.Applied().Clone() {
			r.copy = nil
			if w.ask(r, source, part.Slots, first); r.copy == nil {
				continue
			}
			if r.copy.fetch(t, 1<<30); !r.copy.last {
				t.Fatal("a part of unlimited size is not the last")
			}
			w.install(t, r)
			w.check(t, r)
		}
	}
}

// The arrival checkpoints and the arrival order are bounded. A requester that is further behind than they reach still
// gets everything, and one that is nearly up to date gets little.
func TestLongHistory(t *testing.T) {
	const writes, keys, once = 5000, 100, 50 // the first keys are never written again
	s := full()
	for seq := range uint64(writes) {
		key := fmt.Sprint(seq % keys)
		if seq < once {
			key = "once " + key
		}
		apply(s, write(1, seq+1, key, hlc.Time(seq+1), false), seq+1)
	}
	for _, behind := range []uint64{0, 1, 7, keys, 1000, 3000, writes} {
		request := store.TransferRequest{Slots: shard.All(), Have: causal.Vector{}.Raise(causal.Dot{Replica: 1, Seq: writes - behind}), Gone: noneRetired}
		versions, _, last := s.NextTransferPart(0, &request, 1<<30)
		want := min(behind, keys)
		if behind == writes {
			want += once
		}
		if uint64(len(versions)) != want || !last {
			t.Errorf("%d writes behind: %d versions, want %d", behind, len(versions), want)
		}
	}
	// A requester that is nearly up to date is served without a full scan, which would also count toward the part's
	// size.
	for behind := range uint64(300) {
		request := store.TransferRequest{Slots: shard.All(), Have: causal.Vector{{Replica: 1, Seq: writes - behind}}, Gone: noneRetired}
		if _, _, last := s.NextTransferPart(0, &request, 1+int(behind)*100); !last {
			t.Errorf("%d writes behind: more was looked at", behind)
		}
	}
	if v, position := s.Lookup("99"); v.Dot.Seq != writes || position != writes {
		t.Errorf("key 99 is %v at position %d", v.Dot, position)
	}
}

// No coverage names a retired replica id, but a new holder of a slot still gets its writes. That holds for a source
// that has restarted, and for one that got them by a transfer itself.
func TestCopyOfWhatARetiredReplicaWrote(t *testing.T) {
	all := shard.All()
	gone := func(id causal.ReplicaID) bool { return id == 1 }
	fill := func(source *store.Store) *store.Store {
		s := full()
		request := store.TransferRequest{Slots: all, Have: source.Applied().At(0).Clone()} // received through streams
		for _, dot := range request.Have {
			s.MarkReceived(&all, 0, dot)
		}
		versions, _, _ := source.NextTransferPart(0, &request, 1<<30)
		s.Install(copyOf(source.Applied(), versions...), gone, true, 1, nil)
		return s
	}
	first := full()
	apply(first, write(1, 1, "x", 5, false), 1)
	apply(first, write(1, 2, "y", 6, true), 1)
	first.MarkReceived(&all, 0, causal.Dot{Replica: 2, Seq: 1})
	first.RemoveReplicas(gone)
	if got := first.Applied().String(); got != "2.1" {
		t.Errorf("covers %s", got)
	}
	restarted := store.New()
	first.Versions(func(v *store.Version) bool {
		restarted.PutIfNewer(v, 1)
		return true
	})
	restarted.FinishRestore(first.Applied().Clone())
	for name, s := range map[string]*store.Store{
		"one": fill(first), "one that restarted": fill(restarted), "one that got a copy": fill(fill(first)),
	} {
		if s.Len() != 2 || s.LiveKeyCount() != 1 {
			t.Errorf("a copy of %s has %d keys, %d of them live", name, s.Len(), s.LiveKeyCount())
		}
	}
	// A requester that has held the slot throughout already has them.
	request := store.TransferRequest{Slots: all, Gone: gone}
	if versions, _, last := restarted.NextTransferPart(0, &request, 1<<30); len(versions) != 0 || !last {
		t.Errorf("%d versions for one who has them", len(versions))
	}
}

// A store that has forgotten a retired replica id has all its writes, even if the source does not know of the
// retirement.
func TestInstallSkipsTheForgotten(t *testing.T) {
	s, old := full(), write(1, 1, "x", 5, false)
	apply(s, old, 1)
	apply(s, write(2, 1, "x", 4, false), 2)
	gone := func(id causal.ReplicaID) bool { return id == 1 }
	s.RemoveReplicas(gone)
	n := s.Install(copyOf(nil, *old, *write(1, 2, "y", 6, false)), gone, false, 3, func(v *store.Version) { t.Errorf("stored %v", v.Dot) })
	if n != (store.InstallResult{Skipped: true}) || s.Len() != 1 || s.Applied().String() != "2.1" {
		t.Errorf("%+v, %d keys, have %v", n, s.Len(), s.Applied())
	}
}

// Install ignores the versions of a slot that was dropped during the transfer.
func TestInstallAfterDrop(t *testing.T) {
	s, kept, lost := full(), write(1, 1, "x", 5, false), write(1, 2, "y", 6, false)
	slots := setOf(shard.SlotOf("y"))
	s.DropSlots(&slots, func(key string) { t.Errorf("dropped %s", key) })
	to := causal.Coverage{{Slots: shard.All(), Vector: causal.Vector{{Replica: 1, Seq: 2}}}}
	n := s.Install(copyOf(to, *kept, *lost), noneRetired, false, 1, func(v *store.Version) {
		if v.Key != "x" {
			t.Errorf("stored %s", v.Key)
		}
	})
	if v, _ := s.Lookup("y"); v != nil || n != (store.InstallResult{}) || s.Len() != 1 || s.Applied().At(shard.SlotOf("y")) != nil {
		t.Errorf("%v of y, %+v, %d keys", v, n, s.Len())
	}
}

// Transferred versions are durable at the position of the transfer, and local versions keep their positions. That
// holds both when the staged table replaces the local one and when its versions are offered one by one.
func TestPositionsOfACopy(t *testing.T) {
	s, keys := full(), ofOneSlot(3)
	apply(s, write(1, 1, "x", 5, false), 3)
	apply(s, write(1, 2, "y", 6, false), 4)
	apply(s, write(1, 3, keys[0], 9, false), 5)
	to := causal.Coverage{{Slots: shard.All(), Vector: causal.Vector{{Replica: 2, Seq: 4}}}}
	var recorded []string
	n := s.Install(copyOf(to, *write(2, 1, keys[0], 8, false), *write(2, 2, "y", 7, false), *write(2, 3, keys[1], 8, false), *write(2, 4, keys[2], 9, true)),
		noneRetired, true, 7, func(v *store.Version) { recorded = append(recorded, v.Key) })
	if want := sorted([]string{"y", keys[1], keys[2]}); !n.Skipped || !slices.Equal(sorted(recorded), want) {
		t.Errorf("%+v, %v on record, want %v", n, recorded, want)
	}
	for key, want := range map[string]uint64{"x": 3, "y": 7, keys[1]: 7, keys[2]: 7} {
		if v, got := s.Lookup(key); v == nil || got != want {
			t.Errorf("%s is %v at position %d, want %d", key, v, got, want)
		}
	}
	if v, _ := s.Lookup(keys[0]); v.Dot.Replica != 1 || s.Len() != 5 || s.LiveKeyCount() != 4 || s.Applied().String() != "1.3 2.4" {
		t.Errorf("%s is %v; %d keys, %d live, have %v", keys[0], v.Dot, s.Len(), s.LiveKeyCount(), s.Applied())
	}
}

// ofOneSlot returns n keys that share a slot.
func ofOneSlot(n int) (keys []string) {
	for i := 0; len(keys) < n; i++ {
		if key := fmt.Sprint(i); shard.SlotOf(key) == shard.SlotOf("0") {
			keys = append(keys, key)
		}
	}
	return keys
}

// A part also ends after examining many versions, however few it returns.
func TestPartsThatBringLittle(t *testing.T) {
	const keys = 5000
	s := store.New()
	for seq := range uint64(keys) {
		s.PutIfNewer(write(1, seq+1, fmt.Sprint(seq), hlc.Time(seq+1), false), 1)
	}
	s.FinishRestore(causal.Coverage{{Slots: shard.All(), Vector: causal.Vector{{Replica: 1, Seq: keys}}}}) // the order of arrival is unknown
	request := store.TransferRequest{Slots: shard.All(), Have: causal.Vector{{Replica: 1, Seq: keys - 1}}, Gone: noneRetired}
	parts, brought, cursor := 0, 0, uint64(0)
	for last := false; !last; parts++ {
		var versions []store.Version
		versions, cursor, last = s.NextTransferPart(cursor, &request, 1600)
		brought += len(versions)
	}
	if brought != 1 || parts < 40 || parts > 60 {
		t.Errorf("%d versions in %d parts", brought, parts)
	}
}

func TestOffer(t *testing.T) {
	s := full()
	for i, step := range []struct {
		version *store.Version
		want    store.PutResult
		live    uint64
	}{
		{write(1, 1, "x", 5, false), store.Stored, 1},
		{write(1, 1, "x", 5, false), store.Present, 1},
		{write(2, 1, "x", 4, false), store.Loser, 1},
		{write(2, 2, "x", 5, true), store.Stored, 0}, // the replica id breaks the tie
		{write(1, 2, "x", 5, false), store.Loser, 0},
		{write(1, 3, "x", 6, false), store.Stored, 1},
		{write(1, 4, "y", 7, true), store.Stored, 1},
		{write(1, 5, "y", 8, true), store.Stored, 1},
	} {
		if got := apply(s, step.version, uint64(i+1)); got != step.want || s.LiveKeyCount() != step.live {
			t.Errorf("step %d: %v with %d live keys, want %v with %d", i, got, s.LiveKeyCount(), step.want, step.live)
		}
	}
	if v, _ := s.Lookup("z"); v != nil {
		t.Errorf("z is %v", v)
	}
	// A version that is already present keeps its log position.
	s.PutIfNewer(write(1, 3, "x", 6, false), 99)
	if _, position := s.Lookup("x"); position != 6 {
		t.Errorf("position %d", position)
	}
}

func TestVersionRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := write(causal.ReplicaID(rapid.Uint32Range(1, 9).Draw(t, "replica")), rapid.Uint64Min(1).Draw(t, "seq"),
			rapid.String().Draw(t, "key"), hlc.Time(rapid.Uint64().Draw(t, "clock")), rapid.Bool().Draw(t, "deleted"))
		buf := store.AppendVersion(nil, v)
		r := codec.NewReader(buf)
		got := store.ReadVersion(&r)
		if r.Close() != nil || fmt.Sprint(got) != fmt.Sprint(*v) {
			t.Fatalf("%v is read as %v: %v", *v, got, r.Err())
		}
		for i := range buf {
			buf[i] = 0xff
		}
		if fmt.Sprint(got) != fmt.Sprint(*v) {
			t.Fatal("the version shares memory with its encoding")
		}
	})
}

// A version without a dot, or whose context omits its dot, is rejected: no vector could cover it.
func TestVersionsWithoutADotAreRefused(t *testing.T) {
	for name, change := range map[string]func(*store.Version){
		"no replica":      func(v *store.Version) { v.Dot.Replica = 0 },
		"no number":       func(v *store.Version) { v.Dot.Seq = 0 },
		"not in context":  func(v *store.Version) { v.Context = nil },
		"beyond context":  func(v *store.Version) { v.Dot.Seq++ },
		"another replica": func(v *store.Version) { v.Dot.Replica++ },
	} {
		v := write(3, 7, "x", 1, false)
		change(v)
		r := codec.NewReader(store.AppendVersion(nil, v))
		if store.ReadVersion(&r); r.Close() == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
