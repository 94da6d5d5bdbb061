package consensus

import (
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// never is a time that is never reached.
const never = time.Duration(math.MaxInt64)

// unknownFloor stands for the end of the log, which is known only once the library's work is drained.
const unknownFloor = math.MaxUint64

// timers replaces the library's timers, which count ticks and take random timeouts from crypto/rand.
type timers struct {
	started      bool          // Tick has been called
	now          time.Duration // time of the last Tick
	electionDue  time.Duration // as follower or candidate: when to campaign; as learner: when to forget the leader
	leaderUntil  time.Duration // as follower: pre-votes are ignored until then
	heartbeatDue time.Duration // as leader
	quorumDue    time.Duration // as leader: time of the next quorum check
	ledSince     time.Duration // as leader
	sending      []ID          // as leader: sorted peers that were receiving a snapshot at the last quorum check
}

// Tick sets the current time and runs the timers that are due. now comes from a monotonic clock with any origin, and
// must never go back.
func (l *Log) Tick(now time.Duration) {
	l.now = now
	if now >= l.Due() {
		l.expire()
	}
}

// Due returns the latest time at which Tick must next be called. Before the first Tick, it is due at once.
func (l *Log) Due() time.Duration {
	switch {
	case !l.started:
		return math.MinInt64
	case l.leading:
		return min(l.heartbeatDue, l.quorumDue)
	case l.status.Leader != 0 || l.votes():
		return l.electionDue
	default:
		return never
	}
}

func (l *Log) expire() {
	switch {
	case !l.started:
		l.started = true
		l.waitForLeader()
		if voters := l.status.Voters; len(voters) == 1 && voters[0] == l.config.Self || l.isFirstCandidate() {
			l.electionDue = l.now // the only voter, or the designated first leader
		}
	case l.leading:
		l.lead()
	case l.now >= l.electionDue:
		l.waitForLeader()
		l.dirty = true
		if l.votes() {
			l.granted = nil
			_ = l.node.Campaign()
		} else {
			_ = l.node.ForgetLeader() // a learner just stops sending proposals to it
		}
	}
	l.observe()
}

// votes reports whether this node knows that it is a voter.
func (l *Log) votes() bool {
	_, found := slices.BinarySearch(l.status.Voters, l.config.Self)
	return found
}

// isFirstCandidate reports whether this node should lead a log that has had no leader yet, as far as it knows. One
// initial member campaigns at once, so that a new cluster need not wait for an election timeout.
func (l *Log) isFirstCandidate() bool {
	return len(l.status.Voters) > 0 && l.status.Voters[0] == l.config.Self && l.storage.last() == genesisIndex &&
		l.status.Leader == 0 && (l.vote == 0 || l.vote == l.config.Self)
}

// waitForLeader picks a random deadline for hearing from a leader.
func (l *Log) waitForLeader() {
	timeout := l.config.ElectionTimeout
	l.electionDue = l.now + timeout + time.Duration(l.config.Random.Uint64()%uint64(timeout))
	if l.isFirstCandidate() {
		l.electionDue = l.now + l.config.HeartbeatInterval // the others may not have started yet
	}
}

// ExpectShutdown records that a member is shutting down. If it is the leader, this node starts an election without
// waiting for the timeout.
func (l *Log) ExpectShutdown(leader ID) {
	if l.leading || l.status.Leader != leader {
		return
	}
	l.leaderUntil = l.now
	l.electionDue = l.now + time.Duration(l.config.Random.Uint64()%uint64(l.config.HeartbeatInterval))
}

// lead runs the leader's timers.
func (l *Log) lead() {
	if l.now >= l.heartbeatDue {
		l.heartbeatDue = l.now + l.config.HeartbeatInterval
		l.dirty = true
		l.node.Tick()
	}
	if l.now >= l.quorumDue {
		l.quorumDue = l.now + l.config.ElectionTimeout
		l.dirty = true
		l.resendSnapshots()
		l.heartbeatForDead()
		// Run the library's quorum check deterministically: a leader steps down if it has not heard from a majority
		// since the last check. Otherwise a leader that can send but not receive would never be replaced. The message
		// is local, and RawNode accepts it only from this sender.
		_ = l.node.Step(&pb.Message{Type: pb.MsgCheckQuorum.Enum(), From: new(raft.LocalAppendThread)})
	}
}

// resendSnapshots reports as failed the snapshots that were already in flight at the last check. The message may have
// been lost, and Raft sends nothing to the receiver until it learns the outcome.
func (l *Log) resendSnapshots() {
	var sending, lost []ID
	l.node.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		if progress.State != tracker.StateSnapshot {
			return
		}
		if slices.Contains(l.sending, ID(id)) {
			lost = append(lost, ID(id))
		} else {
			sending = append(sending, ID(id))
		}
	})
	for _, id := range lost {
		l.node.ReportSnapshot(uint64(id), raft.SnapshotFailure)
	}
	l.sending = sending
}

// observe updates the status and the timers from the library's state.
func (l *Log) observe() {
	s := l.node.BasicStatus()
	if s.RaftState != l.role || s.GetTerm() != l.status.Term {
		l.role, l.granted = s.RaftState, nil
		if l.role == raft.StateCandidate && l.isFirstCandidate() { // otherwise the first candidate would campaign again before slow disks have voted
			l.electionDue = max(l.electionDue, l.now+l.config.ElectionTimeout)
		}
	}
	l.status.Leader, l.status.Term, l.vote = ID(s.Lead), s.GetTerm(), ID(s.GetVote())
	if leading := s.RaftState == raft.StateLeader; leading != l.leading {
		l.leading = leading
		if leading {
			l.ledSince = l.now
			l.heartbeatDue, l.quorumDue = l.now+l.config.HeartbeatInterval, l.now+l.config.ElectionTimeout
			l.heard, l.sending = make(map[ID]time.Duration), nil
			l.confFloor, l.settling = unknownFloor, false
		} else {
			l.waitForLeader()
		}
	}
}
