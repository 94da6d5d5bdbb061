package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

// capsuleOf sweeps with a buggy program and returns the capsule file of its first failure.
func capsuleOf(t *testing.T, program program) string {
	t.Helper()
	dir := t.TempDir()
	stdout, _, code := start(t, program, "sweep", "--scenario", "standard", "--seeds", "1..60", "--first-failure", "--workers", "1", "--capsules", dir)
	if code != command.ExitViolated {
		t.Fatalf("exit code %d", code)
	}
	line := regexp.MustCompile(`replay +simulate replay (\S+)\n`).FindStringSubmatch(stdout)
	if line == nil {
		t.Fatalf("no capsule is named:\n%s", stdout)
	}
	expect(t, stdout, `shrink +simulate shrink \S+seed-\d+\.capsule +\(currently \d+ faults, 300 operations\)$`, `^stopped after \d of 60 seeds: 1 failed`)
	return line[1]
}

// TestFailureIsReplayedAndShrunk follows the commands that a failure prints.
func TestFailureIsReplayedAndShrunk(t *testing.T) {
	tier.Long(t)
	file := capsuleOf(t, broken)
	stdout, _, code := start(t, broken, "replay", file)
	if code != command.ExitHolds {
		t.Errorf("exit code %d for what is as expected", code)
	}
	expect(t, stdout, `causal consistency is violated|read.follows_its_token`, `^  as expected, digest [0-9a-f]{16}$`)

	stdout, stderr, code := start(t, broken, "shrink", file)
	if code != command.ExitHolds || stderr != "" {
		t.Errorf("exit code %d, standard error %q", code, stderr)
	}
	small := strings.TrimSuffix(file, ".capsule") + ".min.capsule"
	expect(t, stdout, regexp.QuoteMeta(small)+`: \d faults?, \d operations? \(from \d+ and 300\), same violation$`,
		`^  1\. +\d+\.\d{3} s  `, `← violates `, `replay +simulate replay `, `took +\d+\.\d s, [\d,]+ runs$`)
	if first, err := os.ReadFile(small); err != nil {
		t.Error(err)
	} else {
		again := filepath.Join(t.TempDir(), "again")
		start(t, broken, "shrink", file, "-o", again, "--workers", "1")
		if second, err := os.ReadFile(again); err != nil || string(second) != string(first) {
			t.Errorf("it shrinks to something else: %v\n%s\n%s", err, first, second)
		}
	}
	stdout, _, code = start(t, broken, "replay", file, small)
	if code != command.ExitHolds {
		t.Errorf("exit code %d for two capsules as expected", code)
	}
	expect(t, stdout, `^replayed 2 capsules: 2 had the expected result, 0 did not$`, `← violates `)

	stdout, _, code = start(t, binary, "replay", small, "--verdict-only")
	if code != command.ExitViolated {
		t.Errorf("exit code %d where the bug is gone", code)
	}
	expect(t, stdout, `: holds$`, `^  not as expected: expected "violated .*", got "holds"$`)
	_, stderr, code = start(t, binary, "shrink", small)
	if code != command.ExitUsage || !strings.Contains(stderr, "nothing to shrink") {
		t.Errorf("exit code %d, %q for a capsule that holds", code, stderr)
	}
}

func TestReplayComparesDigests(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a.capsule")
	text := "capsule 1\nscenario standard\nseed 1\nexpect holds\ndigest 0000000000000001 # release " + release.Current.String() + "\nfaults\noperations\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	stdout, _, code := start(t, binary, "replay", file)
	if code != command.ExitViolated {
		t.Errorf("exit code %d", code)
	}
	expect(t, stdout, `not as expected: same verdict, but the digest is [0-9a-f]{16} instead of 0000000000000001`)
	stdout, _, code = start(t, binary, "replay", "--json", file)
	var replays []map[string]string
	if err := json.Unmarshal([]byte(stdout), &replays); err != nil || code != command.ExitViolated || len(replays) != 1 {
		t.Fatalf("exit code %d, %v, %s", code, err, stdout)
	}
	if replays[0]["verdict"] != "holds" || !strings.Contains(replays[0]["differs"], "digest") || replays[0]["file"] != file {
		t.Errorf("%v", replays)
	}
	if _, _, code = start(t, binary, "replay", "--verdict-only", file); code != command.ExitHolds {
		t.Errorf("exit code %d without the digest", code)
	}
	trace := file + ".trace"
	_, _, code = start(t, binary, "replay", "--verdict-only", "--trace", trace, file)
	events, err := os.ReadFile(trace)
	if err != nil || code != command.ExitHolds {
		t.Fatalf("exit code %d, %v", code, err)
	}
	expect(t, string(events), `^\d+\.\d{3}s n1 start, boot 0$`, `^\d+\.\d{3}s n1 -> n2 deliver `)
}

