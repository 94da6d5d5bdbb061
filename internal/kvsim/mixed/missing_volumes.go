package mixed

import (
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
)

// MissingVolumes is the name of the modifier in which nodes start without their volumes, which return later.
const MissingVolumes = "missing-volumes"

// missingVolumeFaults takes the volumes from the first node, from any node, from most or all owners of a shard, or from
// all nodes. In half of the seeds, some of them stay down at first.
func (s Scenario) missingVolumeFaults(c *harness.Cluster, seed netsim.Seed) netsim.Schedule {
	draw := seed.Stream(MissingVolumes)
	owners := s.initialOwners(c, int(draw.Below(uint64(s.Shards))))
	choices := []netsim.NodeSet{
		netsim.Nodes(0),
		netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.Nodes)))),
		netsim.Nodes(owners[:len(owners)/2+1]...),
		netsim.Nodes(owners...),
		netsim.Nodes(owners...),
		netsim.FirstNodes(s.founders()),
	}
	f := netsim.Fault{Kind: netsim.Unmount, Nodes: choices[draw.Below(uint64(len(choices)))]}
	f.At = draw.Between(workloadStart+second, faultsEnd-3*second)
	f.For = draw.Between(second/10, min(5*second, faultsEnd-f.At))
	schedule := netsim.Schedule{f}
	if late := f.Nodes & netsim.NodeSet(seed.Draw("late without volume")); late != 0 && draw.Below(2) == 0 {
		schedule = append(schedule, netsim.Fault{Kind: netsim.Crash, Nodes: late, At: f.At, For: draw.Between(second/20, f.For)})
	}
	return schedule
}

// initialOwners returns the nodes to which the bootstrap assigns the shard with the given index.
func (s Scenario) initialOwners(c *harness.Cluster, index int) (owners []netsim.NodeID) {
	proposal := view.BootstrapProposal{ShardCount: s.Shards}
	for i, name := range s.Cast().Names[:s.founders()] {
		proposal.Founders = append(proposal.Founders, view.InitialMember{Address: name, Life: view.IncarnationID(i + 1), Location: c.Locations[i]})
	}
	for _, member := range view.InitialConfiguration(proposal).Shards[index].Serving {
		owners = append(owners, netsim.NodeID(member))
	}
	return owners
}
