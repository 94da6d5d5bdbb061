package core

import (
	"time"
)

// runDueTimers runs the timers that are due.
func (m *Machine) runDueTimers() {
	if m.stage == stageStarting {
		m.hastenHeartbeat()
		if m.seeker.restored != nil {
			m.discovery.markAway()
			m.adoptConfiguration(m.seeker.restored)
			m.catchUp.beginCatchUp(m.mono + m.config.HeartbeatInterval)
		} else {
			m.seeker.startSeekingCluster(m.seeker.restoredVote)
		}
	}
	if m.configuration != nil {
		switch {
		case m.readOnly || m.stopping: // another member should lead
		case m.isUnfitToLead():
			m.raft.Abstain(m.mono)
		default:
			m.raft.Tick(m.mono)
		}
		m.failures.detectFailures()
		m.failures.measureHealth()
	}
	if m.heartbeatTimer().isDue(m.mono) {
		m.sendHeartbeats()
	}
	if m.configuration == nil {
		return
	}
	m.transfers.advance()
	if m.waiting.timer().isDue(m.mono) {
		m.router.handleDueCalls()
	}
	if m.raft.reportTimer().isDue(m.mono) {
		m.raft.proposeProgressReportIfNeeded(m.router.hasUnfinishedWrites())
	}
	if len(m.administration.requests) > 0 {
		m.administration.advanceRequests()
	}
}

// nextWakeTime returns the time at which the machine next needs a Step. Any time in the past has the same effect, but
// recordings hash the exact value, so the order of the assignments matters.
func (m *Machine) nextWakeTime() time.Duration {
	if m.isQuarantined() {
		return m.mono + m.config.HeartbeatInterval
	}
	now := timer(m.mono)
	runsLog := m.raft.Log != nil && !m.readOnly
	next := min(m.heartbeatTimer(), m.administration.deadlineTimer(), m.waiting.timer(), m.transfers.timer(), m.router.postponedTimer())
	if runsLog && !m.stopping { // a node that is shutting down has frequent heartbeats
		next = min(next, timerIf(!m.isUnfitToLead(), m.raft.NextTickTime()), m.raft.reportTimer(), m.administration.proposalTimer())
	}
	if m.router.hasReadyCalls() {
		next = now
	}
	next = min(next, m.confirmer.scanTimer())
	if runsLog && m.raft.HasReady() { // a shard log has proposed its seal
		next = now
	}
	if m.configuration != nil && !m.diskHangs {
		next = min(next, m.disk.hangTimer(m.config.SuspectAfter))
	}
	next = min(next, m.announcer.healthTimer(), m.backgroundTimer(), m.tasks.timer())
	if m.values.IsActive() {
		next = min(next, m.cold.timer())
	}
	if m.tasks.hasReady() || m.mustStartOver() {
		return m.mono
	}
	wake := time.Duration(next)
	if m.monitor != nil {
		wake = m.monitor.NextWakeTime(wake)
	}
	return m.verifier.passes.NextWakeTime(m.commands.nextWakeTime(wake))
}

// isUnfitToLead is isUnfit for this node. Each step calls it, so it avoids the indirections of configLog.
func (m *Machine) isUnfitToLead() bool {
	return m.monitor != nil && m.monitor.IsWorseThanAnyPeer() && m.raft.hasBetterQuorum(m.self)
}

// hasBacklog reports whether any task of the pacer has work left. Imports may have to wait for those in flight.
func (m *Machine) hasBacklog() bool { return len(m.imports.queue.pending) > 0 || m.hasLocalBacklog() }

func (m *Machine) hasLocalBacklog() bool {
	return m.expirer.hasExpiredKeys() || m.collector.canDropTombstones() || m.hasDroppedRecords() || m.store.HasUnsortedKeys()
}

// backgroundTimer is the timer for the tasks of the pacer.
func (m *Machine) backgroundTimer() timer {
	ready := m.expirer.nextExpiryTime()
	if m.hasLocalBacklog() {
		ready = m.mono
	} else if due, ok := m.imports.nextImportTime(); ok {
		ready = min(ready, due)
	}
	return timer(m.pacer.nextRoundTime(ready))
}
