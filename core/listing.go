package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The keys of a store are listed part by part, each by an owner of a shard in one short step, which keeps no memory of who
// asks: a part says where the next one begins. Who asks joins the parts of all shards of one configuration.

// orderKept is for how long the keys stay in order after somebody has listed them.
const orderKept = time.Minute

// forgetOrder frees the memory of the order when nobody lists keys any more.
func (m *Machine) forgetOrder() {
	if m.listed != 0 && m.mono-m.listed > orderKept {
		m.listed = 0
		m.store.Unlist()
		m.store.Unwatch()
	}
}

// checkOrder tells whether the order is kept although nobody lists keys.
func (m *Machine) checkOrder() error {
	switch {
	case m.listed == 0 && m.store.IsFollowed():
		return errors.New("nobody lists keys, and they are kept in order")
	case m.listed != 0 && m.mono-m.listed > orderKept+2*m.config.HeartbeatInterval:
		return errors.New("nobody has listed keys for long, and they are said to be in order still")
	}
	return nil
}

// routeListing sends a call for a part to where it can be answered.
func (m *Machine) routeListing(c *call) {
	switch {
	case max(c.epoch, c.context.Epoch) > m.configuration.Epoch:
		m.park(c, causal.Dot{})
	case m.home != nil && m.home.ID == c.shard:
		m.list(c)
	case c.fromMember():
		m.answer(c, result{status: wire.StatusMoved})
	case m.configuration.Shard(c.shard) == nil:
		m.answer(c, result{status: wire.StatusNoShard})
	default:
		m.forward(c)
	}
}

// list answers with a part as soon as everything that the call depends on is here, in whatever slot. A part of another
// configuration than the one that was asked about would not fit the others.
func (m *Machine) list(c *call) {
	l, err := wire.ReadListing(c.value)
	if err != nil || m.home == nil || m.home.ID != c.shard || l.Epoch != m.configuration.Epoch {
		m.answer(c, result{status: wire.StatusMoved})
		return
	}
	if !m.isBack() { // it may lack keys that have existed for long
		m.holdBack(c, m.config.RetryInterval)
		return
	}
	if m.lacksKeys(c) {
		m.listElsewhere(c)
		return
	}
	if slot, missing, waits := m.missingAnywhere(&m.home.Slots, c.context.Vector); waits {
		c.slot = slot
		m.park(c, missing)
		return
	}
	if l.Since != nil {
		m.changes(c, &l)
		return
	}
	m.listed = max(m.mono, 1)
	met := causal.Context{Epoch: m.collector.absence.Epoch(), Vector: m.spare[:0]}
	// It is kept until it is sent, and as large as a part gets where keys are short.
	part := make([]byte, 0, min(m.config.ChunkBytes, 32*l.Limit)+64)
	count, after := 0, Position(0)
	now, expired := max(m.now(), c.context.Clock), hlc.Time(0)
	have := m.held()
	up, last := m.listIn(&l, func(v *store.Version, position uint64) bool {
		switch {
		case v.Deleted || v.ExpiredBy(now):
			if v.TTL != 0 {
				expired = max(expired, v.Expires())
			}
		default:
			var value []byte
			if l.Values {
				value = v.Value
			}
			if count > 0 && (count >= l.Limit || len(part)+len(v.Key)+len(value) > m.config.ChunkBytes) {
				return false
			}
			part = wire.AppendEntry(part, v.Key, value, v.Expires())
			count++
		}
		// That a key is gone is seen, too.
		v.Context.MergeInto(&met)
		after = max(after, Position(position))
		return true
	})
	if expired != 0 {
		met.Clock, after = max(met.Clock, expired), m.advance(expired)
	}
	met.Merge(c.context)
	met.Vector = m.configuration.Trim(met.Vector, met.Epoch)
	m.answer(c, result{
		status: wire.StatusAnswered, value: wire.AppendEnd(part, up, last), context: causal.Pack(met), merged: true, after: after,
		have: have, clock: now,
	})
	m.spare = met.Vector
}

// listIn goes through the keys that a question is about.
func (m *Machine) listIn(l *wire.Listing, yield func(*store.Version, uint64) bool) (up string, last bool) {
	if len(l.Keys) == 0 {
		return m.store.List(&m.home.Slots, l.Prefix, l.After, yield)
	}
	up = l.After
	for _, key := range l.Keys {
		if key <= l.After || !m.home.Slots.Has(shard.SlotOf(key)) {
			continue
		}
		if v, position := m.store.Lookup(key); v != nil && !yield(v, position) {
			return up, false
		}
		up = key
	}
	return up, true
}

