package mixed

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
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
// "nodes=100", and with the modifiers that are named among them.
func (s Scenario) WithParameters(parameters []string) (_ Scenario, err error) {
	base := s.ID
	shardSize := s.Nodes / s.Shards
	hasShards := false
	for _, parameter := range parameters {
		name, value, hasValue := strings.Cut(parameter, "=")
		s.ID += "+" + parameter
		if !hasValue {
			s.Modifiers = append(slices.Clone(s.Modifiers), name)
			continue
		}
		if name == "consistency" {
			s.Consistency = workload.Consistency(value)
			if s.Consistency != workload.Strong && s.Consistency != workload.AllSettings {
				return s, fmt.Errorf("consistency must be %s or %s, got %q", workload.Strong, workload.AllSettings, value)
			}
			continue
		}
		count := map[string]*int{"nodes": &s.Nodes, "shards": &s.Shards, "regions": &s.Regions}[name]
		if count == nil {
			return s, fmt.Errorf("the scenario %s has only the parameters nodes=N, shards=N, regions=N and consistency=NAME, got %q", base, parameter)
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
	case s.Scaling:
		err = cmp.Or(s.checkScaling(), s.checkModifiers())
	default:
		err = s.checkModifiers()
	}
	if s.hasLateNode() {
		s.Nodes++
	}
	return s, err
}

// cluster returns the cluster of a seed, with all modifiers.
func (s Scenario) cluster(seed netsim.Seed) harness.Cluster {
	const milli = netsim.Millisecond
	draw := seed.Stream("hardware")
	c := harness.Cluster{
		Name: s.ID, Servers: s.Nodes, Shards: s.Shards, Core: s.settings(seed), Links: s.links(regionLatency), Locations: s.locations(seed),
		Network: netsim.Network{Latency: netsim.Range{Min: milli / 5, Max: milli << draw.Below(5)}, Jitter: 2 * milli, Reorder: true},
		Disk:    netsim.DiskModel{Sync: netsim.Range{Min: milli / 5, Max: 2 * milli << draw.Below(5)}, Write: netsim.Range{Max: milli}},
		Shell:   harness.ShellSettings{CompletionTimeout: second, PausesCollection: true},
		ExtraFaults: []harness.FaultGenerator{func(_ *harness.Cluster, seed netsim.Seed) netsim.Schedule {
			schedule, _ := s.drawFaults(seed)
			return schedule
		}},
		ShardLogFaultsEnd: faultsEnd, // later faults would leave fewer operations that must succeed
		StartWithin:       allStarted,
		Phases:            s.phases(),
		MaxEvents:         maxEvents * uint64(max(1, s.Nodes*max(6, s.Nodes/s.Shards)/54)),
	}
	if c.Core.Limits.Changes != 0 {
		c.Core.Limits.Changes = max(c.Core.Limits.Changes, s.minChanges(c.Network))
	}
	c.PhysicalHosts = s.physicalHosts(seed)
	s.configureNodes(seed, &c)
	if s.Scaling {
		s.configureScaling(seed, &c)
	}
	s.applyModifiers(&c)
	return c
}

// locations returns the location of each node. Large clusters have zones in half of the seeds.
func (s Scenario) locations(seed netsim.Seed) []view.Location {
	locations := make([]view.Location, s.Nodes)
	for node := range locations {
		if s.Regions > 0 {
			locations[node].Region = fmt.Sprint(s.regionOf(node))
		}
		if s.founders() > 6 && seed%2 == 0 {
			locations[node].Zone = fmt.Sprint(s.zoneOf(node))
		}
	}
	return locations
}

// physicalHosts returns the first physical host of each node, or nil. Large clusters in one region have them in half of
// the seeds, with and without zones. Like zones, they do not change the initial shards.
func (s Scenario) physicalHosts(seed netsim.Seed) (hosts []string) {
	if s.founders() <= 6 || s.Regions > 0 || seed%4 < 2 {
		return nil
	}
	for node := range s.Nodes {
		hosts = append(hosts, fmt.Sprint(s.zoneOf(node)))
	}
	return hosts
}

// regionOf returns the region of a node. Regions are contiguous, unless that would leave some without hosts.
func (s Scenario) regionOf(node int) int {
	if s.Nodes > netsim.MaxNodes {
		return node % s.Regions
	}
	return node * s.Regions / s.founders() % s.Regions
}

// zoneOf returns the zone of a node, if the run has zones. Each region has two. Without regions, each initial shard
// has one node in each zone, so that the zones do not change the shards that shardSizes describes.
func (s Scenario) zoneOf(node int) int {
	if s.Regions > 0 {
		return node % 2
	}
	first := (node*s.Shards/s.founders()*s.founders() + s.Shards - 1) / s.Shards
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

// hosts returns netsim.Config.Hosts for the given total of nodes and clients.
func (s Scenario) hosts(total int) []netsim.NodeID {
	hosts := slices.Repeat([]netsim.NodeID{netsim.NoNode}, max(0, total-netsim.MaxNodes))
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
	for node := range s.founders() {
		sizes[node*s.Shards/s.founders()]++
	}
	return sizes[:n*s.Shards/s.founders()]
}
