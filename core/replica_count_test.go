package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// newCountingCluster is like newReplacingCluster, with a replica count of 3 and the given Config.ReplaceAfter.
func newCountingCluster(t *testing.T, owners, spares int, evictAfter time.Duration) *cluster {
	return newReplacingCluster(t, owners, spares, func(config *core.Config) {
		config.ReplicaCount = 3
		config.ReplaceAfter = evictAfter
	})
}

func removal(addresses ...string) view.Change {
	return view.Change{Kind: view.RemoveMembers, Addresses: addresses}
}

func (c *cluster) reconfigure(name string, change view.Change) core.RequestID {
	return c.do(name, core.Request{Op: wire.OpReconfigure, Value: view.AppendChange(nil, change)})
}

// awaitResponse advances the time until a request has its response.
func (c *cluster) awaitResponse(id core.RequestID) core.Response {
	c.t.Helper()
	for end := c.now + time.Minute; c.now < end; c.advance(50 * time.Millisecond) {
		if response, ok := c.replies[id]; ok {
			return response
		}
	}
	c.t.Fatalf("request %d has no response", id)
	return core.Response{}
}

func (c *cluster) wantResponse(id core.RequestID, status core.Status, reason string) {
	c.t.Helper()
	if got := c.awaitResponse(id); got.Status != status || !strings.Contains(got.Reason, reason) {
		c.t.Fatalf("at %v, got %v (%s), want %v (%s)", c.now, got.Status, got.Reason, status, reason)
	}
}

// advanceUnderLoad sends commands to n1 for a while. All must succeed, and every shard must keep three owners.
func (c *cluster) advanceUnderLoad(d time.Duration) {
	c.t.Helper()
	for end := c.now + d; c.now < end; c.advance(200 * time.Millisecond) {
		put := core.Request{Op: wire.OpPut, Key: c.now.String(), Value: []byte("1"), If: core.Condition{Asked: true, Not: true}}
		c.wantResponse(c.do("n1", put), wire.StatusCreated, "")
		for _, s := range c.nodes["n1"].machine.Configuration().Shards {
			if len(s.Serving) < 3 {
				c.t.Fatalf("at %v, shard %s has %d owners", c.now, s.ID, len(s.Serving))
			}
		}
	}
}

func TestClusterGrowsAndShrinks(t *testing.T) {
	c := newCountingCluster(t, 3, 6, 0)
	c.do("n1", core.Request{Op: wire.OpReshard, Count: 3})
	c.advanceUnderLoad(3 * time.Second)
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:2 n5:3 n6:2 n7:3 n8:2 n9:3")

	shrink := removal(c.names[1:7]...) // of the seven voters, only n1 stays
	c.wantResponse(c.reconfigure("n2", shrink), wire.StatusDeclined, "--merge")
	shrink.Merge = true
	for range 2 {
		c.wantResponse(c.reconfigure("n2", shrink), wire.StatusAnswered, "")
	}
	c.advanceUnderLoad(25 * time.Second)
	c.wantMembers("n1", "n1:1 n8:1 n9:1")
	for _, name := range shrink.Addresses {
		c.crash(name)
	}
	c.wantResponse(c.do("n1", core.Request{Op: wire.OpReshard, Count: 2}), wire.StatusDeclined, "3 are up")

	for _, name := range shrink.Addresses[:4] {
		c.restart(name)
	}
	c.advanceUnderLoad(3 * time.Second)
	c.do("n1", core.Request{Op: wire.OpReshard, Count: 2})
	c.advanceUnderLoad(3 * time.Second)
	c.wantMembers("n1", "n1:1 n2:2 n3:2 n4:2 n5:0 n8:1 n9:1")
	if reason := c.nodes["n5"].machine.NotReadyReason(); reason != "" {
		t.Errorf("the spare is not ready: %s", reason)
	}
	c.wantProblem("")
}

func TestConcurrentRemovalsShareOneSpare(t *testing.T) {
	c := newCountingCluster(t, 3, 1, 0)
	first := c.do("n2", core.Request{Op: wire.OpRemove, Member: "n2"})
	second := c.do("n3", core.Request{Op: wire.OpRemove, Member: "n3"})
	c.advanceUnderLoad(10 * time.Second)
	if c.awaitResponse(first).Status == wire.StatusDeclined {
		first, second = second, first
	}
	c.wantResponse(first, wire.StatusAnswered, "")
	c.wantResponse(second, wire.StatusDeclined, "no spare is up")
}

