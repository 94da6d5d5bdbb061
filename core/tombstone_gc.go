package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A tombstone beats older versions of its key that are still under way. Once every one of them has arrived wherever the key is
// held, and none can be made any more, it beats nothing, and is dropped. The watermark is the time up to which that is so.

// collector is what a node knows of the watermark.
type collector struct {
	*replicaState
	imports *imports

	watermark     causal.Context // on record; its vector is covered durably by all replicas; zero: none yet
	raised        Position       // where it is on record
	absence       causal.Packed  // what a read depends on that finds nothing
	next          causal.Context // the watermark to be, once everybody covers its vector; zero: none
	ready         bool           // nobody makes writes under old times any more
	announceUntil time.Duration  // when this node stops to tell of itself, unless tombstones are wanted away still

	// Tombstones may go that all members know to be under the watermark, once all is here that they had written until then:
	// a part of a write of several keys has an earlier time, and an addition may be on a value from before the deletion.
	agreed      causal.Context // that watermark, with the vector of those writes; zero: none is waited for
	epoch       uint64
	below       hlc.Time
	dropping    bool
	rescan      bool          // once more from the beginning: there are new tombstones under that time
	from        shard.Slot    // where dropping goes on
	due         time.Duration // when
	progressAt  time.Duration // when there was progress, or nothing to do
	expiredUpTo hlc.Time      // of the keys that expired up to then, some may be gone without a trace here

	carriers []*store.Version // dropped in this Step, with notes
}

// hasTombstones tells whether there are tombstones here that should go.
func (c *collector) hasTombstones() bool {
	return !c.config.KeepTombstones && c.store.Tombstones() > 0
}

// isReady tells whether this node lets tombstones go: it makes no writes under old times any more.
func (c *collector) isReady() bool { return !c.config.KeepTombstones && !c.imports.inProgress }

// promises tells whether what this node says that it has comes with a promise: all its later writes are dated after it.
func (c *collector) promises() bool { return c.ready && c.configuration.Settled() }

// promise is that time. The key of an intent is yet to be written, under a time just after that of the intent.
func (c *collector) promise() hlc.Time {
	if first := c.firstIntent(); first != 0 {
		return first - 1
	}
	return c.clock.Highest()
}

// moveWatermark looks whether the watermark can rise, and what can go by now.
func (c *collector) moveWatermark() {
	if c.readOnly {
		return
	}
	if c.awaitsOwnDisk() {
		return
	}
	if len(c.others) == 0 {
		c.agreeOnWatermark() // before it rises again
	}
	if c.next.Clock == 0 {
		c.next = c.nextWatermark()
	}
	if c.next.Clock != 0 && c.allCover(c.next.Vector) {
		c.raiseWatermark(c.next)
		c.next = causal.Context{}
	}
	c.agreeOnWatermark()
}

// awaitsOwnDisk tells whether the only member of a store has a watermark that is not durable yet. The
// tombstones below it may not be durable either, and a read that finds nothing waits for no sync.
// Other members learn only of durable state, so their watermarks prove as much.
func (c *collector) awaitsOwnDisk() bool { return len(c.others) == 0 && c.raised > c.durable }

// nextWatermark is the time up to which all members promise to write nothing more, with all that they had written when they
// did; the zero value if one of them does not, or if that is no progress.
func (c *collector) nextWatermark() causal.Context {
	if !c.promises() {
		return causal.Context{}
	}
	next := causal.Context{Epoch: c.configuration.Epoch, Clock: c.promise()}
	for i := range c.configuration.Members {
		member, have := &c.configuration.Members[i], c.store.Have()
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
		}
	}
	if next.Clock <= c.watermark.Clock {
		return causal.Context{}
	}
	return next
}

// allCover tells whether all members hold durably what a vector names of their slots.
func (c *collector) allCover(vector causal.Vector) bool {
	return c.memberCovers(c.self, vector) && !slices.ContainsFunc(c.others, func(i int) bool { return !c.memberCovers(i, vector) })
}

func (c *collector) memberCovers(member int, vector causal.Vector) bool {
	have := c.store.Have() // the watermark is on record after it
	if member != c.self {
		have = c.peers[member].report.Have
	}
	for i := range have {
		slot, _ := have[i].Slots.First() // slots do not move now, so that those of one part are of one shard
		if _, lacks := c.configuration.Missing(slot, have[i].Vector, vector); lacks {
			return false
		}
	}
	return true
}

// raiseWatermark takes a watermark if it is higher than the own one.
func (c *collector) raiseWatermark(to causal.Context) bool {
	if to.Clock <= c.watermark.Clock || c.readOnly {
		return false
	}
	c.needSchema(watermarkSchema)
	c.scratch = causal.AppendContext(c.scratch[:0], to)
	c.record(recordWatermark, nil, c.scratch)
	c.setWatermark(to)
	c.raised = c.advanceClock(to.Clock)
	return true
}

func (c *collector) setWatermark(to causal.Context) {
	c.watermark = to
	if to.Epoch > 1 { // nobody was deleted from the view before
		c.absence = causal.Pack(causal.Context{Epoch: to.Epoch})
	}
	c.store.SetWatermark(to.Epoch, to.Clock)
}

