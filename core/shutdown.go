package core

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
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
	m.markStopping()
	m.hastenHeartbeat()
	m.notices.announceShutdown()
	m.lister.pollWatches()
	for _, c := range m.waiting.all() {
		if c.isWaiting() && c.blocksShutdown() {
			m.responder.rejectDuringShutdown(c)
		}
	}
}

const reasonStopping = "This node is shutting down; retry at another node. Nothing was done"

// CanExit reports whether a graceful shutdown (InputStop) is complete, so that the process may exit.
func (m *Machine) CanExit() bool {
	if !m.stopping || m.configuration == nil {
		return m.stopping
	}
	if m.isQuarantined() {
		return m.position <= m.durable
	}
	for i := range m.peers {
		if p := &m.peers[i]; m.isPeerAvailable(i) && !p.ackedStop {
			return false // a forward from that member may still be in flight
		}
	}
	slots, taken := m.unreplicatedSlots()
	return m.waiting.len() == 0 && len(m.changer.running) == 0 && m.position <= m.durable && (slots.IsEmpty() || !taken)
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
