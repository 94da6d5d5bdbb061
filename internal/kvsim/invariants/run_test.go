package invariants

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/test/seeded"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func TestStandardHolds(t *testing.T) {
	r := NewRunner(Standard())
	for seed := range seeded.Seeds(t, seeds(100)) {
		if result := r.Run(seed); result.Verdict != lab.Holds {
			t.Errorf("seed %d: %s\n%s", seed, result.Failure.Headline(), result.Failure.Explanation)
		}
	}
}

// TestAuditReachesNodes checks that the audit requests reach the nodes and carry tokens.
func TestAuditReachesNodes(t *testing.T) {
	r := finished(t)
	reads, tokens := 0, 0
	for number := r.audits; int(number) < len(r.plan); number++ {
		f := &r.opStates[number]
		if f.Outcome != harness.Succeeded {
			t.Errorf("question %d ended as %d", number, f.Outcome)
		}
		if r.plan[number].Op == wire.OpGet {
			reads++
			if len(f.Need.Vector) > 0 {
				tokens++
			}
		}
	}
	if want := r.scenario.Audits * r.scenario.Workload.Clients; reads != want || tokens < want*9/10 {
		t.Errorf("%d reads, %d of them with a token; want %d", reads, tokens, want)
	}
	if live := harness.RunState[keyCounts](r.Run).live; len(live) != r.scenario.Shards+1 || live[1]+live[2] == 0 {
		t.Errorf("live keys by shard: %v", live)
	}
}

// TestNothingToFind checks that these scenarios pass without their characteristic faults.
func TestNothingToFind(t *testing.T) {
	abandoned := scenarioNamed("abandoned")
	abandoned.MaxLateWriteDelay = 30 * netsim.Second // longer than any pause
	rolling := scenarioNamed("rolling")
	rolling.ExtraFaults = []harness.FaultGenerator{stopsNobody} // clients are checked as in a rolling restart
	scenarios := []Scenario{abandoned, rolling}
	for _, s := range []Scenario{scenarioNamed("abandoned"), scenarioNamed("clocks"), scenarioNamed("hanging")} {
		s.ExtraFaults = nil
		scenarios = append(scenarios, s)
	}
	for _, s := range scenarios {
		runner := NewRunner(s)
		for seed := range seeded.Seeds(t, seeds(20)) {
			if result := runner.Run(seed); result.Failure != nil {
				t.Errorf("%s, seed %d: %s", s.Name, seed, result.Failure.Headline())
			}
		}
	}
}

// stopsNobody returns a fault whose trigger never fires.
func stopsNobody(*harness.Cluster, netsim.Seed) netsim.Schedule {
	return netsim.Schedule{{Kind: netsim.Replace, When: netsim.Trigger{Probe: "never"}, Nodes: netsim.Nodes(0), For: netsim.Second}}
}
