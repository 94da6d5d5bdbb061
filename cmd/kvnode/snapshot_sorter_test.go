package main

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/httpnode/backup"
)

// TestEntrySorter checks that the last entry of a key wins, whatever its timestamp, with any number of runs.
func TestEntrySorter(t *testing.T) {
	for _, limit := range []int{1, 5000, sorterMemory} {
		random, s, model := rand.New(rand.NewPCG(1, 2)), entrySorter{dir: t.TempDir(), limit: limit}, map[string]string{}
		t.Cleanup(s.close)
		for i := range 500 {
			e := core.BackupEntry{Key: fmt.Sprintf("%03d", random.IntN(100)), Time: 1 + hlc.Time(random.IntN(3)), Deleted: random.IntN(4) == 0}
			if delete(model, e.Key); !e.Deleted {
				e.Value, model[e.Key] = fmt.Append(nil, i), fmt.Sprint(e.Key, "=", i)
			}
			if err := s.add(e); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		collect := func(e *core.BackupEntry) error {
			got = append(got, e.Key+"="+string(e.Value))
			return nil
		}
		if err, want := s.forEach(collect), slices.Sorted(maps.Values(model)); err != nil || !slices.Equal(got, want) {
			t.Errorf("limit %d: %v\ngot  %v\nwant %v", limit, err, got, want)
		}
		if limit == sorterMemory {
			continue
		}
		if _, err := s.file.WriteAt([]byte("damage"), s.ends[0]-50); err != nil {
			t.Fatal(err)
		}
		if err := s.forEach(collect); !errors.Is(err, backup.ErrDamaged) {
			t.Errorf("limit %d: a damaged temporary file results in %v", limit, err)
		}
	}
}

// TestSorterMemoryIsBounded measures the live heap during the last merge, for runs that it can read at once, for ten
// times as many, and for large values.
func TestSorterMemoryIsBounded(t *testing.T) {
	liveHeap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for _, test := range []struct{ entries, size, limit, bound int }{
		{32, 4 << 10, 1, 10 << 20},
		{320, 4 << 10, 1, 10 << 20},
		{30, 1 << 20, 1, sorterMemory},
		{7000, 4 << 10, 16 << 20, 10 << 20}, // the last run is nearly full
	} {
		s := entrySorter{dir: t.TempDir(), limit: test.limit}
		t.Cleanup(s.close)
		before := liveHeap()
		for i := range test.entries {
			if err := s.add(core.BackupEntry{Key: fmt.Sprint(i), Time: 1, Value: make([]byte, test.size)}); err != nil {
				t.Fatal(err)
			}
		}
		var used int64
		err := s.forEach(func(e *core.BackupEntry) error {
			if e.Key == "0" {
				used = liveHeap() - before
			}
			return nil
		})
		if err != nil || used > int64(test.bound) {
			t.Errorf("%+v needs %d bytes, %v", test, used, err)
		}
	}
}
