package core

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// updateAllMembersAllowCollection records whether every member allows tombstone collection. A member does not while it
// imports a backup, whose writes have old timestamps.
func (c *tombstoneCollector) updateAllMembersAllowCollection() {
	c.ready = c.allowsCollection() && !slices.ContainsFunc(c.others, func(i int) bool { return !c.peers[i].ready })
}

// broadcastDurabilityReport sends this node's durability report to all members, while any member has tombstones. The
// reports determine the watermark, the time up to which tombstones may be dropped. While a member is down, distant
// members take turns: they can still use a report if only its link to this node has failed.
func (c *tombstoneCollector) broadcastDurabilityReport(turn int) {
	if c.hasTombstones() {
		c.announceUntil = c.mono + 4*c.config.HeartbeatInterval
	} else {
		c.progressAt = c.mono
	}
	if c.mono >= c.announceUntil {
		return
	}
	c.updateAllMembersAllowCollection()
	if c.promises.saved && !c.readOnly && c.wantsToPromise() {
		c.deletePromiseBound()
	}
	report := c.newDurabilityReport(false)
	blocked := slices.ContainsFunc(c.others, func(i int) bool { return !c.detector.Up(i) })
	for at, i := range c.others {
		if !blocked || !c.isDistant(i) || c.hasTurn(at, turn) {
			c.sendToMember(i, c.latestPosition(), report)
		}
	}
	c.advanceWatermark()
}

// newDurabilityReport returns this node's durability report. It must not be sent until the current state is durable.
func (c *tombstoneCollector) newDurabilityReport(wantReply bool) *wire.DurabilityReport {
	report := &wire.DurabilityReport{
		Have: c.store.Applied().Clone(), Ready: c.allowsCollection(), Wanted: c.hasTombstones(), Asked: wantReply,
		Watermark: c.watermark, Serial: c.nextSerial(),
	}
	if c.canPromiseTimestamp() {
		report.Promise = c.promisedTimestamp()
	}
	return report
}

// sendDurabilityReport sends this node's durability report to a member. If wantReply is set, it requests the member's
// report in return.
func (c *tombstoneCollector) sendDurabilityReport(member int, wantReply bool) {
	c.sendToMember(member, c.latestPosition(), c.newDurabilityReport(wantReply))
}

// respondToReport sends this node's durability report to a member that has requested it.
func (c *tombstoneCollector) respondToReport(member int, request *wire.DurabilityReport) {
	report := c.newDurabilityReport(false)
	report.InReplyTo = request.Serial
	c.sendToMember(member, c.latestPosition(), report)
}

// requestDurabilityReport exchanges durability reports with a member, and marks the request as pending until the member
// responds.
func (c *tombstoneCollector) requestDurabilityReport(member int) {
	c.peers[member].markReportRequested(c.mono)
	c.sendDurabilityReport(member, true)
}

// applyReportedWatermark adopts the tombstone watermark from a member's durability report if it is higher, and reports
// whether it was.
func (c *tombstoneCollector) applyReportedWatermark(report *wire.DurabilityReport) (raised bool) {
	if report.Wanted {
		c.announceUntil = c.mono + 4*c.config.HeartbeatInterval
	}
	c.updateAllMembersAllowCollection()
	return c.raiseWatermark(report.Watermark)
}

// withholdTransferIfBehind checks whether the node that requests a state transfer is behind the tombstone watermark,
// the time up to which tombstones may have been dropped. If so, it sends the watermark instead of the data, and returns
// true. A new replica must first know up to which time tombstones are omitted from the transfer. A replica that has
// lost writes below the watermark must learn of that loss, because the transfer would not reveal it. Only the first
// request of a transfer is checked.
func (c *tombstoneCollector) withholdTransferIfBehind(from int, pull *wire.Pull) bool {
	p := &c.peers[from]
	switch {
	case c.watermark.Clock == 0 || pull.Cursor != 0:
		return false
	case pull.Full: // ignore earlier reports: the requester's disk may have lost data since
		if pull.Watermark >= c.watermark.Clock {
			return false
		}
	case pull.Boot == c.boot:
		return false
	default:
		if _, lacks := c.findMissingWriteInSlots(&pull.Slots, pull.Have, c.watermark.Vector, true); !lacks {
			return false
		}
	}
	c.probe(ProbeCopyWithheld)
	interval := min(c.config.HeartbeatInterval/8, c.config.RetryInterval/2)
	if p.allowWatermark(c.watermark.Clock, c.mono, interval) { // delayed pulls arrive in a burst; respond once
		c.sendDurabilityReport(from, true)
	}
	return true
}

// resultForLookup returns the result of a call that looked up the version v. v is nil if the key has neither a value
// nor a tombstone. Its tombstone may then have been garbage collected, while a removed node that is unaware of its
// removal still serves an older version. So the result's causal context gets the configuration epoch in which
// tombstones were last collected. The removed node does not have that epoch, so it makes the client's next request wait
// instead of serving the old version (§18).
func (c *tombstoneCollector) resultForLookup(status Status, v *store.Version, after Position) callResult {
	if v == nil {
		return callResult{status: status, context: c.absence, after: after}
	}
	return resultForVersion(status, v, after)
}

// resultForLowMemory rejects a write because memory is short. If a member delays the removal of tombstones, the message
// begins with it, because deleting keys would then free little memory. A low disk has the same effect.
func (c *tombstoneCollector) resultForLowMemory() callResult {
	if c.lowDisk {
		return c.resultForLowDisk(c.self)
	}
	reason := c.describeOutOfSpace(c.self) +
		"; nothing was written. Reading and deleting go on: delete keys, or give the nodes of the shard more memory"
	if c.config.StoreBytes > 0 {
		reason += ". Keys, sets, counters, top-level arrays and small values must fit in memory"
	}
	if address, why := c.findDelayingMember(); address != "" {
		reason = fmt.Sprintf("While %s %s, %s cannot remove %s. %s",
			address, why, c.config.Address, formatCount(int(c.store.Tombstones()), "tombstone"), reason)
	}
	return callResult{status: wire.StatusFull, reason: reason}
}

// pollLaggingReplicas requests durability reports from the other replicas that may be missing some of this node's
// writes. The heartbeats sent in the same step make them fetch those writes.
func (c *tombstoneCollector) pollLaggingReplicas() {
	alone, _ := c.unreplicatedSlots()
	for i := range c.sources {
		if s := &c.sources[i]; c.isPeerAvailable(s.member) && s.slots.Intersects(&alone) {
			c.sendDurabilityReport(s.member, true)
		}
	}
}
