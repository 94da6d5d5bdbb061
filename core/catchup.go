package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A restarted node may have missed writes, and could give its own writes earlier timestamps, by any amount if some
// clock was ahead. Its disk may also have lost durable data: its last write may survive on only one other node, and its
// next write would reuse that sequence number. So the node requests a durability report from every other replica, and
// delays its first writes until it has caught up. The delay is bounded, because all other replicas may be down. The
// node is not ready until it has caught up (§8, §26).

// beginCatchUp starts fetching the writes that this node missed while it was not running. Client writes wait for the
// catch-up, but not past deadline.
func (m *Machine) beginCatchUp(deadline time.Duration) {
	m.catchingUp, m.catchUpBy = len(m.sources) > 0, deadline
	if m.serving != nil {
		slot, _ := m.serving.Slots.First()
		m.transfers.startRepair(causal.Dot{}, slot, -1)
	}
	m.requestReportsFromReplicas()
}

// requestReportsFromReplicas asks the other replicas which writes they have on disk, while this node is catching up
// after a restart or pause. It skips those that have already sent an up-to-date list (a durability report).
func (m *Machine) requestReportsFromReplicas() {
	for i := range m.sources {
		if p := &m.peers[m.sources[i].member]; m.catchingUp && !p.hasFreshDurabilityReport() {
			m.collector.sendDurabilityReport(m.sources[i].member, true)
		}
	}
}

// wasMadeAfterReturn reports whether a durability report is known to postdate this node's last restart or pause. A
// report without a serial counts unless it arrives right after a pause, during which it may have been queued.
func (m *Machine) wasMadeAfterReturn(report *wire.DurabilityReport) bool {
	if report.Serial.Boot == 0 {
		return m.isWriteDelayAfterPauseOver()
	}
	return report.InReplyTo.Boot == m.serial.Boot && report.InReplyTo.Counter > m.resumedAt
}

// endCatchUpIfComplete ends the catch-up if this node has all the writes of the other replicas that are up.
func (m *Machine) endCatchUpIfComplete() {
	if !m.catchingUp || m.configuration == nil {
		return
	}
	for i := range m.sources {
		p := &m.peers[m.sources[i].member]
		if !m.detector.Up(m.sources[i].member) {
			continue
		}
		if !p.hasFreshDurabilityReport() {
			return
		}
		if _, _, lacks := m.findMissingPeerWrite(p.report.Have); lacks || p.report.Have == nil {
			return
		}
	}
	m.catchingUp = false
}

// canAcceptWrites reports whether writes and listings may run now. They wait while this node is catching up, and until
// peers have confirmed its clock. They also wait briefly after the process was paused, to detect clients that have
// disconnected.
func (m *Machine) canAcceptWrites() bool { return m.mono >= m.writesDelayedUntil() }

// writesDelayedUntil returns the time until which writes and listings wait, or zero if they need not.
func (m *Machine) writesDelayedUntil() time.Duration {
	by := m.pauseDelayUntil
	if m.catchingUp {
		by = max(by, m.catchUpBy)
	}
	if m.configuration != nil && !m.clocks.confirmed {
		by = max(by, m.clocks.waitUntil)
	}
	return by
}

// postponeCall makes the request c wait until this node accepts writes again, or until its retry is due.
func (m *Machine) postponeCall(c *call, retryAfter time.Duration) {
	if c = m.suspendCall(c, callParked, m.config.DependencyWait, retryAfter); c == nil {
		return
	}
	m.postponed = m.postponed || !m.canAcceptWrites()
	m.waiting.indexByMissingWrite(c, causal.Dot{})
	m.sendWaitingReply(c)
}

// resumePostponedCalls continues the requests that postponeCall has delayed, once this node accepts writes again.
func (m *Machine) resumePostponedCalls() {
	if m.postponed && m.canAcceptWrites() && m.configuration != nil {
		m.postponed = false
		m.rerouteWaitingCalls()
	}
}
