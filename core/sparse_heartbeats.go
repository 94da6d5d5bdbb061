package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// In a large cluster, a node exchanges heartbeats only with its neighbors: the replicas of its slots, and the two members
// next to it in address order. It presumes that every other member is up, and pings such a distant member only while it
// has a reason to doubt that (§4).

// distantChecks schedules the pings of distant members.
type distantChecks struct {
	turn         int           // counts heartbeat intervals; selects the member that is pinged without a reason
	rollCall     bool          // some member has gone down, so all should be pinged
	nextRollCall time.Duration // earliest time for that
}

// isSparse reports whether the cluster is too large for heartbeats between all members.
func (pl *placement) isSparse() bool {
	return len(pl.others) >= pl.config.Limits.FullMesh && pl.configuration.HasShardLogs()
}

// isDistant reports whether this node and another member send each other no regular heartbeats.
func (pl *placement) isDistant(member int) bool {
	if !pl.isSparse() {
		return false
	}
	n := len(pl.others)
	next, _ := slices.BinarySearch(pl.others, pl.self)
	return member != pl.others[next%n] && member != pl.others[(next+n-1)%n] &&
		!slices.ContainsFunc(pl.sources, func(s siblingReplica) bool { return s.member == member })
}

// sendSparseHeartbeats sends the heartbeats and pings of one interval. While this node or the cluster is in an unusual
// state, all members get heartbeats. Distant members that are down take turns: they may only be overloaded, and must
// not get more messages the more of them are late.
func (m *Machine) sendSparseHeartbeats() {
	d, heartbeat := &m.distant, m.currentHeartbeat()
	unusual := heartbeat.Full || heartbeat.Restoring || heartbeat.Health != nil && heartbeat.Health.Outranked || m.stopping || !m.configuration.AllReplicasServing()
	rollCall := d.rollCall && m.mono >= d.nextRollCall
	if d.turn++; rollCall {
		d.rollCall, d.nextRollCall = false, m.mono+m.config.SuspectAfter
	}
	for at, i := range m.others {
		distant, p := m.isDistant(i), &m.peers[i]
		watched := distant && m.needsWatching(i)
		if !distant || unusual || watched {
			m.sendProbe(i, heartbeat)
		}
		if !distant {
			m.searchPathTo(i, heartbeat)
			continue
		}
		hasTurn := m.hasTurn(at, d.turn)
		if hasTurn {
			m.sendNotice(i, p.estimatePeerClockAt(m.mono), !p.isCurrentClockKnown())
		}
		p.awaited = p.awaited || watched || hasTurn || rollCall || !m.canPeerAcceptWrites(i) || p.restoring || !p.restoreStateKnown || p.epoch < m.configuration.Epoch
		switch {
		case !p.awaited:
			if m.detector.MarkHeardFrom(i, m.mono) {
				m.confirmer.recheck = true
			}
			if m.monitor != nil {
				m.monitor.Presume(m.mono, i)
			}
		case m.detector.Up(i) || m.isInRound(m.self+at+d.turn, len(m.others)):
			m.sendProbe(i, &wire.Ping{})
		}
		if hasTurn && !m.detector.Up(i) && !m.stopping && !m.readOnly {
			m.sendToAddress(m.addressOf(i), 0, m.adoptedAt, m.discovery.newHello())
		}
	}
}

// searchPathTo sends a heartbeat to a neighbor that no path leads to, through the distant member whose turn it is. A
// node knows only the links of its neighbors, so the rest of the cluster may still connect the two. If the heartbeat
// arrives, the neighbor responds by the same way.
func (m *Machine) searchPathTo(neighbor int, heartbeat *wire.Heartbeat) {
	if m.monitor == nil || m.monitor.HasPath(neighbor) || m.stopping || m.incarnationOf(neighbor) == 0 {
		return
	}
	if relay := m.others[(m.self+m.distant.turn)%len(m.others)]; m.isDistant(relay) && m.isPeerAvailable(relay) {
		m.fillAndSendMessage(new(wire.Message), neighbor, &wire.Route{Via: []view.IncarnationID{m.incarnationOf(relay)}}, 0, heartbeat)
	}
}

// needsWatching reports whether a distant member responds, but should be avoided or has a bad link to this node. The
// two then exchange heartbeats like neighbors.
func (pl *placement) needsWatching(member int) bool {
	if pl.monitor == nil || !pl.monitor.IsInContact(member) {
		return false
	}
	in, out := pl.monitor.Link(member)
	report := pl.monitor.Report(member)
	return out != wire.LinkGood || in != wire.LinkGood || report != nil && report.Outranked
}

// checkDistantMember handles a message from a distant member that is not a response. If the member is down, it gets a
// ping at once. If the message was relayed, the direct link needs a check.
func (m *Machine) checkDistantMember(from int, message *wire.Message) {
	p := &m.peers[from]
	if p.awaited = p.awaited || message.Route != nil; !m.detector.Up(from) && m.mono >= p.nextPingAt {
		p.nextPingAt = m.mono + m.config.HeartbeatInterval
		m.sendProbe(from, &wire.Ping{})
	}
}

// hasTurn reports whether others[at] is the one member that is contacted without a reason in the given interval.
func (pl *placement) hasTurn(at, turn int) bool { return at == (pl.self+turn)%len(pl.others) }

// isInRound selects at most Limits.FullMesh of any count consecutive positions. A caller that advances all positions by
// one in each heartbeat interval reaches each of them regularly.
func (m *Machine) isInRound(position, count int) bool {
	most := m.config.Limits.FullMesh
	return position%((count+most-1)/most) == 0
}

// reportSilentNeighbor makes all members check each other, because the neighbor may be only one of many nodes behind a
// partition.
func (m *Machine) reportSilentNeighbor() {
	m.distant.rollCall = true
	m.broadcast(&wire.Ping{RollCall: true})
}

func (m *Machine) receivePing(from int, ping *wire.Ping) {
	m.distant.rollCall = m.distant.rollCall || ping.RollCall
	p := &m.peers[from]
	if m.mono < p.nextPongAt { // delayed pings arrive in a burst
		return
	}
	p.nextPongAt = m.mono + m.config.HeartbeatInterval/2
	if m.needsWatching(from) { // regular heartbeats measure the direct link, and more would hide its losses
		m.sendToMember(from, 0, m.currentHeartbeat())
	} else {
		m.sendProbe(from, m.currentHeartbeat())
	}
}
