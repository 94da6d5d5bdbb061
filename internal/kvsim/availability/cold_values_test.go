package availability

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/page"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

func coldKey(i int) string      { return fmt.Sprintf("cold/%03d", i) }
func valueOf(key string) []byte { return fmt.Appendf(nil, `"%-4094s"`, key) }

// startWithValues returns a shard of three nodes with the given budget and number of values.
func startWithValues(t *testing.T, budget, count int) *cluster {
	t.Helper()
	c := start(t, setup{nodes: 3, budget: budget})
	for i := range count {
		c.mustSucceed(netsim.NodeID(i%3), core.Request{Op: wire.OpPut, Key: coldKey(i), Value: valueOf(coldKey(i))})
	}
	c.run(second)
	return c
}

// call sends a request along with the client's next one, and returns its response.
func (c *cluster) call(node netsim.NodeID, r shell.Request) *shell.Response {
	c.t.Helper()
	c.calls++
	r.ID = core.RequestID(1<<20 + c.calls)
	if r.Key != "" {
		c.sim.AddKey(r.Key)
	}
	c.extra = &r
	c.extraAt = node
	sent := c.world.Now()
	for until := sent; until < sent+60*second; until += 20 * milli {
		c.run(until - c.world.Now()) // the time advances only with events
		if c.extraResponse != nil && c.extraResponse.ID == r.ID {
			return c.extraResponse
		}
	}
	c.t.Fatalf("node %d does not respond to %v %q", node+1, r.Op, r.Key)
	return nil
}

func (c *cluster) mustSucceed(node netsim.NodeID, r core.Request) *shell.Response {
	c.t.Helper()
	response := c.call(node, shell.Request{Request: r})
	if !response.Status.Succeeded() {
		c.t.Fatalf("%v %q at node %d: %v: %s", r.Op, r.Key, node+1, response.Status, response.Reason)
	}
	return response
}

func (c *cluster) mustRead(node netsim.NodeID, key string) {
	c.t.Helper()
	got := c.mustSucceed(node, core.Request{Op: wire.OpGet, Key: key}).Value
	if string(got) != string(valueOf(key)) {
		c.t.Fatalf("node %d returns %.20q for %q", node+1, got, key)
	}
}

func listing(values bool) shell.Request {
	return shell.Request{Request: core.Request{Op: wire.OpList}, Query: page.Query{Prefix: "cold/", Limit: 1000, Values: values}}
}

// swap returns a command that must read the value of key, and leaves it as it is.
func swap(key string) core.Request {
	condition := wire.Condition{Asked: true, Tags: []wire.Tag{wire.TagOf(valueOf(key))}}
	return core.Request{Op: wire.OpPut, Key: key, Value: valueOf(key), If: condition}
}

// damage makes the record of a cold value unreadable at the given nodes.
func (c *cluster) damage(nodes netsim.NodeSet, key string) {
	for _, s := range c.sim.Servers {
		if nodes.Has(s.ID()) {
			s.Damage(key)
		}
	}
}

// TestMajorityServesBesideHungReads checks that a leader whose reads hang gives way, and that its siblings serve for it.
func TestMajorityServesBesideHungReads(t *testing.T) {
	const count = 30
	c := startWithValues(t, 1, count)
	hung := c.leader()
	began := c.inject(netsim.Fault{Kind: netsim.FailFiles, Nodes: netsim.Nodes(hung), Chance: netsim.Ratio{Num: 1, Den: 1}})
	c.mustRead(hung, coldKey(0))
	c.run(resumeLimit)
	if c.leader() == hung {
		t.Error("the node whose reads hang still leads")
	}
	for i := range count {
		node := netsim.NodeID(i % 3)
		sent := c.world.Now()
		c.mustRead(node, coldKey(i))
		c.mustSucceed(node, swap(coldKey(i)))
		took := c.world.Now() - sent
		if took > 2*fast {
			t.Errorf("a read and a command at node %d took %v while the reads of node %d hang", node+1, took, hung+1)
		}
	}
	c.requireService(began, c.others(hung))
}

