package shardlog

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// voterState is a candidate's or leader's record of one voter in the current term.
type voterState struct {
	granted, refused bool
	isRival          bool   // it has requested this node's vote
	yields           bool   // it is a rival with a worse claim
	last             uint64 // id of its last entry when it voted

	match   uint64          // the voter durably holds the log up to this id
	barrier uint64          // the last barrier that it has responded to
	have    causal.Coverage // its applied vector in that response

	lostBarrier, lostEntries bool // it has probably dropped these messages, or this node its response
}

// record handles an acknowledgment. Any response to a barrier will do, and under steady writes each repetition has more
// writes than the last. So the first one counts, unless the voter has given up some of its writes since.
func (v *voterState) record(ack *wire.LogAck) {
	v.match = max(v.match, ack.Match)
	if ack.Barrier > v.barrier || ack.Barrier == v.barrier && ack.Barrier != 0 && !ack.Have.CoversAll(v.have) {
		v.barrier, v.have = ack.Barrier, ack.Have
	}
}

// enterTerm makes this node a follower in a later term, and persists its vote.
func (l *Log) enterTerm(term uint64, vote view.IncarnationID) {
	l.stepDown()
	l.term = term
	l.vote = vote
	l.leader = 0
	l.pending = nil
	l.ackDue = false
	l.repairAt = 0
	l.firstBarrier = 0
	l.persistVote()
	l.backOff()
}

// backOff delays this node's next campaign if terms follow each other quickly. Otherwise candidates could depose each
// other forever on disks whose syncs take longer than RetryInterval.
func (l *Log) backOff() {
	if l.in.Now-l.termBegan > 16*l.config.RetryInterval {
		l.shortTerms = 0
	}
	if l.shortTerms == 0 {
		l.shortTermsBegan = l.in.Now
	}
	if l.termBegan, l.shortTerms = l.in.Now, l.shortTerms+1; l.longestBackOff() > 0 {
		l.rest = l.in.Now + l.jitter(l.longestBackOff())
	}
}

// longestBackOff returns the upper bound of the delay before this node's next campaign, or zero if there is no delay.
func (l *Log) longestBackOff() time.Duration {
	if l.shortTerms <= 3 {
		return 0
	}
	return l.config.RetryInterval / 4 << min(l.shortTerms-3, 5)
}

// endBackOff ends the back-off, and starts counting short terms anew. Every voter calls it once the current term has
// served commands, so that earlier terms do not delay the replacement of its leader.
func (l *Log) endBackOff() {
	if l.longestBackOff() > 0 {
		l.rest = 0
	}
	l.shortTerms = 0
}

// observeBarrier ends the back-off at the second barrier of a term. A leader begins it only after it has finished the
// commands of the first, and reads or failed conditions leave no entry that would show that.
func (l *Log) observeBarrier(barrier uint64) {
	if l.firstBarrier == 0 {
		l.firstBarrier = barrier
	} else if barrier != l.firstBarrier {
		l.endBackOff()
	}
}

// endObsoleteBackOff ends the back-off if a voter has recovered since the short terms began, and a quorum is now
// healthy. The next election will then probably succeed.
func (l *Log) endObsoleteBackOff() {
	if l.longestBackOff() == 0 {
		return
	}
	hasRecovered := false
	isHealthy := l.configuration.IsQuorum(l.ShardLog, func(voter int) bool {
		v := l.replica.Voter(l.Voters[voter])
		healthy := v.Available && v.Impairment < l.config.Margin
		hasRecovered = hasRecovered || healthy && v.SteadyFor > 0 && v.SteadyFor < l.in.Now-l.shortTermsBegan
		return healthy
	})
	if isHealthy && hasRecovered {
		l.endBackOff()
		l.due = 0
	}
}

// stepDown makes a leader or candidate a follower. Its entries stay undecided, since the next leader may commit them.
func (l *Log) stepDown() {
	if l.role == leader {
		l.replica.Note(SteppedDown)
		l.leader, l.rest = 0, l.in.Now+l.jitter(l.config.HeartbeatInterval/4)
	}
	if l.role != follower {
		l.role, l.due, l.voters, l.leaderState = follower, 0, nil, leaderState{}
	}
}

func (n *node) jitter(most time.Duration) time.Duration {
	return time.Duration(n.config.Random.Uint64() % uint64(most+1))
}

// AvailableLeader returns the presumed leader, if it is another node that should get commands; otherwise zero.
func (l *Log) AvailableLeader() view.IncarnationID {
	if v := l.replica.Voter(l.leader); l.leader != l.life && v.Available && !l.isOverdue(v) {
		return l.leader
	}
	return 0
}

