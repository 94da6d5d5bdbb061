package invariants

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// found sweeps until the first real failure, obtained by checking linearizability, which the store does not
// guarantee.
var found = sync.OnceValue(func() Sweep {
	return RunSweep(context.Background(), linearizable(), lab.SweepOptions{First: 1, Last: 50, FirstFailure: true})
})

func linearizable() Scenario {
	scenario := Standard()
	scenario.Linearizable = true
	return scenario
}

// failing returns the capsule of that failure.
func failing(t *testing.T) lab.Capsule {
	t.Helper()
	swept, scenario := found(), linearizable()
	if len(swept.Failures) == 0 || swept.Failures[0].Failure.Kind != lab.KindLinearizability {
		t.Fatalf("no history of 50 seeds is found not to be linearizable: %+v", swept.Failures)
	}
	return lab.NewCapsule(scenario.System(), &swept.Failures[0])
}

// least returns the shrunk form of that capsule.
var least = sync.OnceValues(func() (lab.ShrinkResult, error) {
	scenario := linearizable()
	return lab.Shrink(lab.NewCapsule(scenario.System(), &found().Failures[0]), lab.ShrinkOptions{})
})

// TestShrunkIsMinimal checks that the shrunk capsule violates the same rule, and no longer does if any element is
// removed.
func TestShrunkIsMinimal(t *testing.T) {
	tier.Slow(t)
	c := failing(t)
	one, err := least()
	if err != nil {
		t.Fatal(err)
	}
	many, err := lab.Shrink(c, lab.ShrinkOptions{Workers: 3})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(one.Capsule, many.Capsule); diff != "" || one.Runs != many.Runs {
		t.Errorf("the result depends on the number of workers (%d and %d runs): %s", one.Runs, many.Runs, diff)
	}
	small := one.Capsule
	if n := len(small.Faults) + len(small.Operations); n > 8 || small.Rule != c.Rule || small.Verdict != lab.Violated || !one.Complete {
		t.Errorf("%d elements are left:\n%s", n, small.Format())
	}
	result := small.Run(nil)
	if small.DescribeMismatch(&result, false) != "" {
		t.Errorf("it replays differently: %s", small.DescribeMismatch(&result, false))
	}
	cast := small.System.Cast()
	for i := range small.Operations {
		less := small
		less.Operations = slices.Delete(slices.Clone(less.Operations), i, i+1)
		if result := less.Run(nil); result.Failure.Rule() == c.Rule {
			t.Errorf("%s can be left out", small.Operations[i].Name(&cast))
		}
	}
	for i := range small.Faults {
		less := small
		less.Faults = slices.Delete(slices.Clone(less.Faults), i, i+1)
		if result := less.Run(nil); result.Failure.Rule() == c.Rule {
			t.Errorf("fault %d can be left out", i+1)
		}
	}
}

// TestStory checks that the failure trace is in time order and ends with the violation.
func TestStory(t *testing.T) {
	tier.Slow(t)
	failing(t)
	shrunk, err := least()
	if err != nil {
		t.Fatal(err)
	}
	story := shrunk.Result.Story
	if len(story) < 2 {
		t.Fatalf("a short story: %+v", story)
	}
	for i, s := range story {
		if last := i == len(story)-1; last != (s.Mark != "") || s.Text == "" || i > 0 && s.At < story[i-1].At {
			t.Errorf("sentence %d of %d: %+v", i+1, len(story), s)
		}
	}
	if last := story[len(story)-1]; last.Mark != "violates linearizability" || !strings.Contains(last.Text, ": ") {
		t.Errorf("it ends with %+v", last)
	}
	if plain := NewRunner(Standard()).Run(1); plain.Story != nil {
		t.Error("a story that nobody asked for")
	}
}

// TestTraceOfConditionalWrites checks that a trace does not show a failed condition as a successful write.
func TestTraceOfConditionalWrites(t *testing.T) {
	c, err := parseCapsule(`capsule 1
scenario contended
seed 1
expect holds
faults
operations
at 5s A-0 n1 put k0 "a" within 3s if-none
at 6s B-0 n2 put k0 "b" within 3s if-none
`)
	if err != nil {
		t.Fatal(err)
	}
	var trace string
	for _, entry := range c.System.Runner().Replay(&c.Case, lab.Options{Tell: true}).Story {
		trace += fmt.Sprintln(entry.Text, entry.Why)
	}
	for _, want := range []string{"if it holds", "a quorum has committed", `condition failed, found "a"`} {
		if !strings.Contains(trace, want) {
			t.Errorf("the trace lacks %q: %s", want, trace)
		}
	}
}

// shortSettling returns phases that leave no time to remove a permanently dead node.
func shortSettling() lab.Phases {
	p := Standard().Phases
	p.Settled = p.ChaosEnd + 5*netsim.Second
	return p
}

// TestShrinkWithoutOperations checks that a failure to settle shrinks to no operations and a single dead node that is
// still a member.
func TestShrinkWithoutOperations(t *testing.T) {
	s := Standard()
	c := lab.Capsule{System: s.System(), Case: s.System().Draw(3)}
	c.Phases = shortSettling()
	c.Faults = append(c.Faults, netsim.Fault{Kind: netsim.Kill, At: 30 * netsim.Second, Nodes: netsim.Nodes(1, 4)})
	expectRun(t, &c, "settled.configurations_agree")
	shrunk, err := lab.Shrink(c, lab.ShrinkOptions{Workers: 2})
	if err != nil {
		t.Fatal(err)
	}
	small := shrunk.Capsule
	if len(small.Operations) != 0 || len(small.Faults) != 1 || small.Faults[0].Kind != netsim.Kill || small.Faults[0].Nodes.Len() != 1 {
		t.Errorf("left is\n%s", small.Format())
	}
	if small.Faults[0].At > 5*netsim.Second || small.End > 50*netsim.Second {
		t.Errorf("it takes long:\n%s", small.Format())
	}
}

