package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A command is a call that goes through its shard's log: one with c.condition.Asked. It is forwarded to the leader, and
// waits there for a barrier, then for its evaluation, and last for the commit of its entry.

// Condition is the precondition of a write.
type Condition = wire.Condition

const nothingWritten = ". Nothing was written"

// awaitsLeader reports whether c, an element of the list of waiting commands, has yet to be evaluated. c may be nil.
func (c *call) awaitsLeader() bool {
	return c != nil && c.state == callAwaitingVotes && c.isWaiting() && !c.decided && c.contest == nil
}

// made reports whether the leader has put a write for the command c into its log. The entry may not be committed yet.
func (c *call) made() bool { return c.decided && c.result.isWrite() }

// discardResult forgets the evaluation of the command c.
func (c *call) discardResult() { c.decided, c.result, c.log, c.entry = false, callResult{}, nil, 0 }

// forwardsToLeader passes a command to the voter that leads the shard's log or should campaign, unless that is this
// node. It reports whether it did. A command that was already forwarded to a presumed leader is sent back instead.
func (m *Machine) forwardsToLeader(c *call) bool {
	l := m.logs.open
	if l == nil || l.role == roleLeader {
		return false
	}
	leader := m.logs.availableLeader(l)
	switch {
	case leader >= 0 && c.isForwardedByMember() && (c.noWait || c != &m.current):
		if from := m.configuration.MemberOf(c.forwarder); c.noWait && from >= 0 {
			m.logs.sendLeaderHint(l, from)
		}
		m.respond(c, callResult{status: wire.StatusMoved})
	case leader >= 0:
		m.probe(ProbeConditionHandedOn)
		m.forwardToMember(c, leader, true)
	case c.isForwardedByMember() || l.role == roleCandidate || m.logs.preferredCandidate(l) == m.self || !m.logs.isQuorumAvailable(l.ShardLog):
		return false
	default:
		m.forwardToMember(c, m.logs.preferredCandidate(l), false)
	}
	return true
}

// submitCommand makes a command wait for the log, or rejects it if the log cannot commit.
func (m *Machine) submitCommand(c *call) {
	if reason := m.logs.obstacle(); reason != "" {
		m.respond(c, callResult{status: wire.StatusNoMajority, reason: reason + nothingWritten})
		return
	}
	if c.barrier == 0 && c.needsBarrier() {
		c.barrier = m.logs.lastBarrier + 1
	}
	m.logs.evaluate = true
	if c.state == callAwaitingVotes {
		return
	}
	m.out.Queued = m.logs.isLeading()
	wait := m.config.ForwardTimeout * 3 / 5 // less than the timeout of a node that has forwarded the command
	if c = m.suspendCall(c, callAwaitingVotes, wait, m.config.HeartbeatInterval/4); c != nil {
		c.deadline = min(c.maxDeadline, m.mono+wait)
		m.waiting.deciding.add(c)
	}
}

// needsBarrier reports whether the command c reads keys that plain writes can change. The later phases of a
// transaction read only state written by the log, and their results never change once they are committed.
func (c *call) needsBarrier() bool {
	return c.step == nil || c.step.Kind == hidden.Apply && !c.step.Change.IsQueueing() || c.step.Kind == hidden.Transact || c.step.Kind == hidden.Lock ||
		c.step.Kind == hidden.Decide && c.step.Proposal.Attempt.Arbiter != hidden.ByLog
}

// finish responds to a command whose result is committed. The response waits until after is durable.
func (s *shardLogs) finish(c *call, after Position) {
	c.entry, c.result.after = 0, max(c.result.after, after)
	s.host.respondWhenConfirmed(c, c.result)
}

// retry evaluates a command again, because its result rests on an entry that was not committed.
func (s *shardLogs) retry(c *call) {
	c.discardResult()
	s.host.routeCall(c)
}

// abandon gives up a command whose entry may or may not be committed.
func (s *shardLogs) abandon(c *call) {
	if c.made() {
		s.giveUp(c)
	} else {
		c.discardResult() // its timer routes it again
	}
}

