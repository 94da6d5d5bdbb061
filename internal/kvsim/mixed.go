package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/mixed"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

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
	{mixed.Scenario{ID: "mixed-large", Nodes: 18, Shards: 6}, 10, "the same on six shards of three nodes, too many for heartbeats between all of them"},
}

// findMixed returns the mixed scenario with a name, or nil.
func findMixed(name string) lab.System {
	for _, row := range mixedRows {
		if row.ID == name {
			return row.Scenario
		}
	}
	return nil
}

// swarmMixedNames are the mixed scenarios that a random choice picks from. A repeated name is picked more often.
var swarmMixedNames = []string{"mixed", "mixed-three", "mixed-three", "mixed-four", "mixed-five", "mixed-regions", "mixed-links", "mixed-limited"}

// pickMixed returns a mixed scenario for one in oneIn seeds, and otherwise nil. In half of them, the clients have
// consistency settings, and a third have modifiers besides those with a harness.SwarmShare.
func pickMixed(seed, oneIn uint64) lab.System {
	draw := netsim.Seed(seed).Stream("mixed")
	if i := int(draw.Below(oneIn * uint64(len(swarmMixedNames)))); i < len(swarmMixedNames) {
		name := swarmMixedNames[i]
		if draw.Below(24) == 0 { // its runs are slow
			name = "mixed-large"
		}
		var parameters []string
		if setting := []workload.Consistency{"", "", workload.Strong, workload.AllSettings}[draw.Below(4)]; setting != "" {
			parameters = append(parameters, "consistency="+string(setting))
		}
		if draw.Below(3) == 0 {
			parameters = append(parameters, pickModifiers(&draw)...)
		}
		for _, modifier := range mixed.Modifiers() {
			if harness.SwarmShare(modifier).Hits(netsim.Seed(seed).Draw("mixes in " + modifier)) {
				parameters = append(parameters, modifier)
			}
		}
		s, err := findMixed(name).(mixed.Scenario).WithParameters(parameters)
		if err != nil {
			panic(err) // each scenario takes every modifier
		}
		return s
	}
	return nil
}

// pickModifiers returns one to three modifiers for a mixed scenario, in table order.
func pickModifiers(draw *netsim.Stream) []string {
	names := slices.DeleteFunc(mixed.Modifiers(), func(name string) bool {
		return harness.SwarmShare(name).Num > 0 || name == harness.RareBranches || name == mixed.RareRequests
	})
	for count := 1 + int(draw.Below(3)); len(names) > count; {
		at := int(draw.Below(uint64(len(names))))
		names = slices.Delete(names, at, at+1)
	}
	return names
}

// ObserveTransactions runs a seed of a mixed scenario, and calls observe with each request that needs wire.OpChange.
func ObserveTransactions(seed uint64, observe func(*core.Request)) {
	s := mixedRows[0].Scenario
	s.Observe = func(r *shell.Request) {
		if r.Op == wire.OpChange {
			observe(&r.Request)
		}
	}
	s.Run(seed)
}
