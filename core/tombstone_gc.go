package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/antientropy"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A tombstone must stay while older versions of its key may still be in flight. Once all such versions have reached
// every replica and no more can be created, the tombstone can be dropped. The watermark is the time up to which that
// holds (§18).

// tombstoneCollector garbage collects tombstones. It agrees with the other members on the watermark, the time up to
// which they may be dropped.
type tombstoneCollector struct {
	*replicaState
	imports  *backupImporter
	logs     *shardlog.Logs
	verifier *antientropy.Verifier

	watermark        causal.Context // persisted; all replicas durably cover its vector; zero if none yet
	watermarkSavedAt Position       // position of the watermark's record
	absence          causal.Packed  // context for a read that finds nothing
	next             causal.Context // candidate watermark, adopted once all members cover its vector; zero if none
	ready            bool           // no member imports writes with old timestamps any more
	announceUntil    time.Duration  // durability reports stop then, unless some member still has tombstones

	// A tombstone may be dropped when all members know that it is older than the garbage collection watermark, and this
	// node has everything that they had written by then. The second condition is needed because a transaction writes
	// its keys with the earlier timestamp of its commit, and a counter increment may build on a value from before the
	// deletion.
	agreed       causal.Context // that watermark, with the vector of those writes; zero if none is pending
	epoch        uint64
	dropBelow    hlc.Time
	allReached   int64 // the lowest reached time of the members; a key that expired later may still be alive at one
	dropping     bool
	rescan       bool          // scan again from the start: there are new tombstones below dropBelow
	nextScanSlot shard.Slot    // slot at which the scan continues
	progressAt   time.Duration // last time there was progress, or nothing to do
	expiredUpTo  hlc.Time      // keys that expired up to this time may have left no tombstone
	deletions    deletionLog

	droppedWithMetadata []*store.Version // tombstones dropped in this Step, which may carry receipts
}

// hasTombstones reports whether this node has tombstones that it should collect.
func (c *tombstoneCollector) hasTombstones() bool {
	return !c.config.KeepTombstones && c.store.Tombstones() > 0
}

// allowsCollection reports whether this node permits the garbage collection of tombstones: KeepTombstones is off, and
// no backup import is in progress.
func (c *tombstoneCollector) allowsCollection() bool {
	return !c.config.KeepTombstones && !c.imports.inProgress
}

// canPromiseTimestamp reports whether this node's durability report may include a promise: a time that the timestamps
// of all its later writes will exceed.
func (c *tombstoneCollector) canPromiseTimestamp() bool {
	return !c.promises.saved && c.wantsToPromise()
}

// wantsToPromise is like canPromiseTimestamp, but ignores the record of the promiseBound, which must be deleted first.
func (c *tombstoneCollector) wantsToPromise() bool {
	if c.snapshotting {
		return false
	}
	if c.awaitsComparison() {
		return false
	}
	return c.ready && c.configuration.AllReplicasServing()
}

// maxTombstonesForComparison is the number of tombstones at which their collection stops waiting for a comparison.
const maxTombstonesForComparison = 1 << 16

// awaitsComparison reports whether tombstones must stay until the replicas are compared (§8): this node may have missed
// a deletion, which only a sibling's tombstone can prove. The wait must not fill the memory, because a comparison of
// many keys takes long, and each restart begins it again.
func (c *tombstoneCollector) awaitsComparison() bool {
	return c.verifier.IsUrgent() && c.memory == MemoryFree && !c.readOnly && c.store.Tombstones() < maxTombstonesForComparison
}

// promisedTimestamp returns a time that the timestamps of all later writes of this node will exceed. It stays below
// every transaction intent, because an intent's key will be written with a timestamp just after the intent's.
func (c *tombstoneCollector) promisedTimestamp() hlc.Time {
	c.raisePromiseBound()
	if first := c.firstIntent(); first != 0 {
		return c.logs.PromisedTime(first - 1)
	}
	return c.logs.PromisedTime(c.clock.Highest())
}

