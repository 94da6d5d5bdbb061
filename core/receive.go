package core

import (
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// receiveMessage handles a message from a peer. It drops messages from other clusters, ended incarnations and
// non-members. Such a sender learns its status from the response to its next Hello.
func (m *Machine) receiveMessage(message *wire.Message) {
	if m.readOnly && m.needsWritableDisk(message.Body) || m.memory == MemoryFull && carriesValues(message.Body) {
		m.handleDroppedMessage(message)
		m.lister.trackDroppedWrites(message)
		return
	}
	switch body := message.Body.(type) {
	case *wire.Hello:
		m.respondToHello(message.From, body)
		return
	case *wire.Welcome:
		m.receiveWelcome(message, body)
		return
	case *wire.BootstrapVote:
		m.receiveBootstrapVote(message, body)
		return
	}
	if _, ok := message.Body.(*wire.Forward); ok && m.stage == stageSeeking {
		m.bootstrapFromForward(message)
	}
	if m.configuration == nil {
		m.receiveFirstConfiguration(message) // other messages come from a peer that bootstrapped a moment earlier
		return
	}
	if handed, ok := message.Body.(*wire.Configuration); ok && message.Cluster == m.configuration.Cluster && message.To == m.identity.Life {
		m.adoptEncodedConfiguration(handed.Encoded)
		return
	}
	if message.Cluster != m.configuration.Cluster || message.To != m.identity.Life {
		m.probe(ProbeForeignMessage)
		if _, ok := message.Body.(*wire.Reply); ok {
			m.probe(ProbeReplyEarlierLife)
		}
		return
	}
	from := m.configuration.MemberOf(message.From)
	if enter, ok := message.Body.(*wire.Enter); ok {
		m.receiveJoinRequest(message.From, enter)
		return
	}
	if from < 0 || from == m.self {
		m.probe(ProbeForeignMessage)
		if m.configuration.HasEnded(message.From) {
			m.probe(ProbeEndedLife)
		}
		return
	}
	m.markHeardFrom(from)
	caughtUp := m.syncConfigurationWith(from, message.Epoch)
	m.dispatchMessage(from, message)
	if caughtUp {
		m.transfers.resendPulls(from)
	}
}

// markHeardFrom records that a message arrived from a member. After the member's shutdown the message may be a delayed
// one, so no requests are forwarded to the member until a notice or a Welcome shows that it has restarted.
func (m *Machine) markHeardFrom(from int) {
	if !m.discovery.reached || len(m.discovery.foreignPeers) > 0 {
		m.discovery.markClusterReached(m.addressOf(from))
	}
	p := &m.peers[from]
	if m.detector.Heard(from, m.mono) {
		p.unverified, p.ackedStop = p.stopping, false
		m.probe(ProbePeerReturned)
		m.log("%s is up again", m.addressOf(from))
		if !p.clockKnown || p.stopping {
			m.sendNotice(from, 0, true) // it may have missed the earlier request
		}
	}
}

func (m *Machine) dispatchMessage(from int, message *wire.Message) {
	switch body := message.Body.(type) {
	case *wire.Heartbeat:
		m.receiveHeartbeat(from, body)
	case *wire.Batch:
		m.receiveBatch(from, body)
	case *wire.Pull:
		m.transfers.respondToPull(from, message.Epoch, body)
	case *wire.State:
		m.transfers.receiveTransferPart(from, message.Epoch, body)
	case *wire.Forward:
		m.receiveForward(from, message.Epoch, body)
	case *wire.DurabilityReport:
		m.receiveDurabilityReport(from, message.Epoch, body)
	case *wire.NotUnderstood:
		m.receiveNotUnderstood(from)
	case *wire.Reply:
		m.receiveReply(from, message.Epoch, body)
	case *wire.Notice:
		m.receiveNotice(from, body)
	case *wire.Release:
		m.changer.receiveRelease(from, body)
	case *wire.LeaderLease:
		m.lease.receive(from, message.Epoch, body)
	case *wire.Raft:
		m.receiveRaft(message.From, body)
	case *wire.Propose:
		m.raft.receivePropose(body)
	}
}

// receiveHeartbeat handles a peer's heartbeat. If two consecutive heartbeats show a write that this node lacks,
// replication has lost that write, and this node starts a state transfer to fetch it.
func (m *Machine) receiveHeartbeat(from int, heartbeat *wire.Heartbeat) {
	p := &m.peers[from]
	p.applyHeartbeat(heartbeat)
	m.confirmer.recheck = true
	m.setPeerDiskFull(from, heartbeat.Full)
	m.raft.UnmarkDead(consensus.ID(m.incarnationOf(from)))
	if m.detectDataLoss(heartbeat.Have) {
		return
	}
	if missing, slot, ok := m.findMissingPeerWrite(p.lastHave); ok && p.have.At(slot).Covers(missing) {
		m.transfers.startRepair(missing, slot, from)
	}
}

// syncConfigurationWith sends the configuration to a member with an older epoch, and requests it if the member has a
// newer one. It reports whether the member has just caught up with this node's epoch.
func (m *Machine) syncConfigurationWith(from int, epoch uint64) (caughtUp bool) {
	p := &m.peers[from]
	caughtUp = p.epoch != 0 && p.epoch < epoch && epoch == m.configuration.Epoch
	p.epoch = max(p.epoch, epoch)
	switch {
	case epoch > m.configuration.Epoch:
		m.requestConfiguration()
	case epoch < m.configuration.Epoch && m.mono >= p.nextConfigAt:
		p.nextConfigAt = m.mono + m.config.HeartbeatInterval/8
		m.sendConfiguration(from)
	}
	return caughtUp
}

// requestConfiguration requests a newer configuration by sending a heartbeat, which shows the members this node's
// epoch.
func (m *Machine) requestConfiguration() {
	if m.mono < m.nextConfigRequest || m.readOnly {
		return
	}
	m.nextConfigRequest = m.mono + m.config.HeartbeatInterval/8
	b := m.newHeartbeat()
	for _, i := range m.others {
		if m.detector.Up(i) {
			m.sendToMember(i, 0, b)
		}
	}
}

// sendConfiguration sends the configuration to a member that has an older one.
func (m *Machine) sendConfiguration(member int) {
	m.probe(ProbeConfigurationHanded)
	m.sendToMember(member, m.latestPosition(), &wire.Configuration{Encoded: m.encoded})
}

// sendNotices sends the periodic notices, which report this node's clock and whether it is shutting down. They request
// the members' time if the local time is in doubt.
func (m *Machine) sendNotices() {
	due, doubtful := m.clocks.scheduleNotices()
	for _, i := range m.others {
		p := &m.peers[i]
		// Conditional writes wait for a member's first notice, and the first request for it may have been lost.
		if due || p.restoreStateKnown && m.detector.Up(i) && p.release != release.V010 && p.release < release.V030 {
			m.sendNotice(i, p.stampAt(m.mono), doubtful || m.stopping || !p.clockKnown)
		}
	}
}

// sendNotice sends a notice to a member. peerTime is the current time by that member's clock. The notice carries the
// local wall clock uncorrected, since the receiver takes the median of all members' own clocks.
func (m *Machine) sendNotice(member int, peerTime wire.Stamp, wantReply bool) {
	m.sendToMember(member, 0, &wire.Notice{
		Wall: uint64(max(0, m.clocks.local+m.mono.Milliseconds())), Stamp: m.currentStamp(), Sent: peerTime, Asked: wantReply, Stopping: m.stopping,
		Parted: m.peers[member].stopping && !m.needsStoppingMember(member),
	})
}

// isStaleShutdownNotice reports whether n appears to announce the shutdown of a process that is gone: a new process has
// been seen since, or n is addressed to an earlier process of this node.
func (m *Machine) isStaleShutdownNotice(p *peerState, n *wire.Notice) bool {
	return p.isNoticeFromStoppedProcess(n, m.currentStamp()) || n.Stopping && p.isNoticeFromOtherProcess(n) && n.Sent != 0 && !m.isStampFromThisBoot(n.Sent)
}

// isNoticeFromBeforeShutdown reports whether n appears to predate its sender's shutdown, although its stamp suggests a
// new process. Either it echoes a local time before the shutdown or, if it echoes none, its wall clock is earlier.
func (m *Machine) isNoticeFromBeforeShutdown(p *peerState, n *wire.Notice) bool {
	switch {
	case !p.stopping || n.Stopping || !p.isNoticeFromOtherProcess(n):
		return false
	case n.Sent == 0:
		return n.Wall < p.latestWall
	default:
		return !m.isStampAtOrAfter(n.Sent, p.stopsAt)
	}
}

// receiveNotice handles a member's notice. The member's clock is recorded only if the notice arrived promptly.
func (m *Machine) receiveNotice(from int, n *wire.Notice) {
	p := &m.peers[from]
	if m.isStaleShutdownNotice(p, n) || m.isNoticeFromBeforeShutdown(p, n) {
		// The sender may just misjudge this node's clock. Its response will echo the stamp exactly.
		if p.allowTimeRequest(m.mono, m.config.HeartbeatInterval) {
			m.sendNotice(from, n.Stamp, true)
		}
		return
	}
	wasStopping := p.stopping
	overtaken := !p.applyNotice(n, m.currentStamp())
	if !overtaken {
		p.ackedStop = n.Parted && (p.ackedStop || m.isStampAfterShutdownBegan(n.Sent))
	}
	if p.stopping && !wasStopping {
		p.stopsAt = m.mono
		m.raft.ExpectShutdown(consensus.ID(m.incarnationOf(from)))
	}
	p.knowsUs = p.knowsUs || m.isStampFromThisBoot(n.Sent)
	if n.Asked {
		m.sendNotice(from, n.Stamp, !p.clockKnown && p.allowTimeRequest(m.mono, m.config.HeartbeatInterval))
	}
	if !overtaken && !n.Asked && n.Sent != 0 && m.isStampTooOld(n.Sent) && p.allowClockResync(m.mono, m.config.HeartbeatInterval) {
		m.sendNotice(from, n.Stamp, true)
	}
	if overtaken || n.Sent == 0 || m.isStampTooOld(n.Sent) {
		return
	}
	p.updateClockOffsets(n, m.mono)
	m.clocks.agreeOnMedianTime()
}
