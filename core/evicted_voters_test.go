package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// addSpare starts a node that joins the cluster without a shard.
func (c *cluster) addSpare(name string) {
	c.nodes[name] = &node{name: name, config: core.Config{Address: name, View: slices.Clone(c.names), ReplaceAfter: replaceAfter}}
	c.names = append(c.names, name)
	c.boot(name, nil, 0)
}

// proposesEviction reports whether the last entry in the configuration log of a node is an eviction.
func (c *cluster) proposesEviction(name string) bool {
	m := c.nodes[name].machine
	entry, _ := m.LogEntry(m.LogStatus().Last)
	_, evicts := entry.(view.Evict)
	return evicts
}

// wantVote checks that a node is a voter of the configuration log, and that the log still commits entries.
func (c *cluster) wantVote(name string) {
	c.t.Helper()
	id := c.do(name, core.Request{Op: wire.OpInvite, Member: "n9"})
	c.advance(time.Second)
	m := c.nodes[name].machine
	if votes := slices.Contains(m.LogStatus().Voters, consensus.ID(m.Incarnation())); !votes || c.replies[id].Status != wire.StatusAnswered {
		c.t.Fatalf("%s is a voter: %t; the response to an invitation is %q", name, votes, c.answer(id))
	}
}

func TestOneOfThreeVotersIsEvictedOnlyWithASpare(t *testing.T) {
	c := newReplacingCluster(t, 2, 1, nil)
	c.crash("n2")
	c.advance(3 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n3:1")
	c.wantProblem("n2 has been down for more than 10s, but cannot be removed: the cluster would have too few voters")
	c.addSpare("n4")
	c.advance(2 * replaceAfter)
	c.wantMembers("n1", "n1:1 n3:1 n4:0")
	c.wantProblem("")
	c.wantVote("n4")
}

// The leader n1 begins to evict n3. Some of the Raft messages that follow arrive. Then another node loses its disk or
// dies, and n3 returns intact.
func TestLossDuringEviction(t *testing.T) {
	for spares := 1; spares <= 2; spares++ {
		for _, lost := range []string{"n1", "n2"} {
			for delivered := 0; delivered <= 2+24*spares; delivered += spares {
				for fault, inject := range map[string]func(*cluster, string){"wipe": (*cluster).wipe, "kill": (*cluster).crash} {
					t.Run(fmt.Sprintf("%d spares/%s %s/%d messages", spares, fault, lost, delivered), func(t *testing.T) {
						c := newReplacingCluster(t, 3, spares, nil)
						c.crash("n3")
						c.advance(replaceAfter)
						c.beginEviction(delivered)
						inject(c, lost)
						c.restart("n3")
						c.advance(15 * time.Second)
						c.wantVote("n3")
					})
				}
			}
		}
	}
}

func TestMemberRegainsItsVote(t *testing.T) {
	c := newReplacingCluster(t, 3, 1, nil)
	leader, life := c.nodes["n1"].machine, c.nodes["n3"].machine.Incarnation()
	c.crash("n3")
	c.advanceUntil("n3 has lost its vote", func() bool { return len(leader.LogStatus().Voters) == 3 })
	c.restart("n3")
	c.advance(replaceAfter)
	if c.wantVote("n3"); c.nodes["n3"].machine.Incarnation() != life {
		t.Error("n3 has started over")
	}
}

// beginEviction advances time until n1 appends a change of voters or an eviction. It then delivers up to count Raft
// messages between running nodes, and drops the rest.
func (c *cluster) beginEviction(count int) {
	leader := c.nodes["n1"].machine
	last := leader.LogStatus().Last
	hasBegun := func() bool {
		entry, _ := leader.LogEntry(leader.LogStatus().Last)
		return leader.LogStatus().Last > last && (entry == nil || c.proposesEviction("n1"))
	}
	c.hooks.sent = func(*wire.Message) { c.held["*->* raft"] = c.held["*->* raft"] || hasBegun() }
	for end := c.now + replaceAfter; c.now < end && !c.held["*->* raft"]; {
		c.advance(100 * time.Millisecond)
	}
	if c.hooks.sent = nil; !c.held["*->* raft"] {
		c.t.Fatalf("n1 has not begun an eviction; the problems are %q", c.replacementProblems())
	}
	for end := c.now + 3*time.Second; count > 0 && c.now < end; c.settle() {
		if len(c.inflight) == 0 {
			c.advance(100 * time.Millisecond)
			continue
		}
		e := c.inflight[0]
		if c.inflight = c.inflight[1:]; c.nodes[e.to].machine != nil {
			count--
		}
		c.deliver(e)
	}
	c.inflight = nil
	clear(c.held)
}

// A member without a vote that returns after the proposal must not be promoted, since its incarnation is about to end.
func TestMemberIsNotPromotedBehindItsEviction(t *testing.T) {
	c := newReplacingCluster(t, 3, 0, nil)
	c.cut["*->n4 raft"] = true
	c.cut["*->n4 state"] = true
	c.addSpare("n4")
	c.advance(3 * time.Second)
	c.setReplicaCount(4)
	c.advance(5 * time.Second)
	c.crash("n4")
	c.setReplicaCount(3)
	c.advance(replaceAfter / 2)
	c.beginEviction(0)
	c.relays, c.cut = false, map[string]bool{"n2->n1 raft": true, "n3->n1 raft": true, "*->n4 state": true}
	c.restart("n4")
	c.advance(1500 * time.Millisecond)
	if got, want := c.nodes["n4"].machine.LogStatus().Last, c.nodes["n1"].machine.LogStatus().Last; got != want || !c.proposesEviction("n1") {
		t.Fatalf("n4 has %d of %d entries, want all, with the eviction last", got, want)
	}
	clear(c.cut)
	c.advance(replaceAfter)
	c.wantVote("n4")
}

// newLaggingCluster returns three replicas and a spare. Only n1 and n3 have a write, n2 cannot get it, and n3 is down.
func newLaggingCluster(t *testing.T) *cluster {
	t.Helper()
	c := newReplacingCluster(t, 3, 1, nil)
	c.relays, c.cut["*->n2 batch"], c.cut["*->n2 state"] = false, true, true
	c.do("n1", core.Request{Op: wire.OpPut, Key: "k", Value: []byte("1"), Copies: core.CopiesMajority})
	c.advance(time.Second)
	c.crash("n3")
	return c
}

// If n3 were evicted, the loss of one disk would lose the write.
func TestEvictionWaitsForALaggingReplica(t *testing.T) {
	c := newLaggingCluster(t)
	c.advance(3 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:0")
	c.wantProblem("is behind its shard")
	c.nodes["n2"].memory = core.MemoryFull // it cannot catch up before it has dropped its tombstones
	c.advance(replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n4:1")
}

// The only other replica with the write is down now and then, which ends the lag that n2 reports.
func TestEvictionWaitsForALaggingReplicaAcrossOutages(t *testing.T) {
	c := newLaggingCluster(t)
	c.advance(2 * replaceAfter)
	for _, outage := range []time.Duration{3 * time.Second, 3 * time.Second, 2 * replaceAfter, 2 * replaceAfter} {
		c.cut["n1->*"] = true
		c.advance(outage)
		delete(c.cut, "n1->*")
		c.advance(replaceAfter)
		c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:0")
	}
	clear(c.cut)
	c.advance(replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n4:1")
}

// Only n4 has a write, and it is deaf: it is never overdue, and no replica can fetch that write.
func TestDeafSiblingDoesNotPreventAnEviction(t *testing.T) {
	c := newReplacingCluster(t, 5, 1, nil)
	c.relays, c.cut["*->n4"], c.cut["n4->* batch"] = false, true, true
	c.put("n4", "k", "1", "")
	c.advance(time.Second)
	c.crash("n5")
	c.advance(3 * replaceAfter)
	c.wantMembers("n1", "n1:1 n2:1 n3:1 n4:1 n6:1")
}