// shortage is what this node knows of writes of others that it had no room for.
type shortage struct {
	lasts  bool           // there was none, and not everything is known to be here since
	missed causal.Context // writes that others were known to have meanwhile
}

// isShort tells whether there is no room here for what others write.
func (m *Machine) isShort() bool { return m.noRoom || m.memory == MemoryFull }

// watchRoom notes that there is no room, if that is so. Listings that wait for what does not come then go elsewhere.
func (m *Machine) watchRoom() {
	if !m.isShort() {
		return
	}
	m.shortage.lasts = true
	for _, c := range m.waiting.all() {
		if c.op == wire.OpList && c.state == callParked && c.waits() {
			m.route(c)
		}
	}
}

// noteMissed notes of which writes a message tells that is dropped for want of room.
func (m *Machine) noteMissed(message *wire.Message) {
	m.shortage.lasts = true
	b, ok := message.Body.(*wire.Batch)
	if ok && m.configuration != nil && message.Cluster == m.configuration.Cluster && message.To == m.founder.Life {
		missed := &m.shortage.missed
		missed.Epoch = max(missed.Epoch, message.Epoch)
		missed.Vector = missed.Vector.Raise(causal.Dot{Replica: b.Replica, Seq: b.To})
	}
}

// lacksKeys tells whether a part would not be whole, since there was no room here for something that it is to show. What the
// client or another owner is known to have counts; an owner that has said nothing since this node started may have anything.
func (m *Machine) lacksKeys(c *call) bool {
	if !m.shortage.lasts { // nearly always
		return false
	}
	missed := &m.shortage.missed
	missed.Merge(c.context)
	for i := range m.sources {
		s := &m.sources[i]
		p := &m.peers[s.member]
		if told := p.have.Slots(); !told.Contains(&s.serves) {
			return true
		}
		missed.Epoch = max(missed.Epoch, p.epoch)
		for j := range p.have {
			missed.Vector = missed.Vector.RaiseAll(p.have[j].Vector)
		}
	}
	if _, _, lacks := m.missingAnywhere(&m.home.Slots, missed.Vector); lacks || missed.Epoch > m.configuration.Epoch {
		return true
	}
	m.shortage = shortage{}
	return false
}

// listElsewhere has another owner answer a call for a part that would not be whole here. One that comes from another member
// goes back there: that asks the next owner.
func (m *Machine) listElsewhere(c *call) {
	if target, _ := m.owner(c, 0); target >= 0 && !c.fromMember() {
		m.forward(c)
		return
	}
	reason := m.addressOf(m.self) + " may lack keys that it had no room for"
	if m.isShort() {
		reason = m.fullAt(m.self)
	}
	m.answer(c, result{status: wire.StatusRefused, reason: fmt.Sprintf(
		"%s, and no other node can list all keys of shard %v", reason, c.shard)})
}

// missingAnywhere returns a slot and a write that a context needs there and that is not here.
func (m *Machine) missingAnywhere(slots *shard.Set, needs causal.Vector) (slot shard.Slot, missing causal.Dot, waits bool) {
	if len(needs) == 0 {
		return 0, causal.Dot{}, false
	}
	for slot := range shard.Slot(shard.Slots) {
		if slots.Has(slot) {
			if missing, waits = m.configuration.Missing(slot, m.store.Have().At(slot), needs); waits {
				return slot, missing, true
			}
		}
	}
	return 0, causal.Dot{}, false
}

// isTooNew tells whether an owner has refused a question that it would have answered, did it not run an earlier release.
func (m *Machine) isTooNew(c *call, epoch uint64) bool {
	if c.op != wire.OpList || epoch != m.configuration.Epoch {
		return false
	}
	l, err := wire.ReadListing(c.value)
	return err == nil && l.IsLater() && l.Epoch == epoch
}

// unlisted goes on with a call that an owner has answered as an earlier release does, which lists no keys: another owner may
// run this one.
func (m *Machine) unlisted(c *call, from int) {
	if c.tries < len(m.configuration.Shard(c.shard).Serving) {
		m.forwardElsewhere(c)
		return
	}
	m.answer(c, result{status: wire.StatusRefused, reason: fmt.Sprintf(
		"Shard %v cannot list its keys: %s runs an earlier release; update it", c.shard, m.addressOf(from))})
}
