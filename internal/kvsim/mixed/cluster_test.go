package mixed

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func TestParameters(t *testing.T) {
	for parameters, want := range map[string]string{
		"nodes=100":                   "mixed+nodes=100: 100 nodes, 33 shards;",
		"shards=2 nodes=12 regions=1": "12 nodes, 2 shards;",
		"regions=3":                   "6 nodes, 2 shards, 3 regions 20ms apart;",
		"nodes=2":                     "between 3 and 128",
		"nodes=129":                   "between 3 and 128",
		"nodes=many":                  "whole number",
		"shards=0":                    "positive",
		"shards=4":                    "at least two nodes",
		"regions=7":                   "at most 6",
		"conditions":                  "take only the modifiers",
		"losses losses":               "given twice",
		"nodes=40 losses":             "at most 32 nodes",
		"administration":              "7 nodes, 2 shards;",
		"zones=2":                     "only the parameters",
	} {
		s, err := Scenario{ID: "mixed", Nodes: 6, Shards: 2}.WithParameters(strings.Fields(parameters))
		got := s.String()
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", parameters, got, want)
		}
	}
}

// TestEveryClusterIsValid checks the hosts and the faults of all sizes.
func TestEveryClusterIsValid(t *testing.T) {
	for nodes := 3; nodes <= maxNodes; nodes++ {
		for _, regions := range []int{0, 2 + nodes%min(nodes-1, maxRegions-1)} {
			s := Scenario{Nodes: nodes, Shards: nodes / 3, Regions: regions}
			if err := s.Draw(uint64(nodes)).Faults.Validate(nodes); err != nil {
				t.Errorf("%v: %v", s, err)
			}
			for node := range nodes {
				if host := int(s.hostOf(node)); host != node && host < unsharedHosts || regions > 0 && s.regionOf(host) != s.regionOf(node) {
					t.Errorf("%v: node %d has the host %d", s, node, host)
				}
			}
		}
	}
}

// TestHundredNodes runs a seed through its capsule, without reshards, which would take most of the time.
func TestHundredNodes(t *testing.T) {
	tier.Long(t)
	s := Scenario{ID: "hundred", Nodes: 100, Shards: 33, Regions: 3}
	written := lab.NewCapsule(s, &lab.Result{Seed: 1, Verdict: lab.Holds})
	written.Operations = slices.DeleteFunc(written.Operations, func(o lab.Operation) bool { return o.Request.(workload.Request).Kind == workload.Reshard })
	c, err := lab.ParseCapsule(written.Format(), func(string) (lab.System, error) { return s, nil })
	if err != nil {
		t.Fatal(err)
	}
	if r := c.Run(nil); r.Verdict != lab.Holds || r.Answered < 50 {
		t.Errorf("got %v with %d responses: %+v", r.Verdict, r.Answered, r.Failure)
	}
}
