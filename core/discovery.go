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

// discovery are whom this node asks for its store, or for news of it, beside the members that it knows.
type discovery struct {
	*env
	*journal
	*placement

	challenge uint64 // of the last question to the members
	reached   bool   // a member of the store has been heard of since this boot
	wasAway   bool   // this node has restarted or was paused, and has not greeted the members since

	nextRegular time.Duration // heartbeat, while this node stops

	joinTargets []string // members of the store that this node is to join
	callers     []string // who called while this node belongs to no store, the latest one last

	foreignPeers  []foreignPeer
	formerMembers []formerMember // members of before, which may not know
	nextSearch    time.Duration  // when one of them may be asked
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
	maxSearchBackoff = 128
)

// formerMember is the address of a member of before.
type formerMember struct {
	address string
	rounds  int // of the search since it was noted
}

// isDue tells whether it is asked in this round. The search has no end: a node may return after any time.
func (f *formerMember) isDue() bool {
	late := f.rounds - eagerSearches
	return late <= 0 || late&(late-1) == 0 || late%maxSearchBackoff == 0
}

// noteFormer notes addresses that may have a node which takes itself for a member of the store and is none any more.
func (d *discovery) noteFormer(addresses ...string) {
	for _, address := range addresses {
		if address != d.identity.Address && d.configuration.MemberAt(address) < 0 {
			d.endSearch(address)
			d.formerMembers = append(d.formerMembers, formerMember{address: address})
		}
	}
	d.formerMembers = slices.Delete(d.formerMembers, 0, max(0, len(d.formerMembers)-d.config.Limits.Formers))
}

// search asks the former members ever more seldom who they are, each until it has said that it knows.
func (d *discovery) search() {
	if d.mono < d.nextSearch {
		return
	}
	d.deferSearch()
	d.formerMembers = slices.DeleteFunc(d.formerMembers, func(f formerMember) bool { return d.configuration.MemberAt(f.address) >= 0 })
	for i := range d.formerMembers {
		f := &d.formerMembers[i]
		if f.rounds++; f.isDue() {
			d.sendTo(f.address, 0, d.adoptedAt, d.greeting())
		}
	}
}

func (d *discovery) deferSearch() {
	d.nextSearch = d.mono + searchEvery*d.config.HeartbeatInterval
}

// endSearch ends the search at an address.
func (d *discovery) endSearch(address string) {
	d.formerMembers = slices.DeleteFunc(d.formerMembers, func(f formerMember) bool { return f.address == address })
}

// updatePeer hands the configuration to a peer that has answered with an older one of this store, or with none (epoch 0) though
// it founded the store.
func (m *Machine) updatePeer(address string, life view.LifeID, epoch uint64) {
	member := m.configuration.MemberOf(life)
	switch {
	case epoch >= m.configuration.Epoch || epoch == 0 && member < 0:
		m.discovery.endSearch(address)
	case member >= 0:
		m.compareEpochs(member, epoch)
	default:
		m.discovery.sendRemoval(address, life)
	}
}

// sendRemoval hands the configuration to a life that is no member any more.
func (d *discovery) sendRemoval(address string, life view.LifeID) {
	d.sendAs(d.configuration, address, life, d.latest(), &wire.Configuration{Encoded: d.encoded})
}

// A founder that lost its memory may belong to a store of which its VIEW names no member that remembers. A later
// member greets it, as it misses the founder. So a node that belongs to no store asks every caller back, or it
// would help to found a second store.

// noteCaller notes who called, to ask it with the next round unless VIEW names it.
func (d *discovery) noteCaller(address string) {
	if !d.stage.searches() {
		return
	}
	d.callers = append(slices.DeleteFunc(d.callers, func(a string) bool { return a == address }), address)
	d.callers = slices.Delete(d.callers, 0, max(0, len(d.callers)-d.config.Limits.Callers))
}

