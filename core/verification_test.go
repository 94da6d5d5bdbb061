package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// rollbackTest is a cluster of one shard, with an image of the disk of n1.
type rollbackTest struct {
	*cluster
	image [][]core.Record
}

// newRollbackTest takes the image once all nodes have the key "old".
func newRollbackTest(t *testing.T, nodes int) *rollbackTest {
	c := newCluster(t, nodes, 1, func(c *core.Config) { c.Limits = core.Limits{Scanned: 3, PartBytes: 1} })
	c.advance(3 * time.Second)
	c.put("n1", "old", "1", "")
	c.advance(time.Second)
	return &rollbackTest{c, slices.Clone(c.nodes["n1"].log)}
}

func (c *rollbackTest) isolate(cut bool) {
	for _, name := range c.names[1:] {
		c.cut["n1->"+name], c.cut[name+"->n1"] = cut, cut
	}
}

// rollBack restarts n1 from the image, cut off from the others.
func (c *rollbackTest) rollBack() {
	c.settle()
	c.isolate(true)
	c.boot("n1", c.image, core.Position(len(c.image)))
	c.advance(3 * time.Second)
}

func (c *rollbackTest) remove(key string) { c.do("n1", core.Request{Op: wire.OpDelete, Key: key}) }

func (c *rollbackTest) add(amount int64) {
	write := wire.Write{Alone: true, Changes: []wire.Change{{Key: "sum", Action: wire.Add, Amount: amount}}}
	c.do("n1", core.Request{Op: wire.OpChange, Value: wire.AppendWrite(nil, &write)})
}

// wantAfterHealing reconnects n1, and checks the values at all nodes, also after a restart. "" means no value.
func (c *rollbackTest) wantAfterHealing(values map[string]string) {
	c.t.Helper()
	c.isolate(false)
	c.advance(15 * time.Second)
	for _, name := range c.names {
		c.restart(name)
		for key, want := range values {
			got := ""
			if v := c.nodes[name].machine.Lookup(key); v != nil {
				got = string(v.Value)
			}
			if got != want {
				c.t.Errorf("%s has %s = %q, want %q", name, key, got, want)
			}
		}
	}
}

func TestRollbackIsRepaired(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		c := newRollbackTest(t, nodes)
		c.put("n1", "same dot", "1", "")
		c.put("n1", "before", "1", "")
		c.remove("old")
		c.put("n1", "lower dot", "1", "")
		c.rollBack()
		c.put("n1", "same dot", "2", "")
		c.put("n1", "lower dot", "2", "")
		c.put("n1", "after", "2", "")
		c.put("n1", "last", "2", "")
		c.wantAfterHealing(map[string]string{"old": "", "before": "1", "same dot": "2", "lower dot": "2", "after": "2", "last": "2"})
		if c.probes[core.ProbeStartedOver] != 0 {
			t.Error("a node has started over")
		}
	}
}

func TestCountersWithTheSameDotConverge(t *testing.T) {
	c := newRollbackTest(t, 3)
	c.add(1)
	c.rollBack()
	c.add(10)
	c.advance(time.Second)
	c.wantAfterHealing(map[string]string{"sum": "10"})
}

// The comparison is delayed until long after the watermark could have passed the deletion.
func TestTombstonesWaitForTheComparison(t *testing.T) {
	c := newRollbackTest(t, 2)
	c.remove("old")
	c.rollBack()
	c.put("n1", "after", "2", "")
	c.isolate(false)
	c.held["n1->n2 checksums"], c.held["n2->n1 checksums"] = true, true
	c.advance(10 * time.Second)
	clear(c.held)
	c.wantAfterHealing(map[string]string{"old": "", "after": "2"})
	if left := c.nodes["n2"].machine.Stats().Tombstones; left != 0 {
		t.Errorf("%d tombstones are left", left)
	}
}

