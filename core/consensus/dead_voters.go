package consensus

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

// MarkDead marks an incarnation as dead. The caller must be certain: either a new incarnation has replaced it after
// data loss, or a committed entry of this log has removed it from the cluster, or a false sync has undone its admission.
// The log then ignores its messages, even after a restart. If half of the voters are marked as dead, the log continues
// without them; see the package comment. MarkDead has no effect on this node itself, or on a node that is not known to
// be a member.
func (l *Log) MarkDead(id ID) {
	if id == l.config.Self || !l.isMember(id) {
		return
	}
	if at, found := slices.BinarySearch(l.storage.dead, id); !found {
		l.storage.dead = slices.Insert(l.storage.dead, at, id)
		l.deadMemberRecords = append(l.deadMemberRecords, Record{Key: deadMemberKey(id), Value: []byte{recordVersion}})
		l.dirty = true
	}
}

// IsDead reports whether MarkDead has declared the node id permanently gone, and that node is still a member of the
// Raft group.
func (l *Log) IsDead(id ID) bool {
	return slices.Contains(l.storage.dead, id)
}

// UnmarkDead undoes MarkDead for an incarnation that has returned because its disk was restored. It takes part again as
// if it had only been down. A leader that has acknowledged entries on behalf of dead voters steps down.
func (l *Log) UnmarkDead(id ID) {
	if at, found := slices.BinarySearch(l.storage.dead, id); found {
		l.storage.dead = slices.Delete(l.storage.dead, at, at+1)
		l.deadMemberRecords = append(l.deadMemberRecords, Record{Key: deadMemberKey(id)})
		l.dirty = true
		if l.IsLeader() && l.injectedAckTerm == l.status.Term {
			l.stepDown()
		}
	}
}

// stepDown ends this node's leadership, which is the only way to make the library forget acknowledgments.
func (l *Log) stepDown() {
	l.checkQuorum() // marks all peers as inactive
	l.checkQuorum()
	l.refreshStatus()
}

// isWithheld reports whether m must not be sent. A heartbeat that was queued before stepDown may have a commit index that
// rests on injected acknowledgments. A revived voter would take it as proof that its disk has lost entries.
func (l *Log) isWithheld(m *pb.Message) bool {
	isOutdatedHeartbeat := m.GetType() == pb.MsgHeartbeat && m.GetTerm() == l.injectedAckTerm && !l.IsLeader()
	return isOutdatedHeartbeat || l.IsDead(ID(m.GetTo()))
}

// HasQuorum reports whether the voters for which up is true can commit an entry, if they can reach each other. Dead
// voters never count as up.
func (l *Log) HasQuorum(up func(ID) bool) bool {
	if 2*l.countVoters(func(id ID) bool { return !l.IsDead(id) && up(id) }) > len(l.status.Voters) {
		return true
	}
	_, rest := l.deadAndSurvivingVoters()
	return len(rest) > 0 && !slices.ContainsFunc(rest, func(id ID) bool { return !up(id) })
}

// CanSpare reports whether the voters for which up is true could commit an entry if the given incarnation lost its
// data.
func (l *Log) CanSpare(incarnation ID, up func(ID) bool) bool {
	remains := func(id ID) bool { return id != incarnation && !l.IsDead(id) }
	rest := l.countVoters(remains)
	present := l.countVoters(func(id ID) bool { return remains(id) && up(id) })
	return 2*present > len(l.status.Voters) || 2*rest == len(l.status.Voters) && present == rest
}

// updateQuorumLost recomputes Status.Lost.
func (l *Log) updateQuorumLost() {
	dead := l.countVoters(l.IsDead)
	_, rest := l.deadAndSurvivingVoters()
	l.status.Lost = 2*dead > len(l.status.Voters) || dead > 0 && 2*dead == len(l.status.Voters) && len(rest) == 0
}

// deadAndSurvivingVoters returns the dead voters and the surviving ones if exactly half of the voters are marked as
// dead. The survivors may then elect a leader and commit entries if they are unanimous. Otherwise both results are nil:
// with fewer dead voters an ordinary majority remains, and with more, some committed entry may be on no survivor.
func (l *Log) deadAndSurvivingVoters() (dead, rest []ID) {
	if len(l.storage.dead) == 0 || !l.status.Settled {
		return nil, nil
	}
	return splitVotersIfHalfDead(l.status.Voters, l.NextVoters(), l.IsDead)
}

// splitVotersIfHalfDead divides the Raft voters into dead ones and survivors, for deadAndSurvivingVoters. voters are
// the current voters, and next are the voters after a membership change in the log that may or may not be committed.
// The result must be safe in both cases, so rest includes the survivors of both sets, and at least half of each set
// must survive.
func splitVotersIfHalfDead(voters, next []ID, isDead func(ID) bool) (dead, rest []ID) {
	for _, id := range voters {
		if isDead(id) {
			dead = append(dead, id)
		} else {
			rest = append(rest, id)
		}
	}
	if 2*len(dead) != len(voters) {
		return nil, nil
	}
	gone := 0
	for _, id := range next {
		switch {
		case isDead(id):
			gone++
		case !slices.Contains(rest, id):
			rest = append(rest, id)
		}
	}
	if 2*gone > len(next) {
		return nil, nil
	}
	return dead, rest
}

