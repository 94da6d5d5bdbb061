package consensus

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// members lists the Raft voters and learners at some log index. Both slices are sorted and never modified.
type members struct{ voters, learners []ID }

// membersOf converts a membership from the Raft library's type.
func membersOf(state *pb.ConfState) members {
	return members{voters: sortedIDs(state.GetVoters()), learners: sortedIDs(state.GetLearners())}
}

// sortedIDs converts the Raft library's node ids to a sorted slice of IDs.
func sortedIDs(numbers []uint64) []ID {
	ids := make([]ID, len(numbers))
	for i, n := range numbers {
		ids[i] = ID(n)
	}
	slices.Sort(ids)
	return ids
}

// confState converts m to the Raft library's type.
func (m members) confState() *pb.ConfState {
	state := &pb.ConfState{AutoLeave: new(false)}
	for _, id := range m.voters {
		state.Voters = append(state.Voters, uint64(id))
	}
	for _, id := range m.learners {
		state.Learners = append(state.Learners, uint64(id))
	}
	return state
}

// setMembers makes m the current membership in the log's status.
func (l *Log) setMembers(m members) {
	l.status.Voters, l.status.Learners = m.voters, m.learners
	l.status.Applied = max(l.status.Applied, l.storage.snapshot.Index)
}

// adoptSnapshot sets the Raft voters and learners to those in the stored snapshot.
func (l *Log) adoptSnapshot() {
	l.status.Settled, l.appliedTerm = l.storage.snapshot.settled, l.storage.snapshot.term
	l.setMembers(l.storage.snapshot.members)
}

// isMember reports whether id is a voter or a learner.
func (l *Log) isMember(id ID) bool {
	return slices.Contains(l.status.Voters, id) || slices.Contains(l.status.Learners, id)
}

// finalizeVoterChange makes a leader confirm that the last change of Raft voters is complete. It first determines the
// index up to which the log may contain an uncommitted membership change. Once no change is pending, it appends an
// empty entry. When that entry commits, the last change of voters is complete (Status.Settled).
func (l *Log) finalizeVoterChange() {
	if l.IsLeader() && l.pendingChangeIndex == unknownLastIndex && !l.node.HasReady() {
		l.pendingChangeIndex = l.storage.lastIndex()
	}
	if l.IsLeader() && !l.hasPendingChange() && !l.status.Settled && !l.settling {
		l.settling = l.node.Propose(nil) == nil
	}
}

// ReconcileMembers proposes one change toward the desired members, which are listed in order of priority, and reports
// whether it did. Only a leader proposes, one change at a time, so call it repeatedly.
//
// It first removes the members that are not desired, then adds missing ones as learners, and then promotes learners
// that have caught up, up to MaxVoters. Desired voters stay voters. A leader that is not desired removes itself last.
//
// No change deprives the live voters of their majority, as far as the leader knows. It notices a silent peer within
// an election timeout.
func (l *Log) ReconcileMembers(desired []ID) bool {
	return l.ReconcileAndSpread(desired, func(ID, ID) int { return 0 })
}

// ReconcileAndSpread is like ReconcileMembers, but promotes the learners with the least affinity to the voters. If one
// failure domain has a majority of the voters, it removes one of these, which then returns as a learner.
func (l *Log) ReconcileAndSpread(desired []ID, affinity func(a, b ID) int) bool {
	if !l.IsLeader() || l.status.Applied < l.pendingChangeIndex {
		return false
	}
	kind, id := l.nextMembershipChange(desired, affinity)
	if id == 0 {
		return false
	}
	if l.node.ProposeConfChange(&pb.ConfChange{Type: kind.Enum(), NodeId: new(uint64(id))}) != nil {
		return false
	}
	l.pendingChangeIndex = unknownLastIndex
	l.dirty = true
	return true
}

// nextMembershipChange returns the next change for ReconcileMembers. The ID is zero if there is none.
func (l *Log) nextMembershipChange(desired []ID, affinity func(a, b ID) int) (pb.ConfChangeType, ID) {
	for _, id := range l.status.Learners {
		if !slices.Contains(desired, id) {
			return pb.ConfChangeRemoveNode, id
		}
	}
	id, more := l.voterToRemove(desired)
	if id != 0 {
		return pb.ConfChangeRemoveNode, id
	}
	for _, id := range desired {
		if id.isValid() && !l.isMember(id) {
			return pb.ConfChangeAddLearnerNode, id
		}
	}
	if id := l.learnerToPromote(desired, affinity); id != 0 {
		return pb.ConfChangeAddNode, id
	}
	if self := l.config.Self; !more && !slices.Contains(desired, self) && l.canRemoveVoter(self) {
		return pb.ConfChangeRemoveNode, self
	}
	return pb.ConfChangeRemoveNode, l.voterToReplace(affinity)
}

