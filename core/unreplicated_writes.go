package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// unreplicatedSlots returns the slots in which no other owner has all the writes that this node has. It also reports
// whether another replica that could fetch these writes is up.
func (rs *replicaState) unreplicatedSlots() (unreplicated shard.Set, siblingAvailable bool) {
	for i := range rs.store.Applied() {
		p := &rs.store.Applied()[i]
		if left := rs.slotsWithUnconfirmedWrites(&p.Slots, p.Vector); len(p.Vector) > 0 || rs.store.LiveKeyCountIn(&left) > 0 {
			unreplicated = unreplicated.Union(&left)
		}
	}
	for i := range rs.sources {
		siblingAvailable = siblingAvailable || rs.isPeerAvailable(rs.sources[i].member) && rs.sources[i].slots.Intersects(&unreplicated)
	}
	return unreplicated, siblingAvailable
}

// slotsWithUnconfirmedWrites returns those of slots in which no other available owner has confirmed that it has all
// writes in the version vector have.
func (rs *replicaState) slotsWithUnconfirmedWrites(slots *shard.Set, have causal.Vector) shard.Set {
	left := *slots
	for i := range rs.sources {
		s := &rs.sources[i]
		if !rs.isPeerAvailable(s.member) {
			continue
		}
		peerHas := rs.peers[s.member].durableCoverage()
		for j := range peerHas {
			common := peerHas[j].Slots.Intersect(&left)
			common = common.Intersect(&s.serves)
			if slot, ok := common.First(); ok {
				if _, lacks := rs.configuration.Missing(slot, peerHas[j].Vector, have); !lacks {
					left = left.Minus(&common)
				}
			}
		}
	}
	return left
}

// checkUnreplicatedSlots returns an error if this node claims to have unreplicated writes although it has no writes at
// all.
func (rs *replicaState) checkUnreplicatedSlots() error {
	written := rs.store.LiveKeyCount() > 0
	for _, p := range rs.store.Applied() {
		written = written || len(p.Vector) > 0
	}
	if alone, _ := rs.unreplicatedSlots(); !written && !alone.IsEmpty() {
		return fmt.Errorf("this node has applied no writes at all, but claims to be the only holder of writes in %s", formatCount(alone.Len(), "slot"))
	}
	return nil
}
