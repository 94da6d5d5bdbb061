package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A leaseholder that is outvoted cannot tell whether its last writes hold. So an owner announces that it wants the
// lease, by a question without a ballot. The leaseholder decides nothing more, and yields when its writes have
// their votes. Safety does not rest on this, so a silent owner is not waited for long.

// handover is what a node knows of a change of the leaseholder.
type handover struct {
	round    uint64        // of its own announcement; zero: none is under way
	since    time.Duration // when that was first sent,
	asked    time.Duration // and last
	answered []view.LifeID // owners that have yielded

	successor      view.LifeID   // another owner that has announced itself,
	successorUntil time.Duration // until when it is taken for the leaseholder without a vote,
	owed           uint64        // and the round of its announcement, until that is answered
}

// othersYielded tells whether the other owners that are up have yielded to this node, and asks them to.
func (l *lease) othersYielded() bool {
	s := &l.handover
	if s.round == 0 || l.mono-s.asked > l.config.RetryInterval { // nobody has wanted it since
		*s = handover{since: l.mono}
		s.round, _ = l.numbers.next()
	}
	due, all := s.asked == 0 || l.mono-s.asked >= l.config.RetryInterval/4, true
	for _, member := range l.home.Serving {
		if !l.takesWrites(member) || slices.Contains(s.answered, l.incarnationOf(member)) {
			continue
		}
		if all = false; due {
			s.asked = l.mono
			l.send(member, l.latest(), &wire.Mandate{Owners: l.owners, Round: s.round})
		}
	}
	return all || l.mono-s.since >= l.config.RetryInterval
}

// receiveAnnouncement has this node yield. Of two owners that announce themselves at once, the first in the order of addresses goes on.
func (l *lease) receiveAnnouncement(from int, round uint64) {
	if l.handover.round != 0 && l.self < from && l.deciding.len() > 0 {
		return
	}
	l.handover = handover{successor: l.incarnationOf(from), successorUntil: l.mono + l.config.RetryInterval/2, owed: round}
	l.supersede()
}

// yield answers an announcement as soon as this node holds no lease, and may vote.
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

// receiveYield takes the answer to an announcement.
func (l *lease) receiveYield(from int, said *wire.Mandate) {
	l.holder.floor = max(l.holder.floor, said.Ballot.Time)
	l.handover.answered = append(l.handover.answered, l.incarnationOf(from))
	if l.deciding.len() > 0 {
		l.campaign()
	}
}

// successor is the member that is about to get the lease, -1 for none.
func (l *lease) successor() int {
	if s := &l.handover; s.owed != 0 || l.mono < s.successorUntil {
		if member := l.configuration.MemberOf(s.successor); member >= 0 && l.takesWrites(member) {
			return member
		}
	}
	return -1
}

// supersede has this node decide nothing more under its lease.
func (l *lease) supersede() {
	h := &l.holder
	h.superseded = h.isActive()
	l.forgetFindings()
	l.stepDown()
}

// forgetFindings has the calls judged anew whose conditions did not hold under a lease that ends.
func (l *lease) forgetFindings() {
	for _, c := range l.deciding.all() {
		if !c.made() {
			c.decided, c.result, c.round = false, result{}, 0
		}
	}
}

// finish looks after the last writes of a lease that is superseded. Where the owners are others, these have to get them.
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

// stepDown gives up a lease that is superseded, once nobody waits for what was made under it.
func (l *lease) stepDown() {
	if l.holder.superseded && !l.hasUnconfirmed() {
		l.resign()
	}
}

// hasUnconfirmed tells whether a conditional write that was made here waits for votes.
func (l *lease) hasUnconfirmed() bool {
	return slices.ContainsFunc(l.deciding.calls, func(c *call) bool { return c != nil && c.made() && c.contest == nil })
}

// resign gives the lease up. What was made under it may hold or not.
func (l *lease) resign() {
	h := &l.holder
	if !h.isActive() {
		return
	}
	l.probe(ProbeMandateLost)
	rest := l.mono
	if l.open && h.owners == l.owners { // else the owners have changed, and there is no rival to make way for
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
