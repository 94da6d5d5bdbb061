package store_test

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/merge"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// ejectionModel applies the same operations to a store that ejects values and to one that does not.
type ejectionModel struct {
	ejecting, reference *store.Store
	keys                []string
	position            uint64
}

func (m *ejectionModel) onBoth(t *rapid.T, operation func(*store.Store) any) {
	got := operation(m.ejecting)
	want := operation(m.reference)
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("the result is %v, want %v", got, want)
	}
}

func (m *ejectionModel) drawKey(t *rapid.T) string { return rapid.SampledFrom(m.keys).Draw(t, "key") }

// drawVersion returns a write that has seen no other. Its timestamp may be older than recent ones.
func (m *ejectionModel) drawVersion(t *rapid.T) store.Version {
	m.position++
	clock := hlc.Time(m.position + rapid.Uint64Range(0, 8).Draw(t, "lead"))
	kind := rapid.SampledFrom([]string{`"%d"`, "insert", "[%d]", `{"a":"%070d"}`, "delete", "%d", "add"}).Draw(t, "kind")
	v := write(causal.ReplicaID(m.position), 1, m.drawKey(t), clock, kind == "delete")
	var state merge.State
	switch kind {
	case "delete":
	case "insert":
		state.Amend(merge.Mark{Author: v.Dot.Replica, Seq: 1, Time: clock}, [][]byte{[]byte("true")}, nil)
		v.SetState(&state, nil)
	case "add":
		state.Add(merge.Mark{Author: merge.Decided, Seq: uint64(clock)}, 1)
		v.SetState(&state, nil)
	default:
		v.Value = fmt.Appendf(nil, kind, m.position)
		v.TTL = rapid.Uint32Range(0, 1).Draw(t, "ttl")
	}
	return *v
}

func (m *ejectionModel) put(t *rapid.T) {
	for range 8 {
		m.eject(t) // so that most merges meet a cold version
		v := m.drawVersion(t)
		m.onBoth(t, func(s *store.Store) any { return apply(s, &v, m.position) })
	}
}

func (m *ejectionModel) install(t *rapid.T) {
	var versions []store.Version
	for range rapid.IntRange(1, 10).Draw(t, "versions") {
		versions = append(versions, m.drawVersion(t))
	}
	isFull := rapid.Bool().Draw(t, "full")
	m.onBoth(t, func(s *store.Store) any {
		var records []byte
		persist := func(v *store.Version) { records = store.AppendVersion(records, v) }
		s.Install(copyOf(s.Applied().Clone(), versions...), noneRetired, isFull, m.position, persist)
		return records
	})
}

func (m *ejectionModel) expireAndCollect(t *rapid.T) {
	m.onBoth(t, func(s *store.Store) any {
		var records []byte
		persist := func(v *store.Version) { records = store.AppendVersion(records, v) }
		s.Expire(hlc.At(2000), 2, m.position, persist)
		s.CollectTombstones(1, hlc.At(2000), 0, 1, persist)
		return records
	})
}

func (m *ejectionModel) dropSlot(t *rapid.T) {
	var slots shard.Set
	slots.Add(shard.SlotOf(m.drawKey(t)))
	m.onBoth(t, func(s *store.Store) any {
		s.DropSlots(&slots, nil)
		s.AddSlots(&slots)
		return s.Len()
	})
}

func (m *ejectionModel) eject(t *rapid.T) {
	budget := rapid.SampledFrom([]int{1, 600}).Draw(t, "budget")
	durable := m.position - rapid.Uint64Range(0, min(m.position, 8)).Draw(t, "lag")
	pinned := m.drawKey(t)
	before := slices.Collect(m.ejecting.Versions)
	ejectAll(m.ejecting, budget, durable, func(key []byte) bool { return string(key) == pinned })
	for _, old := range before {
		v, position := m.ejecting.Lookup(old.Key)
		mayBeCold := old.IsCold() || old.CanEject(1) && position <= durable && v.Key != pinned
		mustBeCold := mayBeCold && budget == 1
		if v.IsCold() && !mayBeCold || !v.IsCold() && mustBeCold {
			t.Fatalf("%+v at position %d has become %+v", old, position, v)
		}
	}
}

func (m *ejectionModel) load(t *rapid.T) {
	key := m.drawKey(t)
	v, _ := m.ejecting.Lookup(key)
	if m.ejecting.Warm(key, []byte(`"x"`), false) {
		t.Fatalf("%+v accepts a wrong value", v)
	}
	whole, _ := m.reference.Lookup(key)
	if whole != nil && m.ejecting.Warm(key, whole.Value, rapid.Bool().Draw(t, "scan")) != v.IsCold() {
		t.Fatalf("Warm returns %t for %+v", !v.IsCold(), v)
	}
	m.ejecting.MarkUsed(m.drawKey(t))
}

func (m *ejectionModel) check(t *rapid.T) {
	if err := m.ejecting.Check(nil); err != nil {
		t.Fatal(err)
	}
	m.onBoth(t, func(s *store.Store) any {
		state := []any{s.Usage().TotalBytes(), s.ArrivalCount()}
		for v := range s.Versions {
			_, position := s.Lookup(v.Key)
			state = append(state, v.Key, v.Dot, v.Context, v.Deleted, v.TTL, v.Notes, v.ValueSize(), v.ValueHash(), position)
		}
		for _, size := range []int{200, math.MaxInt} {
			part, next, _ := s.NextTransferPart(0, &store.TransferRequest{Slots: shard.All()}, size)
			state = append(state, store.TransferSize(part), next)
		}
		return state
	})
}

func TestEjectionChangesNoResult(t *testing.T) {
	keys := []string{"other", shard.SystemKey(0, []byte("z"))}
	for n := 0; len(keys) < 6; n++ {
		if shard.SlotOf(documentKey(n)) == 0 {
			keys = append(keys, documentKey(n))
		}
	}
	slices.Reverse(keys) // rapid prefers the first
	rapid.Check(t, func(t *rapid.T) {
		m := &ejectionModel{ejecting: full(), reference: full(), keys: keys}
		m.ejecting.SetLimits(store.Limits{MinColdBytes: 1, Ejected: rapid.IntRange(0, 3).Draw(t, "limit")})
		t.Repeat(map[string]func(*rapid.T){
			"put":     m.put,
			"install": m.install,
			"expire":  m.expireAndCollect,
			"drop":    m.dropSlot,
			"eject":   m.eject,
			"load":    m.load,
			"":        m.check,
		})
	})
}

// Such an insertion can arrive however old the array is, from a replica that has lost the key.
func TestArrayStaysForConcurrentInsertion(t *testing.T) {
	s := full()
	array := write(1, 1, "k", 1, false)
	array.Value = fmt.Appendf(nil, "[%s]", document(0))
	apply(s, array, 1)
	ejectAll(s, 1, 1, nonePinned)

	var state merge.State
	state.Amend(merge.Mark{Author: 2, Seq: 1, Time: 2}, [][]byte{[]byte("true")}, nil)
	insertion := write(2, 1, "k", 2, false)
	insertion.SetState(&state, nil)
	apply(s, insertion, 2)
	got, _ := s.Lookup("k")
	if string(got.Value) != fmt.Sprintf("[%s,true]", document(0)) {
		t.Errorf("the set is %s, want both elements", got.Value)
	}
}
