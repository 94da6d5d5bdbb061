package consensus

import (
	"cmp"
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// never is a time that is never reached.
const never = time.Duration(math.MaxInt64)

// unknownLastIndex is a placeholder for the index of the log's last entry, which is known only after the Raft library's
// pending work has been processed.
const unknownLastIndex = math.MaxUint64

// timers holds deterministic election and heartbeat timers. They replace those of the Raft library, which count ticks
// and take random timeouts from crypto/rand.
type timers struct {
	started           bool          // Tick has been called
	now               time.Duration // time of the last Tick
	electionDue       time.Duration // as follower or candidate: when to campaign; as learner: when to forget the leader
	leaderUntil       time.Duration // as follower: pre-votes are ignored until then
	postponed         bool          // electionDue has been postponed for another candidate
	withdrawn         bool          // as pre-candidate: the pre-votes of this round are ignored
	heartbeatDue      time.Duration // as leader
	quorumDue         time.Duration // as leader: time of the next quorum check
	leaderSince       time.Duration // as leader
	snapshotReceivers []ID          // as leader: sorted peers that were receiving a snapshot at the last quorum check
}

// Tick sets the current time and runs the timers that are due. now comes from a monotonic clock with any origin, and
// must never go back.
func (l *Log) Tick(now time.Duration) {
	l.now = now
	if now >= l.NextTickTime() {
		l.runDueTimers()
	}
}

// Abstain is like Tick, but the node neither leads nor campaigns. It still votes.
func (l *Log) Abstain(now time.Duration) {
	if l.now = now; l.started && now >= l.electionDue {
		l.resetElectionTimer()
	}
}

// NextTickTime returns the latest time at which Tick must next be called. Before the first Tick, it is due at once.
func (l *Log) NextTickTime() time.Duration {
	switch {
	case !l.started:
		return math.MinInt64
	case l.IsLeader():
		return min(l.heartbeatDue, l.quorumDue)
	case l.status.Leader != 0 || l.isVoter():
		return l.electionDue
	default:
		return never
	}
}

// runDueTimers starts the timers on the first call. Later calls start an election, or run the leader's timers, if they
// are due.
func (l *Log) runDueTimers() {
	switch {
	case !l.started:
		l.started = true
		l.resetElectionTimer()
		if voters := l.status.Voters; len(voters) == 1 && voters[0] == l.config.Self || l.isFirstCandidate() {
			l.electionDue = l.now // the only voter, or the designated first leader
		}
	case l.IsLeader():
		l.runLeaderTimers()
	case l.now >= l.electionDue:
		l.resetElectionTimer()
		l.dirty = true
		if l.isVoter() {
			l.granted = nil
			_ = l.node.Campaign()
		} else {
			_ = l.node.ForgetLeader() // a learner cannot campaign; it only stops sending proposals to the silent leader
		}
	}
	l.refreshStatus()
}

// isVoter reports whether this node knows that it is a voter.
func (l *Log) isVoter() bool {
	return slices.Contains(l.status.Voters, l.config.Self)
}

// isFirstCandidate reports whether this node should start the first election of a new Raft group, which has had no
// leader as far as it knows. One initial member does so at once, so that a new cluster need not wait for an election
// timeout.
func (l *Log) isFirstCandidate() bool {
	return len(l.status.Voters) > 0 && l.status.Voters[0] == l.config.Self && l.storage.lastIndex() == genesisIndex &&
		l.status.Leader == 0 && (l.vote == 0 || l.vote == l.config.Self)
}

// resetElectionTimer picks a new random time at which this node starts an election, unless it hears from a leader
// first.
func (l *Log) resetElectionTimer() {
	timeout := l.config.ElectionTimeout
	l.postponed, l.withdrawn = false, false
	l.electionDue = l.now + timeout + time.Duration(l.config.Random.Uint64()%uint64(timeout))
	if l.isFirstCandidate() {
		l.electionDue = l.now + l.config.HeartbeatInterval // the others may not have started yet
	}
}

// yieldToPreCandidate keeps this node from competing with the sender of a pre-vote request that it grants. Random
// timeouts alone split the vote again and again if an election takes a large part of them.
//
// The node postpones its own election, but only once, because the sender may never hear the response. Of two
// pre-candidates, the one with the higher ID withdraws.
func (l *Log) yieldToPreCandidate(m *pb.Message) {
	last := l.storage.lastIndex()
	lastTerm, _ := l.storage.Term(last)
	if m.GetTerm() <= l.status.Term || cmp.Or(cmp.Compare(m.GetLogTerm(), lastTerm), cmp.Compare(m.GetIndex(), last)) < 0 {
		return
	}
	if !l.postponed {
		l.postponed, l.electionDue = true, max(l.electionDue, l.now+l.config.ElectionTimeout/2)
	}
	if l.role == raft.StatePreCandidate && ID(m.GetFrom()) < l.config.Self {
		l.withdrawn = true
	}
}

// ExpectShutdown records that a member is shutting down. If it is the leader, this node starts an election without
// waiting for the timeout.
func (l *Log) ExpectShutdown(leader ID) {
	if l.IsLeader() || l.status.Leader != leader {
		return
	}
	l.leaderUntil = l.now
	l.electionDue = l.now + time.Duration(l.config.Random.Uint64()%uint64(l.config.HeartbeatInterval))
}

// ExpectSuccession records that the leader has stopped leading, which the other voters learn within a heartbeat
// interval. This node grants pre-votes from now on. If it is the successor, it campaigns after that interval.
func (l *Log) ExpectSuccession(isSuccessor bool) {
	if l.leaderUntil = l.now; isSuccessor {
		l.electionDue = min(l.electionDue, l.now+l.config.HeartbeatInterval)
	}
}

// runLeaderTimers sends heartbeats and checks that a majority is still reachable, whenever these are due.
func (l *Log) runLeaderTimers() {
	if l.now >= l.heartbeatDue {
		l.heartbeatDue = l.now + l.config.HeartbeatInterval
		l.dirty = true
		l.node.Tick()
	}
	if l.now >= l.quorumDue {
		l.quorumDue = l.now + l.config.ElectionTimeout
		l.dirty = true
		l.resendSnapshots()
		l.ackHeartbeatsOnBehalfOfDeadVoters()
		l.checkQuorum()
	}
}

// checkQuorum runs the library's quorum check deterministically: a leader steps down if it has not heard from a majority
// since the last check. Otherwise a leader that can send but not receive would never be replaced. The message is local,
// and RawNode accepts it only from this sender.
func (l *Log) checkQuorum() {
	_ = l.node.Step(&pb.Message{Type: pb.MsgCheckQuorum.Enum(), From: new(raft.LocalAppendThread)})
}

// resendSnapshots makes Raft send a snapshot again if it was already in flight at the last check, by reporting it as
// failed. The message may have been lost, and Raft sends nothing to the receiver until it learns the outcome.
func (l *Log) resendSnapshots() {
	var sending, lost []ID
	l.node.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		if progress.State != tracker.StateSnapshot {
			return
		}
		if slices.Contains(l.snapshotReceivers, ID(id)) {
			lost = append(lost, ID(id))
		} else {
			sending = append(sending, ID(id))
		}
	})
	for _, id := range lost {
		l.node.ReportSnapshot(uint64(id), raft.SnapshotFailure)
	}
	l.snapshotReceivers = sending
}

// refreshStatus updates the status and the timers from the state of the Raft library.
func (l *Log) refreshStatus() {
	s, wasLeader := l.node.BasicStatus(), l.IsLeader()
	if s.RaftState != l.role || s.GetTerm() != l.status.Term {
		l.role, l.granted = s.RaftState, nil
		if l.role == raft.StateCandidate && l.isFirstCandidate() { // otherwise the first candidate would campaign again before slow disks have voted
			l.electionDue = max(l.electionDue, l.now+l.config.ElectionTimeout)
		}
	}
	l.status.Leader, l.status.Term, l.vote = ID(s.Lead), s.GetTerm(), ID(s.GetVote())
	switch {
	case l.IsLeader() && !wasLeader:
		l.leaderSince = l.now
		l.heartbeatDue, l.quorumDue = l.now+l.config.HeartbeatInterval, l.now+l.config.ElectionTimeout
		l.lastHeard, l.snapshotReceivers = make(map[ID]time.Duration), nil
		l.pendingChangeIndex, l.settling = unknownLastIndex, false
	case !l.IsLeader() && wasLeader:
		l.resetElectionTimer()
	}
}
