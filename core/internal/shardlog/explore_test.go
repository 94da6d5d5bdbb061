package shardlog_test

import (
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestExplore tries the orders of events around an election, a commit and a seal, with a crash of any voter at any
// step. Two clients race to set one key, and then read it.
func TestExplore(t *testing.T) {
	for _, test := range []struct {
		name, from string
		cluster    cluster
	}{
		{"election", "command", cluster{voters: 3}},
		{"commit", "logged", cluster{voters: 3}},
		{"commit of four", "logged", cluster{voters: 4}},
		{"lost disk", "logged", cluster{voters: 2, fragile: 1}},
		{"seal", "closed", cluster{voters: 3, moves: 1}},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := &test.cluster
			c.quiet = true
			p := c.plan(test.from)
			// The idle period moves the first requests to the start of the run, while a crash can still be injected.
			p.Clients.Count, p.Clients.Requests, p.Clients.Last, p.Clients.Rest = 2, 5, 1, 2900*netsim.Millisecond
			p.Clients.Next = func(_ *netsim.Stream, client netsim.NodeID, number int) message {
				m := message{Kind: kindRead, Client: client, Number: number, Key: "a"}
				if number == 0 {
					m.Kind, m.Value = kindSwap, string(rune('A'+client))
				}
				return m
			}
			system, err := lab.New(p)
			if err != nil {
				t.Fatal(err)
			}
			depth := tier.Size(8, 16)
			x := system.(lab.Explorable).Explore(test.from, depth, 1)
			x.Bounds.Faults = x.Bounds.Faults[:c.voters] // the plan would also crash the configuration service
			result := lab.Explore(t.Context(), x, lab.ExploreOptions{FirstFailure: true})
			if len(result.Failures) > 0 {
				t.Fatalf("path %v: %s", result.Failures[0].Path, result.Failures[0].Result.Failure.Headline())
			}
			if result.Verdict() != lab.Holds {
				t.Fatalf("the exploration is %v", result.Verdict())
			}
			t.Logf("%s: %d paths", x.String(), result.Walked)
		})
	}
}
