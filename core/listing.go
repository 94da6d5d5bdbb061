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

// The keys of a store are listed part by part, each by an owner of a shard in one short step. The owner remembers no
// client: a part says where the next one begins. The shell joins the parts of all shards of one configuration.

// lister makes the parts of listings, and of the changes that subscribers ask for.
type lister struct {
	*replicaState
	host interface {
		suspend(c *call, state callState, wait, next time.Duration) *call
		answer(*call, result)
	}
	waiting   *waiting
	collector *collector
	clocks    *clocks

	listed      time.Duration  // when keys were last listed here; zero: their order is not kept
	changed     uint64         // how much had arrived in the store when the subscribers were looked at
	mayLackKeys bool           // writes of others found no room here, and not everything is known to be here since
	missed      causal.Context // writes that others were known to have meanwhile
	spare       causal.Vector  // working memory
}

// releaseIdleIndex frees the memory of the order when nobody lists keys any more.
func (l *lister) releaseIdleIndex() {
	if l.listed != 0 && l.mono-l.listed > l.config.Limits.OrderKept {
		l.listed = 0
		l.store.Unlist()
		l.store.Unwatch()
	}
}

// checkOrder tells whether the order is kept although nobody lists keys.
func (l *lister) checkOrder() error {
	switch {
	case l.listed == 0 && l.store.IsFollowed():
		return errors.New("nobody lists keys, and they are kept in order")
	case l.listed != 0 && l.mono-l.listed > l.config.Limits.OrderKept+2*l.config.HeartbeatInterval:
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
	q, err := wire.ReadListing(c.value)
	if err != nil || m.home == nil || m.home.ID != c.shard || q.Epoch != m.configuration.Epoch {
		m.answer(c, result{status: wire.StatusMoved})
		return
	}
	if q.Since != nil && q.Since.Epoch > q.Epoch { // writes that had retired by then would be taken for changes
		c.epoch = q.Since.Epoch
		m.park(c, causal.Dot{})
		return
	}
	if !m.acceptsWrites() { // it may lack keys that have existed for long
		m.postpone(c, m.config.RetryInterval)
		return
	}
	if m.lister.lacksKeys(c) {
		m.listElsewhere(c)
		return
	}
	if slot, missing, waits := m.missingAnywhere(&m.home.Slots, c.context.Vector); waits {
		c.slot = slot
		m.park(c, missing)
		return
	}
	switch {
	case q.Decisions:
		if !m.isHeld(c) {
			m.lister.decisions(c, &q)
		}
	case q.Since != nil:
		m.lister.changes(c, &q)
	default:
		m.lister.keys(c, &q)
	}
}

// keys answers with a part of the keys in the shard of this node.
func (l *lister) keys(c *call, q *wire.Listing) {
	l.listed = max(l.mono, 1)
	met := causal.Context{Epoch: l.collector.absence.Epoch(), Vector: l.spare[:0]}
	// It is kept until it is sent, and as large as a part gets where keys are short.
	part := make([]byte, 0, min(l.config.ChunkBytes, 32*q.Limit)+64)
	count, after := 0, Position(0)
	now, expired := max(l.clocks.now(), c.context.Clock), hlc.Time(0)
	up, last := l.listIn(q, func(v *store.Version, position uint64) bool {
		switch {
		case v.Deleted || v.ExpiredBy(now):
			if v.TTL != 0 {
				expired = max(expired, v.Expires())
			}
		default:
			var value []byte
			if q.Values {
				value = v.Value
			}
			if count > 0 && (count >= q.Limit || len(part)+len(v.Key)+len(value) > l.config.ChunkBytes) {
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
	part, pending := l.appendPending(part, func(key string) bool { return q.Asks(key) && key > q.After && (last || key <= up) }, &met)
	if pending {
		after = l.latest()
	}
	l.answer(c, result{value: wire.AppendEnd(part, up, last), after: after, clock: now}, met, expired)
}

// answer sends a part. The session depends on all that the part has met, and on the time by which keys have expired.
func (l *lister) answer(c *call, r result, met causal.Context, expired hlc.Time) {
	if expired != 0 {
		met.Clock, r.after = max(met.Clock, expired), l.advanceClock(expired)
	}
	met.Merge(c.context)
	met.Vector = l.configuration.Trim(met.Vector, met.Epoch)
	r.status, r.context, r.merged, r.have = wire.StatusAnswered, causal.Pack(met), true, l.coverage()
	l.host.answer(c, r)
	l.spare = met.Vector
}

// listIn goes through the keys that a question is about.
func (l *lister) listIn(q *wire.Listing, yield func(*store.Version, uint64) bool) (up string, last bool) {
	if len(q.Keys) == 0 {
		return l.store.List(&l.home.Slots, q.Prefix, q.After, yield)
	}
	up = q.After
	for _, key := range q.Keys {
		if key <= q.After || shard.IsHidden(key) || !l.home.Slots.Has(shard.SlotOf(key)) {
			continue
		}
		if v, position := l.store.Lookup(key); v != nil && !yield(v, position) {
			return up, false
		}
		up = key
	}
	return up, true
}

// rerouteListings notes that there is no room, if that is so. Listings that wait for what does not come then go elsewhere.
func (m *Machine) rerouteListings() {
	if !m.outOfSpace() {
		return
	}
	m.lister.mayLackKeys = true
	for _, c := range m.waiting.all() {
		if c.op == wire.OpList && c.state == callParked && c.waits() {
			m.route(c)
		}
	}
}

// noteMissed notes of which writes a message tells that is dropped for want of room.
func (l *lister) noteMissed(message *wire.Message) {
	l.mayLackKeys = true
	b, ok := message.Body.(*wire.Batch)
	if ok && l.configuration != nil && message.Cluster == l.configuration.Cluster && message.To == l.identity.Life {
		l.missed.Epoch = max(l.missed.Epoch, message.Epoch)
		l.missed.Vector = l.missed.Vector.Raise(causal.Dot{Replica: b.Replica, Seq: b.To})
	}
}

// lacksKeys tells whether a part would not be whole, since there was no room here for something that it is to show. What the
// client or another owner is known to have counts; an owner that has said nothing since this node started may have anything.
func (l *lister) lacksKeys(c *call) bool {
	if !l.mayLackKeys { // nearly always
		return false
	}
	l.missed.Merge(c.context)
	for i := range l.sources {
		s := &l.sources[i]
		p := &l.peers[s.member]
		if peerSlots := p.have.Slots(); !peerSlots.Contains(&s.serves) {
			return true
		}
		l.missed.Epoch = max(l.missed.Epoch, p.epoch)
		for j := range p.have {
			l.missed.Vector = l.missed.Vector.RaiseAll(p.have[j].Vector)
		}
	}
	if _, _, lacks := l.missingAnywhere(&l.home.Slots, l.missed.Vector); lacks || l.missed.Epoch > l.configuration.Epoch {
		return true
	}
	l.mayLackKeys, l.missed = false, causal.Context{}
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
	if m.outOfSpace() {
		reason = m.describeFull(m.self)
	}
	m.answer(c, result{status: wire.StatusRefused, reason: fmt.Sprintf(
		"%s, and no other node can list all keys of shard %v", reason, c.shard)})
}

// cannotList tells whether the reply to a listing shows that its owner does not know such a question:
// the answer has no part, or is "moved" although the owner has the configuration that was asked about.
func (m *Machine) cannotList(c *call, epoch uint64, reply *wire.Reply) bool {
	if reply.Status != wire.StatusMoved {
		return reply.Status == wire.StatusAnswered && len(reply.Value) == 0
	}
	q, err := wire.ReadListing(c.value)
	return err == nil && q.Epoch == epoch && epoch == m.configuration.Epoch
}

// retryListing goes on with a listing that an owner cannot answer: another owner may run a later release.
func (m *Machine) retryListing(c *call, from int) {
	if c.tries < len(m.configuration.Shard(c.shard).Serving) {
		m.forwardElsewhere(c)
		return
	}
	m.answer(c, result{status: wire.StatusRefused, reason: fmt.Sprintf(
		"Shard %v cannot list its keys: %s runs an earlier release; update it", c.shard, m.addressOf(from))})
}
