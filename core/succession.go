package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A holder that is outvoted cannot tell whether its last writes hold. So an owner announces that it wants the mandate before it asks for
// votes, by a question without a ballot. The holder decides nothing more, and makes way when its writes have their votes. Safety does not
// rest on any of this, so an owner that is silent is not waited for long.

// succession is what a node knows of a change of the holder.
type succession struct {
	round    uint64        // of its own announcement; zero: none is under way
	since    time.Duration // when that was first sent,
	asked    time.Duration // and last
	answered []view.LifeID // who has made way

	heir      view.LifeID   // another owner that has announced itself,
	heirUntil time.Duration // until when it is taken for the holder without a vote,
	owed      uint64        // and the round of its announcement, until that is answered
}

// hasWay tells whether the other owners that are up have made way for this node, and asks them to.
func (m *Machine) hasWay() bool {
	s := &m.decider.succession
	if s.round == 0 || m.mono-s.asked > m.config.RetryInterval { // nobody has wanted it since
		*s = succession{since: m.mono}
		s.round, _ = m.nextCounter()
	}
	due, all := s.asked == 0 || m.mono-s.asked >= m.config.RetryInterval/4, true
	for _, member := range m.home.Serving {
		if !m.takesWrites(member) || slices.Contains(s.answered, m.lifeOf(member)) {
			continue
		}
		if all = false; due {
			s.asked = m.mono
			m.send(member, m.latest(), &wire.Mandate{Owners: m.decider.owners, Round: s.round})
		}
	}
	return all || m.mono-s.since >= m.config.RetryInterval
}

// receiveAnnouncement has this node make way. Of two owners that announce themselves at once, the first in the order of addresses goes on.
func (m *Machine) receiveAnnouncement(from int, round uint64) {
	d := &m.decider
	if d.succession.round != 0 && m.self < from && m.waiting.deciding.len() > 0 {
		return
	}
	d.succession = succession{heir: m.lifeOf(from), heirUntil: m.mono + m.config.RetryInterval/2, owed: round}
	m.supersede()
}

// makeWay answers an announcement as soon as this node holds no mandate, and may vote.
func (m *Machine) makeWay() {
	d, s := &m.decider, &m.decider.succession
	if s.owed == 0 || m.configuration == nil || m.noRoom || d.holder.isActive() || !m.isLevel() {
		return
	}
	if heir := m.configuration.MemberOf(s.heir); heir >= 0 {
		var lent mandate.Voter
		if d.voted == d.owners {
			lent = d.Voter
		}
		m.tellVote(heir, d.owners, s.owed, lent)
	}
	s.owed, s.heirUntil = 0, m.mono+m.config.RetryInterval/2
}

// receiveWay takes the answer to an announcement.
func (m *Machine) receiveWay(from int, said *wire.Mandate) {
	d := &m.decider
	d.holder.floor = max(d.holder.floor, said.Ballot.Time)
	d.succession.answered = append(d.succession.answered, m.lifeOf(from))
	if m.waiting.deciding.len() > 0 {
		m.seekMandate()
	}
}

// heir is the member that is about to get the mandate, -1 for none.
func (m *Machine) heir() int {
	if s := &m.decider.succession; s.owed != 0 || m.mono < s.heirUntil {
		if member := m.configuration.MemberOf(s.heir); member >= 0 && m.takes(member) {
			return member
		}
	}
	return -1
}

// supersede has this node decide nothing more under its mandate.
func (m *Machine) supersede() {
	h := &m.decider.holder
	h.superseded = h.isActive()
	m.forgetFindings()
	m.stepDown()
}

// forgetFindings has the calls judged anew whose conditions did not hold under a mandate that ends.
func (m *Machine) forgetFindings() {
	for _, c := range m.waiting.deciding.all() {
		if !c.made() {
			c.decided, c.result, c.round = false, result{}, 0
		}
	}
}

// finishMandate looks after the last writes of a mandate that is superseded. Where the owners are others, these have to get them.
func (m *Machine) finishMandate() {
	if !m.decider.holder.superseded || m.configuration == nil {
		return
	}
	m.countVotes()
	for _, c := range m.waiting.deciding.all() {
		if c.made() && m.decider.holder.owners != m.decider.owners {
			m.askForCopies(c)
		}
	}
	m.stepDown()
}

// stepDown gives up a mandate that is superseded, once nobody waits for what was made under it.
func (m *Machine) stepDown() {
	if m.decider.holder.superseded && !m.hasUnconfirmed() {
		m.resign()
	}
}

// hasUnconfirmed tells whether a conditional write that was made here waits for votes.
func (m *Machine) hasUnconfirmed() bool {
	return slices.ContainsFunc(m.waiting.deciding.calls, func(c *call) bool { return c != nil && c.made() })
}

// resign gives the mandate up. What was made under it may hold or not.
func (m *Machine) resign() {
	h := &m.decider.holder
	if !h.isActive() {
		return
	}
	m.probe(ProbeMandateLost)
	*h = holder{round: h.round, wants: h.wants, floor: h.floor, rest: m.mono + time.Duration(m.random.Uint64()%uint64(m.config.HeartbeatInterval/4))}
	for _, c := range m.waiting.deciding.all() {
		if c.made() {
			m.giveUpDeciding(c)
		}
	}
	m.forgetFindings()
}
