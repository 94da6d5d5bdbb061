//go:build !js && !wasip1

package gotest

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestSearchFollowsVariation checks that only the tests whose runs can differ get many of them.
func TestSearchFollowsVariation(t *testing.T) {
	tier.Long(t)
	packages, err := ListPackages(t.Context(), "", "./testdata/variation")
	if err != nil {
		t.Fatal(err)
	}
	suite, err := Build(t.Context(), packages[0])
	if err != nil {
		t.Fatal(err)
	}
	const seeds = 30
	search := func(name string) Result {
		x, err := suite.NewDelaySearch(name, "", SearchOptions{Latest: commonDelay, Seeds: seeds})
		if err != nil {
			t.Fatal(err)
		}
		for x.Step(t.Context()) {
		}
		return x.Result()
	}
	same := []Result{search("TestSameFile"), search("TestSameTable"), search("TestSameGenerator")}
	if in := suite.Inputs(); in.Clock || !slices.Contains(in.Files, filepath.Join(packages[0].Dir, "variation_test.go")) {
		t.Errorf("got the inputs %+v, want the file that was read and not the clock", in)
	}
	if group, err := suite.SearchTogether(t.Context(), same, "", SearchOptions{}); err != nil || group.Runs != 6 {
		t.Errorf("three tests ran together %d times, %v; want each of their 6 orders", group.Runs, err)
	}
	names, err := suite.TestNames("")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		r, varies := search(name), strings.HasPrefix(name, "TestVaries") || name == "Example"
		isRandom := varies && !slices.Contains([]string{"TestVariesClock", "TestVariesMap", "TestVariesReflect"}, name)
		if r.Verdict != Passes || r.Unfinished || (r.Runs > seeds) != isRandom || (r.Runs == 2) != (!varies && name != "TestZone") {
			t.Errorf("%s %s after %d runs; unfinished: %t", name, r.Verdict, r.Runs, r.Unfinished)
		}
		if r.Footprint.Effect != "" {
			t.Errorf("%s %s, want no effect", name, r.Footprint.Effect)
		}
		if got := r.Footprint.MayVaryNatively(); got != (varies || name == "TestProcessors") {
			t.Errorf("%s: MayVaryNatively() = %t", name, got)
		}
		if got := r.Footprint.MayFailRarely(); got != (isRandom || name == "TestProcessors") {
			t.Errorf("%s: MayFailRarely() = %t", name, got)
		}
	}
	maps := []Result{search("TestVariesMap"), search("TestVariesReflect")}
	if group, err := suite.SearchTogether(t.Context(), maps, "", SearchOptions{}); err != nil || group.Runs != 200 {
		t.Errorf("two tests that range over maps ran together %d times, %v; want 200", group.Runs, err)
	}
	if !suite.Inputs().Clock {
		t.Error("the clock is not an input")
	}
}
