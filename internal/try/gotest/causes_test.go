//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

func TestCauses(t *testing.T) {
	suite := built(t)
	for _, test := range []struct {
		name            string
		verdict         Verdict
		cause           Cause
		delays, blocked int
	}{
		{"Deadlock", Hangs, CauseDelay, 1, 2},
		{"IdleWorker", Passes, "", 0, 0},
		{"Leak", Passes, CauseSchedule, 1, 1},
		{"Abandoned", Passes, CauseSchedule, 0, 2},
		{"Random", Fails, CauseSeed, 0, 0},
		{"SeededByTime", Fails, CauseSeed, 0, 0},
		{"Tick", Fails, CauseTick, 0, 0},
		{"Zone", Fails, CauseZone, 0, 0},
		{"Expiry", Passes, "", 0, 0},
		{"TwoDelays", Fails, CauseDelay, 2, 0},
		{"BusyLoops", Passes, "", 0, 0},
		{"DeferOrder", Fails, CauseDelay, 1, 0},
		{"TempDir", Fails, CauseDelay, 1, 0},
		{"LostUpdate", Fails, CauseDelay, 1, 0},
		{"LateStart", Fails, CauseDelay, 2, 0},
		{"FastTicker", Fails, CauseDelay, 1, 0},
		{"CallerNames", Passes, "", 0, 0},
		{"Livelock", Hangs, CauseDelay, 1, 1},
		{"Cleanup", Fails, CauseDelay, 1, 0},
		{"SkippedSubtest", Fails, CauseDelay, 1, 0},
		{"OnlySkips", Skipped, "", 0, 0},
		{"Watchdog", Passes, "", 0, 0},
		{"RestoredVariable", Fails, CauseDelay, 2, 0},
		{"ExpensiveWorker", Passes, "", 0, 0},
	} {
		r := searched(t, suite, "TestCause"+test.name, test.verdict)
		f, blocked := cmp.Or(r.Finding, r.Leak, &Finding{Repeats: true}), 0
		for _, g := range f.Outcome.Blocked {
			blocked += g.Count
		}
		if r.Verdict != test.verdict || f.Cause != test.cause || len(f.Late) != test.delays || blocked != test.blocked || !f.Repeats || r.Places > r.Runs {
			t.Errorf("want %+v, got %s %q after %d runs at %d places: %+v", test, r.Verdict, r.Reason, r.Runs, r.Places, f)
		}
	}
}

