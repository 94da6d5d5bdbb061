package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// trackDroppedWrites records which replicated writes this node discarded with message for lack of disk space or memory,
// so that it can detect when a key listing would be incomplete.
func (l *keyLister) trackDroppedWrites(message *wire.Message) {
	l.mayLackKeys = true
	b, ok := message.Body.(*wire.Batch)
	if ok && l.configuration != nil && message.Cluster == l.configuration.Cluster && message.To == l.identity.Life {
		l.missed.Epoch = max(l.missed.Epoch, message.Epoch)
		l.missed.Vector = l.missed.Vector.Raise(causal.Dot{Replica: b.Replica, Seq: b.To})
	}
}

// suspectMissingKeys makes the next listings check whether this node has dropped writes.
func (l *keyLister) suspectMissingKeys() { l.mayLackKeys = true }

// mayBeMissingKeys reports whether a listing could be incomplete because this node dropped writes while it was out of
// space. While it is out of space it cannot catch up, so it needs every write that the client or another owner is known
// to have. Afterwards it needs only the writes of the owners that can send them, and the request waits for its
// own dependencies as usual.
func (l *keyLister) mayBeMissingKeys(c *call) bool {
	if !l.mayLackKeys { // the common case
		return false
	}
	if l.isOutOfSpace() {
		l.missed.Merge(c.context)
	}
	if l.lacksKnownWrites() {
		// mayLackKeys stays set, so that the writes of an owner that is down count again when it returns.
		return l.isOutOfSpace() || l.lacksWritesOfUpOwners()
	}
	l.mayLackKeys, l.missed = false, causal.Context{}
	return false
}

// lacksKnownWrites adds the writes that the other owners have reported to l.missed, and reports whether any of them
// is missing here. An owner that has sent no heartbeat since this node started could have any write.
func (l *keyLister) lacksKnownWrites() bool {
	for i := range l.sources {
		s := &l.sources[i]
		p := &l.peers[s.member]
		if peerSlots := p.have.Slots(); !peerSlots.Contains(&s.serves) {
			return true
		}
		l.missed.Epoch = max(l.missed.Epoch, p.epoch)
		for j := range p.have {
			l.missed.Vector = l.missed.Vector.RaiseAll(p.have[j].Vector)
		}
	}
	return l.lacksWrites(&l.servedShard.Slots, l.missed.Vector) || l.missed.Epoch > l.configuration.Epoch
}

// lacksWritesOfUpOwners reports whether an owner that is up may have a write that is missing here. An owner
// whose disk hangs counts as down, since it may be unable to send the write or to serve the listing.
func (l *keyLister) lacksWritesOfUpOwners() bool {
	for i := range l.sources {
		s := &l.sources[i]
		if !l.detector.Up(s.member) || l.monitor.HasHangingDisk(s.member) {
			continue
		}
		p := &l.peers[s.member]
		if peerSlots := p.have.Slots(); !peerSlots.Contains(&s.serves) || p.epoch > l.configuration.Epoch {
			return true
		}
		for j := range p.have {
			if common := p.have[j].Slots.Intersect(&l.servedShard.Slots); l.lacksWrites(&common, p.have[j].Vector) {
				return true
			}
		}
		for _, dot := range l.missed.Vector { // a dropped batch can be newer than its sender's last heartbeat
			if l.memberOwnsReplicaID(s.member, dot.Replica) && l.lacksWrites(&l.servedShard.Slots, causal.Vector{dot}) {
				return true
			}
		}
	}
	return false
}

// lacksWrites reports whether a write of vector is missing in any of slots.
func (l *keyLister) lacksWrites(slots *shard.Set, vector causal.Vector) bool {
	_, _, lacks := l.findMissingDependency(slots, vector)
	return lacks
}
