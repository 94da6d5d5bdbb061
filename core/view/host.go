package view

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
)

// A host is the physical machine of a member, and the failure domain below its zone. Hosts of different zones are
// distinct, even if they have the same name. A member without a host shares it with no other. The configuration has hosts
// only once the minimum release is 0.7.0.

// Affinity is like Location.Affinity, but is highest for two members on the same host.
func (m *Member) Affinity(other *Member) int {
	affinity := zoneWeight * m.Location.Affinity(other.Location)
	if m.Host != "" && m.Host == other.Host && m.Location == other.Location {
		affinity++
	}
	return affinity
}

// HasHosts reports whether any member has a host.
func (c *Configuration) HasHosts() bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return m.Host != "" })
}

// spreadOverHosts lets two members of one zone exchange their shards for as long as that separates members which share a
// host. Its arguments are those of spreadShards. An exchange keeps the spread over zones, and never unbalances the
// reachable members. If all are reachable, each host of an evenly divided zone ends up evenly divided too.
func spreadOverHosts(members []Member, homes []shard.ID, up int) {
	type group struct {
		location Location
		host     string
		shard    shard.ID
	}
	sizes := make(map[group]int)
	reachable := make(map[shard.ID]int)
	groupOf := func(i int, id shard.ID) group { return group{members[i].Location, members[i].Host, id} }
	count := func(i, delta int) {
		sizes[groupOf(i, homes[i])] += delta
		if i < up {
			reachable[homes[i]] += delta
		}
	}
	// gain returns by how much a move reduces the number of pairs that share both a host and a shard.
	gain := func(i int, to shard.ID) int {
		if members[i].Host == "" {
			return 0
		}
		return sizes[groupOf(i, homes[i])] - 1 - sizes[groupOf(i, to)]
	}
	for i := range members {
		count(i, 1)
	}
	for improved := true; improved; {
		improved = false
		for i := range slices.Backward(members) { // the last members are the least likely to have data
			for j := i - 1; j >= 0; j-- {
				areNeighbors := members[i].Host != members[j].Host && members[i].Location == members[j].Location
				keepsBalance := i < up || j >= up || reachable[homes[j]] > reachable[homes[i]]
				if !areNeighbors || !keepsBalance || gain(i, homes[j])+gain(j, homes[i]) <= 0 {
					continue
				}
				count(i, -1)
				count(j, -1)
				homes[i], homes[j] = homes[j], homes[i]
				count(i, 1)
				count(j, 1)
				improved = true
			}
		}
	}
}
