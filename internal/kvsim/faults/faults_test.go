package faults

import (
	"testing"

	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/netsim"
)

// TestMinority checks that the faults at the end of a run leave exactly a bare majority of five owners intact, and that
// the others are often half alive.
func TestMinority(t *testing.T) {
	const second = netsim.Second
	shape := Shape{Nodes: 5, Unshared: 5, ShardSizes: []int{5}, From: second, To: 11 * second, Round: second, Heals: 21 * second, SuspectAfter: 600 * milli}
	kinds := make(map[netsim.FaultKind]int)
	for seed := range netsim.Seed(200) {
		schedule, minority := Generate(seed, shape)
		var reports []netsim.FaultReport
		for _, f := range schedule {
			if f.At+f.For == shape.Heals {
				kinds[f.Kind]++
				reports = append(reports, netsim.FaultReport{Effect: f, Began: f.At, Ended: shape.Heals, Touched: 1})
			}
		}
		damage := impact.DamageDuring(reports, shape.Nodes, shape.To, shape.Heals)
		if minority.Len() != 2 || damage.None() || damage.Surprising || !damage.Tolerable(func(broken netsim.NodeSet) bool { return broken&^minority == 0 }) {
			t.Errorf("seed %d: the minority is %b, and the faults are %+v", seed, minority, reports)
		}
	}
	for _, kind := range []netsim.FaultKind{netsim.Block, netsim.Loss, netsim.SlowSync, netsim.ShortMemory, netsim.Isolate, netsim.Crash, netsim.Pause} {
		if kinds[kind] < 10 {
			t.Errorf("%v occurs %d times, want at least 10", kind, kinds[kind])
		}
	}
}

// TestAimedFaults checks that the schedules with aimed faults are valid, and that they aim at every target.
func TestAimedFaults(t *testing.T) {
	const second = netsim.Second
	shape := Shape{Nodes: 6, Unshared: 6, ShardSizes: []int{3, 3}, From: second, To: 11 * second, Round: second, Heals: 21 * second, SuspectAfter: 600 * milli}
	triggers := make(map[string]int)
	for seed := range netsim.Seed(200) {
		schedule, _ := Generate(seed, shape)
		if err := schedule.Validate(shape.Nodes); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		for _, f := range schedule {
			triggers[f.When.Probe]++
		}
	}
	for _, target := range targets {
		if triggers[target.probe] < 10 {
			t.Errorf("%s triggers %d faults, want at least 10", target.probe, triggers[target.probe])
		}
	}
}
