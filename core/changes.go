package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Whoever follows the keys of a store asks an owner of each shard what has changed since a vector, again and again. The node keeps no
// memory of who asks, but of a question that waits for the next change.

// changes answers with a part of what has changed in the shard of this node.
func (m *Machine) changes(c *call, l *wire.Listing) {
	since := l.Since
	cursor, goesOn := m.cursorOf(l.After)
	if since.Epoch != 0 && m.hasForgotten(since) || since.Epoch == 0 && !goesOn { // or what came before has keys whose tombstones are gone
		m.answer(c, result{status: wire.StatusUncovered})
		return
	}
	now := max(m.now(), c.context.Clock, since.Expired)
	a := changesAnswer{m: m, l: l, now: now, met: causal.Context{Vector: m.spare[:0]}}
	from := uint64(1)
	retired := func(r causal.ReplicaID) bool { return m.configuration.Retired(r, since.Epoch) }
	if since.Epoch != 0 && since.Epoch == m.configuration.Epoch {
		from = m.store.Since(since.Vector)
	}
	look := func(v *store.Version) bool {
		if since.Vector.Covers(v.Dot) || since.Epoch != 0 && retired(v.Dot.Replica) {
			return true
		}
		return a.add(v)
	}
	next, last := cursor, true
	if a.whole = len(l.Keys) > 0; !a.whole {
		next, last = m.store.Changes(cursor, &m.home.Slots, from, m.config.Limits.Changes, look)
	}
	for _, key := range l.Keys {
		if v, _ := m.store.Lookup(key); v != nil && m.home.Slots.Has(shard.SlotOf(key)) {
			look(v)
		}
	}
	if last && since.Epoch != 0 {
		a.whole = true
		m.store.Lapsed(&m.home.Slots, since.Expired, now, func(v *store.Version) {
			if since.Vector.Covers(v.Dot) || retired(v.Dot.Replica) {
				a.add(v) // however many they are: no other part will have them
			}
		})
	}
	m.listed = max(m.mono, 1)
	if a.count == 0 && last && cursor == 0 && since.Wait && m.awaitChange(c) {
		return
	}
	after := m.latest()
	if a.expired != 0 {
		a.met.Clock, after = max(a.met.Clock, a.expired), m.advance(a.expired)
	}
	a.met.Merge(c.context)
	a.met.Vector = m.configuration.Trim(a.met.Vector, a.met.Epoch)
	m.spare = a.met.Vector
	up := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, m.boot), next)
	m.answer(c, result{
		status: wire.StatusAnswered, value: wire.AppendEnd(a.part, string(up), last), context: causal.Pack(a.met), merged: true,
		after: after, have: m.held(), clock: now,
	})
}

// hasForgotten tells whether tombstones may be gone of deletions that somebody does not know. Of those that a replica id wrote which has
// retired since, the watermark of a later epoch says nothing.
func (m *Machine) hasForgotten(since *wire.Since) bool {
	w := &m.collector.watermark
	if w.Clock == 0 {
		return false
	}
	if since.Expired < m.collector.lapsed {
		return true
	}
	for _, r := range m.configuration.Retirements {
		if r.Epoch > since.Epoch && (r.Epoch <= w.Epoch || !since.Vector.Covers(causal.Dot{Replica: r.Replica, Seq: w.Vector.Get(r.Replica)})) {
			return true
		}
	}
	_, lacks := m.missingIn(&m.home.Slots, since.Vector, w.Vector, true)
	return lacks
}

// cursorOf reads where the next part of changes begins. goesOn is false if this node has restarted or another one was asked: then that
// is at the beginning.
func (m *Machine) cursorOf(after string) (cursor uint64, goesOn bool) {
	if len(after) != 16 || binary.BigEndian.Uint64([]byte(after)) != m.boot {
		return 0, after == ""
	}
	return binary.BigEndian.Uint64([]byte(after[8:])), true
}

// changesAnswer is a part in the making.
type changesAnswer struct {
	m       *Machine
	l       *wire.Listing
	now     hlc.Time
	part    []byte
	count   int
	met     causal.Context
	expired hlc.Time
	whole   bool // it takes all that comes
}

