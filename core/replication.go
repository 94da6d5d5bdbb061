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

func (m *Machine) replicationStreamOf(replica causal.ReplicaID) *replicationStream {
	for i := range m.streams {
		if m.streams[i].replica == replica {
			return &m.streams[i]
		}
	}
	return nil
}

// replicateWrites sends this node's new writes to the other replicas that are up; the rest catch up when they return.
// The writes must be in one slot, and the slice is not retained. A replica that does not hold that slot, or has deferred
// it, gets an empty batch, so that it sees no gap in the sequence numbers.
func (m *Machine) replicateWrites(writes []store.Version, position Position) {
	slot, first, last := shard.SlotOf(writes[0].Key), writes[0].Dot, writes[len(writes)-1].Dot
	var whole *wire.Batch
	for i := range m.recipients {
		a := &m.recipients[i]
		slots := m.slotsToReplicate(a)
		if !m.detector.Up(a.member) || slots.IsEmpty() {
			continue
		}
		b := whole
		if b == nil || b.Slots != slots {
			b = &wire.Batch{Replica: m.replica, From: first.Seq - 1, To: last.Seq, Slots: slots}
			if slots.Has(slot) {
				b.Writes = slices.Clone(writes)
			}
			whole = b
		}
		m.sendToMember(a.member, position, b)
	}
}

// receiveBatch handles a batch of replicated writes. Batches are never resent, so if an earlier one is missing, this
// node starts a repair (an incremental state transfer).
func (m *Machine) receiveBatch(from int, b *wire.Batch) {
	s := m.replicationStreamOf(b.Replica)
	if s == nil || m.incarnationOf(from) != s.life {
		m.probe(ProbeForeignMessage)
		return
	}
	b = m.restrictBatchToOwnSlots(b)
	if b.Slots.IsEmpty() {
		m.probe(ProbeSlotSet) // the batch names none of this node's slots, so it must not advance the applied vector
		return
	}
	if !m.lacksBatch(b) {
		m.probe(ProbeStreamRepeated)
		return
	}
	if m.configuration.Assignment(b.Replica).Stage == view.Closed {
		m.probe(ProbeUnawareOwner) // the writer's last sequence number will include this write
	}
	if !s.insert(b) {
		m.probe(ProbeStreamRepeated)
		return
	}
	m.applyBufferedBatches()
	if len(s.buffered) == 0 {
		return
	}
	for s.isOverfull(m.config.MaxBuffered, m.config.MaxBufferedSize) {
		m.probe(ProbeStreamOverflow)
		s.dropOldest()
	}
	unserved := *b // in the slots that no transfer is about to bring
	unserved.Slots = b.Slots.Intersect(new(m.transfers.repairableSlots()))
	if missing, slot, ok := m.findGap(s, &unserved); ok {
		m.probe(ProbeStreamGap)
		m.transfers.startRepair(missing, slot, from)
	} else if m.lacksBatch(&unserved) {
		m.probe(ProbeStreamHeld)
	}
}

