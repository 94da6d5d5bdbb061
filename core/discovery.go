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

// peerDiscovery tracks the addresses, besides the known members, to which this node sends Hello, either to find its
// cluster or to inform former members of their removal.
type peerDiscovery struct {
	*nodeEnv
	*journal
	*placement

	challenge uint64 // challenge of the Hello messages that newHello returns
	reached   bool   // a member of the cluster has been heard from since this boot
	wasAway   bool   // this node has restarted or was paused, and has not sent Hello to the members since

	nextRegular time.Duration // next regular heartbeat during a shutdown

	joinTargets  []string // members of the cluster that this node is joining
	helloSenders []string // senders of a Hello while this node has no cluster, most recent last

	foreignPeers  []foreignPeer
	formerMembers []formerMember // removed members that may not know of their removal
	nextSearch    time.Duration  // earliest time of the next Hello to them
}

// A node may return after all the members it knew have been replaced. It drops messages from the new members and does
// not know their addresses. So the members look for it, at the addresses of silent and former members, and send it
// the configuration (§11).

const (
	// heartbeatsPerSearch is the number of heartbeat intervals between Hello messages to former members. Most are gone
	// permanently, and the transport should be able to close their idle connections between attempts.
	heartbeatsPerSearch = 16
	// searchesBeforeBackoff is the number of Hello messages sent to a former member at the initial interval. After that
	// the interval doubles each time.
	searchesBeforeBackoff = 8
	// maxSearchBackoff is the longest interval between Hello messages to a former member, as a multiple of the initial
	// interval.
	maxSearchBackoff = 128
)

// formerMember is the address of a removed member.
type formerMember struct {
	address string
	rounds  int // search rounds since it was added
}

// isHelloDue reports whether the removed member f should be contacted in this round, to notify it of its removal. The
// attempts never end, because the node may come back at any time.
func (f *formerMember) isHelloDue() bool {
	late := f.rounds - searchesBeforeBackoff
	return late <= 0 || late&(late-1) == 0 || late%maxSearchBackoff == 0
}

// addFormerMembers adds addresses at which a removed node may still believe that it is a member.
func (d *peerDiscovery) addFormerMembers(addresses ...string) {
	for _, address := range addresses {
		if address != d.identity.Address && d.configuration.MemberAt(address) < 0 {
			d.forgetFormerMember(address)
			d.formerMembers = append(d.formerMembers, formerMember{address: address})
		}
	}
	d.formerMembers = slices.Delete(d.formerMembers, 0, max(0, len(d.formerMembers)-d.config.Limits.Formers))
}

// searchFormerMembers sends Hello to the former members, with exponential backoff, until each confirms that it is no
// longer a member.
func (d *peerDiscovery) searchFormerMembers() {
	if d.mono < d.nextSearch {
		return
	}
	d.scheduleNextFormerMemberSearch()
	d.formerMembers = slices.DeleteFunc(d.formerMembers, func(f formerMember) bool { return d.configuration.MemberAt(f.address) >= 0 })
	for i := range d.formerMembers {
		f := &d.formerMembers[i]
		if f.rounds++; f.isHelloDue() {
			d.sendToAddress(f.address, 0, d.adoptedAt, d.newHello())
		}
	}
}

func (d *peerDiscovery) scheduleNextFormerMemberSearch() {
	d.nextSearch = d.mono + heartbeatsPerSearch*d.config.HeartbeatInterval
}

// forgetFormerMember removes address from the former members that this node keeps trying to contact.
func (d *peerDiscovery) forgetFormerMember(address string) {
	d.formerMembers = slices.DeleteFunc(d.formerMembers, func(f formerMember) bool { return f.address == address })
}

// sendConfigurationToRemoved sends the current configuration to a node that is no longer a member, so that it learns of
// its removal.
func (d *peerDiscovery) sendConfigurationToRemoved(address string, incarnation view.IncarnationID) {
	d.sendWithClusterHeader(d.configuration, address, incarnation, d.latestPosition(), &wire.Configuration{Encoded: d.encoded})
}

// An initial member that has lost its data may belong to a cluster in which none of the nodes in its VIEW setting is
// left. A member that joined later still sends it Hello, because it sees it as down. So a node without a cluster sends
// Hello back to every node that has sent it one. Otherwise it could help to bootstrap a second cluster.

