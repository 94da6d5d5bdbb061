//go:build linux

package program

import (
	_ "embed"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// roles are the test cases of the program in testdata/linux.
var roles = []string{
	"files", "flags", "modes", "lengths", "removed", "times", "locks", "parts", "maps",
	"directories", "renames", "paths", "below", "links",
	"connections", "resets", "deadlines", "ports", "datagrams", "sockets", "process", "errors", "calls", "numbers", "shapes",
	"pipes", "signals", "goroutines", "socket-files", "watches", "zone", "unknown-zone",
}

//go:embed testdata/linux/differences.txt
var differences string

// TestAsOnLinux runs the same programs natively and in the simulator, and compares their output. The differences must
// be exactly those in differences.txt.
func TestAsOnLinux(t *testing.T) {
	p := built(t, "./testdata/linux")
	native := buildNative(t, "./testdata/linux")
	known := parseDifferences(t, differences)
	for _, role := range roles {
		t.Run(role, func(t *testing.T) {
			linux := byName(t, native(t.TempDir(), role))
			for seed := range netsim.Seed(3) {
				r := runProgram(t, p, testWorld{seed: seed, nodes: "one " + role})
				if r.err != nil {
					t.Fatalf("in a world: %v", r.err)
				}
				if compare(t, linux, byName(t, r.printed("one")), known[role]); t.Failed() {
					break // the other seeds would repeat the errors
				}
			}
		})
	}
}

// TestNoRaces checks that the race detector reports nothing for the race-free programs of TestAsOnLinux.
func TestNoRaces(t *testing.T) {
	p := built(t, "./testdata/linux", "-race")
	for _, role := range roles {
		for seed := range netsim.Seed(3) {
			if r := runProgram(t, p, testWorld{seed: seed, nodes: "one " + role}); r.err != nil {
				t.Errorf("%s: %v", role, r.err)
				break
			}
		}
	}
}

// buildNative compiles a program natively. It returns a function that runs the program in a directory and returns its
// output lines.
func buildNative(t *testing.T, pkg string) func(dir string, args ...string) []string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "native")
	build := exec.Command("go", "build", "-o", name, pkg)
	build.Env = append(os.Environ(), "GOTOOLCHAIN=local") // Linux is the reference, so another version of Go would only fill the cache
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return func(dir string, args ...string) []string {
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("natively: %v\n%s", err, out)
		}
		return strings.Split(strings.TrimSuffix(string(out), "\n"), "\n")
	}
}

// parseDifferences returns the lines that are printed only in the simulator, as a map from role to line to reason.
// The file's header describes its format.
func parseDifferences(t *testing.T, text string) map[string]map[string]string {
	t.Helper()
	known := map[string]map[string]string{}
	reason := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		said, indented := strings.CutPrefix(line, "\t")
		role, said, found := strings.Cut(said, " | ")
		switch {
		case line == "" || line[0] == '#':
		case !indented:
			reason = line
		case !found || reason == "" || !slices.Contains(roles, role):
			t.Fatalf("differences.txt: what is %q?", line)
		default:
			if known[role] == nil {
				known[role] = map[string]string{}
			}
			known[role][said] = reason
		}
	}
	return known
}

// byName indexes output lines by the text before the colon.
func byName(t *testing.T, said []string) map[string]string {
	t.Helper()
	lines := map[string]string{}
	for _, line := range said {
		name, _, _ := strings.Cut(line, ": ")
		if lines[name] != "" {
			t.Fatalf("two lines are called %q", name)
		}
		lines[name] = line
	}
	return lines
}

// compare reports an error for each unlisted difference, and for each listed one that no longer occurs.
func compare(t *testing.T, linux, world, known map[string]string) {
	t.Helper()
	names := maps.Clone(linux)
	maps.Copy(names, world)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if here, there := linux[name], world[name]; here != there && known[there] == "" {
			t.Errorf("on Linux    %s\nin a world  %s", here, there)
		}
	}
	for _, line := range slices.Sorted(maps.Keys(known)) {
		name, _, _ := strings.Cut(line, ": ")
		switch line {
		case linux[name]:
			t.Errorf("Linux says the same: %q has to leave differences.txt", line)
		case world[name]:
		default:
			t.Errorf("differences.txt has %q; the world says %q", line, world[name])
		}
	}
}

// TestProcessIDs checks process IDs by running a daemon three times, as a supervisor would.
func TestProcessIDs(t *testing.T) {
	r := runTester(t, testWorld{nodes: "one pid", restart: 8 * netsim.Second})
	native, dir := buildNative(t, "./testdata/tester"), t.TempDir()
	var want []string
	for range 3 {
		want = append(want, native(dir, "pid")...)
	}
	wantOutput(t, r, "one", want...)
}
