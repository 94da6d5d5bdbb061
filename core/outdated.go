package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node that was away may return when nobody is left of those whom it knew. It takes nothing from those who came since,
// and cannot ask them, as it has never heard of them. So they look for it, at the addresses of members that are silent and
// of those that are members no more, and hand it the configuration.

const (
	// searchEvery is how many heartbeat intervals lie between two questions to former members: most are gone for good, and a
	// shell is to forget their connections in between.
	searchEvery = 16
	// eagerSearches is how many questions an address gets at that pace. After them each pause is twice the one before,
	eagerSearches = 8
	// up to so many times the first one.
	longestPause = 128
	// maxFormer bounds the addresses of former members that are asked; the latest ones are kept.
	maxFormer = 64
)

// former is the address of a member of before.
type former struct {
	address string
	rounds  int // of the search since it was noted
}

// isDue tells whether it is asked in this round. The search has no end: a node may return after any time.
func (f *former) isDue() bool {
	late := f.rounds - eagerSearches
	return late <= 0 || late&(late-1) == 0 || late%longestPause == 0
}

// noteFormer notes addresses that may have a node which takes itself for a member of the store and is none any more.
func (m *Machine) noteFormer(addresses ...string) {
	for _, address := range addresses {
		if address != m.founder.Address && m.configuration.MemberAt(address) < 0 {
			m.endSearch(address)
			m.contacts.formers = append(m.contacts.formers, former{address: address})
		}
	}
	m.contacts.formers = slices.Delete(m.contacts.formers, 0, max(0, len(m.contacts.formers)-maxFormer))
}

// search asks the former members ever more seldom who they are, each until it has said that it knows.
func (m *Machine) search() {
	if m.mono < m.contacts.nextSearch {
		return
	}
	m.deferSearch()
	m.contacts.formers = slices.DeleteFunc(m.contacts.formers, func(f former) bool { return m.configuration.MemberAt(f.address) >= 0 })
	for i := range m.contacts.formers {
		f := &m.contacts.formers[i]
		if f.rounds++; f.isDue() {
			m.sendForming(f.address, 0, m.adoptedAt, m.greeting())
		}
	}
}

func (m *Machine) deferSearch() {
	m.contacts.nextSearch = m.mono + searchEvery*m.config.HeartbeatInterval
}

// endSearch ends the search at an address.
func (m *Machine) endSearch(address string) {
	m.contacts.formers = slices.DeleteFunc(m.contacts.formers, func(f former) bool { return f.address == address })
}

// update hands the configuration to a peer that has answered with an older one of this store, or with none (epoch 0) though
// it founded the store.
func (m *Machine) update(address string, life view.LifeID, epoch uint64) {
	member := m.configuration.MemberOf(life)
	switch {
	case epoch >= m.configuration.Epoch || epoch == 0 && member < 0:
		m.endSearch(address)
	case member >= 0:
		m.compareEpochs(member, epoch)
	default:
		m.partWith(address, life)
	}
}

// admitted takes the configuration of a store that this life belongs to, or did, and has not heard of: it pledged the
// founding, or asked to be let in, and all whom it asked may be gone.
func (m *Machine) admitted(message *wire.Message) {
	handed, ok := message.Body.(*wire.Configuration)
	if !ok || message.To != m.founder.Life || m.knows(handed.Encoded) {
		return
	}
	r := codec.NewReader(handed.Encoded)
	c, told := view.ReadConfiguration(&r), m.stage == deleted
	if r.Close() == nil && c != nil && m.isKnownIn(c) && m.stage == deleted && !told {
		m.recordAddresses() // whom it is to ask from now on, after a restart as well
	}
}

// partWith hands the configuration to a life that is no member any more.
func (m *Machine) partWith(address string, life view.LifeID) {
	m.out.Sends = append(m.out.Sends, Send{To: address, After: m.latest(), Message: &wire.Message{
		Cluster: m.configuration.Cluster, Epoch: m.configuration.Epoch, From: m.founder.Life, To: life,
		Body: &wire.Configuration{Encoded: m.encoded},
	}})
}
