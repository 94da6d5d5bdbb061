package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// peerState is this node's knowledge of another member.
type peerState struct {
	epoch        uint64        // highest epoch that it is known to have
	nextConfigAt time.Duration // earliest time to send it the configuration again
	transferred  shard.Set     // slots for which it has sent all its data in this epoch

	release release.Number // what it has announced since the last request; see upgrade.go

	// The following fields are set from the peer's heartbeats.
	have, lastHave    causal.Coverage // durable applied vectors in the last two heartbeats
	copied, toCopy    uint64          // keys of its full transfers since the last reshard began
	diskFull          bool            // its disk is full, so it accepts no writes
	restoreStateKnown bool            // a heartbeat has set restoring
	restoring         bool            // it is still importing a backup

	// The following fields are set from the peer's notices, which report its clock and announce its shutdown.
	latest              wire.Stamp    // stamp of the last notice
	latestWall          uint64        // wall clock in the last notice
	stoppedProcessStamp wire.Stamp    // last stamp of its previous process, once a new process has been seen
	newProcessSeenAt    wire.Stamp    // local stamp at which the new process was seen
	stopping            bool          // it is shutting down, and accepts no new requests
	stopsAt             time.Duration // when its shutdown notice arrived
	unverified          bool          // heard from again after a shutdown, but has sent no notice since
	ackedStop           bool          // it knows that this node is shutting down, and awaits no reply
	knowsUs             bool          // it has received a notice from this process
	clockKnown          bool          // clock and stamp are known
	clock               int64         // offset of its wall clock from the local monotonic clock, in milliseconds
	stamp               wire.Stamp    // offset of its stamps from the local monotonic clock
	timeRequests        int           // responses that requested its time, in the interval ending at timeRequestsUntil
	timeRequestsUntil   time.Duration
	clockNoticeStamp    wire.Stamp    // stamp of the notice that set clock and stamp
	nextResync          time.Duration // earliest time to respond to an old-looking notice again

	// The following fields are set from the peer's durability reports, which list the writes that it has on disk.
	report            *wire.DurabilityReport // its last report in this epoch, or nil
	stale             bool                   // report predates a pause of this node
	ready             bool                   // it no longer imports writes with old timestamps
	reportRequestedAt time.Duration          // when a report was last requested
	reportPending     bool                   // that request is unanswered

	// The following fields track a state transfer that this node delays until the peer knows up to which time
	// tombstones were dropped (the watermark).
	withheldFor   hlc.Time      // the watermark last sent to it
	withheldUntil time.Duration // earliest time to send that watermark again
}

// hasDurableWrite reports whether the peer has reported the write as durable.
func (p *peerState) hasDurableWrite(slot shard.Slot, dot causal.Dot) bool {
	return p.have.At(slot).Covers(dot) || p.report != nil && p.report.Have.At(slot).Covers(dot)
}

// durableCoverage returns all the writes that the peer has reported as durable, in heartbeats or in its durability
// report. A slot may appear twice in the result.
func (p *peerState) durableCoverage() causal.Coverage {
	if p.report == nil {
		return p.have
	}
	return slices.Concat(p.have, p.report.Have)
}

// hasFreshDurabilityReport reports whether the peer's list of its durable writes is up to date: it belongs to the
// current configuration epoch, and was sent after this process was last paused.
func (p *peerState) hasFreshDurabilityReport() bool { return p.report != nil && !p.stale }

// mayBeRestoringBackup reports whether the peer is importing a backup, or is up and has not yet reported whether it is.
func (p *peerState) mayBeRestoringBackup(up bool) bool {
	return p.restoring || !p.restoreStateKnown && up
}

// estimatePeerClockAt estimates the reading of the peer's monotonic clock at the local time now. It returns zero if the
// peer's clock is unknown.
func (p *peerState) estimatePeerClockAt(now time.Duration) wire.Stamp {
	if !p.clockKnown {
		return 0
	}
	return wire.StampAt(uint64(p.stamp + wire.Stamp(now.Milliseconds())))
}

