package mixed

import (
	"reflect"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestEveryModifierApplies runs each modifier through its capsule. It must pass, and change the run of some seed.
func TestEveryModifierApplies(t *testing.T) {
	tier.Slow(t)
	base := Scenario{ID: "mixed-three", Nodes: 3, Shards: 1}
	for _, name := range Modifiers() {
		if name == harness.Service.String() {
			continue // see TestEachTierRuns
		}
		s, err := base.WithParameters([]string{name})
		if err != nil {
			t.Fatal(err)
		}
		seed := uint64(1)
		cluster := s.cluster(0)
		changesNodes := cluster.Restores.Num > 0 || cluster.VariesSettings || cluster.HasOwnClocks || cluster.TakesRareBranches || name == RareRequests || name == Deadlines
		changesNodes = changesNodes || name == harness.ColdValues
		changed := func(c lab.Case) any { return c.Faults }
		if name == Revisions {
			changed = func(c lab.Case) any { return c.Operations }
		}
		for ; !changesNodes && reflect.DeepEqual(changed(s.Draw(seed)), changed(base.Draw(seed))); seed++ {
			if seed == 20 {
				t.Fatalf("%s adds nothing", name)
			}
		}
		written := lab.Capsule{System: s, Case: s.Draw(seed), Verdict: lab.Holds}
		c, err := lab.ParseCapsule(written.Format(), func(string) (lab.System, error) { return s, nil })
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if r := c.Run(nil); r.Verdict != lab.Holds || r.Answered == 0 {
			t.Errorf("%s, seed %d: got %v with %d responses: %+v", name, seed, r.Verdict, r.Answered, r.Failure)
		}
	}
}

func replayWith(t *testing.T, modifier, faults, operations string) lab.Result {
	t.Helper()
	c, err := lab.ParseCapsule("capsule 1\nscenario mixed\nseed 1\nexpect holds\nfaults\n"+faults+"\noperations\n"+operations, func(string) (lab.System, error) {
		return Scenario{ID: "mixed", Nodes: 3, Shards: 1}.WithParameters([]string{modifier})
	})
	if err != nil {
		t.Fatal(err)
	}
	return c.Run(nil)
}

// TestOperatorsReplaceANode checks that a counter and its idempotency key outlive the node that accepted them.
func TestOperatorsReplaceANode(t *testing.T) {
	r := replayWith(t, "administration", "", `
		at 9s  G-0 n2 add-member n4 1 within 4s
		at 11s G-1 n2 remove n1 within 4s
		at 10s A-0 n1 write n0 add 1 within 1s id=A-0
		at 13s A-1 n4 resend within 4s id=A-0`)
	wantTrace(t, &r, map[string]string{"G": "delete n1 from the view: done", "A-1": "replayed, n0 = 1"})
}

// TestSnapshotIsRestoredAgain destroys the disk of each node in turn while it imports its part of a snapshot.
func TestSnapshotIsRestoredAgain(t *testing.T) {
	wiped := uint64(0)
	for _, node := range []string{"n1", "n2", "n3"} {
		r := replayWith(t, "snapshot", "when restore.goes_on at "+node+" then wipe "+node+" for 1s", "at 15s A-0 n1 read n0 n1 s0 within 4s")
		if wantTrace(t, &r, map[string]string{"A-0": "-> ok"}); r.Ruin != "" {
			t.Errorf("%s: %s", node, r.Ruin)
		}
		wiped += shell.StatsOf(&r).Faults
	}
	if wiped == 0 {
		t.Error("no node was importing")
	}
}

// TestNodeRulesApply checks that a mixed run reports a violation of a rule of package noderules.
func TestNodeRulesApply(t *testing.T) {
	c := parse(t, "capsule 1\nscenario mixed-three\nseed 1\nheals 5s\nsettles 10s\nends 15s\nexpect holds\nfaults\nat 2s kill n3\noperations\n")
	if r := c.Run(nil); r.Failure.Rule() != "settled.configurations_agree" { // there is no time to remove the dead node
		t.Errorf("got %v %+v", r.Verdict, r.Failure)
	}
}
