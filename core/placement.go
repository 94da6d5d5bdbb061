package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/internal/health"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// placement holds the current cluster configuration, and this node's role in it. Only its own methods assign its
// fields, but every component that embeds it can call them.
type placement struct {
	*nodeEnv
	configuration *view.Configuration // nil until this node belongs to a cluster
	encoded       []byte
	adoptedAt     Position           // log position of the configuration
	self          int                // index in configuration.Members
	own           []*view.Assignment // this incarnation's assignments
	serving       *view.Assignment   // the assignment that it serves and writes under, or nil
	servedShard   *view.Shard        // the shard that it serves, or nil
	replica       causal.ReplicaID   // replica id of serving, or zero
	active        shard.Set          // slots of the assignments that are active, and unsealedLogSlots
	recipients    []siblingReplica   // members that receive this node's writes
	sources       []siblingReplica   // other members that hold some of this node's slots
	others        []int              // other members that have an incarnation
	otherHosts    []int              // others, with one member for each address except that of this node
	peers         []peerState        // by member index
	detector      *view.Detector
	monitor       *health.Monitor // nil until this node belongs to a cluster
	serial        wire.Serial     // this node's boot number, and the last counter that it used
}

func (pl *placement) setConfiguration(c *view.Configuration, encoded []byte) {
	pl.configuration = c
	pl.encoded = encoded
	pl.self = c.MemberOf(pl.identity.Life)
}

func (pl *placement) markAdoptedAt(position Position) { pl.adoptedAt = position }

func (pl *placement) forgetConfiguration() {
	pl.configuration = nil
	pl.monitor = nil
}

func (pl *placement) addressOf(member int) string { return pl.configuration.Members[member].Address }

func (pl *placement) incarnationOf(member int) view.IncarnationID {
	return pl.configuration.Members[member].Life
}

// servesSlot reports whether this node is an owner of slot.
func (pl *placement) servesSlot(slot shard.Slot) bool {
	return pl.serving != nil && pl.serving.Slots.Has(slot)
}

// isPeerAvailable reports whether member is another node that is up and not shutting down.
func (pl *placement) isPeerAvailable(member int) bool {
	return member != pl.self && pl.detector.Up(member) && !pl.peers[member].stopping
}

func (pl *placement) canPeerAcceptWrites(member int) bool {
	return pl.isPeerAvailable(member) && !pl.peers[member].diskFull
}

// updateOwnAssignments recomputes from the configuration which shards are assigned to this node, and which one it
// serves.
func (pl *placement) updateOwnAssignments() {
	pl.own = pl.configuration.AssignmentsOf(pl.identity.Life)
	pl.serving = nil
	pl.servedShard = nil
	pl.replica = 0
	for _, a := range pl.own {
		if a.Stage == view.Serving {
			pl.serving = a
			pl.servedShard = pl.configuration.Shard(a.Shard)
			pl.replica = a.Replica
		}
	}
}

func (pl *placement) updateActiveSlots() {
	pl.active = pl.unsealedLogSlots()
	for _, a := range pl.own {
		if a.IsActive() {
			pl.active = pl.active.Union(&a.Slots)
		}
	}
}

// unsealedLogSlots returns the slots of the closed shard logs that may need this node's vote for their seal. The node
// must keep fetching the writes to these slots, even if it no longer serves them.
func (pl *placement) unsealedLogSlots() (slots shard.Set) {
	for i := range pl.configuration.Logs {
		if l := &pl.configuration.Logs[i]; l.Stage == view.Closed && !l.Fixed && !l.Dead && slices.Contains(l.Voters, pl.identity.Life) {
			slots = slots.Union(&l.Slots)
		}
	}
	return slots
}

