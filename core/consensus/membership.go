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
// that have caught up, up to MaxVoters. A leader that is not desired removes itself last. Desired voters stay voters,
// unless Config.Affinity favors a learner.
//
// No change deprives the live voters of their majority, as far as the leader knows. It notices a silent peer within
// an election timeout.
func (l *Log) ReconcileMembers(desired []ID) bool {
	if !l.IsLeader() || l.status.Applied < l.pendingChangeIndex {
		return false
	}
	kind, id := l.nextMembershipChange(desired)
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
func (l *Log) nextMembershipChange(desired []ID) (pb.ConfChangeType, ID) {
	for _, id := range l.status.Learners {
		if !slices.Contains(desired, id) {
			return pb.ConfChangeRemoveNode, id
		}
	}
	successor := l.successor(desired)
	if successor != 0 && l.hasCaughtUp(successor) {
		return pb.ConfChangeAddNode, successor
	}
	id, more := l.voterToRemove(desired)
	if id != 0 && successor == 0 {
		return pb.ConfChangeRemoveNode, id
	}
	for _, id := range desired {
		if id.isValid() && !l.isMember(id) {
			return pb.ConfChangeAddLearnerNode, id
		}
	}
	if id := l.learnerToPromote(desired); id != 0 {
		return pb.ConfChangeAddNode, id
	}
	switch self := l.config.Self; {
	case more || successor != 0:
	case slices.Contains(desired, self):
		return pb.ConfChangeRemoveNode, l.surplusVoter()
	case l.canRemoveVoter(self):
		return pb.ConfChangeRemoveNode, self
	}
	return 0, 0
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

// canRemoveVoter reports whether a majority of the voters other than id is alive, and has acknowledged all committed
// entries. A voter that failed just before the removal was decided still seems alive, but lacks that decision.
func (l *Log) canRemoveVoter(id ID) bool {
	rest := l.countVoters(func(voter ID) bool { return voter != id })
	alive := l.countVoters(func(voter ID) bool {
		_, heard := l.lastHeard[voter]
		return voter != id && (voter == l.config.Self || heard && l.isAlive(voter) && l.acknowledgedIndex(voter) >= l.status.Applied)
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

// learnerToPromote returns the first desired learner that has caught up, or zero. It waits for a live learner that has
// less affinity to the voters.
func (l *Log) learnerToPromote(desired []ID) ID {
	if len(l.status.Voters) >= MaxVoters || len(l.status.Learners) == 0 {
		return 0
	}
	live := l.liveLearners(desired)
	compare := l.config.byAffinityTo(l.status.Voters)
	for _, id := range desired {
		if l.isCandidate(id) && l.hasCaughtUp(id) && !slices.ContainsFunc(live, func(other ID) bool { return compare(other, id) < 0 }) {
			return id
		}
	}
	return 0
}

// isCandidate reports whether id is a learner that may be promoted.
func (l *Log) isCandidate(id ID) bool {
	return slices.Contains(l.status.Learners, id) && (l.config.MayVote == nil || l.config.MayVote(id))
}

// hasCaughtUp reports whether a learner has acknowledged all committed entries. Promoting a lagging learner could make
// the majority wait for it.
func (l *Log) hasCaughtUp(learner ID) (ok bool) {
	l.node.WithProgress(func(id uint64, kind raft.ProgressType, progress tracker.Progress) {
		ok = ok || ID(id) == learner && kind == raft.ProgressTypeLearner && progress.Match >= l.status.Applied
	})
	return ok
}
