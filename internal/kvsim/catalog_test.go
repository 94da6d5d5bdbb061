package kvsim

import (
	"os"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestExemptionsAreDocumented checks that the manual lists every exemption.
func TestExemptionsAreDocumented(t *testing.T) {
	manual, err := os.ReadFile("../../docs/simulator/oracle.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range Exemptions() {
		if !strings.Contains(string(manual), "`"+e.Name+"`") {
			t.Errorf("docs/simulator/oracle.md does not list the exemption %s", e.Name)
		}
	}
}

// TestSwarmRunsFewVolumeScenarios checks that the swarm draws each cheap volume scenario, but seldom.
func TestSwarmRunsFewVolumeScenarios(t *testing.T) {
	counts, swarm := make(map[string]int), Swarm().(lab.Swarm)
	for seed := range uint64(6000) {
		counts[swarm.Of(seed).Name()]++
	}
	for _, row := range volumeRows {
		if n := counts[row.ID]; n > 20 || (n == 0) != row.Production {
			t.Errorf("%d of 6000 seeds run %s", n, row.ID)
		}
	}
}

// TestSwarmRunsBothHarnesses checks the share of the seeds that run a mixed scenario.
func TestSwarmRunsBothHarnesses(t *testing.T) {
	for name, want := range map[string][2]int{"swarm": {75, 125}, "swarm+turns": {0, 0}} {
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
