package core

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// learnOfCluster takes the configuration of a store that a peer belongs to. If this life is a member, it takes
// up its place; else it asks to be entered, in the place of the life that the store knows at its
// address.
func (m *Machine) learnOfCluster(message *wire.Message, w *wire.Welcome) {
	if m.knows(w.Store) {
		if c := m.deletion; m.stage == deleted && message.Epoch < c.Epoch && !w.Decides && w.Missing != "" {
			// The member waits for the vote of this life, and all others that knew of the deletion may have lost their disks.
			m.sendAs(c, w.Address, message.From, m.latest(), &wire.Configuration{Encoded: view.AppendConfiguration(nil, c)})
		}
		return
	}
	r := codec.NewReader(w.Store)
	c := view.ReadConfiguration(&r)
	if r.Close() != nil || c == nil || c.Cluster != message.Cluster {
		m.probe(ProbeForeignMessage)
		return
	}
	switch {
	case m.configuration != nil && m.configuration.Cluster != c.Cluster:
		m.discovery.noteForeignPeer(w.Address, c)
	case m.isKnownIn(c):
	case m.configuration == nil:
		instead := view.LifeID(0)
		if at := c.MemberAt(m.identity.Address); at >= 0 {
			instead = c.Members[at].Life
		}
		m.sendAs(c, w.Address, message.From, m.bornAt, &wire.Enter{Address: m.identity.Address, Instead: instead})
		m.discovery.addJoinTargets(c)
	}
}

// isKnownIn tells whether a store knows this life. If so, it takes up its place there, or ends as that store says.
func (m *Machine) isKnownIn(c *view.Configuration) bool {
	switch {
	case c.MemberOf(m.identity.Life) >= 0:
		m.enter(c)
	case c.HasEnded(m.identity.Life):
		m.adoptReceived(c) // on record, or a restart would bring back the membership, or the pledge
	default:
		return false
	}
	return true
}

func addressesOf(c *view.Configuration) []string {
	addresses := make([]string, len(c.Members))
	for i := range c.Members {
		addresses[i] = c.Members[i].Address
	}
	return addresses
}

// enter makes this node a member of a store that exists. If that has heard from this life, it had this place before, and its disk
// lost all that it had there.
func (m *Machine) enter(c *view.Configuration) {
	joined := m.configuration == nil
	if joined && c.HasReported(m.identity.Life) {
		m.probe(ProbeRollback)
		m.alarm("%s", m.lostLogReason())
		m.startOver(c)
		return
	}
	m.discovery.reached, m.discovery.joinTargets, m.discovery.callers = true, nil, nil
	m.administration.noteProgress(c, true)
	m.adopt(c)
	if !joined || m.configuration == nil {
		return
	}
	m.probe(ProbeJoined)
	m.raft.begin(initialMembers(c))
	home := "no shard"
	if own := m.configuration.Members[m.self].Shard; own != 0 {
		home = "shard " + own.String()
	}
	m.log("this node belongs to store %016x now, with %s", uint64(c.Cluster), home)
	m.sendHeartbeats()
}

// initialMembers are the founders of a store whose configuration is still that of its founding: a founder
// that is told of it begins with the same log as the others, or they might lack a majority that knows
// that it has votes. It is nil later, when the log has what it needs: a majority has decided something.
func initialMembers(c *view.Configuration) (founders []view.Founder) {
	if c.Index != 1 { // the founding is the first entry of the log
		return nil
	}
	for i := range c.Members {
		founders = append(founders, view.Founder{Address: c.Members[i].Address, Life: c.Members[i].Life})
	}
	return founders
}

// receiveEnter proposes a life that asks for it. The life in whose place it runs is over, however old the
// message is: the log need not wait for its vote.
func (m *Machine) receiveEnter(life view.LifeID, e *wire.Enter) {
	if m.configuration.MemberOf(life) < 0 {
		if at := m.configuration.MemberAt(e.Address); at >= 0 && m.incarnationOf(at) == e.Instead {
			m.raft.Bury(consensus.ID(e.Instead))
		}
		if slices.Contains(m.raft.Status().Voters, consensus.ID(e.Instead)) {
			m.probe(ProbeAmnesiacVoter)
		}
		m.raft.propose(view.Enter{Address: e.Address, Life: life, Instead: e.Instead})
	}
}

