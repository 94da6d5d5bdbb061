package mixed

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	maxNodes   = 128
	maxRegions = 9
	// unsharedHosts is the number of nodes, from the first, that never share their faults with another node.
	unsharedHosts = 32

	// regionLatency is the one-way latency between regions, in proportion to the short timeouts of nodes and clients.
	regionLatency = 20 * netsim.Millisecond
)

// WithParameters returns the scenario on another cluster or with other clients, described by parameters such as
// "nodes=100".
func (s Scenario) WithParameters(parameters []string) (_ Scenario, err error) {
	base, shardSize, hasShards := s.ID, s.Nodes/s.Shards, false
	for _, parameter := range parameters {
		name, value, _ := strings.Cut(parameter, "=")
		if s.ID += "+" + parameter; name == "consistency" {
			if s.Consistency = workload.Consistency(value); s.Consistency != workload.Strong && s.Consistency != workload.AllSettings {
				return s, fmt.Errorf("consistency must be %s or %s, got %q", workload.Strong, workload.AllSettings, value)
			}
			continue
		}
		count := map[string]*int{"nodes": &s.Nodes, "shards": &s.Shards, "regions": &s.Regions}[name]
		if count == nil {
			return s, fmt.Errorf("the scenario %s takes no modifiers, only nodes=N, shards=N, regions=N and consistency=NAME, got %q", base, parameter)
		}
		if *count, err = strconv.Atoi(value); err != nil || *count < 1 {
			return s, fmt.Errorf("%s must be a positive whole number, got %q", name, value)
		}
		hasShards = hasShards || name == "shards"
	}
	if !hasShards {
		s.Shards = max(1, s.Nodes/shardSize)
	}
	if s.Regions == 1 {
		s.Regions = 0
	}
	switch {
	case s.Nodes < 3 || s.Nodes > maxNodes:
		err = fmt.Errorf("nodes must be between 3 and %d, got %d", maxNodes, s.Nodes)
	case s.Shards > s.Nodes/2:
		err = fmt.Errorf("each shard needs at least two nodes, got %d shards for %d nodes", s.Shards, s.Nodes)
	case s.Regions > min(s.Nodes, maxRegions):
		err = fmt.Errorf("regions must be at most %d for %d nodes, got %d", min(s.Nodes, maxRegions), s.Nodes, s.Regions)
	}
	return s, err
}

// regionOf returns the region of a node. Regions are contiguous, unless that would leave some without hosts.
func (s Scenario) regionOf(node int) int {
	if s.Nodes > netsim.MaxNodes {
		return node % s.Regions
	}
	return node * s.Regions / s.Nodes
}

// zoneOf returns the zone of a node, if the run has zones. Each region has two. Without regions, each initial shard
// has one node in each zone, so that the zones do not change the shards that shardSizes describes.
func (s Scenario) zoneOf(node int) int {
	if s.Regions > 0 {
		return node % 2
	}
	first := (node*s.Shards/s.Nodes*s.Nodes + s.Shards - 1) / s.Shards
	return node - first
}

// hostOf returns the node that stands for a node in faults: itself if possible, or else another one of its region.
func (s Scenario) hostOf(node int) netsim.NodeID {
	const shared = netsim.MaxNodes - unsharedHosts
	for node >= netsim.MaxNodes {
		node -= shared - shared%max(1, s.Regions)
	}
	return netsim.NodeID(node)
}

// hosts returns netsim.Config.Hosts for the nodes and clients.
func (s Scenario) hosts() []netsim.NodeID {
	hosts := slices.Repeat([]netsim.NodeID{netsim.NoNode}, max(0, s.Nodes+workload.Clients+1-netsim.MaxNodes))
	for node := netsim.MaxNodes; node < s.Nodes; node++ {
		hosts[node-netsim.MaxNodes] = s.hostOf(node)
	}
	return hosts
}

// regions returns the nodes of each region.
func (s Scenario) regions() []netsim.NodeSet {
	regions := make([]netsim.NodeSet, s.Regions)
	for node := 0; node < s.Nodes && s.Regions > 0; node++ {
		regions[s.regionOf(node)] |= netsim.Nodes(s.hostOf(node))
	}
	return regions
}

// links returns the links between the regions, which take the given time in each direction.
func (s Scenario) links(latency netsim.Time) (links []netsim.Link) {
	for _, nodes := range s.regions() {
		links = append(links, netsim.Link{From: nodes, To: netsim.FirstNodes(s.Nodes) &^ nodes, Latency: netsim.Range{Min: latency, Max: latency}})
	}
	return links
}

// shardSizes returns the initial sizes of the shards that consist of the first n nodes, in a cluster without regions.
func (s Scenario) shardSizes(n int) []int {
	sizes := make([]int, s.Shards)
	for node := range s.Nodes {
		sizes[node*s.Shards/s.Nodes]++
	}
	return sizes[:n*s.Shards/s.Nodes]
}
