package core_test

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

func withOneByteBudget(c *core.Config) { c.StoreBytes = 1 }

// documentOf returns a value that can be ejected, and that the record of a failure omits.
func documentOf(name string) string { return strconv.Quote(name + strings.Repeat(".", 2000)) }

func ifDocument(name string) core.Condition { return wire.ValueCondition([]byte(documentOf(name))) }

// newClusterWithColdKeys returns one shard in which the keys a, b and c are cold, and its leader.
func newClusterWithColdKeys(t *testing.T, nodes int) (*cluster, *node) {
	c := newCluster(t, nodes, 1, withOneByteBudget)
	c.advance(3 * time.Second)
	c.createX()
	c.putDocuments("a", "b", "c")
	leader := c.nodes[c.nodes["n1"].machine.ShardLeader()]
	if !leader.machine.Lookup("a").IsCold() {
		t.Fatal("the value is resident")
	}
	t.Cleanup(c.wantNoLoadWaits)
	return c, leader
}

func (c *cluster) putDocuments(keys ...string) {
	for _, key := range keys {
		c.put("n1", key, documentOf(key), "")
	}
	c.advance(time.Second)
	c.takeLoads()
}

// takeLoads returns the keys of the loads at all nodes since the last call.
func (c *cluster) takeLoads() (loads [][]string) {
	for _, name := range c.names {
		loads = append(loads, c.nodes[name].loaded...)
		c.nodes[name].loaded = nil
	}
	return loads
}

func (c *cluster) wantLoadsOf(want ...[]string) {
	c.t.Helper()
	got := c.takeLoads()
	for _, keys := range got {
		slices.Sort(keys)
	}
	if !reflect.DeepEqual(got, want) {
		c.t.Errorf("the loads are %q, want %q", got, want)
	}
}

func (c *cluster) wantNoLoadWaits() {
	c.t.Helper()
	for name, n := range c.nodes {
		s := n.machine.Stats()
		if err := n.machine.Check(); err != nil || s.LoadWaits != 0 || s.PinnedKeys != 0 {
			c.t.Errorf("%s has %d waits and %d pinned keys; check: %v", name, s.LoadWaits, s.PinnedKeys, err)
		}
	}
}

func changeRequest(w wire.Write) core.Request {
	return core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &w)}
}

func (c *cluster) listRequest(l wire.Listing) core.Request {
	l.Epoch = c.nodes["n1"].machine.Configuration().Epoch
	return core.Request{Op: wire.OpList, Shard: 1, Value: wire.AppendListing(nil, &l)}
}

// forEachReaderOfA runs test with each kind of request that needs the cold value of the key a.
func forEachReaderOfA(t *testing.T, nodes int, test func(c *cluster, leader *node, r core.Request)) {
	for _, name := range []string{"get", "quorum read", "plain write", "command", "listing", "watch"} {
		t.Run(name, func(t *testing.T) {
			c, leader := newClusterWithColdKeys(t, nodes)
			test(c, leader, map[string]core.Request{
				"get":         {Op: wire.OpGet, Key: "a"},
				"quorum read": {Op: wire.OpGet, Key: "a", Quorum: true},
				"plain write": changeRequest(wire.Write{Alone: true, Changes: []wire.Change{{Key: "a", Action: wire.Add, Amount: 1}}}),
				"command":     {Op: wire.OpDelete, Key: "a", If: ifDocument("a")},
				"listing":     c.listRequest(wire.Listing{Values: true, Limit: 10}),
				"watch":       c.listRequest(wire.Listing{Values: true, Since: &wire.ChangesSince{Wait: true}}),
			}[name])
		})
	}
}

func TestBlindWritesLoadNothing(t *testing.T) {
	forEachShape(t, withOneByteBudget, func(c *cluster, keys []string) {
		exists := core.Condition{Asked: true}
		for i, change := range []wire.Change{
			{Action: wire.Put, Value: []byte("1")},
			{Action: wire.Put, Value: []byte("1"), KeepTTL: true},
			{Action: wire.Put, Value: []byte("1"), TTL: 600, If: exists},
			{Action: wire.Check, If: exists},
			{Action: wire.Delete},
			{Action: wire.Delete, If: exists},
		} {
			for _, id := range []string{"", fmt.Sprint("id", i)} {
				c.putDocuments(keys...)
				c.wantWriteStatus("n1", wire.Write{ID: id, Changes: changeEach(keys, change)}, wire.StatusAnswered)
				c.wantLoadsOf()
			}
		}
	})
}

