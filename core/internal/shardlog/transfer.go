package shardlog

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
)

// Leadership moves for two reasons: a quorum of the voters is in better shape than the leader, or the leader is outside
// the preferred region. The leader stops evaluating commands, lets its entries commit, and names its successor, which
// campaigns at once. Followers depose an unfit leader whose messages do not get through. None of this affects safety,
// because every change of leader is an ordinary election.

const (
	// returnDelay is for how many failure timeouts a voter in the preferred region must be healthy before it takes over.
	returnDelay = 5
	// maxReturnDoublings limits how often that delay doubles if leadership keeps leaving the region.
	maxReturnDoublings = 6
)

// transfer is a leader's attempt to pass on its leadership.
type transfer struct {
	successor view.IncarnationID // zero if there is no attempt
	deadline  time.Duration
	isUrgent  bool // the leader is unfit, so it steps down at the deadline; otherwise it then gives up
}

// isUnfit reports whether a voter should not lead, because a quorum of available voters is clearly less impaired. The
// least impaired quorum is never unfit, and can elect one of its own. So unfit voters need not campaign. A node that
// is cut off may not see all of that quorum, and so campaigns only if another voter has shown that it must.
func (l *Log) isUnfit(v Voter) bool {
	return v.CutOff && !l.wanted && l.role != candidate || v.Impairment >= l.config.Margin && l.configuration.IsQuorum(l.ShardLog, func(voter int) bool {
		other := l.replica.Voter(l.Voters[voter])
		return other.Available && other.Impairment+l.config.Margin <= v.Impairment
	})
}

// IsUnfit reports whether this node leaves the leadership to other voters.
func (l *Log) IsUnfit() bool { return l.isUnfit(l.replica.Voter(l.life)) }

// isOverdue reports whether the leader v is unfit, and has had the time to transfer its leadership.
func (l *Log) isOverdue(v Voter) bool {
	return v.SteadyFor >= l.config.HeartbeatInterval*5/2 && l.isUnfit(v)
}

// reviewLeadership begins a transfer if this node leads, and another one should.
func (l *Log) reviewLeadership() {
	now := l.in.Now
	if l.role != leader || l.transfer.successor != 0 || now < l.nextReview {
		return
	}
	l.nextReview = now + l.config.HeartbeatInterval/8
	self := l.replica.Voter(l.life)
	if l.isUnfit(self) {
		// The others need an interval to find that their disks are slow too.
		if successor := l.PreferredCandidate(); successor != l.life && self.SteadyFor >= l.config.HeartbeatInterval*3/2 {
			l.transfer = transfer{successor: successor, deadline: now + l.config.RetryInterval/4, isUrgent: true}
		}
		return
	}
	if l == l.open && l.in.Waiting && l.rareBranch("shard_log.transfer_leadership") {
		if successor := l.firstVoterBesides(l.life); successor != l.life {
			l.beginTransfer(successor)
		}
		return
	}
	if self.Preferred || l != l.open {
		return
	}
	base := returnDelay * l.config.SuspectAfter
	if now-l.returnedAt > base<<(maxReturnDoublings+1) {
		l.returns = 0
	}
	successor := l.PreferredCandidate()
	if v := l.replica.Voter(successor); v.Preferred && min(v.SteadyFor, now-max(l.termBegan, l.returnedAt)) >= base<<l.returns {
		l.beginTransfer(successor)
		l.returnedAt = now
		l.returns = min(l.returns+1, maxReturnDoublings)
	}
}

// beginTransfer begins a transfer that is not urgent.
func (l *Log) beginTransfer(successor view.IncarnationID) {
	l.transfer = transfer{successor: successor, deadline: l.in.Now + l.config.RetryInterval}
	l.needsEntry = l.needsEntry || len(l.entries) == 0 // its acknowledgment shows that the successor has caught up
}

// continueTransfer steps down once the successor has all entries. It reports whether it did.
func (l *Log) continueTransfer() bool {
	t := l.transfer
	if t.successor == 0 {
		return false
	}
	isReady := len(l.entries) == 0 && !l.needsEntry
	for voter, id := range l.Voters {
		isReady = isReady && (id != t.successor || t.isUrgent || l.voters[voter].match >= l.applied)
	}
	isLate := l.in.Now >= t.deadline
	switch {
	case !l.replica.Voter(t.successor).Available || t.isUrgent && !l.IsUnfit() || !t.isUrgent && !isReady && isLate:
		l.transfer, l.ready.Unblocked = transfer{}, true
		return false
	case !isReady && !isLate:
		return false
	}
	l.replica.Note(Transferred)
	l.stepDown()
	l.leader = t.successor
	for _, id := range l.Voters {
		if l.isPeerUp(id) {
			l.sendLeaderHint(id)
		}
	}
	return true
}