func TestCollectedDeletionSurvivesRollback(t *testing.T) {
	for restarts := range 3 {
		c := newRollbackTest(t, 3)
		c.remove("old")
		c.advanceUntil("the tombstone is dropped", func() bool { return c.nodes["n2"].machine.Lookup("old") == nil })
		c.rollBack()
		for range restarts + 1 {
			c.put("n1", "after", "2", "")
			c.advance(time.Second)
			if restarts > 0 {
				c.restart("n1")
				c.advance(3 * time.Second)
			}
		}
		c.wantAfterHealing(map[string]string{"old": ""})
	}
}

// A shard without deletions has lost nothing, although the watermark has passed the images of all its disks.
func TestRolledBackIdleShardKeepsItsData(t *testing.T) {
	c := newCluster(t, 4, 2, nil)
	c.advance(3 * time.Second)
	keyOf := func(name string) (key string) {
		m := c.nodes[name].machine
		for i := 0; key == "" || !m.Configuration().Shards[m.Shard()-1].Slots.Has(shard.SlotOf(key)); i++ {
			key = fmt.Sprint("key", i)
		}
		return key
	}
	kept := keyOf("n1")
	busy := c.names[slices.IndexFunc(c.names, func(name string) bool { return keyOf(name) != kept })]
	c.put("n1", kept, "1", "")
	c.advance(time.Second)
	deleteKey := func() {
		c.put(busy, keyOf(busy), "1", "")
		c.do(busy, core.Request{Op: wire.OpDelete, Key: keyOf(busy)})
		c.advance(10 * time.Second)
	}
	deleteKey()
	images := map[string][][]core.Record{}
	for _, name := range c.names {
		if keyOf(name) == kept {
			images[name] = slices.Clone(c.nodes[name].log)
		}
	}
	deleteKey()
	for _, name := range c.names {
		if image := images[name]; image != nil {
			c.boot(name, image, core.Position(len(image)))
		}
	}
	deleteKey()
	if c.probes[core.ProbeRollback] != 0 || c.nodes["n1"].machine.Lookup(kept) == nil || c.nodes[busy].machine.Stats().Tombstones != 0 {
		t.Errorf("%d nodes have started over; the key is %v, and %d tombstones are left",
			c.probes[core.ProbeRollback], c.nodes["n1"].machine.Lookup(kept), c.nodes[busy].machine.Stats().Tombstones)
	}
}

// A node that lags has few keys, so it would request all slots at once.
func TestResponseToLaggingNodeIsBounded(t *testing.T) {
	c := newCluster(t, 2, 1, func(c *core.Config) { c.Limits.Scanned = 8 })
	c.advance(3 * time.Second)
	c.cut["n2->n1 batch"], c.held["n1->n2 pull"] = true, true
	for i := range 200 {
		c.put("n2", fmt.Sprint("key", i), "1", "")
	}
	// The passes start before a heartbeat reveals the lag, since a node that is catching up postpones them.
	finished := func(name string) uint64 { return c.nodes[name].machine.Verification().Passes }
	before1, before2, largest := finished("n1"), finished("n2"), 0
	c.hooks.sent = func(m *wire.Message) {
		if response, ok := m.Body.(*wire.Mismatches); ok {
			largest = max(largest, len(response.Versions))
		}
	}
	c.step("n1", core.Input{Kind: core.InputVerify})
	c.step("n2", core.Input{Kind: core.InputVerify})
	c.advance(3 * time.Second)
	if passes := finished("n1") - before1; largest == 0 || largest > 20 || passes != 0 {
		t.Errorf("the largest response has %d versions, want 1 to 20; the lagging node has finished %d passes", largest, passes)
	}
	clear(c.held)
	c.advance(15 * time.Second)
	if v := c.nodes["n1"].machine.Verification(); v.Passes == before1 || v.Repaired != 0 || finished("n2") == before2 {
		t.Errorf("after catching up, the state is %+v", v)
	}
}

