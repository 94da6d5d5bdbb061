package invariants

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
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

// TestUnrecoverableFaults checks that unrecoverable damage is reported in the result and not as a violation, and
// that recoverable damage is checked as usual.
func TestUnrecoverableFaults(t *testing.T) {
	for _, test := range []struct{ faults, ruin string }{
		{"at 40s kill n1", ""},
		{"at 40s kill n2,n5", ""},
		{"at 40s for 2s wipe n4", ""},
		{"at 40s for 2s wipe n4..n6", ""},
		{"at 40s kill n1..n6", "every node that knew of the cluster was dead or had lost its data at 40 s: the run is checked up to that time"},
		{"at 40s for 2s wipe n1..n6", "every node that knew of the cluster"},
		{"at 40s for 2s wipe n1..n5\nat 45s kill n6", "every node that knew of the cluster"},
		{"at 10ms kill n3", "an initial member died before bootstrap"},
		{"at 40s for 2s wipe n1..n4", "4 of 6 voters are permanently lost"},
		{"at 40s kill n2,n4,n6", "3 of 6 voters are permanently lost"},
		{"at 40s kill n1..n3", "no remaining node serves shard 1"},
	} {
		r := NewRunner(Standard())
		for seed := range seeds(5) {
			result := runWithFaults(t, r, seed, test.faults)
			if result.Verdict != lab.Holds {
				t.Errorf("seed %d, %s: %s", seed, test.faults, result.Failure.Headline())
			}
			if !strings.Contains(result.Ruin, test.ruin) || test.ruin == "" && result.Ruin != "" {
				t.Errorf("seed %d, %s: %q", seed, test.faults, result.Ruin)
			}
			if len(r.run.history.operations) == 0 && test.faults != "at 10ms kill n3" {
				t.Errorf("seed %d, %s: no history is left to judge", seed, test.faults)
			}
		}
	}
}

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

// TestUnrecoverableRunIsStillChecked checks that the rules for a settled cluster still detect violations after half of the
// nodes are lost.
func TestUnrecoverableRunIsStillChecked(t *testing.T) {
	for _, rule := range rules {
		if rule.At != harness.AtSettled {
			continue
		}
		switch rule.Name { // see TestEveryWreckIsNoticed
		case "settled.all_formed":
			continue // a node without its data cannot rejoin such a cluster
		case "settled.nodes_say_what_is_so", "settled.voters_are_complete":
			continue // peers are down, and cannot be removed
		case "loss.has_a_cause":
			continue // the kills are a cause
		case "restore.ends", "restore.brings_everything", "settled.is_upgraded", "settled.evicted_are_replaced":
			continue // this scenario has no backups, no upgrade and no automatic replacement
		}
		s := Standard()
		s.Audits = 0 // check the state as it was when the cluster settled
		r := NewRunner(s)
		if result := runWithFaults(t, r, 1, "at 40s kill n4..n6"); result.Verdict != lab.Holds || result.Ruin == "" {
			t.Fatalf("%v, %q", result.Failure, result.Ruin)
		}
		if r.run.IsConfigChangeStuck() {
			t.Fatal("a change is under way, so that less is judged")
		}
		if err := rule.Check(r.run.Run, nil); err != nil {
			t.Fatalf("%s fails: %v", rule.Name, err)
		}
		finalInjectorOf[rule.Name](t, r.run)
		if rule.Check(r.run.Run, nil) == nil {
			t.Errorf("%s does not detect an injected violation", rule.Name)
		}
	}
}

// TestAuditExemptions checks that audit requests are exempt only if they depend on lost state.
func TestAuditExemptions(t *testing.T) {
	r := NewRunner(Standard())
	runWithFaults(t, r, 1, "at 40s kill n4..n6")
	x := r.run
	excused, judged := 0, 0
	for number := x.audits; int(number) < len(x.plan); number++ {
		switch {
		case x.needsLostState(number, 0):
			excused++
		case x.opStates[number].Outcome != harness.Succeeded:
			t.Errorf("question %d (%s) ended as %d and is not excused", number, x.plan[number].Op, x.opStates[number].Outcome)
		default:
			judged++
		}
	}
	if excused < 10 || judged < 20 {
		t.Errorf("%d excused, %d judged", excused, judged)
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