// TestLongDelaysOnlyOutlastSleeps checks that a timeout is spared however the test waits, unless it only sleeps.
func TestLongDelaysOnlyOutlastSleeps(t *testing.T) {
	for name, want := range map[string]Verdict{"Polls": Passes, "PollsUntilDeadline": Passes, "SleepsThenWaits": Passes, "SleepsInTable": Fails} {
		x, err := built(t).NewDelaySearch("TestCause"+name, "", SearchOptions{Runs: 60, Latest: 110 * netsim.Millisecond, Timeouts: 85 * netsim.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		for x.Step(t.Context()) {
		}
		if r := x.Result(); r.Verdict != want {
			t.Errorf("%s: got %s %+v, want %s", name, r.Verdict, r.Finding, want)
		}
	}
}

func TestLatePanicEscapesGoTest(t *testing.T) {
	if r := searched(t, built(t), "TestCauseLatePanic", Fails); r.Verdict != Fails || !r.First.EscapesGoTest() {
		t.Errorf("got %+v", r)
	}
}

func TestSearchOptionsDecideVerdict(t *testing.T) {
	renumbered := &Run{Seed: 1, Holds: []GoroutineDelay{{Point: 1 << 20, For: 21 * netsim.Millisecond}}}
	for _, test := range []struct {
		name, pattern string
		again         *Run
		want          Verdict
	}{
		{"FuzzCauseNoSeeds", "", nil, Skipped},
		{"TestOrder", "TestOrder/missing", nil, Skipped},
		{"TestHolds", "TestOrder/missing|TestHolds", nil, Passes},
		{"TestHangs", "", nil, Passes},
		{"TestHangs", "", renumbered, Hangs},
	} {
		x, err := built(t).NewDelaySearch(test.name, test.pattern, SearchOptions{Runs: 80, Latest: 6 * netsim.Millisecond, Timeouts: 5 * netsim.Millisecond, Again: test.again})
		if err != nil {
			t.Fatal(err)
		}
		for x.Step(t.Context()) {
		}
		if r := x.Result(); r.Verdict != test.want {
			t.Errorf("%+v: got %s %s", test, r.Verdict, r.Reason)
		}
	}
}

func TestParallelTestsAreDelayedTogether(t *testing.T) {
	suite := built(t)
	var passing []Result
	for _, name := range []string{"A", "B", "C"} {
		passing = append(passing, searched(t, suite, "TestCauseParallel"+name, Passes))
	}
	result, err := suite.SearchTogether(t.Context(), passing, "", SearchOptions{Runs: 60, Latest: netsim.Millisecond})
	found := result.Findings
	f := cmp.Or(found["TestCauseParallelA"], found["TestCauseParallelB"])
	if err != nil || len(found) != 1 || f == nil || f.Cause != CauseDelay || len(f.Run.Tests) != 2 || !f.Order.Beside || !f.Repeats {
		t.Errorf("got %v, %v, %+v; want one finding with a delay and two tests", found, err, f)
	}
}

func TestAllVictimsAreFound(t *testing.T) {
	suite := built(t)
	all, err := suite.shuffledTests()
	if err != nil {
		t.Fatal(err)
	}
	// Choose orders in which TestCauseVictim never follows the polluter, but TestAlone does in the first.
	precedes := func(seed int64, test string) bool {
		order := shuffledOrder(all, seed)
		return slices.Index(order, test) < slices.Index(order, "TestLeaves")
	}
	options := SearchOptions{Runs: ordersPerPackage}
	for i := int64(0); i < ordersPerPackage; i++ {
		if precedes(options.Shuffle, "TestAlone") || !precedes(options.Shuffle+i, "TestCauseVictim") {
			options.Shuffle, i = options.Shuffle+1, -1
		}
	}
	passing := []Result{{Test: "TestAlone"}, {Test: "TestCauseVictim"}, {Test: "TestLeaves"}, {Test: "TestHolds"}}
	for fixed, want := range map[bool][]string{false: {"TestAlone", "TestCauseVictim"}, true: {"TestAlone"}} {
		options.FixedOrder = fixed
		result, err := suite.SearchTogether(t.Context(), passing, "", options)
		if got := slices.Sorted(maps.Keys(result.Findings)); err != nil || !slices.Equal(got, want) {
			t.Errorf("FixedOrder %v: found %q, %v; want %q", fixed, got, err, want)
		}
	}
}

func TestPostponingDoesNotChangeResult(t *testing.T) {
	var searches [2]*DelaySearch
	for i := range searches {
		var err error
		if searches[i], err = built(t).NewDelaySearch("TestCauseFastTicker", "", SearchOptions{Runs: 40, Latest: 500 * netsim.Millisecond}); err != nil {
			t.Fatal(err)
		}
	}
	for searches[0].Step(t.Context()) {
	}
	want, x := searches[0].Result(), searches[1]
	if x.slice = time.Nanosecond; !x.Step(t.Context()) || x.first != nil {
		t.Fatal("the first run was not postponed")
	}
	var got Result
	SearchAll(t.Context(), []*DelaySearch{x}, 2, func(_ int, r Result) { got = r })
	if !reflect.DeepEqual(got, want) || want.Finding == nil {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestExpensiveSearchDoesNotStarveOthers(t *testing.T) {
	var searches []*DelaySearch
	for _, elapsed := range []time.Duration{1000 * time.Hour, 0} {
		x, err := built(t).NewDelaySearch("TestHolds", "", SearchOptions{Runs: 20, Latest: netsim.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		x.elapsed, searches = elapsed, append(searches, x)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var got [2]Verdict
	SearchAll(ctx, searches, 1, func(i int, r Result) { got[i] = r.Verdict; cancel() })
	if want := [2]Verdict{Untried, Passes}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSomeSeedsScheduleAsGoDoesNatively(t *testing.T) {
	for seed := range uint64(40) {
		if o, err := built(t).Run("^TestCauseOvertaking$", Run{Seed: seed}); err == nil && o.failed() {
			return
		}
	}
	t.Error("no seed lets the test overtake a runnable goroutine")
}

func TestSlowTestsAreReportedAsOmitted(t *testing.T) {
	passing := []Result{{Test: "TestHolds"}, {Test: "TestFiles", First: Outcome{Took: defaultLimit}}}
	result, err := built(t).SearchTogether(t.Context(), passing, "", SearchOptions{})
	if err != nil || result.TooSlow["TestHolds"] || !result.TooSlow["TestFiles"] {
		t.Errorf("got %+v, %v; want only TestFiles omitted", result, err)
	}
}

// TestRecordingDoesNotChangeRuns checks the premise of the search: a point has the same meaning in the run that records
// it and in the run that delays it.
func TestRecordingDoesNotChangeRuns(t *testing.T) {
	for seed := range uint64(5) {
		r, err := built(t).newRunner("^TestHolds$")
		if err != nil {
			t.Fatal(err)
		}
		if recorded, plain := r.runOnce(Run{Seed: seed}, true), r.runOnce(Run{Seed: seed}, false); recorded.Digest != plain.Digest {
			t.Errorf("seed %d: digests %x and %x", seed, recorded.Digest, plain.Digest)
		}
	}
}

func TestPatterns(t *testing.T) {
	for _, test := range []struct{ run, skip, want string }{
		{"", "B", "^TestA$"},
		{"A/x|B", "", "^TestA$/x|^TestB$"},
		{"(A|B)/[/|]", "B/y", "^TestA$/[/|]|^TestB$/[/|]"},
	} {
		names, err := SelectTests([]string{"TestA", "TestB"}, test.run, test.skip)
		if got := NarrowPattern(test.run, names...); err != nil || got != test.want {
			t.Errorf("%+v: got %q, %v", test, got, err)
		}
	}
}
