package core

import "time"

// pauseThreshold is how late a wake-up may be before the node considers itself paused.
const pauseThreshold = 250 * time.Millisecond

// detectPause checks whether this node was paused: the wake-up is late, or the wall clock has advanced without the
// monotonic clock, as after a suspend. After a pause, writes wait briefly so that the node can learn which clients
// have left. wasAway reports that the other members have treated this node as down.
func (cu *catchUpTracker) detectPause(wall int64) (paused, wasAway bool) {
	gap := time.Duration(wall-cu.mono.Milliseconds()-cu.clocks.local) * time.Millisecond
	late := cu.mono - max(cu.dueAt, cu.lastStepAt) // the requested wake-up time may have been in the past
	if cu.dueAt == 0 || late <= pauseThreshold && gap <= time.Second {
		return false, false
	}
	cu.pauseDelayUntil = cu.mono + cu.config.HeartbeatInterval/4
	if cu.monitor != nil {
		cu.monitor.Resume(cu.mono)
	}
	wasAway = max(late, gap) > cu.config.SuspectAfter && cu.configuration != nil
	if wasAway {
		cu.resumedAt = cu.serial.Counter
		for i := range cu.peers {
			cu.peers[i].markReportStale()
		}
		cu.beginCatchUp(cu.mono + cu.config.HeartbeatInterval)
	}
	return true, wasAway
}

// isWriteDelayAfterPauseOver reports whether the short delay of client writes that follows a pause of the process has
// ended.
func (cu *catchUpTracker) isWriteDelayAfterPauseOver() bool { return cu.mono >= cu.pauseDelayUntil }

// expectStepAt records the time at which the machine has requested its next Step.
func (cu *catchUpTracker) expectStepAt(t time.Duration) { cu.dueAt = t }
