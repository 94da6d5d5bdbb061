package consensus

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// StepResult says what Log.Step did with a message from a peer.
type StepResult uint8

// The results of Step.
const (
	Stepped     StepResult = iota // Raft processed it
	Ignored                       // well-formed, but of no use now
	Malformed                     // not a valid message of this release
	Misdirected                   // addressed to another incarnation
	// Rollback means that a disk has lost durable data: this node is missing entries that the leader knows it had, or
	// has others that Raft cannot replace. The node must not continue under this ID.
	Rollback
)

// Step processes a message from a peer. The log retains payload. Call Tick first, so that the log has the current
// time.
func (l *Log) Step(from ID, payload []byte) StepResult {
	if l.dirty || l.inbox == nil {
		l.inbox = new(messageStorage)
	}
	m, ok := readMessage(l.inbox, from, payload)
	switch {
	case !ok || !from.isValid() || from == l.config.Self:
		return Malformed
	case ID(m.GetTo()) != l.config.Self:
		return Misdirected
	}
	if result := l.filterMessage(m); result != Stepped {
		return result
	}
	if l.recordVote(m); m.GetType() == pb.MsgPreVote {
		l.yieldToPreCandidate(m)
	}
	term, vote := l.status.Term, l.vote
	l.dirty = true
	if l.node.Step(m) != nil {
		return Ignored
	}
	l.refreshStatus()
	switch {
	case l.IsLeader():
		l.lastHeard[from] = l.now
	case l.status.Leader == from && l.status.Term == m.GetTerm(), // a message from the leader
		l.vote == from && (vote != from || term != l.status.Term): // this node has just voted for the sender
		l.resetElectionTimer()
		l.leaderUntil = l.now + l.config.ElectionTimeout
	case term != l.status.Term && m.GetType() == pb.MsgVote: // it has refused its vote, but the pre-vote shows that the sender can win
		l.resetElectionTimer()
	}
	return Stepped
}

// filterMessage checks whether the message m may be passed to the Raft library. It returns the result Stepped if so,
// and otherwise the reason for dropping m.
func (l *Log) filterMessage(m *pb.Message) StepResult {
	if l.IsDead(ID(m.GetFrom())) {
		return Ignored
	}
	switch m.GetType() {
	case pb.MsgProp: // a proposal is forwarded at most once, so a node that is not the leader drops it
		if !l.IsLeader() || l.hasPendingChange() || len(m.GetEntries()) == 1 && l.hasUncommittedProposal(m.GetEntries()[0].GetData()) {
			return Ignored
		}
		for _, entry := range m.GetEntries() {
			if l.config.AdmitsForwarded != nil && !l.config.AdmitsForwarded(entry.GetData()) {
				return Ignored
			}
		}
	case pb.MsgPreVote: // a node that has a live leader grants no pre-votes (Raft thesis, 6.2)
		if l.IsLeader() || l.status.Leader != 0 && l.now < l.leaderUntil {
			return Ignored
		}
	case pb.MsgPreVoteResp:
		if l.withdrawn && !m.GetReject() {
			return Ignored
		}
	case pb.MsgHeartbeat:
		if m.GetTerm() >= l.status.Term {
			return l.filterHeartbeat(m)
		}
	case pb.MsgApp:
		isForked := l.conflictsWithCommittedEntry(m) || slices.ContainsFunc(m.GetEntries(), l.storage.hasRivalOf)
		if isForked && m.GetTerm() >= l.status.Term {
			return Rollback
		}
	case pb.MsgAppResp:
		// A rejection of an acknowledged entry is outdated, or the follower's disk has lost the entry. Raft would respond
		// at once with the same message, and be rejected again without end.
		if m.GetReject() && m.GetIndex() <= l.acknowledgedIndex(ID(m.GetFrom())) || !m.GetReject() && m.GetIndex() > l.storage.lastIndex() {
			return Ignored
		}
	default:
	}
	return Stepped
}

// acknowledgedIndex returns the highest index that a member has acknowledged to this node as its leader, or zero.
func (l *Log) acknowledgedIndex(member ID) (index uint64) {
	l.node.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		if ID(id) == member {
			index = progress.Match
		}
	})
	return index
}

// filterHeartbeat checks the commit index in a leader's heartbeat. The leader believes that this node has all entries
// up to that index. But a disk that has lost writes may hold other entries at the same indexes, and Raft would accept
// them by index alone. So a higher commit index is used only if the local entry there has the leader's term. A node
// that is behind gets the commit index with the remaining entries.
func (l *Log) filterHeartbeat(m *pb.Message) StepResult {
	if m.GetCommit() > l.storage.lastIndex() {
		return Rollback
	}
	l.heartbeatCommit = max(l.heartbeatCommit, m.GetCommit())
	if committed := l.storage.hard.GetCommit(); m.GetCommit() > committed {
		if term, err := l.storage.Term(m.GetCommit()); err != nil || term != m.GetTerm() {
			m.Commit = new(committed)
		}
	}
	return Stepped
}

// conflictsWithCommittedEntry reports whether the leader has a different entry at an index that this node has
// committed, or that a leader knew it to have. It compares the message's entries and their predecessor.
func (l *Log) conflictsWithCommittedEntry(m *pb.Message) bool {
	conflicts := func(index, term uint64) bool {
		if index > max(l.storage.hard.GetCommit(), l.heartbeatCommit) {
			return false
		}
		own, err := l.storage.Term(index)
		return err == nil && own != term
	}
	return conflicts(m.GetIndex(), m.GetLogTerm()) ||
		slices.ContainsFunc(m.GetEntries(), func(e *pb.Entry) bool { return conflicts(e.GetIndex(), e.GetTerm()) })
}
