package store_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

const documentBytes = 1000

func documentKey(n int) string { return fmt.Sprintf("k%09d", n) }
func document(n int) []byte    { return fmt.Appendf(nil, `"%0*d"`, documentBytes-2, n) }
func nonePinned([]byte) bool   { return false }

// putDocuments writes the documents from <= n < to at position 1.
func putDocuments(s *store.Store, from, to int) *store.Store {
	for n := from; n < to; n++ {
		v := write(1, uint64(n+1), documentKey(n), 1, false)
		v.Value = document(n)
		apply(s, v, 1)
	}
	return s
}

// ejectAll calls Eject until it has no more to do.
func ejectAll(s *store.Store, budget int, durable uint64, isPinned func([]byte) bool) {
	for more := true; more; {
		more = s.Eject(budget, durable, isPinned)
	}
}

func isCold(s *store.Store, n int) bool {
	v, _ := s.Lookup(documentKey(n))
	return v.IsCold()
}

func TestEjectStopsAtTheBudget(t *testing.T) {
	s := putDocuments(full(), 0, 1000)
	total := s.Usage().TotalBytes()
	ejectAll(s, int(total), 1, nonePinned)
	if s.Usage().ColdValues != 0 {
		t.Errorf("data that fits has the usage %+v", s.Usage())
	}
	ejectAll(s, 500_000, 1, nonePinned)
	room := 500_000 - s.Usage().FixedBytes - s.Usage().ResidentBytes
	if room < 0 || room >= documentBytes {
		t.Errorf("%d bytes of the budget are unused, want less than one value", room)
	}
	ejectAll(s, 80_000, 1, nonePinned)
	if s.Usage().FixedBytes < 80_000 || s.Usage().ResidentBytes != 10_000 {
		t.Errorf("the usage is %+v, want keys above the budget, and an eighth of it for values", s.Usage())
	}
}

func TestEjectBoundsItsWork(t *testing.T) {
	s := putDocuments(full(), 0, 1000)
	s.SetLimits(store.Limits{Ejected: 10})
	for more := true; more; {
		before := s.Usage().ColdValues
		more = s.Eject(1, 1, nonePinned)
		if s.Usage().ColdValues > before+10 {
			t.Fatalf("one call has ejected %d values, want at most 10", s.Usage().ColdValues-before)
		}
	}
	if s.Usage().ColdValues != 1000 {
		t.Errorf("%d values are cold, want all", s.Usage().ColdValues)
	}
}

func TestUsedValuesSurviveWrites(t *testing.T) {
	const hot = 20
	s := putDocuments(full(), 0, hot)
	for n := hot; n < 3000; n++ {
		s.MarkUsed(documentKey(n % hot))
		ejectAll(putDocuments(s, n, n+1), 600_000, 1, nonePinned)
	}
	for n := range hot {
		if isCold(s, n) {
			t.Errorf("the hot value %d is cold", n)
		}
	}
}

func TestScanDisplacesNothing(t *testing.T) {
	const keys, budget = 1000, 200_000
	s := putDocuments(full(), 0, keys)
	ejectAll(s, budget, 1, nonePinned)
	var wasCold [keys]bool
	for n := range keys {
		wasCold[n] = isCold(s, n)
	}
	for from := 0; from < keys; from += 250 { // each part exceeds the budget
		pinned := map[string]bool{}
		for n := from; n < from+250; n++ {
			pinned[documentKey(n)] = s.Warm(documentKey(n), document(n), true)
		}
		ejectAll(s, budget, 1, func(key []byte) bool { return pinned[string(key)] })
	}
	ejectAll(s, budget, 1, nonePinned)
	for n := range keys {
		if isCold(s, n) != wasCold[n] {
			t.Fatalf("the scan has changed whether value %d is cold to %t", n, !wasCold[n])
		}
	}
}

func TestReadKeepsScannedValue(t *testing.T) {
	s := putDocuments(full(), 0, 2)
	ejectAll(s, 1, 1, nonePinned)
	s.Warm(documentKey(0), document(0), true)
	s.Warm(documentKey(1), document(1), true)
	s.MarkUsed(documentKey(0))
	ejectAll(s, 2*documentBytes, 1, nonePinned)
	if isCold(s, 0) || !isCold(s, 1) {
		t.Errorf("the values are cold: %t and %t, want only the second", isCold(s, 0), isCold(s, 1))
	}
}

// No index may keep an ejected value alive.
func TestEjectFreesMemory(t *testing.T) {
	const keys, most = 30_000, 180
	empty := liveHeap()
	s := putDocuments(full(), 0, keys)
	for sorted := false; !sorted; {
		sorted = s.SortKeys(new(shard.All()))
	}
	ejectAll(s, 1, 1, nonePinned)
	got := (liveHeap() - empty) / keys
	t.Logf("a cold key takes %d bytes, and counts as %d", got, s.Usage().FixedBytes/keys)
	if got > most {
		t.Errorf("want at most %d", most)
	}
	runtime.KeepAlive(s)
}

func TestDetachedSlotsKeepTheirBytes(t *testing.T) {
	s := putDocuments(full(), 0, 100)
	want := int(s.Usage().TotalBytes())
	var detached store.DetachedKeys
	s.DetachSlots(new(shard.All()), &detached)
	if detached.Bytes() != want || s.Usage() != (store.Usage{}) {
		t.Errorf("%d bytes are detached and %+v remain, want %d and nothing", detached.Bytes(), s.Usage(), want)
	}
	detached.Remove(new(shard.All()), 100, func(string) {})
	if detached.Bytes() != 0 {
		t.Errorf("%d bytes remain without keys", detached.Bytes())
	}
}

func TestEncodingColdVersionPanics(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("AppendVersion did not panic")
		}
	}()
	v := write(1, 1, "k", 1, false)
	v.Cold = store.ColdValueOf(v.Value)
	v.Value = nil
	store.AppendVersion(nil, v)
}
