package invariants

import (
	"reflect"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

var _ = injectDuringRun("admin.decision_is_valid",
	keepConfiguration(view.Invite{}), keepConfiguration(view.Remove{}), keepConfiguration(view.AddMember{}), keepConfiguration(view.StartReshard{}),
	func(_ *run, o *harness.Observation) func() { // a declined request has an effect
		if d, ok := harness.DecisionOf(o); !ok || d.Result == view.Done {
			return nil
		}
		return replace(&o.After.Epoch, o.After.Epoch+1)
	},
	func(_ *run, o *harness.Observation) func() { // a member leaves without a request
		if _, ok := o.Entry.(view.Report); !ok || o.Before == o.After || !noderules.IsStaying(o.Before, o.After.Members[0].Address) {
			return nil
		}
		return replace(&o.After.Members[0].Leaving, true)
	})

var _ = injectDuringRun("removal.keeps_half_of_the_voters",
	func(_ *run, o *harness.Observation) func() { // a request ends all voters of a log
		if _, ok := harness.DecisionOf(o); !ok || o.Before.Logs[0].Stage != view.Serving {
			return nil
		}
		after := *o.After
		after.Ended = o.Before.Logs[0].Voters
		return replace(&o.After, &after)
	})

// keepConfiguration returns an injector that undoes the effect of a granted request of the same type as kind.
func keepConfiguration(kind view.Operation) injector {
	return func(_ *run, o *harness.Observation) func() {
		d, ok := harness.DecisionOf(o)
		if !ok || d.Result != view.Done || d.Epoch == o.Before.Epoch || reflect.TypeOf(d.Operation) != reflect.TypeOf(kind) {
			return nil
		}
		unchanged := *o.Before
		unchanged.Index = o.After.Index
		return replace(&o.After, &unchanged)
	}
}

var _ = injectDuringRun("administration",
	corruptAdminResponse(wire.OpInvite, wire.StatusDeclined, func(f *opState) { f.Status, f.Result = wire.StatusAnswered, view.Done }),
	corruptAdminResponse(wire.OpInvite, wire.StatusDeclined, func(f *opState) { f.Status = wire.StatusAnswered }),
	corruptAdminResponse(wire.OpInvite, wire.StatusDeclined, func(f *opState) { f.Member = "another" }),
	corruptAdminResponse(wire.OpInvite, wire.StatusDeclined, func(f *opState) { f.Since = f.Index }),
	corruptAdminResponse(wire.OpRemove, wire.StatusAnswered, func(f *opState) { f.Unfinished = true }),
	corruptAdminResponse(wire.OpReshard, wire.StatusAnswered, func(f *opState) { f.Status = wire.StatusRolledBack }),
	corruptAdminResponse(wire.OpReshard, wire.StatusRolledBack, func(f *opState) { f.Status = wire.StatusAnswered }),
	corruptAdminResponse(wire.OpReshard, wire.StatusAnswered, func(f *opState) { f.Status, f.Outcome, f.Index = wire.StatusNoMajority, harness.Refused, 0 }))

// corruptAdminResponse returns an injector that changes the first response with a status to a kind of admin request.
func corruptAdminResponse(op core.Op, status wire.Status, corrupt func(f *opState)) injector {
	return func(r *run, _ *harness.Observation) func() {
		for number := range r.plan {
			if f := &r.opStates[number]; r.plan[number].Op == op && f.Status == status && f.Index != 0 {
				undo := replace(f, *f)
				corrupt(f)
				return undo
			}
		}
		return nil
	}
}

// TestMembershipIsEffective checks that admin requests reach every kind of outcome and that they affect client sessions.
func TestMembershipIsEffective(t *testing.T) {
	tier.Slow(t)
	s := sweep(t, scenarioNamed("membership"), max(18, seeds(30))) // a share of fewer requests varies too much
	x := s.Stats
	if x.Admin < 15*s.Seeds || x.AdminDone*5 < x.Admin || x.AdminDeclined*20 < x.Admin || x.AdminRefused == 0 || x.AdminUnknown == 0 {
		t.Errorf("of the administrative requests too few end in one way: %+v", x)
	}
	if x.AdminWithheld == 0 || x.Lost == 0 || x.Lost*50 > x.Writes {
		t.Errorf("%d requests are withheld; %d of %d writes are lost", x.AdminWithheld, x.Lost, x.Writes)
	}
	if s.Seeds >= 30 && len(s.Unreached) > 8 {
		t.Errorf("situations never reached: %v", s.Unreached)
	}
}

// TestSeedsThatFoundBugs reruns seeds that once exposed bugs in the store.
func TestSeedsThatFoundBugs(t *testing.T) {
	for _, test := range []struct {
		seed uint64
		why  string
	}{
		{700000089690, "a node that passed a read on put retired replica ids back into the token, whose epoch it did not know yet"},
	} {
		if result := NewRunner(scenarioNamed("membership")).Run(test.seed); result.Verdict != lab.Holds {
			t.Errorf("seed %d: %s: %s", test.seed, test.why, result.Failure.Headline())
		}
	}
}

// TestSeedsWithFalseAlarms reruns seeds that once produced a false alarm or an undecided verdict.
func TestSeedsWithFalseAlarms(t *testing.T) {
	tier.Slow(t)
	for _, test := range []struct {
		seed uint64
		why  string
	}{
		{340799, "one step applied an invitation and the deletion after it"},
		{333522, "reshards whose outcome nobody was told of may have begun at any of many moments"},
		{253, "a node made a request before it knew how the last one had ended, and one step applied both"},
		{342202, "two of four voters lost their memory while it was open who the voters were"},
		{343178, "one voter of five was deleted, and two lost their memory before their votes were taken from them"},
		{701943, "the founding was forgotten, and there was a second one"},
		{705924, "likewise, with a founder that was wiped twice"},
		{10002447, "a leader sent heartbeats in a step that compacted its log afterwards"},
		{373383, "the only owner of a slot lost its memory after it had reported that it has all, and then the others gave the slot up"},
		{700000059811, "a node came back without a write that nobody had seen, and gave its name to another one, while only a dead node knew that its life had ended"},
	} {
		if result := NewRunner(scenarioNamed("membership")).Run(test.seed); result.Verdict != lab.Holds {
			t.Errorf("seed %d: %s: %s", test.seed, test.why, result.Failure.Headline())
		}
	}
}
