package gossip

import (
	"fmt"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
)

const (
	nodes = 5
	goal  = 100
)

// plan describes the system under test: its nodes, its properties and its environment. A run has ten seconds of
// faults and ten seconds to recover.
func plan(hasty bool) lab.Plan[Counts] {
	return lab.Plan[Counts]{
		Nodes: lab.Nodes("n", nodes, func(boot netsim.Boot[Counts]) *Counter {
			counter := New(boot, nodes, goal, 100*netsim.Millisecond)
			counter.sendsBeforeSync = hasty
			return counter
		}),
		Always:     Invariant,
		Eventually: agree,
		Sometimes:  []string{"gossip.nothing_new", "gossip.last_step"},
		Network: netsim.Network{
			Latency: netsim.Range{Min: netsim.Millisecond, Max: 20 * netsim.Millisecond},
			Jitter:  5 * netsim.Millisecond,
			Loss:    netsim.Ratio{Num: 1, Den: 100},
		},
		Disk:   netsim.DiskModel{Sync: netsim.Range{Min: 5 * netsim.Millisecond, Max: 50 * netsim.Millisecond}},
		Heals:  10 * netsim.Second,
		Ends:   20 * netsim.Second,
		Encode: Encode,
	}
}

// agree checks, after the world has healed, that all surviving nodes have reached the goal and have the same total.
func agree(w *netsim.World[Counts]) error {
	least, most := uint64(nodes*goal), uint64(0)
	for id := range netsim.NodeID(w.Len()) {
		if !w.Killed().Has(id) {
			total := w.Node(id).(*Counter).Total()
			least, most = min(least, total), max(most, total)
		}
	}
	if living := uint64(nodes - w.Killed().Len()); least != most || least < living*goal {
		return fmt.Errorf("gossip: at the end nodes know of %d to %d steps, and %d nodes have made %d each", least, most, living, goal)
	}
	return nil
}

func TestCounterUnderFaults(t *testing.T) { netsimtest.Sweep(t, 200, plan(false)) }

// TestLostNode checks that the survivors converge after a node is killed permanently.
func TestLostNode(t *testing.T) {
	p := plan(false)
	p.Script = "when 1st gossip.last_step at n1,n2 then kill met"
	netsimtest.Sweep(t, 50, p)
}

// TestHastyCounter checks that the planted bug is found: in at least half of the seeds by a crash triggered by a
// node's last step, and less often by a crash at a random time.
func TestHastyCounter(t *testing.T) {
	const seeds = 100
	found := func(p lab.Plan[Counts]) int {
		p.Sometimes = nil // this test requires no probe coverage
		system, err := lab.New(p)
		if err != nil {
			t.Fatal(err)
		}
		return len(lab.Sweep(t.Context(), system, lab.SweepOptions{First: 1, Last: seeds}).Failures)
	}
	waiting, anywhen := plan(true), plan(true)
	waiting.Script = "when gossip.last_step then after 15ms crash met for 1s"
	anywhen.Faults = netsim.Swarm{Kinds: []netsim.FaultKind{netsim.Crash}, Count: 1}
	if atLast, anytime := found(waiting), found(anywhen); atLast < 2*anytime || atLast < seeds/2 {
		t.Errorf("of %d seeds, a crash at the last step fails %d and one at any time %d", seeds, atLast, anytime)
	}
	sound := plan(false)
	sound.Script = waiting.Script
	if n := found(sound); n > 0 {
		t.Errorf("%d seeds fail without the mistake", n)
	}
}

func BenchmarkGossipUnderFaults(b *testing.B) {
	system, err := lab.New(plan(false))
	if err != nil {
		b.Fatal(err)
	}
	events := uint64(0)
	for seed := uint64(1); b.Loop(); seed++ {
		swept := lab.Sweep(b.Context(), system, lab.SweepOptions{First: seed, Last: seed})
		events += swept.Events
	}
	b.ReportMetric(float64(events)/b.Elapsed().Seconds()/1e6, "M_events/s")
}
