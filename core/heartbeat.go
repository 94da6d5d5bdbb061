package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// sendHeartbeats does the work of each heartbeat interval. Without a cluster it sends Hello messages. Otherwise it
// sends heartbeats and runs the periodic maintenance.
func (m *Machine) sendHeartbeats() {
	jitter := time.Duration(m.random.Uint64() % uint64(m.config.HeartbeatInterval/8+1))
	m.scheduleHeartbeat(m.config.HeartbeatInterval - jitter)
	if m.stopping {
		m.scheduleHeartbeat(m.config.HeartbeatInterval / 8)
	}
	if m.configuration == nil {
		if !m.readOnly {
			m.seeker.sendHellos()
			m.bootstrapIfAgreed(m.seeker.castBootstrapVote(true))
			m.seeker.logNotServingReason()
		}
		return
	}
	m.announcer.markHealthAnnounced()
	if m.isSparse() {
		m.failures.sendSparseHeartbeats()
	} else {
		m.broadcast(m.announcer.currentHeartbeat())
	}
	m.notices.sendNotices()
	m.requestMembershipConfirmation()
	m.clocks.alarmIfHybridClockAhead()
	m.lister.releaseIdleExpiryLog()
	m.collector.trimDeletions()
	m.contests.forget()
	m.probation.beginInterval()
	m.lag.measure(m.isCopyingOwnShard())
	m.restoreEstimate.observe(m.mono, m.imports.remainingCount())
	m.replacer.measureAbsences()
	m.problems.look()
	m.router.rerouteListings()
	if m.readOnly {
		return
	}
	m.collector.broadcastDurabilityReport(m.failures.distant.turn)
	m.recoverer.look()
	if m.rareBranch("replicas.compare") {
		m.verifier.passes.Restart()
	}
	usual := m.discovery.scheduleRegularHeartbeatIfDue()
	if usual {
		m.catchUp.requestReportsFromReplicas()
	}
	if m.stopping {
		m.collector.pollLaggingReplicas()
	}
	if usual {
		m.discovery.sendHelloToSilentMembers()
		m.configs.shareFinalsOfLogs()
	}
	m.transfers.fetchMissingData() // fetch the data of newly assigned slots
	m.replication.sendDeferrals()
	if usual || m.mono >= m.raft.nextReport {
		m.raft.proposeProgressReportIfNeeded(m.router.hasUnfinishedWrites()) // if the configuration needs one
	}
	m.raft.replaceLeaderIfNeeded()
	m.raft.reconcileVoters() // align the Raft voters with the cluster's members
	m.raft.requestReleases()
	m.raft.reportLocation()
	m.raft.declareReplicaCount()
	m.raft.resolveProxy()
	m.raft.reportRestore()
	m.administration.removeLeavingMembersBlockedByDownPeers()
	m.administration.abortStalledReshard()
	m.administration.expelSilentLeavingMembers()
	m.replacer.pollIfNeeded()
}

// requestMembershipConfirmation requests the response for which confirmMembership waits. The first notices may have
// been lost, and a distant leader gets no regular ones.
func (m *Machine) requestMembershipConfirmation() {
	leader := m.seeker.unconfirmedLeader()
	if m.configuration.ReplicaCount > 0 && leader >= 0 && leader != m.self {
		m.notices.sendNotice(leader, m.peers[leader].estimatePeerClockAt(m.mono), true)
	}
}

// receiveHeartbeat handles a peer's heartbeat. If two consecutive heartbeats show a write that this node lacks,
// replication has lost that write, and this node starts a state transfer to fetch it.
func (m *Machine) receiveHeartbeat(from int, heartbeat *wire.Heartbeat) {
	p := &m.peers[from]
	if !m.notices.checkBootNumber(from, heartbeat.Serial) || heartbeat.Serial.Counter < p.heartbeatCounter {
		return
	}
	p.applyHeartbeat(heartbeat)
	m.updateProbation()
	m.failures.receiveHealth(from, heartbeat.Serial, heartbeat.Health)
	m.confirmer.requestScan()
	m.confirmer.setPeerDiskFull(from, heartbeat.Full)
	m.raft.UnmarkDead(consensus.ID(m.incarnationOf(from)))
	m.router.reportMissingWrites(from)
	if m.losses.detectDataLoss(heartbeat.Have) || m.hasAllWritesOf(p.lastHave) {
		return
	}
	missing, slot, ok := m.findMissingPeerWriteIn(new(m.transfers.repairableSlots()), p.lastHave)
	if ok && p.have.At(slot).Covers(missing) {
		m.transfers.startRepair(missing, slot, from)
	}
}
