package invariants

import (
	"context"
	"errors"
	"reflect"
	"runtime"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim/explore"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// reshard returns an exploration, with a reduced depth on slow builds and below the tier full.
func reshard(kind, from string, depth, departures int) lab.Exploration {
	return reshardExploration{kind: kind}.Explore(from, int(seeds(uint64(depth))), departures)
}

// TestReshardInEveryOrder checks that no write is lost and the session reads its writes during a reshard, for any
// order of events and any crash. "simulate explore" searches deeper.
func TestReshardInEveryOrder(t *testing.T) {
	tier.Slow(t)
	for _, test := range []struct {
		name, kind, from  string
		depth, departures int
		calm              bool
		states            uint64 // minimum
		reached           []string
	}{
		{
			name: "one crash at any place", kind: mergeReshard, from: harness.ProbeReshardStarted, depth: 125, states: 15_000,
			reached: []string{
				harness.ProbeReshardSwitched, harness.ProbeReshardAborted, harness.ProbeRetired, harness.ProbeKilled, harness.ProbeCrashUnsynced,
				harness.ProbeReshardSwitched + " while n2 is down",
			},
		},
		{
			name: "one message late", kind: splitReshard, from: harness.ProbeReshardStarted, depth: 60, departures: 1, calm: true, states: 5_000,
			reached: []string{harness.ProbeReshardSwitched, "write.after_switch_by_unaware_owner"},
		},
		{
			name: "every order of the next", kind: mergeReshard, from: harness.ProbeReshardSwitched, depth: 2, departures: 2, states: 150,
			reached: []string{harness.ProbeReshardSwitched, harness.ProbeRetired},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			x := reshard(test.kind, test.from, test.depth, test.departures)
			if test.calm {
				x.Bounds.Faults = nil
			}
			explored := lab.Explore(context.Background(), x, lab.ExploreOptions{Workers: runtime.GOMAXPROCS(0)})
			for _, f := range explored.Failures {
				t.Errorf("path %s: %s\n%s", f.Path, f.Result.Failure.Headline(), f.Result.Failure.Explanation)
			}
			if explored.Verdict() != lab.Holds || explored.Left != 0 {
				t.Errorf("the verdict is %s with %d paths left", explored.Verdict(), explored.Left)
			}
			t.Logf("%d states, %d paths, %d orders", explored.States, explored.Walked, explored.Judged)
			if slow || !tier.IsFull() {
				return
			}
			if explored.States < test.states {
				t.Errorf("%d states, want %d", explored.States, test.states)
			}
			for _, name := range test.reached {
				if explored.Reached(name).Seeds == 0 {
					t.Errorf("no order reaches %s", name)
				}
			}
		})
	}
}

// TestExplorationRepeats checks that the result is independent of the number of workers, and that a path is
// reproducible.
func TestExplorationRepeats(t *testing.T) {
	x := reshard(mergeReshard, harness.ProbeReshardSwitched, 15, 0)
	one := lab.Explore(context.Background(), x, lab.ExploreOptions{Workers: 1, Budget: 100})
	three := lab.Explore(context.Background(), x, lab.ExploreOptions{Workers: 3, Budget: 100})
	if !reflect.DeepEqual(one, three) {
		t.Errorf("one worker finds %+v, three find %+v", one, three)
	}
	first, err := x.RunPath(explore.Path{0, 0, 3}, lab.Options{})
	again, errAgain := x.RunPath(explore.Path{0, 0, 3}, lab.Options{})
	other, errOther := x.RunPath(nil, lab.Options{})
	if err := errors.Join(err, errAgain, errOther); err != nil || first.Verdict != lab.Holds {
		t.Fatal(first.Failure, err)
	}
	if first.Digest != again.Digest || first.Digest == other.Digest {
		t.Errorf("digests %x and %x of a path, %x of the order of time", first.Digest, again.Digest, other.Digest)
	}
	if _, err := x.RunPath(explore.Path{0, 999}, lab.Options{}); !errors.Is(err, explore.ErrPath) {
		t.Errorf("a path that is none gives %v", err)
	}
}

// TestUnfinishedExplorations checks that an incomplete exploration is undecided.
func TestUnfinishedExplorations(t *testing.T) {
	x := reshard(mergeReshard, harness.ProbeReshardStarted, 30, 0)
	short := lab.Explore(context.Background(), x, lab.ExploreOptions{Budget: 10})
	if short.Verdict() != lab.Undecided || short.Walked != 10 || short.Left == 0 {
		t.Errorf("after its budget it is %s with %+v", short.Verdict(), short.Progress)
	}
	ended, end := context.WithCancel(context.Background())
	end()
	if nothing := lab.Explore(ended, x, lab.ExploreOptions{}); nothing.Verdict() != lab.Undecided {
		t.Errorf("of nothing the verdict is %s", nothing.Verdict())
	}
	x.From = harness.ProbeFinalLowered
	if never := lab.Explore(context.Background(), x, lab.ExploreOptions{}); never.Verdict() != lab.Undecided {
		t.Errorf("of what never begins the verdict is %s", never.Verdict())
	}
}
