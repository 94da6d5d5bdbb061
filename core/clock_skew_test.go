package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// wantLock creates key with a command unless it exists, and checks the status.
func (c *cluster) wantLock(node, key string, ttl uint32, want core.Status) core.Response {
	c.t.Helper()
	id := c.do(node, core.Request{Op: wire.OpPut, Key: key, Value: []byte("1"), TTL: ttl, If: core.Condition{Asked: true, Not: true}})
	c.advance(100 * time.Millisecond)
	r := c.replies[id]
	if r.Status != want {
		c.t.Fatalf("lock %s at %s: got %v %s, want %v", key, node, r.Status, r.Reason, want)
	}
	return r
}

// newClusterAfterPowerCut returns a cluster that holds the lock "held" for an hour. Only n1 is running again, with a
// wrong clock, and it has made a plain write.
func newClusterAfterPowerCut(t *testing.T, skew time.Duration) *cluster {
	t.Helper()
	c := newCluster(t, 3, 1, nil)
	c.advance(3 * time.Second)
	c.wantLock("n1", "held", 3600, wire.StatusCreated)
	for _, name := range c.names {
		c.crash(name)
	}
	c.nodes["n1"].skew = skew
	c.restart("n1")
	c.advance(5 * time.Second)
	c.put("n1", "x", "1", "")
	c.advance(time.Second)
	return c
}

func TestWrongClockAtBoot(t *testing.T) {
	for _, skew := range []time.Duration{8 * time.Hour, -8 * time.Hour, 9 * time.Second, -9 * time.Second} {
		t.Run(skew.String(), func(t *testing.T) {
			c := newClusterAfterPowerCut(t, skew)
			c.restart("n2")
			c.restart("n3")
			c.advance(3 * time.Second)
			c.wantLock("n2", "held", 3600, wire.StatusUnmet)
			c.wantLock("n2", "new", 3, wire.StatusCreated)
			c.advance(2500 * time.Millisecond)
			c.wantLock("n3", "new", 3, wire.StatusUnmet)
			c.advance(500 * time.Millisecond)
			c.wantLock("n3", "new", 3, wire.StatusCreated)

			c.advance(10 * time.Second)
			for _, name := range c.names {
				m := c.nodes[name].machine
				if held := m.Lookup("held"); held == nil || held.Deleted {
					t.Errorf("%s has expired the lock", name)
				}
				if m.Lookup("new") != nil {
					t.Errorf("%s has not dropped the tombstone", name)
				}
			}
		})
	}
}

// Two clocks that disagree make a quorum, but nobody knows the time.
func TestDisputedTime(t *testing.T) {
	for _, skew := range []time.Duration{8 * time.Hour, -8 * time.Hour} {
		t.Run(skew.String(), func(t *testing.T) {
			c := newClusterAfterPowerCut(t, skew)
			c.restart("n2")
			c.advance(5 * time.Second)
			c.wantLock("n2", "permanent", 0, wire.StatusCreated)
			c.wantLock("n2", "held", 0, wire.StatusUnmet)
			c.wantReplayed(increment([]string{"n"}, "id", "ada"), false)
			if r := c.wantLock("n2", "new", 3, wire.StatusNoMajority); !strings.Contains(r.Reason, "synchronize") {
				t.Errorf("the reason %q has no remedy", r.Reason)
			}
			if got := c.nodes["n2"].machine.Stats().ClockDispute; got.Round(time.Second) != skew.Abs() {
				t.Errorf("n2 reports a dispute of %v", got)
			}

			c.restart("n3")
			c.advance(3 * time.Second)
			c.wantLock("n2", "new", 3, wire.StatusCreated)
			c.wantReplayed(increment([]string{"n"}, "id", "ada"), true)
		})
	}
}
