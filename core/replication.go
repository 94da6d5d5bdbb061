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

// stream is what arrived of the stream of another replica and waits: for what comes before it, or for
// writes of other replicas that it follows.
type stream struct {
	replica causal.ReplicaID
	life    view.LifeID
	held    []*wire.Batch // by their beginnings
	count   int           // writes held
	size    int           // bytes of their keys and values
}

func sizeOf(b *wire.Batch) (size int) {
	for i := range b.Writes {
		size += len(b.Writes[i].Key) + len(b.Writes[i].Value) + len(b.Writes[i].Notes)
	}
	return size
}

func (m *Machine) streamOf(replica causal.ReplicaID) *stream {
	for i := range m.streams {
		if m.streams[i].replica == replica {
			return &m.streams[i]
		}
	}
	return nil
}

// replicate sends own writes of one slot, which it does not keep, to the replicas of its slots that are up; the others catch up when they
// return. One that holds some of the slots only is told of every write, or its stream would have gaps.
func (m *Machine) replicate(writes []store.Version, position Position) {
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
		m.send(a.member, position, b)
	}
}

// receiveBatch takes a piece of a stream. When something before it is missing, the state that it
// belongs to is pulled: the stream does not repeat itself.
func (m *Machine) receiveBatch(from int, b *wire.Batch) {
	s := m.streamOf(b.Replica)
	if s == nil || m.incarnationOf(from) != s.life {
		m.probe(ProbeForeignMessage)
		return
	}
	b = m.trimBatch(b)
	switch m.progress(b) {
	case otherSlots:
		m.probe(ProbeSlotSet) // it says nothing about the slots here, so have may not grow by it
		return
	case applied:
		m.probe(ProbeStreamRepeated)
		return
	case gap, inOrder:
	}
	if m.configuration.Assignment(b.Replica).Stage == view.Closed {
		m.probe(ProbeUnawareOwner) // its own seal counts this write, whatever others know
	}
	if s.count+len(b.Writes) > m.config.MaxBuffered || s.size > m.config.MaxBufferedSize {
		m.probe(ProbeStreamOverflow)
		m.pullBatch(b, from)
		return
	}
	at, _ := slices.BinarySearchFunc(s.held, b.From, func(h *wire.Batch, start uint64) int {
		return cmp.Compare(h.From, start)
	})
	if at < len(s.held) && s.held[at].From == b.From && s.held[at].To >= b.To && s.held[at].Slots.Contains(&b.Slots) {
		m.probe(ProbeStreamRepeated)
		return
	}
	s.held = slices.Insert(s.held, at, b)
	s.count += len(b.Writes)
	s.size += sizeOf(b)
	m.drain()
	switch {
	case len(s.held) == 0 && m.progress(b) == gap: // it was next in some slots only
		m.probe(ProbeStreamGap)
		m.pullBatch(b, from)
	case len(s.held) == 0:
	case m.progress(s.held[0]) == gap:
		m.probe(ProbeStreamGap)
		m.pullBatch(s.held[0], from)
	default:
		m.probe(ProbeStreamHeld)
	}
}

