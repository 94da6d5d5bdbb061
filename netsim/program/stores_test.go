//go:build !js && !wasip1

package program

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestFaultsFindBugs checks that each disk fault finds the bug that it targets within 20 seeds, and finds nothing in
// the same store without the bug.
func TestFaultsFindBugs(t *testing.T) {
	const crashes = "\nat 4s for 100ms crash one\nat 6s for 100ms crash one\nat 8s for 100ms crash one"
	p := built(t, "./testdata/stores")
	for _, c := range []struct{ store, bug, faults string }{
		{"log", "syncs-again", "at 0s for 9s fail-sync 1/10 one"},
		{"log", "starts-anew", "at 0s for 9s fail-files 1/10 one"},
		{"log", "writes-on", "at 0s for 9s fail-files 1/30 one"},
		{"log", "writes-on", "at 2s for 1s fill-disk one"},
		{"log", "appends-behind", ""},
		{"pages", "believes", "at 0s for 9s flip-bit 1/50 one"},
		{"pages", "one-copy", "at 0s for 9s lose-write 1/30 one"},
		{"pages", "any-place", "at 0s for 9s misplace-write 1/100 one"},
	} {
		t.Run(c.bug+" "+c.faults, func(t *testing.T) {
			found := 0
			for seed := range netsim.Seed(20) {
				s := testWorld{seed: seed, nodes: "one", faults: c.faults + crashes, end: 10 * netsim.Second}
				if wrong := checkRecovery(runProgram(t, p.With(c.store, "none"), s)); wrong != "" {
					t.Fatalf("seed %d, without a bug: %s", seed, wrong)
				}
				if found == 0 && checkRecovery(runProgram(t, p.With(c.store, c.bug), s)) != "" {
					found = int(seed) + 1
				}
			}
			if found == 0 {
				t.Error("20 seeds do not find the bug")
			}
			t.Logf("found by seed %d", found)
		})
	}
}

// TestCrashesAtSyncs checks that timing crashes at syncs makes a crash between two consecutive syncs much more
// likely.
func TestCrashesAtSyncs(t *testing.T) {
	p := built(t, "./testdata/stores").With("pairs", "wants-both")
	found := map[netsim.Ratio]int{}
	for _, atSyncs := range []netsim.Ratio{{Num: 0, Den: 1}, Message{}.CrashAtSyncs()} {
		for seed := range netsim.Seed(40) {
			crashes := netsim.Swarm{Targets: 1, Count: 3, Kinds: []netsim.FaultKind{netsim.Crash}, End: 8 * netsim.Second, Longest: netsim.Second, AtSyncs: atSyncs}
			if checkRecovery(runProgram(t, p, testWorld{seed: seed, nodes: "one", faults: crashes.Draw(seed).Format([]string{"one"}), end: 10 * netsim.Second})) != "" {
				found[atSyncs]++
			}
		}
	}
	t.Logf("of 40 seeds these find the bug, by the share of crashes at syncs: %v", found)
	if at := found[Message{}.CrashAtSyncs()]; at < 8 || at < 3*found[netsim.Ratio{Num: 0, Den: 1}] {
		t.Error("that is no difference")
	}
}

// checkRecovery describes an acknowledged value that the store lost on restart, or a value that it found but never
// wrote. It returns "" if there is none.
func checkRecovery(r *testResult) string {
	if r.err != nil {
		return r.err.Error()
	}
	kept, begun := map[string]int{}, map[string]int{}
	for _, line := range r.printed("one") {
		var does, what string
		var value int
		if _, err := fmt.Sscan(line, &does, &what, &value); err != nil {
			return strings.Join(r.printed("one"), "\n")
		}
		switch does {
		case "begins":
			begun[what] = value
		case "keeps":
			kept[what] = value
		case "finds":
			if value < kept[what] || value > begun[what] {
				return fmt.Sprintf("it kept %s %d, began %d, and finds %d", what, kept[what], begun[what], value)
			}
			kept[what] = value
		}
	}
	return ""
}
