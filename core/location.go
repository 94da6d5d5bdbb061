package core

import (
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
)

// isLocationReported reports whether the configuration has this node's current region, zone and host. It is true
// until the upgrade, since nodes report no location before that.
func (pl *placement) isLocationReported() bool {
	self := &pl.configuration.Members[pl.self]
	return self.Location == pl.config.Location && self.Host == pl.config.PhysicalHost || pl.configuration.AwaitsUpgrade()
}

// affinity returns the affinity between two members of the configuration log.
func (pl *placement) affinity(a, b consensus.ID) int {
	c := pl.configuration
	if !c.HasLocations() && !c.HasHosts() {
		return 0
	}
	var unknown view.Member
	memberOf := func(id consensus.ID) *view.Member {
		if i := c.MemberOf(view.IncarnationID(id)); i >= 0 {
			return &c.Members[i]
		}
		return &unknown
	}
	return memberOf(a).Affinity(memberOf(b))
}

// affinityTo returns the affinity between the locations of this node and a member.
func (pl *placement) affinityTo(member int) int {
	return pl.config.Location.Affinity(pl.configuration.Members[member].Location)
}

// nearestFrom returns the first position from start on at which the circular list members has one of the available
// peers that are nearest to this node. It returns start if this node has no location.
func (pl *placement) nearestFrom(members []int, start int) int {
	here, nearest, highest := pl.config.Location, start, -1
	for at := start; here != (view.Location{}) && at < start+len(members); at++ {
		member := members[at%len(members)]
		if affinity := pl.affinityTo(member); affinity > highest && pl.canPeerAcceptWrites(member) {
			nearest, highest = at, affinity
		}
	}
	return nearest
}

// isInLeaderRegion reports whether a member is in the preferred region for leaders. Without a preference, all are.
func (pl *placement) isInLeaderRegion(member int) bool {
	return pl.config.LeaderRegion == "" || pl.configuration.Members[member].Location.Region == pl.config.LeaderRegion
}

// leaderRank orders the members by their claim to lead a shard's log. The lowest rank comes first.
func (pl *placement) leaderRank(member int) int {
	if pl.isInLeaderRegion(member) {
		return member
	}
	return member + len(pl.configuration.Members)
}