// PreferredCandidate returns the voter that should campaign if the log has no leader: the available and fit one with the
// lowest rank. Agreeing on one avoids split votes.
func (l *Log) PreferredCandidate() view.IncarnationID { return l.firstVoterBesides(0) }

// firstVoterBesides returns the available and fit voter with the lowest rank, other than except.
func (l *Log) firstVoterBesides(except view.IncarnationID) view.IncarnationID {
	first, lowest := l.life, math.MaxInt
	for _, id := range l.Voters {
		if v := l.replica.Voter(id); v.Available && v.Rank < lowest && id != except && !l.isUnfit(v) {
			first, lowest = id, v.Rank
		}
	}
	return first
}

// campaign is the last stage of a follower or candidate.
func (l *Log) campaign() stage {
	if l.campaignIfDue(); l.role == leader {
		return (*Log).lead
	}
	return nil
}

// campaignIfDue starts or continues an election if the log needs a leader. A node that sees no quorum does not
// campaign, so it cannot disturb the others when it returns from a partition.
func (l *Log) campaignIfDue() {
	now := l.in.Now
	isUrgent := false
	if l.AvailableLeader() == 0 {
		isUrgent = l == l.open && l.in.Unevaluated || l.wanted || l.hasWork() && l.PreferredCandidate() == l.life
	} else if l.role == follower && l.rareBranch("shard_log.campaign") {
		isUrgent = true
	}
	if !isUrgent && !l.hasWork() || l.in.Stopping || !l.isQuorumAvailable(l.ShardLog) || l.IsUnfit() {
		l.due = 0
		l.wanted = false
		return
	}
	l.endObsoleteBackOff()
	if isUrgent && l.role == follower || l.due == 0 && l.role == candidate {
		l.due = now
	} else if l.due == 0 {
		l.due = now + l.config.RetryInterval + l.jitter(l.config.RetryInterval)
	}
	// A new term takes two syncs, which may be slow. So a candidate repeats its request until a voter refuses.
	needsNewTerm := l.role == follower || slices.ContainsFunc(l.voters, func(v voterState) bool { return v.refused })
	if needsNewTerm {
		l.due = max(l.due, l.rest)
	}
	if now < l.due {
		if isUrgent && needsNewTerm {
			l.lookForLeader()
		}
		return
	}
	if needsNewTerm {
		l.replica.Note(Campaigned)
		l.enterTerm(l.term+1, l.life)
		l.role = candidate
		l.wanted = false
		l.voters = make([]voterState, len(l.Voters))
		l.voters[l.self].granted = true
	}
	l.due = now + l.config.RetryInterval/4 + l.jitter(l.config.RetryInterval/4)
	for voter, id := range l.Voters {
		if l.isPeerUp(id) && !l.voters[voter].granted {
			l.replica.Send(id, l.savedAt, &wire.LogVote{LogHeader: l.header(), Last: l.lastID()})
		}
	}
	l.countVotes()
}

// lookForLeader sends the other voters a hint that names no leader, to which a leader responds. An idle leader is
// otherwise silent, so a voter that has missed its election would hold its commands until its back-off ends.
func (l *Log) lookForLeader() {
	if l.in.Now < l.nextLook {
		return
	}
	l.nextLook = l.in.Now + l.config.RetryInterval/4
	for _, id := range l.Voters {
		if l.isPeerUp(id) {
			l.replica.Send(id, l.savedAt, &wire.LogAck{LogHeader: l.header()})
		}
	}
}

// Redirect names the presumed leader to a member that has taken this node for the leader. It also tells the presumed
// leader, which may have missed its nomination, and would then send the member back.
func (l *Log) Redirect(member view.IncarnationID) {
	l.sendLeaderHint(member)
	if leader := l.AvailableLeader(); leader != 0 && leader != member {
		l.sendLeaderHint(leader)
	}
}

// NameLeader names the presumed leader to a member that does not vote in the log, so that its commands need no relay.
func (l *Log) NameLeader(member view.IncarnationID) { l.sendLeaderHint(member) }

// sendLeaderHint sends the log's current term and presumed leader to a member.
func (l *Log) sendLeaderHint(to view.IncarnationID) {
	if l.leader == l.life && l.role != leader {
		l.leader = 0 // a guess from before a restart
	}
	l.replica.Send(to, l.savedAt, &wire.LogAck{LogHeader: l.header(), Leader: l.leader})
}

// receiveLeaderHint handles the message in which a voter names the leader of the current term, or zero.
func (l *Log) receiveLeaderHint(from, named view.IncarnationID) {
	switch {
	case named != 0 && named != l.life:
		if l.leader == from && named != from { // it has resigned, and its entries must not count as those of its successor
			l.pending, l.ackDue = nil, false
		}
		l.role, l.leader = follower, named
	case l.leader == from: // it has resigned or, after a split vote, presumes that this node has won
		l.leader = 0
		if named != 0 { // a nominee has no rival, so it does not back off
			l.wanted, l.rest = true, 0
		}
	}
}

