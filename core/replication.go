package core

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// streamReceiver applies the writes that other replicas send, in causal order.
type streamReceiver struct {
	*nodeEnv
	*placement
	*replicaState
	clocks    *clockTracker
	transfers *transferManager
	collector *tombstoneCollector
	losses    *lossDetector
	router    *callRouter

	streams []replicationStream // one for each replica id that may write to the slots of this node
}

func (sr *streamReceiver) replicationStreamOf(replica causal.ReplicaID) *replicationStream {
	for i := range sr.streams {
		if sr.streams[i].replica == replica {
			return &sr.streams[i]
		}
	}
	return nil
}

// receiveBatch handles a batch of replicated writes. Batches are never resent, so if an earlier one is missing, this
// node starts a repair (an incremental state transfer).
func (sr *streamReceiver) receiveBatch(from int, b *wire.Batch) {
	s := sr.replicationStreamOf(b.Replica)
	if s == nil || sr.incarnationOf(from) != s.life {
		sr.probe(ProbeForeignMessage)
		return
	}
	b = sr.restrictBatchToOwnSlots(b)
	if b.Slots.IsEmpty() {
		sr.probe(ProbeSlotSet) // the batch names none of this node's slots, so it must not advance the applied vector
		return
	}
	if !sr.lacksBatch(b) {
		sr.probe(ProbeStreamRepeated)
		return
	}
	if sr.configuration.Assignment(b.Replica).Stage == view.Closed {
		sr.probe(ProbeUnawareOwner) // the writer's last sequence number will include this write
	}
	if !s.insert(b) {
		sr.probe(ProbeStreamRepeated)
		return
	}
	sr.applyBufferedBatches()
	if len(s.buffered) == 0 {
		return
	}
	for s.isOverfull(sr.config.MaxBuffered, sr.config.MaxBufferedSize) {
		sr.probe(ProbeStreamOverflow)
		s.dropOldest()
	}
	if len(s.buffered) > 1 && sr.rareBranch("stream.drop_batch") {
		s.dropOldest()
	}
	unserved := *b // in the slots that no transfer is about to bring
	unserved.Slots = b.Slots.Intersect(new(sr.transfers.repairableSlots()))
	if missing, slot, ok := sr.findGap(s, &unserved); ok {
		sr.probe(ProbeStreamGap)
		sr.transfers.startRepair(missing, slot, from)
	} else if sr.lacksBatch(&unserved) {
		sr.probe(ProbeStreamHeld)
	}
}

// restrictBatchToOwnSlots returns the replication batch b restricted to the slots that are currently assigned to this
// node. If b is so old that it begins before the tombstones that may have been garbage collected (the watermark), it
// also removes the slots that await a full state transfer. Such a batch has been in flight since this node last held
// these slots, and the tombstones for its keys may have been dropped.
func (sr *streamReceiver) restrictBatchToOwnSlots(b *wire.Batch) *wire.Batch {
	slots := &sr.active
	if b.From < sr.collector.watermark.Vector.Get(b.Replica) {
		complete := sr.active.Intersect(&sr.complete)
		slots = &complete
	}
	if slots.Contains(&b.Slots) {
		return b
	}
	cut := *b
	cut.Slots = b.Slots.Intersect(slots)
	return &cut
}

// findGap returns a write before the batch b that is neither buffered nor applied in slot, one of the slots of b.
func (sr *streamReceiver) findGap(s *replicationStream, b *wire.Batch) (missing causal.Dot, slot shard.Slot, ok bool) {
	for i := range sr.store.Applied() {
		p := &sr.store.Applied()[i]
		common, have := p.Slots.Intersect(&b.Slots), p.Vector.Get(b.Replica)
		if slot, ok = common.First(); !ok || have >= b.To {
			continue
		}
		if next := s.next(have, &common); next == nil || next.From > have {
			return causal.Dot{Replica: b.Replica, Seq: max(cmp.Or(next, b).From, 1)}, slot, true
		}
	}
	return causal.Dot{}, 0, false
}

// lacksBatch reports whether any slot of b has yet to apply it.
func (sr *streamReceiver) lacksBatch(b *wire.Batch) bool {
	for i := range sr.store.Applied() {
		if p := &sr.store.Applied()[i]; p.Vector.Get(b.Replica) < b.To && p.Slots.Intersects(&b.Slots) {
			return true
		}
	}
	return false
}

// applyBufferedBatches applies all buffered writes whose dependencies are satisfied. It loops because a write of one
// stream can unblock another stream.
func (sr *streamReceiver) applyBufferedBatches() {
	moved := false
	for progress := true; progress; moved = moved || progress {
		progress = false
		for i := range sr.streams {
			progress = sr.applyStreamBuffer(&sr.streams[i]) || progress
		}
	}
	if moved {
		sr.persistReplicaState()
	}
}

