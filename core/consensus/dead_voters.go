package consensus

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

// Bury tells the log for certain that a life is over for ever: because its memory is gone, as a new life
// runs in its place, or because an entry of this log ended it. From then on the log, also after a restart, takes no message of it; and if half of
// the voters are buried, the log does without them: see the package comment. It has no effect on who is
// no member, as far as this node knows, and on this node itself.
func (l *Log) Bury(id ID) {
	if id == l.config.Self || !l.member(id) {
		return
	}
	if at, found := slices.BinarySearch(l.storage.buried, id); !found {
		l.storage.buried = slices.Insert(l.storage.buried, at, id)
		l.buryRecords = append(l.buryRecords, deathRecord(id))
		l.dirty = true
	}
}

// Buried tells whether a life was buried here, and is still counted among the members.
func (l *Log) Buried(id ID) bool {
	_, found := slices.BinarySearch(l.storage.buried, id)
	return found
}

// Exhume tells the log that a life is here that was buried: somebody has brought its disk back. It takes part as if it had been away.
func (l *Log) Exhume(id ID) {
	if at, found := slices.BinarySearch(l.storage.buried, id); found {
		l.storage.buried = slices.Delete(l.storage.buried, at, at+1)
		l.buryRecords = append(l.buryRecords, Record{Key: deathKey(id)})
		l.dirty = true
	}
}

// Decides tells whether the voters for whom up holds are enough to decide something, provided that they
// reach each other. The buried are never up.
func (l *Log) Decides(up func(ID) bool) bool {
	count := 0
	for _, id := range l.status.Voters {
		if !l.Buried(id) && up(id) {
			count++
		}
	}
	if 2*count > len(l.status.Voters) {
		return true
	}
	_, rest := l.halves()
	return len(rest) > 0 && !slices.ContainsFunc(rest, func(id ID) bool { return !up(id) })
}

// Spares tells whether the voters for whom up holds would be enough to decide something if a life lost its memory.
func (l *Log) Spares(life ID, up func(ID) bool) bool {
	rest, present := 0, 0
	for _, id := range l.status.Voters {
		if id == life || l.Buried(id) {
			continue
		}
		rest++
		if up(id) {
			present++
		}
	}
	return 2*present > len(l.status.Voters) || 2*rest == len(l.status.Voters) && present == rest
}

// updateLost finds out whether too many voters are buried.
func (l *Log) updateLost() {
	dead := 0
	for _, id := range l.status.Voters {
		if l.Buried(id) {
			dead++
		}
	}
	_, rest := l.halves()
	l.status.Lost = 2*dead > len(l.status.Voters) || dead > 0 && 2*dead == len(l.status.Voters) && len(rest) == 0
}

// halves finds the half of the voters that is buried, and the rest, who decide together if they are
// unanimous. There are none unless exactly half is buried: with less, a majority is left, and with more, what
// was decided may be known to nobody.
func (l *Log) halves() (dead, rest []ID) {
	if len(l.storage.buried) == 0 || !l.status.Settled {
		return nil, nil
	}
	return split(l.status.Voters, l.nextVoters(), l.Buried)
}

// split is halves for voters, and those that a change in the log would make them, which may be committed or
// not. That must make no difference: who is in one of both counts, and enough of both must be left.
func split(voters, next []ID, buried func(ID) bool) (dead, rest []ID) {
	for _, id := range voters {
		if buried(id) {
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
		case buried(id):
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

// nextVoters are the voters once everything in the log is committed.
func (l *Log) nextVoters() []ID {
	next := l.status.Voters
	for _, e := range l.storage.entries[max(l.status.Applied, l.storage.base.index)-l.storage.base.index:] {
		if e.GetType() != pb.EntryConfChange {
			continue
		}
		change, ok := readChange(e.GetData())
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

// recordVote takes down who granted this candidate a vote.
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

// agreeForBuried has the buried half of the voters agree to whatever all the others agree to.
func (l *Log) agreeForBuried() {
	dead, rest := l.halves()
	if len(dead) == 0 {
		return
	}
	unanimous := !slices.ContainsFunc(rest, func(id ID) bool {
		return id != l.config.Self && !slices.Contains(l.granted, id)
	})
	switch {
	case l.role == raft.StatePreCandidate && unanimous:
		l.stepAs(dead, pb.MsgPreVoteResp, l.status.Term+1, 0)
	case l.role == raft.StateCandidate && unanimous:
		l.stepAs(dead, pb.MsgVoteResp, l.status.Term, 0)
	case l.role == raft.StateLeader:
		l.acknowledge(dead, rest)
	}
}

// acknowledge has the dead acknowledge the entries that the rest has acknowledged, every one of them.
func (l *Log) acknowledge(dead, rest []ID) {
	match, found := uint64(unknownFloor), 0
	var behind []ID
	l.node.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		if slices.Contains(rest, ID(id)) {
			match, found = min(match, progress.Match), found+1
		}
	})
	l.node.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		if slices.Contains(dead, ID(id)) && progress.Match < match {
			behind = append(behind, ID(id))
		}
	})
	if found == len(rest) {
		l.stepAs(behind, pb.MsgAppResp, l.status.Term, match)
	}
}

// heartbeatForBuried has the dead be heard by this leader if all the others were, so that it goes on leading.
func (l *Log) heartbeatForBuried() {
	dead, rest := l.halves()
	if !slices.ContainsFunc(rest, func(id ID) bool { return !l.alive(id) }) {
		l.stepAs(dead, pb.MsgHeartbeatResp, l.status.Term, 0)
	}
}

func (l *Log) stepAs(dead []ID, kind pb.MessageType, term, index uint64) {
	for _, id := range dead {
		_ = l.node.Step(&pb.Message{
			Type: kind.Enum(), From: new(uint64(id)), To: new(uint64(l.config.Self)), Term: new(term), Index: new(index),
		})
	}
}

// requestPendingVotes asks those for their votes who may be voters already, by an entry that is not known to be
// committed: where half of the voters is buried, they have to agree too.
func (l *Log) requestPendingVotes(requests []*pb.Message, out *Output) {
	_, rest := l.halves()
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
