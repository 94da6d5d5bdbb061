package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A restarted node may have missed writes, and could give its own writes earlier timestamps, by any amount if some
// clock was ahead. Its disk may also have lost durable data: its last write may survive on only one other node, and its
// next write would reuse that sequence number. So the node requests a durability report from every other replica, and
// delays its first writes until it has caught up. The delay is bounded, because all other replicas may be down. The
// node is not ready until it has caught up (§8, §26).

// catchUpTracker notices that this node was away, and decides when it may accept writes again.
type catchUpTracker struct {
	*nodeEnv
	*placement
	*replicaState
	clocks    *clockTracker
	transfers *transferManager
	collector *tombstoneCollector

	dueAt           time.Duration // the last Output.WakeAt; zero before the first step
	pauseDelayUntil time.Duration // client writes wait until then after a pause
	catchingUp      bool          // this node was away, and may have missed writes
	catchUpBy       time.Duration // writes wait for the catch-up until then
	resumedAt       uint64        // serial.Counter at the end of the last long pause
}

// beginCatchUp starts fetching the writes that this node missed while it was not running. Client writes wait for the
// catch-up, but not past deadline.
func (cu *catchUpTracker) beginCatchUp(deadline time.Duration) {
	cu.catchingUp, cu.catchUpBy = len(cu.sources) > 0, deadline
	if cu.serving != nil {
		slot, _ := cu.serving.Slots.First()
		cu.transfers.startRepair(causal.Dot{}, slot, -1)
	}
	cu.requestReportsFromReplicas()
}

// requestReportsFromReplicas asks the other replicas which writes they have on disk, while this node is catching up
// after a restart or pause. It skips those that have already sent an up-to-date list (a durability report).
func (cu *catchUpTracker) requestReportsFromReplicas() {
	for i := range cu.sources {
		if p := &cu.peers[cu.sources[i].member]; cu.catchingUp && !p.hasFreshDurabilityReport() {
			cu.collector.sendDurabilityReport(cu.sources[i].member, true)
		}
	}
}

// wasMadeAfterReturn reports whether a durability report is known to postdate this node's last restart or pause.
func (cu *catchUpTracker) wasMadeAfterReturn(report *wire.DurabilityReport) bool {
	return report.InReplyTo.Boot == cu.serial.Boot && report.InReplyTo.Counter > cu.resumedAt
}

// endCatchUpIfComplete ends the catch-up if this node has all the writes of the other replicas that are up.
func (cu *catchUpTracker) endCatchUpIfComplete() {
	if !cu.catchingUp || cu.configuration == nil {
		return
	}
	for i := range cu.sources {
		p := &cu.peers[cu.sources[i].member]
		if !cu.detector.Up(cu.sources[i].member) {
			continue
		}
		if !p.hasFreshDurabilityReport() {
			return
		}
		if _, _, lacks := cu.findMissingPeerWrite(p.report.Have); lacks || p.report.Have == nil {
			return
		}
	}
	cu.catchingUp = false
}

// canAcceptWrites reports whether writes and listings may run now. They wait while this node is catching up, and until
// peers have confirmed its clock. They also wait briefly after the process was paused, to detect clients that have
// disconnected.
func (cu *catchUpTracker) canAcceptWrites() bool { return cu.mono >= cu.writesDelayedUntil() }

// writesDelayedUntil returns the time until which writes and listings wait, or zero if they need not.
func (cu *catchUpTracker) writesDelayedUntil() time.Duration {
	by := cu.pauseDelayUntil
	if cu.catchingUp {
		by = max(by, cu.catchUpBy)
	}
	if cu.configuration != nil && !cu.clocks.settled {
		by = max(by, cu.clocks.waitUntil)
	}
	return by
}
