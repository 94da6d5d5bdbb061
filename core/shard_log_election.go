package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// voterState is a candidate's or leader's record of one voter in the current term.
type voterState struct {
	granted, refused bool

	match   uint64          // the voter durably holds the log up to this id
	barrier uint64          // the last barrier that it has responded to
	have    causal.Coverage // its applied vector in that response
}

func (v *voterState) record(ack *wire.LogAck) {
	v.match = max(v.match, ack.Match)
	if ack.Barrier != 0 && ack.Barrier >= v.barrier {
		v.barrier, v.have = ack.Barrier, ack.Have
	}
}

// enterTerm makes this node a follower in a later term, and persists its vote.
func (s *shardLogs) enterTerm(l *shardLog, term uint64, vote view.IncarnationID) {
	s.stepDown(l)
	l.term, l.vote, l.leader, l.pending, l.ackDue, l.repairAt = term, vote, 0, nil, false, 0
	s.persistVote(l)
	s.backOff(l)
}

// backOff delays this node's next campaign if terms follow each other quickly. Otherwise candidates could depose each
// other forever on disks whose syncs take longer than RetryInterval.
func (s *shardLogs) backOff(l *shardLog) {
	if s.mono-l.termBegan > 16*s.config.RetryInterval {
		l.shortTerms = 0
	}
	if l.termBegan, l.shortTerms = s.mono, l.shortTerms+1; s.longestBackOff(l) > 0 {
		l.rest = s.mono + s.jitter(s.longestBackOff(l))
	}
}

// longestBackOff returns the upper bound of the delay before this node's next campaign, or zero if there is no delay.
func (s *shardLogs) longestBackOff(l *shardLog) time.Duration {
	if l.shortTerms <= 3 {
		return 0
	}
	return s.config.RetryInterval / 4 << min(l.shortTerms-3, 5)
}

// stepDown makes a leader or candidate a follower. Commands that it has logged keep waiting, since the next leader may
// commit them.
func (s *shardLogs) stepDown(l *shardLog) {
	if l.role == roleLeader {
		s.probe(ProbeMandateLost)
		l.leader, l.rest = 0, s.mono+s.jitter(s.config.HeartbeatInterval/4)
	}
	if l.role != roleFollower {
		l.role, l.due, l.voters, l.leaderState = roleFollower, 0, nil, leaderState{}
	}
}

func (s *shardLogs) jitter(most time.Duration) time.Duration {
	return time.Duration(s.random.Uint64() % uint64(most+1))
}

// availableLeader returns the member that leads the log, if it is another node that can take commands; otherwise -1.
func (s *shardLogs) availableLeader(l *shardLog) int {
	if member := s.configuration.MemberOf(l.leader); member >= 0 && s.canPeerAcceptWrites(member) {
		return member
	}
	return -1
}

// preferredCandidate returns the member that should campaign if the log has no leader: the first available voter in
// the preferred region, or else in any region. Agreeing on one avoids split votes.
func (s *shardLogs) preferredCandidate(l *shardLog) int { return s.firstVoterBesides(l, -1) }

// firstVoterBesides returns the member index of the first available voter other than the member except.
func (s *shardLogs) firstVoterBesides(l *shardLog, except int) int {
	first := s.self
	for _, voter := range l.Voters {
		if member := s.configuration.MemberOf(voter); member >= 0 && s.leaderRank(member) < s.leaderRank(first) && member != except && s.canPeerAcceptWrites(member) {
			first = member
		}
	}
	return first
}

// isVoterAvailable reports whether the node with the given incarnation can be expected to vote and to accept entries.
func (s *shardLogs) isVoterAvailable(voter view.IncarnationID) bool {
	member := s.configuration.MemberOf(voter)
	return member == s.self || member >= 0 && s.canPeerAcceptWrites(member)
}

// isQuorumAvailable reports whether a quorum of the log's voters appears to be available.
func (s *shardLogs) isQuorumAvailable(l *view.ShardLog) bool {
	return s.configuration.IsQuorum(l, func(voter int) bool { return s.isVoterAvailable(l.Voters[voter]) })
}

