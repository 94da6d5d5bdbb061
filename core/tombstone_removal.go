package core

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// startDroppingIfCaughtUp starts dropping the tombstones below the agreed watermark, if this node has all the writes
// that the members had when they reported that watermark.
func (c *tombstoneCollector) startDroppingIfCaughtUp() {
	if c.agreed.Clock != 0 && c.memberHasWrites(c.self, c.agreed.Vector) {
		c.epoch, c.dropBelow, c.agreed = c.agreed.Epoch, c.agreed.Clock, causal.Context{}
		c.rescan, c.progressAt = true, c.mono // a scan in progress goes on, or it might never reach the last slots
	}
}

// updateAllReached advances the time up to which keys have expired at all members.
func (c *tombstoneCollector) updateAllReached() {
	lowest := c.reached
	for _, i := range c.others {
		lowest = min(lowest, c.peers[i].reached)
	}
	if lowest > c.allReached {
		c.rescan = c.rescan || hlc.EndOf(c.allReached) < c.dropBelow
		c.allReached = lowest
	}
}

// canDropTombstones reports whether there are tombstones that the next call to dropTombstoneBatch may drop.
func (c *tombstoneCollector) canDropTombstones() bool {
	return (c.dropping || c.rescan) && !c.readOnly && c.configuration != nil
}

// dropTombstoneBatch drops a bounded number of collectable tombstones.
func (c *tombstoneCollector) dropTombstoneBatch() {
	if !c.canDropTombstones() || !c.pacer.startBatch() {
		return
	}
	if !c.dropping {
		c.rescan = false
		c.nextScanSlot = 0
	}
	before := len(c.out.Collected)
	expired := hlc.EndOf(c.allReached)
	limit := c.config.Limits.Tombstones
	c.nextScanSlot, c.dropping = c.store.CollectTombstonesExpiredBy(expired, c.epoch, c.dropBelow, c.nextScanSlot, limit, c.dropTombstone)
	if len(c.out.Collected) > before {
		c.probe(ProbeCollected)
		c.deletions.endBatch(c.boundOfDropped(), c.mono)
		c.trimDeletions()
	}
}

// boundOfDropped returns a bound on all tombstones that may be missing here.
func (c *tombstoneCollector) boundOfDropped() deletionBound {
	return deletionBound{watermark: c.watermark.Clone(), expired: c.expiredUpTo}
}

// trimDeletions keeps the deletion log within its limits.
func (c *tombstoneCollector) trimDeletions() {
	limits := &c.config.Limits
	c.deletions.trim(c.mono-limits.DeletionsKept, limits.DeletionBytes)
}

func (c *tombstoneCollector) dropTombstone(v *store.Version) {
	c.addRecord(recordVersion, []byte(v.Key), nil)
	if shard.IsSystemKey(v.Key) {
		return
	}
	c.expiredUpTo = max(c.expiredUpTo, v.Expires())
	c.deletions.add(v)
	c.out.Collected = append(c.out.Collected, CollectedTombstone{Key: v.Key, Dot: v.Dot, Clock: v.Clock()})
	if len(v.Notes) > 0 {
		c.droppedWithMetadata = append(c.droppedWithMetadata, v)
	}
}

// mayMissDeletions reports whether the query for changes q could miss a deletion that this node has forgotten.
func (c *tombstoneCollector) mayMissDeletions(q *wire.Listing) bool {
	if q.Records { // the deletion log lacks records
		return c.precedes(q.Since, new(c.boundOfDropped()))
	}
	return c.precedes(q.Since, &c.deletions.forgotten)
}

// precedes reports whether a watcher at since may lack a deletion that b covers. The watermark omits retired replica ids,
// so the deletions of one that has retired since the watcher's epoch count as unseen.
func (c *tombstoneCollector) precedes(since *wire.ChangesSince, b *deletionBound) bool {
	w := &b.watermark
	if w.Clock == 0 {
		return false
	}
	if since.Expired < b.expired {
		return true
	}
	for _, r := range c.configuration.Retirements {
		if r.Epoch <= since.Epoch {
			continue
		}
		if r.Epoch <= w.Epoch || !since.Vector.Covers(causal.Dot{Replica: r.Replica, Seq: w.Vector.Get(r.Replica)}) {
			return true
		}
	}
	_, lacks := c.findMissingWriteInSlots(&c.servedShard.Slots, since.Vector, w.Vector, true)
	return lacks
}

// takeDroppedWithMetadata returns the tombstones with metadata that were dropped since the last call.
func (c *tombstoneCollector) takeDroppedWithMetadata() (dropped []*store.Version) {
	dropped, c.droppedWithMetadata = c.droppedWithMetadata, nil
	return dropped
}

// noteTombstone must be called for a new tombstone whose time may be old enough for it to be dropped.
func (c *tombstoneCollector) noteTombstone(v *store.Version) {
	c.rescan = c.rescan || v.ObservedTime() <= c.dropBelow
}

// noteFullTransfer must be called when a full transfer has brought new slots.
func (c *tombstoneCollector) noteFullTransfer() {
	c.noteUnknownTombstones()
	c.rescan = c.rescan || c.dropBelow != 0 // the source may have sent tombstones that can be dropped
}

// noteUnknownTombstones must be called when this node has got data from which tombstones may have been dropped.
func (c *tombstoneCollector) noteUnknownTombstones() {
	c.expiredUpTo = min(max(c.expiredUpTo, c.watermark.Clock), hlc.EndOf(c.reached))
	c.deletions.reset(c.boundOfDropped())
}
