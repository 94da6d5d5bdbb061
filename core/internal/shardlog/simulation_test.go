// The tests run the logs on a fake replica, in the simulator or step by step. They check the rules of SPEC §22.
//
//	simulation_test.go     plans, and sweeps with random faults
//	explore_test.go        exhaustive searches of small runs
//	rules_test.go          single rules, on a voter that voter_test.go drives step by step
//	replica_test.go        the fake replica: store, disk and clock
//	detector_test.go       its failure detector
//	node_test.go           a replica in the simulator; commands_test.go and plain_writes_test.go handle its requests
//	configuration_test.go  a stand-in for the configuration log
//	message_test.go        the messages between all of these
//	claims_test.go         checks of one node
//	oracle_test.go         checks across nodes
//	clients_test.go        the requests, and checks of their history

package shardlog_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
)

// cluster describes a simulated shard.
type cluster struct {
	voters   int
	moves    int  // how often a voter is replaced by a spare node
	fragile  int  // how many nodes lose their disk in their first crash; at most half of the voters
	impaired bool // the health of nodes changes, and the first one is in the preferred region
	quiet    bool // few events, for an exploration: no heartbeats, and a short run
}

// service returns the id of the configuration service, which is also the number of nodes.
func (c *cluster) service() netsim.NodeID { return netsim.NodeID(c.voters + min(c.moves, 2)) }

func (c *cluster) heals() netsim.Time {
	if c.quiet {
		return 300 * netsim.Millisecond
	}
	return 4 * netsim.Second
}

func (c *cluster) plan(probes ...string) lab.Plan[message] {
	return lab.Plan[message]{
		Nodes: slices.Concat(lab.Nodes("n", int(c.service()), c.bootNode), lab.Nodes("config", 1, c.bootService)),
		Clients: lab.Clients[message]{
			Count: 4, Requests: 40, Ask: c.voters, Patience: 300 * netsim.Millisecond,
			Next: nextRequest, Fill: expectLastValue, Answers: isResponse,
		},
		Always: c.checkClaims, Eventually: c.checkEnd, History: checkHistory,
		Sometimes: probes,
		Faults:    netsim.Swarm{Strongest: 300 * netsim.Millisecond, AtSyncs: netsim.Ratio{Num: 1, Den: 3}},
		Hit:       netsim.FirstNodes(int(c.service())),
		Disk:      netsim.DiskModel{Sync: netsim.Range{Min: netsim.Millisecond, Max: 15 * netsim.Millisecond}},
		Heals:     c.heals(), Ends: c.heals() + 6*netsim.Second,
		Encode: encode, Describe: describe, Clone: func(m message) message { return m },
	}
}

// seeds returns how many seeds a sweep runs, given their usual number.
func seeds(usual int) int {
	return tier.Size(usual, 10*usual)
}

// TestFaults runs a log with fixed voters under crashes and faults of links, disks and clocks.
func TestFaults(t *testing.T) {
	for voters := 2; voters <= 5; voters++ {
		t.Run(fmt.Sprint(voters), func(t *testing.T) {
			probes := []string{"campaigned", "stepped_down", "logged", "committed"}
			if voters > 2 {
				probes = append(probes, "skipped")
			}
			netsimtest.Sweep(t, seeds(12), (&cluster{voters: voters}).plan(probes...))
		})
	}
}

// TestHandover replaces voters under faults, so that logs are sealed and their successors take over.
func TestHandover(t *testing.T) {
	for voters := 2; voters <= 5; voters++ {
		t.Run(fmt.Sprint(voters), func(t *testing.T) {
			netsimtest.Sweep(t, seeds(7), (&cluster{voters: voters, moves: 3}).plan("logged", "seal_reported", "later_epoch"))
		})
	}
}

// TestLostDisks ends the incarnations of up to half of the voters.
func TestLostDisks(t *testing.T) {
	for voters := 2; voters <= 5; voters++ {
		t.Run(fmt.Sprint(voters), func(t *testing.T) {
			p := (&cluster{voters: voters, fragile: voters / 2, moves: 1}).plan("logged", "seal_reported", "disk_lost")
			p.Faults.Kinds = []netsim.FaultKind{netsim.Crash, netsim.Tear, netsim.Partition, netsim.Block, netsim.SlowSync}
			netsimtest.Sweep(t, seeds(4), p)
		})
	}
}

// TestTransfers moves the leadership away from impaired nodes and back to the preferred one, under faults.
func TestTransfers(t *testing.T) {
	for voters := 3; voters <= 5; voters++ {
		t.Run(fmt.Sprint(voters), func(t *testing.T) {
			netsimtest.Sweep(t, seeds(6), (&cluster{voters: voters, moves: 1, impaired: true}).plan("logged", "transferred"))
		})
	}
}

// TestDeposedLeader cuts off leaders that have just logged a command, so that its entry is replaced, or passed by a
// state transfer.
func TestDeposedLeader(t *testing.T) {
	for _, voters := range []int{3, 5} {
		t.Run(fmt.Sprint(voters), func(t *testing.T) {
			p := (&cluster{voters: voters}).plan("committed", "replaced", "unknown")
			for _, nth := range []string{"1st", "8th", "15th", "25th"} {
				p.Script += fmt.Sprintf("when %s logged then isolate met from n1..n%d for 600ms\n", nth, voters)
			}
			netsimtest.Sweep(t, seeds(20), p)
		})
	}
}
