package invariants

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// runWithFaults runs a seed with the given faults in addition to its own.
func runWithFaults(t *testing.T, r *Runner, seed uint64, faults string) lab.Result {
	t.Helper()
	schedule := r.scenario.Schedule(netsim.Seed(seed))
	added, err := netsim.ParseSchedule(faults, r.scenario.nodeNames())
	if err != nil {
		t.Fatal(err)
	}
	return r.RunWith(seed, Options{Schedule: append(schedule, added...)})
}

// losses lists faults that destroy something, with the tier that they need, and the reason for a recovery, if any.
var losses = []struct {
	faults string
	tier   harness.Tier
	ruin   string
}{
	{"at 40s kill n1", harness.Safety, ""},
	{"at 40s kill n2,n5", harness.Safety, ""},
	{"at 40s for 2s wipe n4", harness.Safety, ""},
	{"at 20s for 1s wipe n4\nat 40s for 1s wipe n5", harness.Safety, ""},
	{"at 40s for 1s wipe n4\nat 40.5s for 1s wipe n5", harness.Disaster, ""},
	{"at 40s for 2s wipe n4..n6", harness.Disaster, ""},
	{"at 40s for 2s false-sync n1", harness.Disaster, ""},
	{"at 40s kill n1..n6", harness.Disaster, "every node that knew of the cluster is dead or has lost its data, so the operator stopped the cluster at 40 s"},
	{"at 40s for 2s wipe n1..n6", harness.Disaster, "every node that knew of the cluster"},
	{"at 40s for 2s wipe n1..n5\nat 45s kill n6", harness.Disaster, "every node that knew of the cluster"},
	{"at 10ms kill n3", harness.Disaster, "no cluster has formed"},
	{"at 40s for 2s wipe n1..n4", harness.Disaster, "too many voters have lost their data"},
	{"at 40s kill n2,n4,n6", harness.Disaster, "so the operator stopped the cluster at 80 s"},
	{"at 40s kill n1..n3", harness.Disaster, "n1 is dead and cannot be removed"},
}

// runWithOnly runs a seed with the given faults instead of its own.
func runWithOnly(t *testing.T, r *Runner, faults string) lab.Result {
	t.Helper()
	schedule, err := netsim.ParseSchedule(faults, r.scenario.nodeNames())
	if err != nil {
		t.Fatal(err)
	}
	result := r.RunWith(1, Options{Schedule: schedule})
	if result.Verdict != lab.Holds {
		t.Errorf("%s: %s", faults, result.Failure.Headline())
	}
	return result
}

// TestTierFollowsFromFaults checks the tier of a run that names none, and when its operator recovers the cluster.
func TestTierFollowsFromFaults(t *testing.T) {
	for _, test := range losses {
		r := NewRunner(Standard())
		result := runWithOnly(t, r, test.faults)
		if r.run.Tier() != test.tier || result.Tally.At("tier "+test.tier.String(), 0) != 1 {
			t.Errorf("%s: got the tier %s, want %s", test.faults, r.run.Tier(), test.tier)
		}
		if !strings.Contains(result.Ruin, test.ruin) || test.ruin == "" && result.Ruin != "" {
			t.Errorf("%s: got the damage %q, want %q", test.faults, result.Ruin, test.ruin)
		}
	}
}

// TestSafetySkipsDisasters checks that a safety run skips a fault only if it must, and keeps its final checks.
func TestSafetySkipsDisasters(t *testing.T) {
	tier.Slow(t)
	for _, test := range losses {
		r := NewRunner(scenarioNamed("standard+safety"))
		result := runWithOnly(t, r, test.faults)
		skipped := slices.ContainsFunc(result.Faults, func(f netsim.FaultReport) bool { return f.Effect.Kind == 0 })
		if isReported := len(result.Tier) > 1 && strings.HasPrefix(result.Tier[1], `skipped "at `); isReported != skipped {
			t.Errorf("%s: the result describes its tier as %q", test.faults, result.Tier)
		}
		if skipped != (test.tier == harness.Disaster) || r.run.Tier() != harness.Safety || r.run.Impact.MayNeedRecovery || result.Ruin != "" {
			t.Errorf("%s: skipped a fault: %t; tier %s; damage %q", test.faults, skipped, r.run.Tier(), result.Ruin)
		}
	}
}

