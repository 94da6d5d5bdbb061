package core

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// seekStore begins to look for a store, or to form one.
func (m *Machine) seekStore(pledged view.Founding) {
	m.stage, m.former = seeking, forming.New(m.founder, m.config.View, m.config.ShardCount, pledged)
}

// obstacle says why this node answers no requests, zero for "it does".
func (m *Machine) obstacle() (Status, string) {
	switch {
	case m.stage.refuses():
		return wire.StatusRefused, m.refusal
	case m.ends:
		return wire.StatusForming, stopsNow
	case m.configuration != nil:
		if elsewhere := m.contacts.wrongStore(); elsewhere != "" {
			return wire.StatusRefused, elsewhere
		}
		return 0, ""
	case m.readOnly:
		return wire.StatusForming, m.fullAt(m.self) + ": it takes part when there is room"
	case m.stage == starting:
		return wire.StatusForming, "Cluster is forming: this node is starting"
	}
	if obstacle := m.former.Obstacle(); obstacle != "" {
		return wire.StatusForming, obstacle
	}
	return wire.StatusForming, m.former.Waiting()
}

// askFounders sends a Hello to every other founder and repeats the pledge, if there is one. What stands in
// the way is logged when it has changed since the last time.
func (m *Machine) askFounders() {
	for i, address := range m.former.Peers() {
		if address != m.founder.Address {
			// After the life's own record: a life that was seen and then forgotten would be pledged in vain.
			m.sendTo(address, 0, m.bornAt, m.former.Ask(i, m.random.Uint64()|1))
		}
	}
	outside := append(slices.Clone(m.contacts.hosts), m.contacts.callers...)
	slices.Sort(outside)
	for _, address := range slices.Compact(outside) {
		if !slices.Contains(m.former.Peers(), address) {
			m.sendTo(address, 0, m.bornAt, m.contacts.greeting())
		}
	}
	m.pledge()
	if status, reason := m.obstacle(); reason != m.logged {
		m.logged = reason
		if status != 0 {
			m.log("%s", reason)
		}
	}
}

// pledge decides on the list that this node pledges and sends it, and forms the store when all agree.
func (m *Machine) pledge() {
	if m.stage == deleted {
		return
	}
	founding, fresh, replaced, ok := m.former.Pledge()
	if !ok {
		return
	}
	if replaced {
		m.probe(ProbeFormLifeChanged)
	}
	if fresh {
		m.record(recordPledge, nil, view.AppendFounding(nil, founding))
	}
	pledge := &wire.Pledge{Founding: founding}
	for _, f := range founding.Founders {
		if f.Address != m.founder.Address {
			m.sendTo(f.Address, f.Life, m.latest(), pledge)
		}
	}
	if formed, ok := m.former.Formed(); ok {
		m.form(formed)
	}
}

func (m *Machine) answerHello(from view.LifeID, h *wire.Hello) {
	w := forming.Answer(h, m.founder, m.config.View, m.config.ShardCount)
	message := &wire.Message{From: m.founder.Life, To: from, Body: w}
	if m.configuration != nil {
		message.Cluster, message.Epoch = m.configuration.Cluster, m.configuration.Epoch
		w.Formed, w.Store = true, m.encoded
		if len(m.raft.Status().Voters) > 0 {
			w.Decides, w.Missing = m.raft.majority()
		}
	}
	m.out.Sends = append(m.out.Sends, Send{To: h.Address, After: max(m.bornAt, m.latest()), Message: message})
	m.contacts.noteCaller(h.Address)
}

func (m *Machine) receiveWelcome(message *wire.Message, w *wire.Welcome) {
	switch {
	case message.To != m.founder.Life:
	case !m.stage.searches():
		m.receiveGreeting(message, w)
	case w.Challenge == m.contacts.challenge && slices.Contains(m.contacts.callers, w.Address):
		m.receiveCallerWelcome(message, w)
	case w.Challenge == m.contacts.challenge && slices.Contains(m.contacts.hosts, w.Address):
		if w.Formed {
			m.learnOfStore(message, w)
		}
	case !m.former.Welcomed(message.From, w):
	case w.Formed:
		m.learnOfStore(message, w)
	default:
		m.pledge()
	}
}

func (m *Machine) receivePledge(message *wire.Message, p *wire.Pledge) {
	if !m.stage.searches() || message.To != m.founder.Life {
		return // formed: a founder that still pledges will be told so when it asks
	}
	m.former.Pledged(message.From, p.Founding)
	if formed, ok := m.former.Formed(); ok {
		m.form(formed)
	}
}

// formByProof forms the store that a message names, if this node has pledged its founding. The sender
// has the pledges of all founders, or it would not know that store. A process that found its pledge
// on record waits for a configuration instead: its disk may have lost a membership, see enter.
func (m *Machine) formByProof(message *wire.Message) {
	founding := m.former.Founding()
	if m.readOnly || message.To != m.founder.Life || len(founding.Founders) == 0 || len(m.pledgeOnRecord.Founders) > 0 {
		return
	}
	if view.Found(founding).Cluster == message.Cluster {
		m.form(founding)
	}
}

// form makes this node a founding member of the store.
func (m *Machine) form(founding view.Founding) {
	m.adopt(view.Found(founding))
	m.raft.begin(founding.Founders)
	m.log("store %016x is formed by %s, in %s; this node serves shard %v",
		uint64(m.configuration.Cluster), counted(len(m.configuration.Members), "node"), counted(len(m.configuration.Shards), "shard"), m.home.ID)
	m.nextBeat = m.mono
	m.beat()
}

// counted is a number of things in words: 1 node, 2 nodes.
func counted(n int, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return fmt.Sprintf("%d %s", n, thing)
}
