package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

func TestRules(t *testing.T) {
	stdout, _, _ := start(t, binary, "rules", "--json")
	var all []kvsim.Rule
	if err := json.Unmarshal([]byte(stdout), &all); err != nil || len(all) != len(kvsim.Rules()) {
		t.Errorf("%d rules: %v", len(all), err)
	}
	for _, words := range [][]string{{"Have.Never_Falls"}, {"§8", "keeps the writes"}, {"8", "keeps", "covers"}} {
		stdout, _, _ = start(t, binary, append([]string{"rules"}, words...)...)
		if expect(t, stdout, `^replication$`, `^  have.never_falls +§8 +A process keeps`); strings.Count(stdout, "§") != 1 {
			t.Errorf("%v finds more than one rule:\n%s", words, stdout)
		}
	}
	if _, stderr, code := start(t, binary, "rules", "nonsense"); code != command.ExitUsage || !strings.Contains(stderr, `no rule has "nonsense"`) {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestScenarios(t *testing.T) {
	stdout, _, _ := start(t, binary, "scenarios")
	expect(t, stdout, `^standard +300  every change`, `^collecting-restoring +hunts  `, `^lying-disk +the disk of one node`)
	stdout, _, _ = start(t, binary, "scenarios", "--seeds")
	if expect(t, stdout, `^standard 300$`); strings.Contains(stdout, " 0\n") {
		t.Errorf("a row without seeds is among them:\n%s", stdout)
	}
	stdout, _, _ = start(t, binary, "scenarios", "forgetting+lying-disk")
	expect(t, stdout, `^forgetting\+lying-disk: 9 nodes`, `heals at 50 s, is settled at 95 s`, `false-sync`, `crash.betrayed`)
}

// TestMixIsAScenario: its name works in a sweep, and in the capsule that a failure leaves.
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
