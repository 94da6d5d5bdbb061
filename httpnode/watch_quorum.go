package httpnode

import (
	"slices"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// quorumCacheTime keeps thousands of streams from taking the engine's mutex for each event.
const quorumCacheTime = time.Millisecond

// quorumCache tells watch streams of which shards the node sees no quorum.
type quorumCache struct {
	engine *engine

	mu      sync.Mutex
	expires time.Time
	layout  *shard.Layout
	lacking []shard.ID // replaced, never modified
}

// shardsWithoutQuorum returns those shards of the keys of which the node sees no quorum. Without keys, it considers all
// shards.
func (q *quorumCache) shardsWithoutQuorum(keys []string) []shard.ID {
	q.mu.Lock()
	if now := time.Now(); now.After(q.expires) {
		q.engine.inspectMachine(q.refresh)
		q.expires = now.Add(quorumCacheTime)
	}
	layout, lacking := q.layout, q.lacking
	q.mu.Unlock()
	if len(keys) == 0 {
		return lacking
	}
	return slices.DeleteFunc(slices.Clone(lacking), func(id shard.ID) bool {
		return !slices.ContainsFunc(keys, func(key string) bool { return layout.Owner(shard.SlotOf(key)) == id })
	})
}

func (q *quorumCache) refresh(m stateMachine) {
	q.lacking = nil
	c := m.Configuration()
	if c == nil || m.NotServingReason() != "" {
		return
	}
	q.layout = c.Layout
	for i := range c.Shards {
		if s := &c.Shards[i]; len(s.Serving) > 0 && !isMajorityUp(m, s) {
			q.lacking = append(q.lacking, s.ID)
		}
	}
}

func isMajorityUp(m stateMachine, s *view.Shard) bool {
	up := 0
	for _, member := range s.Serving {
		if m.IsMemberUp(member) {
			up++
		}
	}
	return 2*up > len(s.Serving)
}
