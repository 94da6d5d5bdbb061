package core

import (
	"time"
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
		switch {
		case m.readOnly || m.stopping: // another member should lead
		case m.isUnfitToLead():
			m.raft.Abstain(m.mono)
		default:
			m.raft.Tick(m.mono)
		}
		m.detectFailures()
		m.measureHealth()
	}
	if m.mono >= m.nextHeartbeat {
		m.sendHeartbeats()
	}
	if m.configuration == nil {
		return
	}
	m.transfers.advance()
	m.handleDueCalls()
	if m.raft.reportAwaited && m.mono >= m.raft.nextReport && !m.readOnly {
		m.raft.proposeProgressReportIfNeeded(m.hasUnfinishedWrites())
	}
	if len(m.administration.requests) > 0 {
		m.administration.advanceRequests()
	}
}

// nextWakeTime returns the time at which the machine next needs a Step.
func (m *Machine) nextWakeTime() time.Duration {
	next := m.nextHeartbeat
	if m.raft.Log != nil && !m.readOnly && !m.stopping {
		if !m.isUnfitToLead() {
			next = min(next, m.raft.NextTickTime())
		}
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
	next = m.transfers.receiver.NextWakeTime(next)
	if by := m.writesDelayedUntil(); by > m.mono && m.postponed {
		next = min(next, by)
	}
	if m.hasReadyCalls() {
		next = m.mono
	}
	if m.confirmer.recheck && len(m.waiting.confirming) > 0 {
		next = min(next, m.confirmer.due)
	}
	if m.raft.Log != nil && !m.readOnly && m.raft.HasReady() { // a shard log has proposed its seal
		next = m.mono
	}
	if m.monitor != nil {
		if next = m.monitor.NextWakeTime(next); m.disk.since != 0 && !m.diskHangs {
			next = min(next, m.disk.since+m.config.SuspectAfter)
		}
	}
	if m.hasUnannouncedHealth() {
		next = min(next, m.nextHealthAt)
	}
	next = m.verifier.passes.NextWakeTime(m.commands.nextWakeTime(next))
	return m.tasks.nextRunTime(min(next, m.nextBackgroundTime()))
}
