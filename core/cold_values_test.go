package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// loseValue replaces the records of key on the node's disk with their lost form, as a repair of its files does.
func (n *node) loseValue(key string) {
	for _, unit := range n.log {
		for i, r := range unit {
			if slices.Equal(r.Key, core.VersionRecordKey(key)) && !r.IsLost() {
				unit[i] = core.Record{Key: r.Key, Value: r.AppendCold(nil)}.AsLost()
			}
		}
	}
}

func (n *node) hasLostValue(key string) bool {
	recordKey := core.VersionRecordKey(key)
	return core.Record{Key: recordKey, Value: n.read(recordKey)}.IsLost()
}

func (n *node) observes(kind core.ProblemKind) bool {
	return slices.ContainsFunc(n.machine.Problems(), func(p core.Problem) bool { return p.Kind == kind })
}

// wantDocumentWithin reads a key that putDocuments has written.
func (c *cluster) wantDocumentWithin(d time.Duration, n *node, key string) {
	c.t.Helper()
	id := c.get(n.name, key, "")
	c.advance(d)
	if string(c.replies[id].Value) != documentOf(key) {
		c.t.Fatalf("GET %s at %s = %.200s, want its document", key, n.name, c.answer(id))
	}
}

func TestLostValueIsFetchedAndPersisted(t *testing.T) {
	for name, notice := range map[string]func(*cluster, *node){
		"read": func(c *cluster, n *node) { c.wantDocumentWithin(0, n, "a") },
		"report": func(c *cluster, n *node) {
			c.step(n.name, core.Input{Kind: core.InputLoaded, Load: &core.Load{Records: []core.Record{{Key: core.VersionRecordKey("a")}}}})
		},
		"restart without a budget": func(c *cluster, n *node) {
			n.config.StoreBytes = 0
			c.restart(n.name)
		},
		"read on a full disk": func(c *cluster, n *node) {
			n.full = true
			c.wantDocumentWithin(0, n, "a")
			n.full = false
			c.advance(5 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c, n := newClusterWithColdKeys(t, 3)
			n.loseValue("a")
			notice(c, n)
			c.advance(time.Second)
			if n.hasLostValue("a") || n.machine.Stats().Unreadable != 0 {
				t.Fatal("the record has not been repaired")
			}
			c.cut["*->* forward"] = true
			c.wantDocumentWithin(0, n, "a")
		})
	}
}

func TestFetchedValueStaysResidentUntilItIsDurable(t *testing.T) {
	c, n := newClusterWithColdKeys(t, 2)
	n.loseValue("a")
	n.manual = true
	c.get(n.name, "a", "")
	c.settle()
	if n.machine.Lookup("a").IsCold() {
		t.Fatal("the value is cold before the sync")
	}
	c.sync(n.name)
	if !n.machine.Lookup("a").IsCold() {
		t.Error("the value is resident after the sync")
	}
}

func TestValueThatAllReplicasHaveLost(t *testing.T) {
	c := newCluster(t, 4, 2, withOneByteBudget)
	c.advance(3 * time.Second)
	keys := []string{"a", "b", "c", "d", "e"}
	c.putDocuments(keys...)
	transaction := wire.Write{}
	for _, key := range keys {
		transaction.Changes = append(transaction.Changes, wire.Change{Key: key, Action: wire.Delete, If: ifDocument(key)})
	}
	for _, n := range c.nodes {
		n.loseValue("a")
	}
	requests := []core.Request{
		{Op: wire.OpGet, Key: "a"},
		{Op: wire.OpGet, Key: "a", Quorum: true},
		{Op: wire.OpDelete, Key: "a", If: ifDocument("a")},
		changeRequest(transaction),
	}
	for _, name := range c.names {
		for i, request := range requests {
			id := c.do(name, request)
			c.advance(time.Second)
			r := c.replies[id]
			if !r.Unreadable || !strings.Contains(r.Reason, `"a"`) {
				t.Errorf("request %d at %s: %.200s; want a rejection that names the key", i, name, c.answer(id))
			}
		}
		for _, key := range keys[1:] {
			c.wantDocumentWithin(0, c.nodes[name], key)
		}
	}
	for _, n := range c.nodes {
		isOwner := n.machine.Lookup("a") != nil
		if n.observes(core.ProblemUnreadableKeys) != isOwner {
			t.Errorf("%s has the problems %v; owner: %t", n.name, n.machine.Problems(), isOwner)
		}
	}
	c.takeLoads()
	c.advance(10 * time.Second)
	const most = 2 * 2 * 2 // rounds, owners, and disks that each round reads
	loads := c.takeLoads()
	if len(loads) == 0 || len(loads) > most {
		t.Errorf("the retries made %d loads, want 1 to %d", len(loads), most)
	}
	c.putDocuments("a")
	for _, name := range c.names {
		n := c.nodes[name]
		if len(n.machine.Problems()) > 0 {
			t.Errorf("after an overwrite, %s has the problems %v", name, n.machine.Problems())
		}
		c.wantDocumentWithin(0, n, "a")
	}
	c.wantNoLoadWaits()
}

// The replicas cannot reach each other, so only the forwarder can find the intact copy.
func TestForwardedReadTriesAllReplicas(t *testing.T) {
	for damaged := range 2 {
		c := newCluster(t, 4, 2, withOneByteBudget)
		c.advance(3 * time.Second)
		c.putDocuments("a")
		var owners, others []*node
		for _, name := range c.names {
			n := c.nodes[name]
			if n.machine.Lookup("a") != nil {
				owners = append(owners, n)
			} else {
				others = append(others, n)
			}
		}
		c.cut[owners[0].name+"->"+owners[1].name] = true
		c.cut[owners[1].name+"->"+owners[0].name] = true
		c.advance(10 * time.Second)
		owners[damaged].loseValue("a")
		for _, n := range others {
			c.wantDocumentWithin(0, n, "a")
		}
	}
}

func TestNodeWhoseReadsHang(t *testing.T) {
	c, n := newClusterWithColdKeys(t, 3)
	n.holdsLoads = true
	c.wantDocumentWithin(600*time.Millisecond, n, "a")
	c.wantDocumentWithin(0, n, "b")
	c.advance(3 * time.Second)
	if !n.observes(core.ProblemSlowDisk) || n.observes(core.ProblemUnreadableKeys) || n.machine.Stats().LeadsShard {
		t.Errorf("problems: %v, leader: %s; want a slow disk and another leader", n.machine.Problems(), n.machine.ShardLeader())
	}
	c.putDocuments("d")
	c.wantDocumentWithin(0, n, "d")
	n.holdsLoads = false
	c.advance(10 * time.Second)
	if len(n.machine.Problems()) > 0 {
		t.Errorf("after the disk has recovered, the problems are %v", n.machine.Problems())
	}
}

func TestInputLowersTheBudget(t *testing.T) {
	for _, budget := range []int{0, 1 << 20} {
		c := newCluster(t, 1, 1, func(c *core.Config) { c.StoreBytes = budget })
		c.advance(time.Second)
		c.putDocuments("a")
		for _, lowered := range []int{0, 1} {
			c.step("n1", core.Input{Kind: core.InputWake, StoreBytes: lowered})
			isCold := c.nodes["n1"].machine.Lookup("a").IsCold()
			if isCold != (budget > 0 && lowered > 0) {
				t.Errorf("with a budget of %d, and %d in the input: cold = %t", budget, lowered, isCold)
			}
		}
	}
}
