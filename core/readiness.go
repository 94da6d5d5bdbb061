package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/view"
)

// A node is ready when a rolling restart may stop the next node: it has its data, and it takes part in all quorums
// (§26).

// NotReadyReason returns the reason why this node is not ready, or "" if it is ready.
func (m *Machine) NotReadyReason() string {
	if reason := m.NotServingReason(); reason != "" {
		return reason
	}
	switch {
	case m.restoreWait != "":
		return m.restoreWait
	case m.isCopyingOwnShard():
		return "This node is copying its shard from other nodes"
	case m.diskHangs, m.readOnly && m.catchingUp: // it cannot catch up until it can write
		return m.describeOutOfSpace(m.self)
	case !m.clocks.confirmed:
		return "This node is comparing its clock with the clocks of other nodes"
	case m.catchingUp:
		return "This node is catching up on the writes that it missed"
	case !m.raft.isVoterSetReady():
		return "This node has no vote yet in the configuration log, which decides membership changes and reshards"
	case !m.votingReady:
		return "This node cannot vote on conditional writes yet"
	}
	return ""
}

// updateVotingReadiness sets votingReady once this node can vote on conditional writes, so that its shard could decide
// them without one of the other owners. That also requires that the members know that this node is back. It does not
// wait for members that are down.
func (m *Machine) updateVotingReadiness() {
	if m.votingReady || m.configuration == nil || m.catchingUp || !m.clocks.confirmed || m.isCopyingOwnShard() {
		return
	}
	for _, i := range m.others {
		if m.isPeerAvailable(i) && !m.peers[i].knowsUs && m.mono-m.clocks.unconfirmedAt < m.config.SuspectAfter {
			return
		}
	}
	m.votingReady = !m.commands.isHandoverInProgress()
}

// isCopyingOwnShard reports whether this node is still fetching the data of the shard that it is assigned to. Slots
// that it gains through a reshard do not count.
func (m *Machine) isCopyingOwnShard() bool {
	return slices.ContainsFunc(m.own, func(a *view.Assignment) bool { return a.Stage == view.Learning && !a.Target })
}