func TestManyTombstonesDoNotWaitForTheComparison(t *testing.T) {
	tier.Long(t)
	c := newCluster(t, 2, 1, func(c *core.Config) { c.Volatile = true })
	c.unchecked = true
	c.held["n1->n2 checksums"], c.held["n2->n1 checksums"] = true, true
	c.advance(3 * time.Second)
	for i := range 70_000 {
		key := fmt.Sprint("key", i)
		c.put("n1", key, "1", "")
		if c.do("n1", core.Request{Op: wire.OpDelete, Key: key}); i%100 == 0 {
			c.advance(time.Millisecond)
		}
	}
	c.advance(10 * time.Second)
	m := c.nodes["n1"].machine
	if left := m.Stats().Tombstones; left >= 1<<16 || m.Verification().Passes != 0 {
		t.Errorf("%d tombstones are left after %d passes", left, m.Verification().Passes)
	}
}

func TestRepairRestartsWatchers(t *testing.T) {
	c := newRollbackTest(t, 2)
	c.put("n1", "before", "1", "")
	c.rollBack()
	c.put("n1", "after", "2", "")
	watch := func(since wire.ChangesSince) core.Response {
		id := c.do("n2", core.Request{Op: wire.OpList, Shard: 1, Value: wire.AppendListing(nil, &wire.Listing{Epoch: 1, Since: &since})})
		c.settle()
		return c.replies[id]
	}
	current := func() wire.ChangesSince {
		m := c.nodes["n2"].machine
		return wire.ChangesSince{Epoch: m.Configuration().Epoch, Vector: m.Applied().At(0).Clone(), Expired: watch(wire.ChangesSince{}).Clock}
	}
	before := current()
	c.isolate(false)
	c.advance(5 * time.Second)
	if old, fresh := watch(before).Status, watch(current()).Status; old != wire.StatusUncovered || fresh != wire.StatusAnswered {
		t.Errorf("a watcher from before the repair gets %v, and a later one %v", old, fresh)
	}
}

func TestVerificationIsPeriodic(t *testing.T) {
	c := newCluster(t, 2, 1, func(c *core.Config) { c.Limits.VerifyPeriod = 10 * time.Second })
	c.advance(5 * time.Second)
	requests := uint64(0)
	c.hooks.sent = func(m *wire.Message) {
		if _, ok := m.Body.(*wire.Checksums); ok {
			requests++
		}
	}
	c.advance(30 * time.Second)
	if v := c.nodes["n1"].machine.Verification(); requests != 6 || v.Obstacle != "" {
		t.Errorf("the nodes sent %d requests, want 6; the state is %+v", requests, v)
	}
}

// BenchmarkVerification runs three replicas of 200,000 keys twice, side by side: with routine passes that follow each
// other without a break, and with none. Each node takes 10,000 writes per second of virtual time, a third of them from
// its own clients. The metrics relate the extra processor time of a node to the cost of these writes, and to one core.
func BenchmarkVerification(b *testing.B) {
	const keys, rate = 200_000, 10_000
	value := fmt.Sprintf(`"%098d"`, 0)
	write := func(c *cluster, first, count int) time.Duration {
		start := time.Now()
		for i := first; i < first+count; i++ {
			c.put(c.names[i%3], fmt.Sprint("key", i*7919%keys), value, "")
			c.advance(time.Second / rate)
		}
		clear(c.replies)
		clear(c.tokens)
		return time.Since(start)
	}
	start := func(period time.Duration) *cluster {
		c := newCluster(b, 3, 1, func(c *core.Config) { c.Volatile, c.Limits.VerifyPeriod = true, period })
		c.unchecked = true
		c.advance(3 * time.Second)
		write(c, 0, keys)
		return c
	}
	with, without := start(time.Nanosecond), start(time.Hour)
	var extra, base time.Duration
	written := 0
	for ; b.Loop(); written += rate {
		took := write(without, written, rate)
		base, extra = base+took, extra+write(with, written, rate)-took
	}
	b.ReportMetric(100*extra.Seconds()/base.Seconds(), "%of-writes")
	b.ReportMetric(100*extra.Seconds()/3/float64(b.N), "%of-core")
}
