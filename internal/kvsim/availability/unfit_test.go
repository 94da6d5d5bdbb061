package availability

import (
	"fmt"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
)

// impairments are the ways in which the tests break a node. The first two are controls.
var impairments = []string{"intact", "isolated", "deaf", "mute", "lossy", "slow"}

// impair breaks a node for the given time, or for ever if that is zero. It returns the current time.
func (c *cluster) impair(node netsim.NodeID, impairment string, length netsim.Time) netsim.Time {
	c.t.Helper()
	self, others, loss := netsim.Nodes(node), c.others(node), netsim.Ratio{Num: 7, Den: 10}
	faults := map[string][]netsim.Fault{
		"isolated": {{Kind: netsim.Isolate, Nodes: self, Peers: others}},
		"deaf":     {{Kind: netsim.Block, Nodes: others, Peers: self}},
		"mute":     {{Kind: netsim.Block, Nodes: self, Peers: others}},
		"lossy":    {{Kind: netsim.Loss, Nodes: others, Peers: self, Chance: loss}, {Kind: netsim.Loss, Nodes: self, Peers: others, Chance: loss}},
		"slow":     {{Kind: netsim.SlowSync, Nodes: self, Amount: 1500 * milli}},
	}[impairment]
	for i := range faults {
		faults[i].For = length
	}
	return c.inject(faults...)
}

// TestLeaderGivesWay checks that commands become fast again at all other nodes. The largest cluster has sparse
// heartbeats, so most of its nodes exchange none with the leader.
func TestLeaderGivesWay(t *testing.T) {
	tier.Slow(t)
	for _, s := range []setup{{nodes: 3}, {nodes: 5}, {nodes: 6, shards: 2}, {nodes: 18, shards: 6, interval: second}} {
		for _, impairment := range impairments {
			t.Run(fmt.Sprintf("%d nodes/%s", s.nodes, impairment), func(t *testing.T) {
				c := start(t, s)
				leader := c.leader()
				began := c.impair(leader, impairment, 0)
				c.run(settleTime + 20*second)
				c.requireService(began, c.others(leader))
				c.requireStableLeader(began)
				if stays := c.leader() == leader; stays != (impairment == "intact") {
					t.Errorf("node %d led before the fault, and node %d leads now", leader+1, c.leader()+1)
				}
			})
		}
	}
}

// TestAllDisksSlow checks that the leader stays if no other node would do better, and that single commands succeed.
// Overlapping commands wait for each other's syncs, so they may time out.
func TestAllDisksSlow(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		for _, sync := range []netsim.Time{300 * milli, 800 * milli} {
			t.Run(fmt.Sprintf("%d nodes/%v", nodes, sync), func(t *testing.T) {
				c := start(t, setup{nodes: nodes})
				began := c.inject(netsim.Fault{Kind: netsim.SlowSync, Nodes: c.all(), Amount: sync})
				c.run(40 * second)
				c.interval = 6 * sync * netsim.Time(nodes)
				c.run(60 * second)
				if c.resumedAfter(began+50*second, c.all(), 6*sync) > 0 {
					t.Errorf("single commands fail, or take more than %v", 6*sync)
				}
				// The leader may notice its own disk before it learns of the others.
				if c.requireStableLeader(began); c.electionsSince(began) > 2 {
					t.Errorf("the fault began at %v, and the elections were at %v; want at most 2 after it", began, c.elections)
				}
			})
		}
	}
}

// TestLeadershipReturns checks that the voter in Config.LeaderRegion gives way, and leads again after its recovery.
func TestLeadershipReturns(t *testing.T) {
	const preferred, length = 1, 20 * second
	const lossMemory = 12 * second // for which a link still counts as lossy
	for _, impairment := range impairments[1:] {
		t.Run(impairment, func(t *testing.T) {
			c := start(t, setup{nodes: 3, preferred: netsim.Nodes(preferred)})
			began := c.impair(preferred, impairment, length)
			if c.run(length); c.leader() == preferred {
				t.Error("the broken node still leads")
			}
			if c.run(settleTime + 20*second); c.leader() != preferred {
				t.Errorf("node %d leads, want node %d", c.leader()+1, preferred+1)
			}
			c.requireStableLeader(began + length + lossMemory)
			if count := c.electionsSince(began); count > 3 {
				t.Errorf("%d elections, want at most 3", count)
			}
		})
	}
}

// TestForwardsAvoidUnfitReplica checks the plain writes and reads that the second shard forwards to the first.
func TestForwardsAvoidUnfitReplica(t *testing.T) {
	for _, impairment := range impairments {
		for replica := range netsim.NodeID(3) {
			t.Run(fmt.Sprintf("%s/%d", impairment, replica+1), func(t *testing.T) {
				c := start(t, setup{seed: netsim.Seed(replica), nodes: 6, shards: 2, plain: true})
				if shard := c.machine(replica).Shard(); shard != 1 {
					t.Fatalf("node %d serves shard %v, want 1", replica+1, shard)
				}
				began := c.impair(replica, impairment, 0)
				c.run(resumeLimit + 20*second)
				c.requireService(began, netsim.Nodes(3, 4, 5))
			})
		}
	}
}

// changeLimit is the time within which a change of the configuration must be complete.
const changeLimit = 60 * second

// await runs the cluster until done returns true, and fails the test after changeLimit.
func (c *cluster) await(what string, done func() bool) {
	c.t.Helper()
	began := c.world.Now()
	for c.run(second); !done(); c.run(second) {
		if c.world.Now() > began+changeLimit {
			c.t.Fatalf("%s is not complete after %v", what, changeLimit)
		}
	}
	c.t.Logf("%s took %v", what, c.world.Now()-began)
}

// TestReplacementWithUnfitLeader wipes a node while the leader of the configuration log is broken.
func TestReplacementWithUnfitLeader(t *testing.T) {
	for _, impairment := range impairments {
		t.Run(impairment, func(t *testing.T) {
			c := start(t, setup{nodes: 5})
			leader := c.configurationLeader()
			replaced := (leader + 2) % 5
			c.impair(leader, impairment, 0)
			c.inject(netsim.Fault{Kind: netsim.Wipe, Nodes: netsim.Nodes(replaced), For: second / 2})
			c.await("the replacement", func() bool { return c.machine(replaced).Replica() != 0 && c.machine(replaced).NotServingReason() == "" })
			served := c.world.Now()
			c.run(resumeLimit + 10*second)
			c.requireService(served, c.others(leader))
		})
	}
}

// TestReshardWithUnfitLeader merges two shards while the leader of the configuration log is broken.
func TestReshardWithUnfitLeader(t *testing.T) {
	tier.Slow(t)
	for _, impairment := range impairments {
		t.Run(impairment, func(t *testing.T) {
			c := start(t, setup{nodes: 6, shards: 2})
			leader := c.configurationLeader()
			c.impair(leader, impairment, 0)
			c.extraAt = (leader + 1) % 6
			id := core.RequestID(1 << 32)
			c.await("the reshard", func() bool {
				configuration := c.machine(c.extraAt).Configuration()
				if id++; configuration.Target == nil && len(configuration.Shards) == 2 { // the operator retries
					c.extra = &shell.Request{Request: core.Request{ID: id, Op: wire.OpReshard, Count: 1}}
				}
				return configuration.Target == nil && len(configuration.Shards) == 1
			})
			switched := c.world.Now()
			c.run(resumeLimit + 10*second)
			c.requireService(switched, c.others(leader))
		})
	}
}