// updateReplicationPeers recomputes which other members are replicas of some of this node's slots.
func (pl *placement) updateReplicationPeers(held shard.Set) {
	pl.others = pl.others[:0]
	pl.recipients = pl.recipients[:0]
	pl.sources = pl.sources[:0]
	pl.otherHosts = pl.otherHosts[:0]
	for i := range pl.configuration.Members {
		life := pl.incarnationOf(i)
		if i == pl.self || life == 0 {
			continue
		}
		pl.others = append(pl.others, i)
		if pl.addressOf(i) == pl.identity.Address {
			continue
		}
		if !pl.configuration.IsProxy(i) {
			pl.otherHosts = append(pl.otherHosts, i)
		}
		source := siblingReplica{member: i}
		listener := siblingReplica{member: i}
		for k := range pl.configuration.Assignments {
			a := &pl.configuration.Assignments[k]
			if a.Life != life {
				continue
			}
			common := a.Slots.Intersect(&held)
			source.slots = source.slots.Union(&common)
			if a.Stage == view.Serving {
				source.serves = source.serves.Union(&common)
			}
			if pl.serving != nil && a.IsActive() {
				common = a.Slots.Intersect(&pl.serving.Slots)
				listener.slots = listener.slots.Union(&common)
			}
		}
		if !source.slots.IsEmpty() {
			pl.sources = append(pl.sources, source)
		}
		if !listener.slots.IsEmpty() {
			pl.recipients = append(pl.recipients, listener)
		}
	}
}

// rebuildPeers rebuilds the per-member state after a configuration change. It keeps the state of the nodes that were
// already members.
func (pl *placement) rebuildPeers(old *view.Configuration) {
	members := pl.configuration.Members
	peers := make([]peerState, len(members))
	before := make([]int, len(members))
	for i := range members {
		before[i] = -1
		if old == nil || members[i].Life == 0 {
			continue
		}
		before[i] = old.MemberOf(members[i].Life)
		if before[i] >= 0 {
			peers[i] = pl.peers[before[i]]
			if old.Epoch != pl.configuration.Epoch {
				peers[i].beginEpoch()
			}
		}
	}
	pl.peers = peers
	pl.detector = view.NewDetector(len(members), pl.config.SuspectAfter, pl.mono).InheritFrom(pl.detector, before)
}

// sendToMember queues a message for a member. It is not sent until the write-ahead log is durable up to the position
// after.
func (pl *placement) sendToMember(member int, after Position, body wire.Body) {
	pl.fillAndSendMessage(new(wire.Message), member, pl.routeTo(member), after, body)
}

// broadcast is like sendProbe for all other members, with one allocation for most messages.
func (pl *placement) broadcast(body wire.Body) {
	messages := make([]wire.Message, len(pl.others))
	for i, member := range pl.others {
		pl.fillAndSendProbe(&messages[i], member, body)
	}
}

func (pl *placement) fillAndSendMessage(m *wire.Message, member int, route *wire.Route, after Position, body wire.Body) {
	to := &pl.configuration.Members[member]
	if to.Address == pl.identity.Address && member != pl.self {
		return // a member and its proxy never run at the same time
	}
	m.Cluster = pl.configuration.Cluster
	m.Epoch = pl.configuration.Epoch
	m.From = pl.identity.Life
	m.To = to.Life
	m.Body = body
	m.Route = route
	if route != nil {
		to = &pl.configuration.Members[pl.configuration.MemberOf(route.Via[0])]
	}
	pl.out.Sends = append(pl.out.Sends, OutgoingMessage{To: to.Address, After: max(after, pl.adoptedAt), Message: m})
}

// upAddresses returns the sorted addresses of the members that are up.
func (pl *placement) upAddresses() (addresses []string) {
	for i := range pl.configuration.Members {
		if pl.detector.Up(i) {
			addresses = append(addresses, pl.addressOf(i))
		}
	}
	return slices.Compact(addresses)
}

// downIncarnations returns the sorted incarnation ids of the members that are down. It returns ids rather than
// addresses, so that a later incarnation at the same address does not count as down.
func (pl *placement) downIncarnations() []view.IncarnationID {
	return pl.incarnationsWhere(func(i int) bool { return !pl.detector.Up(i) })
}

// incarnationsWhere returns the sorted incarnations of the members that have joined, and for which matches returns true.
func (pl *placement) incarnationsWhere(matches func(member int) bool) (incarnations []view.IncarnationID) {
	for i := range pl.configuration.Members {
		if life := pl.incarnationOf(i); life != 0 && matches(i) {
			incarnations = append(incarnations, life)
		}
	}
	slices.Sort(incarnations)
	return incarnations
}

