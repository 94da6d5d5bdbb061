package core

import (
	"time"
)

// pauseThreshold is how late a wake-up may be before the node considers itself paused.
const pauseThreshold = 250 * time.Millisecond

// detectPause checks whether this node was paused: the wake-up is late, or the wall clock has advanced without the
// monotonic clock, as after a suspend. After a pause, writes wait briefly so that the node can learn which clients
// have left.
func (m *Machine) detectPause(wall int64) {
	gap := time.Duration(wall-m.mono.Milliseconds()-m.clocks.local) * time.Millisecond
	late := m.mono - max(m.dueAt, m.lastStepAt) // the requested wake-up time may have been in the past
	if m.dueAt == 0 || late <= pauseThreshold && gap <= time.Second {
		return
	}
	m.pauseDelayUntil = m.mono + m.config.HeartbeatInterval/4
	m.disk.since = 0 // the disk may have caught up during the pause
	if m.monitor != nil {
		m.monitor.Resume(m.mono)
	}
	if max(late, gap) > m.config.SuspectAfter && m.configuration != nil {
		// The pause was so long that the other members have treated this node as down, so contact them at once.
		m.discovery.wasAway, m.nextHeartbeat = true, m.mono
		m.resumedAt = m.serial.Counter
		for i := range m.peers {
			m.peers[i].fresh = false
		}
		m.beginCatchUp(m.pauseDelayUntil)
	}
}

// isWriteDelayAfterPauseOver reports whether the short delay of client writes that follows a pause of the process has
// ended.
func (m *Machine) isWriteDelayAfterPauseOver() bool { return m.mono >= m.pauseDelayUntil }
