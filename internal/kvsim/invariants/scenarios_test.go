package invariants

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func TestRowsAreComplete(t *testing.T) {
	for i, row := range rows {
		if s, err := ScenarioNamed(row.Name); err != nil || s.Name != row.Name {
			t.Errorf("%s is called %q: %v", row.Name, s.Name, err)
		}
		if slices.Index(ScenarioNames(), row.Name) != i || row.Purpose == "" {
			t.Errorf("%s needs a name of its own and a purpose", row.Name)
		}
	}
	for _, base := range []string{"", "itself", "standart"} {
		if _, err := findScenarioIn([]Row{rows[0], {Name: "itself", Of: base}}, "itself"); err == nil || !strings.Contains(err.Error(), "base of scenario itself") {
			t.Errorf("a row with the base %q: %v", base, err)
		}
	}
}

func TestNamesOfMixes(t *testing.T) {
	for name, want := range map[string]string{
		"nonsense+turns":       `unknown scenario "nonsense"`,
		"standard+nonsense":    `unknown scenario modifier "nonsense" (known: administration, `,
		"standard+":            `unknown scenario modifier ""`,
		"membership+turns":     "membership already includes modifier turns",
		"lying+expiry+expiry":  "expiry is given twice",
		"conditions+turns":     "as in standard+conditions+turns",
		"single+quorums":       "single has one node",
		"rolling+haste":        "rolling has a fixed schedule",
		"collecting+deletions": "collecting already includes modifier deletions",
	} {
		if _, err := ScenarioNamed(name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
	if name := scenarioNamed("lying+expiry+conditions").Name; name != "lying+conditions+expiry" {
		t.Errorf("the order of the additions matters: %s", name)
	}
	if mix := scenarioNamed("hanging+lying-disk"); !slices.Equal(mix.UncheckedRules(), []string{"hang.others_serve", "hang.takes_no_writes"}) {
		t.Errorf("not judged are %v", mix.UncheckedRules())
	}
	for _, name := range []string{"standard+disk-faults+haste", "disks+administration", "contended+disk-faults"} {
		if kinds := scenarioNamed(name).Faults.Kinds; !slices.Contains(kinds, netsim.Tear) || !slices.Contains(kinds, netsim.Block) {
			t.Errorf("%s has lost some faults: %v", name, kinds)
		}
	}
}

// TestModifiersCombine runs every pair of modifiers, and all of them together. Each run must pass, and a pair must differ
// from its first modifier alone.
func TestModifiersCombine(t *testing.T) {
	tier.Long(t)
	all := "standard"
	// The tier safety adds no fault; see TestSafetySkipsDisasters.
	modifiers := slices.DeleteFunc(Modifiers(), func(m Modifier) bool { return m.Name == harness.Safety.String() })
	for i, first := range modifiers {
		all += "+" + first.Name
		runner, digests := NewRunner(scenarioNamed("standard+"+first.Name)), map[uint64]uint64{}
		alone := func(seed uint64) uint64 {
			if digests[seed] == 0 {
				digests[seed] = runner.Run(seed).Digest
			}
			return digests[seed]
		}
		for _, second := range modifiers[i+1:] {
			name := "standard+" + first.Name + "+" + second.Name
			for seed := uint64(1); holdsAsMix(t, name, seed) == alone(seed); seed++ {
				if seed == 12 {
					t.Errorf("%s: %s adds nothing", name, second.Name)
					break
				}
			}
		}
	}
	holdsAsMix(t, all, 1)
}

// TestRowsAcceptModifiers runs each row with every third modifier that it accepts.
func TestRowsAcceptModifiers(t *testing.T) {
	tier.Long(t)
	for i, row := range rows {
		for k := i % 3; k < len(modifiers); k += 3 {
			if s, err := ScenarioNamed(row.Name + "+" + modifiers[k].Name); err == nil {
				holdsAsMix(t, s.Name, 1)
			}
		}
	}
}

// holdsAsMix runs a seed through its capsule and returns the digest.
func holdsAsMix(t *testing.T, name string, seed uint64) uint64 {
	t.Helper()
	system := scenarioNamed(name).System()
	written := lab.Capsule{System: system, Case: system.Draw(seed), Verdict: lab.Holds}
	capsule, err := parseCapsule(written.Format())
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	result := capsule.Run(nil)
	if result.Failure != nil {
		t.Errorf("%s, seed %d: %s\n%s", name, seed, result.Failure.Headline(), result.Failure.Explanation)
	}
	return result.Digest
}

// TestThrottledImports reruns a seed in which low limits allow only one import at a time. Its backup of 187 keys takes
// longer than the scenario's own time to settle.
func TestThrottledImports(t *testing.T) {
	holdsAsMix(t, "disks+administration+conditions+expiry+listings+backups+limits+haste+wrong-clock+echoes+stops", 4400008517)
}
