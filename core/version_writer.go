package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// versionWriter stores the plain writes of this replica, and sends them to the other replicas.
type versionWriter struct {
	*nodeEnv
	*journal
	*placement
	*replicaState
}

// write stores the writes of a plain request, and replicates them in one batch, so that no replica has only some of them.
func (vw *versionWriter) write(r *apply.Result) {
	if len(r.Writes) == 0 {
		return
	}
	position := vw.markDirty()
	for i := range r.Writes {
		v := &r.Writes[i]
		t := v.Clock()
		if i >= r.Backdated && t.Millis() > vw.wall {
			vw.probe(ProbeClockFloor)
		}
		vw.clock.Observe(t)
		vw.useDot(v.Dot)
		vw.store.MarkReceived(&vw.serving.Slots, v.Dot.Seq-1, v.Dot)
		vw.mergeVersion(v, position)
	}
	vw.persistReplicaState()
	vw.replicateWrites(r.Writes, position)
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
