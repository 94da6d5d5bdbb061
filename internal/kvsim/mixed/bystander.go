package mixed

import (
	"github.com/sequitur-kv/sequitur/internal/kvsim/bystander"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// bystanderIndex is the index of the bystander among the clients. A service run has no planned admin requests, so it
// takes the place of their first client.
const bystanderIndex = firstOperator

// admitsBystander reports whether the cases of the scenario may have operations of the bystander.
func (s Scenario) admitsBystander() bool { return s.tier() == harness.Service }

// drawBystander returns the bystander's operations. It pauses before the minority breaks, so that these nodes can still
// serve its session, and then reads beside their plain writes. Its last operations resume its watches after the minority
// has returned, and the tombstones have been dropped.
func (s Scenario) drawBystander(seed netsim.Seed, phases lab.Phases) []lab.Operation {
	_, minority := s.drawFaults(seed)
	return bystander.Generate(seed, bystanderIndex, s.Nodes,
		bystander.Period{From: workloadStart, To: faultsEnd - 2*second, Interval: second},
		bystander.Period{From: faultsEnd, To: faultsEnd + second, Interval: second / 5, ReadOnly: true, Broken: minority},
		bystander.Period{From: faultsEnd + 2*second, To: livenessProbes + workload.ProbePeriod, Interval: second / 4},
		bystander.Period{From: phases.Settled - second, To: phases.Settled, Interval: second / 5, ReadOnly: true},
	)
}

// HasServedSince implements bystander.Contract. The return of the minority is a disturbance like any other.
func (r *run) HasServedSince(t netsim.Time) bool {
	if r.World.Now() <= r.Cluster.ChaosEnd {
		return t >= livenessProbes
	}
	return t >= r.Cluster.ChaosEnd+recoveryTime
}