// isNoticeFromStoppedProcess reports whether n is a delayed shutdown notice from the peer's previous process. A very
// old notice can itself be mistaken for the first notice of a new process. So a shutdown notice is accepted again if it
// was sent after the supposed new process was seen.
func (p *peerState) isNoticeFromStoppedProcess(n *wire.Notice, now wire.Stamp) bool {
	sentSince := n.Sent != 0 && n.Sent.Since(p.newProcessSeenAt) > 0 && now.Since(n.Sent) >= -pauseThreshold.Milliseconds()
	return n.Stopping && p.stoppedProcessStamp != 0 && !clocksDisagree(p.stoppedProcessStamp.Since(n.Stamp), 0) && !sentSince
}

// isNoticeFromOtherProcess reports whether the clock report n comes from a different process than the peer's previous
// report, as it does after a restart.
func (p *peerState) isNoticeFromOtherProcess(n *wire.Notice) bool {
	return p.latest != 0 && clocksDisagree(p.latest.Since(n.Stamp), 0)
}

// allowTimeRequest reports whether a response to this peer's notice may itself request the peer's time, and counts that
// request. On a slow link no response arrives in time to be used. Without this rate limit two nodes would query each
// other as fast as they can, with one more exchange for each delayed message.
func (p *peerState) allowTimeRequest(now, interval time.Duration) bool {
	const most = 8 // per interval
	if now >= p.timeRequestsUntil {
		p.timeRequestsUntil, p.timeRequests = now+interval, 0
	}
	p.timeRequests++
	return p.timeRequests <= most
}

// allowClockResync reports whether to request the peer's time after a clock report from it that looks old, and allows
// that at most once per interval. The report may look old only because the peer's estimate of this node's clock is
// wrong. If both estimates are wrong, neither side would ever accept another report. A response echoes the request's
// clock reading exactly, and so corrects the estimate.
func (p *peerState) allowClockResync(now, interval time.Duration) bool {
	if !p.clockKnown || now < p.nextResync {
		return false
	}
	p.nextResync = now + interval
	return true
}

func (p *peerState) applyHeartbeat(b *wire.Heartbeat) {
	p.lastHave, p.have, p.copied, p.toCopy = p.have, b.Have, b.Copied, b.ToCopy
	if !b.Full {
		p.restoreStateKnown, p.restoring = true, b.Restoring
	}
}

// applyDurabilityReport stores the peer's list of its durable writes. awake is false shortly after this process was
// paused. The report then counts as stale, since it may have been queued during the pause.
func (p *peerState) applyDurabilityReport(report *wire.DurabilityReport, awake bool) {
	p.report, p.ready, p.stale = report, p.ready || report.Ready, p.stale && !awake
	p.reportPending = false
}

// applyNotice records whether the peer is shutting down. It returns false if a newer notice has already arrived.
func (p *peerState) applyNotice(n *wire.Notice, now wire.Stamp) bool {
	older := p.latest.Since(n.Stamp)
	if p.latest != 0 && older > 0 && !clocksDisagree(older, 0) {
		return false
	}
	if p.stopping && !n.Stopping && clocksDisagree(older, 0) {
		p.stoppedProcessStamp, p.newProcessSeenAt = p.latest, now
	} else if n.Stopping && !clocksDisagree(p.stoppedProcessStamp.Since(n.Stamp), 0) {
		p.stoppedProcessStamp = 0 // there was no new process after all
	}
	p.stopping = n.Stopping || older == 0 && p.stopping
	p.latest, p.latestWall, p.unverified = n.Stamp, n.Wall, false
	return true
}

// updateClockOffsets records how far the peer's clocks differ from the local monotonic clock. n is a clock report from
// the peer that arrived promptly.
func (p *peerState) updateClockOffsets(n *wire.Notice, now time.Duration) {
	if p.clockKnown && n.Stamp == p.clockNoticeStamp {
		return // a duplicate, which was in flight for longer
	}
	p.clockKnown, p.clockNoticeStamp = true, n.Stamp
	p.clock = int64(min(n.Wall, 1<<48)) - now.Milliseconds()
	p.stamp = n.Stamp - wire.Stamp(now.Milliseconds())
}

// siblingReplica is another member that holds some of the same slots as this node.
type siblingReplica struct {
	member int
	slots  shard.Set // slots in common
	serves shard.Set // the subset of slots that it serves
}