// trimBatch is a batch without slots that are given up here, and, if it begins below the watermark, without those that wait for
// their first whole copy: it was under way since this node had them before, and what has deleted its keys may be forgotten by now.
func (m *Machine) trimBatch(b *wire.Batch) *wire.Batch {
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

// pullBatch goes to get what comes before a batch at the slots that lack it, and the batch itself.
func (m *Machine) pullBatch(b *wire.Batch, from int) {
	for i := range m.store.Have() {
		p := &m.store.Have()[i]
		common := p.Slots.Intersect(&b.Slots)
		if p.Vector.Get(b.Replica) < b.To && common.Intersects(&m.complete) {
			slot, _ := common.First()
			m.transfers.pull(causal.Dot{Replica: b.Replica, Seq: max(b.From, 1)}, slot, from)
			return
		}
	}
}

// progress says where a batch belongs, seen from what is here.
type progress uint8

const (
	otherSlots progress = iota // it is about other slots
	applied                    // everything in it is here
	gap                        // something is missing before it
	inOrder                    // somewhere it is what comes next
)

// progress compares a batch with what is here. Slots that wait for their first whole copy miss
// nothing in particular: whatever a stream would have brought, the copy brings.
func (m *Machine) progress(b *wire.Batch) progress {
	place := otherSlots
	for i := range m.store.Have() {
		p := &m.store.Have()[i]
		if !p.Slots.Intersects(&b.Slots) {
			continue
		}
		switch have := p.Vector.Get(b.Replica); {
		case have >= b.To:
			place = max(place, applied)
		case have >= b.From:
			return inOrder
		case p.Slots.Intersects(&m.complete):
			place = max(place, gap)
		}
	}
	return place
}

// drain applies what the streams hold as far as what comes before it is here. A write of one stream
// may be what another one waits for.
func (m *Machine) drain() {
	for progress := true; progress; {
		progress = false
		for i := range m.streams {
			progress = m.drainStream(&m.streams[i]) || progress
		}
	}
}

func (m *Machine) drainStream(s *stream) (moved bool) {
	for len(s.held) > 0 {
		b := m.trimBatch(s.held[0])
		place := m.progress(b)
		if place == gap {
			break
		}
		if place == inOrder {
			done, changed := m.applyBatch(b)
			moved = moved || changed
			if !done {
				break
			}
		}
		s.count -= len(b.Writes)
		s.size -= sizeOf(b)
		s.held[0] = nil
		s.held = s.held[1:]
	}
	if moved {
		m.recordState()
		m.wake(s.replica)
	}
	return moved
}

// applyBatch applies the writes of a batch until one has to wait; done tells that none has to.
func (m *Machine) applyBatch(b *wire.Batch) (done, changed bool) {
	from := b.From
	for i := range b.Writes {
		v := &b.Writes[i]
		slot := shard.SlotOf(v.Key)
		have, to := m.store.Have().At(slot), causal.Dot{Replica: b.Replica, Seq: v.Dot.Seq}
		if have.Covers(to) || have.Get(b.Replica) < b.From || !b.Slots.Has(slot) {
			continue // here already, or part of what is copied
		}
		if v.Context.Epoch() > m.configuration.Epoch {
			return false, changed // a replica that answers with it must know what had retired by then
		}
		for dot := range v.Context.Dots {
			if dot.Replica != b.Replica && m.configuration.Need(slot, dot) > have.Get(dot.Replica) {
				m.lostOwnWrite(dot)
				return false, changed
			}
		}
		changed = m.store.Cover(&b.Slots, from, to) || changed
		from = to.Seq
		m.apply(v)
	}
	changed = m.store.Cover(&b.Slots, from, causal.Dot{Replica: b.Replica, Seq: b.To}) || changed
	if changed {
		m.markDirty()
	}
	return true, changed
}

// apply takes a write of a sibling into the store.
func (m *Machine) apply(v *store.Version) {
	m.clocks.observe(v)
	m.offer(v, m.markDirty())
}

// offer lets a version compete for its key, and puts on record what the key has then.
func (m *Machine) offer(v *store.Version, position Position) {
	switch m.store.Offer(v, uint64(position)) {
	case store.Stored:
		m.recordVersion(v)
	case store.Joined:
		joined, _ := m.store.Lookup(v.Key)
		m.recordVersion(joined)
	case store.Loser:
		m.probe(ProbeConcurrentResolved)
	case store.Present:
	}
}

// checkStreams compares the streams that this node follows with the owners of its slots.
func (m *Machine) checkStreams() error {
	held, followed := m.store.Have().Slots(), 0
	for i := range m.configuration.Assignments {
		a := &m.configuration.Assignments[i]
		if a.Life == m.identity.Life || a.Dead || !a.Slots.Intersects(&held) {
			continue
		}
		followed++
		if s := m.streamOf(a.Replica); s == nil || s.life != a.Life {
			return fmt.Errorf("this node takes no writes of replica id %d, which may make some in its slots", a.Replica)
		}
	}
	if len(m.streams) != followed {
		return fmt.Errorf("this node takes writes of %d replica ids, and %d may make some in its slots", len(m.streams), followed)
	}
	return nil
}

// check compares the counts with what is held.
func (s *stream) check() error {
	count, size := 0, 0
	for i, b := range s.held {
		count += len(b.Writes)
		size += sizeOf(b)
		if i > 0 && b.From < s.held[i-1].From {
			return fmt.Errorf("of replica id %d, writes from %d on wait behind those from %d on", s.replica, b.From, s.held[i-1].From)
		}
	}
	if s.count != count || s.size != size {
		return fmt.Errorf("writes of replica id %d that wait are counted as %d of %d bytes, and are %d of %d bytes",
			s.replica, s.count, s.size, count, size)
	}
	return nil
}