// receiveVote handles a request for a vote in the current term, or the response to one.
func (l *Log) receiveVote(voter int, v *wire.LogVote) {
	from := l.Voters[voter]
	if v.Response {
		if l.role != follower {
			l.voters[voter].last = v.Last
			l.replaceStaleEntries()
		}
		if l.role == candidate {
			l.advanceClock(v.Time) // the new leader's entries must be later than all committed ones
			l.voters[voter].granted, l.voters[voter].refused = v.Granted, !v.Granted
			l.countVotes()
		}
		if l.role == candidate && (l.isTermSpent() || l.isFirstOfSplitVote()) {
			l.due = l.in.Now
		}
		if l.role != leader && v.Last > l.lastID() { // that voter may be unable to campaign itself
			l.replica.Fetch(causal.Dot{Replica: l.id, Seq: v.Last}, l.slowestSlot(), from)
			l.rest = max(l.rest, l.termBegan+l.longestBackOff()) // if it can, it should go first
		}
		return
	}
	granted := (l.vote == 0 || l.vote == from) && v.Last >= l.lastID()
	if granted && l.vote == 0 {
		l.vote, l.leader, l.due = from, cmp.Or(l.leader, from), 0
		l.persistVote()
	}
	if l.role == leader { // or the candidate would depose this node in the next term
		l.sendLeaderHint(from)
	}
	if l.role == candidate {
		claim := cmp.Or(cmp.Compare(l.lastID(), v.Last), cmp.Compare(l.replica.Voter(from).Rank, l.replica.Voter(l.life).Rank))
		l.voters[voter].isRival, l.voters[voter].yields = true, claim > 0
		if claim < 0 {
			l.yieldToRival()
		}
	}
	// Each new term restarts the back-off, so a candidate with a shorter log and faster timers could keep this node from
	// ever campaigning. One voter therefore campaigns at once; several would split the vote.
	if l.wanted = l.vote == 0 && l.leader == 0; l.wanted && l.longestBackOff() > 0 && l.firstVoterBesides(from) == l.life {
		l.rest = 0
	}
	l.replica.Send(from, l.replica.Latest(), &wire.LogVote{LogHeader: l.header(), Last: l.lastID(), Time: l.replica.Clock().Highest(), Response: true, Granted: granted})
}

// isTermSpent reports whether a candidate has nothing to wait for, because the votes of its term went to a campaign
// that has ended: all voters that are up have responded, and none is a rival or has a longer log.
func (l *Log) isTermSpent() bool {
	for voter, v := range l.voters {
		if v.isRival || v.last > l.lastID() || !v.granted && !v.refused && l.isPeerUp(l.Voters[voter]) {
			return false
		}
	}
	return slices.ContainsFunc(l.voters, func(v voterState) bool { return v.refused })
}

// isFirstOfSplitVote reports whether nobody can win the current term, and this node should begin the next: each voter
// that is up has voted for this node, or is a rival that yields to it.
func (l *Log) isFirstOfSplitVote() bool {
	for voter, v := range l.voters {
		if !v.granted && !(v.yields && v.refused) && l.isPeerUp(l.Voters[voter]) {
			return false
		}
	}
	return slices.ContainsFunc(l.voters, func(v voterState) bool { return v.refused })
}

// yieldToRival makes a candidate wait until a rival with a better claim has campaigned again. Random delays
// alone can split the vote again and again, if they are not much longer than a sync and a round trip.
func (l *Log) yieldToRival() {
	latest := max(l.config.RetryInterval/2, l.longestBackOff()) // until the rival campaigns again
	l.rest = max(l.rest, l.termBegan+latest+l.config.RetryInterval/4)
}

// replaceStaleEntries makes a leader append an entry if a voter has a longer log. The commands in that voter's last
// entries wait until these are replaced.
func (l *Log) replaceStaleEntries() {
	if l.role == leader && slices.ContainsFunc(l.voters, func(v voterState) bool { return v.last > l.lastID() }) {
		l.needsEntry = true
	}
}

// countVotes makes a candidate the leader if a quorum has voted for it.
func (l *Log) countVotes() {
	if l.configuration.IsQuorum(l.ShardLog, func(voter int) bool { return l.voters[voter].granted }) {
		l.role, l.leader, l.due, l.repairAt = leader, l.life, 0, 0
		l.leaderState = leaderState{nextSeq: l.term*wire.IDsPerTerm + 1, overlay: make(map[string]overlayVersion)}
		l.replaceStaleEntries()
		l.sendToFollowers(0, nil) // the other voters learn where to send commands
		for _, e := range l.entries {
			l.sendToFollowers(0, e)
		}
	}
}
