//go:build !js && !wasip1

package gotest

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

func TestLibraryDelays(t *testing.T) {
	tier.Long(t)
	t.Chdir("testdata/libraries")
	packages, err := ListPackages(t.Context(), "", ".")
	if err != nil {
		t.Fatal(err)
	}
	suite, err := Build(t.Context(), packages[0])
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string][]DelayedGoroutine{
		"TestCounter":  {{Function: "(*Counter).Increment", Place: "pool@v1.0.0/pool.go:15", Caller: "app_test.go:17"}},
		"TestJob":      {{Function: "(*Job).run", Place: "pool@v1.0.0/pool.go:32", Origin: "app_test.go:24"}},
		"TestPing":     nil,
		"TestRequests": nil,
	} {
		x, err := suite.NewDelaySearch(name, "", SearchOptions{Runs: 400, Latest: 85 * netsim.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		for x.Step(t.Context()) {
		}
		var got []DelayedGoroutine
		r := x.Result()
		for _, f := range r.Findings {
			for _, late := range f.Late {
				got = append(got, DelayedGoroutine{Function: late.Function, Place: late.Place, Caller: late.Caller, Origin: late.Origin})
			}
		}
		if !slices.Equal(got, want) || (r.Verdict == Passes) != (want == nil) {
			t.Errorf("%s: got %s with %+v, want %+v", name, r.Verdict, got, want)
		}
	}
	checkLibraryPoints(t, suite)
	checkGoroutinesOfInit(t, suite)
}

// checkGoroutinesOfInit checks that a goroutine of a dependency makes a test concurrent only if it is still running.
func checkGoroutinesOfInit(t *testing.T, suite *Suite) {
	t.Helper()
	for _, daemon := range []bool{false, true} {
		if daemon {
			suite.program.Env = append(suite.program.Env, "REGISTRY_DAEMON=1")
		}
		x, err := suite.NewDelaySearch("TestPlain", "", SearchOptions{Latest: commonDelay})
		if err != nil {
			t.Fatal(err)
		}
		if x.Step(t.Context()); x.Result().Concurrent != daemon {
			t.Errorf("with a daemon = %t, got Concurrent = %t", daemon, !daemon)
		}
	}
}

// checkLibraryPoints checks that only the runs that ask for points in libraries have them, and that recording those does
// not change a run.
func checkLibraryPoints(t *testing.T, suite *Suite) {
	t.Helper()
	r, err := suite.newRunner("^TestRequests$")
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(6) {
		run := Run{Seed: seed, Libraries: seed%2 == 1}
		if plain, recorded := r.runOnce(run, false), r.runOnce(run, true); plain.Digest != recorded.Digest {
			t.Errorf("%+v: digests %x and %x", run, plain.Digest, recorded.Digest)
		}
		isInHTTP := func(v program.InterruptionPointVisit) bool {
			return r.path.Places[v.Place].Column == inLibrary && r.path.Places[v.Place].File == "net/http/transport.go"
		}
		if got := slices.ContainsFunc(r.path.Visits, isInHTTP); got != run.Libraries {
			t.Errorf("%+v: has points in net/http: %v", run, got)
		}
	}
}
