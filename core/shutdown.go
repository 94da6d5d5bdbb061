package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A rolling restart stops each node once the previous one is ready. It loses no data, even if disks are lost, because
// a node is ready only when it has its data, and exits only when other nodes have its writes (§26).

// beginShutdownIfRequested begins a graceful shutdown once it has been requested. Peers stop forwarding to this node,
// and waiting calls that have not run are rejected so that they can be retried elsewhere. A peer would take over the
// shard's log at once, so the shutdown first waits until the commands that this node has logged are committed.
func (m *Machine) beginShutdownIfRequested() {
	if !m.stopRequested || m.stopping || m.commands.hasUncommittedWrites() {
		return
	}
	m.stopping, m.nextHeartbeat, m.stoppedAt = true, m.mono, m.mono
	if m.configuration != nil {
		m.sendNotices() // at once: the process may exit after this step
	}
	m.lister.pollWatches()
	for _, c := range m.waiting.all() {
		if c.isWaiting() && c.blocksShutdown() {
			m.rejectDuringShutdown(c)
		}
	}
}

// wasSentAfterShutdownBegan reports whether sent, a reading of this node's clock that a peer has echoed, was taken
// after this node announced its current shutdown. An acknowledgment of an earlier shutdown does not cover the requests
// that the peer has forwarded since.
func (m *Machine) wasSentAfterShutdownBegan(sent wire.Stamp) bool {
	return m.stopping && m.isEchoedTimeAtOrAfter(sent, m.stoppedAt)
}

// blocksShutdown reports whether the request c should be rejected rather than delay a shutdown: it may wait for a long
// time, here or at an owner, and has had no effect yet. A write that is waiting at an owner may still run there, so the
// shutdown waits for its reply.
func (c *call) blocksShutdown() bool {
	return !c.isFromLocalRestore() && (c.state == callParked || c.state == callAwaitingVotes || c.isBlockingWatch() || c.waitsAtOwner && !c.op.Writes())
}

// rejectDuringShutdown rejects a call that has not run, so that it is retried at another node.
func (m *Machine) rejectDuringShutdown(c *call) {
	switch {
	case !c.isForwardedByMember():
		m.respond(c, callResult{status: wire.StatusForming, reason: reasonStopping})
	case c.op == wire.OpList: // "moved" would be mistaken for a new layout
		m.respond(c, callResult{status: wire.StatusRefused, reason: reasonStopping})
	default:
		m.returnToForwarder(c)
	}
}

// forwardInternalRequestDuringShutdown forwards an internal task's command to another owner, because this node is
// shutting down. It rejects a command that would have to wait for a newer configuration.
func (m *Machine) forwardInternalRequestDuringShutdown(c *call) {
	if target, _ := m.pickOwner(c, 0); target >= 0 && m.configuration.HasShardLogs() && c.epoch <= m.configuration.Epoch {
		m.forwardToMember(c, target, false)
		return
	}
	m.rejectDuringShutdown(c)
}

const reasonStopping = "This node is shutting down; retry at another node. Nothing was done"

// CanExit reports whether a graceful shutdown (InputStop) is complete, so that the process may exit.
func (m *Machine) CanExit() bool {
	if !m.stopping || m.configuration == nil {
		return m.stopping
	}
	for i := range m.peers {
		if p := &m.peers[i]; m.isPeerAvailable(i) && !p.ackedStop {
			return false // a forward from that member may still be in flight
		}
	}
	slots, taken := m.unreplicatedSlots()
	return m.waiting.len() == 0 && len(m.changer.running) == 0 && m.position <= m.durable && (slots.IsEmpty() || !taken)
}

// needsStoppingMember reports whether this node needs a member that is shutting down to keep running: to reply to a
// forwarded call, to commit a command that was logged before the shutdown was announced, or to seal a log after a
// change of owners.
func (m *Machine) needsStoppingMember(member int) bool {
	life, since := m.incarnationOf(member), m.peers[member].stopsAt
	waits := func(c *call) bool {
		return c.lastForwardTarget() == life || c.state == callAwaitingVotes && c.decided && c.since <= since
	}
	return slices.ContainsFunc(m.waiting.timers.Items(), waits) || m.mono-since < m.config.ForwardTimeout && m.commands.isHandoverInProgress()
}

