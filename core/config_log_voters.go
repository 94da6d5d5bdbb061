package core

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
)

// reconcileVoters aligns the Raft membership with the cluster's members, if this node is the leader. A member that is
// being deleted is removed from the Raft group before it is removed from the cluster; see view.VoterRemoved.
func (l *configLog) reconcileVoters() {
	if !l.IsLeader() || l.hasPendingEviction() {
		return
	}
	members := l.configuration.Members
	bySeniority := func(a, b view.Member) int { return cmp.Compare(a.Joined, b.Joined) }
	if !slices.IsSortedFunc(members, bySeniority) {
		members = slices.SortedStableFunc(slices.Values(members), bySeniority)
	}
	desired := make([]consensus.ID, 0, len(members))
	for i := range members {
		if life := members[i].Life; life != 0 && !l.isUnseating(life) && (!members[i].Leaving || l.mustKeepVote(life)) {
			desired = append(desired, consensus.ID(life))
		}
	}
	l.ReconcileMembers(desired)
	if l.mono < l.nextUnseat {
		return
	}
	status := l.Status()
	for i := range members {
		life := members[i].Life
		if members[i].Leaving && !members[i].Unseated && !slices.Contains(status.Voters, consensus.ID(life)) &&
			!l.mayBeRestoringBackup(life) && !l.mayHaveUnfinishedWrites(life) {
			l.proposeEntry(view.VoterRemoved{Life: life})
			l.nextUnseat = l.mono + l.config.HeartbeatInterval/2
		}
	}
}

// mayBeRestoringBackup reports whether a member is still importing a backup, or has yet to report whether it is. A
// member does not leave before its imports are done.
func (l *configLog) mayBeRestoringBackup(incarnation view.IncarnationID) bool {
	i := l.configuration.MemberOf(incarnation)
	if i == l.self {
		return l.imports.inProgress
	}
	return l.peers[i].restoring || !l.peers[i].restoreStateKnown && l.detector.Up(i)
}

// mayHaveUnfinishedWrites reports whether the removal of a leaving member must wait for its report. A member that is
// down or whose disk is full cannot send one. The wait lasts only as long as a forwarded write can, since the member may
// not be receiving any messages.
func (l *configLog) mayHaveUnfinishedWrites(leaver view.IncarnationID) bool {
	i := l.configuration.MemberOf(leaver)
	return l.owesLeavingReport(i) && l.detector.Up(i) && !l.peers[i].diskFull &&
		l.mono-l.epochSince < l.config.DependencyWait+l.config.ForwardTimeout
}

// majorityStatus reports whether enough Raft voters appear to be up to commit an entry. missing lists the unavailable
// voters, for error messages.
func (l *configLog) majorityStatus() (up bool, missing string) {
	var dead, away []string // dead: voters with data loss, if there are too many; away: all other missing voters
	seen := func(id consensus.ID) bool {
		i := l.configuration.MemberOf(view.IncarnationID(id))
		return i >= 0 && l.detector.Up(i) && !l.peers[i].diskFull
	}
	status := l.Status()
	for _, id := range status.Voters {
		i, name := l.configuration.MemberOf(view.IncarnationID(id)), "a former member"
		if i >= 0 {
			name = l.addressOf(i)
		}
		switch {
		case status.Lost && l.IsDead(id):
			dead = append(dead, name)
		case i >= 0 && l.peers[i].diskFull:
			away = append(away, name+" (its disk is full)")
		case l.IsDead(id) || !seen(id):
			away = append(away, name)
		}
	}
	slices.Sort(dead)
	slices.Sort(away)
	missing = strings.Join(away, ", ")
	switch {
	case !status.Lost:
	case len(away) == 0:
		missing = strings.Join(dead, ", ") + ", permanently: too many have lost their data"
	default:
		missing += " for now, and " + strings.Join(dead, ", ") + " permanently: too many have lost their data"
	}
	return len(status.Voters) == 0 || l.HasQuorum(seen), missing
}

// noteSettledVoters updates settledAt after the log has produced records. before lists the voters until then.
func (l *configLog) noteSettledVoters(before []consensus.ID) {
	switch status := l.Status(); {
	case !status.Settled:
		l.settledAt = 0
	case l.settledAt == 0 || !slices.Equal(before, status.Voters):
		l.settledAt = l.latestPosition()
	}
}

// isVoterSetReady reports whether, as far as this node knows, the Raft group can tolerate the loss of another voter.
// That requires that no voter has been removed or lost its data, and that this node is a voter unless there are enough
// others. With two voters, this node must also know that the last change of voters is complete, or it could not commit
// entries alone. That knowledge must survive a crash.
func (l *configLog) isVoterSetReady() bool {
	status := l.Status()
	voters := status.Voters
	if len(voters) == 2 && (!status.Settled || l.durable < l.settledAt) {
		return false
	}
	gone := slices.ContainsFunc(voters, func(id consensus.ID) bool { return l.configuration.MemberOf(view.IncarnationID(id)) < 0 })
	leaving := l.configuration.Members[l.self].Leaving
	return !gone && (leaving || len(voters) >= consensus.MaxVoters || slices.Contains(voters, consensus.ID(l.identity.Life)))
}

// markEndedIncarnationsDead marks the nodes that were removed or lost their data as dead, so that Raft does not wait
// for their votes. That is safe even if one of them is still running; see package consensus.
func (l *configLog) markEndedIncarnationsDead() {
	if l.Log == nil {
		return
	}
	for _, life := range l.configuration.Ended {
		l.MarkDead(consensus.ID(life))
	}
}

// markUndoneMembersDead marks as dead the members of old that are neither in the current configuration nor in the
// applied entries. If a false sync has undone their admission, they may have a vote, but are not listed as ended.
func (l *configLog) markUndoneMembersDead(old *view.Configuration) {
	if old == nil || l.committed == nil {
		return
	}
	for i := range old.Members {
		life := old.Members[i].Life
		if l.configuration.MemberOf(life) < 0 && l.committed.MemberOf(life) < 0 {
			l.MarkDead(consensus.ID(life))
		}
	}
}
