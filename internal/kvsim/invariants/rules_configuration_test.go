package invariants

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
)

var _ = injectAfterRun("settled.all_formed", func(t *testing.T, r *run) {
	empty, err := core.New(core.Config{Address: "n1", View: r.Names[:6], ShardCount: 2}, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	r.Servers[0].Machine = empty
})

var _ = injectAfterRun("settled.configurations_agree", func(_ *testing.T, r *run) {
	newer := *r.Known.Newest
	newer.Index, newer.Epoch = newer.Index+1, newer.Epoch+1
	r.Known.Newest = &newer
})

var _ = injectDuringRun("replica.has_one_life", func(r *run, o *harness.Observation) func() {
	if o.Server.Adopted != r.Known.Newest {
		return nil
	}
	a := &o.Server.Adopted.Assignments[0]
	return replace(&a.Life, a.Life+1)
})

var _ = injectDuringRun("entry.counts_once", func(_ *run, o *harness.Observation) func() {
	if o.Before == o.After {
		return nil
	}
	return replace[view.Entry](&o.Entry, view.VoterRemoved{Life: 1})
})

var _ = injectDuringRun("log.is_shortened", func(_ *run, o *harness.Observation) func() {
	before := harness.ProcessState[noderules.PreviousLogStatus](o.Server)
	if o.Server.Adopted == nil || o.Server.Input.Full || !before.Open {
		return nil
	}
	return replace(&before.Applied, before.Snapshot+1<<20)
})

var _ = injectDuringRun("change.is_known_to_all", reportUnknownReshard)

// reportUnknownReshard makes a response report the completion of a reshard that no member knows of.
func reportUnknownReshard(r *run, o *harness.Observation) func() {
	if r.plan[o.Number].Op != wire.OpReshard || o.Response.Status != wire.StatusAnswered || o.Response.Outcome.Result != view.Done {
		return nil
	}
	return replace(&o.Response.Outcome.Index, 1<<40)
}

var _ = injectDuringRun("audit.views_are_complete", corruptAuditResponse(wire.OpView, func(_ *run, o *harness.Observation) func() {
	return replace(&o.Response.Members, o.Response.Members[1:])
}))

var _ = injectAfterRun("settled.is_upgraded", func(_ *testing.T, r *run) {
	older := *r.Known.Newest
	older.MinRelease = release.V050
	r.Known.Newest = &older
})
