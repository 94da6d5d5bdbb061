package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/internal/antientropy"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// noticeExchange sends and receives the notices with which members report their clocks, their boot numbers and their
// shutdown.
type noticeExchange struct {
	*placement
	passes    *antientropy.Verifier
	raft      *configLog
	clocks    *clockTracker
	counters  *requestNumberAllocator
	dedup     *forwardDeduplicator
	waiting   *waitingCalls
	catchUp   *catchUpTracker
	obstacles *commandObstacles

	stoppedAt time.Duration // when this node announced its shutdown
}

// sendNotices sends the periodic messages (wire.Notice) that report this node's clock and whether it is shutting down.
// If the local clock may be wrong, they also request the members' time.
func (nx *noticeExchange) sendNotices() {
	due, doubtful := nx.clocks.scheduleClockReports()
	toAll := nx.stopping || doubtful && nx.clocks.needsDistantClocks()
	for _, i := range nx.others {
		p := &nx.peers[i]
		// Also request a notice from a member whose current process has not sent one yet. Until it does, the send
		// times of the writes that are forwarded to it are wrong or missing.
		awaitsFirstNotice := p.latest == 0 && p.restoreStateKnown && nx.detector.Up(i)
		missedJump := p.needsJumpNotice(nx.detector.Up(i))
		if missedJump {
			p.markJumpNoticeSent(nx.currentClockStamp())
		}
		if due && (toAll || !nx.isDistant(i)) || awaitsFirstNotice || missedJump {
			wantReply := doubtful || missedJump || nx.stopping || !p.isCurrentClockKnown()
			nx.sendNotice(i, p.estimatePeerClockAt(nx.mono), wantReply)
		}
	}
}

// announceShutdown sends the first notices of a shutdown.
func (nx *noticeExchange) announceShutdown() {
	nx.stoppedAt = nx.mono
	if nx.configuration != nil {
		nx.sendNotices() // at once: the process may exit after this step
	}
}

// sendNotice reports this node's clock and shutdown state to a member. peerTime is the current time by that member's
// clock. The notice carries the local wall clock uncorrected, since the receiver counts each member's own clock.
func (nx *noticeExchange) sendNotice(member int, peerTime wire.Stamp, wantReply bool) {
	notice := &wire.Notice{
		Wall:        uint64(max(0, nx.clocks.localMillis())),
		Stamp:       nx.currentClockStamp(),
		Sent:        peerTime,
		Asked:       wantReply,
		Stopping:    nx.stopping,
		Parted:      nx.peers[member].stopping && !nx.needsStoppingMember(member),
		Serial:      nx.nextSerial(),
		SeenBoot:    nx.peers[member].boot,
		SeenForward: nx.dedup.highestAccepted(nx.incarnationOf(member)),
	}
	nx.sendToMember(member, 0, notice)
}

// mayPrecedeShutdown reports whether n would end the shutdown of a peer, but may have been sent before it. A higher boot
// number does not rule that out, because the clock of an earlier process may have been ahead.
func (nx *noticeExchange) mayPrecedeShutdown(p *peerState, n *wire.Notice) bool {
	return p.stopping && !n.Stopping && !nx.isEchoedTimeAtOrAfter(n.Sent, p.stopsAt)
}

// requestProofOfRestart responds to n, which may precede the shutdown of its sender. An echo of n's stamp would show a
// new process that this node considers it up, so the request has one only if the sender needs the same proof.
func (nx *noticeExchange) requestProofOfRestart(from int, n *wire.Notice) {
	var echo wire.Stamp
	if n.Parted {
		echo = n.Stamp
	}
	if nx.peers[from].allowTimeRequest(nx.mono, nx.config.HeartbeatInterval) {
		nx.sendNotice(from, echo, true)
	}
}

