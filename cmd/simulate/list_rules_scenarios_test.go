package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

func TestRules(t *testing.T) {
	stdout, _, _ := start(t, binary, "rules", "--json")
	var all []invariants.Rule
	if err := json.Unmarshal([]byte(stdout), &all); err != nil || len(all) != len(kvsim.Rules()) {
		t.Errorf("%d rules: %v", len(all), err)
	}
	for _, words := range [][]string{{"Have.Is_Applied"}, {"§8", "has every write"}, {"8", "later", "covers"}} {
		stdout, _, _ = start(t, binary, append([]string{"rules"}, words...)...)
		if expect(t, stdout, `^replication$`, `^  have.is_applied +§8 +A node has every`); strings.Count(stdout, "§") != 1 {
			t.Errorf("%v finds more than one rule:\n%s", words, stdout)
		}
	}
	if _, stderr, code := start(t, binary, "rules", "nonsense"); code != command.ExitUsage || !strings.Contains(stderr, `no rule matches "nonsense"`) {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestCostOfRules(t *testing.T) {
	tier.Slow(t)
	stdout, _, _ := start(t, binary, "rules", "--cost", "--seeds", "1", "have.covers_what_is_held")
	expect(t, stdout, `^standard, 1 seed: \d+\.\d ms per seed$`, `^ +\d+\.\d % +\d+\.\d +\d+\.0 +\d+  have.covers_what_is_held$`)
	if strings.Count(stdout, "%") != 1 {
		t.Errorf("more than one rule is listed:\n%s", stdout)
	}
	stdout, _, _ = start(t, binary, "rules", "--cost", "--json", "--scenario", "swarm", "--seeds", "2..2")
	var costs invariants.Costs
	if err := json.Unmarshal([]byte(stdout), &costs); err != nil || costs.Scenario != "swarm" || costs.Seeds != 1 || len(costs.Rules) < 50 {
		t.Errorf("%+v: %v", costs, err)
	}
	for _, args := range [][]string{{"--cost", "--seeds=2..1"}, {"--cost", "--scenario=nonsense"}, {"--cost", "--scenario=changes"}, {"--cost", "--exemptions"}, {"--seeds=1"}} {
		if _, stderr, code := start(t, binary, append([]string{"rules"}, args...)...); code != command.ExitUsage {
			t.Errorf("%v: exit code %d: %s", args, code, stderr)
		}
	}
}

func TestExemptions(t *testing.T) {
	stdout, _, _ := start(t, binary, "rules", "--exemptions")
	expect(t, stdout, `^lost-for-good +A write`, `^ +requires: an earlier fault in the run \(wipe, kill,`, `\(any disruption, stop`, `^Disruptions: partition,`)
	if n := strings.Count(stdout, "requires: "); n != len(kvsim.Exemptions()) {
		t.Errorf("%d exemptions list a cause", n)
	}
	if _, stderr, code := start(t, binary, "rules", "--exemptions", "nonsense"); code != command.ExitUsage {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestExemptionsTable(t *testing.T) {
	stdout, _, _ := start(t, binary, "sweep", "--seeds", "1", "--show", "exemptions")
	expect(t, stdout, `^  exemptions +\d+ of`, `^ +\d+  lost-for-good`)
}

func TestRemovedNames(t *testing.T) {
	for args, want := range map[string]string{
		"rules --excuses":             "the flag --excuses has been removed; use --exemptions",
		"explore --departures 1":      "the flag --departures has been removed; use --reorderings",
		"sweep --show=effort,excuses": "the table excuses has been removed; use --show exemptions",
		"sweep --departures 1":        "unknown flag: --departures",
	} {
		_, stderr, code := start(t, binary, strings.Fields(args)...)
		if code != command.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("simulate %s: exit code %d, %q; want %d, %q", args, code, stderr, command.ExitUsage, want)
		}
	}
}

// TestReviewOfParts checks that a swarm's tables are the same for one sweep as for two merged parts.
func TestReviewOfParts(t *testing.T) {
	tier.Slow(t)
	dir, sweep, show := t.TempDir(), []string{"sweep", "--scenario", "swarm", "--seeds", "1..24"}, "--show=pairs,exemptions,effort"
	whole, _, _ := start(t, binary, append(sweep, show)...)
	expect(t, whole, `^  pairs +\d+ of \d+ required feature combinations`, `collection × restore: cannot overlap, because`, `^ +\d+  [a-z-]+: [a-z ,-]+ \d`, ` messages per operation: Batch`)
	for i := range 2 {
		part, _, _ := start(t, binary, append(sweep, "--json", fmt.Sprintf("--part=%d/2", i))...)
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), []byte(part), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	merged, _, _ := startIn(t, dir, binary, "merge", show, "0", "1")
	if _, review, _ := strings.Cut(whole, "  pairs "); !strings.HasSuffix(merged, review) {
		t.Errorf("merged:\n%s\nin one sweep:\n%s", merged, whole)
	}
	if _, stderr, code := start(t, binary, "sweep", "--show", "pears"); code != command.ExitUsage || !strings.Contains(stderr, "known: pairs, exemptions, effort") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestScenarios(t *testing.T) {
	stdout, _, _ := start(t, binary, "scenarios")
	expect(t, stdout, `^standard +300  the default test`, `^collecting-restoring +-  `, `^lying-disk +the disk of one node`)
	stdout, _, _ = start(t, binary, "scenarios", "--seeds")
	if expect(t, stdout, `^standard 300$`); strings.Contains(stdout, " 0\n") {
		t.Errorf("a row without seeds is among them:\n%s", stdout)
	}
	stdout, _, _ = start(t, binary, "scenarios", "swarm")
	expect(t, stdout, `^swarm: each seed picks`, `^turn +turns +a node is restarted`)
	stdout, _, _ = start(t, binary, "scenarios", "forgetting+lying-disk")
	expect(t, stdout, `^forgetting\+lying-disk: 9 nodes`, `faults end at 50 s, the cluster must have settled by 95 s`, `false-sync`, `crash.betrayed`)
}

// TestMixIsAScenario checks that the name of a mix works in a sweep and in the capsule of a failure.
func TestMixIsAScenario(t *testing.T) {
	dir := t.TempDir()
	stdout, stderr, code := startIn(t, dir, binary, "sweep", "--scenario", "standard+deletions+quorums", "--linearizability", "--seeds", "2..2")
	if code != command.ExitViolated {
		t.Fatalf("exit code %d:\n%s%s", code, stdout, stderr)
	}
	if stdout, stderr, code = startIn(t, dir, binary, "replay", "seed-2.capsule"); code != command.ExitHolds {
		t.Errorf("exit code %d:\n%s%s", code, stdout, stderr)
	}
}