// expectRun runs a capsule, which must violate the given rule, and sets its expectation to the result.
func expectRun(t *testing.T, c *lab.Capsule, rule string) {
	t.Helper()
	result := c.Run(nil)
	if result.Failure.Rule() != rule {
		t.Fatal(result.Failure)
	}
	c.Expect(&result)
}

// TestShrinkTriggeredFault checks that shrinking keeps a fault's trigger probe and simplifies the rest of the
// trigger.
func TestShrinkTriggeredFault(t *testing.T) {
	tier.Long(t)
	s := Standard()
	faults, err := netsim.ParseSchedule(`when 2nd lww.concurrent_loser_dropped at n1..n6 then after 20s kill n4,met
		when what.never.happens then pause met for 1s`, s.nodeNames())
	if err != nil {
		t.Fatal(err)
	}
	c := lab.Capsule{System: s.System(), Case: s.System().Draw(2)}
	c.Phases, c.Faults = shortSettling(), faults
	expectRun(t, &c, "settled.configurations_agree")
	shrunk, err := lab.Shrink(c, lab.ShrinkOptions{Workers: 2, Events: 4_000_000})
	if err != nil {
		t.Fatal(err)
	}
	small := shrunk.Capsule
	if len(small.Faults) != 1 {
		t.Fatalf("left is\n%s", small.Format())
	}
	f := &small.Faults[0]
	when := netsim.Trigger{Probe: "lww.concurrent_loser_dropped", After: f.When.After}
	if f.When != when || when.After > 5*netsim.Second || f.Nodes&netsim.Met != 0 || f.Nodes.Len() != 1 {
		t.Errorf("left is\n%s", small.Format())
	}
	told := slices.IndexFunc(shrunk.Result.Story, func(s lab.TraceEntry) bool {
		return strings.Contains(s.Text, " reaches lww.concurrent_loser_dropped, n") && strings.HasSuffix(s.Text, "crashed and never came back")
	})
	if began := shrunk.Result.Faults[0].Began; told < 0 || began == 0 || shrunk.Result.Story[told].At != began {
		t.Errorf("the fault began at %v, its story is %+v", began, shrunk.Result.Story)
	}
	again, err := parseCapsule(small.Format())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(small, again); diff != "" {
		t.Errorf("it reads back differently: %s", diff)
	}
}

func TestNothingToShrink(t *testing.T) {
	scenario := Standard()
	result := NewRunner(scenario).Run(1)
	if _, err := lab.Shrink(lab.NewCapsule(scenario.System(), &result), lab.ShrinkOptions{}); !errors.Is(err, lab.ErrNothingToShrink) {
		t.Errorf("what holds shrinks: %v", err)
	}
	fails, holds := failing(t), lab.NewCapsule(scenario.System(), &result)
	for _, test := range []struct {
		capsule lab.Capsule
		verdict lab.Verdict
		rule    string
		want    string
	}{
		{holds, lab.Violated, "monotonic reads", `expects "violated monotonic reads", but the run passes`},
		{holds, lab.Holds, "", "expects no violation, and the run has none"},
		{fails, lab.Holds, "", `expects "holds", but the result is "violated linearizability"; to shrink that failure, change the line to "expect violated linearizability"`},
		{fails, lab.Violated, "monotonic reads", `expects "violated monotonic reads", but the result is "violated linearizability"; to shrink that`},
	} {
		c := test.capsule
		c.Verdict, c.Rule = test.verdict, test.rule
		_, err := lab.Shrink(c, lab.ShrinkOptions{})
		if !errors.Is(err, lab.ErrNothingToShrink) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v, want %s", err, test.want)
		}
	}
}

// TestShrinkingEnds checks that shrinking with too small a budget still returns a failing capsule.
func TestShrinkingEnds(t *testing.T) {
	c := failing(t)
	shrunk, err := lab.Shrink(c, lab.ShrinkOptions{Events: 50_000})
	if err != nil {
		t.Fatal(err)
	}
	if shrunk.Complete || shrunk.Capsule.Rule != c.Rule || shrunk.Runs > 100 {
		t.Errorf("complete %t after %d runs, %q", shrunk.Complete, shrunk.Runs, shrunk.Capsule.Rule)
	}
}

// TestTraceOmitsUnstartedFaults checks that the trace omits faults that never started.
func TestTraceOmitsUnstartedFaults(t *testing.T) {
	s := Standard()
	faults, err := netsim.ParseSchedule("when what.never.happens then crash met for 2s\nat 0s for 2s pause n1\nat 61s for 2s pause n2", s.nodeNames())
	if err != nil {
		t.Fatal(err)
	}
	result := NewRunner(s).RunWith(1, Options{Plan: []Operation{}, Schedule: faults, Options: lab.Options{Tell: true}})
	if len(result.Story) != 1 || result.Story[0].Text != "n1 is paused for 2 s" {
		t.Errorf("%+v", result.Story)
	}
	if shell.StatsOf(&result).Idle != 2 || shell.StatsOf(&result).Faults != 1 {
		t.Errorf("%+v", shell.StatsOf(&result))
	}
}