// TestSiblingRepairsDamagedRecord checks that a node rewrites the record, so that it needs its siblings only once.
func TestSiblingRepairsDamagedRecord(t *testing.T) {
	for name, notice := range map[string]func(c *cluster){
		"read":    func(c *cluster) { c.mustRead(0, coldKey(0)) },
		"restart": func(c *cluster) { c.inject(netsim.Fault{Kind: netsim.Crash, Nodes: netsim.Nodes(0), For: second}) },
	} {
		t.Run(name, func(t *testing.T) {
			c := startWithValues(t, 1, 1)
			c.damage(netsim.Nodes(0, 1), coldKey(0))
			notice(c)
			c.run(60 * second)
			c.inject(netsim.Fault{Kind: netsim.Crash, Nodes: c.others(0)})
			c.mustRead(0, coldKey(0))
		})
	}
}

// TestOnlyTheUnreadableKeyFails damages all copies of a value.
func TestOnlyTheUnreadableKeyFails(t *testing.T) {
	c := startWithValues(t, 1, 3)
	lost := coldKey(1)
	began := c.world.Now()
	c.damage(c.all(), lost)
	for node := range netsim.NodeID(3) {
		for _, r := range []shell.Request{{Request: core.Request{Op: wire.OpGet, Key: lost}}, {Request: swap(lost)}, listing(true)} {
			got := c.call(node, r)
			if harness.OutcomeOf(got.Status) != harness.Refused || !strings.Contains(got.Reason, strconv.Quote(lost)) {
				t.Errorf("%v at node %d: got %v (%s), want a rejection that names the key", r.Op, node+1, got.Status, got.Reason)
			}
		}
		c.mustRead(node, coldKey(0))
		c.mustSucceed(node, swap(coldKey(2)))
		keys := c.call(node, listing(false))
		if !keys.Status.Succeeded() || len(keys.Entries) != 3 {
			t.Errorf("node %d does not list all keys: %v", node+1, keys.Status)
		}
	}
	before := c.world.ProbeHits(harness.ProbeLoadBegun)
	c.run(30 * second)
	loads := c.world.ProbeHits(harness.ProbeLoadBegun) - before
	if loads > 3*30 {
		t.Errorf("three nodes began %d loads in 30 s without a request, want at most one per node and second", loads)
	}
	if c.resumedAfter(began, c.all(), fast) > 0 {
		t.Error("commands on other keys have failed or were slow")
	}
	c.mustSucceed(0, core.Request{Op: wire.OpPut, Key: lost, Value: valueOf(lost)})
	c.run(resumeLimit)
	for node := range netsim.NodeID(3) {
		if len(c.machine(node).Problems()) > 0 {
			t.Errorf("node %d still reports %+v", node+1, c.machine(node).Problems())
		}
		c.mustRead(node, lost)
	}
}

// TestHotValuesSurviveScans checks that a listing and the rebuild of a sibling eject no value that clients read.
func TestHotValuesSurviveScans(t *testing.T) {
	const count, hot = 200, 8
	c := startWithValues(t, 200<<10, count)
	for range 3 {
		for i := range hot {
			c.mustRead(0, coldKey(i))
			c.mustRead(1, coldKey(i))
		}
	}
	before := c.world.ProbeHits(harness.ProbeLoadBegun)
	got := c.call(0, listing(true))
	if !got.Status.Succeeded() || len(got.Entries) != count || c.world.ProbeHits(harness.ProbeLoadBegun) == before {
		t.Fatalf("the listing (%v) has not loaded and returned all values", got.Status)
	}
	c.inject(netsim.Fault{Kind: netsim.Wipe, Nodes: netsim.Nodes(2), For: second})
	c.run(resumeLimit)
	if c.machine(2).Usage().ColdValues < count/2 {
		t.Fatalf("the rebuilt node has %+v, want mostly cold values", c.machine(2).Usage())
	}
	for i := range hot {
		if c.machine(0).Lookup(coldKey(i)).IsCold() || c.machine(1).Lookup(coldKey(i)).IsCold() {
			t.Errorf("the scans have ejected %q", coldKey(i))
		}
	}
}