// advanceWatermark advances the time up to which tombstones may be garbage collected, if possible, and starts dropping
// the tombstones up to that time.
func (c *tombstoneCollector) advanceWatermark() {
	if c.readOnly || c.isWaitingForLocalDiskSync() {
		return
	}
	if len(c.others) == 0 {
		c.updateAgreedWatermark() // act on the durable watermark before raising it again
	}
	if c.next.Clock == 0 {
		c.next = c.nextWatermark()
	}
	if c.next.Clock != 0 && c.allMembersHaveWrites(c.next.Vector) {
		c.raiseWatermark(c.next)
		c.next = causal.Context{}
	}
	c.updateAgreedWatermark()
}

// isWaitingForLocalDiskSync reports whether tombstone collection must wait for the local disk, because this node is the
// only member and has not synced its watermark yet. The tombstones below the watermark may not be durable either, and a
// read that finds nothing does not wait for a sync. With other members the problem does not arise: they learn only of
// durable state, so their watermarks prove durability.
func (c *tombstoneCollector) isWaitingForLocalDiskSync() bool {
	return len(c.others) == 0 && c.watermarkSavedAt > c.durable
}

// nextWatermark returns the next candidate for the time up to which tombstones may be dropped. Each member promises
// that its later writes will exceed some timestamp. The candidate is the lowest of these timestamps, with the vector of
// the writes that the members had made when they promised. It returns the zero value if a member has made no promise,
// or if the result would not exceed the current watermark.
func (c *tombstoneCollector) nextWatermark() causal.Context {
	if !c.canPromiseTimestamp() {
		return causal.Context{}
	}
	next := causal.Context{Epoch: c.configuration.Epoch, Clock: c.promisedTimestamp()}
	for i := range c.configuration.Members {
		member, have := &c.configuration.Members[i], c.store.Applied()
		if member.Life == 0 {
			continue
		}
		if i != c.self {
			report := c.peers[i].report
			if report == nil || report.Promise == 0 {
				return causal.Context{}
			}
			next.Clock, have = min(next.Clock, report.Promise), report.Have
		}
		if a := c.configuration.Assignment(member.Replica); a != nil {
			slot, _ := a.Slots.First()
			next.Vector = next.Vector.Raise(causal.Dot{Replica: a.Replica, Seq: have.At(slot).Get(a.Replica)})
			for _, part := range have { // a state transfer may have brought an entry to only some of the slots
				for _, dot := range part.Vector {
					if c.configuration.Log(dot.Replica) != nil {
						next.Vector = next.Vector.Raise(dot)
					}
				}
			}
		}
	}
	if next.Clock <= c.watermark.Clock {
		return causal.Context{}
	}
	return next
}

// allMembersHaveWrites reports whether every member durably holds the writes of vector in its slots.
func (c *tombstoneCollector) allMembersHaveWrites(vector causal.Vector) bool {
	return c.memberHasWrites(c.self, vector) && !slices.ContainsFunc(c.others, func(i int) bool { return !c.memberHasWrites(i, vector) })
}

func (c *tombstoneCollector) memberHasWrites(member int, vector causal.Vector) bool {
	have := c.store.Applied() // the watermark is persisted after these writes
	if member != c.self {
		report := c.peers[member].report
		if report == nil {
			return false
		}
		have = report.Have
	}
	for i := range have {
		slot, _ := have[i].Slots.First() // no slots are moving, so all slots with this vector belong to one shard
		if _, lacks := c.configuration.Missing(slot, have[i].Vector, vector); lacks {
			return false
		}
	}
	return true
}

// raiseWatermark adopts and persists a new time up to which tombstones may be dropped, if it is later than the current
// one, and reports whether it was.
func (c *tombstoneCollector) raiseWatermark(to causal.Context) bool {
	if to.Clock <= c.watermark.Clock || c.readOnly {
		return false
	}
	c.scratch = causal.AppendContext(c.scratch[:0], to)
	c.addRecord(recordWatermark, nil, c.scratch)
	c.setWatermark(to)
	c.watermarkSavedAt = c.advanceClock(to.Clock)
	return true
}

