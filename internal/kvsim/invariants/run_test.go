package invariants

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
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
		if f.outcome != succeeded {
			t.Errorf("question %d ended as %d", number, f.outcome)
		}
		if r.plan[number].Op == wire.OpGet {
			reads++
			if len(f.need.Vector) > 0 {
				tokens++
			}
		}
	}
	if want := r.scenario.Audits * r.scenario.Workload.Clients; reads != want || tokens < want*9/10 {
		t.Errorf("%d reads, %d of them with a token; want %d", reads, tokens, want)
	}
	if live := runState[keyCounts](r).live; len(live) != r.scenario.Shards+1 || live[1]+live[2] == 0 {
		t.Errorf("live keys by shard: %v", live)
	}
}

func TestOracleRejectsDots(t *testing.T) {
	var g oracle
	g.reset(6, 2, 10)
	for seq := uint64(1); seq <= 3; seq++ {
		g.addWrite(causal.Dot{Replica: 2, Seq: seq}, writeRecord{operation: int32(seq)}, 0)
	}
	for _, dot := range []causal.Dot{{Replica: 2, Seq: 3}, {Replica: 2, Seq: 5}, {Replica: 0, Seq: 1}, {Replica: 2, Seq: 0}} {
		if g.checkNextDot(dot) == nil {
			t.Errorf("dot %s is accepted", dot)
		}
	}
	g.dotOf[3] = causal.Dot{Replica: 2, Seq: 3}
	g.dropWritesAfter(2, 2)
	if g.lookupWrite(causal.Dot{Replica: 2, Seq: 3}) != nil || g.dotOf[3] != (causal.Dot{}) || len(g.byKey[0]) != 2 {
		t.Error("what a crash took is remembered")
	}
	if err := g.checkNextDot(causal.Dot{Replica: 2, Seq: 3}); err != nil {
		t.Errorf("a dot that nobody saw cannot be used again: %v", err)
	}
}

// TestNothingToFind checks that these scenarios pass without their characteristic faults.
func TestNothingToFind(t *testing.T) {
	abandoned := scenarioNamed("abandoned")
	abandoned.MaxLateWriteDelay = 30 * netsim.Second // longer than any pause
	rolling := scenarioNamed("rolling")
	rolling.ExtraFaults = []faultGenerator{stopsNobody} // clients are checked as in a rolling restart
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
func stopsNobody(*Scenario, netsim.Seed) netsim.Schedule {
	return netsim.Schedule{{Kind: netsim.Replace, When: netsim.Trigger{Probe: "never"}, Nodes: netsim.Nodes(0), For: netsim.Second}}
}