// agreeOnWatermark finds the lowest watermark that a member has on record. Tombstones under it may go: a replica that still has one
// knows that it does not count.
func (c *collector) agreeOnWatermark() {
	if c.awaitsOwnDisk() {
		return
	}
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
	c.dropAgreed()
	if lowest.Clock > c.below && c.agreed.Clock == 0 && !c.config.KeepTombstones {
		c.agreed = causal.Context{Epoch: lowest.Epoch, Clock: lowest.Clock}
		for _, i := range c.others {
			for _, part := range c.peers[i].report.Have {
				c.agreed.Vector = c.agreed.Vector.RaiseAll(part.Vector)
			}
		}
		c.dropAgreed()
	}
}

// dropAgreed begins to drop tombstones, if nothing is missing for that.
func (c *collector) dropAgreed() {
	if c.agreed.Clock != 0 && c.memberCovers(c.self, c.agreed.Vector) {
		c.epoch, c.below, c.agreed = c.agreed.Epoch, c.agreed.Clock, causal.Context{}
		c.dropping, c.from, c.due, c.progressAt = true, 0, c.mono, c.mono
	}
}

// mayDrop tells whether dropSome has work once its time has come.
func (c *collector) mayDrop() bool { return c.dropping && !c.readOnly && c.configuration != nil }

// dropSome drops some of those that may go.
func (c *collector) dropSome() {
	if !c.dropping && c.rescan {
		c.dropping, c.rescan, c.from = true, false, 0
	}
	if !c.mayDrop() || c.mono < c.due {
		return
	}
	before := len(c.out.Collected)
	c.from, c.dropping = c.store.Collect(c.epoch, c.below, c.from, c.config.Limits.Tombstones, c.dropTombstone)
	c.due = c.mono + c.config.CopyPause
	if len(c.out.Collected) > before {
		c.probe(ProbeCollected)
	}
}

func (c *collector) dropTombstone(v *store.Version) {
	c.record(recordVersion, []byte(v.Key), nil)
	if shard.IsHidden(v.Key) {
		return
	}
	c.expiredUpTo = max(c.expiredUpTo, v.Expires())
	c.out.Collected = append(c.out.Collected, Collected{Key: v.Key, Dot: v.Dot, Clock: v.Clock()})
	if len(v.Notes) > 0 {
		c.carriers = append(c.carriers, v)
	}
}

// check compares what follows from the watermark with it.
func (c *collector) check() error {
	absence := causal.Context{}
	if c.watermark.Epoch > 1 {
		absence.Epoch = c.watermark.Epoch
	}
	switch epoch, clock := c.store.Watermark(); {
	case epoch != c.watermark.Epoch || clock != c.watermark.Clock:
		return fmt.Errorf("the watermark is %s of epoch %d, the store has %s of epoch %d", c.watermark.Clock, c.watermark.Epoch, clock, epoch)
	case c.absence.Epoch() != absence.Epoch:
		return fmt.Errorf("who finds nothing is to know epoch %d, and is told %d", absence.Epoch, c.absence.Epoch())
	case c.below > c.watermark.Clock:
		return fmt.Errorf("tombstones are dropped up to %s, and the watermark is %s", c.below, c.watermark.Clock)
	}
	return nil
}

func (c *collector) delay() (address, reason string) {
	if c.configuration == nil || c.store.Tombstones() == 0 {
		return "", ""
	}
	members := c.configuration.Members
	if c.config.KeepTombstones {
		return members[c.self].Address, "is to keep them"
	}
	if c.mono-c.progressAt < 20*c.config.HeartbeatInterval {
		return "", ""
	}
	for i := range members {
		p := &c.peers[i]
		switch {
		case members[i].Life == 0:
		case c.isFull(i):
			return members[i].Address, "has no room for writes"
		case i == c.self:
		case !c.detector.Up(i):
			return members[i].Address, "is down"
		case p.release == release.V010:
			return members[i].Address, "runs an earlier release"
		case p.restores:
			return members[i].Address, "restores a backup"
		case p.report != nil && !p.report.Ready:
			return members[i].Address, "is to keep them"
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
		if c.peers[i].report == nil || !c.memberCovers(i, c.next.Vector) {
			return members[i].Address, "lacks writes"
		}
	}
	return "", ""
}

// mayMissDeletions tells whether tombstones may be gone of deletions that a subscriber does not know. Of those that a replica id wrote which has
// retired since, the watermark of a later epoch says nothing.
func (c *collector) mayMissDeletions(since *wire.Since) bool {
	w := &c.watermark
	if w.Clock == 0 {
		return false
	}
	if since.Expired < c.expiredUpTo {
		return true
	}
	for _, r := range c.configuration.Retirements {
		if r.Epoch > since.Epoch && (r.Epoch <= w.Epoch || !since.Vector.Covers(causal.Dot{Replica: r.Replica, Seq: w.Vector.Get(r.Replica)})) {
			return true
		}
	}
	_, lacks := c.missingIn(&c.home.Slots, since.Vector, w.Vector, true)
	return lacks
}
