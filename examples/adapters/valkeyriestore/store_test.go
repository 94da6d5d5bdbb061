package valkeyriestore

import (
	"errors"
	"testing"
	"time"

	"github.com/kvtools/valkeyrie/store"
	"github.com/kvtools/valkeyrie/testsuite"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

func connect(t *testing.T, cluster *storetest.Store) *Store {
	s, err := New(client.Config{Nodes: cluster.Addresses()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func TestSuite(t *testing.T) {
	cluster := storetest.Start(t, 6, 2)
	s := connect(t, cluster)
	t.Cleanup(func() { testsuite.RunCleanup(t, s) })
	for name, test := range map[string]func(*testing.T, store.Store){
		"Common":   testsuite.RunTestCommon,
		"Atomic":   testsuite.RunTestAtomic,
		"Lock":     testsuite.RunTestLock,
		"ListLock": testsuite.RunTestListLock,
		"LockTTL":  func(t *testing.T, s store.Store) { testsuite.RunTestLockTTL(t, s, connect(t, cluster)) },
		"WatchAndTTL": func(t *testing.T, s store.Store) {
			testsuite.RunTestWatch(t, s) // it leaves writes in flight, which fail if t ends at once
			testsuite.RunTestTTL(t, s, connect(t, cluster))
		},
		"KeepAlive": testKeepAlive,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, s)
		})
	}
}

// A renewal keeps the value, but a pair from before it no longer deletes the key.
func testKeepAlive(t *testing.T, s store.Store) {
	_, first, err := s.AtomicPut(t.Context(), "alive", []byte("a"), nil, &store.WriteOptions{TTL: 9 * time.Second, KeepAlive: true})
	if err != nil {
		t.Fatal(err)
	}
	pairs, err := s.Watch(t.Context(), "alive", nil)
	if err != nil {
		t.Fatal(err)
	}
	for pair := range pairs {
		if pair.LastIndex != first.LastIndex {
			break
		}
	}
	if _, err := s.AtomicDelete(t.Context(), "alive", first); !errors.Is(err, store.ErrKeyModified) {
		t.Errorf("AtomicDelete after a renewal returned %v, want %v", err, store.ErrKeyModified)
	}
}