// add puts a key in the part, unless it is not asked for; false: the part is full.
func (a *changesAnswer) add(v *store.Version) bool {
	gone := v.Deleted || v.ExpiredBy(a.now)
	if !a.l.Asks(v.Key) {
		return true
	}
	if gone && v.TTL != 0 {
		a.expired = max(a.expired, v.Expires())
	}
	if gone && a.l.Since.Epoch == 0 && a.l.After == "" { // a part before this one may have had it
		v.Context.MergeInto(&a.met) // that a key is gone is seen, too
		return true
	}
	e := wire.Entry{Key: []byte(v.Key), Deleted: gone, Clock: v.Clock(), Dot: v.Dot}
	if !gone {
		e.Expires = v.Expires()
		if a.l.Values {
			e.Value = v.Value
		}
	}
	if !a.whole && a.count > 0 && len(a.part)+len(e.Key)+len(e.Value) > a.m.config.ChunkBytes {
		return false
	}
	a.part = wire.AppendChange(a.part, &e)
	a.count++
	v.Context.MergeInto(&a.met)
	return true
}

// held is what this node covers at all slots of its shard where it matters.
func (m *Machine) held() []byte {
	var least causal.Vector
	have := m.store.Have()
	for i := range have {
		if !have[i].Slots.Intersects(&m.home.Slots) {
			continue
		}
		for _, dot := range have[i].Vector {
			a := m.configuration.Assignment(dot.Replica)
			if a == nil || least.Get(dot.Replica) != 0 {
				continue
			}
			for j := range have {
				if common := have[j].Slots.Intersect(&m.home.Slots); common.Intersects(&a.Slots) {
					dot.Seq = min(dot.Seq, have[j].Vector.Get(dot.Replica))
				}
			}
			least = least.Raise(dot)
		}
	}
	return causal.AppendVector(nil, least)
}

// awaitChange has a question wait until something changes; false: it has waited long enough, or this node stops.
func (m *Machine) awaitChange(c *call) bool {
	if m.stopping {
		return false
	}
	if c.state == callWatching {
		return m.mono < c.deadline
	}
	wait := m.config.DependencyWait / 2
	if c = m.keep(c, callWatching, wait, wait); c == nil {
		return true // refused
	}
	c.deadline, c.epoch = m.mono+wait, m.configuration.Epoch
	m.waiting.reschedule(c, c.deadline)
	if m.waiting.watching.len() == 0 {
		m.changed = m.store.Arrived() // the others have not looked at what has arrived in this step
	}
	m.waiting.watching.add(c)
	m.sayWaiting(c)
	return true
}

// watches tells whether a call asks for the next change, however long that takes.
func (c *call) watches() bool {
	if c.op != wire.OpList {
		return false
	}
	l, err := wire.ReadListing(c.value)
	return err == nil && l.Since != nil && l.Since.Wait
}

// tellChanges answers the questions that wait for a change, if there is one.
func (m *Machine) tellChanges() {
	if m.waiting.watching.len() == 0 || m.store.Arrived() == m.changed {
		return
	}
	m.changed = m.store.Arrived()
	m.lookAgain()
}

// checkWatching tells whether a question waits although something has changed.
func (m *Machine) checkWatching() (err error) {
	if m.stopping && slices.ContainsFunc(m.waiting.timers.Items(), (*call).watches) {
		return errors.New("a question waits for changes, and this node stops")
	}
	for _, c := range m.waiting.watching.all() {
		l, _ := wire.ReadListing(c.value)
		since := l.Since
		m.store.Versions(func(v *store.Version) bool {
			known := since.Vector.Covers(v.Dot) || since.Epoch != 0 && m.configuration.Retired(v.Dot.Replica, since.Epoch)
			if !known && l.Asks(v.Key) && m.home.Slots.Has(shard.SlotOf(v.Key)) && (since.Epoch != 0 || !v.Deleted && v.TTL == 0) {
				err = fmt.Errorf("a question waits for changes, and write %s of %s is one", v.Dot, v.Key)
			}
			return err == nil
		})
	}
	return err
}

// lookAgain has each question that waits look for changes again.
func (m *Machine) lookAgain() {
	for _, c := range m.waiting.watching.all() {
		m.lookFor(c)
	}
}

// lookFor answers a question that has waited, if there is a change, or if it has waited long enough. What it depends on is here, and
// its shard is that of this node, or it would have been answered.
func (m *Machine) lookFor(c *call) {
	l, _ := wire.ReadListing(c.value) // it has been read before
	m.changes(c, &l)
}
