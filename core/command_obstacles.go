package core

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
	"github.com/sequitur-kv/sequitur/core/internal/shardlog"
	"github.com/sequitur-kv/sequitur/core/view"
)

// commandObstacles finds out why the commands of this node's shard cannot commit. It changes no state.
type commandObstacles struct {
	*placement
	logs *shardlog.Logs
	raft *configLog
}

// The reasons why a command is rejected.
const (
	nothingWritten       = coordinator.NothingWritten
	bringBack            = ": bring each such node back, or delete it"
	reasonOwnersChanging = "The replicas of the key are changing"
	reasonUpgrading      = coordinator.Upgrading
)

// obstacle returns the reason why the command c, like all others of this node's shard, cannot commit now, or "" if it
// may.
func (q *commandObstacles) obstacle(c *call) string {
	switch open := q.logs.Open(); {
	case !q.configuration.HasShardLogs():
		return reasonUpgrading
	case open == nil:
		return reasonOwnersChanging
	case !q.logs.IsQuorumAvailable(open.ShardLog):
		subject := "This write"
		if c.isQuorumRead() {
			subject = "A read with a quorum"
		} else if c.writesGuardedKey() {
			subject = "The key is guarded, so this write"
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

// describeDelay returns the reason why the command c has timed out.
func (q *commandObstacles) describeDelay(c *call) string {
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
	if c.clocksWantedAt != 0 && !c.decided {
		return "A time to live needs the clocks of other nodes, which did not respond in time"
	}
	return "A quorum of the key's replicas did not respond in time"
}

// describeHandover returns the reason why commands wait for the closed log l.
func (q *commandObstacles) describeHandover(l *view.ShardLog) string {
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
func (q *commandObstacles) awaitsSealOf(l *view.ShardLog) bool {
	open := q.logs.Open()
	return open != nil && l.Stage == view.Closed && !l.Fixed && !l.Dead && l.Slots.Intersects(&open.Slots)
}

// isHandoverInProgress reports whether the open log is waiting for a seal that the nodes which are up can commit and
// record. Stopping one of them might prevent that.
func (q *commandObstacles) isHandoverInProgress() bool {
	for i := range q.configuration.Logs {
		if l := &q.configuration.Logs[i]; q.awaitsSealOf(l) && !q.readOnly && q.logs.IsQuorumAvailable(l) {
			hasMajority, _ := q.raft.majorityStatus()
			return hasMajority
		}
	}
	return false
}
