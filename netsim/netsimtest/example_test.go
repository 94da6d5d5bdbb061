package netsimtest_test

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/netsimtest"
)

// echo returns each request to its sender.
type echo struct{}

func (echo) Start(netsim.Clock, *netsim.Outbox[int]) {}
func (echo) Wake(netsim.Clock, *netsim.Outbox[int])  {}

func (echo) Receive(_ netsim.Clock, from netsim.NodeID, m int, out *netsim.Outbox[int]) {
	out.Send(from, m, 0)
}

var plan = lab.Plan[int]{
	Nodes: lab.Nodes("e", 3, func(netsim.Boot[int]) echo { return echo{} }),
	Clients: lab.Clients[int]{
		Count:   2,
		Next:    func(_ *netsim.Stream, _ netsim.NodeID, number int) int { return number },
		Answers: func(request, response int) bool { return response == request },
	},
	Liveness: lab.Liveness{Recovery: netsim.Second, Majority: netsim.FirstNodes(3)},
}

func ExampleSweep() {
	_ = func(t *testing.T) { // func TestEcho
		netsimtest.Sweep(t, 1000, plan)
	}
}

func ExampleFuzz() {
	_ = func(f *testing.F) { // func FuzzEcho
		netsimtest.Fuzz(f, plan)
	}
}

func TestExamplePlan(t *testing.T) { netsimtest.Sweep(t, 20, plan) }
