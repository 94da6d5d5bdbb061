package core

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// forwardsToLeader passes a command to the voter that leads the shard's log or should campaign, unless that is this
// node. It reports whether it did. A command that was already forwarded to a presumed leader is sent back instead,
// as is one that another voter has forwarded to an unfit one.
func (m *Machine) forwardsToLeader(c *call) bool {
	l := m.logs.Open()
	if l == nil || l.IsLeader() {
		return false
	}
	leader := l.AvailableLeader()
	defers := leader == 0 && l.IsUnfit() && l.PreferredCandidate() != m.identity.Life
	switch {
	case leader != 0 && c.isForwardedByMember() && (c.noWait || c != &m.current), defers && slices.Contains(l.Voters, c.forwarder):
		if c.noWait && m.configuration.MemberOf(c.forwarder) >= 0 {
			l.Redirect(c.forwarder)
		}
		m.respond(c, callResult{status: wire.StatusMoved})
	case leader != 0:
		m.probe(ProbeConditionHandedOn)
		isFromOtherShard := c.isForwardedByMember() && m.configuration.MemberOf(c.forwarder) >= 0 && !slices.Contains(l.Voters, c.forwarder)
		if isFromOtherShard && m.configuration.MinRelease >= release.V060 {
			l.NameLeader(c.forwarder)
		}
		m.forwardToMember(c, m.configuration.MemberOf(leader), true)
	case !defers && (c.isForwardedByMember() || l.IsCandidate() || l.PreferredCandidate() == m.identity.Life) || !m.logs.IsQuorumAvailable(l.ShardLog):
		return false
	default:
		m.forwardToMember(c, m.configuration.MemberOf(l.PreferredCandidate()), false)
	}
	return true
}

// learnLeader handles a message of a log in which this node does not vote, and reports whether it has named the leader
// of a shard. A hint that is out of date costs one relay, which brings a new one.
func (pl *placement) learnLeader(message shardlog.Message) bool {
	ack, ok := message.(*wire.LogAck)
	if !ok || ack.Leader == 0 {
		return false
	}
	l := pl.configuration.Log(ack.Log)
	if l == nil || l.Stage != view.Serving || slices.Contains(l.Voters, pl.identity.Life) {
		return false
	}
	for voter := range l.Voters {
		if member := pl.configuration.MemberOf(l.Voters[voter]); member >= 0 {
			pl.peers[member].leads = l.Voters[voter] == ack.Leader
		}
	}
	return true
}

// rejectIfNoQuorum rejects a command that has to wait for its dependencies if this node sees no quorum of its shard, and
// reports whether it did. Those writes are probably out of reach too, and another node may serve the client at once.
func (m *Machine) rejectIfNoQuorum(c *call) bool {
	l := m.logs.Open()
	if !c.condition.Asked || l == nil || !m.servesSlot(c.slot) || m.configuration.MinRelease < release.V060 || m.logs.IsQuorumAvailable(l.ShardLog) {
		return false
	}
	m.respond(c, c.rejection(wire.StatusNoMajority, m.commands.obstacle(c)))
	return true
}

// submitCommand makes a command wait for the log, or rejects it if the log cannot commit.
func (m *Machine) submitCommand(c *call) {
	if reason := m.commands.obstacle(c); reason != "" {
		m.respond(c, c.rejection(wire.StatusNoMajority, reason))
		return
	}
	if c.isQuorumRead() {
		m.waiting.dropForwards(c)
	}
	if c.barrier == 0 && c.needsBarrier() {
		c.barrier = m.logs.NextBarrier()
	} else {
		m.commands.unblock()
	}
	if c.state == callAwaitingVotes {
		return
	}
	m.out.Queued = m.commands.isLeading()
	wait := m.config.ForwardTimeout * 3 / 5 // less than the timeout of a node that has forwarded the command
	if c = m.suspendCall(c, callAwaitingVotes, wait, m.config.HeartbeatInterval/4); c != nil {
		c.deadline = min(c.maxDeadline, m.mono+wait)
		m.waiting.deciding.add(c)
	}
}

// needsBarrier reports whether the command c reads keys that plain writes can change. The later phases of a
// transaction read only state written by the log, and their results never change once they are committed.
func (c *call) needsBarrier() bool {
	return c.step == nil || c.isQuorumRead() || c.step.Kind == hidden.Apply && !c.step.Change.IsQueueing() || c.step.Kind == hidden.Transact || c.step.Kind == hidden.Lock ||
		c.commitsAtHome() || c.step.Kind == hidden.Decide && c.step.Proposal.Attempt.Arbiter != hidden.ByLog
}
