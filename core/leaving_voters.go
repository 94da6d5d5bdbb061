package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A leaving member gives up its vote as soon as that costs the configuration log no fault tolerance, or after a
// bounded wait (§11).

// mustKeepVote reports whether a leaving member stays a voter for now.
func (l *configLog) mustKeepVote(leaving view.IncarnationID) bool {
	voters, member := l.Status().Voters, l.configuration.MemberOf(leaving)
	return slices.Contains(voters, consensus.ID(leaving)) && l.isVoterAvailable(member) &&
		(slices.ContainsFunc(voters, l.isRestarting) || l.awaitsPromotion(member, voters))
}

// isRestarting reports whether a voter that stays in the cluster has recently begun to shut down. The log counts it as
// alive until it has been silent for a while, but it may return without its disk.
func (l *configLog) isRestarting(voter consensus.ID) bool {
	i := l.configuration.MemberOf(view.IncarnationID(voter))
	return i >= 0 && i != l.self && !l.configuration.Members[i].Leaving && l.peers[i].stopping && l.mono-l.peers[i].stopsAt < 5*l.config.SuspectAfter
}

// awaitsPromotion reports whether another member is about to become a voter in place of the member leaving. Otherwise
// three voters would briefly be two, and the loss of either would lose the quorum permanently.
func (l *configLog) awaitsPromotion(leaving int, voters []consensus.ID) bool {
	isCandidate := func(i int) bool {
		m := &l.configuration.Members[i]
		return !l.configuration.IsProxy(i) && !m.Leaving && l.isVoterAvailable(i) && !slices.Contains(voters, consensus.ID(m.Life))
	}
	if len(voters) >= consensus.MaxVoters || !slices.ContainsFunc(l.others, isCandidate) {
		return false
	}
	return l.peers[leaving].keepsVote(l.mono, 5*l.config.SuspectAfter)
}