// addHelloSender remembers the sender of a Hello while this node has no cluster, so that the next round of Hello
// messages includes it even if VIEW does not.
func (d *peerDiscovery) addHelloSender(address string) {
	if !d.stage.isSeekingCluster() {
		return
	}
	d.forgetHelloSender(address)
	d.helloSenders = append(d.helloSenders, address)
	d.helloSenders = slices.Delete(d.helloSenders, 0, max(0, len(d.helloSenders)-d.config.Limits.Callers))
}

func (d *peerDiscovery) forgetHelloSender(address string) {
	d.helloSenders = slices.DeleteFunc(d.helloSenders, func(a string) bool { return a == address })
}

// markJoined ends the search for a cluster.
func (d *peerDiscovery) markJoined() { d.reached, d.joinTargets, d.helloSenders = true, nil, nil }

// scheduleRegularHeartbeatIfDue reports whether this heartbeat falls on the normal schedule, and if so schedules the
// next such heartbeat. A node that is shutting down sends heartbeats more often, but only to hand over its writes:
// Hello messages and catch-up requests keep their normal rate.
func (d *peerDiscovery) scheduleRegularHeartbeatIfDue() bool {
	if d.stopping && !d.wasAway && d.mono < d.nextRegular {
		return false
	}
	d.nextRegular = d.mono + d.config.HeartbeatInterval*7/8
	return true
}

// markAway makes the next heartbeat send Hello to all members, after a restart or a pause.
func (d *peerDiscovery) markAway() { d.wasAway = true }

// sendHelloToSilentMembers sends Hello to the members that are down. They may be ignoring this incarnation because it
// was removed, and it has no other way to find out. A node that has heard from no member sends Hello to all of VIEW;
// see wrongClusterMessage. After a restart or pause the node sends Hello to all members at once: if it was deleted
// meanwhile, it must learn that while its first writes are still waiting. Otherwise, distant members that have
// joined take turns; see sendSparseHeartbeats.
func (d *peerDiscovery) sendHelloToSilentMembers() {
	hello := d.newHello()
	alone := !d.reached
	for i := range d.configuration.Members {
		if d.addressOf(i) == d.identity.Address {
			continue
		}
		if d.detector.Up(i) {
			alone = false // up, or not yet suspected
		}
		if !d.detector.Up(i) && (d.incarnationOf(i) == 0 || !d.isDistant(i)) || d.wasAway {
			d.sendToAddress(d.addressOf(i), 0, d.adoptedAt, hello)
		}
	}
	d.wasAway = false
	if !alone {
		d.searchFormerMembers()
		return
	}
	for _, address := range d.config.View {
		if d.configuration.MemberAt(address) < 0 {
			d.sendToAddress(address, 0, d.adoptedAt, hello)
		}
	}
}

// newHello returns the Hello message with which this node asks a peer to identify itself once the cluster is
// bootstrapped. Its challenge (a nonce) can stay constant, because responses to it never make a node an initial member.
func (d *peerDiscovery) newHello() *wire.Hello {
	if d.challenge == 0 {
		d.challenge = d.random.Uint64() | 1
	}
	return &wire.Hello{Address: d.identity.Address, Challenge: d.challenge, View: d.config.View, ShardCount: d.config.ShardCount}
}

// notifyRemovedMembers sends the new configuration to the nodes that it removes, since they get no other messages from
// now on. It also adds them to the former members that are contacted periodically, in case this message is lost.
func (d *peerDiscovery) notifyRemovedMembers(old *view.Configuration) {
	if old == nil {
		d.scheduleNextFormerMemberSearch()
		d.addFormerMembers(d.config.View...)
		return
	}
	for i := range old.Members {
		gone := &old.Members[i]
		if gone.Life == 0 || d.configuration.MemberOf(gone.Life) >= 0 {
			continue
		}
		d.addFormerMembers(gone.Address)
		d.scheduleNextFormerMemberSearch()
		if d.detector.Up(i) {
			d.sendConfigurationToRemoved(gone.Address, gone.Life)
		}
	}
}