// restrictBatchToOwnSlots returns the replication batch b restricted to the slots that are currently assigned to this
// node. If b is so old that it begins before the tombstones that may have been garbage collected (the watermark), it
// also removes the slots that await a full state transfer. Such a batch has been in flight since this node last held
// these slots, and the tombstones for its keys may have been dropped.
func (m *Machine) restrictBatchToOwnSlots(b *wire.Batch) *wire.Batch {
	slots := &m.active
	if b.From < m.collector.watermark.Vector.Get(b.Replica) {
		complete := m.active.Intersect(&m.complete)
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
func (m *Machine) findGap(s *replicationStream, b *wire.Batch) (missing causal.Dot, slot shard.Slot, ok bool) {
	for i := range m.store.Applied() {
		p := &m.store.Applied()[i]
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
func (m *Machine) lacksBatch(b *wire.Batch) bool {
	for i := range m.store.Applied() {
		if p := &m.store.Applied()[i]; p.Vector.Get(b.Replica) < b.To && p.Slots.Intersects(&b.Slots) {
			return true
		}
	}
	return false
}

// applyBufferedBatches applies all buffered writes whose dependencies are satisfied. It loops because a write of one
// stream can unblock another stream.
func (m *Machine) applyBufferedBatches() {
	moved := false
	for progress := true; progress; moved = moved || progress {
		progress = false
		for i := range m.streams {
			progress = m.applyStreamBuffer(&m.streams[i]) || progress
		}
	}
	if moved {
		m.persistReplicaState()
	}
}

// applyStreamBuffer takes each group of slots as far as the buffered batches of s allow, and drops the batches that no
// slot needs any more.
func (m *Machine) applyStreamBuffer(s *replicationStream) (moved bool) {
	for progress := true; progress && len(s.buffered) > 0; moved = moved || progress {
		progress = false
		for i := 0; i < len(m.store.Applied()); i++ { // applying a batch can split and merge the groups
			p := &m.store.Applied()[i]
			have := p.Vector.Get(s.replica)
			if b := s.next(have, &p.Slots); b != nil && b.From <= have {
				progress = m.applyBatch(m.restrictBatchToOwnSlots(b)) || progress
			}
		}
		for len(s.buffered) > 0 && !m.lacksBatch(m.restrictBatchToOwnSlots(s.buffered[0])) {
			s.dropOldest()
		}
	}
	if moved {
		m.wakeCallsWaitingFor(s.replica)
	}
	return moved
}

// applyBatch applies the replicated writes in batch until it reaches one whose dependencies are missing. It applies
// them in the slots where no earlier batch is missing, and reports whether the applied vector has changed.
func (m *Machine) applyBatch(batch *wire.Batch) (changed bool) {
	from := batch.From
	for i := range batch.Writes {
		v := &batch.Writes[i]
		slot := shard.SlotOf(v.Key)
		have, to := m.store.Applied().At(slot), causal.Dot{Replica: batch.Replica, Seq: v.Dot.Seq}
		if have.Covers(to) || have.Get(batch.Replica) < batch.From || !batch.Slots.Has(slot) {
			continue // already applied, or left to a transfer
		}
		if v.Context.Epoch() > m.configuration.Epoch {
			return changed // a replica that serves it must know which replica ids had retired at its epoch
		}
		for dot := range v.Context.Dots {
			if dot.Replica != batch.Replica && m.configuration.RequiredSeq(slot, dot) > have.Get(dot.Replica) {
				m.detectLostOwnWrite(dot)
				return changed
			}
		}
		changed = m.store.MarkReceived(&batch.Slots, from, to) || changed
		from = to.Seq
		m.applyReplicatedWrite(v)
	}
	changed = m.store.MarkReceived(&batch.Slots, from, causal.Dot{Replica: batch.Replica, Seq: batch.To}) || changed
	if changed {
		m.markDirty()
	}
	return changed
}

// applyReplicatedWrite applies another replica's write to the local store.
func (m *Machine) applyReplicatedWrite(v *store.Version) {
	m.clocks.observeWriteTimestamp(v)
	m.mergeVersion(v, m.markDirty())
}

// mergeVersion merges v into the local store, and persists the key's version if it changed.
func (rs *replicaState) mergeVersion(v *store.Version, position Position) {
	switch rs.store.PutIfNewer(v, uint64(position)) {
	case store.Stored:
		rs.persistVersion(v)
	case store.Joined:
		joined, _ := rs.store.Lookup(v.Key)
		rs.persistVersion(joined)
	case store.Loser:
		rs.probe(ProbeConcurrentResolved)
	case store.Present:
	}
}

// checkStreams returns an error unless this node has exactly one replication stream for each other replica that may
// write to its slots.
func (m *Machine) checkStreams() error {
	held, followed := m.store.Applied().Slots(), 0
	for i := range m.configuration.Assignments {
		a := &m.configuration.Assignments[i]
		if a.Life == m.identity.Life || a.Dead || !a.Slots.Intersects(&held) {
			continue
		}
		followed++
		if s := m.replicationStreamOf(a.Replica); s == nil || s.life != a.Life {
			return fmt.Errorf("no replication stream for replica id %d, which may write to this node's slots", a.Replica)
		}
	}
	if len(m.streams) != followed {
		return fmt.Errorf("this node has %d replication streams, want %d", len(m.streams), followed)
	}
	return nil
}
