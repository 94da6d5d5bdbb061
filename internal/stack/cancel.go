//go:build !js && !wasip1

package stack

import (
	"slices"

	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// cancelName is the name of the scenario in which a node hangs, and the application cancels each call after cancelAfter.
// No single call lasts long enough to prove that the node has failed.
const (
	cancelName  = "stack-cancel"
	cancelAfter = second
)

// drawCancel returns a run of that scenario.
func (s Scenario) drawCancel(number uint64) lab.Case {
	const (
		end     = workloadStart + 14*second
		readers = 2 // the other clients only write, so they learn nothing from hedged reads
	)
	seed := netsim.Seed(number)
	draw := seed.Stream("cancel")
	c := lab.Case{Seed: number, Phases: lab.Phases{ChaosEnd: end, Settled: end + settleTime, End: end + overtime}}
	shape := workload.Shape{
		Nodes:       s.nodes,
		From:        workloadStart,
		To:          end,
		Round:       roundLength,
		Probe:       end,
		Heals:       end,
		Consistency: workload.AllSettings,
	}
	for _, o := range s.adaptOperations(&draw, workload.Generate(seed, shape), end) {
		r := o.Request.(request)
		// A transaction may have to wait for the locks of the node that hangs.
		isQuickWrite := r.Kind == workload.Write && len(r.Changes) == 1 && !r.waits && r.Concern != "all"
		isRead := r.Kind == workload.Read && o.Client < readers
		if (isQuickWrite || isRead) && !r.usesOwnStore() {
			r.canceled = true
			o.Request = r
			o.Timeout = cancelAfter
			c.Operations = append(c.Operations, o)
		}
	}
	node := netsim.Nodes(netsim.NodeID(draw.Below(2) * draw.Below(uint64(s.nodes)))) // the first is the most likely to lead
	hang := netsim.Fault{Kind: netsim.Pause, Nodes: node}
	if draw.Below(3) == 0 { // the others keep naming it as the leader
		hang = netsim.Fault{Kind: netsim.Isolate, Nodes: node, Peers: netsim.Nodes(s.app())}
	}
	hang.At = workloadStart + draw.Between(second, 3*second)
	hang.For = end - hang.At
	c.Faults = netsim.Schedule{hang}
	return c
}

// cancelImpatientCalls makes the application, in a third of the runs, cancel its short calls instead of giving them a
// deadline. It cancels some of them while their first request is in flight.
func cancelImpatientCalls(c *lab.Case) {
	draw := netsim.Seed(c.Seed).Stream("canceled calls")
	if draw.Below(3) > 0 {
		return
	}
	for i := range c.Operations {
		o := &c.Operations[i]
		r := o.Request.(request)
		if o.Timeout >= patience || r.isForOperator() || r.Kind == follow {
			continue
		}
		r.canceled = true
		o.Request = r
		if draw.Below(8) == 0 {
			o.Timeout = draw.Between(milli/10, 20*milli)
		}
	}
}

// hadTimeToLearn reports whether c is a call of stack-cancel whose client lost an earlier call at least recoveryTime before.
func (r *run) hadTimeToLearn(c *call) bool {
	return r.name == cancelName && c.Timeout >= cancelAfter.Duration() && slices.ContainsFunc(r.calls, func(lost *call) bool {
		wasCanceled := lost.Canceled && lost.reply != nil && (lost.returned-lost.invoked).Duration() >= lost.Timeout
		return wasCanceled && lost.Store == c.Store && lost.invoked+recoveryTime <= c.invoked
	})
}
