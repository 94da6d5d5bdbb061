package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
)

// reportLocation proposes this node's zone and region to the configuration log, if the configuration has others.
func (l *configLog) reportLocation() {
	if !l.configuration.HasShardLogs() || l.configuration.Members[l.self].Location == l.config.Location {
		return
	}
	if entry := (view.Locate{Life: l.identity.Life, Location: l.config.Location}); !l.proposeEntry(entry) && !l.IsLeader() {
		l.proposeViaPeer(entry)
	}
}

// affinity returns the affinity between the locations of two members of the configuration log.
func (pl *placement) affinity(a, b consensus.ID) int {
	locationOf := func(id consensus.ID) view.Location {
		if i := pl.configuration.MemberOf(view.IncarnationID(id)); i >= 0 {
			return pl.configuration.Members[i].Location
		}
		return view.Location{}
	}
	return locationOf(a).Affinity(locationOf(b))
}

// nearestFrom returns the first position from start on at which the circular list members has one of the available
// peers that are nearest to this node. It returns start if this node has no location.
func (pl *placement) nearestFrom(members []int, start int) int {
	here, nearest, highest := pl.config.Location, start, -1
	for at := start; here != (view.Location{}) && at < start+len(members); at++ {
		member := members[at%len(members)]
		if affinity := here.Affinity(pl.configuration.Members[member].Location); affinity > highest && pl.canPeerAcceptWrites(member) {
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

// yieldToLeaderRegion makes a leader outside the preferred region step down between two entries, if a voter in that
// region has acknowledged an entry of this term. All voters then send their commands there, which makes it campaign.
func (s *shardLogs) yieldToLeaderRegion(l *shardLog) (yielded bool) {
	if s.isInLeaderRegion(s.self) || l.hasWork() {
		return false
	}
	next := s.preferredCandidate(l)
	if !s.isInLeaderRegion(next) || termOf(l.voters[slices.Index(l.Voters, s.incarnationOf(next))].match) != l.term {
		return false
	}
	s.stepDown(l)
	l.leader = s.incarnationOf(next)
	for voter := range l.Voters {
		if member := s.memberOfVoter(l, voter); member >= 0 {
			s.sendLeaderHint(l, member)
		}
	}
	return true
}
