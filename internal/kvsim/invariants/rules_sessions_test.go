package invariants

import (
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

var _ = injectAfterRun("causal", func(_ *testing.T, r *run) {
	r.history.add(checker.Operation{Kind: checker.Read, Key: r.Keys[0], Value: "never written", Version: "1.99999", Outcome: checker.Acknowledged}, 0, causal.Dot{})
})

var _ = injectDuringRun("read.follows_its_token", func(r *run, o *harness.Observation) func() {
	read := o.Response.Status == wire.StatusFound || o.Response.Status == wire.StatusNotFound
	if !read || r.isAudit(o.Number) || r.Known.LatestCoveredWrite(r.KeyIndex(r.plan[o.Number].Key), r.opStates[o.Number].Need.Vector) == nil {
		return nil
	}
	return replace(&o.Response.Clock, 0)
})

var _ = injectDuringRun("token.is_readable", func(r *run, o *harness.Observation) func() {
	if !r.Known.Founded {
		return nil
	}
	var meant causal.Context
	_, _, err := r.Known.Tokens.Merge(&meant, r.opStates[o.Number].token+"x", nil, nil)
	return replace(&r.opStates[o.Number].tokenErr, err)
})

var _ = injectDuringRun("answer.accepts_honest_tokens", func(_ *run, o *harness.Observation) func() {
	return replace(&o.Response.Status, wire.StatusBadToken)
})

var _ = injectDuringRun("answer.tells_the_truth", responseInjectors()...)

func responseInjectors() []injector {
	on := func(status wire.Status, corrupt func(r *run, o *harness.Observation) func()) injector {
		return func(r *run, o *harness.Observation) func() {
			if o.Response.Status != status || o.Response.Dot == (causal.Dot{}) || !r.plan[o.Number].Op.AppliesToKey() {
				return nil
			}
			return corrupt(r, o)
		}
	}
	return []injector{
		on(wire.StatusFound, func(_ *run, o *harness.Observation) func() { return replace(&o.Response.Value, []byte("false")) }),
		on(wire.StatusFound, func(_ *run, o *harness.Observation) func() { return replace(&o.Response.Dot, causal.Dot{}) }),
		on(wire.StatusFound, func(_ *run, o *harness.Observation) func() { return replace(&o.Response.Dot.Seq, 1<<40) }),
		on(wire.StatusFound, func(_ *run, o *harness.Observation) func() { return replace(&o.Response.Clock, o.Response.Clock+1) }),
		on(wire.StatusFound, func(r *run, o *harness.Observation) func() {
			return replace(&r.Known.LookupWrite(o.Response.Dot).Key, "other")
		}),
		on(wire.StatusFound, func(_ *run, o *harness.Observation) func() { return replace(&o.Response.Status, wire.StatusNotFound) }),
		on(wire.StatusNotFound, func(_ *run, o *harness.Observation) func() { return replace(&o.Response.Status, wire.StatusFound) }),
		on(wire.StatusCreated, func(r *run, o *harness.Observation) func() {
			return replace(&r.Known.LookupWrite(o.Response.Dot).Call, nil)
		}),
	}
}

var _ = injectDuringRun("answer.refused_did_not_run", func(r *run, o *harness.Observation) func() {
	if r.opStates[o.Number].Write == (causal.Dot{}) {
		return nil
	}
	return replace(&o.Response.Status, wire.StatusOverloaded)
})

var _ = injectDuringRun("refusal.is_final", func(r *run, o *harness.Observation) func() {
	return replace(&o.NewWrite.Call.Outcome, harness.Refused)
})

var _ = injectDuringRun("token.is_request_and_version", tokenInjectors()...)

func tokenInjectors() []injector {
	on := func(corrupt func(r *run, o *harness.Observation) func()) injector {
		return func(r *run, o *harness.Observation) func() {
			if !o.Response.Status.Succeeded() || !r.plan[o.Number].Op.AppliesToKey() {
				return nil
			}
			return corrupt(r, o)
		}
	}
	return []injector{
		on(func(_ *run, o *harness.Observation) func() { return replace(&o.Token.Clock, o.Token.Clock+1) }),
		on(func(r *run, o *harness.Observation) func() {
			if r.Known.LookupWrite(o.Response.Dot) == nil || r.opStates[o.Number].TombstoneDropped { // a later epoch is allowed if the key is absent
				return nil
			}
			return replace(&o.Token.Epoch, o.Token.Epoch+1)
		}),
		on(func(_ *run, o *harness.Observation) func() {
			return replace(&o.Token.Vector, withNextWrite(o.Token.Vector, 1))
		}),
	}
}

var _ = injectDuringRun("clock.above_its_past", timestampInjectors()...)

func timestampInjectors() []injector {
	return []injector{
		func(r *run, o *harness.Observation) func() { // the timestamp is not above the token's
			return replace(&o.NewWrite.Call.Need.Clock, o.NewWrite.Context.Clock)
		},
		func(r *run, o *harness.Observation) func() { // the context does not include the token
			return replace(&o.NewWrite.Call.Need.Vector, withNextWrite(o.NewWrite.Context.Vector, 1))
		},
		func(r *run, o *harness.Observation) func() { // the timestamp is not above that of a dependency
			for _, past := range o.NewWrite.Context.Vector {
				if past != o.Accepted.Dot {
					return replace(&r.Known.LookupWrite(past).Order.Clock, o.NewWrite.Context.Clock)
				}
			}
			return nil
		},
		func(_ *run, o *harness.Observation) func() { // a dependency was never written
			return replace(&o.NewWrite.Context.Vector, withNextWrite(o.NewWrite.Context.Vector, 99))
		},
	}
}

var _ = injectDuringRun("write.has_the_copies_it_wants", moveWriteToOtherShard)

// moveWriteToOtherShard moves a confirmed write to a slot of another shard, whose replicas do not have it.
func moveWriteToOtherShard(r *run, o *harness.Observation) func() {
	w := r.Known.LookupWrite(o.Response.Dot)
	if w == nil || r.plan[o.Number].Copies != core.CopiesMajority || o.Response.Status < wire.StatusCreated || o.Response.Status > wire.StatusDeleted {
		return nil
	}
	for _, s := range o.Server.Machine.Configuration().Shards {
		if slot, _ := s.Slots.First(); !s.Slots.Has(w.Slot) {
			return replace(&w.Slot, slot)
		}
	}
	return nil
}

var _ = injectAfterRun("write.outlives_fewer_losses", func(t *testing.T, r *run) {
	for number := range r.opStates[:r.audits] {
		if f := &r.opStates[number]; r.Known.LookupWrite(f.dot) != nil && f.Write == f.dot {
			r.Known.LookupWrite(f.dot).Confirmations = 100
			of := r.Known.Replica(f.dot.Replica)
			of.Fixed, of.Finals = true, nil
			return
		}
	}
	t.Fatal("the run has no write")
})
