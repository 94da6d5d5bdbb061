package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// distantChecks schedules the pings of distant members.
type distantChecks struct {
	turn         int           // counts heartbeat intervals; selects the member that is pinged without a reason
	rollCall     bool          // some member has gone down, so all should be pinged
	nextRollCall time.Duration // earliest time for that
}

// sendSparseHeartbeats sends the heartbeats and pings of one interval. While this node or the cluster is in an unusual
// state, all members get heartbeats. Distant members that are down take turns: they may only be overloaded, and must
// not get more messages the more of them are late.
func (fd *failureDetector) sendSparseHeartbeats() {
	d := &fd.distant
	heartbeat := fd.announcer.currentHeartbeat()
	isOutranked := heartbeat.Health != nil && heartbeat.Health.Outranked
	unusual := heartbeat.Full || heartbeat.Restoring || isOutranked || fd.stopping || !fd.configuration.AllReplicasServing()
	rollCall := d.rollCall && fd.mono >= d.nextRollCall
	d.turn++
	if rollCall {
		d.rollCall = false
		d.nextRollCall = fd.mono + fd.config.SuspectAfter
	}
	for at, i := range fd.others {
		distant := fd.isDistant(i)
		p := &fd.peers[i]
		watched := distant && fd.needsWatching(i)
		if !distant || unusual || watched {
			fd.sendProbe(i, heartbeat)
		}
		if !distant {
			fd.searchPathTo(i, heartbeat)
			continue
		}
		hasTurn := fd.hasTurn(at, d.turn)
		if hasTurn {
			fd.notices.sendNotice(i, p.estimatePeerClockAt(fd.mono), !p.isCurrentClockKnown())
		}
		isUnsettled := !fd.canPeerAcceptWrites(i) || p.restoring || !p.restoreStateKnown || p.epoch < fd.configuration.Epoch
		if watched || hasTurn || rollCall || isUnsettled {
			p.await()
		}
		switch {
		case !p.awaited:
			if fd.detector.MarkHeardFrom(i, fd.mono) {
				fd.confirmer.requestScan()
			}
			fd.monitor.Presume(fd.mono, i)
		case fd.detector.Up(i) || fd.isInRound(fd.self+at+d.turn, len(fd.others)):
			fd.sendProbe(i, &wire.Ping{})
		}
		if hasTurn && !fd.detector.Up(i) && !fd.stopping && !fd.readOnly {
			fd.sendToAddress(fd.addressOf(i), 0, fd.adoptedAt, fd.discovery.newHello())
		}
	}
}

// searchPathTo sends a heartbeat to a neighbor that no path leads to, through the distant member whose turn it is. A
// node knows only the links of its neighbors, so the rest of the cluster may still connect the two. If the heartbeat
// arrives, the neighbor responds by the same way.
func (fd *failureDetector) searchPathTo(neighbor int, heartbeat *wire.Heartbeat) {
	if fd.monitor.HasPath(neighbor) || fd.stopping || fd.incarnationOf(neighbor) == 0 {
		return
	}
	if relay := fd.others[(fd.self+fd.distant.turn)%len(fd.others)]; fd.isDistant(relay) && fd.isPeerAvailable(relay) {
		fd.fillAndSendMessage(new(wire.Message), neighbor, &wire.Route{Via: []view.IncarnationID{fd.incarnationOf(relay)}}, 0, heartbeat)
	}
}

// checkDistantMember handles a message from a distant member that is not a response. If the member is down, it gets a
// ping at once. If the message was relayed, the direct link needs a check.
func (fd *failureDetector) checkDistantMember(from int, message *wire.Message) {
	p := &fd.peers[from]
	if message.Route != nil {
		p.await()
	}
	if !fd.detector.Up(from) && p.pings.allow(fd.mono, fd.config.HeartbeatInterval) {
		fd.sendProbe(from, &wire.Ping{})
	}
}

// reportSilentNeighbor makes all members check each other, because the neighbor may be only one of many nodes behind a
// partition.
func (fd *failureDetector) reportSilentNeighbor() {
	fd.distant.rollCall = true
	fd.broadcast(&wire.Ping{RollCall: true})
}

func (fd *failureDetector) receivePing(from int, ping *wire.Ping) {
	fd.distant.rollCall = fd.distant.rollCall || ping.RollCall
	p := &fd.peers[from]
	if !p.pongs.allow(fd.mono, fd.config.HeartbeatInterval/2) { // delayed pings arrive in a burst
		return
	}
	if fd.needsWatching(from) { // regular heartbeats measure the direct link, and more would hide its losses
		fd.sendToMember(from, 0, fd.announcer.currentHeartbeat())
	} else {
		fd.sendProbe(from, fd.announcer.currentHeartbeat())
	}
}
