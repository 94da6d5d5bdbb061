package httpnode

import (
	"maps"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/base/diskcheck"
)

// statsSnapshot holds the state and counters of a node, and what it knows about the other members, at one instant. The
// /metrics and /sequitur/status responses are built from it.
type statsSnapshot struct {
	notServing string // why the node is not serving; "" if it is
	life       view.IncarnationID
	cluster    token.ClusterID // this and the next fields are zero before bootstrap
	epoch      uint64
	replica    causal.ReplicaID
	shard      shard.ID
	shards     int
	replicas   int           // the declared replica count; zero if there is none
	have       causal.Vector // the writes applied at this node; see minAppliedVector
	members    []memberStats
	problems   []ProblemStatus

	configuration *view.Configuration // nil before bootstrap
	verification  core.Verification
	diskCheck     *diskcheck.Status // nil for an in-memory node

	core.Stats
	engineStats
	position, durable core.Position
	held              int // number of responses and messages that wait for a log sync
	space             diskSpace
	memory            memoryMonitor
	recorded          bool // a recording is in progress
}

// memberStats holds the state of one cluster member, as this node sees it.
type memberStats struct {
	view.Member
	state       memberState
	up          bool
	silent      time.Duration
	unconfirmed uint64 // this node's writes that the member has not acknowledged
	full        bool   // its disk is full
	votes       bool   // it is a voter of the configuration log
}

// isDraining reports whether the member's removal is waiting for its replica to move.
func (m *memberStats) isDraining() bool { return m.Draining && !m.Leaving }

// snapshotStats collects all stats under one lock. If the engine is not running, only notServing is set.
func (e *engine) snapshotStats() statsSnapshot {
	if err := e.err(); err != nil {
		return statsSnapshot{notServing: notRunningMessage(err)}
	}
	var s statsSnapshot
	e.inspectMachine(func(m stateMachine) {
		s = statsSnapshot{
			notServing: m.NotServingReason(), life: m.Incarnation(), Stats: m.Stats(), engineStats: e.stats,
			position: e.position, durable: e.durable, held: len(e.replies) + len(e.sends), space: e.space, memory: e.memory,
			recorded: e.recording != nil, verification: m.Verification(),
		}
		s.probes = maps.Clone(s.probes)
		s.problems = problemsOf(m)
		if text := e.restore.shortage; text != "" {
			s.problems = append(s.problems, ProblemStatus{Kind: problemRestoreTooLarge, Text: text})
		}
		s.problems = append(s.problems, e.setAsideProblems()...)
		e.checkTombstones(m) // a node without a disk and a memory limit has no periodic check
		if e.tombstones != nil {
			s.problems = append(s.problems, *e.tombstones)
		}
		s.problems = e.addRemovedDirectoryProblem(s.problems)
		s.problems = slices.Concat(s.problems, s.spaceProblems(e.address, shardBeingCopied(m)), s.clockProblems(e.address))
		s.LeadsShard = s.LeadsShard && !lacksQuorum(s.problems) // it may not have heard of its successor
		configuration := m.Configuration()
		if configuration == nil {
			return
		}
		s.configuration = configuration
		s.cluster = configuration.Cluster
		s.epoch = configuration.Epoch
		s.shards = len(configuration.Shards)
		s.replicas = configuration.ReplicaCount
		s.replica = m.Replica()
		s.shard = m.Shard()
		s.have = minAppliedVector(m.Applied(), configuration)
		for i, member := range configuration.Members {
			if configuration.IsProxy(i) { // its member is listed, as down
				continue
			}
			s.members = append(s.members, memberStats{
				Member:      member,
				state:       memberStateOf(configuration, i),
				up:          m.IsMemberUp(i),
				silent:      m.MemberSilentFor(i),
				unconfirmed: m.UnconfirmedWriteCount(i),
				full:        m.IsMemberDiskFull(i),
				votes:       slices.Contains(m.LogStatus().Voters, consensus.ID(member.Life)),
			})
		}
	})
	return s
}

// shardBeingCopied returns the shard that the node has been assigned to and does not serve yet, or zero.
func shardBeingCopied(m stateMachine) shard.ID {
	c := m.Configuration()
	if c == nil {
		return 0
	}
	if self := c.MemberOf(m.Incarnation()); self >= 0 && memberStateOf(c, self) == stateLearning {
		return c.Members[self].Shard
	}
	return 0
}

// minAppliedVector returns, for each replica id, the lowest sequence number that is applied in the slots that the id
// writes to.
func minAppliedVector(applied causal.Coverage, c *view.Configuration) (result causal.Vector) {
	held := applied.Slots()
	for a := range c.Writers {
		slots := held.Intersect(&a.Slots)
		if seq := applied.MinVector(&slots).Get(a.Replica); seq != 0 {
			result = result.Raise(causal.Dot{Replica: a.Replica, Seq: seq})
		}
	}
	return result
}

// memberState is the role of a node in the cluster configuration.
type memberState string

const (
	stateInvited    memberState = "invited"    // was added, but has never been heard from
	stateUnassigned memberState = "unassigned" // has no shard
	stateLearning   memberState = "learning"   // is copying the data of its shard
	stateServing    memberState = "serving"    // owns its shard
	stateLeaving    memberState = "leaving"    // is being deleted, and hands over unreplicated data
)

var memberStates = []memberState{stateInvited, stateUnassigned, stateLearning, stateServing, stateLeaving}

func memberStateOf(configuration *view.Configuration, i int) memberState {
	member := &configuration.Members[i]
	home := configuration.Shard(member.Shard)
	switch {
	case member.Life == 0:
		return stateInvited
	case member.Leaving:
		return stateLeaving
	case home == nil:
		return stateUnassigned
	case slices.Contains(home.Serving, i):
		return stateServing
	default:
		return stateLearning
	}
}