// UnreplicatedWarning returns a warning if stopping this node would make some writes unavailable, because no other
// serving replica has them. Otherwise it returns "".
func (m *Machine) UnreplicatedWarning() string {
	if m.configuration == nil {
		return ""
	}
	slots, _ := m.unreplicatedSlots()
	if slots.IsEmpty() {
		return ""
	}
	var away, behind []string
	for i := range m.sources {
		s := &m.sources[i]
		switch address := m.addressOf(s.member); {
		case !s.slots.Intersects(&slots):
		case m.isPeerAvailable(s.member):
			behind = append(behind, address)
		default:
			away = append(away, address)
		}
	}
	text := "No other running node has all of this node's writes"
	if len(away) > 0 {
		text += "; down: " + strings.Join(away, ", ")
	}
	if len(behind) > 0 {
		text += "; still catching up: " + strings.Join(behind, ", ")
	}
	return text
}

// RejoinWarning returns the reason why this node could not rejoin the cluster after losing its disk, or "" if it could.
func (m *Machine) RejoinWarning() string {
	self := consensus.ID(m.identity.Life)
	if m.configuration == nil || m.self < 0 || len(m.configuration.Members) == 1 {
		return ""
	}
	var away []string
	up := func(id consensus.ID) bool {
		i := m.configuration.MemberOf(view.IncarnationID(id))
		if i >= 0 && !m.isPeerAvailable(i) {
			away = append(away, m.addressOf(i))
		}
		return i >= 0 && m.isPeerAvailable(i)
	}
	if m.raft.CanSpare(self, up) {
		return ""
	}
	if len(away) == 0 {
		return "Too few other voters to readmit this node if it loses its disk, because a deleted member is still a voter"
	}
	slices.Sort(away)
	return "Too few other voters are up to readmit this node if it loses its disk; down: " + strings.Join(away, ", ")
}

// unreplicatedSlots returns the slots in which no other owner has all the writes that this node has. It also reports
// whether another replica that could fetch these writes is up.
func (m *Machine) unreplicatedSlots() (unreplicated shard.Set, siblingAvailable bool) {
	for i := range m.store.Applied() {
		p := &m.store.Applied()[i]
		if left := m.slotsWithUnconfirmedWrites(&p.Slots, p.Vector); len(p.Vector) > 0 || m.store.LiveKeyCountIn(&left) > 0 {
			unreplicated = unreplicated.Union(&left)
		}
	}
	for i := range m.sources {
		siblingAvailable = siblingAvailable || m.isPeerAvailable(m.sources[i].member) && m.sources[i].slots.Intersects(&unreplicated)
	}
	return unreplicated, siblingAvailable
}

// checkUnreplicatedSlots returns an error if this node claims to have unreplicated writes although it has no writes at
// all.
func (m *Machine) checkUnreplicatedSlots() error {
	written := m.store.LiveKeyCount() > 0
	for _, p := range m.store.Applied() {
		written = written || len(p.Vector) > 0
	}
	if alone, _ := m.unreplicatedSlots(); !written && !alone.IsEmpty() {
		return fmt.Errorf("this node has applied no writes at all, but claims to be the only holder of writes in %s", formatCount(alone.Len(), "slot"))
	}
	return nil
}

// slotsWithUnconfirmedWrites returns those of slots in which no other available owner has confirmed that it has all
// writes in the version vector have.
func (m *Machine) slotsWithUnconfirmedWrites(slots *shard.Set, have causal.Vector) shard.Set {
	left := *slots
	for i := range m.sources {
		s := &m.sources[i]
		if !m.isPeerAvailable(s.member) {
			continue
		}
		peerHas := m.peers[s.member].durableCoverage()
		for j := range peerHas {
			common := peerHas[j].Slots.Intersect(&left)
			common = common.Intersect(&s.serves)
			if slot, ok := common.First(); ok {
				if _, lacks := m.configuration.Missing(slot, peerHas[j].Vector, have); !lacks {
					left = left.Minus(&common)
				}
			}
		}
	}
	return left
}

// pollLaggingReplicas requests durability reports from the other replicas that may be missing some of this node's
// writes. The heartbeats sent in the same step make them fetch those writes.
func (m *Machine) pollLaggingReplicas() {
	alone, _ := m.unreplicatedSlots()
	for i := range m.sources {
		if s := &m.sources[i]; m.isPeerAvailable(s.member) && s.slots.Intersects(&alone) {
			m.collector.sendDurabilityReport(s.member, true)
		}
	}
}
