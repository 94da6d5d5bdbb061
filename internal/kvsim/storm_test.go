package kvsim

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// hitsFault reports whether a fault that matches has an effect in one of the first seeds of a scenario.
func hitsFault(t *testing.T, scenario string, matches func(f netsim.Fault) bool) bool {
	t.Helper()
	system, err := Find(scenario)
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(50) {
		c := system.Draw(seed)
		if !slices.ContainsFunc(c.Faults, matches) {
			continue
		}
		for i, report := range system.Runner().Replay(&c, lab.Options{}).Faults {
			if matches(c.Faults[i]) && report.Touched > 0 {
				return true
			}
		}
	}
	return false
}

func TestStormAimsAtMessages(t *testing.T) {
	for _, scenario := range []string{"standard+storm", "mixed-three+storm"} {
		if !hitsFault(t, scenario, func(f netsim.Fault) bool { return f.Class != "" }) {
			t.Errorf("%s: no fault on a class of messages has an effect", scenario)
		}
		awaitsMessage := func(f netsim.Fault) bool { return strings.HasPrefix(f.When.Probe, netsim.PointSent) }
		if !hitsFault(t, scenario, awaitsMessage) {
			t.Errorf("%s: no message triggers a fault", scenario)
		}
	}
}

// TestClassesOccur checks that the nodes send each class of messages at which a storm aims.
func TestClassesOccur(t *testing.T) {
	system, err := Find("mixed+administration")
	if err != nil {
		t.Fatal(err)
	}
	missing := slices.Concat(shell.BasicClasses(), shell.MembershipClasses(), shell.CollectionClasses(),
		shell.CommandClasses(), shell.TransactionClasses())
	for seed := uint64(0); seed < 10 && len(missing) > 0; seed++ {
		c := system.Draw(seed)
		servers := netsim.FirstNodes(system.Cast().Nodes)
		for _, class := range missing {
			c.Faults = append(c.Faults, netsim.Fault{
				Kind: netsim.Delay, Amount: netsim.Microsecond, Class: class.Name,
				Nodes: servers, Peers: servers, For: c.ChaosEnd,
			})
		}
		for _, f := range system.Runner().Replay(&c, lab.Options{}).Faults {
			missing = slices.DeleteFunc(missing, func(class shell.Class) bool {
				return class.Name == f.Effect.Class && f.Touched > 0
			})
		}
	}
	if len(missing) > 0 {
		t.Errorf("no message has one of the classes %v", missing)
	}
}

// TestSwarmShares checks that both workloads get storms, clocks of their own and rare branches.
func TestSwarmShares(t *testing.T) {
	swarm := Swarm().(lab.Swarm)
	for modifier, want := range map[string]int{harness.Storm: 20, harness.OwnClocks: 50, harness.RareBranches: 40} {
		runs := make(map[bool]int)
		modified := make(map[bool]int)
		for seed := range uint64(1500) {
			parts := strings.Split(swarm.Of(seed).Name(), "+")
			isMixed := findMixed(parts[0]) != nil
			runs[isMixed]++
			if slices.Contains(parts, modifier) {
				modified[isMixed]++
			}
		}
		for isMixed, count := range runs {
			if got := 100 * modified[isMixed] / count; got < want*2/3 || got > want*4/3 {
				t.Errorf("%s, mixed %t: got %d %% of the seeds, want about %d %%", modifier, isMixed, got, want)
			}
		}
	}
}
