package valkeyriestore

import (
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kvtools/valkeyrie/store"
	"github.com/kvtools/valkeyrie/testsuite"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
)

type cluster = inproc.Cluster[*httpnode.Node]

// startCluster starts two shards on a network without sockets, so that they can run in virtual time.
func startCluster(t *testing.T) *cluster {
	return inproc.Start(t, faultnet.InMemory(t), 6, func(at inproc.Place) (*httpnode.Node, error) {
		return httpnode.New(httpnode.Config{
			Machine:  core.Config{Address: at.Address, View: at.View, ShardCount: 2},
			Listener: at.Port,
			Dialer:   at.Port,
		})
	})
}

func connect(t *testing.T, c *cluster) *Store {
	transport := &http.Transport{DialContext: c.Net.DialContext}
	t.Cleanup(transport.CloseIdleConnections)
	s, err := New(client.Config{Nodes: c.Addresses, Transport: transport})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// TestSuite runs in virtual time, because valkeyrie's tests fail if the machine stalls for a second.
func TestSuite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t)
		s := connect(t, c)
		testsuite.RunTestCommon(t, s)
		testsuite.RunTestAtomic(t, s)
		testsuite.RunTestWatch(t, s)
		testsuite.RunTestLock(t, s)
		testsuite.RunTestListLock(t, s)
		testsuite.RunTestLockTTL(t, s, connect(t, c))
		testsuite.RunTestTTL(t, s, connect(t, c))
		testKeepAlive(t, s)
		testsuite.RunCleanup(t, s)
	})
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
