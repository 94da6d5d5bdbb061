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

// replicationStream buffers the batches from another replica that cannot be applied yet, because an earlier batch or a
// dependency from a third replica is missing.
type replicationStream struct {
	replica  causal.ReplicaID
	life     view.IncarnationID
	buffered []*wire.Batch // sorted by From
	count    int           // number of buffered writes
	size     int           // bytes of their keys and values
}

// versionBytes returns the size of the keys, values and metadata of versions.
func versionBytes(versions []store.Version) (size int) {
	for i := range versions {
		size += len(versions[i].Key) + len(versions[i].Value) + len(versions[i].Notes)
	}
	return size
}

func (m *Machine) replicationStreamOf(replica causal.ReplicaID) *replicationStream {
	for i := range m.streams {
		if m.streams[i].replica == replica {
			return &m.streams[i]
		}
	}
	return nil
}

// replicateWrites sends this node's new writes to the other replicas that are up; the rest catch up when they return.
// The writes must be in one slot, and the slice is not retained. A replica that does not hold that slot gets an empty
// batch, so that it sees no gap in the sequence numbers.
func (m *Machine) replicateWrites(writes []store.Version, position Position) {
	slot, first, last := shard.SlotOf(writes[0].Key), writes[0].Dot, writes[len(writes)-1].Dot
	var whole *wire.Batch
	for i := range m.recipients {
		a := &m.recipients[i]
		if !m.detector.Up(a.member) {
			continue
		}
		b := whole
		if b == nil || b.Slots != a.slots {
			b = &wire.Batch{Replica: m.replica, From: first.Seq - 1, To: last.Seq, Slots: a.slots}
			if a.slots.Has(slot) {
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
	switch m.classifyBatch(b) {
	case batchForOtherSlots:
		m.probe(ProbeSlotSet) // the batch names none of this node's slots, so it must not advance the applied vector
		return
	case batchApplied:
		m.probe(ProbeStreamRepeated)
		return
	case batchAfterGap, batchInOrder:
	}
	if m.configuration.Assignment(b.Replica).Stage == view.Closed {
		m.probe(ProbeUnawareOwner) // the writer's last sequence number will include this write
	}
	if s.count+len(b.Writes) > m.config.MaxBuffered || s.size > m.config.MaxBufferedSize {
		m.probe(ProbeStreamOverflow)
		m.startRepairForBatch(b, from)
		return
	}
	at, _ := slices.BinarySearchFunc(s.buffered, b.From, func(h *wire.Batch, start uint64) int {
		return cmp.Compare(h.From, start)
	})
	if at < len(s.buffered) && s.buffered[at].From == b.From && s.buffered[at].To >= b.To && s.buffered[at].Slots.Contains(&b.Slots) {
		m.probe(ProbeStreamRepeated)
		return
	}
	s.buffered = slices.Insert(s.buffered, at, b)
	s.count += len(b.Writes)
	s.size += versionBytes(b.Writes)
	m.applyBufferedBatches()
	switch {
	case len(s.buffered) == 0 && m.classifyBatch(b) == batchAfterGap: // the batch was in order in only some of its slots
		m.probe(ProbeStreamGap)
		m.startRepairForBatch(b, from)
	case len(s.buffered) == 0:
	case m.classifyBatch(s.buffered[0]) == batchAfterGap:
		m.probe(ProbeStreamGap)
		m.startRepairForBatch(s.buffered[0], from)
	default:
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

// startRepairForBatch starts an incremental state transfer to fetch the batch b and the writes before it, in the slots
// where they are missing.
func (m *Machine) startRepairForBatch(b *wire.Batch, from int) {
	for i := range m.store.Applied() {
		p := &m.store.Applied()[i]
		common := p.Slots.Intersect(&b.Slots)
		if p.Vector.Get(b.Replica) < b.To && common.Intersects(&m.complete) {
			slot, _ := common.First()
			m.transfers.startRepair(causal.Dot{Replica: b.Replica, Seq: max(b.From, 1)}, slot, from)
			return
		}
	}
}

// batchSequenceStatus describes how a batch of replicated writes relates to the writes that this node has already
// applied, for example whether there is a gap before it.
type batchSequenceStatus uint8

const (
	batchForOtherSlots batchSequenceStatus = iota // it names none of this node's slots
	batchApplied                                  // all its writes are applied
	batchAfterGap                                 // an earlier batch is missing
	batchInOrder                                  // it is next in at least one slot
)

// classifyBatch determines whether the batch b is next in sequence, already applied, or preceded by a gap. Slots that
// await a full state transfer never have a gap, since the transfer will bring the missing writes.
func (m *Machine) classifyBatch(b *wire.Batch) batchSequenceStatus {
	place := batchForOtherSlots
	for i := range m.store.Applied() {
		p := &m.store.Applied()[i]
		if !p.Slots.Intersects(&b.Slots) {
			continue
		}
		switch have := p.Vector.Get(b.Replica); {
		case have >= b.To:
			place = max(place, batchApplied)
		case have >= b.From:
			return batchInOrder
		case p.Slots.Intersects(&m.complete):
			place = max(place, batchAfterGap)
		}
	}
	return place
}

// applyBufferedBatches applies all buffered writes whose dependencies are satisfied. It loops because a write of one
// stream can unblock another stream.
func (m *Machine) applyBufferedBatches() {
	for progress := true; progress; {
		progress = false
		for i := range m.streams {
			progress = m.applyStreamBuffer(&m.streams[i]) || progress
		}
	}
}

func (m *Machine) applyStreamBuffer(s *replicationStream) (moved bool) {
	for len(s.buffered) > 0 {
		b := m.restrictBatchToOwnSlots(s.buffered[0])
		place := m.classifyBatch(b)
		if place == batchAfterGap {
			break
		}
		if place == batchInOrder {
			done, changed := m.applyBatch(b)
			moved = moved || changed
			if !done {
				break
			}
		}
		s.count -= len(b.Writes)
		s.size -= versionBytes(b.Writes)
		s.buffered[0] = nil
		s.buffered = s.buffered[1:]
	}
	if moved {
		m.persistReplicaState()
		m.wakeCallsWaitingFor(s.replica)
	}
	return moved
}

// applyBatch applies the replicated writes in batch until it reaches one whose dependencies are missing. done is true
// if it applied all of them.
func (m *Machine) applyBatch(batch *wire.Batch) (done, changed bool) {
	from := batch.From
	for i := range batch.Writes {
		v := &batch.Writes[i]
		slot := shard.SlotOf(v.Key)
		have, to := m.store.Applied().At(slot), causal.Dot{Replica: batch.Replica, Seq: v.Dot.Seq}
		if have.Covers(to) || have.Get(batch.Replica) < batch.From || !batch.Slots.Has(slot) {
			continue // already applied, or left to a transfer
		}
		if v.Context.Epoch() > m.configuration.Epoch {
			return false, changed // a replica that serves it must know which replica ids had retired at its epoch
		}
		for dot := range v.Context.Dots {
			if dot.Replica != batch.Replica && m.configuration.RequiredSeq(slot, dot) > have.Get(dot.Replica) {
				m.detectLostOwnWrite(dot)
				return false, changed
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
	return true, changed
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

// checkBuffer returns an error if the stream's buffered batches are out of order, or their cached count or size is
// wrong.
func (s *replicationStream) checkBuffer() error {
	count, size := 0, 0
	for i, b := range s.buffered {
		count += len(b.Writes)
		size += versionBytes(b.Writes)
		if i > 0 && b.From < s.buffered[i-1].From {
			return fmt.Errorf("replication stream of replica id %d is out of order: the batch from sequence number %d is buffered after the batch from %d", s.replica, b.From, s.buffered[i-1].From)
		}
	}
	if s.count != count || s.size != size {
		return fmt.Errorf("replication stream of replica id %d: buffer counts %d writes and %d bytes, want %d and %d",
			s.replica, s.count, s.size, count, size)
	}
	return nil
}
