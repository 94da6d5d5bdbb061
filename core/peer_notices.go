package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// peerNotices is the state of a peer's process and shutdown, according to its notices.
type peerNotices struct {
	boot          uint64        // its highest known boot number, or zero
	noticeCounter uint64        // of the newest notice from that boot
	latest        wire.Stamp    // stamp of the last notice; zero if this boot has sent none
	stopping      bool          // it is shutting down, and accepts no new requests
	stopsAt       time.Duration // when a notice last began or ended a shutdown
	ackedStop     bool          // it knows that this node is shutting down, and awaits no reply
	knowsUs       bool          // it has accepted a notice from this process
}

func (p *peerNotices) beginBoot(boot uint64) {
	p.boot = boot
	p.noticeCounter = 0
	p.latest = 0
	p.ackedStop = false
}

// isCurrentBootStopping reports whether stopping comes from the peer's latest known boot, rather than an earlier one.
func (p *peerNotices) isCurrentBootStopping() bool { return p.stopping && p.latest != 0 }

// applyNotice records whether the peer is shutting down. It returns false if a newer notice has already arrived.
// followsOwnStop is true if n was sent after this node's shutdown began.
func (p *peerNotices) applyNotice(n *wire.Notice, now time.Duration, followsOwnStop bool) bool {
	if n.Serial.Counter < p.noticeCounter {
		return false
	}
	stopping := n.Stopping || p.latest.Since(n.Stamp) == 0 && p.stopping
	if stopping != p.stopping || stopping && !p.isCurrentBootStopping() {
		p.stopping = stopping
		p.stopsAt = now
	}
	p.noticeCounter = n.Serial.Counter
	p.latest = n.Stamp
	p.ackedStop = n.Parted && (p.ackedStop || followsOwnStop)
	return true
}

func (p *peerNotices) markKnowsUs() { p.knowsUs = true }

// markReturned records that the peer is up again.
func (p *peerNotices) markReturned() { p.ackedStop = false }

// peerJumpNotices tracks whether a peer knows of the last jump of the local clock. Until it does, its old reading may keep
// up a majority of wrong clocks that have been corrected.
type peerJumpNotices struct {
	unawareOfJump bool
	jumpStamps    [2]wire.Stamp // of the last notices since the jump, newest first
}

func (p *peerJumpNotices) beginJumpNotices() { *p = peerJumpNotices{unawareOfJump: true} }

// needsJumpNotice reports whether to send the peer a notice because of the jump. A peer that is down gets only the first.
func (p *peerJumpNotices) needsJumpNotice(isUp bool) bool {
	return p.unawareOfJump && (isUp || p.jumpStamps[0] == 0)
}

func (p *peerJumpNotices) markJumpNoticeSent(stamp wire.Stamp) {
	p.jumpStamps = [2]wire.Stamp{stamp, p.jumpStamps[0]}
}

// confirmJump ends the notices if echo, the send time in a notice of the peer, shows that it responds to one of them. Its
// other notices carry only an estimate of this node's time. On a link that is too slow for that, the notices continue,
// since the peer is unlikely to have accepted them.
func (p *peerJumpNotices) confirmJump(echo wire.Stamp) {
	if echo != 0 && slices.Contains(p.jumpStamps[:], echo) {
		p.unawareOfJump = false
	}
}

// peerClock is the estimate of a peer's clocks from its notices, and limits the requests for them.
type peerClock struct {
	clockKnown        bool          // clock and stamp are known
	wallKnown         bool          // clock is known, perhaps only from a slow notice
	clock             timeBounds    // its wall clock
	clockReadAt       time.Duration // the earliest time at which it may have read that clock
	clockRequestedAt  time.Duration // when a command last requested that clock
	stamp             wire.Stamp    // offset of its stamps from the local monotonic clock
	timeRequests      int           // responses that requested its time, in the interval ending at timeRequestsUntil
	timeRequestsUntil time.Duration
	clockNoticeStamp  wire.Stamp // stamp of the notice that set clock and stamp
	resyncs           throttle   // responses to old-looking notices
}

func (p *peerClock) beginBoot() { p.clockNoticeStamp = 0 }

func (p *peerClock) forgetWallClock() { p.wallKnown = false }

func (p *peerClock) markClockRequested(now time.Duration) { p.clockRequestedAt = now }

// estimatePeerClockAt estimates the reading of the peer's monotonic clock at the local time now. It returns zero if the
// peer's clock is unknown.
func (p *peerClock) estimatePeerClockAt(now time.Duration) wire.Stamp {
	if !p.clockKnown {
		return 0
	}
	return wire.StampAt(uint64(p.stamp + wire.Stamp(now.Milliseconds())))
}

// isCurrentClockKnown reports whether the estimate of the peer's clocks comes from its latest known boot.
func (p *peerClock) isCurrentClockKnown() bool { return p.clockNoticeStamp != 0 }

// allowTimeRequest reports whether a response to this peer's notice may itself request the peer's time, and counts that
// request. On a slow link no response arrives in time to be used. Without this rate limit two nodes would query each
// other as fast as they can, with one more exchange for each delayed message.
func (p *peerClock) allowTimeRequest(now, interval time.Duration) bool {
	const most = 8 // per interval
	if now >= p.timeRequestsUntil {
		p.timeRequestsUntil = now + interval
		p.timeRequests = 0
	}
	p.timeRequests++
	return p.timeRequests <= most
}

// allowClockResync reports whether to request the peer's time after a clock report from it that looks old, and allows
// that at most once per interval. The report may look old only because the peer's estimate of this node's clock is
// wrong. If both estimates are wrong, neither side would ever accept another report. A response echoes the request's
// clock reading exactly, and so corrects the estimate.
func (p *peerClock) allowClockResync(now, interval time.Duration) bool {
	return p.clockKnown && p.resyncs.allow(now, interval)
}

// updateClockOffsets records how far the peer's clocks differ from the local monotonic clock. n is a clock report from
// the peer that arrived promptly, after at most roundTrip milliseconds.
func (p *peerClock) updateClockOffsets(n *wire.Notice, now time.Duration, roundTrip int64) {
	if n.Stamp == p.clockNoticeStamp && max(0, roundTrip) >= p.clock.width() {
		return // a duplicate, which was in flight for longer
	}
	p.clockKnown = true
	p.clockNoticeStamp = n.Stamp
	p.stamp = n.Stamp - wire.Stamp(now.Milliseconds())
	p.updateWallOffset(n, now, roundTrip)
}

// updateWallOffset is like updateClockOffsets, but only for the peer's wall clock.
func (p *peerClock) updateWallOffset(n *wire.Notice, now time.Duration, roundTrip int64) {
	offset := int64(min(n.Wall, 1<<48)) - now.Milliseconds()
	p.wallKnown = true
	p.clock = timeBounds{offset, offset + max(0, roundTrip)}
	p.clockReadAt = now - time.Duration(max(0, roundTrip))*time.Millisecond
}
