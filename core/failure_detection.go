package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// failureDetector decides from the messages of the members which of them are up, and releases the calls that wait for
// the others.
type failureDetector struct {
	*nodeEnv
	*placement
	discovery *peerDiscovery
	confirmer *writeConcernTracker
	lag       *lagTracker
	notices   *noticeExchange
	router    *callRouter
	announcer *announcer

	distant distantChecks
	expired []int // reused by detectFailures
}

// markHeardFrom records that a message arrived from a member. A distant member shows that it is up only by a response,
// because nothing else tells whether it hears this node.
func (fd *failureDetector) markHeardFrom(from int, message *wire.Message) {
	if !fd.discovery.reached || len(fd.discovery.foreignPeers) > 0 {
		fd.discovery.markClusterReached(fd.addressOf(from))
	}
	p := &fd.peers[from]
	_, isHeartbeat := message.Body.(*wire.Heartbeat)
	if _, isReply := message.Body.(*wire.Reply); !isHeartbeat && fd.isDistant(from) {
		isHeartbeat = isReply
		if !isReply {
			fd.checkDistantMember(from, message)
			return
		}
	}
	if message.Route == nil {
		p.endWait()
	}
	fd.monitor.Hear(fd.mono, from, message.Route, isHeartbeat)
	fd.updateHealth()
	fd.markUp(from)
}

// markUp restarts the failure timeout of a member, unless it cannot hear this node. After the member's shutdown its
// message may be a delayed one, so no requests are forwarded to the member until a wire.Notice shows that it has
// restarted.
func (fd *failureDetector) markUp(from int) {
	if fd.monitor.IsDeaf(from) {
		return
	}
	if fd.detector.MarkHeardFrom(from, fd.mono) {
		p := &fd.peers[from]
		p.markReturned()
		fd.probe(ProbePeerReturned)
		fd.confirmer.requestScan() // it may be the only owner that has an import
		fd.log("%s is up again", fd.addressOf(from))
		if !p.clockKnown || p.stopping {
			fd.notices.sendNotice(from, 0, true) // it may have missed the earlier request
		}
	}
}

// stopWaitingFor releases the requests and imports that wait for a member that has just been marked as down.
func (fd *failureDetector) stopWaitingFor(member int) {
	fd.confirmer.requestScan()
	fd.router.failRequestsForwardedTo(fd.incarnationOf(member))
}

// detectFailures marks silent members as down. After a pause of this node, it gives them time to be heard first.
func (fd *failureDetector) detectFailures() {
	if fd.mono-fd.lastStepAt > fd.config.SuspectAfter/2 {
		fd.detector.ExtendDeadlines(fd.mono)
	}
	fd.expired = fd.detector.MarkSilentMembersDown(fd.self, fd.mono, fd.expired[:0])
	if len(fd.expired) == 0 {
		return
	}
	for _, member := range fd.expired {
		fd.probe(ProbePeerDown)
		fd.log("%s is down: no message for more than %v", fd.addressOf(member), fd.config.SuspectAfter)
	}
	if fd.isSparse() && slices.ContainsFunc(fd.expired, func(member int) bool { return !fd.isDistant(member) }) {
		fd.reportSilentNeighbor()
	}
	for _, member := range fd.expired {
		fd.stopWaitingFor(member)
	}
}

// measureHealth passes the state of this node to the monitor, at the start of a step.
func (fd *failureDetector) measureHealth() {
	if fd.monitor == nil {
		return
	}
	fd.monitor.SetLowDisk(fd.lowDisk)
	fd.monitor.SetStalled(fd.memory == MemoryFull && !fd.lag.copying && fd.lag.lag >= fd.config.SuspectAfter/2)
	fd.monitor.Measure(fd.mono, uint64(fd.durable), fd.memory != MemoryFree)
	fd.updateHealth()
}

// updateHealth acts on the monitor's conclusions. A member that cannot hear this node is down, whatever it sends.
func (fd *failureDetector) updateHealth() {
	if fd.monitor.Update(fd.mono) {
		for _, member := range fd.others {
			if fd.monitor.IsDeaf(member) && fd.detector.MarkDown(member) {
				fd.probe(ProbePeerDeaf)
				fd.log("%s is down: it does not receive the messages of this node", fd.addressOf(member))
				fd.stopWaitingFor(member)
			}
		}
	}
	if fd.announcer.healthTimer().isDue(fd.mono) {
		fd.announcer.announceHealth()
	}
}

// receiveHealth records a member's report from its current boot, unless a newer one has arrived.
func (fd *failureDetector) receiveHealth(from int, serial wire.Serial, report *wire.Health) {
	if fd.peers[from].acceptHealth(serial) {
		wasLow := fd.hasLowDisk(from)
		fd.monitor.SetReport(fd.mono, from, report)
		if fd.hasLowDisk(from) != wasLow {
			fd.confirmer.requestScan() // imports do not wait for a low disk
		}
		fd.updateHealth()
		fd.markUp(from) // it may no longer be deaf
	}
}
