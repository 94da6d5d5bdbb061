package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// pickOwner picks another member that serves the call's shard and is up, preferably in the same zone or region. A key
// always gets the same member unless that one is down or clearly worse than another, and each retry (counted by tries)
// gets the next one. A command goes to the presumed leader. A member with a full disk gets no writes. Since it may lag,
// it gets reads only if no other owner is up.
//
// The result owner is -1 if all owners are down or, for a write, if none has disk space. full is an owner that was
// skipped for its full disk, or -1.
func (pl *placement) pickOwner(c *call, tries int) (owner, full int) {
	members := pl.configuration.Shard(c.shard).Serving
	start := pl.nearestFrom(members, int(c.slot)) + tries
	owner, full = -1, -1
	if c.needsQuorum() {
		start = max(0, slices.IndexFunc(members, pl.isInLeaderRegion)) // this owner usually leads the log
		if i := slices.IndexFunc(members, func(i int) bool { return pl.peers[i].leads && pl.canPeerAcceptWrites(i) }); i >= 0 {
			owner = members[i]
		}
	}
	for i := range members {
		member := members[(start+i)%len(members)]
		switch {
		case !pl.isPeerAvailable(member):
		case pl.peers[member].diskFull:
			if full < 0 && owner < 0 {
				full = member
			}
		case owner < 0 || tries == 0 && pl.isWorseThan(owner, member),
			tries > 0 && pl.incarnationOf(owner) == c.lastForwardTarget():
			owner = member
		}
	}
	if owner >= 0 || c.op.Writes() || c.isQuorumRead() {
		return owner, full
	}
	return full, full
}

// siblingWithSpace returns the owner that takes over the write c because this owner's disk is low, or -1.
func (pl *placement) siblingWithSpace(c *call) int {
	if !pl.lowDisk {
		return -1
	}
	owner, _ := pl.pickOwner(c, 0)
	if owner < 0 || pl.hasLowDisk(owner) {
		return -1
	}
	return owner
}

// arbiterOf picks a replica of a slot that can write. It returns zero if none is up.
func (pl *placement) arbiterOf(slot shard.Slot) causal.ReplicaID {
	c := &call{op: wire.OpStep, slot: slot, shard: pl.configuration.Layout.Owner(slot)}
	owner, _ := pl.pickOwner(c, 0)
	if pl.servesSlot(slot) && !pl.readOnly && pl.siblingWithSpace(c) < 0 {
		owner = pl.self
	}
	if owner < 0 {
		return 0
	}
	return pl.configuration.Members[owner].Replica
}

// learnLeader handles a message of a log in which this node does not vote, and reports whether it has named the leader
// of a shard. A hint that is out of date costs one relay, which brings a new one.
func (pl *placement) learnLeader(message shardlog.Message) bool {
	ack, ok := message.(*wire.LogAck)
	if !ok || ack.Leader == 0 {
		return false
	}
	l := pl.configuration.Log(ack.Log)
	if l == nil || l.Stage != view.Serving || slices.Contains(l.Voters, pl.identity.Life) {
		return false
	}
	for voter := range l.Voters {
		if member := pl.configuration.MemberOf(l.Voters[voter]); member >= 0 {
			pl.peers[member].setLeads(l.Voters[voter] == ack.Leader)
		}
	}
	return true
}