// TestSafetySkipsRemoval checks that an operator does not remove a member whose vote is needed after a loss.
func TestSafetySkipsRemoval(t *testing.T) {
	for faults, want := range map[string]uint64{"at 1s kill n7\nat 10s kill n1,n4": 1, "at 1s kill n7": 0} {
		capsule, err := parseCapsule("capsule 1\nscenario standard+administration+safety\nseed 1\nexpect holds\nfaults\n" + faults +
			"\noperations\nat 20s G-1 n2 remove n3 within 5s\n")
		if err != nil {
			t.Fatal(err)
		}
		s := capsule.System.(scenarioSystem).Scenario
		s.Shards = 1
		s.Administration.LeastMembers = 1
		result := NewRunner(s).Replay(&capsule.Case, lab.Options{})
		if got := result.Tally.At("faults and removals outside the tier", 0); result.Verdict != lab.Holds || got != want {
			t.Errorf("%q: %d were skipped, want %d; %v", faults, got, want, result.Failure)
		}
	}
}

// TestShardIsRebuiltOnSlowDisks checks that a cluster settles after it has lost half of its voters, and with them
// a whole shard. That takes dozens of entries of the configuration log, each of which waits for syncs of up to 400 ms.
func TestShardIsRebuiltOnSlowDisks(t *testing.T) {
	s := scenarioNamed("disks+listings+wrong-clock+echoes+stops+parts+storm+own-clocks+read-faults+disaster")
	faults, err := netsim.ParseSchedule(`at 32.7s for 10ms crash n5
		at 2.5s for 58s loss 1/3 n2..n6 -> n1..n6
		at 33.2s for 1.1s wipe n4
		at 33s for 600ms wipe n5
		at 32.815s for 70ms wipe n6`, s.nodeNames())
	if err != nil {
		t.Fatal(err)
	}
	const seed = 27108423883
	if s.ChooseDiskModel(seed).Sync.Max <= harness.LongSync {
		t.Fatal("the seed no longer has the slowest disks")
	}
	result := NewRunner(s).RunWith(seed, Options{Plan: []Operation{}, Schedule: faults})
	if result.Verdict != lab.Holds || result.Ruin != "" {
		t.Errorf("got %v with the damage %q", result.Failure, result.Ruin)
	}
}

// TestStuckClusterNeedsADisaster checks that the operator does not recover a cluster that should have survived.
func TestStuckClusterNeedsADisaster(t *testing.T) {
	s := scenarioNamed("standard+disaster")
	// The wipes could have exceeded the guarantees, but the cluster has overcome them.
	faults, err := netsim.ParseSchedule("at 0s for 1ms wipe n1,n4\nat 10s kill n2", s.nodeNames())
	if err != nil {
		t.Fatal(err)
	}
	tooShortToRepair := lab.Phases{ChaosEnd: 12 * second, Settled: 14 * second, End: 25 * second}
	result := NewRunner(s).RunWith(1, Options{Plan: []Operation{}, Schedule: faults, Phases: tooShortToRepair})
	if result.Failure.Rule() != "settled.configurations_agree" || result.Ruin != "" {
		t.Errorf("got %v with the damage %q", result.Failure, result.Ruin)
	}
}

// TestRecoveryMustKeepValues checks that a recovery fails if it drops a value that a remaining disk had.
func TestRecoveryMustKeepValues(t *testing.T) {
	r := NewRunner(Standard())
	runWithOnly(t, r, "at 40s kill n2,n4,n6")
	s := r.run.Servers[0]
	s.Machine = finished(t).Servers[0].Machine // it has later values than the disk
	r.run.Known.Writes = nil
	r.run.Known.Newest = s.Machine.Configuration()
	if err := ruleNamed("recovery.serves").Check(r.run.Run, nil); err == nil || !strings.Contains(err.Error(), "nor a later one was recovered") {
		t.Errorf("got %v", err)
	}
}

