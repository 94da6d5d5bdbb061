package raftkv_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/sequitur-kv/sequitur/examples/raftkv"
	"github.com/sequitur-kv/sequitur/examples/raftkv/model"
	_ "github.com/sequitur-kv/sequitur/internal/test/seeded" // fixes rapid's seed; omit it in a copy
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
)

// next generates a request on one of two keys. Each value is written once, so a response shows which write it saw.
func next(draw *netsim.Stream, client netsim.NodeID, number int) raftkv.Message {
	ops := []raftkv.Op{raftkv.Get, raftkv.Get, raftkv.Put, raftkv.Swap}
	m := raftkv.Message{Op: ops[draw.Below(4)], Key: fmt.Sprint("k", draw.Below(2)), Number: number + 1}
	if m.Op != raftkv.Get {
		m.Value = fmt.Sprint(client, ".", number)
	}
	return m
}

// expectLastValue makes a swap expect the value that its client saw last.
func expectLastValue(m raftkv.Message, earlier []lab.Call) raftkv.Message {
	for _, c := range slices.Backward(earlier) {
		if response, ok := c.Answer.(raftkv.Message); ok && m.Op == raftkv.Swap && c.Request.(raftkv.Message).Key == m.Key {
			m.Old = response.Value
			break
		}
	}
	return m
}

func newPlan() lab.Plan[raftkv.Message] {
	return lab.Plan[raftkv.Message]{
		Nodes:     lab.Nodes("n", raftkv.Replicas, raftkv.New),
		Clients:   lab.Clients[raftkv.Message]{Count: 3, Next: next, Fill: expectLastValue, Answers: raftkv.IsResponse},
		History:   lab.Linearizable(model.Store),
		Liveness:  lab.Liveness{Recovery: 3 * netsim.Second, Majority: netsim.FirstNodes(raftkv.Replicas), AnyNode: true},
		Sometimes: []string{"snapshot.installed"},
	}
}

func TestSeeds(t *testing.T) { netsimtest.Sweep(t, 100, newPlan()) }

// TestSchedules lets rapid draw the faults and the requests, and shrink them after a failure.
func TestSchedules(t *testing.T) {
	system, err := lab.New(newPlan())
	if err != nil {
		t.Fatal(err)
	}
	runner := system.Runner()
	rapid.Check(t, func(t *rapid.T) {
		seed := rapid.Uint64().Draw(t, "seed")
		faults, requests := rapid.SliceOfN(rapid.Uint64(), 0, 12).Draw(t, "faults"), rapid.SliceOfN(rapid.Uint64(), 10, 60).Draw(t, "requests")
		c := system.(lab.CaseComposer).Compose(seed, faults, requests)
		if r := runner.Replay(&c, lab.Options{}); r.Verdict == lab.Violated {
			t.Fatal(r.Failure.Headline())
		}
	})
}

// TestFindsLostRecords checks the test itself: it must fail for replicas that forget their last records in a crash.
func TestFindsLostRecords(t *testing.T) {
	plan := newPlan()
	plan.Nodes = lab.Nodes("n", raftkv.Replicas, func(boot netsim.Boot[raftkv.Message]) *raftkv.Replica {
		boot.Records = boot.Records[:max(0, len(boot.Records)-2)]
		return raftkv.New(boot)
	})
	system, err := lab.New(plan)
	if err != nil {
		t.Fatal(err)
	}
	runner := system.Runner()
	for seed := range uint64(100) {
		if c := system.Draw(seed); runner.Replay(&c, lab.Options{}).Verdict == lab.Violated {
			return
		}
	}
	t.Error("100 seeds pass")
}

func TestPowerCut(t *testing.T) {
	plan := newPlan()
	plan.Script, plan.Sometimes = "at 1s for 100ms crash all\nat 3s for 100ms crash all but n1", nil
	netsimtest.Sweep(t, 10, plan)
}
