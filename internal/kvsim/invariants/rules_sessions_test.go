package invariants

import (
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

var _ = injectAfterRun("causal", func(_ *testing.T, r *run) {
	r.history.add(checker.Operation{Kind: checker.Read, Key: r.keys[0], Value: "never written", Version: "1.99999", Outcome: checker.Acknowledged}, 0, causal.Dot{})
})

var _ = injectDuringRun("read.follows_its_token", func(r *run, o *observation) func() {
	read := o.response.Status == wire.StatusFound || o.response.Status == wire.StatusNotFound
	if !read || r.isAudit(o.number) || r.oracle.latestCoveredWrite(r.keyIndex(r.plan[o.number].Key), r.opStates[o.number].need.Vector) == nil {
		return nil
	}
	return replace(&o.response.Clock, 0)
})

var _ = injectDuringRun("token.is_readable", func(r *run, o *observation) func() {
	if !r.oracle.founded {
		return nil
	}
	var meant causal.Context
	_, _, err := r.oracle.tokens.Merge(&meant, r.opStates[o.number].token+"x", nil, nil)
	return replace(&r.opStates[o.number].tokenErr, err)
})

var _ = injectDuringRun("answer.accepts_honest_tokens", func(_ *run, o *observation) func() {
	return replace(&o.response.Status, wire.StatusBadToken)
})

var _ = injectDuringRun("answer.tells_the_truth", responseInjectors()...)

func responseInjectors() []injector {
	on := func(status wire.Status, corrupt func(r *run, o *observation) func()) injector {
		return func(r *run, o *observation) func() {
			if o.response.Status != status || o.response.Dot == (causal.Dot{}) || !r.plan[o.number].Op.AppliesToKey() {
				return nil
			}
			return corrupt(r, o)
		}
	}
	return []injector{
		on(wire.StatusFound, func(_ *run, o *observation) func() { return replace(&o.response.Value, []byte("false")) }),
		on(wire.StatusFound, func(_ *run, o *observation) func() { return replace(&o.response.Dot, causal.Dot{}) }),
		on(wire.StatusFound, func(_ *run, o *observation) func() { return replace(&o.response.Dot.Seq, 1<<40) }),
		on(wire.StatusFound, func(_ *run, o *observation) func() { return replace(&o.response.Clock, o.response.Clock+1) }),
		on(wire.StatusFound, func(r *run, o *observation) func() {
			return replace(&r.oracle.lookupWrite(o.response.Dot).key, "other")
		}),
		on(wire.StatusFound, func(_ *run, o *observation) func() { return replace(&o.response.Status, wire.StatusNotFound) }),
		on(wire.StatusNotFound, func(_ *run, o *observation) func() { return replace(&o.response.Status, wire.StatusFound) }),
		on(wire.StatusCreated, func(r *run, o *observation) func() {
			return replace(&r.oracle.lookupWrite(o.response.Dot).operation, o.number+1)
		}),
	}
}

var _ = injectDuringRun("answer.refused_did_not_run", func(r *run, o *observation) func() {
	if r.oracle.dotOf[o.number] == (causal.Dot{}) {
		return nil
	}
	return replace(&o.response.Status, wire.StatusOverloaded)
})

var _ = injectDuringRun("refusal.is_final", func(r *run, o *observation) func() {
	return replace(&r.opStates[o.newWrite.operation].outcome, refused)
})

var _ = injectDuringRun("token.is_request_and_version", tokenInjectors()...)

func tokenInjectors() []injector {
	on := func(corrupt func(r *run, o *observation) func()) injector {
		return func(r *run, o *observation) func() {
			if !o.response.Status.Succeeded() || !r.plan[o.number].Op.AppliesToKey() {
				return nil
			}
			return corrupt(r, o)
		}
	}
	return []injector{
		on(func(_ *run, o *observation) func() { return replace(&o.token.Clock, o.token.Clock+1) }),
		on(func(r *run, o *observation) func() {
			if r.oracle.lookupWrite(o.response.Dot) == nil || r.opStates[o.number].tombstoneDropped { // a later epoch is allowed if the key is absent
				return nil
			}
			return replace(&o.token.Epoch, o.token.Epoch+1)
		}),
		on(func(_ *run, o *observation) func() { return replace(&o.token.Vector, withNextWrite(o.token.Vector, 1)) }),
	}
}

var _ = injectDuringRun("clock.above_its_past", timestampInjectors()...)

func timestampInjectors() []injector {
	return []injector{
		func(r *run, o *observation) func() { // the timestamp is not above the token's
			return replace(&r.opStates[o.accepted.Request-1].need.Clock, o.newWrite.context.Clock)
		},
		func(r *run, o *observation) func() { // the context does not include the token
			return replace(&r.opStates[o.accepted.Request-1].need.Vector, withNextWrite(o.newWrite.context.Vector, 1))
		},
		func(r *run, o *observation) func() { // the timestamp is not above that of a dependency
			for _, past := range o.newWrite.context.Vector {
				if past != o.accepted.Dot {
					return replace(&r.oracle.lookupWrite(past).order.clock, o.newWrite.context.Clock)
				}
			}
			return nil
		},
		func(_ *run, o *observation) func() { // a dependency was never written
			return replace(&o.newWrite.context.Vector, withNextWrite(o.newWrite.context.Vector, 99))
		},
	}
}

var _ = injectDuringRun("write.has_the_copies_it_wants", moveWriteToOtherShard)

// moveWriteToOtherShard moves a confirmed write to a slot of another shard, whose replicas do not have it.
func moveWriteToOtherShard(r *run, o *observation) func() {
	w := r.oracle.lookupWrite(o.response.Dot)
	if w == nil || r.plan[o.number].Copies != core.CopiesMajority || o.response.Status < wire.StatusCreated || o.response.Status > wire.StatusDeleted {
		return nil
	}
	for _, s := range o.server.machine.Configuration().Shards {
		if slot, _ := s.Slots.First(); !s.Slots.Has(w.slot) {
			return replace(&w.slot, slot)
		}
	}
	return nil
}

var _ = injectAfterRun("write.outlives_fewer_losses", func(t *testing.T, r *run) {
	for number := range r.opStates[:r.audits] {
		if f := &r.opStates[number]; r.oracle.lookupWrite(f.dot) != nil {
			setMapEntry(runState[confirmedCopies](r), int32(number), 100)
			of := r.oracle.replica(f.dot.Replica)
			of.fixed, of.finals = true, nil
			return
		}
	}
	t.Fatal("the run has no write")
})
