package core_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newClusterWithWatermark returns a cluster of six nodes, and a key of shard 2 whose tombstone it has dropped.
func newClusterWithWatermark(t *testing.T, shards int) (c *cluster, key string) {
	t.Helper()
	c = newCluster(t, 6, shards, nil)
	c.advance(3 * time.Second)
	for i := 0; key == "" || c.nodes["n1"].machine.Configuration().Layout.Owner(shard.SlotOf(key)) != 2; i++ {
		key = fmt.Sprint("k", i)
	}
	c.wantPromptStatus(c.put("n4", key, "1", ""), wire.StatusCreated)
	c.wantPromptStatus(c.do("n4", core.Request{Op: wire.OpDelete, Key: key}), wire.StatusDeleted)
	c.advance(8 * time.Second) // the members also stop reporting the watermark
	if c.nodes["n4"].machine.Lookup(key) != nil {
		t.Fatal("the tombstone was not dropped")
	}
	return c, key
}

func (c *cluster) wantPromptStatus(id core.RequestID, want core.Status) {
	c.t.Helper()
	c.advance(100 * time.Millisecond)
	if r, ok := c.replies[id]; !ok || r.Status != want {
		c.t.Fatalf("got %s, want %v", c.answer(id), want)
	}
}

// startStandIns restarts nodes without their volumes. It returns before their members have timed out.
func (c *cluster) startStandIns(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.wipe(name)
	}
	c.advance(1500 * time.Millisecond)
	for _, name := range names {
		m := c.nodes[name].machine
		if config := m.Configuration(); config == nil || !config.IsStandIn(config.MemberOf(m.Incarnation())) {
			c.t.Fatalf("%s is not a stand-in", name)
		}
	}
}

func TestStandInWritesAboveTheWatermark(t *testing.T) {
	for _, hearsClocks := range []bool{true, false} {
		t.Run(fmt.Sprint(hearsClocks), func(t *testing.T) {
			c, key := newClusterWithWatermark(t, 3)
			c.nodes["n3"].skew = -9900 * time.Millisecond // too little to be corrected
			c.cut["*->n3 notice"] = !hearsClocks
			c.startStandIns("n3", "n4")
			if !hearsClocks {
				c.wantPromptStatus(c.put("n3", key, "2", ""), wire.StatusShardDown)
				clear(c.cut)
				c.advance(time.Second)
			}
			c.wantPromptStatus(c.put("n3", key, "2", ""), wire.StatusCreated)
			watermark := c.nodes["n1"].machine.TombstoneWatermark().Clock
			if got := c.nodes["n3"].machine.Lookup(key).Clock(); got <= watermark {
				t.Errorf("the write has the timestamp %v, but the watermark is %v", got, watermark)
			}
		})
	}
}

func TestRequestsDoNotWaitForDisplacedMembers(t *testing.T) {
	c, key := newClusterWithWatermark(t, 3)
	c.startStandIns("n3", "n4")
	for _, name := range c.names {
		c.wantPromptStatus(c.get(name, key, ""), wire.StatusNotFound)
	}
}

func TestStandInsRepairEachOtherDespiteWatermark(t *testing.T) {
	c, key := newClusterWithWatermark(t, 3)
	c.startStandIns("n3", "n4")
	c.advance(3 * time.Second)
	c.wantPromptStatus(c.put("n3", key, "2", ""), wire.StatusCreated)
	c.wantPromptStatus(c.do("n3", core.Request{Op: wire.OpDelete, Key: key}), wire.StatusDeleted)
	c.advance(3 * time.Second)
	if c.nodes["n3"].machine.TombstoneWatermark().Clock == 0 {
		t.Fatal("the stand-in has not learned the watermark")
	}
	c.cut["n3->n4 batch"] = true
	c.wantPromptStatus(c.put("n3", key, "3", ""), wire.StatusCreated)
	c.advance(3 * time.Second)
	c.wantPromptStatus(c.get("n4", key, ""), wire.StatusFound)
}

func TestStandInReportsShardButHasNoVote(t *testing.T) {
	c, _ := newClusterWithWatermark(t, 3)
	c.startStandIns("n3", "n4")
	c.advance(10 * time.Second)
	for _, name := range []string{"n3", "n4"} {
		m := c.nodes[name].machine
		if got := c.replies[c.do(name, core.Request{Op: wire.OpNodeShard})].Shard; got != 2 {
			t.Errorf("%s reports shard %v, want 2", name, got)
		}
		if slices.Contains(m.LogStatus().Voters, consensus.ID(m.Incarnation())) {
			t.Errorf("%s has a vote", name)
		}
		if reason := m.NotReadyReason(); !strings.Contains(reason, "without its volume") {
			t.Errorf("%s gives %q as the reason why it is not ready", name, reason)
		}
	}
}

// No stand-in can join while half of the voters are empty, so the shard depends on the remedy that its nodes report.
func TestRemedyForEmptyHalfOfVoters(t *testing.T) {
	c, key := newClusterWithWatermark(t, 2)
	empty := c.names[3:]
	for _, name := range empty {
		c.wipe(name)
	}
	c.advance(8 * time.Second)
	c.wantPromptStatus(c.get("n1", key, ""), wire.StatusShardDown)

	problems := fmt.Sprint(c.nodes["n4"].machine.Problems())
	advice := regexp.MustCompile("ACCEPT_DATA_LOSS=([0-9a-f,]+)").FindStringSubmatch(problems)
	if advice == nil {
		t.Fatalf("no remedy in %s", problems)
	}
	var losses []uint64
	for text := range strings.SplitSeq(advice[1], ",") {
		id, err := strconv.ParseUint(text, 16, 64)
		if err != nil {
			t.Fatal(err)
		}
		losses = append(losses, id)
	}
	for _, name := range empty {
		c.crash(name)
		c.nodes[name].config.AcceptedLosses = losses
		c.restart(name)
		c.advance(5 * time.Second)
	}
	c.advance(10 * time.Second)
	c.wantLock("n1", key, 0, wire.StatusCreated)
}