// TestEditedCapsulesAreKept checks that a capsule that may have been edited by hand is never overwritten.
func TestEditedCapsulesAreKept(t *testing.T) {
	tier.Slow(t)
	dir := t.TempDir()
	read := func(name string) string {
		t.Helper()
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	again := func() string {
		t.Helper()
		stdout, _, _ := startIn(t, dir, binary, "run", "--seed", "3", "--linearizability")
		return stdout
	}
	expect(t, again(), `replay +simulate replay seed-3.capsule$`)
	written := read("seed-3.capsule")
	if expect(t, again(), `replay +simulate replay seed-3.capsule$`); read("seed-3.capsule") != written {
		t.Error("the same run is another capsule")
	}
	edited := written + "# mine\n"
	if err := os.WriteFile(filepath.Join(dir, "seed-3.capsule"), []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	expect(t, again(), `replay +simulate replay seed-3-2.capsule$`)
	if read("seed-3.capsule") != edited || read("seed-3-2.capsule") != written {
		t.Error("what was edited is lost, or what is new")
	}
	if err := os.WriteFile(filepath.Join(dir, "seed-3.min.capsule"), []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	stdout, _, _ := startIn(t, dir, binary, "shrink", "seed-3.capsule")
	if expect(t, stdout, `^seed-3.min-2.capsule: `); read("seed-3.min.capsule") != edited {
		t.Error("what was edited is lost")
	}
}

// TestShrinkKeepsTheRule checks that shrink rejects a capsule with the wrong expectation, and reports the actual
// result.
func TestShrinkKeepsTheRule(t *testing.T) {
	dir := t.TempDir()
	startIn(t, dir, binary, "run", "--seed", "3", "--linearizability")
	file := filepath.Join(dir, "seed-3.capsule")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"expect violated monotonic reads": `the capsule expects "violated monotonic reads", but the result is "violated linearizability"; to shrink that failure, change the line to "expect violated linearizability"`,
		"expect holds":                    `the capsule expects "holds", but the result is "violated linearizability"`,
	} {
		other := strings.Replace(string(text), "expect violated linearizability", line, 1)
		if err := os.WriteFile(file, []byte(other), 0o600); err != nil {
			t.Fatal(err)
		}
		stdout, stderr, code := startIn(t, dir, binary, "shrink", file)
		if code != command.ExitUsage || stdout != "" || !strings.Contains(stderr, want) || strings.Contains(stderr, "kvsim: ") {
			t.Errorf("exit code %d, %q", code, stderr)
		}
	}
}

// TestUnrecoverableIsReported checks that a run reports when it passes only because the cluster was unrecoverable.
func TestUnrecoverableIsReported(t *testing.T) {
	file := filepath.Join(t.TempDir(), "gone.capsule")
	text := "capsule 1\nscenario standard\nseed 2\nexpect holds\nfaults\nat 10s kill n1..n6\noperations\nat 5s A-0 n1 put k0 1 within 3s\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	stdout, _, code := start(t, binary, "replay", file)
	if code != command.ExitHolds {
		t.Errorf("exit code %d", code)
	}
	expect(t, stdout, `: holds$`, `^  the faults exceeded what the system tolerates: every node that knew of the cluster is dead or has lost its data, so the operator stopped the cluster at 10 s`)
	stdout, _, _ = start(t, binary, "replay", "--json", file)
	expect(t, stdout, `"ruin": "every node that knew`)
}

// TestPanicShrinks checks that a panic shrinks like any other violation.
func TestPanicShrinks(t *testing.T) {
	tier.Long(t)
	file := capsuleOf(t, crashing)
	stdout, _, code := start(t, crashing, "shrink", file)
	if code != command.ExitHolds {
		t.Errorf("exit code %d", code)
	}
	expect(t, stdout, `panic: planted   ← unexpected panic$`)
	stdout, _, _ = start(t, crashing, "shrink", strings.TrimSuffix(file, ".capsule")+".min.capsule", "--json")
	var shrunk struct{ Faults, Operations, FromOperations int }
	if err := json.Unmarshal([]byte(stdout), &shrunk); err != nil || shrunk.Faults+shrunk.Operations > 6 {
		t.Errorf("%+v, %v", shrunk, err)
	}
}

func TestBadCapsules(t *testing.T) {
	dir := t.TempDir()
	bad := filepath.Join(dir, "bad.capsule")
	if err := os.WriteFile(bad, []byte("capsule 1\nscenario standard\nspeed 7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"replay", bad}, `bad.capsule: line 3 of the capsule: unknown keyword "speed" (known: `},
		{[]string{"shrink", bad}, `bad.capsule: line 3 of the capsule: unknown keyword "speed" (known: `},
		{[]string{"replay", filepath.Join(dir, "none")}, "cannot read the capsule"},
		{[]string{"replay"}, "missing capsule file, for example: simulate replay seed-7.capsule"},
		{[]string{"shrink"}, "missing capsule file, for example: simulate shrink seed-7.capsule"},
		{[]string{"replay", "--trace", filepath.Join(dir, "trace"), bad, bad}, "--trace requires a single capsule, got 2"},
		{[]string{"shrink", bad, "--workers", "0"}, "line 3"},
		{[]string{"shrink", bad, "more"}, `unexpected argument "more"; simulate shrink takes one capsule`},
		{[]string{"run", "--seed", "1", "--html", filepath.Join(dir, "no", "folder")}, "cannot write the diagram"},
	} {
		stdout, stderr, code := start(t, binary, test.args...)
		if code != command.ExitUsage || stdout != "" || !strings.Contains(stderr, test.want) {
			t.Errorf("%v: exit code %d, output %q, error %q", test.args, code, stdout, stderr)
		}
	}
}

// TestCapsuleDirectory checks the values of --capsules: a path that cannot be created, a new directory, and none.
func TestCapsuleDirectory(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	_, stderr, code := start(t, broken, "sweep", "--capsules", filepath.Join(os.DevNull, "none"))
	if code != command.ExitUsage || !strings.Contains(stderr, `cannot write the capsule`) || !strings.Contains(stderr, `--capsules ""`) {
		t.Errorf("exit code %d, %q for a folder that cannot be made", code, stderr)
	}
	place := filepath.Join(dir, "new", "place")
	_, _, code = start(t, broken, "sweep", "--seeds", "1..60", "--first-failure", "--capsules", place)
	if found, err := os.ReadDir(place); code != command.ExitViolated || err != nil || len(found) == 0 {
		t.Errorf("exit code %d, %v, %v for a folder that did not exist", code, found, err)
	}
	stdout, _, code := start(t, broken, "sweep", "--seeds", "1..60", "--first-failure", "--capsules", "")
	if code != command.ExitViolated || strings.Contains(stdout, ".capsule") {
		t.Errorf("exit code %d, a capsule that nobody wants:\n%s", code, stdout)
	}
}

// TestLinearizability checks that the optional check explains why the store is not linearizable.
func TestLinearizability(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.html")
	stdout, _, code := start(t, binary, "run", "--seed", "3", "--html", page)
	if code != command.ExitViolated {
		t.Errorf("exit code %d", code)
	}
	expect(t, stdout, `^seed 3: the history of k\d is not linearizable`, `<- first impossible result`, `reproduce +simulate run --seed 3 --linearizability$`)
	if text, err := os.ReadFile(page); err != nil || !strings.Contains(string(text), "fault: ") {
		t.Errorf("no picture, or no faults on it: %v", err)
	}
	stdout, _, code = start(t, binary, "sweep", "--linearizability", "--seeds", "1..5", "--capsules", "")
	if code != command.ExitViolated {
		t.Errorf("exit code %d", code)
	}
	expect(t, stdout, `^5 seeds: [1-5] failed`)
	if stdout, _, code = start(t, binary, "sweep", "--scenario", "single", "--seeds", "1..50"); code != command.ExitHolds {
		t.Errorf("exit code %d for a single node:\n%s", code, stdout)
	}
}

func TestExplainOfLongTrace(t *testing.T) {
	dir := t.TempDir()
	start(t, binary, "run", "--seed", "3", "--linearizability", "--capsules", dir)
	stdout, stderr, code := start(t, binary, "explain", filepath.Join(dir, "seed-3.capsule"))
	if code != command.ExitHolds {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	expect(t, stdout, `^seed 3: the history of k\d is not linearizable`, `The trace has \d+ entries, too many to print\. Shrink`, `diagram .*seed-3\.html`)
}
