package httpnode

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// watchNode implements watch.Node, which documents the methods.
type watchNode struct{ engine *engine }

func (n watchNode) Configuration() *view.Configuration { return n.engine.currentConfiguration() }

func (n watchNode) NotServingReason() string { return n.engine.notServingReason() }

func (n watchNode) PauseTombstoneCollection() func() { return n.engine.pauseTombstoneCollection() }

func (n watchNode) Submit(ctx context.Context, request core.Request, timeout time.Duration) core.Response {
	return n.engine.submitWithTimeout(ctx, request, timeout, false)
}

func (n watchNode) TimeSincePeerContact() (majoritySilence, shardSilence time.Duration) {
	n.engine.inspectMachine(func(m stateMachine) {
		c := m.Configuration()
		if c == nil || m.NotServingReason() != "" {
			return
		}
		majoritySilence = silenceOfMajority(m, joinedMembers(c))
		for i := range c.Shards {
			if owners := c.Shards[i].Serving; len(owners) > 0 {
				nearest := slices.MinFunc(owners, func(a, b int) int { return cmp.Compare(m.MemberSilentFor(a), m.MemberSilentFor(b)) })
				shardSilence = max(shardSilence, m.MemberSilentFor(nearest))
			}
		}
	})
	return majoritySilence, shardSilence
}

func (n watchNode) TimeSinceQuorumContact(id shard.ID) (silence time.Duration) {
	n.engine.inspectMachine(func(m stateMachine) {
		c := m.Configuration()
		if c == nil || m.NotServingReason() != "" {
			return
		}
		silence = silenceOfMajority(m, joinedMembers(c))
		if s := c.Shard(id); s != nil && len(s.Serving) > 0 {
			silence = min(silence, silenceOfMajority(m, s.Serving))
		}
	})
	return silence
}

// joinedMembers returns one member for each address that has joined.
func joinedMembers(c *view.Configuration) (members []int) {
	for i := range c.Members {
		if c.Members[i].Life != 0 && !c.HasProxy(i) {
			members = append(members, i)
		}
	}
	return members
}

// silenceOfMajority returns the time within which the node has heard from more than half of the given members.
func silenceOfMajority(m stateMachine, members []int) time.Duration {
	silences := make([]time.Duration, len(members))
	for i, member := range members {
		silences[i] = m.MemberSilentFor(member)
	}
	slices.Sort(silences)
	return silences[len(silences)/2]
}