// isMemberUpAt reports whether address belongs to a member that is up.
func (pl *placement) isMemberUpAt(address string) bool {
	i := pl.configuration.MemberAt(address)
	return i >= 0 && pl.detector.Up(i)
}

func (pl *placement) timeSinceHeardFrom(member int) time.Duration {
	if member == pl.self {
		return 0
	}
	return max(0, pl.mono-pl.detector.LastHeard(member))
}

func (pl *placement) isDiskFull(member int) bool {
	if member == pl.self {
		return pl.readOnly
	}
	return pl.peers[member].diskFull
}

// isRetired reports whether a replica id has retired: it makes no more writes, and every replica of its slots has all
// the writes that it made.
func (pl *placement) isRetired(replica causal.ReplicaID) bool {
	return pl.configuration.Assignment(replica) == nil
}

// memberOwnsReplicaID reports whether the replica id belongs to member.
func (pl *placement) memberOwnsReplicaID(member int, replica causal.ReplicaID) bool {
	a := pl.configuration.Assignment(replica)
	return a != nil && a.Life == pl.incarnationOf(member)
}

// replicaIfUpAndHoldsSlot returns member as a source for state transfers if it is up and is a replica of slot, and nil
// otherwise.
func (pl *placement) replicaIfUpAndHoldsSlot(member int, slot shard.Slot) *siblingReplica {
	for i := range pl.sources {
		if s := &pl.sources[i]; s.member == member && pl.detector.Up(member) && s.slots.Has(slot) {
			return s
		}
	}
	return nil
}

// replicaMembersFor returns the indexes of the members that serve the call's key, or are copying its shard in order to
// serve it.
func (pl *placement) replicaMembersFor(c *call) []int {
	return pl.configuration.Shard(pl.configuration.Layout.Owner(c.slot)).Members
}

// findMissingWriteInSlots returns a write to one of slots that the version vector need includes and the version vector
// have does not. It is like view.Configuration.Missing, for a set of slots that share the vector have. If the author of
// a write has lost its data, the cluster must first determine whether the write survived. Until then the write counts
// as missing only if includeUnsettled is set.
func (pl *placement) findMissingWriteInSlots(slots *shard.Set, have, need causal.Vector, includeUnsettled bool) (missing causal.Dot, ok bool) {
	for _, dot := range need {
		a := pl.configuration.Assignment(dot.Replica)
		if a == nil || have.Covers(dot) {
			continue
		}
		if !a.Fixed && (includeUnsettled || !a.Dead) && a.Slots.Intersects(slots) {
			return dot, true
		}
		for i := range a.Finals {
			counts := causal.Dot{Replica: dot.Replica, Seq: min(dot.Seq, a.Finals[i].Seq)}
			if a.Finals[i].Slots.Intersects(slots) && !have.Covers(counts) {
				return counts, true
			}
		}
	}
	return causal.Dot{}, false
}

// isCopyingOwnShard reports whether this node is still fetching the data of the shard that it is assigned to. Slots
// that it gains through a reshard do not count.
func (pl *placement) isCopyingOwnShard() bool {
	return slices.ContainsFunc(pl.own, func(a *view.Assignment) bool { return a.Stage == view.Learning && !a.Target })
}

// decodeConfiguration decodes a configuration. It returns nil if the data is malformed or belongs to another cluster.
func (pl *placement) decodeConfiguration(encoded []byte) *view.Configuration {
	r := codec.NewReader(encoded)
	c := view.ReadConfiguration(&r)
	if r.Close() != nil || c.Cluster != pl.configuration.Cluster {
		pl.probe(ProbeForeignMessage)
		return nil
	}
	return c
}

func memberAddresses(c *view.Configuration) []string {
	addresses := make([]string, len(c.Members))
	for i := range c.Members {
		addresses[i] = c.Members[i].Address
	}
	return slices.Compact(addresses)
}