// NextVoters returns the voters after all entries in the log are committed. The caller must not modify them.
func (l *Log) NextVoters() []ID {
	next := l.status.Voters
	for _, e := range l.storage.entries[max(l.status.Applied, l.storage.base.index)-l.storage.base.index:] {
		if e.GetType() != pb.EntryConfChange {
			continue
		}
		change, ok := decodeConfChange(e.GetData())
		if !ok {
			continue
		}
		id := ID(change.GetNodeId())
		switch at, found := slices.BinarySearch(next, id); {
		case change.GetType() == pb.ConfChangeAddNode && !found:
			next = slices.Insert(slices.Clone(next), at, id)
		case change.GetType() == pb.ConfChangeRemoveNode && found:
			next = slices.Delete(slices.Clone(next), at, at+1)
		}
	}
	return next
}

// recordVote records a vote granted to this candidate.
func (l *Log) recordVote(m *pb.Message) {
	if m.GetReject() {
		return
	}
	switch {
	case l.role == raft.StatePreCandidate && m.GetType() == pb.MsgPreVoteResp && m.GetTerm() == l.status.Term+1,
		l.role == raft.StateCandidate && m.GetType() == pb.MsgVoteResp && m.GetTerm() == l.status.Term:
		l.granted = append(l.granted, ID(m.GetFrom()))
	}
}

// voteOnBehalfOfDeadVoters lets Raft make progress when exactly half of the voters are permanently gone (see MarkDead).
// It injects votes and acknowledgments from the dead voters for everything that all surviving voters have agreed to.
func (l *Log) voteOnBehalfOfDeadVoters() {
	dead, rest := l.deadAndSurvivingVoters()
	if len(dead) == 0 {
		return
	}
	unanimous := !slices.ContainsFunc(rest, func(id ID) bool {
		return id != l.config.Self && !slices.Contains(l.granted, id)
	})
	switch {
	case l.role == raft.StatePreCandidate && unanimous:
		l.injectResponsesFrom(dead, pb.MsgPreVoteResp, l.status.Term+1, 0)
	case l.role == raft.StateCandidate && unanimous:
		l.injectResponsesFrom(dead, pb.MsgVoteResp, l.status.Term, 0)
	case l.role == raft.StateLeader:
		l.acknowledgeOnBehalfOfDeadVoters(dead, rest)
	}
}

// acknowledgeOnBehalfOfDeadVoters injects acknowledgments from the voters that are permanently gone, for the log
// entries that all surviving voters (rest) have acknowledged.
func (l *Log) acknowledgeOnBehalfOfDeadVoters(dead, rest []ID) {
	match := uint64(unknownLastIndex)
	found := 0
	var behind []ID
	l.node.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		if slices.Contains(rest, ID(id)) {
			match = min(match, progress.Match)
			found++
		}
	})
	l.node.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		if slices.Contains(dead, ID(id)) && progress.Match < match {
			behind = append(behind, ID(id))
		}
	})
	if found == len(rest) && len(behind) > 0 {
		l.injectedAckTerm = l.status.Term
		l.injectResponsesFrom(behind, pb.MsgAppResp, l.status.Term, match)
	}
}

// ackHeartbeatsOnBehalfOfDeadVoters injects heartbeat responses from the half of the voters that is permanently gone,
// if all other voters are alive, so that this leader does not step down.
func (l *Log) ackHeartbeatsOnBehalfOfDeadVoters() {
	dead, rest := l.deadAndSurvivingVoters()
	if !slices.ContainsFunc(rest, func(id ID) bool { return !l.isAlive(id) }) {
		l.injectResponsesFrom(dead, pb.MsgHeartbeatResp, l.status.Term, 0)
	}
}

// injectResponsesFrom passes a response of the given kind to the Raft library for each of the dead voters, as if that
// voter had sent it.
func (l *Log) injectResponsesFrom(dead []ID, kind pb.MessageType, term, index uint64) {
	for _, id := range dead {
		_ = l.node.Step(&pb.Message{
			Type: kind.Enum(), From: new(uint64(id)), To: new(uint64(l.config.Self)), Term: new(term), Index: new(index),
		})
	}
}

// requestVotesOfPendingVoters also sends vote requests to nodes that an uncommitted entry may already have made voters.
// When half of the voters are marked as dead, these must agree too.
func (l *Log) requestVotesOfPendingVoters(requests []*pb.Message, out *Output) {
	_, rest := l.deadAndSurvivingVoters()
	at := slices.IndexFunc(requests, func(m *pb.Message) bool {
		return m.GetType() == pb.MsgVote || m.GetType() == pb.MsgPreVote
	})
	if at < 0 {
		return
	}
	for _, id := range rest {
		if !slices.Contains(l.status.Voters, id) && id != l.config.Self {
			request := proto.Clone(requests[at]).(*pb.Message)
			request.To = new(uint64(id))
			out.Messages = append(out.Messages, Message{To: id, Payload: appendMessage(nil, request)})
		}
	}
}
