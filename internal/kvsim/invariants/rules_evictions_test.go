package invariants

import (
	"github.com/sequitur-kv/sequitur/core/consensus"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
)

// evictInstead returns an injector that changes an eviction which a leader has just appended.
func evictInstead(change func(r *run, s *harness.Server, a *noderules.AppendedEviction) func()) injector {
	return func(r *run, o *harness.Observation) func() {
		if a := harness.ProcessState[noderules.AppendedEviction](o.Server); a.Under != nil {
			return change(r, o.Server, a)
		}
		return nil
	}
}

var _ = injectWhereDetected("evicted.was_unreachable",
	evictInstead(func(_ *run, s *harness.Server, a *noderules.AppendedEviction) func() { return replace(&a.Life, s.Life) }),
	evictInstead(func(r *run, _ *harness.Server, _ *noderules.AppendedEviction) func() { // there were no faults
		return undoAll(replace(&r.Impact.Reports, r.World.Faults()[:0]), replace(&r.Impact.Reported, r.World.Events()))
	}))

var _ = injectWhereDetected("evicted.can_be_spared",
	evictInstead(func(_ *run, _ *harness.Server, a *noderules.AppendedEviction) func() { // its shard has one other owner
		s := a.Under.Shard(a.Under.Members[a.Under.MemberOf(a.Life)].Shard)
		if s == nil {
			return nil
		}
		return replace(&s.Serving, s.Serving[:1])
	}),
	evictInstead(func(_ *run, _ *harness.Server, a *noderules.AppendedEviction) func() { // it is the only voter of a log
		return replace(&a.Under.Logs[0].Voters, []view.IncarnationID{a.Life})
	}))

var _ = injectWhereDetected("evicted.has_no_vote",
	evictInstead(func(_ *run, s *harness.Server, a *noderules.AppendedEviction) func() {
		return replace(&s.Log.Voters, []consensus.ID{consensus.ID(a.Life)})
	}))

var _ = injectWhereDetected("settled.evicted_are_replaced",
	func(r *run, _ *harness.Observation) func() {
		return replace(&r.Known.Newest.Evicted, []view.IncarnationID{r.Servers[0].Life})
	})