// applyStreamBuffer takes each group of slots as far as the buffered batches of s allow, and drops the batches that no
// slot needs any more.
func (sr *streamReceiver) applyStreamBuffer(s *replicationStream) (moved bool) {
	for progress := true; progress && len(s.buffered) > 0; moved = moved || progress {
		progress = false
		for i := 0; i < len(sr.store.Applied()); i++ { // applying a batch can split and merge the groups
			p := &sr.store.Applied()[i]
			have := p.Vector.Get(s.replica)
			if b := s.next(have, &p.Slots); b != nil && b.From <= have {
				progress = sr.applyBatch(sr.restrictBatchToOwnSlots(b)) || progress
			}
		}
		for len(s.buffered) > 0 && !sr.lacksBatch(sr.restrictBatchToOwnSlots(s.buffered[0])) {
			s.dropOldest()
		}
	}
	if moved {
		sr.router.wakeCallsWaitingFor(s.replica)
	}
	return moved
}

// applyBatch applies the replicated writes in batch until it reaches one whose dependencies are missing. It applies
// them in the slots where no earlier batch is missing, and reports whether the applied vector has changed.
func (sr *streamReceiver) applyBatch(batch *wire.Batch) (changed bool) {
	from := batch.From
	for i := range batch.Writes {
		v := &batch.Writes[i]
		slot := shard.SlotOf(v.Key)
		have, to := sr.store.Applied().At(slot), causal.Dot{Replica: batch.Replica, Seq: v.Dot.Seq}
		if have.Covers(to) || have.Get(batch.Replica) < batch.From || !batch.Slots.Has(slot) {
			continue // already applied, or left to a transfer
		}
		if v.Context.Epoch() > sr.configuration.Epoch {
			return changed // a replica that serves it must know which replica ids had retired at its epoch
		}
		for dot := range v.Context.Dots {
			if dot.Replica != batch.Replica && sr.configuration.RequiredSeq(slot, dot) > have.Get(dot.Replica) {
				sr.losses.detectLostOwnWrite(dot)
				return changed
			}
		}
		changed = sr.store.MarkReceived(&batch.Slots, from, to) || changed
		from = to.Seq
		sr.applyReplicatedWrite(v)
	}
	changed = sr.store.MarkReceived(&batch.Slots, from, causal.Dot{Replica: batch.Replica, Seq: batch.To}) || changed
	if changed {
		sr.markDirty()
	}
	return changed
}

// applyReplicatedWrite applies another replica's write to the local store.
func (sr *streamReceiver) applyReplicatedWrite(v *store.Version) {
	sr.clocks.observeWriteTimestamp(v)
	sr.mergeVersion(v, sr.markDirty())
}

// checkStreams returns an error unless this node has exactly one replication stream for each other replica that may
// write to its slots.
func (sr *streamReceiver) checkStreams() error {
	held, followed := sr.store.Applied().Slots(), 0
	for i := range sr.configuration.Assignments {
		a := &sr.configuration.Assignments[i]
		if a.Life == sr.identity.Life || a.Dead || !a.Slots.Intersects(&held) {
			continue
		}
		followed++
		if s := sr.replicationStreamOf(a.Replica); s == nil || s.life != a.Life {
			return fmt.Errorf("no replication stream for replica id %d, which may write to this node's slots", a.Replica)
		}
	}
	if len(sr.streams) != followed {
		return fmt.Errorf("this node has %d replication streams, want %d", len(sr.streams), followed)
	}
	return nil
}

// rebuildReplicationStreams rebuilds the list of replication streams, and keeps the buffered writes of those that
// continue. It drops the streams from nodes that were removed or lost their data.
func (sr *streamReceiver) rebuildReplicationStreams() {
	before := sr.streams
	sr.streams = make([]replicationStream, 0, len(sr.configuration.Assignments))
	held := sr.store.Applied().Slots()
	for i := range sr.configuration.Assignments {
		a := &sr.configuration.Assignments[i]
		if a.Life == sr.identity.Life || a.Dead || !a.Slots.Intersects(&held) {
			continue
		}
		s := replicationStream{replica: a.Replica, life: a.Life}
		if j := slices.IndexFunc(before, func(s replicationStream) bool { return s.replica == a.Replica }); j >= 0 {
			s = before[j]
		}
		sr.streams = append(sr.streams, s)
	}
	if len(sr.streams) < len(before) {
		sr.probe(ProbeStreamEnded)
	}
	for i := range before {
		if len(before[i].buffered) > 0 && sr.replicationStreamOf(before[i].replica) == nil {
			sr.probe(ProbeHeldDropped)
		}
	}
	sr.applyBufferedBatches()
}

// resumeAfterCommit resumes the replicated writes and the requests that may have been waiting for an entry of a log.
func (sr *streamReceiver) resumeAfterCommit(log causal.ReplicaID) {
	sr.applyBufferedBatches()
	sr.router.wakeCallsWaitingFor(log)
}