var _ = injectAfterRun("recovery.serves", func(_ *testing.T, r *run) {
	r.Impact.Abandoned = "the test says so"
	r.plan = nil // no request has written the recovered values
})

var _ = injectAfterRun("settled.values_are_equal", addUnreplicatedWrite)

var _ = injectDuringRun("read.was_written", func(r *run, o *harness.Observation) func() {
	if o.Call.Request.Op != wire.OpGet || o.Status() != wire.StatusFound {
		return nil
	}
	value := o.Response.Value
	r.Impact.DiskLied = true
	o.Response.Value = []byte(`"invented"`)
	return func() {
		r.Impact.DiskLied = false
		o.Response.Value = value
	}
})

// TestUnrecoverableFalseAlarms reruns sequences of losses that once caused false alarms.
func TestUnrecoverableFalseAlarms(t *testing.T) {
	for _, test := range []struct {
		seed        uint64
		faults, why string
	}{
		{256, "at 9516ms for 4994ms wipe n2,n3\nat 9853ms for 4611ms wipe n1..n3\nat 17227ms for 4403ms wipe n2,n4,n6\nat 28793ms for 1072ms wipe n3,n4",
			"most of four voters lost their disks while the set of voters was changing"},
		{399, "at 16194ms for 4550ms wipe n3\nat 18767ms kill n1,n4\nat 19368ms kill n3,n6",
			"questions for keys that wait in vain keep a question for their number out"},
		{433, "at 26224ms for 2219ms wipe n2,n3\nat 33174ms for 4611ms wipe n6\nat 38933ms for 5071ms wipe n1\nat 48079ms kill n2,n5,n6",
			"nobody served a shard when nothing could be decided any more"},
		{10084, "at 21321ms for 3856ms wipe n1..n3\nat 31145ms for 2406ms wipe n2,n4,n6\nat 39707ms kill n1..n3\nat 43732ms for 3896ms wipe n1,n3",
			"the last learner of a shard that nobody served is dead"},
	} {
		result := runWithFaults(t, NewRunner(Standard()), test.seed, test.faults)
		if result.Verdict != lab.Holds || result.Ruin == "" {
			t.Errorf("seed %d: %s: %v, %q", test.seed, test.why, result.Failure, result.Ruin)
		}
	}
}

// TestTheDeadAreDeleted checks that permanently dead nodes are removed even in a scenario without operators.
func TestTheDeadAreDeleted(t *testing.T) {
	r := NewRunner(Standard())
	runWithFaults(t, r, 1, "at 40s kill n2")
	if c := r.run.Known.Newest; c.MemberAt("n2") >= 0 || len(c.Members) != 5 {
		t.Errorf("left are %v", r.run.expectedView())
	}
	if plain := r.Run(1); shell.StatsOf(&plain).Admin+shell.StatsOf(&plain).AdminWithheld != 0 || r.run.World.Len() != 12 {
		t.Errorf("somebody administers a store that nothing happens to: %+v", shell.StatsOf(&plain))
	}
}

// TestSavedByAMessage checks that a write survives the immediate wipe of its node if a message carrying it is in
// flight.
func TestSavedByAMessage(t *testing.T) {
	s := Standard()
	s.Audits = 0 // one write is enough
	faults, err := netsim.ParseSchedule("at 4.2s for 100ms clog n3 -> n1,n2\nat 4.25s for 10ms wipe n3", s.nodeNames())
	if err != nil {
		t.Fatal(err)
	}
	plan := []Operation{{Number: 32, At: 4200 * netsim.Millisecond, Node: 2, Op: wire.OpPut, Key: "k4", Value: `"A"`, Timeout: 6 * netsim.Second}}
	r := NewRunner(s)
	result := r.RunWith(3193, Options{Plan: plan, Schedule: faults, Phases: lab.Phases{ChaosEnd: 6 * netsim.Second, Settled: 26 * netsim.Second, End: 36 * netsim.Second}})
	if result.Verdict != lab.Holds || shell.StatsOf(&result).Writes != 1 || shell.StatsOf(&result).Lost != 0 {
		t.Errorf("%v, %+v", result.Failure, shell.StatsOf(&result))
	}
}
