package kvsim

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestExemptionsAreDocumented checks that the manual lists every exemption.
func TestExemptionsAreDocumented(t *testing.T) {
	manual, err := os.ReadFile("../../docs/internals/oracle.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range Exemptions() {
		if !strings.Contains(string(manual), "`"+e.Name+"`") {
			t.Errorf("docs/internals/oracle.md does not list the exemption %s", e.Name)
		}
	}
}

// TestSwarmRunsFewVolumeScenarios checks that the swarm draws each cheap volume scenario, but seldom.
func TestSwarmRunsFewVolumeScenarios(t *testing.T) {
	counts, swarm := make(map[string]int), Swarm().(lab.Swarm)
	for seed := range uint64(6000) {
		counts[strings.TrimSuffix(swarm.Of(seed).Name(), "+cold-values")]++
	}
	for _, row := range volumeRows {
		if n := counts[row.ID]; n > 20 || (n == 0) != row.Production {
			t.Errorf("%d of 6000 seeds run %s", n, row.ID)
		}
	}
}

// TestSwarmRunsBothHarnesses checks the share of the seeds that run a mixed scenario.
func TestSwarmRunsBothHarnesses(t *testing.T) {
	for name, want := range map[string][2]int{"swarm": {190, 240}, "swarm+service": {300, 300}, "swarm+turns": {0, 0}} {
		system, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		count := 0
		for seed := range uint64(300) {
			if !invariants.ChecksInvariants(system.(lab.Swarm).Of(seed)) {
				count++
			}
		}
		if count < want[0] || count > want[1] {
			t.Errorf("%s: %d of 300 seeds run a mixed scenario, want %d to %d", name, count, want[0], want[1])
		}
	}
}

// TestUnknownScenarioListsAll checks that the error for a wrong name lists the scenarios of every workload.
func TestUnknownScenarioListsAll(t *testing.T) {
	_, err := Find("nonsense+turns")
	for _, want := range []string{`unknown scenario "nonsense" (known: standard, `, " mixed, ", " volume-outage, ", " swarm)"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want one with %q", err, want)
		}
	}
}

// TestSwarmNamesTiers checks that each seed of the swarm has its tier before it runs, and that false syncs need a disaster.
func TestSwarmNamesTiers(t *testing.T) {
	counts, swarm := make(map[harness.Tier]int), Swarm().(lab.Swarm)
	for seed := range uint64(1000) {
		name := swarm.Of(seed).Name()
		modifiers := strings.Split(name, "+")
		tier, err := harness.TierAmong(modifiers)
		lies := strings.Contains(name, "lying") || slices.Contains(modifiers, harness.Rollback)
		if err != nil || tier == 0 && findVolume(modifiers[0]) == nil || lies && tier != harness.Disaster {
			t.Fatalf("seed %d runs %s: %v", seed, name, err)
		}
		counts[tier]++
	}
	if counts[harness.Safety] < 650 || counts[harness.Service] < 100 || counts[harness.Disaster] < 100 {
		t.Errorf("got these numbers of seeds by tier: %v", counts)
	}
}

// TestInvalidTiers checks the errors for a tier that a scenario cannot have.
func TestInvalidTiers(t *testing.T) {
	for name, want := range map[string]string{
		"standard+service":         "only the mixed scenarios have the tier service",
		"swarm+turns+service":      "use mixed+service+turns",
		"standard+safety+disaster": "a run has one tier",
		"mixed+service+safety":     "a run has one tier",
		"swarm+safety+disaster":    "a run has one tier",
		"lying+safety":             "need the tier disaster",
		"swarm+safety+rollback":    "need the tier disaster",
		"mixed+safety+lying-disk":  "need the tier disaster",
		"mixed+limits+service":     "takes only the modifiers storm, own-clocks, low-disks, cold-values and revisions",
		"mixed+regions=2+service":  "at least three regions",
	} {
		if _, err := Find(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want one with %q", name, err, want)
		}
	}
}
