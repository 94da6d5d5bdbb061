package invariants

import (
	"context"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// brief returns a short scenario for testing the sweep itself.
func brief() Scenario {
	s := Standard()
	s.Workload.Operations, s.Workload.To = 12, 5*netsim.Second
	s.Faults.Count, s.Lags.Count = 2, 0
	s.ChaosEnd, s.Settled, s.End = 6*netsim.Second, 20*netsim.Second, 28*netsim.Second
	s.RequiredProbes = nil
	return s
}

func TestSweepDoesNotDependOnWorkers(t *testing.T) {
	one := RunSweep(context.Background(), brief(), lab.SweepOptions{First: 7, Last: 26})
	many := RunSweep(context.Background(), brief(), lab.SweepOptions{First: 7, Last: 26, Workers: 3})
	if one.Seeds != 20 || one.Progress != many.Progress || one.Stats != many.Stats || !slices.Equal(one.Probes, many.Probes) {
		t.Errorf("one worker: %+v\nthree: %+v", one, many)
	}
	if one.Verdict() != lab.Holds {
		t.Errorf("the verdict is %v", one.Verdict())
	}
}

// TestUnreachedProbeIsUndecided checks that a long enough sweep is undecided if it misses a required probe.
func TestUnreachedProbeIsUndecided(t *testing.T) {
	s := brief()
	s.RequiredProbes = []core.Probe{"never.met"}
	short := RunSweep(context.Background(), s, lab.SweepOptions{First: 1, Last: 3})
	if short.Verdict() != lab.Holds || !slices.Equal(short.Unreached, []string{"never.met"}) {
		t.Errorf("a short sweep is %v, unreached %v", short.Verdict(), short.Unreached)
	}
	long := short
	long.Seeds, long.Passed = 500, 500
	if long.Verdict() != lab.Undecided {
		t.Errorf("a long sweep is %v", long.Verdict())
	}
	long.Failed = 1
	if long.Verdict() != lab.Violated {
		t.Errorf("a sweep with a violation is %v", long.Verdict())
	}
}

func TestInterruptedSweepIsUndecided(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	s := RunSweep(ctx, brief(), lab.SweepOptions{First: 1, Last: 1000, Workers: 2})
	if !s.Interrupted || s.Seeds == 0 || s.Seeds > 2 || s.Verdict() != lab.Undecided {
		t.Errorf("%d seeds, interrupted %t, verdict %v", s.Seeds, s.Interrupted, s.Verdict())
	}
	if empty := RunSweep(ctx, brief(), lab.SweepOptions{First: 5, Last: 4}); empty.Verdict() == lab.Holds {
		t.Error("a sweep of nothing holds")
	}
}

// TestMessageStormIsDetected checks that a run that never becomes quiet ends with a violation.
func TestMessageStormIsDetected(t *testing.T) {
	s := brief()
	s.MaxEvents = 200
	result := NewRunner(s).Run(1)
	if result.Verdict != lab.Violated || result.Failure.Name != "world.is_quiet" || result.Events > 201 {
		t.Errorf("%v after %d events: %v", result.Verdict, result.Events, result.Failure)
	}
}

// TestDroppedOperationDisturbsOnlyItself checks that a plan still runs with one operation removed, and that passing a
// seed's own plan reproduces its run.
func TestDroppedOperationDisturbsOnlyItself(t *testing.T) {
	s := brief()
	plan := s.Workload.Plan(3, s.Servers, Keys(s.Workload.Keys), nil)
	fewer := slices.Delete(slices.Clone(plan), 4, 5)
	result := NewRunner(s).RunWith(3, Options{Plan: fewer})
	if result.Verdict != lab.Holds || result.Operations != len(plan)-1 {
		t.Errorf("%v with %d of %d operations", result.Verdict, result.Operations, len(plan))
	}
	if again := NewRunner(s).RunWith(3, Options{Plan: plan}); again.Digest != NewRunner(s).Run(3).Digest {
		t.Error("the plan of a seed, given, is another run than the seed")
	}
}

// TestScheduleCanBeGiven checks that passing a seed's own schedule reproduces its run, and that an empty schedule
// does not.
func TestScheduleCanBeGiven(t *testing.T) {
	s := brief()
	drawn := NewRunner(s).Run(5)
	given := NewRunner(s).RunWith(5, Options{Schedule: s.Schedule(5)})
	none := NewRunner(s).RunWith(5, Options{Schedule: netsim.Schedule{}})
	if drawn.Digest != given.Digest || drawn.Digest == none.Digest || shell.StatsOf(&none).Faults != 0 {
		t.Errorf("digests %016x drawn, %016x given, %016x without", drawn.Digest, given.Digest, none.Digest)
	}
}

// TestOverlap checks that an operation overlaps only faults that were active and had an effect. A kill stays active
// forever.
func TestOverlap(t *testing.T) {
	report := netsim.FaultReport{Effect: netsim.Fault{Kind: netsim.Crash}, Began: 2 * netsim.Second, Ended: 4 * netsim.Second, Touched: 1}
	for _, test := range []struct {
		kind           netsim.FaultKind
		from, to       netsim.Time
		touched        uint64
		ended, overlap bool
	}{
		{netsim.Crash, 1, 3, 1, true, true},
		{netsim.Crash, 3, 5, 1, true, true},
		{netsim.Crash, 3, 5, 0, true, false},
		{netsim.Crash, 0, 1, 1, true, false},
		{netsim.Crash, 5, 6, 1, true, false},
		{netsim.Kill, 5, 6, 1, false, true},
		{netsim.Kill, 0, 1, 1, false, false},
	} {
		r := report
		r.Effect.Kind, r.Touched = test.kind, test.touched
		if !test.ended {
			r.Ended = 0
		}
		f := opState{Call: harness.Call{Invoked: test.from * netsim.Second, Returned: test.to * netsim.Second}}
		if got := overlapsFault(&f, []netsim.FaultReport{r}); got != test.overlap {
			t.Errorf("%+v: overlaps %t", test, got)
		}
	}
}

// Sweep is the result of a sweep, with the store's statistics.
type Sweep struct {
	lab.SweepResult
	Stats shell.Stats
}

// RunSweep runs a range of seeds.
func RunSweep(ctx context.Context, s Scenario, options lab.SweepOptions) Sweep {
	total := Sweep{}
	options.Each = func(r *lab.Result) { total.Stats.Add(shell.StatsOf(r)) }
	total.SweepResult = lab.Sweep(ctx, s.System(), options)
	return total
}
