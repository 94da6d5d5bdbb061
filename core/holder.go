package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The owner that has the mandate, or wants it: what it asks the others, and what it may do with their votes.

// holder is what a node knows that has the mandate, or wants it.
type holder struct {
	ballot     mandate.Ballot // zero: it does not
	owners     uint64         // among whom, as a hash
	floor      hlc.Time       // the next ballot is later than this
	round      uint64         // number of the last question
	wants      uint64         // times that somebody began to wait for votes
	knows      bool           // what more than half of the owners had when they voted
	superseded bool           // it decides nothing more, and waits for the votes on what it has made
	votes      []vote         // of the other owners
	rest       time.Duration  // before which this node does not ask for another ballot
}

// isActive tells whether this node has the lease, or asks for votes.
func (h *holder) isActive() bool { return h.ballot != mandate.Ballot{} }

// vote is what another owner has answered.
type vote struct {
	replica causal.ReplicaID
	life    view.LifeID
	round   uint64          // of the last question that it has answered; zero: none
	until   hlc.Time        // up to which it has lent the mandate
	before  hlc.Time        // up to which it had lent it to others
	refuses bool            // it votes for a later ballot
	last    bool            // its replica id is closed, as it knows: it votes no more among these owners
	first   causal.Coverage // what it had when it first voted for this ballot
	have    causal.Coverage
	asked   time.Duration // when it was last asked
	wants   uint64        // holder.wants then
	silent  bool          // and has not answered since
}

// mayDecide tells whether this node may decide on a call now.
func (m *Machine) mayDecide(c *call) bool {
	h := &m.decider.holder
	if !h.isActive() || h.superseded || !m.knowsEnough() {
		return false
	}
	date := m.dateOf(c)
	if before := m.begins(); date <= before {
		if before == mandate.Unknown || before.Millis()-m.wall <= farAhead.Milliseconds() {
			return false // the clock does not go there before its time: keys would expire early
		}
		m.advance(before)
		date = m.dateOf(c)
	}
	return date <= m.lentUntil()
}

// lentUntil is the time up to which this node may date what it decides.
func (m *Machine) lentUntil() hlc.Time {
	until := []hlc.Time{m.decider.Until}
	for i := range m.decider.holder.votes {
		until = append(until, m.decider.holder.votes[i].until)
	}
	return mandate.Lent(until)
}

// begins is the time after which this node must date what it decides.
func (m *Machine) begins() hlc.Time {
	before := []hlc.Time{m.decider.Before}
	for i := range m.decider.holder.votes {
		if v := &m.decider.holder.votes[i]; v.round != 0 {
			before = append(before, v.before)
		} else {
			before = append(before, mandate.Unknown)
		}
	}
	return mandate.Begins(before)
}

// knowsEnough tells whether this node has what more than half of the owners had when they voted, and goes to get it.
func (m *Machine) knowsEnough() bool {
	h := &m.decider.holder
	if h.knows {
		return true
	}
	know := 1
	for i := range h.votes {
		v := &h.votes[i]
		if v.round == 0 {
			continue
		}
		if missing, slot, lacks := m.missingOf(v.first); lacks {
			m.pull(missing, slot, m.configuration.MemberOf(v.life))
		} else {
			know++
		}
	}
	h.knows = 2*know > len(h.votes)+1
	return h.knows
}

// seekMandate asks the other owners for the mandate, or to have it for longer.
func (m *Machine) seekMandate() {
	d := &m.decider
	m.stepDown()
	if m.noRoom || m.mono < d.holder.rest || !m.isLevel() {
		return
	}
	if !d.holder.isActive() {
		if m.ends || m.heir() >= 0 || !m.hasWay() {
			return
		}
		d.succession = succession{}
		h := holder{
			ballot: mandate.Ballot{Time: m.clock.Next(m.wall, max(d.Ballot.Time, d.holder.floor)), Replica: m.replica},
			owners: d.owners, round: d.holder.round, wants: d.holder.wants,
		}
		for _, member := range m.home.Serving {
			if member != m.self {
				h.votes = append(h.votes, vote{replica: m.configuration.Members[member].Replica, life: m.lifeOf(member)})
			}
		}
		d.holder = h
		m.probe(ProbeMandateSought)
		m.recordState()
	}
	m.askVoters()
}