func (c *tombstoneCollector) setWatermark(to causal.Context) {
	c.watermark = to
	if to.Epoch > 1 { // no member can have been deleted in epoch 1
		c.absence = causal.Pack(causal.Context{Epoch: to.Epoch})
	}
	c.store.SetWatermark(to.Epoch, to.Clock)
}

// beginEpoch discards the candidate for the watermark, since reports are valid only within one epoch.
func (c *tombstoneCollector) beginEpoch() { c.next, c.ready = causal.Context{}, false }

// updateAgreedWatermark finds the latest time up to which all members have recorded on disk that tombstones may be
// garbage collected. Older tombstones may be dropped, because a replica that still has one knows that it no longer wins
// conflicts.
func (c *tombstoneCollector) updateAgreedWatermark() {
	if c.isWaitingForLocalDiskSync() {
		return
	}
	c.updateAllReached()
	lowest := c.watermark
	for _, i := range c.others {
		report := c.peers[i].report
		if report == nil {
			return
		}
		if report.Watermark.Clock < lowest.Clock {
			lowest = report.Watermark
		}
	}
	c.startDroppingIfCaughtUp()
	if lowest.Clock > c.dropBelow && c.agreed.Clock == 0 && !c.config.KeepTombstones {
		c.agreed = causal.Context{Epoch: lowest.Epoch, Clock: lowest.Clock}
		for _, i := range c.others {
			for _, part := range c.peers[i].report.Have {
				c.agreed.Vector = c.agreed.Vector.RaiseAll(part.Vector)
			}
		}
		c.startDroppingIfCaughtUp()
	}
}

// checkWatermarkState returns an error if the state derived from the tombstone watermark is inconsistent with it.
func (c *tombstoneCollector) checkWatermarkState() error {
	absence := causal.Context{}
	if c.watermark.Epoch > 1 {
		absence.Epoch = c.watermark.Epoch
	}
	switch epoch, clock := c.store.Watermark(); {
	case epoch != c.watermark.Epoch || clock != c.watermark.Clock:
		return fmt.Errorf("tombstone collection watermark is %s in epoch %d, but the local store has %s in epoch %d", c.watermark.Clock, c.watermark.Epoch, clock, epoch)
	case c.absence.Epoch() != absence.Epoch:
		return fmt.Errorf("the causal context for reads of missing keys must have epoch %d, got %d", absence.Epoch, c.absence.Epoch())
	case c.dropBelow > c.watermark.Clock:
		return fmt.Errorf("tombstones are being dropped up to time %s, but that is safe only up to the watermark %s", c.dropBelow, c.watermark.Clock)
	}
	return nil
}

// findDelayingMember returns the address of a member that is delaying tombstone collection, and the reason as a
// predicate such as "is down". Both are "" if there is none.
func (c *tombstoneCollector) findDelayingMember() (address, reason string) {
	if c.configuration == nil || c.store.Tombstones() == 0 {
		return "", ""
	}
	members := c.configuration.Members
	if c.config.KeepTombstones {
		return members[c.self].Address, "is set to keep deletions"
	}
	if c.mono-c.progressAt < 20*c.config.HeartbeatInterval {
		return "", ""
	}
	for i := range members {
		p := &c.peers[i]
		switch {
		case members[i].Life == 0:
		case c.isDiskFull(i):
			return members[i].Address, "has a full disk"
		case i == c.self:
		case !c.detector.Up(i):
			return members[i].Address, "is down"
		case p.restoring:
			return members[i].Address, "restores a backup"
		case p.report != nil && !p.report.Ready:
			return members[i].Address, "is set to keep deletions"
		}
	}
	if c.imports.inProgress {
		return members[c.self].Address, "restores a backup"
	}
	for i := range c.configuration.Assignments {
		if a := &c.configuration.Assignments[i]; a.Stage != view.Serving {
			if at := c.configuration.MemberOf(a.Life); at >= 0 {
				return members[at].Address, "gets or gives up keys"
			}
		}
	}
	for _, i := range c.others {
		if !c.memberHasWrites(i, c.next.Vector) {
			return members[i].Address, "lacks writes"
		}
	}
	if c.awaitsComparison() {
		return members[c.self].Address, "compares its keys with other replicas"
	}
	return "", ""
}
