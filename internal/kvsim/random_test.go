package kvsim

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/internal/kvsim/mixed"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/internal/test/seeded"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestRandomSeeds runs seeds of the swarm. Each seed picks a cluster, a workload and a schedule of faults.
func TestRandomSeeds(t *testing.T) {
	runner := Swarm().Runner()
	for seed := range seeded.Seeds(t, tier.Size[uint64](10, 100)) {
		if r := runner.Run(seed); r.Verdict != lab.Holds {
			t.Errorf("seed %d, scenario %s: %s\nto save its capsule: go run ./cmd/simulate --scenario swarm --seed %[1]d", seed, r.Scenario, r.Failure.Headline())
		}
	}
}

// TestRandomSchedules lets rapid draw the faults and the operations, and shrink those that fail. The oracle checks all
// guarantees, and porcupine checks the commands against a sequential model that shares no code with the oracle.
func TestRandomSchedules(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"mixed-three", "mixed-five", "mixed"}).Draw(t, "scenario")
		scenario := findMixed(name).(mixed.Scenario)
		c := scenario.Draw(rapid.Uint64().Draw(t, "seed of latencies and settings"))
		c.Faults = rapid.SliceOfN(faults(scenario.Nodes), 0, 12).Draw(t, "faults")
		c.Operations = numbered(rapid.SliceOfN(bursts(scenario.Nodes), 1, 12).Draw(t, "bursts"))

		var history *oracle.History
		scenario.ObserveHistory = func(h *oracle.History) { history = h }
		result := scenario.Replay(&c, lab.Options{})
		fail := func(reason string) {
			capsule := lab.Capsule{System: scenario, Case: c}
			capsule.Expect(&result)
			t.Fatalf("%s\n\nThe capsule, for \"simulate explain\":\n\n%s", reason, capsule.Format())
		}
		if history != nil && !areLinearizable(history.Calls) {
			fail("porcupine finds no order of the commands that explains their results")
		}
		if result.Verdict != lab.Holds {
			fail(result.Failure.Headline())
		}
	})
}

// Faults and bursts of operations begin near the same few ticks, so that they often meet.
const (
	tick  = 700 * netsim.Millisecond
	ticks = 12
)

func milliseconds(t *rapid.T, label string, least, most int) netsim.Time {
	return netsim.Time(rapid.IntRange(least, most).Draw(t, label)) * netsim.Millisecond
}

func drawTick(t *rapid.T) netsim.Time {
	return 2*netsim.Second + tick*netsim.Time(rapid.IntRange(0, ticks).Draw(t, "tick"))
}

// faults generates a fault of one node, or of the link to another one.
func faults(nodes int) *rapid.Generator[netsim.Fault] {
	kinds := []netsim.FaultKind{
		netsim.Isolate, netsim.Crash, netsim.Pause, netsim.Block, netsim.Clog, netsim.Tear, netsim.Stop, netsim.Loss, netsim.Duplicate,
		netsim.Reorder, netsim.SlowSync, netsim.Skew,
	}
	return rapid.Custom(func(t *rapid.T) netsim.Fault {
		node := rapid.IntRange(0, nodes-1).Draw(t, "node")
		f := netsim.Fault{
			Kind: rapid.SampledFrom(kinds).Draw(t, "kind"), Nodes: netsim.Nodes(netsim.NodeID(node)),
			At: drawTick(t) + milliseconds(t, "offset", -20, 50), For: 100 * milliseconds(t, "tenths of a second", 1, 40),
		}
		switch f.Kind {
		case netsim.Isolate: // clients can still reach it
			f.Peers = netsim.FirstNodes(nodes) &^ f.Nodes
		case netsim.Block, netsim.Clog:
			f.Peers = netsim.Nodes(netsim.NodeID((node + rapid.IntRange(1, nodes-1).Draw(t, "peer")) % nodes))
		case netsim.Loss, netsim.Duplicate:
			f.Chance = netsim.Ratio{Num: 1, Den: rapid.Uint32Range(2, 10).Draw(t, "one in")}
		case netsim.Reorder, netsim.SlowSync, netsim.Skew:
			f.Amount = milliseconds(t, "amount", 1, 100)
		default:
		}
		return f
	})
}

// bursts generates operations that begin at about the same time.
func bursts(nodes int) *rapid.Generator[[]lab.Operation] {
	return rapid.Custom(func(t *rapid.T) []lab.Operation {
		start := drawTick(t)
		return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) lab.Operation {
			return lab.Operation{
				Client: rapid.IntRange(0, workload.Clients-1).Draw(t, "client"), Node: rapid.IntRange(0, nodes-1).Draw(t, "node"),
				At: start + milliseconds(t, "offset", 0, 30), Timeout: workload.LongTimeout, Request: drawRequest(t),
			}
		}), 1, 6).Draw(t, "operations")
	})
}

// drawRequest draws a read of one to three counters, or a command that changes them. The changes have no values yet.
func drawRequest(t *rapid.T) workload.Request {
	keys := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"n0", "n1", "n2"}), 1, 3, rapid.ID).Draw(t, "keys")
	if rapid.IntRange(0, 3).Draw(t, "kind") == 3 {
		return workload.Request{Kind: workload.Read, Keys: slices.Sorted(slices.Values(keys))}
	}
	r := workload.Request{Kind: workload.Write, Quorum: true, ID: rapid.SampledFrom([]string{workload.AutoID, ""}).Draw(t, "idempotency key")}
	for _, key := range keys {
		r.Changes = append(r.Changes, oracle.Change{
			Key:    key,
			Action: rapid.SampledFrom([]oracle.Action{oracle.Add, oracle.Put, oracle.Delete}).Draw(t, "action"),
			If:     rapid.SampledFrom([]oracle.Condition{oracle.Always, oracle.IfValue, oracle.IfAbsent, oracle.IfPresent}).Draw(t, "condition"),
		})
	}
	return r
}

// numbered returns the operations in the order of a plan, with the distinct values that the oracle needs.
func numbered(bursts [][]lab.Operation) []lab.Operation {
	plan := slices.Concat(bursts...)
	slices.SortStableFunc(plan, func(a, b lab.Operation) int { return cmp.Or(a.Client-b.Client, cmp.Compare(a.At, b.At)) })
	puts, additions := 0, make(map[string]int)
	for i := range plan {
		if i > 0 && plan[i].Client == plan[i-1].Client {
			plan[i].Number = plan[i-1].Number + 1
		}
		r := plan[i].Request.(workload.Request)
		r.Changes = slices.Clone(r.Changes)
		for k := range r.Changes {
			switch c := &r.Changes[k]; {
			case c.Action == oracle.Add && additions[c.Key] < oracle.MaxAdditions:
				c.Value = fmt.Sprint(oracle.NthAdditionAmount(additions[c.Key]))
				additions[c.Key]++
			case c.Action != oracle.Delete:
				puts++
				c.Action, c.Value = oracle.Put, fmt.Sprint(oracle.NthCounterPutValue(puts))
			}
		}
		plan[i].Request = r
	}
	return plan
}
