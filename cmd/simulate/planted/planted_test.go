package planted_test

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

const root = "../../.."

var all = flag.Bool("all", false, "build the tree with every bug, which takes minutes")

// skipUnlessAll skips a test unless -all is set, as it is by "make planted".
func skipUnlessAll(t *testing.T) {
	t.Helper()
	if !*all {
		t.Skip("make planted runs it")
	}
}

// plantAll prepares programs with all bugs.
func plantAll(t *testing.T) ([]planted.Bug, *planted.Builder) {
	t.Helper()
	bugs, _, err := planted.List("testdata")
	if err != nil {
		t.Fatal(err)
	}
	builder, err := planted.NewBuilder(root, bugs, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return bugs, builder
}

// simulate runs the simulator with a bug, or without one, and returns its exit code and JSON.
func simulate(t *testing.T, b *planted.Builder, bug *planted.Bug, into any, args ...string) int {
	t.Helper()
	command, err := b.Simulate(context.Background(), bug, append(args, "--json")...)
	if err != nil {
		t.Fatal(err)
	}
	return runJSON(t, command, into)
}

// runJSON runs a command, decodes its JSON output and returns its exit code.
func runJSON(t *testing.T, command *exec.Cmd, into any) int {
	t.Helper()
	output, err := command.Output()
	var failed *exec.ExitError
	if err != nil && !errors.As(err, &failed) {
		t.Fatal(err)
	}
	if err := json.Unmarshal(output, into); err != nil {
		t.Fatalf("%v in %q", err, output)
	}
	return command.ProcessState.ExitCode()
}

type replay struct{ Verdict, Rule, Differs string }

// TestPlantedBugs checks that every bug is still detected: its capsule fails with the bug and passes without it. The
// scorecard searches for the bugs from scratch instead.
func TestPlantedBugs(t *testing.T) {
	skipUnlessAll(t)
	bugs, builder := plantAll(t)
	if len(bugs) < 40 {
		t.Fatalf("%d planted bugs, want 40", len(bugs))
	}
	for _, bug := range bugs {
		t.Run(bug.Name, func(t *testing.T) {
			t.Parallel()
			if bug.AlsoTest != "" {
				also := planted.Bug{Name: bug.Name, File: bug.File, Test: bug.AlsoTest}
				if fails, err := builder.DedicatedTestFails(context.Background(), &also); err != nil || !fails {
					t.Errorf("the test %s does not find it: %v", also.Test, err)
				}
			}
			if what, aimed := bug.DedicatedTest(); aimed {
				if fails, err := builder.DedicatedTestFails(context.Background(), &bug); err != nil || !fails {
					t.Errorf("the %s does not find it: %v", what, err)
				}
				return
			}
			if bug.Sweep > 0 { // "make seeds" has these without the bug
				var swept struct{ Complaints []string }
				code := simulate(t, builder, &bug, &swept, "sweep", "--scenario", bug.Scenario, "--seeds", fmt.Sprint("1..", bug.Sweep), "--capsules", "")
				if code != 1 || len(swept.Complaints) == 0 {
					t.Errorf("no effort statistic doubled: exit code %d", code)
				}
				return
			}
			capsule, err := filepath.Abs(bug.Capsule())
			if err != nil {
				t.Fatal(err)
			}
			var with, without []replay
			if code := simulate(t, builder, &bug, &with, "replay", "--verdict-only", capsule); code != 0 {
				t.Errorf("the capsule no longer reproduces the bug: %s; regenerate it with make scorecard WRITE=1", with[0].Differs)
			}
			if simulate(t, builder, nil, &without, "replay", "--verdict-only", capsule); without[0].Verdict != "holds" {
				t.Errorf("without the bug the capsule is %s %s", without[0].Verdict, without[0].Rule)
			}
		})
	}
}

// TestExploration checks that simulate explore finds some resharding bugs without relying on chance.
func TestExploration(t *testing.T) {
	skipUnlessAll(t)
	bugs, builder := plantAll(t)
	for _, name := range []string{"slots-dropped-when-sealed", "retires-when-one-covers", "seal-by-others", "serves-when-prepared"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var explored struct {
				Verdict  string
				Failures []struct{ Name string }
			}
			bug := &bugs[slices.IndexFunc(bugs, func(b planted.Bug) bool { return b.Name == name })]
			code := simulate(t, builder, bug, &explored, "explore", "--reshard", "split", "--depth", "300", "--reorderings", "0", "--budget", "3000", "--first-failure")
			if code != 1 || explored.Verdict != "violated" || len(explored.Failures) == 0 {
				t.Fatalf("exit code %d, %+v", code, explored)
			}
			t.Logf("found by %s", explored.Failures[0].Name)
		})
	}
}

// TestBugsApply checks that every planted bug still matches the source, and has a capsule or test that detects it.
// TestPlantedBugs compiles them.
func TestBugsApply(t *testing.T) {
	bugs, _, err := planted.List("testdata")
	if err != nil {
		t.Fatal(err)
	}
	source, err := planted.ReadSource(root)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, bug := range bugs {
		if _, err := source.Overlay(bug.File, dir); err != nil {
			t.Error(err)
		}
		shows := bug.Capsule()
		if bug.Script != "" {
			shows = filepath.Join(root, bug.Script)
		}
		if _, err := os.Stat(shows); err != nil && bug.Test == "" && bug.Sweep == 0 {
			t.Errorf("%s: no capsule reproduces it: %v", bug.Name, err)
		}
		if bug.Configuration && bug.Rule == "" {
			t.Errorf("%s does not say which rule it breaks", bug.Name)
		}
	}
}

func TestChangedConstants(t *testing.T) {
	skipUnlessAll(t)
	_, constants, err := planted.List("testdata")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range constants {
		binary, err := planted.Build(t.Context(), root, name, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		const seeds = 20
		same, runner := 0, invariants.NewRunner(invariants.Standard())
		for seed := range uint64(seeds) {
			var changed struct{ Digest string }
			runJSON(t, exec.Command(binary, "run", "--seed", fmt.Sprint(seed), "--json"), &changed)
			if changed.Digest == fmt.Sprintf("%016x", runner.Run(seed).Digest) {
				same++
			}
		}
		if same*100 > seeds {
			t.Errorf("%s: %d of %d digests stay the same", name, same, seeds)
		}
	}
}