func TestRemovalNoticesARecentFailure(t *testing.T) {
	c := newCountingCluster(t, 3, 1, 0)
	c.crash("n4")
	c.wantResponse(c.reconfigure("n1", removal("n2")), wire.StatusDeclined, "no spare is up")

	c = newReplacingCluster(t, 3, 0, func(config *core.Config) {
		config.ReplaceAfter = 0
		config.MaxRelease = release.V060
	})
	c.crash("n3")
	preview := c.do("n1", core.Request{Op: wire.OpPreview, Value: view.AppendChange(nil, removal("n2"))})
	if plan := c.awaitResponse(preview).Plan; !strings.Contains(plan.Refusal, "would have no quorum") {
		t.Errorf("without a replica count, the plan is %+v", plan)
	}
}

func TestRefusalNamesTheMissingMajority(t *testing.T) {
	c := newCountingCluster(t, 3, 1, 0)
	c.crash("n3")
	c.crash("n4")
	c.advance(5 * time.Second)
	preview := c.do("n1", core.Request{Op: wire.OpPreview, Value: view.AppendChange(nil, removal("n3"))})
	if plan := c.awaitResponse(preview).Plan; !strings.Contains(plan.Refusal, "Missing: n3, n4") {
		t.Errorf("the plan is %+v", plan)
	}
}

func TestBlockedRemovalIsReportedAndCanceled(t *testing.T) {
	c := newCountingCluster(t, 3, 1, 0)
	c.cut["*->* state"] = true
	request := c.do("n1", core.Request{Op: wire.OpRemove, Member: "n2"})
	c.advance(2 * time.Second)
	c.crash("n4")
	c.advanceUnderLoad(10 * time.Second)
	c.wantProblem("removal-blocked: n2 cannot be removed: shard 1 would have fewer than 3 replicas, and n4 went down while copying it")
	c.wantResponse(c.do("n3", core.Request{Op: wire.OpInvite, Member: "n2"}), wire.StatusAnswered, "")
	c.wantResponse(request, wire.StatusRolledBack, "canceled")
	c.advance(time.Second)
	c.wantProblem("")
}

func TestRolledBackMergeKeepsItsMembers(t *testing.T) {
	c := newCountingCluster(t, 3, 3, 0)
	c.wantResponse(c.do("n1", core.Request{Op: wire.OpReshard, Count: 2}), wire.StatusAnswered, "")
	c.advance(2 * time.Second)
	c.cut["*->* state"] = true
	merge := removal("n4", "n5", "n6")
	merge.Merge = true
	c.reconfigure("n1", merge)
	c.advance(40 * time.Second)
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:2 n5:2 n6:2")
	c.wantProblem("use kvnode member remove --merge")
	clear(c.cut)
	c.reconfigure("n1", merge)
	c.advanceUnderLoad(15 * time.Second)
	c.wantMembers("n1", "n1:1 n2:1 n3:1")
}

func TestNodesThatWereRemovedWhileDownRestartAsSpares(t *testing.T) {
	c := newCountingCluster(t, 3, 2, 0)
	gone := removal("n3", "n4")
	c.crash("n3")
	c.crash("n4")
	c.advance(5 * time.Second)
	c.wantResponse(c.reconfigure("n1", gone), wire.StatusAnswered, "")
	c.advanceUnderLoad(5 * time.Second)
	c.wantMembers("n1", "n1:1 n2:1 n5:1")
	for _, name := range c.names { // at first they hear only each other
		c.cut[name+"->n3"] = !slices.Contains(gone.Addresses, name)
		c.cut[name+"->n4"] = !slices.Contains(gone.Addresses, name)
	}
	c.restart("n3")
	c.restart("n4")
	c.advance(5 * time.Second)
	clear(c.cut)
	c.advance(5 * time.Second)
	c.wantMembers("n1", "n1:1 n2:1 n3:0 n4:0 n5:1")
}

