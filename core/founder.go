package core

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// seek begins to look for a store, or to form one.
func (m *Machine) seek(pledged view.Founding) {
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
		if elsewhere := m.elsewhere(); elsewhere != "" {
			return wire.StatusRefused, elsewhere
		}
		return 0, ""
	case m.noRoom:
		return wire.StatusForming, m.fullAt(m.self) + ": it takes part when there is room"
	case m.stage == starting:
		return wire.StatusForming, "Cluster is forming: this node is starting"
	}
	if obstacle := m.former.Obstacle(); obstacle != "" {
		return wire.StatusForming, obstacle
	}
	return wire.StatusForming, m.former.Waiting()
}

// ask sends a Hello to every other founder and repeats the pledge, if there is one. What stands in
// the way is logged when it has changed since the last time.
func (m *Machine) ask() {
	for i, address := range m.former.Peers() {
		if address != m.founder.Address {
			// After the life's own record: a life that was seen and then forgotten would be pledged in vain.
			m.sendForming(address, 0, m.bornAt, m.former.Ask(i, m.random.Uint64()|1))
		}
	}
	outside := append(slices.Clone(m.contacts.hosts), m.contacts.callers...)
	slices.Sort(outside)
	for _, address := range slices.Compact(outside) {
		if !slices.Contains(m.former.Peers(), address) {
			m.sendForming(address, 0, m.bornAt, m.greeting())
		}
	}
	m.pledge()
	if status, reason := m.obstacle(); reason != m.logged {
		m.logged = reason
		if status == 0 {
			return
		}
		m.log("%s", reason)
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
	for _, f := range founding.Founders {
		if f.Address != m.founder.Address {
			m.sendForming(f.Address, f.Life, m.latest(), &wire.Pledge{Founding: founding})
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
			w.Decides, w.Missing = m.majority()
		}
	}
	m.out.Sends = append(m.out.Sends, Send{To: h.Address, After: max(m.bornAt, m.latest()), Message: message})
	m.callBack(h.Address)
}

func (m *Machine) welcomed(message *wire.Message, w *wire.Welcome) {
	switch {
	case message.To != m.founder.Life:
	case !m.stage.searches():
		m.hailedBy(message, w)
	case w.Challenge == m.contacts.challenge && slices.Contains(m.contacts.callers, w.Address):
		m.calledBack(message, w)
	case w.Challenge == m.contacts.challenge && slices.Contains(m.contacts.hosts, w.Address):
		if w.Formed {
			m.told(message, w)
		}
	case !m.former.Welcomed(message.From, w):
	case w.Formed:
		m.told(message, w)
	default:
		m.pledge()
	}
}

// hail asks the members that are not heard who they are: this life may be one that they do not listen
// to any more, and nobody else would tell it. One that has heard of nobody in its store asks all of VIEW: see elsewhere.
func (m *Machine) hail() {
	hello := m.greeting()
	alone := !m.contacts.reached
	for i := range m.configuration.Members {
		if i == m.self {
			continue
		}
		if m.detector.Up(i) {
			alone = false // or nobody knows yet
		}
		if !m.detector.Up(i) || m.peers[i].doubted {
			m.sendForming(m.addressOf(i), 0, m.adoptedAt, hello)
		}
	}
	if !alone {
		m.search()
		return
	}
	for _, address := range m.config.View {
		if m.configuration.MemberAt(address) < 0 {
			m.sendForming(address, 0, m.adoptedAt, hello)
		}
	}
}

// greeting asks a member of a store who it is. Its challenge is the same all the time: nobody is counted as a founder by
// the answer.
func (m *Machine) greeting() *wire.Hello {
	if m.contacts.challenge == 0 {
		m.contacts.challenge = m.random.Uint64() | 1
	}
	return &wire.Hello{Address: m.founder.Address, Challenge: m.contacts.challenge, View: m.config.View, ShardCount: m.config.ShardCount}
}

func (m *Machine) pledged(message *wire.Message, p *wire.Pledge) {
	if !m.stage.searches() || message.To != m.founder.Life {
		return // formed: whoever pledges still will be told so when it asks
	}
	m.former.Pledged(message.From, p.Founding)
	if formed, ok := m.former.Formed(); ok {
		m.form(formed)
	}
}

// form makes this node a founding member of the store.
func (m *Machine) form(founding view.Founding) {
	m.adopt(view.Found(founding))
	m.beginLog(founding.Founders)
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
