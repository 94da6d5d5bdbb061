package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/tools/planted"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

// program makes the command that runs a simulator.
type program func(ctx context.Context, args ...string) *exec.Cmd

// binary is the simulator; broken has a planted bug, crashing a planted panic.
var binary, broken, crashing program

func TestMain(m *testing.M) {
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "simulate")
		if err != nil {
			panic(err)
		}
		defer func() { _ = os.RemoveAll(dir) }()
		if err := build(dir); err != nil {
			panic(err)
		}
		return m.Run()
	}())
}

func build(dir string) error {
	plain, err := planted.Build(context.Background(), "../..", "", dir)
	if err != nil {
		return err
	}
	binary = func(ctx context.Context, args ...string) *exec.Cmd { return exec.CommandContext(ctx, plain, args...) }
	bugs, _, err := planted.List("planted/testdata")
	if err != nil {
		return err
	}
	// With all bugs, the build is the same as for "make planted". It is lazy, so that quick tests do not depend on
	// every bug. Tests that use broken or crashing are long, because they compile a second simulator.
	newBuilder := sync.OnceValues(func() (*planted.Builder, error) {
		return planted.NewBuilder("../..", bugs, filepath.Join(dir, "planted"))
	})
	with := func(name string) program {
		bug := &bugs[slices.IndexFunc(bugs, func(b planted.Bug) bool { return b.Name == name })]
		return func(ctx context.Context, args ...string) *exec.Cmd {
			builder, err := newBuilder()
			if err != nil {
				panic(err)
			}
			command, err := builder.Simulate(ctx, bug, args...)
			if err != nil {
				panic(err)
			}
			return command
		}
	}
	broken, crashing = with("skip-read-check"), with("panic")
	return nil
}

// start runs a program and returns its output and exit code.
func start(t *testing.T, program program, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	return startIn(t, t.TempDir(), program, args...)
}

func startIn(t *testing.T, dir string, program program, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	var out, errs bytes.Buffer
	command := program(context.Background(), args...)
	command.Dir, command.Stdout, command.Stderr = dir, &out, &errs
	err := command.Run()
	var failed *exec.ExitError
	if err != nil && !errors.As(err, &failed) {
		t.Fatal(err)
	}
	return out.String(), errs.String(), command.ProcessState.ExitCode()
}

func expect(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(`(?m)` + pattern).MatchString(text) {
			t.Errorf("%q is missing in\n%s", pattern, text)
		}
	}
}

func TestRunHolds(t *testing.T) {
	stdout, stderr, code := start(t, binary, "run", "--seed", "5")
	if code != command.ExitHolds || stderr != "" {
		t.Errorf("exit code %d, standard error %q", code, stderr)
	}
	expect(t, stdout, `^standard: 6 nodes, 2 shards, 6 sessions, 300 operations, 90 s of virtual time$`,
		`^seed 5: no violation$`, `operations +300: \d+ % succeeded`, `faults +\d+ injected, overlapping \d+ %`, `digest +[0-9a-f]{16}$`)
}

func TestSweepReportsRequiredOperations(t *testing.T) {
	stdout, _, _ := start(t, binary, "sweep", "--scenario", "mixed-four", "--seeds", "1..2", "--verbose")
	expect(t, stdout, `liveness +[1-9]\d % of \d+ mixed operations had to succeed$`)
	stdout, _, _ = start(t, binary, "sweep", "--scenario", "mixed-four", "--seeds", "1..2", "--json")
	expect(t, stdout, `"mixed operations": \[`, `"mixed operations that had to succeed": \[`)
}

// TestClusterFlags checks that the printed command and the capsule of a failure reproduce it on the same cluster.
func TestClusterFlags(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	stdout, _, _ := startIn(t, dir, broken, strings.Fields("sweep --seeds 1..20 --first-failure --nodes 7 --shards 2 --regions 3")...)
	for label, want := range map[string]int{"reproduce": command.ExitViolated, "replay": command.ExitHolds} {
		printed := regexp.MustCompile(label + ` +simulate (.*)`).FindStringSubmatch(stdout)
		if printed == nil {
			t.Fatalf("no command to %s in\n%s", label, stdout)
		}
		again, stderr, code := startIn(t, dir, broken, strings.Fields(printed[1])...)
		if code != want {
			t.Errorf("%s: exit code %d, want %d\n%s", printed[1], code, want, stderr)
		}
		if label == "reproduce" {
			expect(t, again, `7 nodes, 2 shards, 3 regions 20ms apart`)
		}
	}
}