func TestReadsOfMetadataLoadNothing(t *testing.T) {
	c, n := newClusterWithColdKeys(t, 1)
	c.wantResponse(c.do("n1", c.listRequest(wire.Listing{Limit: 10})), wire.StatusAnswered, "")
	c.wantResponse(c.do("n1", c.listRequest(wire.Listing{Since: &wire.ChangesSince{}})), wire.StatusAnswered, "")
	c.wantResponse(c.startQuorumRead("n1", 3000, "a", "b"), wire.StatusAnswered, "") // too large
	change := wire.Change{Key: "a", Action: wire.Delete, Revision: n.machine.Lookup("a").Clock()}
	c.wantWriteStatus("n1", wire.Write{Changes: []wire.Change{change}}, wire.StatusAnswered)
	c.wantLoadsOf()
}

func TestOneLoadBringsAllValuesOfRequest(t *testing.T) {
	c, _ := newClusterWithColdKeys(t, 1)
	all := []string{"a", "b", "c"}
	c.awaitResponse(c.startQuorumRead("n1", 1<<20, all...))
	c.wantLoadsOf(all)
	c.awaitResponse(c.do("n1", c.listRequest(wire.Listing{Values: true, Limit: 10})))
	c.wantLoadsOf(all)
	c.wantWriteStatus("n1", wire.Write{Changes: []wire.Change{
		{Key: "a", Action: wire.Check, If: ifDocument("a")},
		{Key: "b", Action: wire.Touch, TTL: 600},
		{Key: "c", Action: wire.Delete, Previous: true},
	}}, wire.StatusAnswered)
	c.wantLoadsOf(all)
}

func TestPartsLoadOnlyWhatFits(t *testing.T) {
	c, n := newClusterWithColdKeys(t, 1)
	n.config.ChunkBytes = 5000
	c.restart("n1")
	c.advance(3 * time.Second)
	for _, query := range []wire.Listing{{Values: true, Limit: 10}, {Values: true, Since: &wire.ChangesSince{}}} {
		c.awaitResponse(c.do("n1", c.listRequest(query)))
		loads := c.takeLoads()
		if len(loads) != 1 || len(loads[0]) != 2 {
			t.Errorf("%+v loaded %q, want two values at once", query, loads)
		}
	}
}

func TestCommandsPassOneThatLoads(t *testing.T) {
	c, n := newClusterWithColdKeys(t, 3)
	n.holdsLoads = true
	loading := c.do(n.name, core.Request{Op: wire.OpDelete, Key: "a", If: ifDocument("a")})
	c.settle()
	passing := c.do(n.name, core.Request{Op: wire.OpPut, Key: "a", Value: []byte("2"), If: core.Condition{Asked: true}})
	c.advance(time.Millisecond)
	if c.replies[passing].Status != wire.StatusReplaced {
		t.Errorf("the later command got %s", c.answer(passing))
	}
	n.holdsLoads = false
	r := c.awaitResponse(loading)
	if r.Status != wire.StatusUnmet || string(r.Value) != "2" {
		t.Errorf("the earlier command got %s, want a failure on the new value", c.answer(loading))
	}
}

func TestWaitForValuesEndsWithoutEffect(t *testing.T) {
	for name, end := range map[string]func(c *cluster, id core.RequestID){
		"cancel": func(c *cluster, id core.RequestID) {
			c.step("n1", core.Input{Kind: core.InputCancel, Request: core.Request{ID: id}})
		},
		"shutdown": func(c *cluster, id core.RequestID) {
			c.step("n1", core.Input{Kind: core.InputStop})
			c.wantResponse(id, wire.StatusForming, "shutting down")
		},
		"hung disk": func(c *cluster, id core.RequestID) {
			if c.awaitResponse(id).Status.RevealsState() {
				c.t.Errorf("got %s, want a rejection", c.answer(id))
			}
		},
		"unreadable": func(c *cluster, id core.RequestID) {
			c.nodes["n1"].unreadable = map[string]bool{"a": true}
			c.nodes["n1"].holdsLoads = false
			c.wantResponse(id, wire.StatusForming, `key "a"`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachReaderOfA(t, 1, func(c *cluster, n *node, r core.Request) {
				before := n.machine.Lookup("a").Dot
				n.holdsLoads = true
				id := c.do("n1", r)
				c.advance(time.Millisecond)
				why := n.machine.WaitsFor(id).Why
				if r.Op != wire.OpChange && !strings.Contains(why, "loaded") {
					c.t.Errorf("the request waits because %q", why)
				}
				end(c, id)
				c.wantNoLoadWaits()
				n.holdsLoads = false
				c.advance(time.Second)
				if n.machine.Lookup("a").Dot != before {
					c.t.Error("the key was written")
				}
			})
		})
	}
}

