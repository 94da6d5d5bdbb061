package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newNodeWithExpiringKeys returns a cluster of one node, whose keys all expire in a second. Each step removes 8 of them.
func newNodeWithExpiringKeys(t *testing.T, keys int) (*cluster, *node) {
	c := newCluster(t, 1, 1, func(c *core.Config) { c.Limits = core.Limits{Expired: 8, Tombstones: 8, UnsyncedBytes: 4000} })
	c.advance(3 * time.Second)
	for i := range keys {
		c.do("n1", core.Request{Op: wire.OpPut, Key: fmt.Sprint("key", i), Value: []byte("1"), TTL: 1})
	}
	return c, c.nodes["n1"]
}

// With a pause of Config.CopyPause after each batch, either task would take more than 5 s.
func TestBackgroundWorkFollowsItsBacklog(t *testing.T) {
	c, n := newNodeWithExpiringKeys(t, 4000)
	c.advance(1200 * time.Millisecond)
	if s := n.machine.Stats(); s.Keys != 0 || s.Tombstones != 4000 {
		t.Fatalf("200 ms after their expiry, %d keys and %d tombstones are left; want only 4000 tombstones", s.Keys, s.Tombstones)
	}
	c.advanceUntil("a tombstone is dropped", func() bool { return n.machine.Stats().Tombstones < 4000 })
	c.advance(200 * time.Millisecond)
	if left, most := n.machine.Stats().Tombstones, c.mostDeletions("n1"); left != 0 || most > 24 {
		t.Errorf("%d tombstones are left after 200 ms, and a step dropped %d; want 0, and at most 24", left, most)
	}
}

// Each round takes 4 ms here. It must be followed by a pause that is as long.
func TestBackgroundWorkLeavesHalfOfTheTime(t *testing.T) {
	c, n := newNodeWithExpiringKeys(t, 800)
	c.advance(time.Second - time.Millisecond)
	began, busy := c.now, time.Duration(0)
	for keys := n.machine.LiveKeys(); keys > 0; keys = n.machine.LiveKeys() {
		c.now = max(c.now, n.wake)
		if c.step("n1", core.Input{Kind: core.InputWake}); n.machine.LiveKeys() < keys {
			c.now, busy = c.now+4*time.Millisecond, busy+4*time.Millisecond
		}
	}
	if share := 100 * busy / (c.now - began); share < 45 || share > 50 {
		t.Errorf("expiry took %d%% of the time, want 45%% to 50%%", share)
	}
}

func TestBackgroundWorkWaitsForTheDisk(t *testing.T) {
	c, n := newNodeWithExpiringKeys(t, 800)
	n.manual = true
	c.advance(1500 * time.Millisecond)
	if got := n.machine.Stats().Tombstones; got <= 16 || got > 200 {
		t.Fatalf("%d keys have expired without a sync, want several batches with about 4000 bytes of records", got)
	}
	n.manual = false
	c.sync("n1")
	c.advance(100 * time.Millisecond)
	if got := n.machine.LiveKeys(); got != 0 {
		t.Errorf("%d keys are left after the sync", got)
	}
}
