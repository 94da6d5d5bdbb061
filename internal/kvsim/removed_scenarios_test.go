package kvsim

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestRemovedScenarioRunsMixed checks that the seeds of a removed scenario run, and that their capsules can be replayed.
func TestRemovedScenarioRunsMixed(t *testing.T) {
	for _, name := range []string{"transfers", "changes-disks+turns", "rolling+changes", "swarm+changes"} {
		system, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		result := system.Runner().Run(1)
		written := lab.NewCapsule(system, &result)
		capsule, err := ParseCapsule(written.Format())
		if err != nil || findMixed(result.Scenario) == nil {
			t.Fatalf("%s ran the scenario %s: %v", name, result.Scenario, err)
		}
		if again := capsule.Run(nil); capsule.DescribeMismatch(&again, false) != "" {
			t.Errorf("%s: %s", name, capsule.DescribeMismatch(&again, false))
		}
	}
}

// TestCapsuleOfRemovedScenario checks that such a capsule loads, and does not pass.
func TestCapsuleOfRemovedScenario(t *testing.T) {
	const operation = "at 1.1s V-2001 n9 swap xm5,xm4 2+0x1 within 3s id"
	capsule, err := ParseCapsule("capsule 1\nscenario transfers\nseed 1\nexpect violated transfer.keeps_the_sum\n" +
		"faults\nat 1s for 1s partition n4 | n5\noperations\n" + operation)
	if err != nil {
		t.Fatal(err)
	}
	if text := capsule.Format(); !strings.Contains(text, operation) {
		t.Errorf("the operation is missing from:\n%s", text)
	}
	result := capsule.Run(nil)
	if differs := capsule.DescribeMismatch(&result, true); result.Verdict != lab.Undecided || !strings.Contains(differs, "has been removed") {
		t.Errorf("got %v and %q, want an undecided run and a removed rule", result.Verdict, differs)
	}
}
