package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/internal/health"
	"github.com/sequitur-kv/sequitur/core/view"
)

// isUnfit reports whether a member has been impaired for a while, and a quorum of the voters would serve the log clearly
// better.
func (l *configLog) isUnfit(member int) bool {
	return l.monitor.IsWorseThanAny(member) && l.hasBetterQuorum(member)
}

func (l *configLog) hasBetterQuorum(member int) bool {
	impairment, since := l.monitor.Impairment(member)
	isBetter := func(id consensus.ID) bool {
		i := l.configuration.MemberOf(view.IncarnationID(id))
		return i >= 0 && l.impairmentOf(i)+health.Margin <= impairment && l.isVoterAvailable(i)
	}
	return l.mono-since >= l.config.HeartbeatInterval*3/2 && l.HasQuorum(isBetter)
}

// replaceLeaderIfNeeded shortens the wait for an election if the leader is unfit, or has given up its vote. Only the
// first fit voter campaigns early, because several would split the vote.
func (l *configLog) replaceLeaderIfNeeded() {
	status := l.Status()
	leader := l.configuration.MemberOf(view.IncarnationID(status.Leader))
	if leader < 0 || leader == l.self || len(status.Voters) == 0 {
		return
	}
	if slices.Contains(status.Voters, status.Leader) && !(l.isUnfit(leader) && l.monitor.Report(leader) != nil) {
		return
	}
	for _, id := range status.Voters {
		if i := l.configuration.MemberOf(view.IncarnationID(id)); i >= 0 && i != leader && l.isVoterAvailable(i) && !l.isUnfit(i) {
			l.ExpectSuccession(i == l.self)
			return
		}
	}
}
