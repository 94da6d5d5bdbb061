package lab

import (
	"fmt"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestPeacefulTimes checks that nothing is scheduled before Begins, that faults respect Hit, and that the Last
// requests come after Rest.
func TestPeacefulTimes(t *testing.T) {
	const begins, heals, rest = 2 * netsim.Second, 6 * netsim.Second, 30 * netsim.Second
	system, err := New(Plan[int]{
		Nodes: Nodes("n", 3, func(netsim.Boot[int]) *planClient[int] { return &planClient[int]{} }),
		Clients: Clients[int]{
			Count: 2, Requests: 20, Last: 4, Rest: rest,
			Next: func(*netsim.Stream, netsim.NodeID, int) int { return 1 }, Answers: func(int, int) bool { return true },
		},
		Faults: netsim.Swarm{Kinds: []netsim.FaultKind{netsim.Crash, netsim.Break}}, Hit: netsim.Nodes(1),
		Begins: begins, Heals: heals, Ends: 2*heals + 2*rest,
	})
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(20) {
		c := system.Draw(seed + 1)
		for _, f := range c.Faults {
			if f.At < begins || f.Nodes != netsim.Nodes(1) {
				t.Fatalf("seed %d has the fault %+v", c.Seed, f)
			}
		}
		for _, o := range c.Operations {
			if o.At < begins || o.At > c.Settled || o.At > rest != (o.Number >= 16) {
				t.Fatalf("seed %d has request %d at %v", c.Seed, o.Number, o.At)
			}
		}
	}
}

func TestDescriptions(t *testing.T) {
	s := system(t, sums(false)).(Explorable)
	x := s.Explore(s.Situations()[0], 12, 1)
	want := "sums: 1 node, 3 clients, 60 requests, 15 s of faults\nsums with 1 node, paths of 12 choices with up to 1 reordering, starting at add.tenth, with one crash"
	if got := fmt.Sprint(s, "\n", &x); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestTally(t *testing.T) {
	var sum Tally
	sum.Count("a", 1)
	sum.Add(Tally{"a": {2, 5}})
	if sum.At("a", 0) != 3 || sum.At("a", 1) != 5 || sum.At("a", 2) != 0 || sum.At("b", 0) != 0 {
		t.Errorf("got %v", sum)
	}
}
