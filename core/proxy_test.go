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
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// keyOfShard returns a key that belongs to a shard.
func (c *cluster) keyOfShard(id shard.ID) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint("k", i); c.nodes["n6"].machine.Configuration().Layout.Owner(shard.SlotOf(key)) == id {
			return key
		}
	}
}

func (c *cluster) wantPromptStatus(id core.RequestID, want core.Status) {
	c.t.Helper()
	c.advance(100 * time.Millisecond)
	if r, ok := c.replies[id]; !ok || r.Status != want {
		c.t.Fatalf("got %s, want %v", c.answer(id), want)
	}
}

// startProxies restarts nodes without their volumes. It returns before their members have timed out.
func (c *cluster) startProxies(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.wipe(name)
	}
	c.advance(1500 * time.Millisecond)
	for _, name := range names {
		m := c.nodes[name].machine
		if config := m.Configuration(); config == nil || !config.IsProxy(config.MemberOf(m.Incarnation())) {
			c.t.Fatalf("%s is not a proxy", name)
		}
	}
}

// wantShardDown checks that all nodes at once reject the plain requests for a key.
func (c *cluster) wantShardDown(key string) {
	c.t.Helper()
	for _, name := range c.names {
		c.wantPromptStatus(c.get(name, key, ""), wire.StatusShardDown)
		c.wantPromptStatus(c.put(name, key, "2", ""), wire.StatusShardDown)
		c.wantPromptStatus(c.do(name, core.Request{Op: wire.OpDelete, Key: key}), wire.StatusShardDown)
	}
}

func TestShardWithoutVolumesServesNothing(t *testing.T) {
	for minimum, wantInterim := range map[release.Number]bool{release.V070: true, release.V080: false} {
		t.Run(minimum.String(), func(t *testing.T) {
			c := newCluster(t, 6, 3, func(config *core.Config) { config.MaxRelease = minimum })
			c.advance(3 * time.Second)
			c.startProxies("n3", "n4")
			isInterim := func(a view.Assignment) bool { return a.Stage == view.Interim }
			if got := slices.ContainsFunc(c.nodes["n1"].machine.Configuration().Assignments, isInterim); got != wantInterim {
				t.Fatalf("the configuration has interim assignments: %v, want %v", got, wantInterim)
			}
			c.wantShardDown(c.keyOfShard(2))
			c.wantPromptStatus(c.put("n3", c.keyOfShard(1), "1", ""), wire.StatusCreated)

			for _, name := range []string{"n3", "n4"} {
				config := c.nodes[name].machine.Configuration()
				c.nodes[name].machine.AcceptLoss(config.Members[config.MemberAt(name)].Life)
			}
			c.advance(15 * time.Second)
			c.wantLock("n1", c.keyOfShard(2), 0, wire.StatusCreated)
			if !c.nodes["n1"].machine.Configuration().AllReplicasServing() {
				t.Error("some replica ids have not retired, which would prevent an upgrade")
			}
		})
	}
}

func TestProxyReportsShardButHasNoVote(t *testing.T) {
	c := newCluster(t, 6, 3, nil)
	c.advance(3 * time.Second)
	c.startProxies("n3", "n4")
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

// No proxy can join while half of the voters are empty, so the shard depends on the remedy that its nodes report.
func TestRemedyForEmptyHalfOfVoters(t *testing.T) {
	c := newCluster(t, 6, 2, nil)
	c.advance(3 * time.Second)
	key := c.keyOfShard(2)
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
