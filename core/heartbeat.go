package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// sendHeartbeats does the work of each heartbeat interval. Without a cluster it sends Hello messages. Otherwise it
// sends heartbeats and runs the periodic maintenance.
func (m *Machine) sendHeartbeats() {
	jitter := time.Duration(m.random.Uint64() % uint64(m.config.HeartbeatInterval/8+1))
	m.nextHeartbeat = m.mono + m.config.HeartbeatInterval - jitter
	if m.stopping {
		m.nextHeartbeat = m.mono + m.config.HeartbeatInterval/8
	}
	if m.configuration == nil {
		if !m.readOnly {
			m.sendHellos()
		}
		return
	}
	if m.announcedHealth = m.ownHealth(); m.isSparse() {
		m.sendSparseHeartbeats()
	} else {
		m.broadcast(m.currentHeartbeat())
	}
	m.sendNotices()
	m.clocks.alarmIfHybridClockAhead()
	m.lister.releaseIdleIndex()
	m.contests.forget()
	m.lag.measure(m.isCopyingOwnShard())
	m.restoreEstimate.observe(m.mono, m.imports.remainingCount())
	m.replacer.measureAbsences()
	m.problems.look()
	m.rerouteListings()
	if m.readOnly {
		return
	}
	m.collector.broadcastDurabilityReport(m.distant.turn)
	m.confirmVerdictsBeforeUpgrade()
	m.recoverer.look()
	usual := m.discovery.scheduleRegularHeartbeatIfDue()
	if usual {
		m.requestReportsFromReplicas()
	}
	if m.stopping {
		m.pollLaggingReplicas()
	}
	if usual {
		m.discovery.sendHelloToSilentMembers()
		m.shareFinalsOfLogs()
	}
	m.transfers.fetchMissingData() // fetch the data of newly assigned slots
	m.sendDeferrals()
	if usual || m.mono >= m.raft.nextReport {
		m.raft.proposeProgressReportIfNeeded(m.hasUnfinishedWrites()) // if the configuration needs one
	}
	m.raft.replaceLeaderIfNeeded()
	m.raft.reconcileVoters() // align the Raft voters with the cluster's members
	m.raft.requestReleases()
	m.raft.reportLocation()
	m.raft.reportRestore()
	m.administration.removeLeavingMembersBlockedByDownPeers()
	m.administration.abortStalledReshard()
	m.administration.expelSilentLeavingMembers()
	m.replacer.pollIfNeeded()
}

// newHeartbeat returns this node's heartbeat. The version vector in it names only durable writes, so the message need
// not wait for the disk.
func (m *Machine) newHeartbeat() *wire.Heartbeat {
	copied, toCopy := m.transfers.receiver.ReshardKeys()
	return &wire.Heartbeat{Have: m.advertised.have.Clone(), Copied: copied, ToCopy: toCopy, Full: m.readOnly, Restoring: m.imports.inProgress, Health: m.ownHealth()}
}

// currentHeartbeat returns the heartbeat to send. It reuses the previous one, with its serial, if nothing has changed.
func (m *Machine) currentHeartbeat() *wire.Heartbeat {
	copied, toCopy := m.transfers.receiver.ReshardKeys()
	if last := m.heartbeat; last == nil || last.Serial.Boot != m.serial.Boot || !last.Have.Equal(m.advertised.have) || last.Health != m.ownHealth() ||
		last.Copied != copied || last.ToCopy != toCopy || last.Full != m.readOnly || last.Restoring != m.imports.inProgress {
		m.heartbeat = m.newHeartbeat()
		m.heartbeat.Serial = m.nextSerial()
	}
	return m.heartbeat
}

// receiveHeartbeat handles a peer's heartbeat. If two consecutive heartbeats show a write that this node lacks,
// replication has lost that write, and this node starts a state transfer to fetch it.
func (m *Machine) receiveHeartbeat(from int, heartbeat *wire.Heartbeat) {
	p := &m.peers[from]
	if !m.checkBootNumber(from, heartbeat.Serial) || heartbeat.Serial.Counter < p.heartbeatCounter {
		return
	}
	p.applyHeartbeat(heartbeat)
	m.receiveHealth(from, heartbeat.Serial, m.reportIn(from, heartbeat))
	m.confirmer.recheck = true
	m.setPeerDiskFull(from, heartbeat.Full)
	m.raft.UnmarkDead(consensus.ID(m.incarnationOf(from)))
	if m.detectDataLoss(heartbeat.Have) || m.hasAllWritesOf(p.lastHave) {
		return
	}
	if missing, slot, ok := m.findMissingPeerWriteIn(new(m.transfers.repairableSlots()), p.lastHave); ok && p.have.At(slot).Covers(missing) {
		m.transfers.startRepair(missing, slot, from)
	}
}

// markHeardFrom records that a message arrived from a member. A distant member shows that it is up only by a response,
// because nothing else tells whether it hears this node.
func (m *Machine) markHeardFrom(from int, message *wire.Message) {
	if !m.discovery.reached || len(m.discovery.foreignPeers) > 0 {
		m.discovery.markClusterReached(m.addressOf(from))
	}
	p := &m.peers[from]
	if m.monitor == nil {
		p.awaited = false
		m.markUp(from)
		return
	}
	_, isHeartbeat := message.Body.(*wire.Heartbeat)
	if _, isReply := message.Body.(*wire.Reply); !isHeartbeat && m.isDistant(from) {
		if isHeartbeat = isReply; !isReply {
			m.checkDistantMember(from, message)
			return
		}
	}
	p.awaited = p.awaited && message.Route != nil
	m.monitor.Hear(m.mono, from, message.Route, isHeartbeat)
	m.updateHealth()
	m.markUp(from)
}

// markUp restarts the failure timeout of a member, unless it cannot hear this node. After the member's shutdown its
// message may be a delayed one, so no requests are forwarded to the member until a higher boot number shows that it has
// restarted. Without boot numbers, a wire.Notice or a wire.Welcome shows that.
func (m *Machine) markUp(from int) {
	if m.monitor != nil && m.monitor.IsDeaf(from) {
		return
	}
	if p := &m.peers[from]; m.detector.MarkHeardFrom(from, m.mono) {
		p.unverified, p.ackedStop = p.stopping && p.boot == 0, false
		m.probe(ProbePeerReturned)
		m.confirmer.recheck = true // it may be the only owner that has an import
		m.log("%s is up again", m.addressOf(from))
		if !p.clockKnown || p.stopping {
			m.sendNotice(from, 0, true) // it may have missed the earlier request
		}
	}
}

// stopWaitingFor releases the requests and imports that wait for a member that has just been marked as down.
func (m *Machine) stopWaitingFor(member int) {
	m.confirmer.recheck = true
	m.failRequestsForwardedTo(m.incarnationOf(member))
}

// detectFailures marks silent members as down. After a pause of this node, it gives them time to be heard first.
func (m *Machine) detectFailures() {
	if m.mono-m.lastStepAt > m.config.SuspectAfter/2 {
		m.detector.ExtendDeadlines(m.mono)
	}
	m.expired = m.detector.MarkSilentMembersDown(m.self, m.mono, m.expired[:0])
	if len(m.expired) == 0 {
		return
	}
	for _, member := range m.expired {
		m.probe(ProbePeerDown)
		m.log("%s is down: no message for more than %v", m.addressOf(member), m.config.SuspectAfter)
	}
	if m.isSparse() && slices.ContainsFunc(m.expired, func(member int) bool { return !m.isDistant(member) }) {
		m.reportSilentNeighbor()
	}
	for _, member := range m.expired {
		m.stopWaitingFor(member)
	}
}
