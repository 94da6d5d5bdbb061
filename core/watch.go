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
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A watcher repeatedly queries an owner of each shard for the changes since a version vector (§21). The owner keeps
// no state about the watcher, except for a query that is waiting for the next change.

// respondWithChanges responds to a watch query with the next part of the changes in this node's shard.
func (l *keyLister) respondWithChanges(c *call, q *wire.Listing) {
	since := q.Since
	cursor, cursorValid := l.decodeChangesCursor(q.After)
	if since.Epoch != 0 && l.mayMissRepairs(since) {
		l.responder.respond(c, callResult{status: wire.StatusUncovered})
		return
	}
	if since.Epoch != 0 && l.collector.mayMissDeletions(since) || since.Epoch == 0 && !cursorValid { // an earlier part may hold keys whose tombstones are gone by now
		l.responder.respond(c, callResult{status: wire.StatusUncovered})
		return
	}
	// The time in the watch query may come from a clock that has since been set back. New writes can then have earlier
	// timestamps, so that time must not make them count as expired.
	now := l.expiry.nowFor(&c.context)
	if l.expiresByTimestamps() {
		now = max(now, min(since.Expired, l.clock.Highest()))
	}
	scale := l.scaleOfChanges(c, q)
	a := watchResponseBuilder{
		limit: scale * l.config.ChunkBytes, q: q, configuration: l.configuration, now: now, context: causal.Context{Vector: l.spare[:0]},
	}
	a.context.Clock = l.clock.Highest() // the watcher's token also covers writes of other keys, and those that lost a conflict
	next, last := cursor, true
	if len(q.Keys) > 0 {
		l.addChangesOfKeys(&a)
	} else {
		next, last = l.addChangesOfShard(&a, cursor, scale)
	}
	l.lastListedAt = max(l.mono, 1)
	if a.count == 0 && last && cursor == 0 && since.Wait && l.suspendUntilChange(c) {
		return
	}
	a.part, _ = l.appendPending(a.part, q, "", true, &a.context)
	if traces := l.store.VersionKindsSeen() &^ store.TraceAny; traces != 0 {
		a.part = wire.AppendVersionKinds(a.part, byte(traces))
	}
	up := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, l.boot), next)
	r := callResult{value: wire.AppendPartEnd(a.part, string(up), last), after: l.latestPosition(), clock: now}
	if len(q.Keys) > 0 {
		r.have = causal.AppendVector(nil, l.vectorForKeys(since.Vector, c.context.Vector, a.context.Vector))
	}
	l.respondWithListingPart(c, r, a.context, a.expired)
}

// restartWatchers makes all current watchers start again with all keys. Their vectors cover a repaired version already,
// so no query for changes would return it.
func (l *keyLister) restartWatchers() { l.repairedAt = l.expiry.now() + 1 }

// mayMissRepairs reports whether a watcher's state is older than the last repair.
func (l *keyLister) mayMissRepairs(since *wire.ChangesSince) bool {
	return l.repairedAt != 0 && since.Expired < min(l.repairedAt, l.expiry.now()) // the clock may have been set back
}

// scaleOfChanges returns the size of a part of changes, as a multiple of Config.ChunkBytes.
func (l *keyLister) scaleOfChanges(c *call, q *wire.Listing) int {
	requested := max(1, min(q.Limit, l.config.CopyBytes/l.config.ChunkBytes))
	return max(requested, min(requested*l.scaleForDistance(c), l.config.Limits.PartBytes/l.config.ChunkBytes))
}

// addChangesOfKeys adds the changes of the keys that the query names. They all go into one part.
func (l *keyLister) addChangesOfKeys(a *watchResponseBuilder) {
	a.unlimited = true
	since := a.q.Since
	for _, key := range a.q.Keys {
		v, _ := l.store.Lookup(key)
		if v == nil || !l.servedShard.Slots.Has(shard.SlotOf(key)) {
			continue
		}
		if at := v.Expires(); v.HasWrite(a.isUnseen) || since.Epoch != 0 && at > since.Expired && at <= a.now {
			a.addVersion(v)
		}
	}
}

