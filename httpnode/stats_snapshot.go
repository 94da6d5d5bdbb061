package httpnode

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/token"
	"github.com/sequitur-kv/sequitur/core/view"
)

// snapshot is a node's view of itself and the other members at one instant.
type snapshot struct {
	notServing string // the reason; "" while serving
	life       view.IncarnationID
	cluster    token.ClusterID // this and the next fields are zero before bootstrap
	epoch      uint64
	replica    causal.ReplicaID
	shard      shard.ID
	shards     int
	have       causal.Vector // the applied vector; see covered
	members    []memberStats

	core.Stats
	engineStats
	position, durable core.Position
	held              int // outputs that wait for the log
	space             diskSpace
	memory            memory
	recorded          bool // a recording is in progress
}

// memberStats is a node's view of one member.
type memberStats struct {
	view.Member
	state       memberState
	up          bool
	silent      time.Duration
	unconfirmed uint64 // this node's writes that the member has not acknowledged
	full        bool   // its disk is full
}

// snapshot collects all stats under one lock. If the engine is not running, only notServing is set.
func (e *engine) snapshot() snapshot {
	if err := e.err(); err != nil {
		return snapshot{notServing: stoppedReason(err)}
	}
	var s snapshot
	e.inspect(func(m machine) {
		s = snapshot{
			notServing: m.NotServingReason(), life: m.Incarnation(), Stats: m.Stats(), engineStats: e.stats,
			position: e.position, durable: e.durable, held: len(e.replies) + len(e.sends), space: e.space, memory: e.memory,
			recorded: e.recording != nil,
		}
		s.probes = maps.Clone(s.probes)
		configuration := m.Configuration()
		if configuration == nil {
			return
		}
		s.cluster, s.epoch, s.shards = configuration.Cluster, configuration.Epoch, len(configuration.Shards)
		s.replica, s.shard, s.have = m.Replica(), m.Shard(), covered(m.Applied())
		for i, member := range configuration.Members {
			s.members = append(s.members, memberStats{
				Member: member, state: stateOf(configuration, i), up: m.Up(i), silent: m.Silent(i), unconfirmed: m.Unconfirmed(i), full: m.Full(i),
			})
		}
	})
	return s
}

// covered reduces per-slot applied vectors to one vector. Each replica id gets its minimum over the slots that
// mention it.
func covered(have causal.Coverage) (least causal.Vector) {
	for i := range have {
		for _, dot := range have[i].Vector {
			at, known := slices.BinarySearchFunc(least, dot.Replica, func(d causal.Dot, r causal.ReplicaID) int { return cmp.Compare(d.Replica, r) })
			if !known {
				least = slices.Insert(least, at, dot)
			}
			least[at].Seq = min(least[at].Seq, dot.Seq)
		}
	}
	return least
}

// memberState is the role of a member in the configuration.
type memberState string

const (
	stateInvited    memberState = "invited"    // was never seen
	stateUnassigned memberState = "unassigned" // has no shard
	stateLearning   memberState = "learning"   // copies its shard
	stateServing    memberState = "serving"    // owns its shard
	stateLeaving    memberState = "leaving"    // is being deleted, and hands over unreplicated data
)

var memberStates = []memberState{stateInvited, stateUnassigned, stateLearning, stateServing, stateLeaving}

func stateOf(configuration *view.Configuration, i int) memberState {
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
