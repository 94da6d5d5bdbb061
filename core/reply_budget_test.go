package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newReplyBudgetCluster returns a cluster whose budget for replies fits three of the values of the keys 0 to 9.
func newReplyBudgetCluster(t *testing.T, nodes, shards int) *cluster {
	c := newCluster(t, nodes, shards, func(c *core.Config) {
		c.ChunkBytes = 100
		c.MaxReplyBytes = 3500
	})
	c.advance(3 * time.Second)
	for i := range 10 {
		c.put("n1", fmt.Sprint(i), strings.Repeat("1", 1000), "")
	}
	c.advance(time.Second)
	return c
}

func (c *cluster) startQuorumRead(node string, limit int, keys ...string) core.RequestID {
	query := wire.Listing{Keys: keys, Values: true, Limit: limit}
	return c.do(node, core.Request{Op: wire.OpList, Quorum: true, Value: wire.AppendListing(nil, &query)})
}

// The limit of the request applies to all shards together. The budget of a leader does not limit a single read.
func TestQuorumReadThatIsTooLarge(t *testing.T) {
	for _, test := range []struct {
		shards, keys, limit int
		fits                bool
	}{{1, 3, 1 << 20, true}, {1, 4, 1 << 20, true}, {1, 4, 4003, false}, {3, 3, 3003, true}, {3, 3, 3002, false}} {
		c := newReplyBudgetCluster(t, 2*test.shards, test.shards)
		id := c.startQuorumRead("n2", test.limit, strings.Split("0123"[:test.keys], "")...)
		c.advance(time.Second)
		value := c.replies[id].Value
		if part, err := wire.ReadPart(value); err != nil || part.Last != test.fits || (len(value) > 1000) != test.fits {
			t.Errorf("%+v: %d bytes, complete: %t, error: %v", test, len(value), part.Last, err)
		}
	}
}

// A leader evaluates all reads of one barrier in one step.
func TestBurstOfForwardedReadsStaysInBudget(t *testing.T) {
	c := newReplyBudgetCluster(t, 3, 1)
	c.startQuorumRead("n1", 1<<20, "0") // elects a leader
	c.advance(time.Second)
	var ids []core.RequestID
	for i := range 30 {
		ids = append(ids, c.startQuorumRead(c.names[i%3], 1<<20, "0"))
	}
	c.settle()
	counts := map[wire.Status]int{}
	for _, id := range ids {
		counts[c.replies[id].Status]++
	}
	// The leader's own ten reads do not count, and the others share at most two barriers.
	if n := counts[wire.StatusAnswered]; n < 13 || n > 16 || counts[wire.StatusOverloaded] != len(ids)-n {
		t.Errorf("the statuses are %v, want 13 to 16 answered, and the others overloaded", counts)
	}
}

func TestSmallRepliesDoNotLockOutLargeRead(t *testing.T) {
	c := newReplyBudgetCluster(t, 3, 1)
	for _, n := range c.nodes {
		n.unsent = 100
	}
	for _, name := range c.names {
		id := c.startQuorumRead(name, 1<<20, "0", "1", "2", "3", "4")
		c.advance(time.Second)
		if r := c.replies[id]; r.Status != wire.StatusAnswered || len(r.Value) < 5000 {
			t.Errorf("%s: status %v with %d bytes", name, r.Status, len(r.Value))
		}
	}
}

func TestUnsentRepliesStopOnlyLargeParts(t *testing.T) {
	c := newReplyBudgetCluster(t, 4, 2)
	other := 3 - c.nodes["n1"].machine.Shard()
	for _, test := range []struct {
		unsent int
		values bool
		want   wire.Status
	}{{2000, true, wire.StatusAnswered}, {3000, true, wire.StatusOverloaded}, {9000, false, wire.StatusAnswered}} {
		for _, n := range c.nodes {
			n.unsent = test.unsent
		}
		query := wire.Listing{Epoch: c.nodes["n1"].machine.Configuration().Epoch, Values: test.values, Limit: 10}
		id := c.do("n1", core.Request{Op: wire.OpList, Shard: other, Value: wire.AppendListing(nil, &query)})
		c.settle()
		if got := c.replies[id].Status; got != test.want {
			t.Errorf("%+v: the status is %v", test, got)
		}
	}
}

// A part of changes has the size that the query hints at only if the budget has room for it, and is never rejected.
func TestScaleOfChangesYieldsToBudget(t *testing.T) {
	c := newReplyBudgetCluster(t, 4, 2)
	other := 3 - c.nodes["n1"].machine.Shard()
	for i := range 100 {
		c.put("n1", fmt.Sprint("small", i), "1", "")
	}
	c.advance(time.Second)
	for unsent, wantLarge := range map[int]bool{0: true, 3400: false} {
		for _, n := range c.nodes {
			n.unsent = unsent
		}
		query := wire.Listing{Epoch: c.nodes["n1"].machine.Configuration().Epoch, Prefix: "small", Since: new(wire.ChangesSince), Scale: 8}
		id := c.do("n1", core.Request{Op: wire.OpList, Shard: other, Value: wire.AppendListing(nil, &query)})
		c.settle()
		if r := c.replies[id]; r.Status != wire.StatusAnswered || (len(r.Value) > 400) != wantLarge {
			t.Errorf("with %d unsent bytes, the part has status %v and %d bytes", unsent, r.Status, len(r.Value))
		}
	}
}
