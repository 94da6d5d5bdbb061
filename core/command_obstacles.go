package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// The reasons why a command is rejected.
const (
	nothingWritten       = coordinator.NothingWritten
	reused               = coordinator.Reused
	bringBack            = ": bring each such node back, or delete it"
	keyLocked            = "A transaction has locked the key"
	reasonOwnersChanging = "The replicas of the key are changing"
	reasonUpgrading      = coordinator.Upgrading
)

// rejection returns the result that rejects the command c.
func (c *call) rejection(status Status, reason string) callResult {
	if !c.isQuorumRead() {
		reason += nothingWritten
	}
	return callResult{status: status, reason: reason}
}

// obstacle returns the reason why the command c, like all others of this node's shard, cannot commit now, or "" if it
// may.
func (q *commandQueue) obstacle(c *call) string {
	switch open := q.logs.Open(); {
	case !q.configuration.HasShardLogs():
		return reasonUpgrading
	case open == nil:
		return reasonOwnersChanging
	case !q.logs.IsQuorumAvailable(open.ShardLog):
		subject := "This write"
		if c.isQuorumRead() {
			subject = "A read with a quorum"
		}
		return fmt.Sprintf("%s needs more than half of the %s of its key; unavailable: %s",
			subject, formatCount(len(open.Voters), "replica"), q.unavailableVoters(open.ShardLog))
	case c.op.Writes():
		if address := q.stalledVoterInQuorum(open.ShardLog); address != "" {
			return "This write needs " + address + ", which has no room for earlier writes: give it more disk space or memory"
		}
	}
	for i := range q.configuration.Logs {
		if l := &q.configuration.Logs[i]; q.awaitsSealOf(l) && !q.logs.IsQuorumAvailable(l) {
			return q.describeHandover(l)
		}
	}
	return ""
}

// stalledVoterInQuorum returns the address of a voter of l that is missing writes for which it has no room, if no quorum
// can do without such a voter. Otherwise it returns "". A voter accepts an entry only after all writes that the leader had,
// even if the entry is a deletion. It can still confirm a barrier, and so serves reads.
func (pl *placement) stalledVoterInQuorum(l *view.ShardLog) (address string) {
	if pl.monitor == nil {
		return ""
	}
	hasQuorum := pl.configuration.IsQuorum(l, func(voter int) bool {
		member := pl.configuration.MemberOf(l.Voters[voter])
		if member < 0 || !pl.isVoterAvailable(member) {
			return false
		}
		if report := pl.monitor.Report(member); report != nil && report.Stalled {
			address = pl.addressOf(member)
			return false
		}
		return true
	})
	if hasQuorum {
		return ""
	}
	return address
}

// describeDelay returns the reason why the command c has timed out.
func (q *commandQueue) describeDelay(c *call) string {
	if reason := q.obstacle(c); reason != "" { // there may be no open log
		return reason
	}
	open := q.logs.Open()
	if away := q.unavailableVoters(open.ShardLog); away != "" && open.NeedsFirstEntry() {
		return "The upgrade of the key's shard needs " + away + bringBack
	}
	if l := open.AwaitedPredecessor(); l != nil {
		return q.describeHandover(l)
	}
	return "A quorum of the key's replicas did not respond in time"
}

// describeHandover returns the reason why commands wait for the closed log l.
func (q *commandQueue) describeHandover(l *view.ShardLog) string {
	const needs = "The replicas of the key have changed, and the handover needs "
	if hasMajority, missing := q.raft.majorityStatus(); !hasMajority && !l.Fixed { // deleting a voter would need that quorum too
		return needs + "a quorum of the cluster's voters; unavailable: " + missing
	}
	if away := q.unavailableVoters(l); away != "" {
		return needs + away + bringBack
	}
	return reasonOwnersChanging
}

// awaitsSealOf reports whether the open log is waiting for the voters of l to seal it.
func (q *commandQueue) awaitsSealOf(l *view.ShardLog) bool {
	open := q.logs.Open()
	return open != nil && l.Stage == view.Closed && !l.Fixed && !l.Dead && l.Slots.Intersects(&open.Slots)
}

// isHandoverInProgress reports whether the open log is waiting for a seal that the nodes which are up can commit and
// record. Stopping one of them might prevent that.
func (q *commandQueue) isHandoverInProgress() bool {
	for i := range q.configuration.Logs {
		if l := &q.configuration.Logs[i]; q.awaitsSealOf(l) && !q.readOnly && q.logs.IsQuorumAvailable(l) {
			hasMajority, _ := q.raft.majorityStatus()
			return hasMajority
		}
	}
	return false
}

// unavailableVoters lists the addresses of the members that vote in l and are unavailable.
func (pl *placement) unavailableVoters(l *view.ShardLog) string {
	var addresses []string
	for i, member := range pl.configuration.Members {
		if slices.Contains(l.Voters, member.Life) && !pl.isVoterAvailable(i) {
			addresses = append(addresses, pl.addressOf(i))
		}
	}
	return strings.Join(addresses, ", ")
}

// seesQuorumOf reports whether more than half of the owners of a shard are available.
func (pl *placement) seesQuorumOf(s *view.Shard) bool {
	return 2*pl.availableVoters(s) > len(s.Serving)
}

// availableVoters returns the number of available owners of a shard.
func (pl *placement) availableVoters(s *view.Shard) (available int) {
	for _, member := range s.Serving {
		if pl.isVoterAvailable(member) {
			available++
		}
	}
	return available
}

// lacksQuorumNearby reports whether this node sees no quorum of a shard whose owners are all in one region. A client
// should then prefer other nodes.
func (pl *placement) lacksQuorumNearby(id shard.ID) bool {
	s, members := pl.configuration.Shard(id), pl.configuration.Members
	return s != nil && !pl.seesQuorumOf(s) &&
		!slices.ContainsFunc(s.Serving, func(i int) bool { return members[i].Location.Region != members[s.Serving[0]].Location.Region })
}