// receiveNotice handles the message in which a member reports its clock or announces its shutdown. The member's clock
// is recorded only if the message arrived promptly enough.
func (nx *noticeExchange) receiveNotice(from int, n *wire.Notice, times wire.Times) {
	p := &nx.peers[from]
	nx.counters.skipPast(n.SeenForward)
	nx.correctBootNumber(n.SeenBoot) // first, because both nodes may need a correction
	if !nx.checkBootNumber(from, n.Serial) {
		return
	}
	if nx.mayPrecedeShutdown(p, n) {
		nx.requestProofOfRestart(from, n)
		return
	}
	wasStopping := p.isCurrentBootStopping()
	overtaken := !p.applyNotice(n, nx.mono, nx.wasSentAfterShutdownBegan(n.Sent))
	nx.monitor.SetStopping(from, p.stopping)
	if p.stopping && !wasStopping {
		nx.raft.ExpectShutdown(consensus.ID(nx.incarnationOf(from)))
	}
	if nx.isTimestampFromThisProcess(n.Sent) {
		p.markKnowsUs()
	}
	p.confirmJump(n.Sent)
	if n.Asked {
		nx.sendNotice(from, n.Stamp, !p.isCurrentClockKnown() && p.allowTimeRequest(nx.mono, nx.config.HeartbeatInterval))
	}
	if !overtaken && !n.Asked && n.Sent != 0 && nx.wasInFlightTooLong(n.Sent) && p.allowClockResync(nx.mono, nx.config.HeartbeatInterval) {
		nx.sendNotice(from, n.Stamp, true)
	}
	roundTrip := nx.currentClockStamp().Since(n.Sent)
	isDuplicate := n.Stamp == p.clockNoticeStamp
	needsSlowReading := !p.clockKnown || nx.clocks.isBoundAhead() && !isDuplicate
	switch {
	case overtaken || n.Sent == 0:
		return
	case !nx.wasInFlightTooLong(n.Sent):
		p.updateClockOffsets(n, nx.mono, roundTrip)
	case needsSlowReading && nx.isEchoedTimeAtOrAfter(n.Sent, max(0, nx.mono-maxClockSkew/2)):
		p.updateWallOffset(n, nx.mono, roundTrip) // too slow for the send times of writes, but precise enough to detect a wrong clock
	default:
		return
	}
	nx.clocks.compareClocks()
	nx.clocks.adoptUpperBound(nx.incarnationOf(from), times.Latest, max(0, roundTrip))
}

// checkBootNumber reports whether a message with the serial s comes from the latest known boot of its sender. If not,
// it sends that boot number to the sender, which may be a new process with a slow clock.
func (nx *noticeExchange) checkBootNumber(from int, s wire.Serial) bool {
	p := &nx.peers[from]
	if s.Boot > p.boot {
		nx.passes.RestartWith(from) // it may have come back with an older disk
		p.beginBoot(s.Boot)
		nx.monitor.Restarted(nx.mono, from)
	} else if s.Boot < p.boot && p.allowTimeRequest(nx.mono, nx.config.HeartbeatInterval) {
		nx.sendNotice(from, 0, false)
	}
	return s.Boot == p.boot
}

// correctBootNumber raises this node's boot number if a peer has seen a higher one from an earlier process. The node
// then repeats the messages that its peers have ignored.
func (nx *noticeExchange) correctBootNumber(seen uint64) {
	if seen > nx.serial.Boot {
		nx.raiseBootNumber(seen)
		nx.clocks.hastenReports()
		nx.catchUp.requestReportsFromReplicas()
	}
}

// wasSentAfterShutdownBegan reports whether sent, a reading of this node's clock that a peer has echoed, was taken
// after this node announced its current shutdown. An acknowledgment of an earlier shutdown does not cover the requests
// that the peer has forwarded since.
func (nx *noticeExchange) wasSentAfterShutdownBegan(sent wire.Stamp) bool {
	return nx.stopping && nx.isEchoedTimeAtOrAfter(sent, nx.stoppedAt)
}

// needsStoppingMember reports whether this node needs a member that is shutting down to keep running: to reply to a
// forwarded call, to commit a command that was logged before the shutdown was announced, or to seal a log after a
// change of owners.
func (nx *noticeExchange) needsStoppingMember(member int) bool {
	life, since := nx.incarnationOf(member), nx.peers[member].stopsAt
	waits := func(c *call) bool {
		return c.lastForwardTarget() == life || c.state == callAwaitingVotes && c.decided && c.since <= since
	}
	return slices.ContainsFunc(nx.waiting.timers.Items(), waits) || nx.mono-since < nx.config.ForwardTimeout && nx.obstacles.isHandoverInProgress()
}

// sendTimeForForwardedWrite returns the send time to put in the message that forwards c: the current time by the
// receiving member's clock. It returns zero if the message should carry no time. It requests a clock that is unknown.
func (nx *noticeExchange) sendTimeForForwardedWrite(c *call, member int) wire.Stamp {
	if c.isForwardedByMember() && c.sent == 0 {
		return 0 // the original sender, which counts the attempts, has omitted the time
	}
	if !c.op.Writes() || c.isImport() || c.tries > maxStampedForwards {
		return 0
	}
	p := &nx.peers[member]
	if !p.clockKnown && !c.needsQuorum() && (c.tries <= 1 || p.latest == 0) {
		// This node's own stamp looks old to the member, which returns the write after it has reported its clock. If
		// that report was too slow to be used, further attempts would not do better.
		if p.allowTimeRequest(nx.mono, nx.config.HeartbeatInterval) {
			nx.sendNotice(member, 0, true)
		}
		return nx.currentClockStamp()
	}
	return p.estimatePeerClockAt(nx.mono)
}
