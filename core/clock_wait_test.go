package core_test

import (
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newClusterAwaitingClocks returns a cluster in which n1 has restarted with the given clock error after three seconds,
// and gets no messages. The key "brief" has the given time to live, and the key "lasting" has one of an hour.
func newClusterAwaitingClocks(t *testing.T, ttl uint32, skew time.Duration) *cluster {
	t.Helper()
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	c.do("n1", core.Request{Op: wire.OpPut, Key: "brief", Value: []byte("1"), TTL: ttl})
	c.do("n1", core.Request{Op: wire.OpPut, Key: "lasting", Value: []byte("1"), TTL: 3600})
	c.advance(100 * time.Millisecond)
	c.crash("n1")
	c.advance(3 * time.Second)
	c.cut["n2->n1"] = true
	c.cut["n3->n1"] = true
	c.nodes["n1"].skew = skew
	c.restart("n1")
	return c
}

func TestExpiredKeyWaitsForClocks(t *testing.T) {
	for name, test := range map[string]struct {
		ttl      uint32
		skew     time.Duration
		isHeard  bool // the other clocks arrive before the timeout
		wantGet  core.Status
		wantKeys int
	}{
		"the key has expired": {ttl: 1, isHeard: true, wantGet: wire.StatusNotFound, wantKeys: 1},
		"the clock is fast":   {ttl: 60, skew: 2 * time.Minute, isHeard: true, wantGet: wire.StatusFound, wantKeys: 2},
		"no clock arrives":    {ttl: 60, skew: 2 * time.Minute, wantGet: wire.StatusFound, wantKeys: 2},
	} {
		t.Run(name, func(t *testing.T) {
			c := newClusterAwaitingClocks(t, test.ttl, test.skew)
			get := c.get("n1", "brief", "")
			list := c.do("n1", c.listRequest(wire.Listing{Limit: 10}))
			other := c.get("n1", "lasting", "")
			c.advance(100 * time.Millisecond)
			if got := c.replies[other].Status; got != wire.StatusFound {
				t.Errorf("the read of another key: got %v", got)
			}
			c.advance(600 * time.Millisecond)
			if c.answer(get) != "waiting" || c.answer(list) != "waiting" {
				t.Fatalf("without the clocks, the read is %s, and the listing is %s", c.answer(get), c.answer(list))
			}

			if test.isHeard {
				clear(c.cut)
			}
			c.advance(2 * time.Second)
			if got := c.replies[get].Status; got != test.wantGet {
				t.Errorf("the read: got %v, want %v", got, test.wantGet)
			}
			part, err := wire.ReadPart(c.replies[list].Value)
			if err != nil {
				t.Fatalf("the listing: %v, %v", c.replies[list].Status, err)
			}
			keys := 0
			for _, ok := part.Next(); ok; _, ok = part.Next() {
				keys++
			}
			if keys != test.wantKeys {
				t.Errorf("the listing has %d keys, want %d", keys, test.wantKeys)
			}
		})
	}
}

func TestDeletionOfExpiredKeyWaitsForClocks(t *testing.T) {
	c := newClusterAwaitingClocks(t, 1, 0)
	id := c.do("n1", core.Request{Op: wire.OpDelete, Key: "brief"})
	c.advance(700 * time.Millisecond)
	clear(c.cut)
	c.advance(2 * time.Second)
	if got := c.replies[id].Status; got != wire.StatusNotFound {
		t.Errorf("got %v, want %v", got, wire.StatusNotFound)
	}
}

func TestWatchWaitsForClocks(t *testing.T) {
	c := newClusterAwaitingClocks(t, 1, 0)
	id := c.do("n1", c.listRequest(wire.Listing{Since: &wire.ChangesSince{}, Limit: 10}))
	c.advance(700 * time.Millisecond)
	if got := c.answer(id); got != "waiting" {
		t.Fatalf("without the clocks, the watch is %s", got)
	}

	clear(c.cut)
	c.advance(2 * time.Second)
	if _, err := wire.ReadPart(c.replies[id].Value); err != nil {
		t.Errorf("with the clocks, the watch is %s: %v", c.answer(id), err)
	}
}