// isRegularHeartbeat tells whether this heartbeat is one at the usual pace. A node that stops beats faster,
// for its handover alone: it greets, and asks for what it has missed, no more often than before.
func (d *discovery) isRegularHeartbeat() bool {
	if d.stopping && !d.wasAway && d.mono < d.nextRegular {
		return false
	}
	d.nextRegular = d.mono + d.config.HeartbeatInterval*7/8
	return true
}

// greetSilent asks the members that are not heard who they are: this life may be one that they do not listen
// to any more, and nobody else would tell it. One that has heard of nobody in its store asks all of VIEW: see wrongCluster.
// A node that was away asks all members at once: if it was deleted meanwhile, it must learn that while its first writes still wait.
func (d *discovery) greetSilent() {
	hello := d.greeting()
	alone := !d.reached
	for i := range d.configuration.Members {
		if i == d.self {
			continue
		}
		if d.detector.Up(i) {
			alone = false // or nobody knows yet
		}
		if !d.detector.Up(i) || d.peers[i].unverified || d.wasAway {
			d.sendTo(d.addressOf(i), 0, d.adoptedAt, hello)
		}
	}
	d.wasAway = false
	if !alone {
		d.search()
		return
	}
	for _, address := range d.config.View {
		if d.configuration.MemberAt(address) < 0 {
			d.sendTo(address, 0, d.adoptedAt, hello)
		}
	}
}

// greeting asks a member of a store who it is. Its challenge is the same all the time: nobody is counted as a founder by
// the answer.
func (d *discovery) greeting() *wire.Hello {
	if d.challenge == 0 {
		d.challenge = d.random.Uint64() | 1
	}
	return &wire.Hello{Address: d.identity.Address, Challenge: d.challenge, View: d.config.View, ShardCount: d.config.ShardCount}
}

// notifyRemoved tells the lives that are members no more: nobody else will speak to them. Those that do not hear it now are
// looked for.
func (d *discovery) notifyRemoved(old *view.Configuration) {
	if old == nil {
		d.deferSearch()
		d.noteFormer(d.config.View...)
		return
	}
	for i := range old.Members {
		gone := &old.Members[i]
		if gone.Life == 0 || d.configuration.MemberOf(gone.Life) >= 0 {
			continue
		}
		d.noteFormer(gone.Address)
		d.deferSearch()
		if d.detector.Up(i) {
			d.sendRemoval(gone.Address, gone.Life)
		}
	}
}

// addJoinTargets has all members of the store that this life is to join asked, whoever its VIEW names, so that each hears that
// the life before it is over: where half of the voters forgot, the log goes on once all others know. The life that runs at an
// address can vouch for that at any time, since one life follows the other there.
func (d *discovery) addJoinTargets(c *view.Configuration) {
	for _, address := range addressesOf(c) {
		if !slices.Contains(d.joinTargets, address) {
			d.joinTargets = append(d.joinTargets, address)
		}
	}
}

// A node may be started with the records of another store than that of its peers. Nothing of them mixes, since every
// message names its store; but nobody would tell the operator. So a node that cannot reach its own store asks its
// peers who they are.

// foreignPeer is a peer that has answered as a member of another store.
type foreignPeer struct {
	address string
	cluster token.ClusterID
	claims  bool // that store has a member at the address of this node
}

// receiveGreeting takes the answer of a peer that was asked who it is.
func (m *Machine) receiveGreeting(message *wire.Message, w *wire.Welcome) {
	switch {
	case w.Challenge != m.discovery.challenge || message.From == m.identity.Life:
	case !w.Formed:
		m.discovery.forgetForeignPeer(w.Address)
		if m.configuration.HasEnded(message.From) && !slices.ContainsFunc(w.View, m.isUpAt) {
			m.discovery.sendRemoval(w.Address, message.From) // it asks nobody who could tell it that it was deleted
			return
		}
		m.updatePeer(w.Address, message.From, 0)
	case message.Cluster == m.configuration.Cluster:
		m.discovery.noteReached(w.Address)
		if i := m.configuration.MemberOf(message.From); i >= 0 && m.peers[i].unverified {
			m.peers[i].stopping, m.peers[i].unverified = false, false
		}
		m.learnOfCluster(message, w)
		if m.configuration != nil {
			m.updatePeer(w.Address, message.From, message.Epoch)
		}
	case m.discovery.reached && m.configuration.MemberAt(w.Address) < 0:
		m.discovery.endSearch(w.Address) // a former member, which belongs elsewhere by now
	case !m.discovery.reached && m.isUpAt(w.Address): // the members of the own store have had no time to answer yet
	default:
		m.learnOfCluster(message, w)
	}
}