// addJoinTargets makes this node contact all members of the cluster that it is joining, even those that its VIEW
// setting omits, so that each learns that the previous incarnation at this address has lost its data. If half of the
// Raft voters have lost their data, the log continues only once all other voters know that. The current incarnation at
// an address can always attest to the loss, since incarnations at one address never overlap.
func (d *peerDiscovery) addJoinTargets(c *view.Configuration) {
	for _, address := range memberAddresses(c) {
		if !slices.Contains(d.joinTargets, address) {
			d.joinTargets = append(d.joinTargets, address)
		}
	}
}

// A node may be started with the records of a different cluster than its peers. No data gets mixed, since every
// message names its cluster, but the mistake would go unnoticed. So a node that cannot reach its own cluster queries
// its peers for their cluster ids.

// foreignPeer is a peer that responded as a member of another cluster.
type foreignPeer struct {
	address         string
	cluster         token.ClusterID
	listsOurAddress bool // that cluster has a member at this node's address
}

// addForeignPeer records that the node at address belongs to another cluster, if that address is a member of this
// cluster or is listed in the VIEW setting. It alerts the operator, whichever side is misconfigured.
func (d *peerDiscovery) addForeignPeer(address string, c *view.Configuration) {
	met := foreignPeer{address, c.Cluster, c.MemberAt(d.identity.Address) >= 0}
	asked := d.configuration.MemberAt(address) >= 0 || slices.Contains(d.config.View, address)
	if address == d.identity.Address || !asked || slices.Contains(d.foreignPeers, met) {
		return
	}
	before := d.wrongClusterMessage()
	d.forgetForeignPeer(address)
	d.foreignPeers = append(d.foreignPeers, met)
	slices.SortFunc(d.foreignPeers, func(a, b foreignPeer) int { return strings.Compare(a.address, b.address) })
	switch after := d.wrongClusterMessage(); {
	case after == "":
		d.alarm("%s belongs to cluster %016x, but this node belongs to cluster %016x, so they drop each other's messages. "+
			"One of them was started with the --data-dir or VIEW of another cluster",
			address, uint64(met.cluster), uint64(d.configuration.Cluster))
	case before == "":
		d.probe(ProbeElsewhere)
		d.alarm("%s", after)
	}
}

// markClusterReached records that a member of this node's cluster has been heard from.
func (d *peerDiscovery) markClusterReached(address string) {
	if d.wrongClusterMessage() != "" {
		d.log("reached %s, a member of this node's cluster %016x; this node is serving again", address, uint64(d.configuration.Cluster))
	}
	d.reached = true
	d.forgetForeignPeer(address)
}

// forgetForeignPeer removes address from the list of peers that are known to belong to another cluster.
func (d *peerDiscovery) forgetForeignPeer(address string) {
	d.foreignPeers = slices.DeleteFunc(d.foreignPeers, func(s foreignPeer) bool { return s.address == address })
}

func (d *peerDiscovery) forgetForeignPeers() { d.foreignPeers = nil }

// wrongClusterMessage returns a message if this node's records appear to belong to a different cluster than its peers,
// and "" otherwise. It returns "" if the node has heard from its own cluster since this boot, is its only member, or
// expects that cluster.
//
// Otherwise one foreign peer suffices if its cluster has a member at this node's address. Without that, most of VIEW
// must be foreign, so that one stray address cannot stop a partitioned node.
func (d *peerDiscovery) wrongClusterMessage() string {
	if len(d.foreignPeers) == 0 || d.reached || len(d.configuration.Members) == 1 || d.config.ExpectedCluster != 0 {
		return ""
	}
	claimed := false
	inView := 0
	for i := range d.foreignPeers {
		claimed = claimed || d.foreignPeers[i].listsOurAddress
		if slices.Contains(d.config.View, d.foreignPeers[i].address) {
			inView++
		}
	}
	if !claimed && 2*inView <= len(d.config.View)-1 {
		return ""
	}
	other := d.foreignPeers[0].cluster
	return fmt.Sprintf("The data directory of %s belongs to another cluster than its peers: no other member of its cluster %016x "+
		"responds, and %s in cluster %016x. Restart this node with its own --data-dir, or with an empty one to join that "+
		"cluster. The directory is unchanged",
		d.identity.Address, uint64(d.configuration.Cluster), d.describeForeignPeers(other), uint64(other))
}

// describeForeignPeers lists the addresses of the peers that belong to the given cluster, followed by "is" or "are",
// for use in a message.
func (d *peerDiscovery) describeForeignPeers(cluster token.ClusterID) string {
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