// campaignIfDue starts or continues an election if the log needs a leader. A node that sees no quorum does not
// campaign, so it cannot disturb the others when it returns from a partition.
func (s *shardLogs) campaignIfDue(l *shardLog) {
	isUrgent := false
	if s.availableLeader(l) < 0 {
		hasCommands := l == s.open && slices.ContainsFunc(s.commands.calls, (*call).awaitsLeader)
		isUrgent = hasCommands || l.wanted || l.hasWork() && s.preferredCandidate(l) == s.self
	}
	if !isUrgent && !l.hasWork() || s.stopRequested || !s.isQuorumAvailable(l.ShardLog) {
		l.due, l.wanted = 0, false
		return
	}
	if isUrgent && l.role == roleFollower || l.due == 0 && l.role == roleCandidate {
		l.due = max(s.mono, l.rest)
	} else if l.due == 0 {
		l.due = s.mono + s.config.RetryInterval + s.jitter(s.config.RetryInterval)
	}
	// A new term takes two syncs, which may be slow. So a candidate repeats its request until a voter refuses.
	needsNewTerm := l.role == roleFollower || slices.ContainsFunc(l.voters, func(v voterState) bool { return v.refused })
	if needsNewTerm {
		l.due = max(l.due, l.rest)
	}
	if s.mono < l.due {
		if isUrgent && needsNewTerm {
			s.lookForLeader(l)
		}
		return
	}
	if needsNewTerm {
		s.probe(ProbeMandateSought)
		s.enterTerm(l, l.term+1, s.identity.Life)
		l.role, l.wanted, l.voters = roleCandidate, false, make([]voterState, len(l.Voters))
		l.voters[l.self].granted = true
	}
	l.due = s.mono + s.config.RetryInterval/4 + s.jitter(s.config.RetryInterval/4)
	for voter := range l.voters {
		if member := s.memberOfVoter(l, voter); member >= 0 && !l.voters[voter].granted {
			s.sendToMember(member, l.savedAt, &wire.LogVote{LogHeader: l.header(), Last: l.lastID()})
		}
	}
	s.countVotes(l)
}

// lookForLeader sends the other voters a hint that names no leader, to which a leader responds. An idle leader is
// otherwise silent, so a voter that has missed its election would hold its commands until its back-off ends.
func (s *shardLogs) lookForLeader(l *shardLog) {
	if s.mono < l.nextLook {
		return
	}
	l.nextLook = s.mono + s.config.RetryInterval/4
	for voter := range l.Voters {
		if member := s.memberOfVoter(l, voter); member >= 0 {
			s.sendToMember(member, l.savedAt, &wire.LogAck{LogHeader: l.header()})
		}
	}
}

// receiveVote handles a request for a vote in the current term, or the response to one.
func (s *shardLogs) receiveVote(l *shardLog, from, voter int, v *wire.LogVote) {
	if v.Response {
		if l.role == roleCandidate {
			s.advanceClock(v.Time) // the new leader's entries must be later than all committed ones
			l.voters[voter].granted, l.voters[voter].refused = v.Granted, !v.Granted
			s.countVotes(l)
		}
		if l.role != roleLeader && v.Last > l.lastID() { // that voter may be unable to campaign itself
			slot, _ := l.Slots.First()
			s.transfers.startRepair(causal.Dot{Replica: l.id, Seq: v.Last}, slot, from)
			l.rest = max(l.rest, l.termBegan+s.longestBackOff(l)) // if it can, it should go first
		}
		return
	}
	candidate := l.Voters[voter]
	granted := (l.vote == 0 || l.vote == candidate) && v.Last >= l.lastID()
	if granted && l.vote == 0 {
		l.vote, l.leader, l.due = candidate, cmp.Or(l.leader, candidate), 0
		s.persistVote(l)
	}
	// Each new term restarts the back-off, so a candidate with a shorter log and faster timers could keep this node from
	// ever campaigning. One voter therefore campaigns at once; several would split the vote.
	if l.wanted = l.vote == 0 && l.leader == 0; l.wanted && s.longestBackOff(l) > 0 && s.firstVoterBesides(l, from) == s.self {
		l.rest = 0
	}
	s.sendToMember(from, s.latestPosition(), &wire.LogVote{LogHeader: l.header(), Last: l.lastID(), Time: s.clock.Highest(), Response: true, Granted: granted})
}

// countVotes makes a candidate the leader if a quorum has voted for it.
func (s *shardLogs) countVotes(l *shardLog) {
	if s.configuration.IsQuorum(l.ShardLog, func(voter int) bool { return l.voters[voter].granted }) {
		l.role, l.leader, l.due, l.repairAt = roleLeader, s.identity.Life, 0, 0
		l.leaderState = leaderState{nextSeq: l.term*wire.IDsPerTerm + 1, overlay: make(map[string]overlayVersion)}
		s.sendToFollowers(l, 0, nil) // the other voters learn where to send commands
		for _, e := range l.entries {
			s.sendToFollowers(l, 0, e)
		}
	}
}