func TestLoadThatMissesTheDeadline(t *testing.T) {
	forEachReaderOfA(t, 1, func(c *cluster, n *node, r core.Request) {
		n.config.SuspectAfter = time.Minute // the disk is only slow
		c.restart("n1")
		c.advance(3 * time.Second)
		n.holdsLoads = true
		c.wantResponse(c.do("n1", r), wire.StatusOverloaded, "did not deliver a value in time")
	})
}

func TestDuplicateOfLoadingCommandRunsOnce(t *testing.T) {
	c, n := newClusterWithColdKeys(t, 2)
	follower := c.names[1-slices.Index(c.names, n.name)]
	n.holdsLoads = true
	id := c.do(follower, core.Request{Op: wire.OpPut, Key: "a", Value: []byte(documentOf("a")), If: ifDocument("a")})
	forward := slices.Clone(c.inflight)
	c.settle()
	c.inflight = append(c.inflight, forward...)
	c.settle()
	c.accepted = nil
	n.holdsLoads = false
	c.wantResponse(id, wire.StatusReplaced, "")
	if len(forward) == 0 || len(c.accepted) != 1 {
		t.Errorf("%d duplicates led to %d writes, want one write", len(forward), len(c.accepted))
	}
}

func TestReplayedFailureNeedsTheValue(t *testing.T) {
	forEachShape(t, withOneByteBudget, func(c *cluster, keys []string) {
		c.putDocuments(keys...)
		w := wire.Write{ID: "once", Changes: changeEach(keys, wire.Change{Action: wire.Delete, If: ifDocument("other")})}
		for range 2 {
			status, outcome := c.write(w)
			if status != wire.StatusUnmet || string(outcome.Effects[0].Value) != documentOf(keys[0]) {
				c.t.Fatalf("got %v %+v, want a failure with the value", status, outcome)
			}
		}
		for _, n := range c.nodes {
			n.unreadable = map[string]bool{keys[0]: true}
		}
		c.wantResponse(c.do("n1", changeRequest(w)), wire.StatusForming, strconv.Quote(keys[0]))
	})
}

func TestRepeatedPullSharesItsLoad(t *testing.T) {
	c, _ := newClusterWithColdKeys(t, 2)
	source := c.nodes["n1"]
	c.cut["n1->n2 batch"] = true
	c.held["n2->n1 pull"] = true
	c.held["*->* checksums"] = true
	c.putDocuments("d")
	at := slices.IndexFunc(c.inflight, func(e envelope) bool { return e.kind == "pull" })
	for range 3 {
		c.deliver(c.inflight[at])
	}
	c.wantLoadsOf([]string{"d"})
	waits := source.machine.Stats().LoadWaits
	if waits != 1 {
		t.Errorf("the copies of a pull have %d waits, want 1", waits)
	}
	clear(c.held)
	c.advance(3 * time.Second)
	c.wantDocument("n2", "d", "d")
}

func (c *cluster) wantDocument(node, key, name string) {
	c.t.Helper()
	r := c.awaitResponse(c.get(node, key, ""))
	if string(r.Value) != documentOf(name) {
		c.t.Errorf("%s has %s = %.20s (%v), want the document %s", node, key, r.Value, r.Status, name)
	}
}

func TestTransferSkipsNoUnreadableKey(t *testing.T) {
	c, _ := newClusterWithColdKeys(t, 2)
	c.cut["n1->n2 batch"] = true
	c.cut["*->* checksums"] = true // a comparison would make up for a skipped key
	c.nodes["n1"].unreadable = map[string]bool{"d": true}
	c.putDocuments("d")
	c.advance(10 * time.Second)
	c.nodes["n1"].unreadable = nil
	c.advance(10 * time.Second)
	c.wantDocument("n2", "d", "d")
}

