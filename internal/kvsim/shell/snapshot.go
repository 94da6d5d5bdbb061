package shell

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// snapshot is the additional state of a page that reads a snapshot of the cluster (SPEC §27). Its parts are smaller
// than in httpnode, so that a few keys need several.
type snapshot struct {
	configuration *view.Configuration
	start         causal.Context // the entries of the barriers
	stale         bool           // a barrier has failed
	drained       []wire.Entry
}

// runBarriers commits a failed condition in the log of each shard. The page starts when all have returned.
func (ps *Pages) runBarriers(now netsim.Clock, p *pendingPage, out *Outbox) {
	c := ps.Machine.Configuration()
	p.snapshot = &snapshot{configuration: c}
	for range c.Shards {
		p.waits = append(p.waits, ps.nextPartID())
	}
	for i, id := range slices.Clone(p.waits) {
		key := ""
		for n := 0; key == "" || !c.Shards[i].Slots.Has(shard.SlotOf(key)); n++ {
			key = fmt.Sprintf("barrier-%d-%d", p.request.ID, n)
		}
		write := wire.Write{ID: wire.GeneratedIDPrefix + key, Changes: []wire.Change{{Key: key, Action: wire.Check, If: wire.Condition{Asked: true}}}}
		ps.Step(now, core.Input{Kind: core.InputRequest, Request: core.Request{ID: id, Op: wire.OpChange, Value: wire.AppendWrite(nil, &write)}}, out)
	}
}

// handleBarrier records the response to a request of runBarriers.
func (p *pendingPage) handleBarrier(r *core.Response) {
	p.changed, p.after = slices.Max(p.waits) == 0, max(p.after, r.After)
	if s := p.snapshot; r.Status != wire.StatusUnmet {
		s.stale = true
	} else if _, _, err := s.configuration.Tokens.Merge(&s.start, string(r.Token), nil, nil); err != nil {
		panic(fmt.Errorf("decoding the token of a barrier: %w", err))
	}
}
