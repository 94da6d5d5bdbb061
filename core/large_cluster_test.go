package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

func newLargeCluster(t *testing.T, nodes int) *cluster {
	var n byte
	return newCluster(t, nodes, nodes/3, func(config *core.Config) { config.Entropy[2], n = n, n+1 })
}

// messagesPerNode returns how many messages a node sends on average during the next d.
func (c *cluster) messagesPerNode(d time.Duration) float64 {
	before := c.sent
	c.advance(d)
	return float64(c.sent-before) / float64(len(c.nodes))
}

func TestTrafficOfLargeCluster(t *testing.T) {
	tier.Long(t)
	var bootstrap, idle, blocked, broken, outage [2]float64
	for i, nodes := range []int{12, 96} {
		c := newLargeCluster(t, nodes)
		c.relays = true // otherwise the relayed copies of heartbeats and pings would not be counted
		bootstrap[i] = c.messagesPerNode(10*time.Second) / float64(nodes-1)
		c.wantDown(c.names)
		idle[i] = c.messagesPerNode(8*time.Second) / 8
		t.Logf("%d nodes: %.1f messages per node and peer to start, then %.1f per node and second", nodes, bootstrap[i], idle[i])
		c.wantDown(c.names)

		// A tombstone cannot be collected while a member is down, and must not keep all members busy.
		c.crash("n5")
		c.advance(7 * time.Second)
		c.put("n1", "k", "1", "")
		c.do("n1", core.Request{Op: wire.OpDelete, Key: "k"})
		c.advance(3 * time.Second)
		blocked[i] = c.messagesPerNode(4*time.Second) / 4
		t.Logf("%d nodes: %.1f per node and second with a member down and a tombstone", nodes, blocked[i])
		c.restart("n5")
		if c.countTombstones() == 0 {
			t.Fatal("the tombstone was collected while a member was down")
		}
		if c.advance(5 * time.Second); c.countTombstones() != 0 {
			t.Errorf("%d tombstones remain after the member has returned", c.countTombstones())
		}

		c.cut["n1->n10"], c.cut["n10->n1"] = true, true // neighbors
		c.advance(7 * time.Second)
		broken[i] = c.messagesPerNode(4*time.Second) / 4
		t.Logf("%d nodes: %.1f per node and second with a broken link", nodes, broken[i])
		c.wantDown(c.names)
		clear(c.cut)

		for _, name := range c.names[2*nodes/3:] {
			c.crash(name)
		}
		c.advance(7 * time.Second)
		outage[i] = c.messagesPerNode(4*time.Second) / 4
		t.Logf("%d nodes: %.1f per node and second with a third down", nodes, outage[i])
	}
	if bootstrap[1] > bootstrap[0] || idle[1] > idle[0] || blocked[1] > blocked[0] || broken[1] > broken[0] || outage[1] > outage[0] {
		t.Errorf("the traffic grows with the cluster: %v per peer to start, %v when idle, %v with a member down, %v with a broken link, %v with a third down",
			bootstrap, idle, blocked, broken, outage)
	}
}

// wantDown checks that each observer is ready, and considers exactly the given nodes to be down.
func (c *cluster) wantDown(observers []string, down ...string) {
	c.t.Helper()
	for _, name := range observers {
		m := c.nodes[name].machine
		if reason := m.NotReadyReason(); reason != "" {
			c.t.Fatalf("%s is not ready: %s", name, reason)
		}
		for i, member := range m.Configuration().Members {
			if m.IsMemberUp(i) == slices.Contains(down, member.Address) {
				c.t.Fatalf("%s considers %s to be up: %t", name, member.Address, m.IsMemberUp(i))
			}
		}
	}
}

func TestLargeClusterDetectsFailures(t *testing.T) {
	c := newLargeCluster(t, 24)
	c.advance(3 * time.Second)
	names := slices.Sorted(slices.Values(c.names))
	const detection = 6 * time.Second

	// A whole shard fails.
	for _, name := range names[:3] {
		c.crash(name)
	}
	c.advance(detection)
	c.wantDown(names[3:], names[:3]...)
	for _, name := range names[:3] {
		c.restart(name)
	}
	c.advance(2 * time.Second)
	c.wantDown(names)

	// Most nodes have no neighbor on the other side of this partition.
	for _, a := range names[:12] {
		for _, b := range names[12:] {
			c.cut[a+"->"+b], c.cut[b+"->"+a] = true, true
		}
	}
	c.advance(detection)
	c.wantDown(names[:12], names[12:]...)
	c.wantDown(names[12:], names[:12]...)
	clear(c.cut)
	c.advance(3 * time.Second)
	c.wantDown(names)

	// Only requests can reveal quickly that the link between two distant nodes has failed.
	c.cut[names[0]+"->"+names[9]], c.cut[names[9]+"->"+names[0]] = true, true
	for i := range 200 {
		c.get(names[0], fmt.Sprint("k", i), "")
	}
	c.advance(2500 * time.Millisecond)
	c.wantDown(names[:1], names[9])
}

