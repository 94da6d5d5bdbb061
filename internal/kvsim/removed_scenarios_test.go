package kvsim

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/wire"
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
		if base, _, _ := strings.Cut(result.Scenario, "+"); err != nil || findMixed(base) == nil {
			t.Fatalf("%s ran the scenario %s: %v", name, result.Scenario, err)
		}
		if again := capsule.Run(nil); capsule.DescribeMismatch(&again, false) != "" {
			t.Errorf("%s: %s", name, capsule.DescribeMismatch(&again, false))
		}
	}
}

// TestCapsuleOfRemovedScenario checks that such a capsule sends its requests, and reports the omitted checks.
func TestCapsuleOfRemovedScenario(t *testing.T) {
	const operations = `at 2s A-0 n1 transfer xa1,xa2 4+0x1 within 3s id bounded
at 2s A-1 n2 repeat unanswered within 3s
at 2s A-2 n2 transfer xa1,xa2 4+0x2 within 3s bounded
at 2s A-3 n3 read xa1,xa2 within 3s
at 2s A-4 n3 swap xa2,xa1 -1+0x4 within 3s id majority
at 2s A-5 n4 acquire xl0 "A" within 3s id
at 2s A-6 n5 fence xl0,xl1 1+0x1 within 3s
at 2s A-7 n6 release xl0 within 3s id
at 2s A-8 n6 renew xl0 within 3s id
`
	capsule, err := ParseCapsule("capsule 1\nscenario transfers\nseed 1\nexpect holds\nfaults\noperations\n" + operations)
	if err != nil {
		t.Fatal(err)
	}
	if text := capsule.Format(); !strings.HasSuffix(text, operations) {
		t.Errorf("the operations differ in:\n%s", text)
	}
	result := capsule.Run(nil)
	if result.Verdict != lab.Holds || !strings.Contains(strings.Join(result.Excused, "\n"), "only the node rules and the write rules") {
		t.Errorf("got %v %+v with the exemptions %q", result.Verdict, result.Failure, result.Excused)
	}
	var succeeded []bool
	for _, entry := range result.Story {
		succeeded = append(succeeded, !strings.HasSuffix(entry.Text, wire.StatusUnmet.String()) && !strings.HasSuffix(entry.Text, wire.StatusUnfit.String()))
	}
	// The repetition is skipped, the second transfer would overdraw xa1, and the released lease cannot be renewed.
	if !slices.Equal(succeeded, []bool{true, false, true, true, true, true, true, false}) {
		t.Errorf("unexpected outcomes in %+v", result.Story)
	}
}
