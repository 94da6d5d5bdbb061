package core_test

import (
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// TestConfirmedJustBeforeDeadline checks that a timeout counts the replicas again. A node with many waiting writes
// defers that count, so it may not have seen the last confirmation.
func TestConfirmedJustBeforeDeadline(t *testing.T) {
	const timeout = 100 * time.Millisecond
	c := newCluster(t, 3, 1, func(config *core.Config) { config.ForwardTimeout, config.Limits.Confirming = timeout, 1 })
	c.advance(3 * time.Second)
	c.held["n1->*"] = true
	var ids []core.RequestID
	for _, key := range []string{"a", "b", "c"} {
		ids = append(ids, c.do("n1", core.Request{Op: wire.OpPut, Key: key, Value: []byte("1"), Copies: core.CopiesAll}))
	}
	c.advance(timeout - time.Microsecond)
	clear(c.held)
	c.advance(time.Second)
	if c.replies[ids[0]].Status != wire.StatusCreated {
		t.Errorf("got %q, want created", c.answer(ids[0]))
	}
}

// In a large cluster, a node of another shard gets no regular heartbeats from the owners.
func TestDefaultConcernInLargeCluster(t *testing.T) {
	c := newLargeCluster(t, 18)
	c.relays = true
	c.advance(5 * time.Second)
	wantWrites := func(names []string, within time.Duration, unconfirmed bool) {
		t.Helper()
		first := c.request + 1
		for _, name := range names {
			c.do(name, core.Request{Op: wire.OpPut, Key: "k", Value: []byte("1"), Copies: core.CopiesDefault})
		}
		c.advance(within)
		for i, name := range names {
			id := first + core.RequestID(i)
			if r := c.replies[id]; r.Dot.Seq == 0 || r.Unconfirmed != unconfirmed {
				t.Errorf("after %v, the PUT at %s is %s; unconfirmed: %t, want %t", within, name, c.answer(id), r.Unconfirmed, unconfirmed)
			}
		}
	}
	wantWrites(c.names, time.Second/4, false)

	c.advance(5 * time.Second)
	configuration := c.nodes["n1"].machine.Configuration()
	owners := configuration.Shard(configuration.Layout.Owner(shard.SlotOf("k"))).Members
	target := c.addressOf(configuration.Assignment(c.replies[c.request].Dot.Replica).Life)
	survivors := slices.Clone(c.names)
	for _, i := range owners {
		if sibling := configuration.Members[i].Address; sibling != target {
			c.crash(sibling)
			survivors = slices.DeleteFunc(survivors, func(name string) bool { return name == sibling })
		}
	}
	wantWrites(survivors, 3*time.Second, true)
}
