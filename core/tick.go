package core

import (
	"fmt"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// runDueTimers runs the timers that are due.
func (m *Machine) runDueTimers() {
	if m.stage == stageStarting {
		m.nextHeartbeat = m.mono
		if m.restored != nil {
			m.discovery.wasAway = true
			m.adoptConfiguration(m.restored)
			m.beginCatchUp(m.mono + m.config.HeartbeatInterval)
		} else {
			m.startSeekingCluster(m.restoredVote)
		}
	}
	if m.configuration != nil {
		if !m.readOnly && !m.stopping { // otherwise another member should lead
			m.raft.Tick(m.mono)
		}
		m.detectFailures()
	}
	if m.mono >= m.nextHeartbeat {
		m.sendHeartbeats()
	}
	if m.configuration == nil {
		return
	}
	m.transfers.retryPulls()
	m.handleDueCalls()
	if m.raft.reportAwaited && m.mono >= m.raft.nextReport && !m.readOnly {
		m.raft.proposeAwaitedReport(m.hasUnfinishedWrites())
	}
	if len(m.administration.requests) > 0 {
		m.administration.advanceRequests()
	}
}

// detectFailures marks silent members as down. After a pause of this node, it gives them time to be heard first.
func (m *Machine) detectFailures() {
	if m.mono-m.lastStepAt > m.config.SuspectAfter/2 {
		m.detector.ExtendDeadlines(m.mono)
	}
	m.expired = m.detector.Expire(m.self, m.mono, m.expired[:0])
	for _, member := range m.expired {
		m.probe(ProbePeerDown)
		m.log("%s is down: no message for more than %v", m.addressOf(member), m.config.SuspectAfter)
	}
	for _, member := range m.expired {
		m.failForwardsTo(m.incarnationOf(member))
	}
}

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
	m.broadcast(m.newHeartbeat())
	m.sendNotices()
	m.clocks.alarmIfHybridClockAhead()
	m.lister.releaseIdleIndex()
	m.contests.forget()
	m.rerouteListings()
	if m.readOnly {
		return
	}
	m.collector.broadcastDurabilityReport()
	m.recoverer.look()
	usual := m.discovery.advanceRegularHeartbeat()
	if usual {
		m.requestSiblingReports()
	}
	if m.stopping {
		m.pollLaggingSiblings()
	}
	if usual {
		m.discovery.sendHelloToSilentMembers()
	}
	m.transfers.fetchMissingData() // fetch the data of newly assigned slots
	if usual || m.mono >= m.raft.nextReport {
		m.raft.proposeAwaitedReport(m.hasUnfinishedWrites()) // if the configuration needs one
	}
	m.raft.reconcileVoters() // align the Raft voters with the cluster's members
	m.administration.expelRedundantLeavingMembers()
	m.administration.abortStalledReshard()
	m.administration.expelSilentLeavingMembers()
}

// newHeartbeat returns this node's heartbeat. Its vector is already durable, so the message need not wait for the disk.
func (m *Machine) newHeartbeat() *wire.Heartbeat {
	return &wire.Heartbeat{Have: m.advertised.have.Clone(), Copied: m.transfers.copied, ToCopy: m.transfers.toCopy, Full: m.readOnly, Restoring: m.imports.inProgress}
}

// detectDataLoss reports whether a peer's applied vector proves that this node has lost some of its own writes. If so,
// the node stops serving.
func (m *Machine) detectDataLoss(peerApplied causal.Coverage) bool {
	for i := range peerApplied {
		if m.detectLostOwnWrite(causal.Dot{Replica: m.replica, Seq: peerApplied[i].Vector.Get(m.replica)}) {
			return true
		}
	}
	return false
}

// detectLostOwnWrite reports whether known, a dot that another node has seen, is a write of this node that it no longer
// has. If so, the node stops serving.
func (m *Machine) detectLostOwnWrite(known causal.Dot) bool {
	if known.Replica != m.replica || known.Seq <= m.lastWriteSeq {
		return false
	}
	m.endAfterDataLoss(known)
	return true
}

// endAfterDataLoss ends the incarnation of a node whose disk lost durable data. Its next write would otherwise reuse
// the sequence number of a write that other nodes have. The node serves nothing for the rest of the step, and then
// restarts as a new incarnation.
func (m *Machine) endAfterDataLoss(known causal.Dot) {
	if m.stage.hasEnded() {
		return
	}
	m.stage = stageEnding
	m.probe(ProbeRollback)
	own := causal.Dot{Replica: m.replica, Seq: m.lastWriteSeq}
	m.refusal = fmt.Sprintf("The disk of %s lost writes that it had called durable: its last one is %v, others have %v; "+
		"it returns with an empty memory: try again", m.identity.Address, own, known)
	if known == (causal.Dot{}) {
		m.refusal = m.describeLostConfigLog()
	}
	m.alarm("%s", m.refusal)
	for _, c := range m.waiting.all() {
		if c.state == callParked && c.isWaiting() {
			m.respond(c, callResult{status: wire.StatusRefused, reason: m.refusal})
		}
	}
}

func (m *Machine) describeLostConfigLog() string {
	return fmt.Sprintf("The disk of %s lost entries of the configuration log that it had called durable; "+
		"it returns with an empty memory: try again", m.identity.Address)
}

// nextWakeTime returns the time at which the machine next needs a Step.
func (m *Machine) nextWakeTime() time.Duration {
	next := m.nextHeartbeat
	if m.raft.Log != nil && !m.readOnly && !m.stopping {
		next = min(next, m.raft.Due())
		if m.raft.reportAwaited {
			next = min(next, m.raft.nextReport)
		}
		for _, p := range m.administration.requests {
			if !p.decided {
				next = min(next, p.due)
				break // only the first undecided request is proposed
			}
		}
	}
	for _, p := range m.administration.requests {
		next = min(next, max(p.deadline, m.mono+m.config.HeartbeatInterval/4))
	}
	if c := m.waiting.earliestDue(); c != nil {
		next = min(next, c.due)
	}
	if m.transfers.repair != nil {
		next = min(next, m.transfers.repair.due)
	}
	if m.transfers.full != nil {
		next = min(next, m.transfers.full.due)
	}
	if by := m.writesDelayedUntil(); by > m.mono && m.postponed {
		next = min(next, by)
	}
	if m.confirmer.recheck && len(m.waiting.confirming) > 0 {
		next = min(next, m.confirmer.due)
	}
	next = m.tasks.nextRunTime(min(next, m.expirer.nextExpiryTime()))
	if m.collector.canDropTombstones() {
		next = min(next, m.collector.due)
	}
	if due, ok := m.imports.nextBatchTime(); ok {
		next = min(next, due)
	}
	return next
}
