package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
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
	c.peers[member].reportRequestedAt, c.peers[member].reportPending = c.mono, true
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

// receiveDurabilityReport handles a member's durability report.
func (m *Machine) receiveDurabilityReport(from int, epoch uint64, report *wire.DurabilityReport) {
	if !m.checkBootNumber(from, report.Serial) || epoch != m.configuration.Epoch {
		return // a report is meaningful only within its epoch
	}
	m.peers[from].applyDurabilityReport(report, m.wasMadeAfterReturn(report))
	if m.detectDataLoss(report.Have) || m.detectLostPromise(report.Watermark) {
		return
	}
	m.confirmer.recheck = true
	raised := m.collector.applyReportedWatermark(report)
	if missing, ok := m.findLostDurableWrite(m.collector.watermark.Vector); ok {
		m.abandonIdentityAfterDataLoss(missing)
		return
	}
	if theirs := &report.Watermark; !raised && theirs.Clock == m.collector.watermark.Clock { // the same time may have a higher vector
		if missing, ok := m.findLostDurableWrite(theirs.Vector); ok {
			m.abandonIdentityAfterDataLoss(missing)
			return
		}
	}
	m.advanceClock(report.Promise) // a node with a slow clock would otherwise delay the watermark
	if report.Asked {
		m.collector.respondToReport(from, report)
	}
	if raised {
		m.transfers.resendWithheldPulls()
	}
	m.collector.advanceWatermark()
}

// findLostDurableWrite returns a write in vector that this node must have reported as durable, but does not have. Such
// a write proves that the disk lost durable data. If all owners of a slot lost their data, this node may have started
// with less than they held. So a write whose author has lost its data proves nothing until the author's last surviving
// write is known.
func (m *Machine) findLostDurableWrite(vector causal.Vector) (missing causal.Dot, ok bool) {
	complete := m.complete.Intersect(&m.active)
	for i := range m.store.Applied() {
		p := &m.store.Applied()[i]
		common := p.Slots.Intersect(&complete)
		if missing, ok = m.findMissingWriteInSlots(&common, p.Vector, vector, false); ok {
			return missing, true
		}
	}
	return causal.Dot{}, false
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
	if c.mono >= p.withheldUntil || p.withheldFor != c.watermark.Clock { // delayed pulls arrive in a burst; respond once
		p.withheldUntil, p.withheldFor = c.mono+min(c.config.HeartbeatInterval/8, c.config.RetryInterval/2), c.watermark.Clock
		c.sendDurabilityReport(from, true)
	}
	return true
}