// giveUp responds to a command that cannot wait any longer.
func (s *shardLogs) giveUp(c *call) {
	switch {
	case c.made() && c.contest != nil: // it is committed
		c.contest = nil
		s.host.respondWhenConfirmed(c, c.result)
	case c.made():
		s.probe(ProbeConditionUnknown)
		s.host.respond(c, callResult{status: wire.StatusUnknown})
	case c.locked:
		s.host.respond(c, callResult{status: wire.StatusBusy, reason: keyLocked})
	default:
		s.host.respond(c, callResult{status: wire.StatusNoMajority, reason: s.describeDelay() + nothingWritten})
	}
}

const keyLocked = "A transaction has locked the key" + nothingWritten

// hasUncommittedWrites reports whether a command that this node has logged is waiting for its commit.
func (s *shardLogs) hasUncommittedWrites() bool {
	return slices.ContainsFunc(s.commands.calls, func(c *call) bool { return c != nil && c.made() && c.contest == nil })
}

// obstacle returns the reason why the commands of this node's shard cannot commit now, or "" if they may.
func (s *shardLogs) obstacle() string {
	switch {
	case !s.configuration.HasShardLogs():
		return reasonUpgrading
	case s.open == nil:
		return reasonOwnersChanging
	case !s.isQuorumAvailable(s.open.ShardLog):
		return fmt.Sprintf("A conditional write needs more than half of the %s of its key; unavailable: %s",
			formatCount(len(s.open.Voters), "replica"), s.unavailableVoters(s.open.ShardLog))
	}
	for i := range s.configuration.Logs {
		if l := &s.configuration.Logs[i]; s.awaitsSealOf(l) && !s.isQuorumAvailable(l) {
			return s.describeHandover(l)
		}
	}
	return ""
}

const (
	bringBack            = ": bring each such node back, or delete it"
	reasonOwnersChanging = "The replicas of the key are changing"
	reasonUpgrading      = "Writes that need a quorum resume when all members are up and run release 0.5.0 or later"
)

// describeDelay returns the reason why a command has timed out.
func (s *shardLogs) describeDelay() string {
	if reason := s.obstacle(); reason != "" { // there may be no open log
		return reason
	}
	if away := s.unavailableVoters(s.open.ShardLog); away != "" && s.open.needsFirstEntry() {
		return "The upgrade of the key's shard needs " + away + bringBack
	}
	if l := s.awaitedPredecessor(s.open); l != nil {
		return s.describeHandover(l)
	}
	return "A quorum of the key's replicas did not respond in time"
}

// describeHandover returns the reason why commands wait for the closed log l.
func (s *shardLogs) describeHandover(l *view.ShardLog) string {
	const needs = "The replicas of the key have changed, and the handover needs "
	if hasMajority, missing := s.raft.majorityStatus(); !hasMajority && !l.Fixed { // deleting a voter would need that quorum too
		return needs + "a quorum of the cluster's voters; unavailable: " + missing
	}
	if away := s.unavailableVoters(l); away != "" {
		return needs + away + bringBack
	}
	return reasonOwnersChanging
}

// awaitsSealOf reports whether the open log is waiting for the voters of l to seal it.
func (s *shardLogs) awaitsSealOf(l *view.ShardLog) bool {
	return s.open != nil && l.Stage == view.Closed && !l.Fixed && !l.Dead && l.Slots.Intersects(&s.open.Slots)
}

// isHandoverInProgress reports whether the open log is waiting for a seal that the nodes which are up can commit and
// record. Stopping one of them might prevent that.
func (s *shardLogs) isHandoverInProgress() bool {
	for i := range s.configuration.Logs {
		if l := &s.configuration.Logs[i]; s.awaitsSealOf(l) && !s.readOnly && s.isQuorumAvailable(l) {
			hasMajority, _ := s.raft.majorityStatus()
			return hasMajority
		}
	}
	return false
}

// unavailableVoters lists the addresses of the members that vote in l and are unavailable.
func (s *shardLogs) unavailableVoters(l *view.ShardLog) string {
	var addresses []string
	for i, member := range s.configuration.Members {
		if slices.Contains(l.Voters, member.Life) && !s.isVoterAvailable(member.Life) {
			addresses = append(addresses, s.addressOf(i))
		}
	}
	return strings.Join(addresses, ", ")
}
