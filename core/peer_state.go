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
	nextFinalsAt time.Duration // the same for shareFinalsOfLogs
	behindSince  time.Duration // since when its messages have had the same old epoch, although it was sent the configuration
	nextPongAt   time.Duration // earliest time to respond to its next ping
	nextPingAt   time.Duration // earliest time to ping it because of a message
	transferred  shard.Set     // slots for which it has sent all its data in this epoch
	sourceClock  hlc.Time      // its hybrid time in the last part of a state transfer
	deferred     deferral      // see replication_deferral.go

	leads   bool           // an owner of its shard has named it as the leader, when it relayed a command of this node
	awaited bool           // it has been sent a ping or a request, and has been silent since
	release release.Number // the release announced since the last request; see upgrade.go

	// boot is the peer's highest known boot number, or zero if it sends none. The counters come from the newest
	// message of each kind from that boot.
	boot, heartbeatCounter, healthCounter, noticeCounter, reportCounter uint64

	// The following fields are set from the peer's heartbeats.
	have, lastHave    causal.Coverage // durable applied vectors in the last two heartbeats
	copied, toCopy    uint64          // keys of its full transfers since the last reshard began
	diskFull          bool            // its disk is full, so it accepts no writes
	restoreStateKnown bool            // a heartbeat has set restoring
	restoring         bool            // it is still importing a backup

	// The following fields are set from the peer's notices, which report its clock and announce its shutdown.
	latest            wire.Stamp    // stamp of the last notice; zero if this boot has sent none
	latestWall        uint64        // wall clock in the last notice
	stopping          bool          // it is shutting down, and accepts no new requests
	stopsAt           time.Duration // when a notice last changed stopping
	keepsVoteUntil    time.Duration // if it is leaving, the end of its wait for the promotion of another member; see awaitsPromotion
	unverified        bool          // heard from again after a shutdown, but has sent no notice since
	ackedStop         bool          // it knows that this node is shutting down, and awaits no reply
	knowsUs           bool          // it has received a notice from this process
	clockKnown        bool          // clock and stamp are known
	wallKnown         bool          // clock is known, perhaps only from a slow notice
	clock             timeBounds    // its wall clock
	clockReadAt       time.Duration // the earliest time at which it may have read that clock
	clockRequestedAt  time.Duration // when a command last requested that clock
	stamp             wire.Stamp    // offset of its stamps from the local monotonic clock
	timeRequests      int           // responses that requested its time, in the interval ending at timeRequestsUntil
	timeRequestsUntil time.Duration
	clockNoticeStamp  wire.Stamp    // stamp of the notice that set clock and stamp
	nextResync        time.Duration // earliest time to respond to an old-looking notice again

	// The following fields are set from the peer's durability reports, which list the writes that it has on disk.
	report            *wire.DurabilityReport // its last report in this epoch, or nil
	fresh             bool                   // report was made after this node's last restart or pause
	ready             bool                   // it no longer imports writes with old timestamps
	reached           int64                  // the reached time on its disk; see expiry_time.go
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

// hasOneVectorIn reports whether the peer's last heartbeat has the same writes in all of slots. That of a peer in the
// middle of a state transfer does not.
func (p *peerState) hasOneVectorIn(slots *shard.Set) bool {
	return slices.ContainsFunc(p.have, func(group causal.SlotGroupVector) bool { return group.Slots.Contains(slots) })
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
// current configuration epoch, and was made after this node returned from a restart or pause.
func (p *peerState) hasFreshDurabilityReport() bool { return p.report != nil && p.fresh }

// estimatePeerClockAt estimates the reading of the peer's monotonic clock at the local time now. It returns zero if the
// peer's clock is unknown.
func (p *peerState) estimatePeerClockAt(now time.Duration) wire.Stamp {
	if !p.clockKnown {
		return 0
	}
	return wire.StampAt(uint64(p.stamp + wire.Stamp(now.Milliseconds())))
}

// beginBoot records that the peer has started a new process, which is not shutting down and has a new monotonic clock.
func (p *peerState) beginBoot(boot uint64) {
	p.boot, p.heartbeatCounter, p.healthCounter, p.noticeCounter, p.reportCounter = boot, 0, 0, 0, 0
	p.latest, p.clockNoticeStamp, p.stopping, p.ackedStop = 0, 0, false, false
}

// isCurrentClockKnown reports whether the estimate of the peer's clocks comes from its latest known boot.
func (p *peerState) isCurrentClockKnown() bool { return p.clockNoticeStamp != 0 }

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
	p.heartbeatCounter = b.Serial.Counter
	if !b.Full {
		p.restoreStateKnown, p.restoring = true, b.Restoring
	}
}

// applyDurabilityReport stores the peer's list of its durable writes, unless a newer list has already arrived. If
// report is fresh, so is that newer list.
func (p *peerState) applyDurabilityReport(report *wire.DurabilityReport, fresh bool) {
	if report.Serial.Counter >= p.reportCounter {
		p.report, p.reportCounter = report, report.Serial.Counter
	}
	p.ready, p.fresh, p.reportPending = p.ready || report.Ready, p.fresh || fresh, false
}

// applyNotice records whether the peer is shutting down. It returns false if a newer notice has already arrived.
// Notices without a serial are ordered by their stamps, if those are close enough to be from one process.
func (p *peerState) applyNotice(n *wire.Notice) bool {
	older := p.latest.Since(n.Stamp)
	if n.Serial.Counter < p.noticeCounter || p.boot == 0 && p.latest != 0 && older > 0 && !clocksDisagree(older, 0) {
		return false
	}
	p.noticeCounter, p.stopping = n.Serial.Counter, n.Stopping || older == 0 && p.stopping
	p.latest, p.latestWall, p.unverified = n.Stamp, n.Wall, false
	return true
}

// updateClockOffsets records how far the peer's clocks differ from the local monotonic clock. n is a clock report from
// the peer that arrived promptly, after at most roundTrip milliseconds.
func (p *peerState) updateClockOffsets(n *wire.Notice, now time.Duration, roundTrip int64) {
	if n.Stamp == p.clockNoticeStamp && max(0, roundTrip) >= p.clock.width() {
		return // a duplicate, which was in flight for longer
	}
	p.clockKnown, p.clockNoticeStamp = true, n.Stamp
	p.stamp = n.Stamp - wire.Stamp(now.Milliseconds())
	p.updateWallOffset(n, now, roundTrip)
}

// updateWallOffset is like updateClockOffsets, but only for the peer's wall clock.
func (p *peerState) updateWallOffset(n *wire.Notice, now time.Duration, roundTrip int64) {
	offset := int64(min(n.Wall, 1<<48)) - now.Milliseconds()
	p.wallKnown, p.clock = true, timeBounds{offset, offset + max(0, roundTrip)}
	p.clockReadAt = now - time.Duration(max(0, roundTrip))*time.Millisecond
}

// siblingReplica is another member that holds some of the same slots as this node.
type siblingReplica struct {
	member int
	slots  shard.Set // slots in common
	serves shard.Set // the subset of slots that it serves
}
