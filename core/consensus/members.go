package consensus

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// members is the membership at some log index. Both slices are sorted and never modified.
type members struct{ voters, learners []ID }

func membersOf(state *pb.ConfState) members {
	return members{voters: idsOf(state.GetVoters()), learners: idsOf(state.GetLearners())}
}

func idsOf(numbers []uint64) []ID {
	ids := make([]ID, len(numbers))
	for i, n := range numbers {
		ids[i] = ID(n)
	}
	slices.Sort(ids)
	return ids
}

func (m members) state() *pb.ConfState {
	state := &pb.ConfState{AutoLeave: new(false)}
	for _, id := range m.voters {
		state.Voters = append(state.Voters, uint64(id))
	}
	for _, id := range m.learners {
		state.Learners = append(state.Learners, uint64(id))
	}
	return state
}

func (l *Log) setMembers(m members) {
	l.status.Voters, l.status.Learners = m.voters, m.learners
	l.status.Applied = max(l.status.Applied, l.storage.snapshot.Index)
}

// adoptSnapshot takes the membership from the stored snapshot.
func (l *Log) adoptSnapshot() {
	l.status.Settled, l.appliedTerm = l.storage.snapshot.settled, l.storage.snapshot.term
	l.setMembers(l.storage.snapshot.members)
}

func (l *Log) member(id ID) bool {
	return slices.Contains(l.status.Voters, id) || slices.Contains(l.status.Learners, id)
}

// settle determines up to which index a membership change may be pending. Once none is, it appends an entry whose
// commit settles the last change of voters.
func (l *Log) settle() {
	if l.leading && l.confFloor == unknownFloor && !l.node.HasReady() {
		l.confFloor = l.storage.last()
	}
	if l.leading && !l.hasPendingChange() && !l.status.Settled && !l.settling {
		l.settling = l.node.Propose(nil) == nil
	}
}

// Reconcile proposes one change toward the desired members, which are listed in order of priority, and reports
// whether it did. Only a leader proposes, one change at a time, so call it repeatedly.
//
// It first removes the members that are not desired, then adds missing ones as learners, and then promotes learners
// that have caught up, up to MaxVoters. Desired voters stay voters. A leader that is not desired removes itself last.
//
// No change deprives the live voters of their majority, as far as the leader knows. It notices a silent peer within
// an election timeout.
func (l *Log) Reconcile(desired []ID) bool {
	if !l.leading || l.status.Applied < l.confFloor {
		return false
	}
	kind, id := l.nextChange(desired)
	if id == 0 {
		return false
	}
	if l.node.ProposeConfChange(&pb.ConfChange{Type: kind.Enum(), NodeId: new(uint64(id))}) != nil {
		return false
	}
	l.confFloor = unknownFloor
	l.dirty = true
	return true
}

// nextChange returns the next change for Reconcile. The ID is zero if there is none.
func (l *Log) nextChange(desired []ID) (pb.ConfChangeType, ID) {
	if id := l.unwantedLearner(desired); id != 0 {
		return pb.ConfChangeRemoveNode, id
	}
	id, more := l.unwantedVoter(desired)
	if id != 0 {
		return pb.ConfChangeRemoveNode, id
	}
	for _, id := range desired {
		if id.valid() && !slices.Contains(l.status.Voters, id) && !slices.Contains(l.status.Learners, id) {
			return pb.ConfChangeAddLearnerNode, id
		}
	}
	if id := l.readyLearner(desired); id != 0 {
		return pb.ConfChangeAddNode, id
	}
	if self := l.config.Self; !more && !slices.Contains(desired, self) && l.canRemove(self) {
		return pb.ConfChangeRemoveNode, self
	}
	return 0, 0
}

func (l *Log) unwantedLearner(desired []ID) ID {
	for _, id := range l.status.Learners {
		if !slices.Contains(desired, id) {
			return id
		}
	}
	return 0
}

// unwantedVoter returns the next voter to remove. If id is zero and more is true, there is one that has to wait: it
// is too early to know which voters are alive, or another change must come first. A dead voter can always be
// removed at once.
func (l *Log) unwantedVoter(desired []ID) (id ID, more bool) {
	for _, id := range l.status.Voters {
		if id == l.config.Self || slices.Contains(desired, id) {
			continue
		}
		if l.IsDead(id) || l.now-l.ledSince >= l.config.ElectionTimeout && l.canRemove(id) {
			return id, true
		}
		more = true
	}
	return 0, more
}

// alive reports whether a peer has sent a message within the election timeout. During its first election timeout, a
// leader considers all peers alive that are not marked as dead.
func (l *Log) alive(id ID) bool {
	spoke, known := l.heard[id]
	if !known {
		spoke = l.ledSince
	}
	return id == l.config.Self || !l.IsDead(id) && l.now-spoke < l.config.ElectionTimeout
}

// canRemove reports whether a majority of the voters other than id is alive.
func (l *Log) canRemove(id ID) bool {
	rest, alive := 0, 0
	for _, voter := range l.status.Voters {
		if voter != id {
			rest++
			if l.alive(voter) {
				alive++
			}
		}
	}
	return alive > rest/2
}

// readyLearner returns the first desired learner that has acknowledged all committed entries, or zero. Promoting a
// lagging learner could make the majority wait for it.
func (l *Log) readyLearner(desired []ID) ID {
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
		if slices.Contains(ready, id) {
			return id
		}
	}
	return 0
}