// askVoters asks those who have something to say that somebody waits for: one question at a time, and at once for all that has come
// since.
func (m *Machine) askVoters() {
	d, h := &m.decider, &m.decider.holder
	if !h.isActive() || m.noRoom || len(h.votes) > 0 && !slices.ContainsFunc(h.votes, m.isDue) {
		return
	}
	if !h.superseded {
		until, now := d.Until, max(hlc.At(m.wall), m.clock.Highest())
		if term := m.config.RetryInterval.Milliseconds(); until.Millis()-now.Millis() < term/2 {
			until = now + hlc.At(term)
		}
		m.lend(h.ballot, until)
	}
	h.round, _ = m.nextCounter() // an answer to a process before this one is an answer to nothing that this one asks
	question := &wire.Mandate{Owners: h.owners, Round: h.round, Ballot: h.ballot, Until: d.Until}
	for i := range h.votes {
		if v := &h.votes[i]; m.isDue(*v) {
			v.asked, v.silent, v.wants = m.mono, true, h.wants
			if member := m.configuration.MemberOf(v.life); member >= 0 {
				m.send(member, m.latest(), question)
			}
		}
	}
}

// isDue tells whether a voter is to be asked again.
func (m *Machine) isDue(v vote) bool {
	return !v.silent && v.wants < m.decider.holder.wants || v.asked == 0 || m.mono-v.asked >= m.config.RetryInterval/4
}

// receiveVote takes an answer. One for another ballot says that somebody else has the mandate.
func (m *Machine) receiveVote(from int, epoch uint64, said *wire.Mandate) {
	h := &m.decider.holder
	if said.Ballot != h.ballot {
		h.floor = max(h.floor, said.Ballot.Time)
		if h.isActive() && said.Ballot.Compare(h.ballot) > 0 {
			m.refuse(m.lifeOf(from))
		}
		return
	}
	for i := range h.votes {
		v := &h.votes[i]
		if v.life != m.lifeOf(from) || said.Round <= v.round {
			continue
		}
		if v.round == 0 {
			v.first = said.Have
		}
		v.round, v.until, v.before, v.have, v.silent = said.Round, said.Until, said.Before, said.Have, false
		a := m.configuration.Assignment(v.replica)
		v.last = epoch >= m.configuration.Epoch && (a == nil || a.Stage == view.Closed)
	}
	m.countVotes()
	m.stepDown()
}

// refuse notes that an owner votes for a later ballot. The others may be enough still for what has been made.
func (m *Machine) refuse(life view.LifeID) {
	h, left := &m.decider.holder, 1
	for i := range h.votes {
		v := &h.votes[i]
		v.refuses = v.refuses || v.life == life
		if !v.refuses {
			left++
		}
	}
	h.superseded = true
	if 2*left <= len(h.votes)+1 {
		m.resign()
	}
	m.stepDown()
}

// hasVotes tells whether more than half of the owners have what a call has met or made, and vote for this node still.
func (m *Machine) hasVotes(c *call) bool {
	h := &m.decider.holder
	votes := 1
	for i := range h.votes {
		v := &h.votes[i]
		if v.round == 0 || v.round < c.round {
			continue
		}
		if _, lacks := m.configuration.Missing(c.slot, v.have.At(c.slot), causal.Vector{c.result.dot}); !lacks || c.result.dot.Seq == 0 {
			votes++
		} else if v.last && m.isInherited(c) {
			votes++ // a former owner takes no more writes, and no later holder can have its vote
		}
	}
	return 2*votes > len(h.votes)+1
}

// isInherited tells whether more than half of the replicas of now are known to have what a call has made.
func (m *Machine) isInherited(c *call) bool {
	have, _ := m.copiesOf(c, &c.result)
	return 2*have > len(m.replicasOf(c))
}
