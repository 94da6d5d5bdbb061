package invariants

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = injectAfterRun("settled.all_formed", func(t *testing.T, r *run) {
	empty, err := core.New(core.Config{Address: "n1", View: r.names[:6], ShardCount: 2}, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	r.servers[0].machine = empty
})

var _ = injectAfterRun("settled.configurations_agree", func(_ *testing.T, r *run) {
	newer := *r.oracle.newest
	newer.Index, newer.Epoch = newer.Index+1, newer.Epoch+1
	r.oracle.newest = &newer
})

var _ = injectDuringRun("replica.has_one_life", func(r *run, o *observation) func() {
	if o.server.adopted != r.oracle.newest {
		return nil
	}
	a := &o.server.adopted.Assignments[0]
	return replace(&a.Life, a.Life+1)
})

var _ = injectDuringRun("entry.counts_once", func(_ *run, o *observation) func() {
	if o.before == o.after {
		return nil
	}
	return replace[view.Entry](&o.entry, view.VoterRemoved{Life: 1})
})

var _ = injectDuringRun("log.is_shortened", func(_ *run, o *observation) func() {
	before := &o.server.hot.previousLogStatus
	if o.server.adopted == nil || o.server.input.Full || !before.open {
		return nil
	}
	return replace(&before.applied, before.snapshot+1<<20)
})

var _ = injectDuringRun("change.is_known_to_all", reportUnknownReshard)

// reportUnknownReshard makes a response report the completion of a reshard that no member knows of.
func reportUnknownReshard(r *run, o *observation) func() {
	if r.plan[o.number].Op != wire.OpReshard || o.response.Status != wire.StatusAnswered || o.response.Outcome.Result != view.Done {
		return nil
	}
	return replace(&o.response.Outcome.Index, 1<<40)
}

var _ = injectDuringRun("audit.views_are_complete", corruptAuditResponse(wire.OpView, func(_ *run, o *observation) func() {
	return replace(&o.response.Members, o.response.Members[1:])
}))
