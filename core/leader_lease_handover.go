package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A leaseholder that is outvoted cannot know whether its last writes will last. So an owner first announces that it
// wants the leader lease, with a vote request that has no ballot. The leaseholder stops deciding, and yields once its
// writes have their votes. Safety does not depend on the handover, so the wait for a silent owner is short (§34).

// handover is the state of a handover of the leader lease.
type handover struct {
	round    uint64               // round of this node's announcement; zero if none is in progress
	since    time.Duration        // when the announcement was first sent
	asked    time.Duration        // when it was last sent
	answered []view.IncarnationID // owners that have yielded

	successor      view.IncarnationID // another owner that has announced itself
	successorUntil time.Duration      // it is treated as the leaseholder until then, without a vote
	owed           uint64             // round of its announcement, until this node has replied
}

// othersYielded reports whether the other owners that are up have yielded to this node, and sends the announcement to
// those that have not.
func (l *lease) othersYielded() bool {
	s := &l.handover
	if s.round == 0 || l.mono-s.asked > l.config.RetryInterval { // no call has needed the lease since the last announcement
		*s = handover{since: l.mono}
		s.round, _ = l.numbers.allocate()
	}
	due, all := s.asked == 0 || l.mono-s.asked >= l.config.RetryInterval/4, true
	for _, member := range l.servedShard.Serving {
		if !l.canPeerAcceptWrites(member) || slices.Contains(s.answered, l.incarnationOf(member)) {
			continue
		}
		if all = false; due {
			s.asked = l.mono
			l.sendToMember(member, l.latestPosition(), &wire.LeaderLease{Owners: l.owners, Round: s.round})
		}
	}
	return all || l.mono-s.since >= l.config.RetryInterval
}

// receiveAnnouncement makes this node yield. If two owners announce themselves at once, the first in address order
// continues.
func (l *lease) receiveAnnouncement(from int, round uint64) {
	if l.handover.round != 0 && l.self < from && l.deciding.len() > 0 {
		return
	}
	l.handover = handover{successor: l.incarnationOf(from), successorUntil: l.mono + l.config.RetryInterval/2, owed: round}
	l.supersede()
}

// yield replies to an announcement once this node holds no leader lease and may vote.
func (l *lease) yield() {
	s := &l.handover
	if s.owed == 0 || l.configuration == nil || l.readOnly || l.holder.isActive() || !l.isInSync() {
		return
	}
	if successor := l.configuration.MemberOf(s.successor); successor >= 0 {
		var granted mandate.Voter
		if l.voted == l.owners {
			granted = l.Voter
		}
		l.sendVote(successor, l.owners, s.owed, granted)
	}
	s.owed, s.successorUntil = 0, l.mono+l.config.RetryInterval/2
}

// receiveYield handles the reply to an announcement.
func (l *lease) receiveYield(from int, said *wire.LeaderLease) {
	l.holder.floor = max(l.holder.floor, said.Ballot.Time)
	l.handover.answered = append(l.handover.answered, l.incarnationOf(from))
	if l.deciding.len() > 0 {
		l.campaign()
	}
}

// successor returns the member that is about to get the leader lease, or -1.
func (l *lease) successor() int {
	if s := &l.handover; s.owed != 0 || l.mono < s.successorUntil {
		if member := l.configuration.MemberOf(s.successor); member >= 0 && l.canPeerAcceptWrites(member) {
			return member
		}
	}
	return -1
}

// supersede stops this node from making further decisions under its leader lease.
func (l *lease) supersede() {
	h := &l.holder
	h.superseded = h.isActive()
	l.forgetFindings()
	l.stepDown()
}

// forgetFindings discards the failed conditions of a leader lease that is ending, so that these calls are decided
// again.
func (l *lease) forgetFindings() {
	for _, c := range l.deciding.all() {
		if !c.made() {
			c.decided, c.result, c.round = false, callResult{}, 0
		}
	}
}

// finish completes the last writes of a superseded leader lease. If the owners have changed, the new owners must
// receive these writes.
func (l *lease) finish() {
	if !l.holder.superseded || l.configuration == nil {
		return
	}
	l.countVotes()
	for _, c := range l.deciding.all() {
		if c.made() && l.holder.owners != l.owners {
			l.confirmer.pollReplicas(c)
		}
	}
	l.stepDown()
}

// stepDown gives up a superseded leader lease once none of its writes is waiting for votes.
func (l *lease) stepDown() {
	if l.holder.superseded && !l.hasUnconfirmed() {
		l.resign()
	}
}

// hasUnconfirmed reports whether a conditional write made by this node is waiting for votes.
func (l *lease) hasUnconfirmed() bool {
	return slices.ContainsFunc(l.deciding.calls, func(c *call) bool { return c != nil && c.made() && c.contest == nil })
}

// resign gives up the leader lease. The outcome of its unconfirmed writes is unknown.
func (l *lease) resign() {
	h := &l.holder
	if !h.isActive() {
		return
	}
	l.probe(ProbeMandateLost)
	rest := l.mono
	if l.open && h.owners == l.owners { // otherwise the owners have changed, and there is no rival to back off for
		rest += time.Duration(l.random.Uint64() % uint64(l.config.HeartbeatInterval/4))
	}
	*h = holder{round: h.round, wants: h.wants, floor: h.floor, rest: rest}
	for _, c := range l.deciding.all() {
		if c.made() {
			l.giveUp(c)
		}
	}
	l.forgetFindings()
}
