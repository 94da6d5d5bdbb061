//go:build !js && !wasip1

package program

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/wasmbuild"
	"github.com/sequitur-kv/sequitur/netsim"
)

// runRaceTest runs a test from testdata/races under the race detector, and returns its output.
func runRaceTest(t *testing.T, tests *Program, name string, seed netsim.Seed, faults string) []string {
	t.Helper()
	p := tests.With("-test.run=^"+name+"$", "-test.v", "-test.parallel=8")
	return runProgram(t, p, testWorld{seed: seed, nodes: "one", faults: faults, end: 60 * netsim.Second}).printed("one")
}

const warning = "WARNING: DATA RACE"

// TestRacesOfPatterns checks that racy patterns are reported within 20 seeds, and that synchronized ones never are.
func TestRacesOfPatterns(t *testing.T) {
	tier.Long(t)
	wasm, err := wasmbuild.Tests(t.Context(), "./testdata/races", "-race")
	if err != nil {
		t.Fatal(err)
	}
	tests, err := New(wasm)
	if err != nil {
		t.Fatal(err)
	}
	var racy []string
	for _, name := range runProgram(t, tests.With("-test.list=."), testWorld{nodes: "one"}).printed("one") {
		if strings.HasPrefix(name, "Test") && !strings.HasPrefix(name, "TestRight") {
			racy = append(racy, name)
		}
	}
	missed := 0
	for _, name := range racy {
		seed := netsim.Seed(0)
		for seed < 20 && !slices.Contains(runRaceTest(t, tests, name, seed, ""), warning) {
			seed++
		}
		if seed == 20 {
			missed++
			t.Logf("%s is not reported", name)
		}
	}
	if len(racy) == 0 || missed*20 > len(racy) {
		t.Errorf("%d of %d races are missed", missed, len(racy))
	}
	for seed := range netsim.Seed(15) {
		said := runRaceTest(t, tests, "TestRight.*", seed, "")
		if slices.Contains(said, warning) || !slices.Contains(said, "PASS") {
			t.Fatalf("seed %d:\n%s", seed, strings.Join(said, "\n"))
		}
	}
}

// TestRaceEndsAProgram checks that a program that is not a test exits on its first race, and that a seed reproduces
// the report.
func TestRaceEndsAProgram(t *testing.T) {
	p := built(t, "./testdata/tester", "-race")
	first := runProgram(t, p, testWorld{seed: 3, nodes: "one loop"}).err
	var f Failure
	if !errors.As(first, &f) || f.Rule() != "race" || strings.Count(f.Error(), "testdata/tester/main.go:") < 3 {
		t.Fatalf("rule %q, %v", f.Rule(), first)
	}
	if again := runProgram(t, p, testWorld{seed: 3, nodes: "one loop"}).err; again.Error() != first.Error() {
		t.Errorf("the same seed has another report:\n%v\n%v", first, again)
	}
}
