package invariants

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestPairsMeetInTime checks that two features meet only if they are active at the same time.
func TestPairsMeetInTime(t *testing.T) {
	for at, want := range map[string]uint64{"5.1s": 1, "9s": 0} {
		capsule, err := parseCapsule("capsule 1\nscenario standard+quorums\nseed 1\nexpect holds\n\nfaults\nat 5s for 1s pause n6\n\n" +
			"operations\nat " + at + ` A-0 n1 put k1 "a" within 3s majority` + "\n")
		if err != nil {
			t.Fatal(err)
		}
		result := capsule.Run(nil)
		if got := result.Tally; got.At("pair quorum × pause", columnRuns) != want || got.At("pair quorum × pause", columnSucceeded) != want ||
			got.At("pair condition × pause", columnRuns) != 0 {
			t.Errorf("a write at %s: %v", at, got)
		}
	}
}

func TestPartiesAreWhole(t *testing.T) {
	tier.Slow(t)
	for i := range factors {
		if by := factors[i].modifier; by != "" && !slices.ContainsFunc(modifiers, func(a Modifier) bool { return a.Name == by }) {
			t.Errorf("%s names no addition: %s", factors[i].name, by)
		}
	}
	for name := range impossiblePairs {
		if !slices.ContainsFunc(pairs, func(p *factorPair) bool { return p.name == name }) {
			t.Errorf("%s is no pair", name)
		}
	}
	for seed := range uint64(2000) {
		for _, f := range plainSwarm().Draw(seed).Faults {
			if !slices.ContainsFunc(factors, func(p coverageFactor) bool { return p.name == f.Kind.String() }) {
				t.Fatalf("the meetings of %s are not counted", f.Kind)
			}
		}
	}
}

// TestPairsAreRequired checks that a long enough sweep that misses a required pair is undecided and names the pair.
func TestPairsAreRequired(t *testing.T) {
	var all lab.Tally
	for _, p := range pairs {
		all.Count(p.row, 1)
	}
	delete(all, "pair condition × turn")
	for name, due := range map[string]uint64{"contended": scenarioPairSeeds, SwarmName: swarmPairSeeds} {
		system, _ := findSystem(name)
		if early := lab.ReviewOf(system, due-1, all); early.Verdict() != lab.Holds {
			t.Errorf("%s: %v", name, early[0].Missed)
		}
		review := lab.ReviewOf(system, due, all)
		if review.Verdict() != lab.Undecided || !slices.Equal(review[0].Missed, []string{"condition × turn never overlapped"}) {
			t.Errorf("%s: %v", name, review[0].Missed)
		}
	}
	if toward := plainSwarm().(lab.Swarm).Toward(all).Name(); toward != "swarm+conditions+turns" {
		t.Errorf("a hunt goes on with %s", toward)
	}
}

// TestSwarmDrawsMixes checks that a swarm seed runs its mix, that its capsule names the mix, and that every modifier
// gets picked.
func TestSwarmDrawsMixes(t *testing.T) {
	tier.Slow(t)
	result := plainSwarm().Runner().Run(7)
	written := lab.NewCapsule(plainSwarm(), &result)
	capsule, err := parseCapsule(written.Format())
	if err != nil || capsule.System.Name() != result.Scenario || result.Scenario == SwarmName {
		t.Fatalf("%v, %s", err, result.Scenario)
	}
	if again := capsule.Run(nil); again.Digest != result.Digest {
		t.Errorf("the capsule of %s is another run", result.Scenario)
	}
	for _, a := range modifiers {
		system, err := findSystem(SwarmName + "+" + a.Name)
		if err != nil {
			t.Fatal(err)
		}
		w, drawn := system.(swarmSystem), false
		for seed := range uint64(100) {
			drawn = drawn || strings.Contains(plainSwarm().(lab.Swarm).Of(seed).Name()+"+", "+"+a.Name+"+")
			mix := w.chooseScenario(seed)
			if !slices.Contains(mix.Modifiers, a.Name) {
				t.Fatalf("%s draws %s", w.Name(), mix.Name)
			}
			if _, err := netsim.ParseSchedule(mix.Schedule(netsim.Seed(seed)).Format(mix.nodeNames()), mix.nodeNames()); err != nil {
				t.Fatalf("%s, seed %d: %v", mix.Name, seed, err)
			}
		}
		if !drawn {
			t.Errorf("the swarm never draws %s", a.Name)
		}
	}
	if _, err := findSystem("swarm+nonsense"); err == nil || !strings.Contains(err.Error(), "unknown scenario modifier") {
		t.Error(err)
	}
}
