package core

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// isVoterAvailable reports whether a member can be expected to vote in a shard log, and to accept its entries.
func (pl *placement) isVoterAvailable(member int) bool {
	return member == pl.self || pl.canPeerAcceptWrites(member)
}

// unavailableVoters lists the addresses of the members that vote in l and are unavailable.
func (pl *placement) unavailableVoters(l *view.ShardLog) string {
	var addresses []string
	for i, member := range pl.configuration.Members {
		if slices.Contains(l.Voters, member.Life) && !pl.isVoterAvailable(i) {
			addresses = append(addresses, pl.addressOf(i))
		}
	}
	return strings.Join(addresses, ", ")
}

// seesQuorumOf reports whether more than half of the owners of a shard are available.
func (pl *placement) seesQuorumOf(s *view.Shard) bool {
	return 2*pl.availableVoters(s) > len(s.Serving)
}

// availableVoters returns the number of available owners of a shard.
func (pl *placement) availableVoters(s *view.Shard) (available int) {
	for _, member := range s.Serving {
		if pl.isVoterAvailable(member) {
			available++
		}
	}
	return available
}

// lacksQuorum reports whether a shard exists, and this node sees no quorum of it.
func (pl *placement) lacksQuorum(id shard.ID) bool {
	s := pl.configuration.Shard(id)
	return s != nil && !pl.seesQuorumOf(s)
}

// stalledVoterInQuorum returns the address of a voter of l that is missing writes for which it has no room, if no quorum
// can do without such a voter. Otherwise it returns "". A voter accepts an entry only after all writes that the leader had,
// even if the entry is a deletion. It can still confirm a barrier, and so serves reads.
func (pl *placement) stalledVoterInQuorum(l *view.ShardLog) (address string) {
	hasQuorum := pl.configuration.IsQuorum(l, func(voter int) bool {
		member := pl.configuration.MemberOf(l.Voters[voter])
		if member < 0 || !pl.isVoterAvailable(member) {
			return false
		}
		if pl.isStalled(member) {
			address = pl.addressOf(member)
			return false
		}
		return true
	})
	if hasQuorum {
		return ""
	}
	return address
}

// isStalled reports whether a member is missing writes for which it has no room.
func (pl *placement) isStalled(member int) bool {
	report := pl.monitor.Report(member)
	return report != nil && report.Stalled
}