// Distant nodes whose links have failed stay up for each other, and their requests are relayed.
func TestLargeClusterRelaysBetweenDistantNodes(t *testing.T) {
	c := newLargeCluster(t, 18)
	c.relays = true
	c.advance(3 * time.Second)
	names := slices.Sorted(slices.Values(c.names))
	c.crash(names[10]) // the third owner of their shard, which would get the requests instead
	for _, name := range []string{names[9], names[11]} {
		c.cut[names[0]+"->"+name], c.cut[name+"->"+names[0]] = true, true
	}
	var ids []core.RequestID
	for range 2 { // the first requests reveal the failure
		ids = ids[:0]
		for i := range 60 {
			ids = append(ids, c.get(names[0], fmt.Sprint("k", i), ""))
		}
		c.advance(6 * time.Second)
	}
	c.wantDown([]string{names[0], names[9], names[11]}, names[10])
	for _, id := range ids {
		if got := c.answer(id); got != "not found" {
			t.Fatalf("got %q, want not found", got)
		}
	}
	if c.probes[core.ProbeRelayed] == 0 {
		t.Error("no message was relayed")
	}
}

// A node must not keep the time of distant clocks that have been corrected, since its keys would expire early.
func TestLargeClusterLearnsOfCorrectedClocks(t *testing.T) {
	t.Run("connected", func(t *testing.T) { testCorrectedClocks(t, 0) })
	t.Run("first notices lost", func(t *testing.T) { testCorrectedClocks(t, 700*time.Millisecond) })
}

// testCorrectedClocks corrects all clocks while one node is cut off for the given time.
func testCorrectedClocks(t *testing.T, cutOff time.Duration) {
	c := newLargeCluster(t, 24)
	c.advance(3 * time.Second)
	names := slices.Sorted(slices.Values(c.names))
	for _, name := range names {
		c.crash(name)
		c.nodes[name].skew = 800 * time.Millisecond
	}
	for _, name := range names {
		c.restart(name) // so it reads all clocks
	}
	c.advance(5 * time.Second)
	for _, name := range names {
		c.nodes[name].skew = 0
	}
	for _, name := range names[:23] {
		c.cut[name+"->"+names[23]] = true
		c.cut[names[23]+"->"+name] = true
	}
	c.advance(cutOff)
	clear(c.cut)
	c.advance(time.Second) // two heartbeat intervals
	const keys = 64
	for i := range keys {
		c.do(names[23], core.Request{Op: wire.OpPut, Key: fmt.Sprint("k", i), Value: []byte("1"), TTL: 1})
	}
	c.advance(500 * time.Millisecond)
	for i := range keys {
		id := c.get(names[23], fmt.Sprint("k", i), "")
		c.advance(time.Millisecond)
		if c.replies[id].Status != wire.StatusFound {
			t.Fatalf("k%d is %s after half of its time to live, want found", i, c.answer(id))
		}
	}
}

func TestLargeClusterFindsInvitedNode(t *testing.T) {
	c := newLargeCluster(t, 18)
	c.advance(10 * time.Second)
	config := core.Config{Address: "n99", View: []string{"n99", "gone"}}
	config.Entropy[2] = 99
	c.names, c.nodes["n99"] = append(c.names, "n99"), &node{name: "n99", config: config}
	c.boot("n99", nil, 0)
	c.do("n1", core.Request{Op: wire.OpInvite, Member: "n99"})
	c.advance(10 * time.Second)
	c.wantDown(c.names)
}

// Two nodes that consider each other down must not keep the rest from collecting tombstones.
func TestLargeClusterCollectsDespiteBrokenLink(t *testing.T) {
	c := newLargeCluster(t, 18)
	deleteAndCollect := func(within time.Duration) {
		t.Helper()
		c.put("n1", "k", "1", "")
		c.do("n1", core.Request{Op: wire.OpDelete, Key: "k"})
		if c.advance(time.Millisecond); c.countTombstones() == 0 {
			t.Fatal("the deletion left no tombstone")
		}
		if c.advance(within); c.countTombstones() > 0 {
			t.Errorf("%d tombstones remain after %v", c.countTombstones(), within)
		}
	}
	c.advance(5 * time.Second)
	deleteAndCollect(5 * time.Second) // the members also learn that all of them allow collection
	c.cut["n11->n16"], c.cut["n16->n11"] = true, true
	c.advance(15 * time.Second)
	c.wantDown([]string{"n11"}, "n16")
	deleteAndCollect(40 * time.Second)
}

func (c *cluster) countTombstones() (n uint64) {
	for _, name := range c.names {
		n += c.nodes[name].machine.Stats().Tombstones
	}
	return n
}

func TestBootstrapWithSlowResponses(t *testing.T) {
	c := newCluster(t, 3, 1, nil)
	c.held["*->* welcome"] = true
	c.advance(time.Millisecond)
	c.cut["*->* hello"] = true // only the first round gets responses
	c.advance(3 * time.Second)
	clear(c.held)
	c.advance(2 * time.Second)
	c.wantDown(c.names)
}