// expiriesCursor is the first cursor after those of store.Changes. The cursors from here on add a slot to it.
const expiriesCursor = 1 << 63

// addChangesOfShard adds the part of the shard's changes that starts at cursor. The unseen writes come first, and then
// the keys that have expired.
func (l *keyLister) addChangesOfShard(a *watchResponseBuilder, cursor uint64, scale int) (next uint64, last bool) {
	since, slots, limits := a.q.Since, &l.servedShard.Slots, &l.config.Limits
	if cursor < expiriesCursor {
		from := uint64(1)
		if since.Epoch == l.configuration.Epoch {
			from = l.store.FirstUnseenArrival(since.Vector)
		}
		next, last = l.store.Changes(cursor, slots, from, min(scale, limits.PartScale)*limits.Changes, func(v *store.Version) bool {
			if a.q.Records && shard.IsSystemKey(v.Key) {
				return !v.HasWrite(a.isUnseen) || l.addRecords(a, v)
			}
			return !v.HasWrite(a.isUnseen) || a.addVersion(v)
		})
		if !last || since.Epoch == 0 {
			return next, last
		}
		cursor = expiriesCursor
	}
	// These parts are large, because the watcher must start over if the tombstones are dropped before the last part.
	a.unlimited = true
	from := shard.Slot(min(cursor-expiriesCursor, shard.Slots))
	slot, last := l.store.ScanExpired(from, slots, since.Expired, a.now, limits.PartScale*limits.Changes, func(v *store.Version) bool {
		if !a.isUnseen(v.Dot) {
			a.addVersion(v)
		}
		return len(a.part) < limits.PartScale*l.config.ChunkBytes
	})
	if last {
		return next, true
	}
	return expiriesCursor + uint64(slot), false
}

// decodeChangesCursor decodes the position at which the next part of a watch's changes starts. If the cursor is from
// another node or an earlier boot, it returns the beginning, and valid is false.
func (l *keyLister) decodeChangesCursor(after string) (cursor uint64, valid bool) {
	if len(after) != 16 || binary.BigEndian.Uint64([]byte(after)) != l.boot {
		return 0, after == ""
	}
	return binary.BigEndian.Uint64([]byte(after[8:])), true
}

// watchResponseBuilder builds one part of the response to a watch query.
type watchResponseBuilder struct {
	limit         int // maximum size of part, in bytes
	q             *wire.Listing
	configuration *view.Configuration
	now           hlc.Time
	part          []byte
	count         int
	context       causal.Context
	expired       hlc.Time
	unlimited     bool // the size limit does not apply
}

// isUnseen reports whether the watcher lacks a write.
func (a *watchResponseBuilder) isUnseen(dot causal.Dot) bool {
	since := a.q.Since
	return !since.Vector.Covers(dot) && (since.Epoch == 0 || !a.configuration.Retired(dot.Replica, since.Epoch))
}