func TestComparisonRepairsColdValues(t *testing.T) {
	cluster, _ := newClusterWithColdKeys(t, 2)
	c := rollbackTest{cluster, slices.Clone(cluster.nodes["n1"].log)}
	c.putDocuments("lost", "damaged")
	c.rollBack()
	c.putDocuments("new", "newer")
	c.nodes["n2"].unreadable = map[string]bool{"damaged": true}
	c.isolate(false)
	c.advance(15 * time.Second)
	c.wantDocument("n1", "lost", "lost")
	c.wantDocument("n2", "new", "new")
}

// coldLockTest is a cluster of two shards, in which n1 and n2 have the cold keys locked and free.
type coldLockTest struct {
	*cluster
	locked, free, remote string
}

func newColdLockTest(t *testing.T) *coldLockTest {
	var keys [3][]string // by shard
	for i := 0; len(keys[1]) < 2 || len(keys[2]) < 1; i++ {
		key := fmt.Sprint("k", i)
		owner := shard.InitialLayout(2).Owner(shard.SlotOf(key))
		keys[owner] = append(keys[owner], key)
	}
	c := newCluster(t, 4, 2, func(c *core.Config) {
		c.StoreBytes = 1
		c.DependencyWait = 200 * time.Millisecond
	})
	c.advance(3 * time.Second)
	c.putDocuments(keys[1][0], keys[1][1])
	return &coldLockTest{cluster: c, locked: keys[1][0], free: keys[1][1], remote: keys[2][0]}
}

// lock begins a transaction on c.locked, which cannot reach the other shard until c.held is cleared.
func (c *coldLockTest) lock() {
	c.held["n1->n3 forward"] = true
	c.held["n1->n4 forward"] = true
	put := wire.Change{Action: wire.Put, Value: []byte("1")}
	c.do("n1", changeRequest(wire.Write{Changes: changeEach([]string{c.locked, c.remote}, put)}))
	c.advance(time.Millisecond)
}

func TestLoadingCommandKeepsItsTurnForLock(t *testing.T) {
	c := newColdLockTest(t)
	c.lock()
	leader := c.nodes[c.nodes["n1"].machine.ShardLeader()]
	leader.holdsLoads = true
	id := c.do("n1", changeRequest(wire.Write{Changes: changeEach([]string{c.locked, c.free}, wire.Change{Action: wire.Touch, TTL: 600})}))
	c.advance(time.Millisecond)
	c.wantLoadsOf()
	clear(c.held)
	c.advance(time.Millisecond)
	c.wantLoadsOf([]string{c.free})
	c.lock()
	leader.holdsLoads = false
	c.advance(time.Millisecond)
	if c.replies[id].Status != wire.StatusAnswered {
		t.Errorf("the command is %s, want it to precede the second lock", c.answer(id))
	}
}

// Each part of a watch has the current versions of the keys with intents, even if it reports no change.
func TestWatchOfColdKeyWithIntent(t *testing.T) {
	c := newColdLockTest(t)
	c.lock()
	first := c.awaitResponse(c.do("n1", c.listRequest(wire.Listing{Since: &wire.ChangesSince{}})))
	c.wantLoadsOf()
	since := wire.ChangesSince{
		Epoch:   c.nodes["n1"].machine.Configuration().Epoch,
		Vector:  causal.ReadVector(new(codec.NewReader(first.Have)), nil),
		Expired: first.Clock,
		Wait:    true,
	}
	feed := wire.Listing{Since: &since, Values: true, Shared: true, Filter: wire.NewFilter("", nil)}
	shared, _ := wire.ReadPart(c.awaitResponse(c.do("n1", c.listRequest(feed))).Value)
	c.wantLoadsOf()
	if len(shared.Pending) != 1 {
		t.Errorf("a feed gets the intents %q, want one", shared.Pending)
	}
	r := c.awaitResponse(c.do("n1", c.listRequest(wire.Listing{Since: &since, Values: true})))
	c.wantLoadsOf([]string{c.locked})
	part, _ := wire.ReadPart(r.Value)
	if len(part.Pending) != 1 || !strings.Contains(string(part.Pending[0]), documentOf(c.locked)) {
		t.Errorf("got %v with the intents %q, want one with the current value", r.Status, part.Pending)
	}
}
