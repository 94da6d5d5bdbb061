package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// versionWriter makes the plain writes of this replica: it numbers and stores them, and sends them to the other
// replicas.
type versionWriter struct {
	*nodeEnv
	*journal
	*placement
	*replicaState

	newVersionContext causal.Context  // reused for each write
	batchedWrites     []store.Version // writes collected by writeInOneBatch; nil outside it
}

// createVersion gives v this replica's next dot (replica id and sequence number), a timestamp and the causal context of
// c. It then stores v and replicates it.
func (vw *versionWriter) createVersion(c *call, v store.Version) (store.Version, Position) {
	dot := vw.nextDot()
	floor := max(vw.clock.Highest(), c.context.Clock)
	context := &vw.newVersionContext
	context.Epoch, context.Vector = vw.configuration.Epoch, append(context.Vector[:0], c.context.Vector...)
	context.Reached = c.context.Reached
	if c.isImport() {
		context.Clock = c.importTime
		vw.clock.Observe(c.importTime)
	} else {
		context.Clock = vw.clock.Next(vw.wall, c.context.Clock)
	}
	context.Vector = vw.configuration.RemoveRetiredReplicas(context.Vector.Raise(dot), context.Epoch)
	if !c.isImport() && context.Clock.Millis() > vw.wall && context.Clock == floor+1 {
		vw.probe(ProbeClockFloor)
	}
	v.Dot, v.Context = dot, causal.Pack(*context)
	position := vw.markDirty()
	vw.store.MarkReceived(&vw.serving.Slots, dot.Seq-1, dot)
	vw.mergeVersion(&v, position)
	if vw.batchedWrites != nil {
		vw.batchedWrites = append(vw.batchedWrites, v)
		return v, position
	}
	vw.persistReplicaState()
	vw.replicateWrites([]store.Version{v}, position)
	return v, position
}

// createAndReportVersion is like createVersion, and also reports the new version in Output.Accepted.
func (vw *versionWriter) createAndReportVersion(c *call, v store.Version) (store.Version, Position) {
	v, position := vw.createVersion(c, v)
	vw.out.Accepted = append(vw.out.Accepted, AcceptedWrite{Dot: v.Dot, Life: vw.identity.Life, Made: &v})
	return v, position
}

// writeInOneBatch calls write, and replicates the resulting writes in one batch, so that no replica has only some of
// them. They must be in one slot, and the first must have all dependencies of the others.
func (vw *versionWriter) writeInOneBatch(write func()) {
	vw.batchedWrites = make([]store.Version, 0, 2)
	write()
	vw.persistReplicaState()
	vw.replicateWrites(vw.batchedWrites, vw.latestPosition())
	vw.batchedWrites = nil
}

// writePart writes one key of a committed transaction. If the key already has a later write, it makes c depend on that
// write instead, so that no replica deletes the intent while it still has the old value.
func (vw *versionWriter) writePart(c *call, next store.Version, at hlc.Time) {
	next.Dot, next.Context = causal.Dot{Replica: vw.replica, Seq: vw.lastWriteSeq + 1}, causal.Pack(causal.Context{Clock: at})
	if current, _ := vw.store.Lookup(c.key); current != nil && store.MergeVersions(current, &next) == current {
		c.addDependencies(current.Context)
		return
	}
	vw.createAndReportVersion(&call{context: c.context, importTime: at}, next)
}

// replicateWrites sends this node's new writes to the other replicas that are up; the rest catch up when they return.
// The writes must be in one slot, and the slice is not retained. A replica that does not hold that slot, or has deferred
// it, gets an empty batch, so that it sees no gap in the sequence numbers.
func (vw *versionWriter) replicateWrites(writes []store.Version, position Position) {
	slot, first, last := shard.SlotOf(writes[0].Key), writes[0].Dot, writes[len(writes)-1].Dot
	var whole *wire.Batch
	for i := range vw.recipients {
		a := &vw.recipients[i]
		slots := vw.slotsToReplicate(a)
		if !vw.detector.Up(a.member) || slots.IsEmpty() {
			continue
		}
		b := whole
		if b == nil || b.Slots != slots {
			b = &wire.Batch{Replica: vw.replica, From: first.Seq - 1, To: last.Seq, Slots: slots}
			if slots.Has(slot) {
				b.Writes = slices.Clone(writes)
			}
			whole = b
		}
		vw.sendToMember(a.member, position, b)
	}
}

// slotsToReplicate returns the slots that a batch for the recipient to names.
func (vw *versionWriter) slotsToReplicate(to *siblingReplica) shard.Set {
	if d := &vw.peers[to.member].deferred; vw.mono < d.until {
		return to.slots.Minus(&d.slots)
	}
	return to.slots
}

func (vw *versionWriter) receiveDeferral(from int, d *wire.Deferral) {
	vw.peers[from].deferReplication(deferral{slots: d.Slots, until: vw.mono + deferralLifetime*vw.config.HeartbeatInterval})
}