// exclude ends the part of this life in the store: it was deleted from the view. It keeps asking, so
// that it learns when it is wanted again.
func (m *Machine) exclude(c *view.Configuration) {
	again := m.stage == deleted
	m.stage, m.deletion = deleted, c
	if again {
		return
	}
	m.probe(ProbeExcluded)
	m.refusal = fmt.Sprintf("%s was deleted from the view of the store; put it back with PUT /key-value-store-view at one of its members", m.identity.Address)
	m.log("%s", m.refusal)
	m.logged = m.refusal
	m.abandonAll()
	if left := m.imports.left(); left > 0 {
		m.log("the restore is not done: %d keys of it stay on record here, and come into the store once this node is put back", left)
	}
	m.config.addToView(addressesOf(c)) // it must find this store and found no other, whatever is left of its VIEW
	m.bootstrapper = forming.New(m.identity, m.config.View, m.config.ShardCount, view.Founding{})
	m.configuration, m.discovery.foreignPeers = nil, nil
	m.raft.logState, m.transfers.transferState = logState{}, transferState{lastID: m.transfers.lastID}
	m.nextHeartbeat = m.mono
}

// abandonAll answers all that waits at a node that does not belong to the store any more.
func (m *Machine) abandonAll() {
	for _, c := range m.waiting.all() {
		switch {
		case c.fromMember():
			m.release(c) // nobody listens
		case c.state == callConfirming:
			r := c.result
			m.confirmer.unconfirmed(c, &r)
			if have, _ := m.confirmer.countReplicas(c, &r); have <= 1 && c.writer == m.identity.Life {
				r.reason = reasonMayBeLost // nobody else has it, and this life gives it to nobody any more
			}
			m.answer(c, r)
		case c.made(), c.op.Writes() && len(c.attempts) > 0:
			m.answer(c, result{status: wire.StatusUnknown})
		default:
			m.answer(c, result{status: wire.StatusRefused, reason: m.refusal})
		}
	}
	m.tasks.abandon()
	m.administration.abandon()
}

// startOver begins a new life: the store, whose configuration is c, counts this one as over, and has a place for the
// node all the same. Of the old life nothing is kept but who the members were.
func (m *Machine) startOver(c *view.Configuration) {
	if !m.stage.refuses() {
		m.refusal = fmt.Sprintf("%s starts over with an empty memory: try again", m.identity.Address)
	}
	m.abandonAll()
	m.config.addToView(addressesOf(c))
	position, dirty, imports := m.position, m.dirty, m.imports
	m.reset(m.env)
	m.position, m.dirty, m.imports = position, dirty, imports
	m.nextHeartbeat, m.imports.waitFor = m.mono, 0
	m.newIncarnation()
	m.probe(ProbeStartedOver)
	m.out.Forget = true
	m.out.Records = m.out.Records[:0]
	m.recordIncarnation()
	m.recordAddresses()
	m.imports.persist()
	m.seekCluster(view.Founding{})
	m.log("%s starts over as a new life, with an empty memory", m.identity.Address)
}

// receiveAdmission takes the configuration of a store that this life belongs to, or did, and has not heard of: it pledged the
// founding, or asked to be let in, and all whom it asked may be gone.
func (m *Machine) receiveAdmission(message *wire.Message) {
	handed, ok := message.Body.(*wire.Configuration)
	if !ok || message.To != m.identity.Life || m.knows(handed.Encoded) {
		return
	}
	r := codec.NewReader(handed.Encoded)
	if c := view.ReadConfiguration(&r); r.Close() == nil && c != nil {
		m.isKnownIn(c)
	}
}

// receiveCallerWelcome takes the answer of a caller. Only a store that has a member at the address of this node is its own; all
// others are none of its business.
func (m *Machine) receiveCallerWelcome(message *wire.Message, w *wire.Welcome) {
	r := codec.NewReader(w.Store)
	c := view.ReadConfiguration(&r)
	if !w.Formed || r.Close() != nil || c == nil || c.MemberAt(m.identity.Address) < 0 {
		m.discovery.callers = slices.DeleteFunc(m.discovery.callers, func(a string) bool { return a == w.Address })
		return
	}
	m.bootstrapper.Met(w)
	m.learnOfCluster(message, w)
}