// noteForeignPeer notes a peer of another store, if it is one of those that this node asks. The operator is told,
// whichever side is wrong.
func (d *discovery) noteForeignPeer(address string, c *view.Configuration) {
	met := foreignPeer{address, c.Cluster, c.MemberAt(d.identity.Address) >= 0}
	asked := d.configuration.MemberAt(address) >= 0 || slices.Contains(d.config.View, address)
	if address == d.identity.Address || !asked || slices.Contains(d.foreignPeers, met) {
		return
	}
	before := d.wrongCluster()
	d.forgetForeignPeer(address)
	d.foreignPeers = append(d.foreignPeers, met)
	slices.SortFunc(d.foreignPeers, func(a, b foreignPeer) int { return strings.Compare(a.address, b.address) })
	switch after := d.wrongCluster(); {
	case after == "":
		d.alarm("%s is of store %016x, this node is of store %016x: each drops what the other sends. "+
			"One of them was started with the --data-dir, or the VIEW, of another store",
			address, uint64(met.cluster), uint64(d.configuration.Cluster))
	case before == "":
		d.probe(ProbeElsewhere)
		d.alarm("%s", after)
	}
}

// noteReached notes that a member of this node's store is there.
func (d *discovery) noteReached(address string) {
	if d.wrongCluster() != "" {
		d.log("%s belongs to store %016x as this node does, which serves again", address, uint64(d.configuration.Cluster))
	}
	d.reached = true
	d.forgetForeignPeer(address)
}

// forgetForeignPeer forgets that a peer belonged to another store.
func (d *discovery) forgetForeignPeer(address string) {
	d.foreignPeers = slices.DeleteFunc(d.foreignPeers, func(s foreignPeer) bool { return s.address == address })
}

// wrongCluster says in a sentence that the records of this node are those of another store than its peers', "" if they do
// not seem to be. A node that has heard of its own store since this boot knows better, whoever else answers, and so does
// one that is all of its store. Else the word of one peer will do whose store has a member at this very address; or it
// takes most of VIEW, so that a stray address in it cannot stop a node that is cut off.
func (d *discovery) wrongCluster() string {
	if len(d.foreignPeers) == 0 || d.reached || len(d.configuration.Members) == 1 {
		return ""
	}
	claimed, inView := false, 0
	for i := range d.foreignPeers {
		claimed = claimed || d.foreignPeers[i].claims
		if slices.Contains(d.config.View, d.foreignPeers[i].address) {
			inView++
		}
	}
	if !claimed && 2*inView <= len(d.config.View)-1 {
		return ""
	}
	other := d.foreignPeers[0].cluster
	return fmt.Sprintf("The data directory of %s belongs to another store than its peers: it is of store %016x, "+
		"of which nobody else answers, and %s of store %016x. Stop this node, and start it with its own --data-dir; "+
		"or with an empty one, and it joins that store without memory. This one is as it was",
		d.identity.Address, uint64(d.configuration.Cluster), d.describeForeignPeers(other), uint64(other))
}

// describeForeignPeers names the peers of another store.
func (d *discovery) describeForeignPeers(cluster token.ClusterID) string {
	var addresses []string
	for _, s := range d.foreignPeers {
		if s.cluster == cluster {
			addresses = append(addresses, s.address)
		}
	}
	if len(addresses) == 1 {
		return addresses[0] + " is"
	}
	return strings.Join(addresses, ", ") + " are"
}
