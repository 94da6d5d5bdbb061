package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/internal/health"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// This file connects the health monitor to the machine (§4). There is no monitor until all members run release 0.6.0.

// rebuildMonitor gives the monitor the members of a new configuration.
func (pl *placement) rebuildMonitor() {
	if pl.configuration.MinRelease < release.V060 {
		return
	}
	if pl.monitor == nil {
		pl.monitorEpoch = pl.configuration.Epoch
	}
	members := make([]health.Member, len(pl.configuration.Members))
	for i := range members {
		members[i] = health.Member{
			Life: pl.incarnationOf(i), Neighbor: !pl.isDistant(i), Sibling: pl.servedShard != nil && slices.Contains(pl.servedShard.Serving, i),
		}
	}
	config := health.Config{HeartbeatInterval: pl.config.HeartbeatInterval, SuspectAfter: pl.config.SuspectAfter}
	pl.monitor = health.New(config, pl.mono, members, pl.self, pl.monitor)
	pl.monitor.Update(pl.mono)
}

// routeTo returns the members that relay messages to a member, or nil.
func (pl *placement) routeTo(member int) *wire.Route {
	if pl.monitor == nil {
		return nil
	}
	return pl.monitor.Route(member)
}

// impairmentOf returns how badly a member, which may be this node, would serve requests; see health.Margin.
func (pl *placement) impairmentOf(member int) int {
	if pl.monitor == nil {
		return 0
	}
	impairment, _ := pl.monitor.Impairment(member)
	return impairment
}

// costOfUsing is like impairmentOf, but also counts the way to a peer.
func (pl *placement) costOfUsing(member int) int {
	if pl.monitor == nil {
		return 0
	}
	return pl.monitor.Cost(member)
}

// isWorseThan reports whether requests are clearly better served by the member other.
func (pl *placement) isWorseThan(member, other int) bool {
	return pl.costOfUsing(member) >= pl.costOfUsing(other)+health.Margin
}

// ownHealth returns the report for this node's heartbeats, or nil.
func (pl *placement) ownHealth() *wire.Health {
	if pl.monitor == nil {
		return nil
	}
	return pl.monitor.Report(pl.self)
}

// sendProbe sends a message that measures or reports the state of links, both directly and along the member's route. A
// node that is shutting down sends many, and no longer needs its bad links measured.
func (pl *placement) sendProbe(member int, body wire.Body) {
	pl.fillAndSendProbe(new(wire.Message), member, body)
}

func (pl *placement) fillAndSendProbe(m *wire.Message, member int, body wire.Body) {
	route := pl.routeTo(member)
	if pl.fillAndSendMessage(m, member, route, 0, body); route != nil && !pl.stopping {
		pl.fillAndSendMessage(new(wire.Message), member, nil, 0, body)
	}
}

// relay passes on a message that travels through this node, and reports whether it is one. The message reveals nothing
// of this node, so it does not wait for the disk.
func (m *Machine) relay(message *wire.Message) bool {
	if !message.IsRelayedBy(m.identity.Life) || m.configuration == nil || message.Cluster != m.configuration.Cluster {
		return false
	}
	if to := m.configuration.MemberOf(message.NextHop(m.identity.Life)); to >= 0 {
		m.probe(ProbeRelayed)
		m.peers[to].awaited = true // if it is distant, this node must find out whether the link works
		m.out.Sends = append(m.out.Sends, OutgoingMessage{To: m.addressOf(to), Message: new(*message)})
	}
	return true
}

// measureHealth passes the state of this node to the monitor, at the start of a step.
func (m *Machine) measureHealth() {
	if m.monitor == nil {
		return
	}
	m.monitor.SetLowDisk(m.lowDisk)
	m.monitor.SetStalled(m.memory == MemoryFull && !m.lag.copying && m.lag.lag >= m.config.SuspectAfter/2)
	m.monitor.Measure(m.mono, uint64(m.durable), m.memory != MemoryFree)
	m.updateHealth()
}

// timeWrites lets the monitor time the records of a step, at its end. It adds a record if the monitor needs one.
func (m *Machine) timeWrites() {
	if m.monitor == nil {
		return
	}
	if !m.dirty && !m.readOnly && !m.stopping && !m.config.Volatile && m.monitor.NeedsWrite(m.mono) {
		m.persistReplicaState()
	}
	m.monitor.Wrote(m.mono, uint64(m.latestPosition()), uint64(m.durable))
}

// updateHealth acts on the monitor's conclusions. A member that cannot hear this node is down, whatever it sends.
func (m *Machine) updateHealth() {
	if m.monitor == nil {
		return
	}
	if m.monitor.Update(m.mono) {
		for _, member := range m.others {
			if m.monitor.IsDeaf(member) && m.detector.MarkDown(member) {
				m.probe(ProbePeerDeaf)
				m.log("%s is down: it does not receive the messages of this node", m.addressOf(member))
				m.stopWaitingFor(member)
			}
		}
	}
	if m.hasUnannouncedHealth() && m.mono >= m.nextHealthAt {
		m.announceHealth()
	}
}

func (m *Machine) hasUnannouncedHealth() bool {
	return m.monitor != nil && m.ownHealth() != m.announcedHealth
}

// announceHealth sends this node's new report to the neighbors that may be reachable.
func (m *Machine) announceHealth() {
	m.announcedHealth, m.nextHealthAt = m.ownHealth(), m.mono+m.config.HeartbeatInterval/4
	m.heartbeat = nil // the next one needs a later serial, even if the report changes back
	change := &wire.HealthChange{Serial: m.nextSerial(), Health: m.announcedHealth}
	for _, member := range m.others {
		if !m.isDistant(member) && (m.monitor.IsInContact(member) || m.routeTo(member) != nil) {
			m.sendProbe(member, change)
		}
	}
}

// reportIn returns the report in a member's heartbeat. A member that has missed the upgrade to release 0.6.0 reports
// nothing, so one that keeps ignoring this node's configuration is presumed not to hear it.
func (m *Machine) reportIn(from int, heartbeat *wire.Heartbeat) *wire.Health {
	p := &m.peers[from]
	if heartbeat.Health != nil || heartbeat.Full || p.epoch >= m.monitorEpoch || m.mono-p.behindSince <= m.config.SuspectAfter {
		return heartbeat.Health
	}
	return &wire.Health{Links: []wire.Link{{Peer: m.identity.Life, In: wire.LinkSilent}}}
}

// receiveHealth records a member's report from its current boot, unless a newer one has arrived.
func (m *Machine) receiveHealth(from int, serial wire.Serial, report *wire.Health) {
	if p := &m.peers[from]; m.monitor != nil && serial.Counter >= p.healthCounter {
		p.healthCounter = serial.Counter
		wasLow := m.hasLowDisk(from)
		m.monitor.SetReport(m.mono, from, report)
		if m.hasLowDisk(from) != wasLow {
			m.confirmer.recheck = true // imports do not wait for a low disk
		}
		m.updateHealth()
		m.markUp(from) // it may no longer be deaf
	}
}
