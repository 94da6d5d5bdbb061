package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
)

// replicaState are what a node holds, and what it says that it holds.
type replicaState struct {
	*env
	*journal
	*placement
	clock      hlc.Clock
	store      *store.Store
	written    uint64    // sequence number of the last write as replica
	complete   shard.Set // slots of which this node has once copied everything, or served
	advertised advertisedVector
}

// recordState persists have and the clock's floor; without the floor a restart with a slow clock
// would write below a version that is kept elsewhere.
func (rs *replicaState) recordState() {
	if rs.config.Volatile {
		rs.markDirty()
		return
	}
	rs.scratch = codec.AppendUint(rs.scratch[:0], uint64(rs.clock.Highest()))
	rs.scratch = shard.AppendSet(rs.scratch, &rs.complete)
	rs.scratch = causal.AppendCoverage(rs.scratch, rs.store.Have())
	rs.record(recordState, nil, rs.scratch)
}

// advanceClock has the clock be at a time or after it, after a restart as well, once the state at the position that it returns is durable.
func (rs *replicaState) advanceClock(t hlc.Time) Position {
	if t > rs.clock.Highest() && !rs.readOnly {
		rs.clock.Observe(t)
		rs.recordState()
	}
	return rs.latest()
}

// minTimestamp is a time that a write for a call would not be dated before.
func (rs *replicaState) minTimestamp(c *call) hlc.Time {
	return max(hlc.At(rs.wall), rs.clock.Highest()+1, c.context.Clock+1)
}

// lastWrite is the number of the last own write that the store has.
func (rs *replicaState) lastWrite() uint64 {
	if rs.serving == nil {
		return 0
	}
	slot, _ := rs.serving.Slots.First()
	return rs.store.Have().At(slot).Get(rs.replica)
}

// missingOf finds a write that others hold, in slots that this node keeps, and that is not here.
func (rs *replicaState) missingOf(othersHave causal.Coverage) (missing causal.Dot, slot shard.Slot, ok bool) {
	for i := range othersHave {
		theirs := &othersHave[i]
		for j := range rs.store.Have() {
			ours := &rs.store.Have()[j]
			if ours.Vector.CoversAll(theirs.Vector) || !ours.Slots.Intersects(&theirs.Slots) { // nearly always
				continue
			}
			common := ours.Slots.Intersect(&theirs.Slots)
			common = common.Intersect(&rs.active)
			common = common.Intersect(&rs.complete) // slots that are new here get a copy of everything
			if slot, ok = common.First(); !ok {
				continue
			}
			if missing, ok = rs.configuration.Missing(slot, ours.Vector, theirs.Vector); ok {
				return missing, slot, true
			}
		}
	}
	return causal.Dot{}, 0, false
}

// missingAnywhere returns a slot and a write that a context needs there and that is not here.
func (rs *replicaState) missingAnywhere(slots *shard.Set, needs causal.Vector) (slot shard.Slot, missing causal.Dot, waits bool) {
	if len(needs) == 0 {
		return 0, causal.Dot{}, false
	}
	for slot := range shard.Slot(shard.Slots) {
		if slots.Has(slot) {
			if missing, waits = rs.configuration.Missing(slot, rs.store.Have().At(slot), needs); waits {
				return slot, missing, true
			}
		}
	}
	return 0, causal.Dot{}, false
}

// advertisedVector is what this node may tell others that it holds: a state that is durable. It follows the state of now at some distance, as
// copying that for each position would cost more than it says.
type advertisedVector struct {
	have   causal.Coverage
	at     Position        // of the state that it shows
	next   causal.Coverage // the next one
	nextAt Position        // when it will be durable; zero: there is none
}

// update takes the state of now if all of it is durable, else the last one that was set aside for this. It tells whether there is
// something new.
func (c *advertisedVector) update(have causal.Coverage, position, durable Position) (news bool) {
	if c.nextAt != 0 && c.nextAt <= durable {
		c.have, c.next = c.next, c.have
		c.at, c.nextAt = c.nextAt, 0
		news = true
	}
	switch {
	case c.at == position:
	case position <= durable:
		c.have = have.CopyInto(c.have)
		c.at, c.nextAt = position, 0
		news = true
	case c.nextAt == 0:
		c.next = have.CopyInto(c.next)
		c.nextAt = position
	}
	return news
}

// drop takes slots out that are given up.
func (c *advertisedVector) drop(slots *shard.Set) {
	c.have, c.next = c.have.Drop(slots), c.next.Drop(slots)
}

// check compares the claim with the state of now, of which it may lag behind.
func (c *advertisedVector) check(have causal.Coverage, position, durable Position, gone func(causal.ReplicaID) bool) error {
	switch {
	case c.at > durable:
		return fmt.Errorf("this node tells of its state at position %d, and its disk is at %d", c.at, durable)
	case c.at == position && !c.have.Equal(have) || c.nextAt == position && position != 0 && !c.next.Equal(have):
		return fmt.Errorf("this node has %v, and tells that it has %v, or will tell %v", have, c.have, c.next)
	case !have.CoversAll(c.have.Clone().Forget(gone)):
		return fmt.Errorf("this node has %v, and tells that it has %v", have, c.have)
	}
	return nil
}
