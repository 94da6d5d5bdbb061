//go:build !js && !wasip1

package shell

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/stack"
	"github.com/sequitur-kv/sequitur/internal/tools/planted"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// builtStack holds the programs of the tests that plant no bug.
var builtStack = stack.Build(context.Background())

// stackPrograms returns builtStack, or skips the test.
func stackPrograms(t *testing.T) *stack.Programs {
	t.Helper()
	skipUnlessShellTest(t)
	return builtStack
}

func parseStackCapsule(t *testing.T, programs *stack.Programs, text string) lab.Capsule {
	t.Helper()
	capsule, err := lab.ParseCapsule(text, func(name string) (lab.System, error) { return stack.Find(programs, name) })
	if err != nil {
		t.Fatal(err)
	}
	return capsule
}

// TestStack runs one seed of each scenario of package stack, and repeats it from its capsule.
func TestStack(t *testing.T) {
	programs := stackPrograms(t)
	system := stack.Swarm(programs)
	swept := lab.Sweep(t.Context(), system, lab.SweepOptions{First: 0, Last: uint64(len(stack.Scenarios(programs)) - 1), Each: func(r *lab.Result) {
		if r.Failure != nil {
			t.Errorf("go run ./internal/tools/stack run --seed %d: %s", r.Seed, r.Failure.Explanation)
			return
		}
		saved := lab.NewCapsule(system, r)
		capsule := parseStackCapsule(t, programs, saved.Format())
		if mismatch := capsule.DescribeMismatch(new(capsule.Run(nil)), false); mismatch != "" {
			t.Errorf("seed %d does not repeat from its capsule: %s", r.Seed, mismatch)
		}
	}})
	for _, name := range []string{
		stack.CountRequired, stack.CountUnderFaults, stack.CountRetried, stack.CountSteps, stack.CountProcedures, stack.CountPatterns,
		stack.CountForeign, stack.CountStaleNames,
	} {
		if swept.Tally.At(name, 0) == 0 {
			t.Errorf("the seeds have no %s", name)
		}
	}
	if idle := swept.Tally.At(stack.CountIdlePatterns, 0); idle > 1 { // a crash can prevent one
		t.Errorf("%d %s", idle, stack.CountIdlePatterns)
	}
}

// TestStackClients runs seeds in which a client has to leave a node behind a balancer, learn from canceled calls, and
// release its idempotency records. Any change of the programs changes which seeds do so, so it searches for them.
func TestStackClients(t *testing.T) {
	programs := stackPrograms(t)
	for _, test := range []struct {
		scenario string
		count    string
	}{
		{"stack-balancer", stack.CountRebalanced},
		{"stack-cancel", stack.CountLearned},
		{"stack-jobs", stack.CountReleased},
	} {
		system, err := stack.Find(programs, test.scenario)
		if err != nil {
			t.Fatal(err)
		}
		var tally lab.Tally
		for seed := uint64(1); seed <= 24 && (seed <= 2 || tally.At(test.count, 0) == 0); seed++ {
			result := system.Runner().Run(seed)
			if result.Failure != nil {
				t.Errorf("go run ./internal/tools/stack run --scenario %s --seed %d: %s", test.scenario, seed, result.Failure.Explanation)
			}
			tally.Add(result.Tally)
		}
		if tally.At(test.count, 0) == 0 {
			t.Errorf("the seeds of %s have no %s", test.scenario, test.count)
		}
	}
}

// TestStackFaultsReachNodes checks that kvnode notices full disks and memory, and that its phases trigger faults.
func TestStackFaultsReachNodes(t *testing.T) {
	basic := stack.Scenarios(stackPrograms(t))[0]
	var fullDisks string // each fault begins with a burst of writes, and draws the free space of each node
	for round := 1; round < 14; round += 2 {
		fullDisks += fmt.Sprintf("at %dms for 600ms fill-disk n1..n3\n", 2000+round*5000/7)
	}
	for _, test := range []struct {
		faults string
		want   map[string]uint64 // at least
	}{
		{fullDisks, map[string]uint64{stack.CountLowDisks: 1, stack.CountOutOfSpace: 1}},
		{"at 3s for 2s short-memory n1\nat 7s for 2s fill-memory n2", map[string]uint64{stack.CountLowMemory: 2}},
		{
			"at 4s for 3s short-memory n1\nwhen mandate.transferred then pause met for 500ms\n" +
				"when phase.voted then pause met for 500ms\nwhen phase.elected then pause met for 500ms\nwhen 3rd phase.command_logged then pause met for 500ms",
			map[string]uint64{stack.CountAimed: 4},
		},
	} {
		c := basic.Draw(1)
		var err error
		if c.Faults, err = netsim.ParseSchedule(test.faults, basic.Cast().Names); err != nil {
			t.Fatal(err)
		}
		result := basic.Replay(&c, lab.Options{})
		if result.Failure != nil {
			t.Errorf("%q: %s", test.faults, result.Failure.Explanation)
		}
		for name, want := range test.want {
			if got := result.Tally.At(name, 0); got < want {
				t.Errorf("%q: %d %s, want at least %d", test.faults, got, name, want)
			}
		}
	}
}

