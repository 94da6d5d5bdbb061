package core

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/mandate"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The owners of a shard lend one of them the mandate to decide on conditional writes: package mandate says why that is safe as long as
// they are the same. Where they change, whoever votes must first have what any owner before had: it asks all of them. And nobody
// votes while writes of former owners may turn up still.

// decider is what a node knows of the mandate in its shard.
type decider struct {
	mandate.Voter        // on record
	voted         uint64 // the owners that it is about, as a hash; zero: it has lent nothing
	owners        uint64 // those of now; zero: this node is none
	open          bool   // nothing of former owners is to come
	level         bool   // this node has all that those of now had when they became owners
	holder        holder
	succession    succession
}

// adoptOwners finds out who the owners are whose votes count.
func (m *Machine) adoptOwners() {
	d := &m.decider
	owners := uint64(0)
	if m.serving != nil {
		owners = m.ownersOf()
	}
	if owners != d.owners {
		d.owners, d.level = owners, owners != 0 && (owners == d.voted || m.isFirst())
		d.succession = succession{}
		m.supersede()
	}
	d.open = owners != 0
	if d.open {
		for _, replica := range m.home.Replicas {
			d.open = d.open && m.configuration.Assignment(replica).Stage != view.Closed
		}
	}
	if !d.open {
		d.level = false // more is to come
		d.succession = succession{}
		m.supersede()
	}
}

// ownersOf is a hash of the replica ids that serve the shard of this node. None of them comes back once it is gone.
func (m *Machine) ownersOf() uint64 {
	m.scratch = m.scratch[:0]
	for _, member := range m.home.Serving {
		m.scratch = binary.BigEndian.AppendUint32(m.scratch, uint32(m.configuration.Members[member].Replica))
	}
	return xxhash.Sum64(m.scratch) | 1
}

// isFirst tells whether nobody has owned anything but those who founded the store: there is nothing that they could lack.
func (m *Machine) isFirst() bool {
	for i := range m.configuration.Assignments {
		if m.configuration.Assignments[i].Born > 1 {
			return false
		}
	}
	return len(m.configuration.Assignments)+1 == int(m.configuration.NextReplica)
}

// isLevel tells whether this node has all that others had when they became owners, and goes to get it.
func (m *Machine) isLevel() bool {
	d := &m.decider
	if d.level || !d.open {
		return d.level && d.open
	}
	level := true
	for _, member := range m.home.Serving {
		if member == m.self {
			continue
		}
		p := &m.peers[member]
		if p.said == nil {
			level = false
			if !p.askedWithin(m.mono, m.config.RetryInterval/4) {
				m.askHoldings(member)
			}
		} else if missing, slot, lacks := m.missingOf(p.said.Have); lacks {
			level = false
			m.pull(missing, slot, member)
		}
	}
	if level {
		m.probe(ProbeMandateLevel)
	}
	d.level = level
	return level
}

// decides is the member that decides on conditional writes of the own shard, as far as this node knows; -1 for none.
func (m *Machine) decides() int {
	if heir := m.heir(); heir >= 0 {
		return heir
	}
	if a := m.configuration.Assignment(m.decider.Ballot.Replica); a != nil && a.Stage == view.Serving && m.decider.voted == m.decider.owners {
		if member := m.configuration.MemberOf(a.Life); member == m.self || m.takesWrites(member) {
			return member
		}
	}
	for _, member := range m.home.Serving {
		if member == m.self || m.takesWrites(member) {
			return member
		}
	}
	return -1
}

// lend votes for a ballot, on record.
func (m *Machine) lend(b mandate.Ballot, until hlc.Time) bool {
	d := &m.decider
	if d.voted != d.owners {
		d.Voter = mandate.Voter{}
	}
	agrees, changed := d.Vote(b, until)
	if changed || d.voted != d.owners {
		d.voted = d.owners
		m.recordMandate()
	}
	return agrees
}

// receiveMandate takes a question of an owner that decides, or an answer to one.
func (m *Machine) receiveMandate(from int, epoch uint64, said *wire.Mandate) {
	d := &m.decider
	switch {
	case m.stage != member || said.Owners == 0:
		m.probe(ProbeMandateForeign)
	case said.Answer && said.Owners == d.holder.owners:
		m.receiveVote(from, epoch, said)
	case !said.Answer && said.Owners == d.voted && said.Ballot == d.Ballot && (d.voted != d.owners || !d.open):
		// The holder finishes what it made before the owners changed. It is lent nothing more.
		m.tellVote(from, d.voted, said.Round, d.Voter)
	case said.Owners != d.owners:
		m.probe(ProbeMandateForeign)
	case said.Answer:
		if said.Round == d.succession.round {
			m.receiveWay(from, said)
		}
	case said.Ballot == mandate.Ballot{}:
		m.receiveAnnouncement(from, said.Round)
	case m.isLevel():
		if m.lend(said.Ballot, said.Until) && said.Ballot != d.holder.ballot {
			m.resign()
		}
		m.tellVote(from, d.owners, said.Round, d.Voter)
	}
}

// tellVote answers a question with what this node has lent among some owners, and with what it has.
func (m *Machine) tellVote(member int, owners, round uint64, lent mandate.Voter) {
	m.send(member, m.latest(), &wire.Mandate{
		Owners: owners, Round: round, Ballot: lent.Ballot, Until: lent.Until, Answer: true, Before: lent.Before, Have: m.store.Have().Clone(),
	})
}

func (m *Machine) recordMandate() {
	d := &m.decider
	m.needSchema(conditionalSchema)
	m.scratch = codec.AppendFixed64(m.scratch[:0], d.voted)
	m.scratch = wire.AppendBallot(m.scratch, d.Ballot)
	m.scratch = codec.AppendUint(m.scratch, uint64(d.Until))
	m.scratch = codec.AppendUint(m.scratch, uint64(d.Before))
	m.record(recordMandate, nil, m.scratch)
}

func (d *decider) restore(r *codec.Reader) {
	d.voted = r.Fixed64()
	d.Ballot, d.Until, d.Before = wire.ReadBallot(r), hlc.Time(r.Uint()), hlc.Time(r.Uint())
}
