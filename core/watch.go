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

// A subscriber asks an owner of each shard what has changed since a vector, again and again. The node remembers no
// subscriber, only a question that waits for the next change.

// changes answers with a part of what has changed in the shard of this node.
func (l *lister) changes(c *call, q *wire.Listing) {
	since := q.Since
	cursor, goesOn := l.cursorOf(q.After)
	if since.Epoch != 0 && l.collector.mayMissDeletions(since) || since.Epoch == 0 && !goesOn { // or what came before has keys whose tombstones are gone
		l.host.answer(c, result{status: wire.StatusUncovered})
		return
	}
	// The time of a subscriber may come from a clock that was set back since. Writes are not dated after it, so it must not expire them.
	now := max(l.clocks.now(), c.context.Clock, min(since.Expired, l.clock.Highest()))
	a := changesPart{limit: l.config.ChunkBytes, q: q, now: now, context: causal.Context{Vector: l.spare[:0]}}
	from := uint64(1)
	retired := func(r causal.ReplicaID) bool { return l.configuration.Retired(r, since.Epoch) }
	if since.Epoch != 0 && since.Epoch == l.configuration.Epoch {
		from = l.store.Since(since.Vector)
	}
	isNew := func(dot causal.Dot) bool {
		return !since.Vector.Covers(dot) && (since.Epoch == 0 || !retired(dot.Replica))
	}
	look := func(v *store.Version) bool { return !v.HasWrite(isNew) || a.add(v) }
	next, last := cursor, true
	if a.unlimited = len(q.Keys) > 0; !a.unlimited {
		next, last = l.store.Changes(cursor, &l.home.Slots, from, l.config.Limits.Changes, look)
	} else {
		a.context.Clock = l.clock.Highest() // of the other keys, which are not looked at
	}
	for _, key := range q.Keys {
		if v, _ := l.store.Lookup(key); v != nil && l.home.Slots.Has(shard.SlotOf(key)) {
			look(v)
		}
	}
	if last && since.Epoch != 0 {
		a.unlimited = true
		l.store.Lapsed(&l.home.Slots, since.Expired, now, func(v *store.Version) {
			if since.Vector.Covers(v.Dot) || retired(v.Dot.Replica) {
				a.add(v) // however many they are: no other part will have them
			}
		})
	}
	l.listed = max(l.mono, 1)
	if a.count == 0 && last && cursor == 0 && since.Wait && l.awaitChange(c) {
		return
	}
	a.part, _ = l.appendPending(a.part, q.Asks, &a.context)
	if traces := l.store.Traces() &^ store.TraceAny; traces != 0 {
		a.part = wire.AppendTraces(a.part, byte(traces))
	}
	up := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, l.boot), next)
	l.answer(c, result{value: wire.AppendEnd(a.part, string(up), last), after: l.latest(), clock: now}, a.context, a.expired)
}

// cursorOf reads where the next part of changes begins. goesOn is false if this node has restarted or another one was asked: then that
// is at the beginning.
func (l *lister) cursorOf(after string) (cursor uint64, goesOn bool) {
	if len(after) != 16 || binary.BigEndian.Uint64([]byte(after)) != l.boot {
		return 0, after == ""
	}
	return binary.BigEndian.Uint64([]byte(after[8:])), true
}

// changesPart is a part in the making.
type changesPart struct {
	limit     int // of the bytes of the part
	q         *wire.Listing
	now       hlc.Time
	part      []byte
	count     int
	context   causal.Context
	expired   hlc.Time
	unlimited bool // it takes all that comes
}