// TestStackLoadsColdValues checks that kvnode reads values back from its disk in a run with a budget.
func TestStackLoadsColdValues(t *testing.T) {
	basic := stack.Scenarios(stackPrograms(t))[0]
	for seed := range uint64(12) {
		if !stack.HasColdValues(seed) {
			continue
		}
		result := basic.Run(seed)
		if result.Failure != nil {
			t.Fatalf("seed %d: %s", seed, result.Failure.Explanation)
		}
		if result.Tally.At(stack.CountLoading, 0) > 0 {
			return
		}
	}
	t.Error("no process has loaded a cold value")
}

// TestStackCapsules replays the runs that have shown bugs.
func TestStackCapsules(t *testing.T) {
	programs := stackPrograms(t)
	files, err := filepath.Glob("testdata/stack/*.capsule")
	if err != nil || len(files) == 0 {
		t.Fatalf("no capsules: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		capsule := parseStackCapsule(t, programs, string(text))
		if result := capsule.Run(nil); result.Failure != nil {
			t.Errorf("%s: %s", file, result.Failure.Explanation)
		}
	}
}

// TestStackDetects wipes all disks at once, to show that the oracle detects a lost write, and how it is explained.
func TestStackDetects(t *testing.T) {
	const header = "capsule 1\nscenario stack-basic\nseed 1\nheals 5s\nsettles 13s\nends 60s\n"
	capsule := parseStackCapsule(t, stackPrograms(t), header+`expect violated oracle.no_stale_value
faults
at 4s for 100ms wipe n1,n2,n3
operations
at 3s A-0 n1 write n0 put 10000000000000 within 10s id=auto
`)
	result := capsule.Run(nil)
	if mismatch := capsule.DescribeMismatch(&result, true); mismatch != "" {
		t.Fatal(mismatch)
	}
	if text := result.Failure.Explanation; !strings.Contains(text, "the PUT by A-0") || !strings.Contains(text, "GET /key-value-store-keys") {
		t.Errorf("the explanation names neither the lost write nor the request that misses it:\n%s", text)
	}
}

// TestStackFindsPlanted plants bugs in the node and the client. Fresh seeds must find each within two minutes on two processors,
// once the programs are built. Without STACK_PLANTED, it checks only that the edits still apply.
func TestStackFindsPlanted(t *testing.T) {
	scenarios := map[string]string{ // of the bugs that only one scenario can find
		"canceled-call-teaches-nothing": "stack-cancel",
		"close-keeps-records":           "stack-jobs",
		"late-copy-applied":             "stack-jobs",

		"client-ignores-cluster": "stack-reuse",
		"silence-proves-restore": "stack-reuse",
		"ready-through-relay":    "stack-rollout",
		"ready-without-hearing":  "stack-rollout",
	}
	for name, rule := range map[string]string{
		"double-write-while-securing": "oracle.exactly_once",

		"canceled-call-teaches-nothing": "stack.canceled_calls_fail_over",
		"close-keeps-records":           "stack.records_released",
		"late-copy-applied":             "stack.", // the copy also leaves a record

		// These can violate several rules of the oracle.
		"change-ignores-write-concern": "oracle.",
		"strong-read-falls-back":       "oracle.",
		"unknown-outcome-overwritten":  "oracle.",

		// These can violate any rule.
		"causal-write-repeated":               "",
		"client-ignores-cluster":              "",
		"commit-group-keeps-forget":           "",
		"held-response-shares-token":          "",
		"lease-counts-from-response":          "",
		"merged-batch-claims-next-write":      "",
		"pending-records-count-as-durable":    "",
		"ready-through-relay":                 "",
		"ready-without-hearing":               "",
		"response-replaces-concurrent-tokens": "",
		"silence-proves-restore":              "",
		"transact-skips-missing-keys":         "",
	} {
		t.Run(name, func(t *testing.T) {
			overlay, err := planted.Overlay("../../..", "testdata/"+name+".txt", t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			if os.Getenv("STACK_PLANTED") == "" {
				return
			}
			programs := stack.Build(t.Context(), "-overlay", overlay)
			programs.Released = builtStack.Released
			for _, build := range []func() (*program.Program, error){programs.Node, programs.Released, programs.App} {
				if _, err := build(); err != nil {
					t.Fatal(err)
				}
			}
			system, err := stack.Find(programs, cmp.Or(scenarios[name], stack.SwarmName))
			if err != nil {
				t.Fatal(err)
			}
			workers, first, begin := min(2, runtime.GOMAXPROCS(0)), rand.Uint64N(1<<40), time.Now()
			ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute/time.Duration(workers))
			defer cancel()
			swept := lab.Sweep(ctx, system, lab.SweepOptions{First: first, Last: first + 1e6, Workers: workers, FirstFailure: true})
			if len(swept.Failures) == 0 {
				t.Fatalf("%d seeds from %d on have not found the bug", swept.Seeds, first)
			}
			found := &swept.Failures[0]
			if t.Logf("seed %d, after %d seeds and %v: %s", found.Seed, swept.Seeds, time.Since(begin).Round(time.Second), found.Failure.Explanation); !strings.HasPrefix(found.Failure.Rule(), rule) {
				t.Errorf("the violated rule is %s, want %s", found.Failure.Rule(), rule)
			}
		})
	}
}
