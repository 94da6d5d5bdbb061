package core

// A node is ready when a rolling restart may stop the next node: it has its data, and it takes part in all quorums
// (§26).

// readinessTracker finds out when this node can first vote on conditional writes.
type readinessTracker struct {
	*nodeEnv
	*placement
	clocks    *clockTracker
	catchUp   *catchUpTracker
	obstacles *commandObstacles

	votingReady bool // this node has been able to vote during this boot
}

// updateVotingReadiness sets votingReady once this node can vote on conditional writes, so that its shard could decide
// them without one of the other owners. That also requires that the members know that this node is back. It does not
// wait for members that are down.
func (rd *readinessTracker) updateVotingReadiness() {
	if rd.votingReady || rd.configuration == nil || rd.catchUp.catchingUp || !rd.clocks.settled || rd.isCopyingOwnShard() {
		return
	}
	for _, i := range rd.others {
		if rd.isPeerAvailable(i) && !rd.peers[i].knowsUs && rd.mono-rd.clocks.waitingAt < rd.config.SuspectAfter {
			return
		}
	}
	rd.votingReady = !rd.obstacles.isHandoverInProgress()
}

// NotReadyReason returns the reason why this node is not ready, or "" if it is ready.
func (m *Machine) NotReadyReason() string {
	if reason := m.NotServingReason(); reason != "" {
		return reason
	}
	switch {
	case m.imports.restoreWait != "":
		return m.imports.restoreWait
	case m.isProxy():
		return "This node is running without its volume; kvnode status shows the remedy"
	case m.isCopyingOwnShard():
		return "This node is copying its shard from other nodes"
	case m.diskHangs, m.readOnly && m.catchUp.catchingUp: // it cannot catch up until it can write
		return m.describeOutOfSpace(m.self)
	case !m.clocks.settled:
		return "This node is comparing its clock with the clocks of other nodes"
	case m.catchUp.catchingUp:
		return "This node is catching up on the writes that it missed"
	case !m.raft.isVoterSetReady():
		return "This node has no vote yet in the configuration log, which decides membership changes and reshards"
	case !m.readiness.votingReady:
		return "This node cannot vote on conditional writes yet"
	}
	return ""
}

// HasCaughtUp reports whether each sibling that is up knows this process, and has reported no write that is missing here.
// NotReadyReason stops waiting for a sibling once it counts as down. A shell that knows that the sibling is running can
// use this method to wait longer.
func (m *Machine) HasCaughtUp() bool {
	if m.configuration == nil {
		return false
	}
	for i := range m.sources {
		member := m.sources[i].member
		if !m.detector.Up(member) {
			continue
		}
		p := &m.peers[member]
		if _, _, lacks := m.findMissingPeerWrite(p.durableCoverage()); lacks || !p.restoreStateKnown || !p.knowsUs {
			return false
		}
	}
	return true
}
