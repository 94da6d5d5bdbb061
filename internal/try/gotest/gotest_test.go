//go:build !js && !wasip1

package gotest

import (
	"context"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
)

var buildOnce = sync.OnceValues(func() (*Suite, error) {
	packages, err := ListPackages(context.Background(), "", "./testdata/late")
	if err != nil {
		return nil, err
	}
	return Build(context.Background(), packages[0])
})

// built compiles the tests of testdata/late.
func built(t *testing.T) *Suite {
	t.Helper()
	tier.Long(t)
	suite, err := buildOnce()
	if err != nil {
		t.Fatal(err)
	}
	suite.Day = time.Date(2026, time.March, 17, 0, 0, 0, 0, time.UTC)
	return suite
}

// searched searches one test. A test that is expected to pass would use its whole budget, so it gets a smaller one.
// The search of any other test ends when a round has not improved its finding.
func searched(t *testing.T, s *Suite, test string, expected Verdict) Result {
	t.Helper()
	options := SearchOptions{Latest: 500 * netsim.Millisecond, Seeds: 30}
	if expected == Passes {
		options.Runs = 80
	}
	x, err := s.NewDelaySearch(test, "", options)
	if err != nil {
		t.Fatal(err)
	}
	for x.Step(context.Background()) && (x.found.best == nil || x.round <= x.found.latestRound+1 && x.found.best[0].Least != shortestDelay) {
	}
	return x.Result()
}

// TestSearch checks the verdict and the reported position for each test, and that each failing run is reproducible.
func TestSearch(t *testing.T) {
	suite := built(t)
	names, err := suite.TestNames("")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]struct {
		verdict Verdict
		finding bool
		least   [2]netsim.Time
		says    []string
	}{
		"TestSleeps":     {Fails, true, [2]netsim.Time{4900 * netsim.Microsecond, 5500 * netsim.Microsecond}, []string{"late_test.go:30: 0 counted, want 1", "late.go:1", "late_test.go:27 sleep"}},
		"TestOrder":      {Fails, true, [2]netsim.Time{0, shortestDelay}, []string{"TestOrder/of_two", "the other one was first"}},
		"TestHangs":      {Hangs, true, [2]netsim.Time{19 * netsim.Millisecond, 22 * netsim.Millisecond}, []string{"late_test.go:54", "chan receive"}},
		"TestYear":       {Fails, true, [2]netsim.Time{}, []string{"another month", "2028-02-29"}},
		"TestCommand":    {Fails, false, [2]netsim.Time{}, []string{"exec"}},
		"TestBroken":     {Fails, false, [2]netsim.Time{}, []string{"late_test.go:72: panic: runtime error: index out of range"}},
		"TestHolds":      {Passes, false, [2]netsim.Time{}, nil},
		"TestBubble":     {Passes, false, [2]netsim.Time{}, nil},
		"TestFiles":      {Passes, false, [2]netsim.Time{}, nil},
		"ExampleCounter": {Passes, false, [2]netsim.Time{}, nil},
		"TestAlone":      {Passes, false, [2]netsim.Time{}, nil},
		"TestNeeds":      {Fails, false, [2]netsim.Time{}, []string{"nobody was here"}},
		"TestÄhnlich":    {Passes, false, [2]netsim.Time{}, nil},
		"TestOther":      {Passes, false, [2]netsim.Time{}, nil},
		"TestLeaves":     {Passes, false, [2]netsim.Time{}, nil},
		"TestSpeaksLate": {Fails, false, [2]netsim.Time{}, []string{"panic: Log in goroutine after TestSpeaksLate has completed: now", "late_test.go:"}},
	}
	if o, err := suite.Run("^TestMany$", Run{Seed: 1}); err != nil || o.Verdict != Passes { // switching goroutines takes no simulated time
		t.Errorf("TestMany: %+v, %v", o, err)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == "TestMany" || strings.Contains(name, "Cause") })
	if len(names) != len(want) {
		t.Errorf("the tests are %q", names)
	}
	for _, name := range names {
		r, w := searched(t, suite, name, want[name].verdict), want[name]
		o, said := r.First, ""
		if f := r.Finding; f != nil {
			o = f.Outcome
			said = f.Run.Clock.String()
			for _, late := range f.Late {
				said += " " + late.Place + " " + late.Started
			}
			if f.Waits != nil {
				said += " " + f.Waits.Place + " " + f.Waits.For
			}
			if f.Least < w.least[0] || f.Least > w.least[1] {
				t.Errorf("%s: %v late is enough, want %v", name, f.Least, w.least)
			}
			for range 3 {
				if again, err := suite.Run(NarrowPattern("", name), f.Run); err != nil || !again.isSameFailure(&f.Outcome) || again.Digest != f.Outcome.Digest {
					t.Errorf("%s: the same run is another one: %+v, %v", name, again, err)
				}
			}
		}
		said += " " + o.Test + " " + o.Message + strings.Join(o.Waiting, " ")
		if r.Verdict != w.verdict || (r.Finding != nil) != w.finding || slices.ContainsFunc(w.says, func(s string) bool { return !strings.Contains(said, s) }) {
			t.Errorf("%s: %s after %d runs, %q, want %+v", name, r.Verdict, r.Runs, said, w)
		}
	}
}