// add puts a key in the part, unless it is not asked for; false: the part is full.
func (a *changesPart) add(v *store.Version) bool {
	gone := v.Deleted || v.ExpiredBy(a.now)
	if !a.q.Asks(v.Key) {
		a.context.Clock = max(a.context.Clock, v.Clock()) // the token of a subscriber covers this write, too
		return true
	}
	if gone && v.TTL != 0 {
		a.expired = max(a.expired, v.Expires())
	}
	if gone && a.q.Since.Epoch == 0 && a.q.After == "" { // a part before this one may have had it
		v.Context.MergeInto(&a.context) // that a key is gone is seen, too
		return true
	}
	e := wire.Entry{Key: []byte(v.Key), Deleted: gone, Clock: v.Clock(), Dot: v.Dot}
	if !gone {
		e.Expires = v.Expires()
		if a.q.Values {
			e.Value = v.Value
		}
	}
	if !a.unlimited && a.count > 0 && len(a.part)+len(e.Key)+len(e.Value) > a.limit {
		return false
	}
	a.part = wire.AppendChange(a.part, &e)
	a.count++
	v.Context.MergeInto(&a.context)
	return true
}

// coverage is what this node covers at all slots of its shard where it matters.
func (l *lister) coverage() []byte {
	var least causal.Vector
	have := l.store.Have()
	for i := range have {
		if !have[i].Slots.Intersects(&l.home.Slots) {
			continue
		}
		for _, dot := range have[i].Vector {
			a := l.configuration.Assignment(dot.Replica)
			if a == nil || least.Get(dot.Replica) != 0 {
				continue
			}
			for j := range have {
				if common := have[j].Slots.Intersect(&l.home.Slots); common.Intersects(&a.Slots) {
					dot.Seq = min(dot.Seq, have[j].Vector.Get(dot.Replica))
				}
			}
			least = least.Raise(dot)
		}
	}
	return causal.AppendVector(nil, least)
}

// awaitChange has a question wait until something changes; false: it has waited long enough, or this node stops.
func (l *lister) awaitChange(c *call) bool {
	if l.stopping {
		return false
	}
	if c.state == callWatching {
		return l.mono < c.deadline
	}
	wait := l.config.DependencyWait / 2
	if c = l.host.suspend(c, callWatching, wait, wait); c == nil {
		return true // refused
	}
	c.deadline, c.epoch = l.mono+wait, l.configuration.Epoch
	l.waiting.reschedule(c, c.deadline)
	if l.waiting.watching.len() == 0 {
		l.changed = l.store.Arrived() // the others have not looked at what has arrived in this step
	}
	l.waiting.watching.add(c)
	l.replyWaiting(c)
	return true
}

// watches tells whether a call asks for the next change, however long that takes.
func (c *call) watches() bool {
	if c.op != wire.OpList {
		return false
	}
	q, err := wire.ReadListing(c.value)
	return err == nil && q.Since != nil && q.Since.Wait
}

// notify answers the questions that wait for a change, if there is one.
func (l *lister) notify() {
	if l.waiting.watching.len() == 0 || l.store.Arrived() == l.changed {
		return
	}
	l.changed = l.store.Arrived()
	l.pollWatches()
}

// checkWatching tells whether a question waits although something has changed.
func (l *lister) checkWatching() (err error) {
	if l.stopping && slices.ContainsFunc(l.waiting.timers.Items(), (*call).watches) {
		return errors.New("a question waits for changes, and this node stops")
	}
	for _, c := range l.waiting.watching.all() {
		q, _ := wire.ReadListing(c.value)
		since := q.Since
		l.store.Versions(func(v *store.Version) bool {
			known := since.Vector.Covers(v.Dot) || since.Epoch != 0 && l.configuration.Retired(v.Dot.Replica, since.Epoch)
			if !known && q.Asks(v.Key) && l.home.Slots.Has(shard.SlotOf(v.Key)) && (since.Epoch != 0 || !v.Deleted && v.TTL == 0) {
				err = fmt.Errorf("a question waits for changes, and write %s of %s is one", v.Dot, v.Key)
			}
			return err == nil
		})
	}
	return err
}

// pollWatches has each question that waits look for changes again.
func (l *lister) pollWatches() {
	for _, c := range l.waiting.watching.all() {
		l.pollWatch(c)
	}
}

// pollWatch answers a question that has waited, if there is a change, or if it has waited long enough. What it depends on is here, and
// its shard is that of this node, or it would have been answered.
func (l *lister) pollWatch(c *call) {
	q, _ := wire.ReadListing(c.value) // it has been read before
	l.changes(c, &q)
}
