package httpnode

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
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
		var all []time.Duration
		for i := range c.Members {
			if c.Members[i].Life != 0 && !c.HasStandIn(i) { // one for each address that has joined
				all = append(all, m.Silent(i))
			}
		}
		slices.Sort(all)
		majoritySilence = all[len(all)/2]
		for i := range c.Shards {
			if owners := c.Shards[i].Serving; len(owners) > 0 {
				nearest := slices.MinFunc(owners, func(a, b int) int { return cmp.Compare(m.Silent(a), m.Silent(b)) })
				shardSilence = max(shardSilence, m.Silent(nearest))
			}
		}
	})
	return majoritySilence, shardSilence
}
