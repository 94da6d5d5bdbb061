package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// noteReady checks whether all members have reported that they no longer import writes with old timestamps.
func (c *collector) noteReady() {
	c.ready = c.isReady() && !slices.ContainsFunc(c.others, func(i int) bool { return !c.peers[i].ready })
}

// announce sends this node's durability report to all members, while any member has tombstones. The reports advance
// the watermark.
func (c *collector) announce() {
	if c.hasTombstones() {
		c.announceUntil = c.mono + 4*c.config.HeartbeatInterval
	} else {
		c.progressAt = c.mono
	}
	if c.mono >= c.announceUntil {
		return
	}
	c.noteReady()
	report := c.report(false)
	for _, i := range c.others {
		c.send(i, c.latest(), report)
	}
	c.moveWatermark()
}

// report returns this node's durability report. It must not be sent until the current state is durable.
func (c *collector) report(asks bool) *wire.DurabilityReport {
	report := &wire.DurabilityReport{
		Have: c.store.Applied().Clone(), Ready: c.isReady(), Wanted: c.hasTombstones(), Asked: asks,
		Watermark: c.watermark,
	}
	if c.promises() {
		report.Promise = c.promise()
	}
	return report
}

// sendReport sends this node's durability report to a member. If asks is set, it requests the member's report in
// return.
func (c *collector) sendReport(member int, asks bool) {
	c.send(member, c.latest(), c.report(asks))
}

// requestReport is like sendReport with asks set, and marks the request as pending until the member responds.
func (c *collector) requestReport(member int) {
	c.peers[member].reportRequestedAt, c.peers[member].reportPending = c.mono, true
	c.sendReport(member, true)
}

// applyReport applies the watermark fields of a member's report, and reports whether the watermark rose.
func (c *collector) applyReport(report *wire.DurabilityReport) (raised bool) {
	if report.Wanted {
		c.announceUntil = c.mono + 4*c.config.HeartbeatInterval
	}
	c.noteReady()
	return c.raiseWatermark(report.Watermark)
}

// receiveReport handles a member's durability report.
func (m *Machine) receiveReport(from int, epoch uint64, report *wire.DurabilityReport) {
	if epoch != m.configuration.Epoch {
		return // a report is meaningful only within its epoch
	}
	m.peers[from].applyReport(report, m.mono, m.isAwake())
	if m.detectDataLoss(report.Have) {
		return
	}
	m.resumeTTLWrites()
	m.confirmer.recheck = true
	raised := m.collector.applyReport(report)
	if missing, ok := m.lacks(m.collector.watermark.Vector); ok {
		m.endAfterDataLoss(missing)
		return
	}
	m.advanceClock(report.Promise) // a slow clock would hold the watermark back
	if report.Asked {
		m.collector.sendReport(from, false)
	}
	if t := m.transfers.full; raised && t != nil && m.detector.Up(t.source) {
		m.transfers.resendPulls(t.source) // the source may have been withholding the transfer
	}
	m.collector.moveWatermark()
}

// lacks returns a write in vector that this node must have reported as durable, but does not have. Such a write
// proves that the disk lost durable data. If all owners of a slot lost their data, this node may have started with
// less than they held, so a write of a dead replica id proves nothing until its final is known.
func (m *Machine) lacks(vector causal.Vector) (missing causal.Dot, ok bool) {
	complete := m.complete.Intersect(&m.active)
	for i := range m.store.Applied() {
		p := &m.store.Applied()[i]
		common := p.Slots.Intersect(&complete)
		if missing, ok = m.missingIn(&common, p.Vector, vector, false); ok {
			return missing, true
		}
	}
	return causal.Dot{}, false
}

// receiveNotUnderstood records that a member runs release 0.1.0, which has no durability reports.
func (m *Machine) receiveNotUnderstood(from int) {
	p := &m.peers[from]
	p.release, p.reportAt, p.reportPending = release.V010, 0, false
	m.resumeTTLWrites()
}

// withholds reports whether a pull must go unanswered, and sends the watermark instead. A new replica must first know
// up to which time tombstones are omitted from the transfer. A replica that has lost writes below the watermark must
// learn of that loss, because the transfer would not reveal it. Only the first pull of a transfer is checked.
func (c *collector) withholds(from int, pull *wire.Pull) bool {
	p := &c.peers[from]
	switch {
	case c.watermark.Clock == 0 || p.release == release.V010 || pull.Cursor != 0:
		return false
	case pull.Watermark != 0: // ignore earlier reports: the requester's disk may have lost data since
		if pull.Watermark >= c.watermark.Clock {
			return false
		}
	case pull.Full: // pulls have no watermark before 0.3.0
		if p.hasWatermark(c.watermark.Clock) {
			return false
		}
	case pull.Boot == c.boot:
		return false
	default:
		if _, lacks := c.missingIn(&pull.Slots, pull.Have, c.watermark.Vector, true); !lacks {
			return false
		}
	}
	c.probe(ProbeCopyWithheld)
	if c.mono >= p.withheldUntil || p.withheldFor != c.watermark.Clock { // delayed pulls arrive in a burst; respond once
		p.withheldUntil, p.withheldFor = c.mono+min(c.config.HeartbeatInterval/8, c.config.RetryInterval/2), c.watermark.Clock
		c.sendReport(from, true)
	}
	return true
}
