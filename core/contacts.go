package core

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// contacts are whom this node asks for its store, or for news of it, beside the members that it knows.
type contacts struct {
	*env
	*journal
	*place

	challenge uint64 // of the last question to the members
	reached   bool   // a member of the store has been heard of since this boot
	wasAway   bool   // this node has restarted or was paused, and has not greeted the members since

	nextUsual time.Duration // heartbeat, while this node stops

	hosts   []string // members of the store that this node is to join
	callers []string // who called while this node belongs to no store, the latest one last

	strangers  []stranger
	formers    []former      // members of before, which may not know
	nextSearch time.Duration // when one of them may be asked
}

// A node that was away may return when none of the members that it knew is left. It takes nothing from the new
// ones, and cannot ask them. So they look for it, at the addresses of silent members and of former members, and
// hand it the configuration.

const (
	// searchEvery is how many heartbeat intervals lie between two questions to former members: most are gone for good, and a
	// shell is to forget their connections in between.
	searchEvery = 16
	// eagerSearches is how many questions an address gets at that pace. After them each pause is twice the one before,
	eagerSearches = 8
	// up to so many times the first one.
	longestPause = 128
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
func (cs *contacts) noteFormer(addresses ...string) {
	for _, address := range addresses {
		if address != cs.founder.Address && cs.configuration.MemberAt(address) < 0 {
			cs.endSearch(address)
			cs.formers = append(cs.formers, former{address: address})
		}
	}
	cs.formers = slices.Delete(cs.formers, 0, max(0, len(cs.formers)-cs.config.Limits.Formers))
}

// search asks the former members ever more seldom who they are, each until it has said that it knows.
func (cs *contacts) search() {
	if cs.mono < cs.nextSearch {
		return
	}
	cs.deferSearch()
	cs.formers = slices.DeleteFunc(cs.formers, func(f former) bool { return cs.configuration.MemberAt(f.address) >= 0 })
	for i := range cs.formers {
		f := &cs.formers[i]
		if f.rounds++; f.isDue() {
			cs.sendTo(f.address, 0, cs.adoptedAt, cs.greeting())
		}
	}
}

func (cs *contacts) deferSearch() {
	cs.nextSearch = cs.mono + searchEvery*cs.config.HeartbeatInterval
}

// endSearch ends the search at an address.
func (cs *contacts) endSearch(address string) {
	cs.formers = slices.DeleteFunc(cs.formers, func(f former) bool { return f.address == address })
}

// updatePeer hands the configuration to a peer that has answered with an older one of this store, or with none (epoch 0) though
// it founded the store.
func (m *Machine) updatePeer(address string, life view.LifeID, epoch uint64) {
	member := m.configuration.MemberOf(life)
	switch {
	case epoch >= m.configuration.Epoch || epoch == 0 && member < 0:
		m.contacts.endSearch(address)
	case member >= 0:
		m.compareEpochs(member, epoch)
	default:
		m.contacts.sendRemoval(address, life)
	}
}

// sendRemoval hands the configuration to a life that is no member any more.
func (cs *contacts) sendRemoval(address string, life view.LifeID) {
	cs.sendAs(cs.configuration, address, life, cs.latest(), &wire.Configuration{Encoded: cs.encoded})
}

// A founder that lost its memory may belong to a store of which its VIEW names no member that remembers. A later
// member greets it, as it misses the founder. So a node that belongs to no store asks every caller back, or it
// would help to found a second store.

// noteCaller notes who called, to ask it with the next round unless VIEW names it.
func (cs *contacts) noteCaller(address string) {
	if !cs.stage.searches() {
		return
	}
	cs.callers = append(slices.DeleteFunc(cs.callers, func(a string) bool { return a == address }), address)
	cs.callers = slices.Delete(cs.callers, 0, max(0, len(cs.callers)-cs.config.Limits.Callers))
}

// isUsualBeat tells whether this heartbeat is one at the usual pace. A node that stops beats faster,
// for its handover alone: it greets, and asks for what it has missed, no more often than before.
func (cs *contacts) isUsualBeat() bool {
	if cs.stopping && !cs.wasAway && cs.mono < cs.nextUsual {
		return false
	}
	cs.nextUsual = cs.mono + cs.config.HeartbeatInterval*7/8
	return true
}

// greetSilent asks the members that are not heard who they are: this life may be one that they do not listen
// to any more, and nobody else would tell it. One that has heard of nobody in its store asks all of VIEW: see wrongStore.
// A node that was away asks all members at once: if it was deleted meanwhile, it must learn that while its first writes still wait.
func (cs *contacts) greetSilent() {
	hello := cs.greeting()
	alone := !cs.reached
	for i := range cs.configuration.Members {
		if i == cs.self {
			continue
		}
		if cs.detector.Up(i) {
			alone = false // or nobody knows yet
		}
		if !cs.detector.Up(i) || cs.peers[i].unverified || cs.wasAway {
			cs.sendTo(cs.addressOf(i), 0, cs.adoptedAt, hello)
		}
	}
	cs.wasAway = false
	if !alone {
		cs.search()
		return
	}
	for _, address := range cs.config.View {
		if cs.configuration.MemberAt(address) < 0 {
			cs.sendTo(address, 0, cs.adoptedAt, hello)
		}
	}
}

// greeting asks a member of a store who it is. Its challenge is the same all the time: nobody is counted as a founder by
// the answer.
func (cs *contacts) greeting() *wire.Hello {
	if cs.challenge == 0 {
		cs.challenge = cs.random.Uint64() | 1
	}
	return &wire.Hello{Address: cs.founder.Address, Challenge: cs.challenge, View: cs.config.View, ShardCount: cs.config.ShardCount}
}

// dismissRemoved tells the lives that are members no more: nobody else will speak to them. Those that do not hear it now are
// looked for.
func (cs *contacts) dismissRemoved(old *view.Configuration) {
	if old == nil {
		cs.deferSearch()
		cs.noteFormer(cs.config.View...)
		return
	}
	for i := range old.Members {
		gone := &old.Members[i]
		if gone.Life == 0 || cs.configuration.MemberOf(gone.Life) >= 0 {
			continue
		}
		cs.noteFormer(gone.Address)
		cs.deferSearch()
		if cs.detector.Up(i) {
			cs.sendRemoval(gone.Address, gone.Life)
		}
	}
}

// introduce has all members of the store that this life is to join asked, whoever its VIEW names, so that each hears that
// the life before it is over: where half of the voters forgot, the log goes on once all others know. The life that runs at an
// address can vouch for that at any time, since one life follows the other there.
func (cs *contacts) introduce(c *view.Configuration) {
	for _, address := range addressesOf(c) {
		if !slices.Contains(cs.hosts, address) {
			cs.hosts = append(cs.hosts, address)
		}
	}
}

// A node may be started with the records of another store than that of its peers. Nothing of them mixes, since every
// message names its store; but nobody would tell the operator. So a node that cannot reach its own store asks its
// peers who they are.

// stranger is a peer that has answered as a member of another store.
type stranger struct {
	address string
	cluster token.ClusterID
	claims  bool // that store has a member at the address of this node
}

// receiveGreeting takes the answer of a peer that was asked who it is.
func (m *Machine) receiveGreeting(message *wire.Message, w *wire.Welcome) {
	switch {
	case w.Challenge != m.contacts.challenge || message.From == m.founder.Life:
	case !w.Formed:
		m.contacts.forgetStranger(w.Address)
		if m.configuration.HasEnded(message.From) && !slices.ContainsFunc(w.View, m.isUpAt) {
			m.contacts.sendRemoval(w.Address, message.From) // it asks nobody who could tell it that it was deleted
			return
		}
		m.updatePeer(w.Address, message.From, 0)
	case message.Cluster == m.configuration.Cluster:
		m.contacts.noteReached(w.Address)
		if i := m.configuration.MemberOf(message.From); i >= 0 && m.peers[i].unverified {
			m.peers[i].stopping, m.peers[i].unverified = false, false
		}
		m.learnOfStore(message, w)
		if m.configuration != nil {
			m.updatePeer(w.Address, message.From, message.Epoch)
		}
	case m.contacts.reached && m.configuration.MemberAt(w.Address) < 0:
		m.contacts.endSearch(w.Address) // a former member, which belongs elsewhere by now
	case !m.contacts.reached && m.isUpAt(w.Address): // the members of the own store have had no time to answer yet
	default:
		m.learnOfStore(message, w)
	}
}

// meetStranger notes a peer of another store, if it is one of those that this node asks. The operator is told,
// whichever side is wrong.
func (cs *contacts) meetStranger(address string, c *view.Configuration) {
	met := stranger{address, c.Cluster, c.MemberAt(cs.founder.Address) >= 0}
	asked := cs.configuration.MemberAt(address) >= 0 || slices.Contains(cs.config.View, address)
	if address == cs.founder.Address || !asked || slices.Contains(cs.strangers, met) {
		return
	}
	before := cs.wrongStore()
	cs.forgetStranger(address)
	cs.strangers = append(cs.strangers, met)
	slices.SortFunc(cs.strangers, func(a, b stranger) int { return strings.Compare(a.address, b.address) })
	switch after := cs.wrongStore(); {
	case after == "":
		cs.alarm("%s is of store %016x, this node is of store %016x: each drops what the other sends. "+
			"One of them was started with the --data-dir, or the VIEW, of another store",
			address, uint64(met.cluster), uint64(cs.configuration.Cluster))
	case before == "":
		cs.probe(ProbeElsewhere)
		cs.alarm("%s", after)
	}
}

// noteReached notes that a member of this node's store is there.
func (cs *contacts) noteReached(address string) {
	if cs.wrongStore() != "" {
		cs.log("%s belongs to store %016x as this node does, which serves again", address, uint64(cs.configuration.Cluster))
	}
	cs.reached = true
	cs.forgetStranger(address)
}

// forgetStranger forgets that a peer belonged to another store.
func (cs *contacts) forgetStranger(address string) {
	cs.strangers = slices.DeleteFunc(cs.strangers, func(s stranger) bool { return s.address == address })
}

// wrongStore says in a sentence that the records of this node are those of another store than its peers', "" if they do
// not seem to be. A node that has heard of its own store since this boot knows better, whoever else answers, and so does
// one that is all of its store. Else the word of one peer will do whose store has a member at this very address; or it
// takes most of VIEW, so that a stray address in it cannot stop a node that is cut off.
func (cs *contacts) wrongStore() string {
	if len(cs.strangers) == 0 || cs.reached || len(cs.configuration.Members) == 1 {
		return ""
	}
	claimed, inView := false, 0
	for i := range cs.strangers {
		claimed = claimed || cs.strangers[i].claims
		if slices.Contains(cs.config.View, cs.strangers[i].address) {
			inView++
		}
	}
	if !claimed && 2*inView <= len(cs.config.View)-1 {
		return ""
	}
	other := cs.strangers[0].cluster
	return fmt.Sprintf("The data directory of %s belongs to another store than its peers: it is of store %016x, "+
		"of which nobody else answers, and %s of store %016x. Stop this node, and start it with its own --data-dir; "+
		"or with an empty one, and it joins that store without memory. This one is as it was",
		cs.founder.Address, uint64(cs.configuration.Cluster), cs.strangersOf(other), uint64(other))
}

// strangersOf names the peers of another store.
func (cs *contacts) strangersOf(cluster token.ClusterID) string {
	var addresses []string
	for _, s := range cs.strangers {
		if s.cluster == cluster {
			addresses = append(addresses, s.address)
		}
	}
	if len(addresses) == 1 {
		return addresses[0] + " is"
	}
	return strings.Join(addresses, ", ") + " are"
}
