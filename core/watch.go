package core

import (
	"errors"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A watcher repeatedly queries an owner of each shard for the changes since a version vector (§21). The owner keeps
// no state about the watcher, except for a query that is waiting for the next change.

// respondWithChanges responds to a watch query with the next part of the changes in this node's shard.
func (l *keyLister) respondWithChanges(c *call, q *wire.Listing) {
	since := q.Since
	if q.Shared && c.state != callWatching && c.state != callLoading {
		l.endSharedQueryOf(c.forwarder)
	}
	cursor, cursorValid := decodeScanCursor(q.After, l.boot)
	isTooOld := since.Epoch != 0 && (l.mayMissRepairs(since) || l.collector.mayMissDeletions(q))
	if isTooOld || since.Epoch == 0 && !cursorValid { // an earlier part may hold keys whose tombstones are gone by now
		l.responder.respond(c, callResult{status: wire.StatusUncovered})
		return
	}
	now := l.expiry.nowFor(&c.context) // not since.Expired, which may come from a clock that has been set back
	scale := l.scaleOfChanges(c, q)
	a := watchResponseBuilder{
		limit:         scale * l.config.ChunkBytes,
		q:             q,
		configuration: l.configuration,
		now:           now,
		context:       causal.Context{Vector: l.spare[:0]},
		values:        l.partValuesFor(q),
	}
	a.context.Clock = l.clock.Highest() // the watcher's position also covers writes of other keys, and those that lost a conflict
	if since.Epoch == 0 {               // any absent key may be a dropped tombstone
		l.contextOfDropped(causal.Dot{}).MergeInto(&a.context)
	}
	next := l.scanChanges(&a, cursor, scale)
	last := next.phase == scanDone
	l.lastWatchedAt = max(l.mono, 1)
	if a.count == 0 && last && q.After == "" && since.Wait && l.suspendUntilChange(c, q) {
		return
	}
	a.part, _ = l.appendPending(a.part, q, "", true, skippedKeys{}, &a.context)
	if l.responder.awaitsValues(c, a.values.class) {
		return
	}
	if traces := l.store.VersionKindsSeen() &^ store.TraceAny; traces != 0 {
		a.part = wire.AppendVersionKinds(a.part, byte(traces))
	}
	r := callResult{value: wire.AppendPartEnd(a.part, next.encode(l.boot), last), after: l.latestPosition(), clock: now}
	if len(q.Keys) > 0 {
		r.have = causal.AppendVector(nil, l.vectorForKeys(since.Vector, c.context.Vector, a.context.Vector))
	}
	l.respondWithListingPart(c, r, a.context, a.expired)
}

// releaseIdleExpiryLog frees the store's log of expired keys when no watcher has used it for Limits.OrderKept.
func (l *keyLister) releaseIdleExpiryLog() {
	if l.lastWatchedAt != 0 && l.mono-l.lastWatchedAt > l.config.Limits.OrderKept {
		l.lastWatchedAt = 0
		l.store.DiscardExpiryLog()
	}
}

// checkExpiryLogReleased returns an error if the log of expired keys is kept although it is unused.
func (l *keyLister) checkExpiryLogReleased() error {
	switch {
	case l.lastWatchedAt == 0 && l.store.HasListingOrWatchState():
		return errors.New("the log of expired keys is still maintained although no watch is active")
	case l.lastWatchedAt != 0 && l.mono-l.lastWatchedAt > l.config.Limits.OrderKept+2*l.config.HeartbeatInterval:
		return errors.New("the log of expired keys was not freed although it has been unused for longer than Limits.OrderKept")
	}
	return nil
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
	most := l.config.Limits.PartBytes / l.config.ChunkBytes
	scale := max(requested, min(requested*l.scaleForDistance(c), most))
	// A part may exceed its size by one entry, and a rejected part would tear a page.
	if hinted := min(q.Scale, most); hinted > scale && l.responder.hasRoomForReply(c, 2*hinted*l.config.ChunkBytes) {
		return hinted
	}
	return scale
}

// contextOfDropped returns a context that covers the dropped tombstone with the given dot, and its causes. All members
// hold these writes.
func (l *keyLister) contextOfDropped(dot causal.Dot) causal.Packed {
	w := &l.collector.watermark
	return causal.Pack(causal.Context{Epoch: l.collector.absence.Epoch(), Clock: l.clock.Highest(), Vector: w.Vector.Clone().Raise(dot)})
}

// watchResponseBuilder builds one part of the response to a watch query.
type watchResponseBuilder struct {
	limit         int // maximum size of part, in bytes
	q             *wire.Listing
	configuration *view.Configuration
	now           hlc.Time
	part          []byte
	values        partValues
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

// addIfChanged is like addVersion, but skips a version that the watcher has, unless it has expired since.
func (a *watchResponseBuilder) addIfChanged(v *store.Version) bool {
	at := v.Expires()
	hasExpired := at > a.q.Since.Expired && at <= a.now
	return !hasExpired && !v.HasWrite(a.isUnseen) || a.addVersion(v)
}

// addVersion appends v to the watch response if the query selects its key. It returns false if the response is full.
func (a *watchResponseBuilder) addVersion(v *store.Version) bool {
	if !a.q.SelectsKey(v.Key) {
		return true
	}
	gone := v.Deleted || v.ExpiredBy(a.now)
	// Only the first part omits deletions; a later one may have to undo an earlier part.
	if gone && a.q.Since.Epoch == 0 && a.q.After == "" {
		v.Context.MergeInto(&a.context) // the session observes the deletion too
		a.expired = max(a.expired, v.Expires())
		return true
	}
	e := wire.Entry{Key: []byte(v.Key), Deleted: gone, Clock: v.Clock(), Dot: v.Dot, Expires: v.Expires()}
	e.Guarded = a.q.Records && !gone && a.configuration.Enables(release.Guards) && v.IsGuarded()
	if !gone && a.q.Values {
		if !a.hasRoomFor(len(v.Key) + v.ValueSize()) {
			return false
		}
		e.Value = a.values.read(v)
		a.appendEntry(&e, v.Context)
		return true
	}
	return a.addEntry(&e, v.Context)
}

// hasRoomFor reports whether the response can take a key and value of the given size.
func (a *watchResponseBuilder) hasRoomFor(size int) bool {
	isFull := !a.unlimited && a.count > 0 && len(a.part)+a.values.coldBytes+size > a.limit
	return !isFull
}

// addEntry appends e, whose version has the given context. It returns false if the response is full.
func (a *watchResponseBuilder) addEntry(e *wire.Entry, context causal.Packed) bool {
	if !a.hasRoomFor(len(e.Key) + len(e.Value)) {
		return false
	}
	a.appendEntry(e, context)
	return true
}

func (a *watchResponseBuilder) appendEntry(e *wire.Entry, context causal.Packed) {
	if e.Deleted {
		a.expired = max(a.expired, e.Expires)
	}
	if a.q.Shared {
		e.Context = context
	}
	a.part = wire.AppendChange(a.part, e)
	a.count++
	context.MergeInto(&a.context)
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
