package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

// TestReplayOfEarlierReleases replays the capsules in testdata, each written by the release in its name with
// "run --linearizability" and "shrink".
func TestReplayOfEarlierReleases(t *testing.T) {
	for _, number := range []release.Number{release.V050, release.V060} {
		file, err := filepath.Abs(filepath.Join("testdata", number.String()+".capsule"))
		if err != nil {
			t.Fatal(err)
		}
		stdout, _, code := start(t, binary, "replay", file)
		if code != command.ExitHolds {
			t.Errorf("%s: exit code %d\n%s", file, code, stdout)
		}
		expect(t, stdout, `^  as expected`, `does not name this release, so its digest was not compared$`)

		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		edited := filepath.Join(t.TempDir(), "edited.capsule")
		text = regexp.MustCompile(`(?m)^expect .*`).ReplaceAll(text, []byte("expect holds"))
		if err := os.WriteFile(edited, text, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, code := start(t, binary, "replay", edited); code != command.ExitViolated {
			t.Errorf("%s: exit code %d for another verdict", file, code)
		}
	}
}

// TestDigestIsComparedWithinRelease writes a capsule with a wrong digest for each scenario.
func TestDigestIsComparedWithinRelease(t *testing.T) {
	current := " # release " + release.Current.String()
	for _, system := range kvsim.Systems() {
		written := lab.Capsule{System: system, Case: lab.Case{Phases: system.Draw(1).Phases}}
		written.Expect(&lab.Result{Verdict: lab.Holds, Digest: 1})
		for comment, isCompared := range map[string]bool{current: true, current + "\r": true, " # release 9.0.0": false, "": false} {
			parsed, err := kvsim.ParseCapsule(strings.Replace(written.Format(), current, comment, 1))
			if err != nil {
				t.Fatal(err)
			}
			if mismatch := parsed.DescribeMismatch(&lab.Result{Verdict: lab.Holds, Digest: 2}, false); (mismatch != "") != isCompared {
				t.Errorf("%s with %q: got the mismatch %q", system.Name(), comment, mismatch)
			}
		}
	}
}

func TestSweepNamesOtherDefault(t *testing.T) {
	stdout, _, _ := start(t, binary, "sweep", "--seeds", "7..7")
	expect(t, stdout, `^a single seed runs the scenario standard; .*: simulate sweep --scenario swarm --seeds 7\.\.7$`)
	stdout, _, _ = start(t, binary, "sweep", "--seeds", "7..8")
	expect(t, stdout, `^a range runs the scenario swarm; .*: simulate sweep --scenario standard --seeds 7\.\.8$`)
	if stdout, _, _ = start(t, binary, "sweep", "--seeds", "7..7", "--scenario", "standard"); strings.Contains(stdout, "runs the scenario") {
		t.Errorf("a named scenario needs no note:\n%s", stdout)
	}
}
