package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A node cannot apply replicated writes in the slots that a long transfer has yet to bring, and would receive them a
// second time with these slots. A deferral makes the writers leave them out, and the transfer gets their share of the
// link (§8). A lost or outdated deferral costs only time: a slot that misses a batch is repaired as usual.
//
// Only a transfer that fills its link gains from this. Any other would lose: deferred slots need more repairs, which hold
// the transfer back, and a slower transfer would defer more slots.

const (
	// deferralLifetime is the number of heartbeat intervals for which a deferral holds, unless another replaces it.
	deferralLifetime = 2
	// deferralLead is how many heartbeat intervals before its transfer a slot is no longer deferred. Its batches must be
	// flowing again when the source reads it.
	deferralLead = deferralLifetime + 1
)

// deferral holds the slots that this node leaves out of its batches for one peer.
type deferral struct {
	slots shard.Set
	until time.Duration
}

// sendDeferrals renews this node's deferrals. It names only slots in which a writer's stream is stalled, so that a
// transfer of other writes does not delay the stream.
func (sr *streamReceiver) sendDeferrals() {
	if sr.transfers.receiver.IsIdle() {
		return
	}
	later := sr.transfers.receiver.NotDueWithin(deferralLead*sr.config.HeartbeatInterval, sr.mono, sr.store.Applied())
	for i := 0; i < len(sr.streams) && !later.IsEmpty(); i++ {
		s := &sr.streams[i]
		slots := later.Intersect(new(s.stalledSlots(sr.store.Applied())))
		if writer := sr.configuration.MemberOf(s.life); writer >= 0 && sr.detector.Up(writer) && !slots.IsEmpty() {
			sr.sendToMember(writer, 0, &wire.Deferral{Slots: slots})
		}
	}
}

// stalledSlots returns the slots that are behind other slots in the stream s, or behind its buffer.
func (s *replicationStream) stalledSlots(applied causal.Coverage) (stalled shard.Set) {
	reached := uint64(0)
	if len(s.buffered) > 0 {
		reached = s.buffered[0].From
	}
	for i := range applied {
		reached = max(reached, applied[i].Vector.Get(s.replica))
	}
	for i := range applied {
		if applied[i].Vector.Get(s.replica) < reached {
			stalled = stalled.Union(&applied[i].Slots)
		}
	}
	return stalled
}
