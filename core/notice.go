package core

import (
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// sendNotices sends the periodic messages (wire.Notice) that report this node's clock and whether it is shutting down.
// If the local clock may be wrong, they also request the members' time.
func (m *Machine) sendNotices() {
	due, doubtful := m.clocks.scheduleClockReports()
	for _, i := range m.others {
		p := &m.peers[i]
		// Also request a notice from a member whose current process has not sent one yet. Until it does, the send
		// times of the writes that are forwarded to it are wrong or missing.
		if due && (doubtful || m.stopping || !m.isDistant(i)) || p.latest == 0 && p.restoreStateKnown && m.detector.Up(i) {
			m.sendNotice(i, p.estimatePeerClockAt(m.mono), doubtful || m.stopping || !p.isCurrentClockKnown())
		}
	}
}

// sendNotice reports this node's clock and shutdown state to a member. peerTime is the current time by that member's
// clock. The notice carries the local wall clock uncorrected, since the receiver takes the median of all members' own
// clocks.
func (m *Machine) sendNotice(member int, peerTime wire.Stamp, wantReply bool) {
	notice := &wire.Notice{
		Wall: uint64(max(0, m.clocks.local+m.mono.Milliseconds())), Stamp: m.currentClockStamp(), Sent: peerTime, Asked: wantReply, Stopping: m.stopping,
		Parted: m.peers[member].stopping && !m.needsStoppingMember(member),
		Serial: m.nextSerial(), SeenBoot: m.peers[member].boot,
	}
	if m.configuration.MinRelease >= release.V060 {
		notice.SeenForward = m.dedup.highestAccepted(m.incarnationOf(member))
	}
	m.sendToMember(member, 0, notice)
}

// looksOutdated reports whether n, a notice without a serial, would wrongly begin or end a shutdown. That is assumed if
// it comes from another process than the last notice, and was sent before the last such change. The send time is the
// time of this node that n echoes or, if it echoes none, its wall clock.
func (m *Machine) looksOutdated(p *peerState, n *wire.Notice) bool {
	switch {
	case p.boot != 0 || n.Stopping == p.stopping || p.latest == 0 || !clocksDisagree(p.latest.Since(n.Stamp), 0):
		return false
	case n.Sent == 0:
		return n.Wall < p.latestWall
	default:
		return !m.isEchoedTimeAtOrAfter(n.Sent, p.stopsAt)
	}
}

// receiveNotice handles the message in which a member reports its clock or announces its shutdown. The member's clock
// is recorded only if the message arrived promptly enough.
func (m *Machine) receiveNotice(from int, n *wire.Notice) {
	p := &m.peers[from]
	m.counters.skipPast(n.SeenForward)
	m.correctBootNumber(n.SeenBoot) // first, because both nodes may need a correction
	if !m.checkBootNumber(from, n.Serial) {
		return
	}
	if m.looksOutdated(p, n) {
		// The message looks old, but perhaps only because the sender's estimate of this node's clock is wrong. Request
		// its time: the response echoes this node's clock reading exactly.
		if p.allowTimeRequest(m.mono, m.config.HeartbeatInterval) {
			m.sendNotice(from, n.Stamp, true)
		}
		return
	}
	wasStopping := p.stopping
	overtaken := !p.applyNotice(n)
	if !overtaken {
		p.ackedStop = n.Parted && (p.ackedStop || m.wasSentAfterShutdownBegan(n.Sent))
	}
	if p.stopping != wasStopping {
		if p.stopsAt = m.mono; m.monitor != nil {
			m.monitor.SetStopping(from, p.stopping)
		}
	}
	if p.stopping && !wasStopping {
		m.raft.ExpectShutdown(consensus.ID(m.incarnationOf(from)))
	}
	p.knowsUs = p.knowsUs || m.isTimestampFromThisProcess(n.Sent)
	if n.Asked {
		m.sendNotice(from, n.Stamp, !p.isCurrentClockKnown() && p.allowTimeRequest(m.mono, m.config.HeartbeatInterval))
	}
	if !overtaken && !n.Asked && n.Sent != 0 && m.wasInFlightTooLong(n.Sent) && p.allowClockResync(m.mono, m.config.HeartbeatInterval) {
		m.sendNotice(from, n.Stamp, true)
	}
	switch {
	case overtaken || n.Sent == 0:
		return
	case !m.wasInFlightTooLong(n.Sent):
		p.updateClockOffsets(n, m.mono)
	case !p.clockKnown && m.isEchoedTimeAtOrAfter(n.Sent, max(0, m.mono-maxClockSkew/2)):
		p.updateWallOffset(n, m.mono) // too slow for the send times of writes, but precise enough to detect a wrong clock
	default:
		return
	}
	m.clocks.agreeOnMedianTime()
}