func TestSweepHolds(t *testing.T) {
	stdout, stderr, code := start(t, binary, "sweep", "--scenario", "standard", "--seeds", "1..20", "--workers", "2")
	if code != command.ExitHolds || stderr != "" {
		t.Errorf("exit code %d; on what is no terminal there is no progress line: %q", code, stderr)
	}
	if !strings.HasPrefix(stdout, "seeds 1..20\n") {
		t.Errorf("the seeds are not printed first:\n%s", stdout)
	}
	expect(t, stdout, `tested +20 runs, .* 30 minutes`, `clusters +6 nodes`, `operations +6,000 sent`, `faults +[1-9]\d+ injected, of [1-9]`,
		`^20 seeds: no violation\n\z`)
	verbose, _, _ := start(t, binary, "sweep", "--scenario", "standard", "--seeds", "1..2", "--verbose")
	expect(t, verbose, `speed +[\d,]+ seeds/s +[\d. kM]+ events/s +[\d,]+ × real time`, `operations +600: \d+ % succeeded`,
		`coverage +\d+ of \d+ required probes`, `^  probe pairs `, `^  effort `)
	if strings.Contains(stdout, "\x1b") {
		t.Error("escape codes on what is no terminal")
	}
}

// A sweep without options must exercise every guarantee, including those of commands and transactions.
func TestDefaultSweep(t *testing.T) {
	stdout, _, code := start(t, binary, "sweep", "--seeds", "1..20", "--json")
	if code != command.ExitHolds {
		t.Errorf("exit code %d", code)
	}
	expect(t, stdout, `"scenario": "swarm"`)
	for _, probe := range []core.Probe{core.ProbeParked, core.ProbeConfirming, core.ProbeConditionUnmet, core.ProbeWriteReplayed, core.ProbeKeyLocked, core.ProbeJointAgain} {
		expect(t, stdout, `"`+string(probe)+`": [1-9]`)
	}
}

// A command that names one seed runs the same scenario as in every release.
func TestDefaultScenarios(t *testing.T) {
	for args, want := range map[string]string{
		"--seed 7": "standard", "run --seed 7": "standard", "sweep --seeds 7": "standard", "sweep --seeds 7..7": "standard",
		"sweep --seeds 1..2 --linearizability": "standard", "--seed 7 --scenario mixed-three": "mixed-three",
		"sweep --seeds 1..2 --nodes 3": "mixed+nodes=3", "--seed 7 --nodes 3": "mixed+nodes=3", "sweep --seeds 1..2 --part 0/2": "swarm",
	} {
		stdout, _, _ := start(t, binary, append(strings.Fields(args), "--json")...)
		if !strings.Contains(stdout, `"scenario": "`+want+`"`) {
			t.Errorf("simulate %s does not run %s:\n%s", args, want, stdout)
		}
	}
}