// addVersion appends v to the watch response if the query selects its key. It returns false if the response is full.
func (a *watchResponseBuilder) addVersion(v *store.Version) bool {
	gone := v.Deleted || v.ExpiredBy(a.now)
	if !a.q.SelectsKey(v.Key) {
		return true
	}
	if gone && v.TTL != 0 {
		a.expired = max(a.expired, v.Expires())
	}
	if gone && a.q.Since.Epoch == 0 && a.q.After == "" { // only the first part omits deletions; a later one may have to undo an earlier part
		v.Context.MergeInto(&a.context) // the session observes the deletion too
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

// vectorForKeys is like shardVector, for a watcher of named keys that depends on the writes in needed.
//
// After a reshard, a replica id may also have written to another shard. This node has the numbers of those writes but
// not their timestamps, and the watcher need not query that shard. Its token would then cover writes that are later than
// its time. So such an id counts only as far as the watcher or the watermark needs it.
func (l *keyLister) vectorForKeys(needed ...causal.Vector) (vector causal.Vector) {
	for _, dot := range l.shardVector() {
		if !l.servedShard.Slots.Contains(&l.configuration.Assignment(dot.Replica).Slots) {
			most := l.collector.watermark.Vector.Get(dot.Replica)
			for _, v := range needed {
				most = max(most, v.Get(dot.Replica))
			}
			dot.Seq = min(dot.Seq, most)
		}
		vector = vector.Raise(dot)
	}
	return vector
}

// shardVector returns the version vector of this node's shard. For each replica id it holds the lowest sequence number
// applied in any slot of the shard that the id writes to.
func (l *keyLister) shardVector() causal.Vector {
	var least causal.Vector
	have := l.store.Applied()
	for i := range have {
		if !have[i].Slots.Intersects(&l.servedShard.Slots) {
			continue
		}
		for _, dot := range have[i].Vector {
			a := l.configuration.Assignment(dot.Replica)
			if a == nil || least.Get(dot.Replica) != 0 {
				continue
			}
			for j := range have {
				if common := have[j].Slots.Intersect(&l.servedShard.Slots); common.Intersects(&a.Slots) {
					dot.Seq = min(dot.Seq, have[j].Vector.Get(dot.Replica))
				}
			}
			least = least.Raise(dot)
		}
	}
	return least
}

// suspendUntilChange makes the watch query c wait for the next change. It returns false if c has waited long enough or
// the node is shutting down.
func (l *keyLister) suspendUntilChange(c *call) bool {
	if l.stopping {
		return false
	}
	if c.state == callWatching {
		return l.mono < c.deadline
	}
	wait := l.config.DependencyWait / 2
	if c = l.responder.suspendCall(c, callWatching, wait, wait); c == nil {
		return true // rejected by suspendCall
	}
	c.deadline, c.epoch = l.mono+wait, l.configuration.Epoch
	l.waiting.reschedule(c, c.deadline)
	if l.waiting.watching.len() == 0 {
		l.changed = l.store.ArrivalCount() // only for the first query: earlier ones have not seen this step's writes yet
	}
	l.waiting.watching.add(c)
	l.sendWaitingReply(c)
	return true
}

// pollWatchesIfChanged reevaluates the waiting watch queries if the local store has changed.
func (l *keyLister) pollWatchesIfChanged() {
	if l.waiting.watching.len() == 0 || l.store.ArrivalCount() == l.changed {
		return
	}
	l.changed = l.store.ArrivalCount()
	l.pollWatches()
}

// checkWaitingWatches returns an error if a query is waiting although it has a change to report.
func (l *keyLister) checkWaitingWatches() (err error) {
	if l.stopping && slices.ContainsFunc(l.waiting.timers.Items(), (*call).isBlockingWatch) {
		return errors.New("a watch is still waiting during shutdown")
	}
	for _, c := range l.waiting.watching.all() {
		q, _ := wire.ReadListing(c.value)
		since := q.Since
		l.store.Versions(func(v *store.Version) bool {
			known := since.Vector.Covers(v.Dot) || since.Epoch != 0 && l.configuration.Retired(v.Dot.Replica, since.Epoch)
			if !known && q.SelectsKey(v.Key) && l.servedShard.Slots.Has(shard.SlotOf(v.Key)) && (since.Epoch != 0 || !v.Deleted && v.TTL == 0) {
				err = fmt.Errorf("a watch is still waiting although write %s to key %s matches its query", v.Dot, v.Key)
			}
			return err == nil
		})
	}
	return err
}

// pollWatches responds to each waiting watch query that has a change to report or has timed out.
func (l *keyLister) pollWatches() {
	for _, c := range l.waiting.watching.all() {
		l.pollWatch(c)
	}
}

// pollWatch responds to a waiting watch query if there is a change or its deadline has passed. It need not check the
// query's dependencies or shard again: if this node no longer had them, the query would have finished already.
func (l *keyLister) pollWatch(c *call) {
	q, _ := wire.ReadListing(c.value) // decoded successfully before
	l.respondWithChanges(c, &q)
}