// voterToReplace returns a voter whose replacement would shrink a failure domain that has a majority, or zero. It
// returns zero unless all voters are alive. Less uneven voters are left alone, because the log tolerates one failure
// fewer during a replacement, and a zone may already have failed unnoticed.
func (l *Log) voterToReplace(affinity func(a, b ID) int) ID {
	voters := l.status.Voters
	if len(voters) < MaxVoters || len(l.status.Learners) == 0 || l.now-l.leaderSince < l.config.ElectionTimeout ||
		slices.ContainsFunc(voters, func(id ID) bool { return !l.isAlive(id) }) {
		return 0
	}
	for _, id := range voters {
		// The domain of a majority is given by the affinity that at least three other voters have to id.
		others := slices.DeleteFunc(slices.Clone(voters), func(voter ID) bool { return voter == id })
		slices.SortFunc(others, func(a, b ID) int { return affinity(id, b) - affinity(id, a) })
		level := affinity(id, others[MaxVoters/2-1])
		shareDomain := func(a, b ID) int {
			if affinity(a, b) >= level {
				return 1
			}
			return 0
		}
		if id != l.config.Self && l.hasBetterLearner(id, shareDomain) && l.hasBetterLearner(id, affinity) {
			return id
		}
	}
	return 0
}

// hasBetterLearner reports whether a learner that is alive has less affinity than id to the voters other than id.
func (l *Log) hasBetterLearner(id ID, affinity func(a, b ID) int) bool {
	sum := func(candidate ID) (total int) {
		for _, voter := range l.status.Voters {
			if voter != id {
				total += affinity(candidate, voter)
			}
		}
		return total
	}
	own := sum(id)
	return slices.ContainsFunc(l.status.Learners, func(learner ID) bool { return l.isAlive(learner) && sum(learner) < own })
}

// voterToRemove returns the next Raft voter that is not in desired and should be removed. If id is zero and more is
// true, there is such a voter, but its removal has to wait: it is too early to know which voters are alive, or another
// change must come first. A dead voter can always be removed at once.
func (l *Log) voterToRemove(desired []ID) (id ID, more bool) {
	for _, id := range l.status.Voters {
		if id == l.config.Self || slices.Contains(desired, id) {
			continue
		}
		if l.IsDead(id) || l.now-l.leaderSince >= l.config.ElectionTimeout && l.canRemoveVoter(id) {
			return id, true
		}
		more = true
	}
	return 0, more
}

// isAlive reports whether a peer has sent a message within the election timeout. During its first election timeout, a
// leader considers all peers alive that are not marked as dead.
func (l *Log) isAlive(id ID) bool {
	spoke, known := l.lastHeard[id]
	if !known {
		spoke = l.leaderSince
	}
	return id == l.config.Self || !l.IsDead(id) && l.now-spoke < l.config.ElectionTimeout
}

// canRemoveVoter reports whether a majority of the voters other than id is known to be alive.
func (l *Log) canRemoveVoter(id ID) bool {
	rest := l.countVoters(func(voter ID) bool { return voter != id })
	alive := l.countVoters(func(voter ID) bool {
		_, heard := l.lastHeard[voter]
		return voter != id && (heard || voter == l.config.Self) && l.isAlive(voter)
	})
	return alive > rest/2
}

// countVoters returns the number of voters for which matches returns true.
func (l *Log) countVoters(matches func(ID) bool) (count int) {
	for _, id := range l.status.Voters {
		if matches(id) {
			count++
		}
	}
	return count
}

// learnerToPromote returns the first desired learner that has acknowledged all committed entries, or zero. Promoting a
// lagging learner could make the majority wait for it. It waits for a learner with less affinity to catch up.
func (l *Log) learnerToPromote(desired []ID, affinity func(a, b ID) int) ID {
	if len(l.status.Voters) >= MaxVoters || len(l.status.Learners) == 0 {
		return 0
	}
	var ready []ID
	l.node.WithProgress(func(id uint64, kind raft.ProgressType, progress tracker.Progress) {
		if kind == raft.ProgressTypeLearner && progress.Match >= l.status.Applied {
			ready = append(ready, ID(id))
		}
	})
	for _, id := range desired {
		if slices.Contains(ready, id) && !l.hasBetterLearner(id, affinity) {
			return id
		}
	}
	return 0
}
