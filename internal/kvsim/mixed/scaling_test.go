package mixed

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/scaling"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func scalingScenario(nodes int) Scenario {
	return Scenario{ID: "mixed-scaling", Nodes: nodes, Shards: max(1, nodes/3), Scaling: true}
}

func parseAs(s Scenario, text string) (lab.Capsule, error) {
	return lab.ParseCapsule(text, func(string) (lab.System, error) { return s, nil })
}

// simulateScaling runs a case in which three nodes form a shard that should have three replicas, the others join within
// 4 s, and no member is evicted.
func simulateScaling(t *testing.T, s Scenario, faults, operations string) (*run, lab.Result) {
	t.Helper()
	c, err := parseAs(s, "capsule 1\nscenario mixed-scaling\nseed 1\nexpect holds\nfaults\n"+faults+"\noperations\n"+operations)
	if err != nil {
		t.Fatal(err)
	}
	for ; ; c.Seed++ {
		cluster := s.cluster(netsim.Seed(c.Seed))
		if cluster.Founders == 3 && cluster.ReplicaCount == 3 && cluster.Late.Max <= 4*second && cluster.Core.ReplaceAfter == 0 {
			return s.simulate(&c.Case, lab.Options{Tell: true})
		}
	}
}

// TestMistakesNeedReplicaCount checks that each mistake is harmless with a replica count, and violates a rule without.
func TestMistakesNeedReplicaCount(t *testing.T) {
	for _, test := range []struct {
		name, faults, request, response, rule string
		nodes                                 int
	}{
		{"exchange of machines", "", "remove n1", "done", "step.keeps_copies", 4},
		{"too few nodes", "", "remove n1", "declined", "step.keeps_copies", 3},
		{"wrong node", "at 5990ms for 6s crash n3", "remove n2", "declined", "step.keeps_quorums", 5},
		{"old volume", "at 11s for 1s crash n4", "remove n4", "done", "removed.returns_as_spare", 4},
		{"idle node", "", "reshard 1", "done", "settled.copies_are_complete", 4},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := scalingScenario(test.nodes)
			operation := "at 6s G-0 n2 " + test.request + " within 4s"
			_, result := simulateScaling(t, s, test.faults, operation)
			wantTrace(t, &result, map[string]string{"G": ": " + test.response})
			s.omitsReplicaCount = true
			_, result = simulateScaling(t, s, test.faults, operation)
			if result.Failure == nil || result.Failure.Name != test.rule {
				t.Errorf("without a replica count: got %+v, want a violation of %s", result.Failure, test.rule)
			}
		})
	}
}

// TestScalingRulesRejectEntries gives wrong entries to the rules that neither a mistake nor a planted bug violates.
func TestScalingRulesRejectEntries(t *testing.T) {
	r, _ := simulateScaling(t, scalingScenario(3), "", "")
	after := *r.Known.Newest
	after.Epoch++
	after.Members = slices.Clone(after.Members)
	o := &harness.Observation{Server: r.Servers[0], Before: r.Known.Newest, After: &after, Entry: view.Advance{}}
	violated := func() (names []string) {
		for _, rule := range scaling.Rules() {
			if rule.At == harness.AtEntry && rule.Check(r.Run, o) != nil {
				names = append(names, rule.Name)
			}
		}
		return names
	}
	if got := violated(); got != nil {
		t.Errorf("a harmless step violates %v", got)
	}
	after.Members[0].Draining = true
	if got, want := violated(), []string{"removal.leaves_enough", "plan.comes_to_rest"}; !slices.Equal(got, want) {
		t.Errorf("a repeated step that drains a needed owner violates %v, want %v", got, want)
	}
}

// TestScalingReachesItsRules checks that random runs pass, survive their capsules, and give the rules something to check.
func TestScalingReachesItsRules(t *testing.T) {
	tier.Slow(t)
	s := scalingScenario(7)
	missing := []string{scaling.ProbeSafeRemoval, scaling.ProbeRestarted, harness.ProbeReshardSwitched, "eviction.done"}
	for seed := uint64(0); seed < 300 && len(missing) > 0; seed++ {
		written := lab.Capsule{System: s, Case: s.Draw(seed), Verdict: lab.Holds}
		c, err := parseAs(s, written.Format())
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, o := range written.Operations {
			isSame := func(p lab.Operation) bool { return reflect.DeepEqual(o, p) }
			if o.Client >= firstOperator && !slices.ContainsFunc(c.Operations, isSame) {
				t.Errorf("seed %d: the capsule has lost %+v", seed, o)
			}
		}
		r, result := s.simulate(&c.Case, lab.Options{})
		if result.Failure != nil {
			t.Fatalf("seed %d: %+v", seed, result.Failure)
		}
		missing = slices.DeleteFunc(missing, func(probe string) bool { return r.World.ProbeHits(probe) > 0 })
	}
	if len(missing) > 0 {
		t.Errorf("no run has reached %v", missing)
	}
}

func TestScalingRejectsBadInput(t *testing.T) {
	s := scalingScenario(7)
	for request, want := range map[string]string{"drain merge": "missing nodes", "drain n8": "unknown node", "replicas 0": "between 1 and"} {
		_, err := s.ParseRequest(&lab.Operation{Client: firstOperator}, strings.Fields(request), nil)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want one with %q", request, err, want)
		}
	}
	for parameter, want := range map[string]string{"regions=3": "one region", "administration": "only the modifiers"} {
		if _, err := s.WithParameters([]string{parameter}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want one with %q", parameter, err, want)
		}
	}
}
