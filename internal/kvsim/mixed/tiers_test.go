package mixed

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// threeNodes returns a scenario with the given modifiers, and a case of it in which n1 is outside the core.
func threeNodes(t *testing.T, faults, operations string, modifiers ...string) (Scenario, lab.Case) {
	t.Helper()
	s, err := Scenario{ID: "mixed-three", Nodes: 3, Shards: 1}.WithParameters(modifiers)
	if err != nil {
		t.Fatal(err)
	}
	c := parse(t, "capsule 1\nscenario mixed-three\nseed 1\nexpect holds\nfaults\n"+faults+"\noperations\n"+operations).Case
	for s.workloadShape(netsim.Seed(c.Seed)).Failing != netsim.Nodes(0) {
		c.Seed++
	}
	return s, c
}

// TestServiceContract checks which faults keep the contract. A service run skips the others, and a run that names no
// tier loses its probes.
func TestServiceContract(t *testing.T) {
	const probe = "at 17s A-0 n2 write n0 add 1 within 4s id=A-0 aside"
	for faults, admitted := range map[string]bool{
		"at 2s for 8s crash n2,n3":            true,
		"at 2s for 22s block n2,n3 -> n1":     true,
		"at 2s for 22s slow-sync 500ms n1":    true,
		"at 2s for 22s loss 2/3 n1 -> n2":     true,
		"at 2s for 22s duplicate 1/2 all":     true,
		"at 17s for 9s crash n1":              true,
		"at 5s for 1s wipe n1":                true,
		"at 0s for 22s isolate n1 from n2,n3": false,
		"at 2s for 10s crash n2":              false,
		"at 2s for 22s block n2 -> n3":        false,
		"at 2s for 22s loss 1/5 n1 -> n2":     false,
		"at 9s for 1s skew 10s n2":            false,
		"at 17s for 1s crash n1":              false,
		"at 17s for 4s isolate n1 from n2,n3": false,
		"at 5s for 1s wipe n2":                false,
	} {
		s, c := threeNodes(t, faults, probe, "service")
		r := s.Replay(&c, lab.Options{})
		if began := r.Faults[0].Effect.Kind != 0; began != admitted || r.Verdict != lab.Holds || shell.StatsOf(&r).MustSucceed != 1 {
			t.Errorf("%s in a service run: began: %t; %v; %d probes", faults, began, r.Failure, shell.StatsOf(&r).MustSucceed)
		}
		if want := "service: all nodes but n1 must serve"; r.Tier[0] != want {
			t.Errorf("%s: got the tier %q, want %q", faults, r.Tier, want)
		}
		s, c = threeNodes(t, faults, probe)
		r = s.Replay(&c, lab.Options{})
		if r.Faults[0].Effect.Kind == 0 || r.Verdict != lab.Holds || (shell.StatsOf(&r).MustSucceed == 1) != admitted {
			t.Errorf("%s without a tier: %v; %d probes", faults, r.Failure, shell.StatsOf(&r).MustSucceed)
		}
	}
}

// TestProbes checks which operations must succeed while n1 is broken.
func TestProbes(t *testing.T) {
	const transaction = "at 17s A-0 n2 write n0 add 1 and n1 add 1 within 4s id=A-0 aside\n"
	for operations, want := range map[string]uint64{
		"at 17s A-0 n2 read n0 within 4s aside":                        1,
		"at 17s A-0 n2 write n0 add 1 within 4s id=auto default aside": 1,
		"at 17s A-0 n1 read n0 within 4s aside":                        0,
		"at 16s A-0 n2 read n0 within 4s aside":                        0,
		"at 17s A-0 n2 read n0 within 3s aside":                        0,
		"at 17s A-0 n2 read n0 within 4s":                              0,
		"at 17s A-0 n2 write n0 add 1 within 4s aside":                 0,
		"at 17s A-0 n2 write n0 add 1 within 4s id=A-0 w=all aside":    0,
		transaction: 1,
		transaction + "at 5s B-0 n1 write n2 add 3 within 1s": 1,
		transaction + "at 5s B-0 n1 write n1 add 3 within 1s": 0,
	} {
		s, c := threeNodes(t, "at 2s for 22s crash n1", operations, "service")
		if r := s.Replay(&c, lab.Options{}); r.Verdict != lab.Holds || shell.StatsOf(&r).MustSucceed != want {
			t.Errorf("%q: got %d probes, want %d; %v", operations, shell.StatsOf(&r).MustSucceed, want, r.Failure)
		}
	}
}

// TestFailedProbe checks that a rejected probe is a violation, and that the trace marks it.
func TestFailedProbe(t *testing.T) {
	s, c := threeNodes(t, "", "at 17s A-0 n2 write n0 put 10000000000000 if-absent within 4s id=x aside", "service")
	// Bypass the parser and send an invalid request, which the store always rejects.
	request := c.Operations[0].Request.(workload.Request)
	request.Changes = slices.Repeat(request.Changes, 2)
	c.Operations[0].Request = request
	r := s.Replay(&c, lab.Options{Tell: true})
	if r.Failure.Rule() != liveness.Name {
		t.Errorf("an operation that is always rejected gives %v %q, want %s", r.Verdict, r.Failure.Rule(), liveness.Name)
	}
	if !slices.ContainsFunc(r.Story, func(e lab.TraceEntry) bool {
		return e.Mark != "" && strings.Contains(e.Text, "no token -> rejected")
	}) {
		t.Errorf("the trace does not mark the rejected request: %+v", r.Story)
	}
}

// TestEachTierRuns checks that the seeds of a tier pass and keep that tier, that service runs have many probes, and that
// only disaster runs end with a recovery.
func TestEachTierRuns(t *testing.T) {
	tier.Slow(t)
	const seeds = 12
	for contract := harness.Service; contract <= harness.Disaster; contract++ {
		s, _ := threeNodes(t, "", "", contract.String())
		var total lab.Tally
		for seed := range uint64(seeds) {
			r := s.Run(seed)
			if r.Verdict != lab.Holds {
				t.Errorf("%s, seed %d: %v", s.ID, seed, r.Failure)
			}
			total.Add(r.Tally)
		}
		hasProbes, recovered := total.At("mixed operations that had to succeed", 0) > 20*seeds, total.At("recovered", 0) > 0
		if total.At("tier "+contract.String(), 0) != seeds || hasProbes != (contract == harness.Service) || recovered != (contract == harness.Disaster) {
			t.Errorf("%s: got the counts %v", s.ID, total)
		}
	}
}

// TestIsolatedNode checks that a node which is cut off must not leave a write in doubt, nor reject a plain PUT.
func TestIsolatedNode(t *testing.T) {
	const writes = `
		at 17s F-0 n1 write n0 put 10000000000000 within 4s aside once
		at 18s F-1 n1 write n1 add 1 within 4s id=F-1 aside once`
	for faults, isChecked := range map[string]bool{"at 2s for 22s isolate n1 from n2,n3": true, "at 2s for 22s block n2,n3 -> n1": false} {
		s, c := threeNodes(t, faults, writes, "service")
		r, result := s.simulate(&c, lab.Options{})
		if result.Verdict != lab.Holds {
			t.Fatalf("%s: %v", faults, result.Failure)
		}
		for call, wrong := range []oracle.Status{oracle.Rejected, oracle.Unknown} {
			right := r.log.Calls[call].Status
			r.log.Calls[call].Status = wrong
			if v := r.checkIsolatedNodes(); (v != nil) != isChecked {
				t.Errorf("%s, call %d %s: got %+v", faults, call, wrong, v)
			}
			r.log.Calls[call].Status = right
		}
	}
}
