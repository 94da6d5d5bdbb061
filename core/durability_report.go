package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// noteReady finds out whether all members have said that they make no writes under old times any more.
func (c *collector) noteReady() {
	c.ready = c.isReady() && !slices.ContainsFunc(c.others, func(i int) bool { return !c.peers[i].ready })
}

// announce tells the others what they need to know to move the watermark, while any member has tombstones.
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

// report is what this node says of itself. It is true once the state of now is durable.
func (c *collector) report(asks bool) *wire.Holdings {
	report := &wire.Holdings{
		Have: c.store.Have().Clone(), Ready: c.isReady(), Wanted: c.hasTombstones(), Asked: asks,
		Watermark: c.watermark,
	}
	if c.promises() {
		report.Promise = c.promise()
	}
	return report
}

// sendReport tells a member what this node holds, and may ask for the same in return.
func (c *collector) sendReport(member int, asks bool) {
	c.send(member, c.latest(), c.report(asks))
}

// requestReport is sendReport with a question that counts as open until the member has answered.
func (c *collector) requestReport(member int) {
	c.peers[member].reportRequestedAt, c.peers[member].reportPending = c.mono, true
	c.sendReport(member, true)
}

// applyReport takes from the holdings of a member what concerns the watermark, and tells whether that has risen.
func (c *collector) applyReport(report *wire.Holdings) (raised bool) {
	if report.Wanted {
		c.announceUntil = c.mono + 4*c.config.HeartbeatInterval
	}
	c.noteReady()
	return c.raiseWatermark(report.Watermark)
}

// receiveReport takes what another member says of itself.
func (m *Machine) receiveReport(from int, epoch uint64, report *wire.Holdings) {
	if epoch != m.configuration.Epoch {
		return // what is covered where is a matter of one epoch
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
	m.advanceClock(report.Promise) // a clock that is slow would hold the watermark back
	if report.Asked {
		m.collector.sendReport(from, false)
	}
	if t := m.transfers.full; raised && t != nil && m.detector.Up(t.source) {
		m.transfers.resendPulls(t.source) // it may have withheld the copy until now
	}
	m.collector.moveWatermark()
}

// lacks finds a write that this node must have told others it holds, and does not hold. That proves that its disk lied. Where all
// owners forgot it may have begun with less than they held: nothing is proven until it is known what counts of the dead.
func (m *Machine) lacks(vector causal.Vector) (missing causal.Dot, ok bool) {
	complete := m.complete.Intersect(&m.active)
	for i := range m.store.Have() {
		p := &m.store.Have()[i]
		common := p.Slots.Intersect(&complete)
		if missing, ok = m.missingIn(&common, p.Vector, vector, false); ok {
			return missing, true
		}
	}
	return causal.Dot{}, false
}

// receiveNotUnderstood notes that a member runs a release that tells no holdings.
func (m *Machine) receiveNotUnderstood(from int) {
	p := &m.peers[from]
	p.release, p.reportAt, p.reportPending = release.V010, 0, false
	m.resumeTTLWrites()
}

// withholds tells whether a pull is not answered. A new replica must know up to where tombstones are missing in
// its copy. And a replica that has lost writes under the watermark must learn of that: the copy would not name
// them. A copy that goes on has been through this.
func (c *collector) withholds(from int, pull *wire.Pull) bool {
	p := &c.peers[from]
	switch {
	case c.watermark.Clock == 0 || p.release == release.V010 || pull.Cursor != 0:
		return false
	case pull.Watermark != 0: // what it said before counts for nothing: its disk may have lost that since
		if pull.Watermark >= c.watermark.Clock {
			return false
		}
	case pull.Full: // before 0.3.0 a pull has no watermark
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
	if c.mono >= p.withheldUntil || p.withheldFor != c.watermark.Clock { // pulls that were held back come all at once
		p.withheldUntil, p.withheldFor = c.mono+min(c.config.HeartbeatInterval/8, c.config.RetryInterval/2), c.watermark.Clock
		c.sendReport(from, true)
	}
	return true
}
