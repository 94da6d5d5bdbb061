package core

import (
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// sendNotices sends the periodic messages (wire.Notice) that report this node's clock and whether it is shutting down.
// If the local clock may be wrong, they also request the members' time.
func (m *Machine) sendNotices() {
	due, doubtful := m.clocks.scheduleClockReports()
	for _, i := range m.others {
		p := &m.peers[i]
		// Also ask a member that has not sent a notice (a clock report) yet. Conditional writes wait for its first one,
		// and the earlier request may have been lost.
		if due || p.restoreStateKnown && m.detector.Up(i) && p.latest == 0 {
			m.sendNotice(i, p.estimatePeerClockAt(m.mono), doubtful || m.stopping || !p.clockKnown)
		}
	}
}

// sendNotice reports this node's clock and shutdown state to a member. peerTime is the current time by that member's
// clock. The notice carries the local wall clock uncorrected, since the receiver takes the median of all members' own
// clocks.
func (m *Machine) sendNotice(member int, peerTime wire.Stamp, wantReply bool) {
	m.sendToMember(member, 0, &wire.Notice{
		Wall: uint64(max(0, m.clocks.local+m.mono.Milliseconds())), Stamp: m.currentClockStamp(), Sent: peerTime, Asked: wantReply, Stopping: m.stopping,
		Parted: m.peers[member].stopping && !m.needsStoppingMember(member),
	})
}

// isStaleShutdownNotice reports whether the shutdown announcement n appears to be outdated: the peer has been seen to
// restart since, or n was sent before this node's own last restart.
func (m *Machine) isStaleShutdownNotice(p *peerState, n *wire.Notice) bool {
	return p.isNoticeFromStoppedProcess(n, m.currentClockStamp()) || n.Stopping && p.isNoticeFromOtherProcess(n) && n.Sent != 0 && !m.isTimestampFromThisProcess(n.Sent)
}

// isNoticeFromBeforeShutdown reports whether the clock report n appears to have been sent before its sender shut down,
// although its monotonic time suggests a restarted process. That is so if n echoes a time of this node from before the
// shutdown or, if it echoes none, if its wall clock is earlier than the shutdown.
func (m *Machine) isNoticeFromBeforeShutdown(p *peerState, n *wire.Notice) bool {
	switch {
	case !p.stopping || n.Stopping || !p.isNoticeFromOtherProcess(n):
		return false
	case n.Sent == 0:
		return n.Wall < p.latestWall
	default:
		return !m.isEchoedTimeAtOrAfter(n.Sent, p.stopsAt)
	}
}

// receiveNotice handles the message in which a member reports its clock or announces its shutdown. The member's clock
// is recorded only if the message arrived promptly.
func (m *Machine) receiveNotice(from int, n *wire.Notice) {
	p := &m.peers[from]
	if m.isStaleShutdownNotice(p, n) || m.isNoticeFromBeforeShutdown(p, n) {
		// The message looks old, but perhaps only because the sender's estimate of this node's clock is wrong. Request
		// its time: the response echoes this node's clock reading exactly.
		if p.allowTimeRequest(m.mono, m.config.HeartbeatInterval) {
			m.sendNotice(from, n.Stamp, true)
		}
		return
	}
	wasStopping := p.stopping
	overtaken := !p.applyNotice(n, m.currentClockStamp())
	if !overtaken {
		p.ackedStop = n.Parted && (p.ackedStop || m.wasSentAfterShutdownBegan(n.Sent))
	}
	if p.stopping && !wasStopping {
		p.stopsAt = m.mono
		m.raft.ExpectShutdown(consensus.ID(m.incarnationOf(from)))
	}
	p.knowsUs = p.knowsUs || m.isTimestampFromThisProcess(n.Sent)
	if n.Asked {
		m.sendNotice(from, n.Stamp, !p.clockKnown && p.allowTimeRequest(m.mono, m.config.HeartbeatInterval))
	}
	if !overtaken && !n.Asked && n.Sent != 0 && m.wasInFlightTooLong(n.Sent) && p.allowClockResync(m.mono, m.config.HeartbeatInterval) {
		m.sendNotice(from, n.Stamp, true)
	}
	if overtaken || n.Sent == 0 || m.wasInFlightTooLong(n.Sent) {
		return
	}
	p.updateClockOffsets(n, m.mono)
	m.clocks.agreeOnMedianTime()
}
