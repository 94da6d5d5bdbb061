package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/loader"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A key listing is fetched in parts: each part is a page of the keys of one shard, which an owner produces in one short
// step. The owner keeps no state about the client, since each part includes the cursor for the next. The caller of the
// Machine merges the parts of all shards, which must come from the same configuration epoch (§20).

// keyLister serves key listings and watch queries for this node's shard, one part (a page of one shard) at a time.
type keyLister struct {
	*replicaState
	waiting   *waitingCalls
	collector *tombstoneCollector
	expiry    *expiryClock
	responder *responder

	lastWatchedAt time.Duration  // time of the last watch query; zero if no expiry log is kept
	repairedAt    hlc.Time       // time of the last repair of a key; see restartWatchers
	mayLackKeys   bool           // replicated writes were dropped while out of space, and may still be missing
	missed        causal.Context // writes that other nodes were known to have while out of space
	spare         causal.Vector  // reusable buffer
}

// sortKeyBatch continues to sort the keys after a full state transfer, or after slots were dropped.
func (l *keyLister) sortKeyBatch() {
	if l.store.HasUnsortedKeys() && l.pacer.startBatch() {
		l.store.SortKeys(new(shard.All()))
	}
}

// scaleForDistance returns how many times larger than usual the parts for c are. Each part costs a round trip, which is
// long between regions.
func (l *keyLister) scaleForDistance(c *call) int {
	i := l.configuration.MemberOf(c.forwarder)
	if c.isForwardedByMember() && i >= 0 && l.configuration.Members[i].Location.Region != l.config.Location.Region {
		return l.config.Limits.PartScale
	}
	return 1
}

// partValues reads the values for one part. A part that has met a cold value is built to its end, so that one load brings
// all of them, and is then discarded.
type partValues struct {
	node      *replicaState
	class     loader.Class
	coldBytes int // size of the values that are missing from the part
}

func (l *keyLister) partValuesFor(q *wire.Listing) partValues {
	if len(q.Keys) > 0 {
		return partValues{node: l.replicaState, class: loader.Point}
	}
	return partValues{node: l.replicaState, class: loader.Scan}
}

// read returns the value of v, or nil if it is cold.
func (p *partValues) read(v *store.Version) []byte {
	p.node.values.Need(v)
	p.coldBytes += int(v.Cold.Size)
	if p.class == loader.Point {
		p.node.markUsed(v.Key)
	}
	return v.Value
}

// respondWithKeys responds with one part of the keys in this node's shard.
func (l *keyLister) respondWithKeys(c *call, q *wire.Listing) {
	// A missing key may be a dropped tombstone. The watermark stands in for its dependencies, which the page's earlier
	// parts may lack.
	observed := causal.Context{Epoch: l.collector.absence.Epoch(), Vector: append(l.spare[:0], l.collector.watermark.Vector...)}
	if len(observed.Vector) > 0 { // these writes can be later than the watermark's time, but not than their authors' promises
		observed.Clock = l.clock.Highest()
	}
	// The buffer stays in memory until the response is sent, so its capacity is only enough for a full page of short
	// keys.
	scale := max(l.scaleForDistance(c), min(q.Scale, l.config.Limits.PartBytes/l.config.ChunkBytes))
	part := make([]byte, 0, min(scale*l.config.ChunkBytes, 32*q.Limit)+64)
	count := 0
	after := Position(0)
	if len(l.servedShard.Serving) == 1 { // otherwise another replica has confirmed the watermark's writes, so they are durable
		after = l.collector.watermarkSavedAt
	}
	now := l.expiry.nowFor(&c.context)
	var absent store.Absence
	values := l.partValuesFor(q)
	skipped := skippedKeys{listing: rangeOf(q)}
	up, last := l.forEachSelectedKey(q, min(scale, l.config.Limits.PartScale), now, &absent, func(v *store.Version, position uint64) bool {
		showsValue := q.Values && skipped.listing.ChildOf(v.Key) == ""
		size := len(part) + values.coldBytes + len(v.Key)
		if showsValue {
			size += v.ValueSize()
		}
		if count > 0 && (count >= q.Limit || size > scale*l.config.ChunkBytes) {
			return false
		}
		var value []byte
		if showsValue {
			value = values.read(v)
		}
		var revision hlc.Time
		if q.Values {
			revision = v.Clock()
		}
		part = wire.AppendEntryWithRevision(part, v.Key, value, v.Expires(), revision)
		count++
		skipped.record(l.store, v.Key)
		v.Context.MergeInto(&observed)
		after = max(after, Position(position))
		return true
	})
	// The response also depends on the deletions that the listing has observed.
	observed.Merge(absent.Context)
	after = max(after, Position(absent.Position))
	part, pending := l.appendPending(part, q, up, last, skipped, &observed)
	if l.responder.awaitsValues(c, values.class) {
		return
	}
	if pending {
		after = l.latestPosition()
	}
	l.respondWithListingPart(c, callResult{value: wire.AppendPartEnd(part, up, last), after: after, clock: now}, observed, absent.Expired)
}