// keys returns the names of a JSON object, sorted.
func keys(t *testing.T, text string) []string {
	t.Helper()
	var object map[string]any
	if err := json.Unmarshal([]byte(text), &object); err != nil {
		t.Fatalf("%v in %q", err, text)
	}
	var names []string
	for name := range object {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

func TestRunJSON(t *testing.T) {
	stdout, _, code := start(t, binary, "run", "--seed", "5", "--json")
	want := []string{"digest", "events", "operations", "scenario", "seed", "tier", "verdict", "virtual_seconds"}
	if got := keys(t, stdout); code != command.ExitHolds || !slices.Equal(got, want) {
		t.Errorf("exit code %d, members %v, want %v", code, got, want)
	}
	expect(t, stdout, `"seed": 5`, `"scenario": "standard"`, `"verdict": "holds"`, `"digest": "[0-9a-f]{16}"`,
		`"events": ([4-9]|1\d)\d{3},`, `"operations": 300`, `"virtual_seconds": 90`)
	wiped, _, _ := start(t, binary, "run", "--scenario", "membership", "--seed", "1", "--json")
	expect(t, wiped, `"excused": \[`, `"lost-for-good, first at`)
	again, _, _ := start(t, binary, "run", "--json", "--seed=5")
	if again != stdout {
		t.Errorf("the same seed gives another run:\n%s%s", stdout, again)
	}
}

func TestSweepJSON(t *testing.T) {
	stdout, stderr, code := start(t, binary, "sweep", "--scenario", "standard", "--seeds", "1..20", "--json")
	want := []string{
		"events", "events_per_second", "failed", "failures", "first", "last", "missing", "passed", "probes", "reached", "scenario", "seeds",
		"seeds_per_second", "tallied", "tally", "undecided", "verdict",
	}
	if got := keys(t, stdout); code != command.ExitHolds || !slices.Equal(got, want) {
		t.Errorf("exit code %d, members %v, want %v", code, got, want)
	}
	expect(t, stdout, `"seeds": 20`, `"passed": 20`, `"failed": 0`, `"failures": \[\]`, `"wait.parked": \d+`)
	expect(t, stderr, `^seeds 1\.\.20$`)
}

func TestViolation(t *testing.T) {
	tier.Long(t)
	stdout, _, code := start(t, broken, "sweep", "--seeds", "1..60")
	if code != command.ExitViolated {
		t.Errorf("exit code %d, want %d", code, command.ExitViolated)
	}
	expect(t, stdout, `^seed \d+: .*(causal consistency is violated|read.follows_its_token)`, `^60 seeds: \d+ failed, \d+ passed$`)
	line := regexp.MustCompile(`reproduce +simulate (run --seed \d+ --scenario swarm)\n`).FindStringSubmatch(stdout)
	if line == nil {
		t.Fatalf("no command reproduces it:\n%s", stdout)
	}
	seed := strings.Fields(line[1])
	single, _, code := start(t, broken, seed...)
	if code != command.ExitViolated || !strings.Contains(single, "\nseed "+seed[2]+": ") {
		t.Errorf("exit code %d for the reproduction:\n%s", code, single)
	}
	text, _, code := start(t, broken, append(seed, "--json")...)
	if code != command.ExitViolated {
		t.Errorf("exit code %d, want %d", code, command.ExitViolated)
	}
	expect(t, text, `"verdict": "violated"`, `"failure": ".+"`)
	if text, _, code = start(t, broken, "sweep", "--seeds", "1..60", "--json"); code != command.ExitViolated {
		t.Errorf("exit code %d, want %d", code, command.ExitViolated)
	}
	expect(t, text, `"failed": [1-9]`, `"verdict": "violated"`, `"reproduce": "simulate run --seed \d+ --scenario swarm"`, `"explanation": ".+"`)
}

func TestPanicIsViolation(t *testing.T) {
	tier.Long(t)
	stdout, _, code := start(t, crashing, "sweep", "--seeds", "1..10")
	if code != command.ExitViolated {
		t.Errorf("exit code %d, want %d", code, command.ExitViolated)
	}
	expect(t, stdout, `^seed \d+: panic: planted`, `respondToPull`, `reproduce +simulate run --seed \d+`)
}

func TestTrace(t *testing.T) {
	file := filepath.Join(t.TempDir(), "trace.txt")
	plain, _, _ := start(t, binary, "run", "--seed", "5")
	traced, _, code := start(t, binary, "run", "--seed", "5", "--trace", file)
	if code != command.ExitHolds || traced != plain {
		t.Errorf("exit code %d; tracing changes the run:\n%s%s", code, plain, traced)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, string(text), `^\d+\.\d{3}s n\d -> n\d deliver heartbeat, applied `, `^\d+\.\d{3}s c\d -> n\d deliver request \d+: PUT k\d "[A-F]-\d+"`,
		`all faults end$`)
}

func TestBadUsage(t *testing.T) {
	for _, args := range [][]string{
		{"foo"}, {"--foo"}, {"run"}, {"run", "--seed", "x"}, {"run", "--seed", "-1"}, {"run", "--seed", "1", "extra"},
		{"run", "--seed", "1", "--trace", filepath.Join(t.TempDir(), "no", "such", "folder")},
		{"run", "--seed", "1", "--scenario", "none"}, {"--scenario", "none"},
		{"sweep", "--seeds", "5..1"}, {"sweep", "--seeds", "1..x"}, {"sweep", "--seeds", ".."}, {"sweep", "--seeds", "0..18446744073709551615"},
		{"sweep", "--workers", "0", "--seeds", "1..2"}, {"--workers", "-1"}, {"--workers", "many"}, {"--seed", "x"}, {"--trace", "file"}, {"sweep", "1..5"},
	} {
		stdout, stderr, code := start(t, binary, args...)
		if code != command.ExitUsage || stdout != "" || !strings.HasPrefix(stderr, "simulate: ") || !strings.Contains(stderr, "--help") {
			t.Errorf("%v: exit code %d, output %q, error %q", args, code, stdout, stderr)
		}
	}
}

// TestUsageErrorsSuggestAFix checks that each usage error suggests a correction and points to the command's help.
func TestUsageErrorsSuggestAFix(t *testing.T) {
	for _, test := range []struct {
		args       []string
		want, help string
	}{
		{[]string{"foo"}, `unknown command "foo" (known: convert, explain, explore, hunt, inspect, judge, merge, replay, replay-node, rules, run, scenarios, shrink, sweep, version`, "simulate --help"},
		{[]string{"sweep", "1..5"}, `unexpected argument "1..5"; use a flag, for example: simulate sweep --seeds 1..1000`, "simulate sweep --help"},
		{[]string{"run", "7"}, `unexpected argument "7"; use a flag, for example: simulate run --seed 7`, "simulate run --help"},
		{[]string{"run", "--seed", "x"}, `invalid argument "x" for "--seed" flag: must be a non-negative integer`, "simulate run --help"},
		{[]string{"--workers", "many"}, `invalid argument "many" for "--workers" flag: must be an integer`, "simulate --help"},
		{[]string{"--scenario", "none"}, `simulate: unknown scenario "none" (known: standard`, "simulate --help"},
		{[]string{"sweep", "--scenario", "none"}, `simulate: unknown scenario "none"`, "simulate sweep --help"},
	} {
		_, stderr, code := start(t, binary, test.args...)
		if code != command.ExitUsage || !strings.Contains(stderr, test.want) || !strings.Contains(stderr, "'"+test.help+"'") {
			t.Errorf("%v: exit code %d, %q\nwant %s", test.args, code, stderr, test.want)
		}
	}
}

func TestSingularCounts(t *testing.T) {
	stdout, _, _ := start(t, binary, "sweep", "--seeds", "5..5")
	expect(t, stdout, `^1 seed: no violation$`)
	if line := regexp.MustCompile(`(?m)(^|[^.,\d])1 [a-z]+s( |:|$).*`).FindString(stdout); line != "" {
		t.Errorf("%q in\n%s", line, stdout)
	}
}

func TestHelp(t *testing.T) {
	for _, args := range [][]string{{"--help"}, {"run", "--help"}, {"sweep", "--help"}, {"replay", "--help"}, {"shrink", "--help"}} {
		stdout, _, code := start(t, binary, args...)
		if code != command.ExitHolds {
			t.Errorf("%v: exit code %d", args, code)
		}
		expect(t, stdout, `Usage:`, `--json`)
		for line := range strings.Lines(stdout) {
			if len(line) > 130 {
				t.Errorf("%v: line is too long: %s", args, line)
			}
		}
	}
}

// TestInterrupt interrupts a practically endless sweep as soon as it has printed its seed range.
func TestInterrupt(t *testing.T) {
	tier.Long(t)
	for _, test := range []struct {
		program program
		code    int
		verdict string
	}{
		{binary, command.ExitUndecided, `^interrupted after [\d,]+ of 100,000,000 seeds: no violation so far, undecided$`},
		{crashing, command.ExitViolated, `^interrupted after [\d,]+ of 100,000,000 seeds: [\d,]+ failed`},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		command := test.program(ctx, "sweep", "--seeds", "1..100000000")
		command.Dir = t.TempDir()
		pipe, err := command.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := command.Start(); err != nil {
			t.Fatal(err)
		}
		out := bufio.NewReader(pipe)
		if line, err := out.ReadString('\n'); err != nil || line != "seeds 1..100000000\n" {
			t.Fatalf("first line %q, %v", line, err)
		}
		if err := command.Process.Signal(syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		var rest bytes.Buffer
		if _, err := rest.ReadFrom(out); err != nil {
			t.Fatal(err)
		}
		_ = command.Wait() // the exit code is checked below
		if code := command.ProcessState.ExitCode(); code != test.code {
			t.Errorf("exit code %d, want %d", code, test.code)
		}
		expect(t, rest.String(), test.verdict)
	}
}

func TestPercent(t *testing.T) {
	for _, test := range []struct {
		part, whole uint64
		want        string
	}{{0, 0, "0 %"}, {0, 9, "0 %"}, {1, 1000, "<1 %"}, {1, 2, "50 %"}, {3, 3, "100 %"}} {
		if got := formatPercent(test.part, test.whole); got != test.want {
			t.Errorf("percent(%d, %d) = %q, want %q", test.part, test.whole, got, test.want)
		}
	}
}

func TestVersion(t *testing.T) {
	for _, arg := range []string{"version", "--version"} {
		if text, code := simulate(t, arg); code != 0 || !strings.HasPrefix(text, "simulate ") || strings.Count(text, "\n") != 1 {
			t.Errorf("%s: exit code %d, %s", arg, code, text)
		}
	}
}
