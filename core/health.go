package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/internal/health"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// This file connects the health monitor to the node (§4). A node without a configuration has no monitor.

// rebuildMonitor gives the monitor the members of a new configuration.
func (pl *placement) rebuildMonitor() {
	members := make([]health.Member, len(pl.configuration.Members))
	for i := range members {
		members[i] = health.Member{
			Life:     pl.incarnationOf(i),
			Neighbor: !pl.isDistant(i),
			Sibling:  pl.servedShard != nil && slices.Contains(pl.servedShard.Serving, i),
		}
	}
	config := health.Config{HeartbeatInterval: pl.config.HeartbeatInterval, SuspectAfter: pl.config.SuspectAfter}
	pl.monitor = health.New(config, pl.mono, members, pl.self, pl.monitor)
	pl.monitor.Update(pl.mono)
}

// routeTo returns the members that relay messages to a member, or nil.
func (pl *placement) routeTo(member int) *wire.Route {
	route := pl.monitor.Route(member)
	if route != nil && pl.repeatsAddress(route, member) {
		return nil
	}
	return route
}

// impairmentOf returns how badly a member, which may be this node, would serve requests; see health.Margin.
func (pl *placement) impairmentOf(member int) int {
	impairment, _ := pl.monitor.Impairment(member)
	return impairment
}

// costOfUsing is like impairmentOf, but also counts the way to a peer.
func (pl *placement) costOfUsing(member int) int { return pl.monitor.Cost(member) }

// isWorseThan reports whether requests are clearly better served by the member other.
func (pl *placement) isWorseThan(member, other int) bool {
	return pl.costOfUsing(member) >= pl.costOfUsing(other)+health.Margin
}

// ownHealth returns the report for this node's heartbeats, or nil.
func (pl *placement) ownHealth() *wire.Health { return pl.monitor.Report(pl.self) }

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
func (pl *placement) relay(message *wire.Message) bool {
	if !message.IsRelayedBy(pl.identity.Life) || pl.configuration == nil || message.Cluster != pl.configuration.Cluster {
		return false
	}
	if to := pl.configuration.MemberOf(message.NextHop(pl.identity.Life)); to >= 0 {
		pl.probe(ProbeRelayed)
		pl.peers[to].await() // if it is distant, this node must find out whether the link works
		pl.out.Sends = append(pl.out.Sends, OutgoingMessage{To: pl.addressOf(to), Message: new(*message)})
	}
	return true
}

// timeWrites lets the monitor time the records of a step, at its end. It adds a record if the monitor needs one.
func (rs *replicaState) timeWrites() {
	if rs.monitor == nil {
		return
	}
	if !rs.dirty && !rs.readOnly && !rs.stopping && !rs.config.Volatile && rs.monitor.NeedsWrite(rs.mono) {
		rs.persistReplicaState()
	}
	rs.monitor.Wrote(rs.mono, uint64(rs.latestPosition()), uint64(rs.durable))
}

// timeReads lets the monitor time the loads, at the end of a step.
func (rs *replicaState) timeReads() {
	if rs.monitor != nil && rs.values.IsActive() {
		started, ended := rs.values.ReadProgress()
		rs.monitor.TimeReads(rs.mono, started, ended)
	}
}