// respondWithListingPart sends one part of a key listing or of a watch's changes. The causal token in the response
// covers every version that was examined, and the latest key expiry that was observed. The response states the vector
// of the shard, unless r has one.
func (l *keyLister) respondWithListingPart(c *call, r callResult, observed causal.Context, expired hlc.Time) {
	observed.Merge(c.context)
	if expired != 0 {
		observed.Clock = max(observed.Clock, expired)
		r.after = l.expiry.reveal(expired, &observed)
	}
	// A watcher resumes from the reached time of its token, or from the hybrid time if there is none.
	now := l.expiry.now()
	isAhead := observed.Clock.Millis()-now.Millis() >= maxClockSkew.Milliseconds()
	if isAhead || observed.Reached != 0 {
		passed := min(now, observed.Clock).Millis() - 1     // the last whole millisecond
		observed.Reached = max(observed.Reached, passed, 1) // zero would mean none
	}
	observed.Vector = l.configuration.RemoveRetiredReplicas(observed.Vector, observed.Epoch)
	r.status = wire.StatusAnswered
	r.context = causal.Pack(observed)
	r.merged = true
	if r.have == nil {
		r.have = causal.AppendVector(nil, l.shardVector())
	}
	l.responder.respond(c, r)
	l.spare = observed.Vector
}

func rangeOf(q *wire.Listing) store.Range {
	return store.Range{Prefix: q.Prefix, After: q.After, End: q.End, Reverse: q.Reverse, Delimiter: q.Delimiter}
}

// forEachSelectedKey yields the keys that q selects and that exist at the time now. It adds the others to absent.
func (l *keyLister) forEachSelectedKey(
	q *wire.Listing, scale int, now hlc.Time, absent *store.Absence, yield func(*store.Version, uint64) bool,
) (lastKey string, last bool) {
	if len(q.Keys) == 0 {
		return l.forEachKeyInRange(rangeOf(q), scale, now, absent, yield)
	}
	lastKey = q.After
	for _, key := range q.Keys {
		if key <= q.After || shard.IsSystemKey(key) || !l.servedShard.Slots.Has(shard.SlotOf(key)) {
			continue
		}
		switch v, position := l.store.Lookup(key); {
		case v == nil:
		case v.Deleted || v.ExpiredBy(now):
			absent.Add(v, position)
		case !yield(v, position):
			return lastKey, false
		}
		lastKey = key
	}
	return lastKey, true
}

// forEachKeyInRange is like store.ListValues for this node's shard, but does up to scale times as much work.
func (l *keyLister) forEachKeyInRange(
	r store.Range, scale int, now hlc.Time, absent *store.Absence, yield func(*store.Version, uint64) bool,
) (lastKey string, last bool) {
	cursor := &r.After
	if r.Reverse {
		cursor = &r.End
	}
	for hasRoom := l.store.SortKeys(&l.servedShard.Slots); scale > 0 && hasRoom && !last; scale-- {
		*cursor, last = l.store.ListValues(&l.servedShard.Slots, r, now, absent, func(v *store.Version, position uint64) bool {
			hasRoom = yield(v, position)
			return hasRoom
		})
	}
	return *cursor, last
}
