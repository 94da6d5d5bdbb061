package store_test

import (
	"bytes"
	"reflect"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// drawWrites returns random puts, deletions and increments of one key by three replicas, each of which has seen some
// of the others' writes.
func drawWrites(t *rapid.T) (writes []store.Version) {
	stores := []*store.Store{store.New(), store.New(), store.New()}
	for n := range rapid.Uint64Range(1, 12).Draw(t, "writes") {
		at := rapid.IntRange(0, 2).Draw(t, "at")
		for i := range writes {
			if rapid.Bool().Draw(t, "has") {
				stores[at].PutIfNewer(&writes[i], 0)
			}
		}
		dot := causal.Dot{Replica: causal.ReplicaID(at + 1), Seq: n + 1}
		v := store.Version{Key: "k", Dot: dot, Context: causal.Pack(causal.Context{Epoch: 1, Clock: hlc.Time(n + 1), Vector: causal.Vector{dot}})}
		switch kind := rapid.IntRange(0, 5).Draw(t, "kind"); kind {
		case 0:
			v.Deleted = true
		case 1:
			v.Value = strconv.AppendUint(nil, n<<20, 10)
			v.Notes = store.Metadata{Joint: rapid.Uint64Range(0, 2).Draw(t, "joint"), Guarded: rapid.Bool().Draw(t, "guarded")}.Encode()
		default:
			var state merge.State
			switch here, _ := stores[at].Lookup("k"); {
			case here == nil:
			case here.IsCounterOrSet():
				state = here.State()
				state.Writes = here.Writes(nil)
			case here.Deleted:
				state.Floor = here.Rank()
			default:
				state, _ = merge.Found(here.Rank(), here.Value)
			}
			mark := merge.Mark{Author: dot.Replica, Seq: dot.Seq}
			if kind > 3 {
				mark.Author = merge.Decided
			}
			state.Add(mark, 1<<n)
			v.SetState(&state, nil)
		}
		stores[at].PutIfNewer(&v, 0)
		writes = append(writes, v)
	}
	return writes
}

// TestJoinInAnyOrder checks that replicas with the same writes have the same value and state, and can decode them.
func TestJoinInAnyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		writes := drawWrites(t)
		var encoded [2][]byte
		for i, order := range [][]store.Version{writes, rapid.Permutation(append(writes[:len(writes):len(writes)], writes...)).Draw(t, "order")} {
			s := store.New()
			for j := range order {
				s.PutIfNewer(&order[j], 0)
			}
			v, _ := s.Lookup("k")
			encoded[i] = store.AppendVersion(nil, v)
			r := codec.NewReader(encoded[i])
			if read := store.ReadVersion(&r); r.Close() != nil || !bytes.Equal(store.AppendVersion(nil, &read), encoded[i]) || s.Check(nil) != nil {
				t.Fatalf("%+v is read back as %+v; %v", v, read, s.Check(nil))
			}
			if v.IsCounterOrSet() { // it may or may not name superseded writes
				state := v.State()
				state.Writes = nil
				encoded[i] = merge.Append(v.Value[:len(v.Value):len(v.Value)], &state)
			}
		}
		if !bytes.Equal(encoded[0], encoded[1]) {
			t.Fatalf("two orders end in %x and %x", encoded[0], encoded[1])
		}
	})
}

func TestGuardKeepsOtherMetadata(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := store.Metadata{
			Joint:    rapid.Uint64().Draw(t, "joint"),
			Receipts: rapid.SliceOfN(rapid.Byte(), 0, 9).Draw(t, "receipts"),
			Expires:  rapid.SampledFrom([]hlc.Time{0, hlc.At(5), hlc.EndOf(5)}).Draw(t, "expires"),
		}
		dot := causal.Dot{Replica: 1, Seq: 1}
		v := store.Version{Key: "k", Dot: dot, Value: []byte("1"), Notes: want.Encode()}
		v.Context = causal.Pack(causal.Context{Epoch: 1, Clock: 1, Vector: causal.Vector{dot}})
		if want.Expires != 0 {
			v.TTL = 1
		}
		if isFromCommand := want.Expires == hlc.At(5); v.IsGuarded() != isFromCommand {
			t.Fatalf("without a mark, %+v is guarded: %t", want, v.IsGuarded())
		}
		v.Guard()
		want.Guarded = true
		r := codec.NewReader(store.AppendVersion(nil, &v))
		read := store.ReadVersion(&r)
		got := read.Metadata()
		if bytes.Equal(got.Receipts, want.Receipts) { // either may be nil
			got.Receipts = want.Receipts
		}
		if err := r.Close(); err != nil || !reflect.DeepEqual(got, want) || !read.IsGuarded() {
			t.Fatalf("%+v is read as %+v: %v", want, got, err)
		}
	})
}

// TestCopyBringsEveryAddition covers a requester that has the write named by the version's dot, but lacks another
// write merged into it.
func TestCopyBringsEveryAddition(t *testing.T) {
	source := store.New()
	for replica := range causal.ReplicaID(2) {
		dot := causal.Dot{Replica: replica + 1, Seq: 1}
		v := store.Version{Key: "k", Dot: dot, Context: causal.Pack(causal.Context{Clock: hlc.Time(replica + 1), Vector: causal.Vector{dot}})}
		var state merge.State
		state.Add(merge.Mark{Author: dot.Replica, Seq: 1}, 1)
		v.SetState(&state, nil)
		source.PutIfNewer(&v, 0)
	}
	request := store.TransferRequest{Have: causal.Vector{{Replica: 2, Seq: 1}}}
	request.Slots.Add(shard.SlotOf("k"))
	if part, _, _ := source.NextTransferPart(0, &request, 1000); len(part) != 1 || string(part[0].Value) != "2" {
		t.Errorf("the copy brings %+v", part)
	}
}

// TestHiddenKeys checks that system keys are neither counted nor listed, and that an idempotency record leaves no
// tombstone.
func TestHiddenKeys(t *testing.T) {
	s := store.New()
	var slots shard.Set
	slots.Add(7)
	for i, kind := range []byte{store.KindReceipt, store.KindDecision, store.KindIntent} {
		dot := causal.Dot{Replica: 1, Seq: uint64(i + 1)}
		s.PutIfNewer(&store.Version{
			Key: shard.SystemKey(7, []byte{kind, 'x'}), Dot: dot, Context: causal.Pack(causal.Context{Clock: 1, Vector: causal.Vector{dot}}),
			Value: []byte("v"), TTL: uint32(1 - i/2),
		}, 0)
	}
	s.List(&slots, "", "", func(v *store.Version, _ uint64) bool {
		t.Errorf("%q is listed", v.Key)
		return true
	})
	if s.LiveKeyCount() != 0 || s.LiveKeyCountIn(&slots) != 0 || len(s.OpenTransactionsInSlot(7)) != 1 {
		t.Errorf("%d keys are counted, %d are open", s.LiveKeyCount(), len(s.OpenTransactionsInSlot(7)))
	}
	s.Expire(hlc.At(2000), 10, 1, func(*store.Version) {})
	if s.Len() != 2 || s.Tombstones() != 1 || s.Check(nil) != nil {
		t.Errorf("%d keys are left, %d of them tombstones; %v", s.Len(), s.Tombstones(), s.Check(nil))
	}
}