// TestOrders checks that a test that fails after another is found, along with just that other test and the -shuffle
// value that reproduces it.
func TestOrders(t *testing.T) {
	suite := built(t)
	hold := []string{"TestHolds", "TestBubble", "TestFiles", "TestAlone", "TestLeaves", "TestÄhnlich", "TestOther"}
	if pass, err := suite.FindTestsThatNeedOthers(t.Context(), hold, []string{"TestNeeds", "TestBroken"}); err != nil || !slices.Equal(pass, []string{"TestNeeds"}) {
		t.Errorf("%q need others, %v", pass, err)
	}
	var passing []Result
	for _, name := range hold {
		passing = append(passing, Result{Test: name})
	}
	together, err := suite.SearchTogether(t.Context(), passing, "", SearchOptions{Runs: ordersPerPackage})
	found := together.Findings
	maps.DeleteFunc(found, func(_ string, f *Finding) bool { return f.Order == nil })
	if err != nil || len(found) != 2 || found["TestAlone"] == nil || found["TestÄhnlich"] == nil {
		t.Fatalf("%v, %v", found, err)
	}
	if o := found["TestÄhnlich"].Order; !o.Beside || !slices.Contains(o.After, "TestOther") {
		t.Errorf("%+v", o)
	}
	f := found["TestAlone"]
	if !slices.Equal(f.Order.After, []string{"TestLeaves"}) || f.Order.Shuffle < 1 || !strings.HasSuffix(f.Outcome.Message, ": somebody was here") {
		t.Fatalf("%+v, %+v", f.Order, f.Outcome)
	}
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-run", "^(TestAlone|TestLeaves)$", fmt.Sprintf("-shuffle=%d", f.Order.Shuffle), "./testdata/late")
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "somebody was here") {
		t.Errorf("natively: %v\n%s", err, out)
	}
}

func TestOutputParsing(t *testing.T) {
	var w testOutput
	for i, line := range strings.Split(`=== RUN   TestA
=== RUN   TestA/b
    a_test.go:1: only a remark
    a_test.go:2: wrong:
        more
=== FAIL TestA/b	7	m/a_test.go:2
=== FAIL TestA/b	7	m/a_test.go:2
    a_test.go:3: also wrong
=== FAIL TestA/b	7	m/a_test.go:3
=== RUN   TestA/c
--- FAIL: TestA/b (0.01s)
--- FAIL: TestA (0.01s)
=== RUN   TestP
=== PAUSE TestP`, "\n") {
		if strings.HasPrefix(line, "===") || strings.HasPrefix(line, "---") {
			line = framingByte + line
		}
		w.parseLine(netsim.Time(i), line)
	}
	f := w.firstFailedTest()
	if f == nil || f.Name != "TestA/b" || w.failureMessage(f) != "a_test.go:2: wrong:\n    more" || len(w.failures) != 2 || w.failures[0].at != 5 || w.failures[0].goroutine != 7 {
		t.Errorf("%+v, with the failures %+v", f, w.failures)
	}
	if name := w.runningTestName(); name != "TestA/c" || !w.tests[3].Parallel {
		t.Errorf("%s runs, %+v", name, w.tests)
	}
}

func TestGoroutines(t *testing.T) {
	all := parseGoroutines(`goroutine 7 gp=0x1 m=nil [chan receive, 2 minutes]:
runtime.gopark(0x1, 0x2)
	runtime/proc.go:460 +0x3
example.com/a/b.(*T[...]).Run(0x5, {0x1, 0x2})
	example.com/a/b/file.go:12 +0x4
created by example.com/a.Start.func1 in goroutine 1
	example.com/a/start.go:9 +0x2

goroutine 8 [sleep]:
time.Sleep(0x5)
	runtime/time.go:1 +0x1
`)
	if len(all) != 2 || all[0].number != 7 || all[0].state != "chan receive" || all[0].started.Line != 9 || all[1].state != "sleep" {
		t.Fatalf("%+v", all)
	}
	if at := all[0].innermostFrameIn("example.com/a"); at == nil || at.Line != 12 || trimPackagePath(at.Function) != "(*T[...]).Run" || all[1].innermostFrameIn("example.com/a") != nil {
		t.Errorf("%+v", at)
	}
}