func TestSilentMemberLosesItsVoteBeforeItIsRemoved(t *testing.T) {
	for _, dead := range []string{"n2", "n3"} {
		c := newReplacingCluster(t, 2, 1, func(config *core.Config) {
			config.ReplicaCount = 2
			config.ReplaceAfter = 0
		})
		c.crash(dead)
		c.advance(5 * time.Second)
		request := c.do("n1", core.Request{Op: wire.OpRemove, Member: dead})
		m := c.nodes["n1"].machine
		for end := c.now + 10*time.Second; c.now < end && m.Stats().Voters == 3; {
			c.advance(50 * time.Millisecond)
		}
		if m.Configuration().MemberAt(dead) < 0 {
			t.Errorf("%s was removed as a voter", dead)
		}
		c.wantResponse(request, wire.StatusAnswered, "")
	}
}

func TestRemovedNodeStaysOutWhileItRuns(t *testing.T) {
	c := newCountingCluster(t, 3, 0, 0)
	c.restart("n3")
	c.advance(5 * time.Second)
	forced := removal("n3")
	forced.Force = true
	c.wantResponse(c.reconfigure("n1", forced), wire.StatusAnswered, "")
	c.advance(15 * time.Second)
	c.wantMembers("n1", "n1:1 n2:1")
	c.wantProblem("missing-replica: shard 1 has 2 of 3 replicas")
	c.restart("n3")
	c.advance(5 * time.Second)
	c.wantMembers("n1", "n1:1 n2:1 n3:1")
}

func TestDrainingNodeRejectsWritesInIsolation(t *testing.T) {
	c := newCountingCluster(t, 3, 1, 0)
	c.cut["*->* state"] = true
	c.wantResponse(c.reconfigure("n3", removal("n3")), wire.StatusAnswered, "")
	c.wantResponse(c.put("n3", "before", "1", ""), wire.StatusCreated, "")
	c.cut["*->n3"] = true
	c.advance(3 * time.Second)
	c.wantResponse(c.put("n3", "isolated", "1", ""), wire.StatusForming, "being deleted")
	c.restart("n3")
	c.wantResponse(c.put("n3", "after", "1", ""), wire.StatusForming, "being deleted")
}

// The leader's messages alone prove nothing to a restarted node, since they may be older than its removal.
func TestDrainingNodeWaitsForLeadersResponse(t *testing.T) {
	c := newCountingCluster(t, 3, 1, 0)
	c.cut["*->* state"] = true
	c.wantResponse(c.reconfigure("n3", removal("n3")), wire.StatusAnswered, "")
	c.cut["*->n3 notice"] = true
	c.restart("n3")
	c.advance(3 * time.Second)
	c.wantResponse(c.put("n3", "early", "1", ""), wire.StatusForming, "being deleted")
	delete(c.cut, "*->n3 notice")
	c.advance(time.Second)
	c.wantResponse(c.put("n3", "late", "1", ""), wire.StatusCreated, "")
}

func TestEvictionNeedsAGain(t *testing.T) {
	c := newCountingCluster(t, 3, 3, replaceAfter)
	c.crash("n3")
	c.advance(2 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n4:1 n5:0 n6:0")

	c.wantResponse(c.reconfigure("n1", view.Change{Kind: view.ChangeReplicaCount, Count: 5}), wire.StatusAnswered, "")
	c.advance(3 * time.Second)
	c.crash("n6")
	c.advance(2 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n4:1 n5:1 n6:1")
	c.wantProblem("shard 1 has 4 of 5 replicas, and no spare is up")
	c.nodes["n5"].memory = core.MemoryShort
	c.advance(replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n4:1 n5:1")
}

func TestReplicaCountWaitsForTheUpgrade(t *testing.T) {
	c := newReplacingCluster(t, 4, 0, func(config *core.Config) {
		config.ReplicaCount = 3
		if config.Address == "n2" {
			config.MaxRelease = release.V060
		}
	})
	c.wantResponse(c.reconfigure("n1", removal("n4")), wire.StatusDeclined, "has not finished its upgrade")
	c.wantResponse(c.reconfigure("n1", view.Change{Kind: view.AddMembers}), wire.StatusInvalid, "")
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:1")
	c.nodes["n2"].config.MaxRelease = release.V070
	c.restart("n2")
	c.advance(10 * time.Second)
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:0")
}
