package kvsim

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func TestRowsAreWhole(t *testing.T) {
	earlier := map[string]bool{"": true}
	for _, row := range rows {
		base, _, _ := strings.Cut(row.Of, "+")
		if earlier[row.Name] || !earlier[base] || row.Purpose == "" {
			t.Fatalf("%s needs a name of its own, an earlier row as its base, and a purpose", row.Name)
		}
		if s, err := ScenarioNamed(row.Name); err != nil || s.Name != row.Name {
			t.Errorf("%s: it is called %q: %v", row.Name, s.Name, err)
		}
		earlier[row.Name] = true
	}
}

func TestNamesOfMixes(t *testing.T) {
	for name, want := range map[string]string{
		"nonsense+turns":       `no scenario is named "nonsense"; known are: standard, `,
		"standard+nonsense":    `no addition is named "nonsense"; known are: administration, `,
		"standard+":            `no addition is named ""`,
		"membership+turns":     "membership has turns already",
		"lying+expiry+expiry":  "lying has expiry already",
		"collecting+deletions": "collecting has deletions already",
	} {
		if _, err := ScenarioNamed(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
	one, other := NewRunner(scenarioNamed("lying+conditions+expiry")), NewRunner(scenarioNamed("lying+expiry+conditions"))
	if one.Run(1).Digest != other.Run(1).Digest {
		t.Error("the order of the additions matters")
	}
}

// TestAdditionsMix runs each pair of additions, and all of them at once: the run holds, and differs
// from that of the first addition alone.
func TestAdditionsMix(t *testing.T) {
	lengthy(t)
	all := "standard"
	for i, first := range additions {
		all += "+" + first.name
		alone := NewRunner(scenarioNamed("standard+" + first.name))
		for _, second := range additions[i+1:] {
			name := "standard+" + first.name + "+" + second.name
			for seed := uint64(1); holdsAsMix(t, name, seed) == alone.Run(seed).Digest; seed++ {
				if seed == 12 {
					t.Errorf("%s: %s adds nothing", name, second.name)
					break
				}
			}
		}
	}
	holdsAsMix(t, all, 1)
}

// holdsAsMix runs a seed by way of its capsule, and returns the digest.
func holdsAsMix(t *testing.T, name string, seed uint64) uint64 {
	t.Helper()
	system := scenarioNamed(name).System()
	written := lab.Capsule{System: system, Case: system.Draw(seed), Verdict: lab.Holds}
	capsule, err := ParseCapsule(written.Format())
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	result := capsule.Run(nil)
	if result.Failure != nil {
		t.Errorf("%s, seed %d: %s\n%s", name, seed, result.Failure.Headline(), result.Failure.Explanation)
	}
	return result.Digest
}
