//go:build !js && !wasip1

package stack

import (
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/internal/stack/remote"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// jobsName is the name of the scenario with short-lived clients. They are the only ones, so all idempotency records are
// theirs.
const jobsName = "stack-jobs"

// drawJobs returns a run of that scenario. Half of the runs have faults, among the jobs or the copies of their writes.
func (s Scenario) drawJobs(number uint64) lab.Case {
	const (
		length = 3 * second
		end    = workloadStart + length + netsim.Time(remote.ReleaseTime)
	)
	draw := netsim.Seed(number).Stream("jobs")
	jobs := request{Request: workload.Request{Kind: workload.Kind(remote.Jobs)}}
	c := lab.Case{
		Seed:       number,
		Phases:     lab.Phases{ChaosEnd: end, Settled: end + settleTime, End: end + overtime},
		Operations: []lab.Operation{{At: workloadStart, Timeout: length, Request: jobs}},
	}
	servers := netsim.FirstNodes(s.nodes)
	wrongClock := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.nodes))))
	for range draw.Below(2) * (1 + draw.Below(4)) {
		one := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.nodes))))
		choices := []netsim.Fault{
			{Kind: netsim.Crash, Nodes: servers},
			{Kind: netsim.Crash, Nodes: one},
			{Kind: netsim.Pause, Nodes: one},
			{Kind: netsim.Isolate, Nodes: one, Peers: servers &^ one},
			{Kind: netsim.Skew, Nodes: wrongClock, Amount: draw.Between(second, 120*second)},
			{Kind: netsim.Skew, Nodes: wrongClock, Amount: -draw.Between(second, 120*second)},
		}
		f := choices[draw.Below(uint64(len(choices)))]
		f.At = workloadStart + draw.Between(0, 3*length)
		f.For = draw.Between(second/5, 6*second)
		c.Faults = append(c.Faults, f)
	}
	return c
}
