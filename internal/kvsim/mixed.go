package kvsim

import (
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/mixed"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// scalingName names the scenario in which every seed has a replica count.
const scalingName = "mixed-scaling"

// proxiesName names the scenario in which nodes without their volumes forward requests.
const proxiesName = "mixed-proxies"

// The scenarios of package mixed take only the modifiers that do not change the workload.
var mixedRows = []struct {
	mixed.Scenario
	seeds   int
	purpose string
}{
	{mixed.Scenario{ID: "mixed", Nodes: 6, Shards: 2}, 0, "every kind of write on the same few keys, checked only by what clients observe; two shards of three nodes"},
	{mixed.Scenario{ID: "mixed-three", Nodes: 3, Shards: 1}, 0, "the same on one shard of three nodes, where every failover matters"},
	{mixed.Scenario{ID: "mixed-four", Nodes: 4, Shards: 2}, 0, "the same on two shards of two nodes, where a quorum is both nodes"},
	{mixed.Scenario{ID: "mixed-five", Nodes: 5, Shards: 1}, 0, "the same on one shard of five nodes, where the leader and one follower are not a quorum"},
	{mixed.Scenario{ID: "mixed-links", Nodes: 6, Shards: 2, CutsLinks: true}, 60, "the same as mixed, with single links failing in the middle of transactions"},
	{mixed.Scenario{ID: "mixed-limited", Nodes: 6, Shards: 2, Limited: true}, 60, "the same as mixed, with low limits on log entries, terms and replication buffers"},
	{mixed.Scenario{ID: "mixed-securing", Nodes: 6, Shards: 2, Securing: true}, 60, "the same as mixed, while the nodes disagree about the names of the clients"},
	{mixed.Scenario{ID: "mixed-strong", Nodes: 6, Shards: 2, Consistency: workload.Strong}, 150, "the same as mixed, with only strong calls, whose whole history must be strictly serializable"},
	{mixed.Scenario{ID: "mixed-settings", Nodes: 6, Shards: 2, Consistency: workload.AllSettings}, 100, "the same as mixed, with strong, default and available clients"},
	{mixed.Scenario{ID: "mixed-regions", Nodes: 9, Shards: 3, Regions: 3}, 60, "the same on three shards that span three distant regions, one of which fails"},
	{
		mixed.Scenario{ID: proxiesName, Nodes: 6, Shards: 3, Proxies: true, Modifiers: []string{mixed.MissingVolumes}},
		60, "the same on three shards of two nodes, with plain requests while volumes are missing",
	},
	{
		mixed.Scenario{ID: scalingName, Nodes: 7, Shards: 2, Scaling: true},
		100, "the same with a replica count, while careless operators add and remove nodes, reshard and change the count",
	},
	{mixed.Scenario{ID: "mixed-large", Nodes: 18, Shards: 6}, 10, "the same on six shards of three nodes, too many for heartbeats between all of them"},
}

// findMixed returns the mixed scenario with a name, or nil.
func findMixed(name string) lab.System {
	if name == "mixed-stand-ins" { // in the capsules of release 0.7.0
		name = proxiesName
	}
	for _, row := range mixedRows {
		if row.ID == name {
			return row.Scenario
		}
	}
	return nil
}

// ObserveMixedRequests runs a seed of a mixed scenario, and calls observe with each request for a change or a listing that
// a machine receives.
func ObserveMixedRequests(seed uint64, observe func(*core.Request)) {
	s := mixedRows[0].Scenario
	s.Consistency = workload.AllSettings
	s.Modifiers = []string{mixed.Revisions}
	s.Observe = func(r *core.Request) {
		if r.Op == wire.OpChange || r.Op == wire.OpList {
			observe(r)
		}
	}
	s.Run(seed)
}
