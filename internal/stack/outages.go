//go:build !js && !wasip1

package stack

import (
	"slices"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// outagesName is the name of the scenario whose short runs aim outages at calls in flight.
const outagesName = "stack-outages"

// drawOutages returns a run of that scenario. Two thirds of the runs have power cuts, and the others lose all quorums.
func (s Scenario) drawOutages(number uint64) lab.Case {
	const end = workloadStart + 10*roundLength
	seed := netsim.Seed(number)
	draw := seed.Stream("outages")
	shape := workload.Shape{Nodes: s.nodes, From: workloadStart, To: end, Round: roundLength, Probe: end, Heals: end, Consistency: workload.AllSettings}
	operations := s.adaptOperations(&draw, workload.Generate(seed, shape), end)
	operations = slices.DeleteFunc(operations, func(o lab.Operation) bool { return o.Client == operatorClient })
	var schedule netsim.Schedule
	if draw.Below(3) == 0 {
		schedule = s.aimQuorumLoss(&draw, operations, end)
	} else {
		schedule = s.aimPowerCuts(&draw, operations, end)
	}
	heals := end + 2*second
	if draw.Below(3) == 0 { // later all quorums stay lost for longer than a patient call takes
		at, servers := heals+2*recoveryTime, netsim.FirstNodes(s.nodes)
		operations = append(operations, s.drawCallsOfNewSessions(&draw, at)...)
		slices.SortStableFunc(operations, func(a, b lab.Operation) int { return a.Client - b.Client })
		cut := at - recoveryTime - second/2
		heals = at + patience + second
		schedule = append(schedule, netsim.Fault{Kind: netsim.Block, Nodes: servers, Peers: servers, At: cut, For: heals - cut})
	}
	return lab.Case{
		Seed: number, Phases: lab.Phases{ChaosEnd: heals, Settled: heals + settleTime, End: heals + overtime},
		Faults: schedule, Operations: operations,
	}
}

// drawCallsOfNewSessions returns a causal read and a causal deletion.
func (s Scenario) drawCallsOfNewSessions(draw *netsim.Stream, at netsim.Time) (operations []lab.Operation) {
	key := workload.Keys()[1+draw.Below(uint64(len(workload.Keys())-1))] // the first is for leases
	for i, r := range []workload.Request{
		{Kind: workload.Read, Fresh: true, Keys: []string{key}},
		{Kind: workload.Write, Fresh: true, Once: true, Changes: []oracle.Change{{Key: key, Action: oracle.Delete}}},
	} {
		causal := request{Request: r, setting: client.Available}
		operations = append(operations, lab.Operation{Client: i, Number: repeatNumber, At: at, Timeout: patience, Request: causal})
	}
	return operations
}

// aimPowerCuts makes the operations of each round almost simultaneous, and crashes all servers in two of the rounds.
// Before most crashes, responses are dropped, so that writes are applied without the client's knowledge. The retries
// then find no quorum.
func (s Scenario) aimPowerCuts(draw *netsim.Stream, operations []lab.Operation, end netsim.Time) (schedule netsim.Schedule) {
	for i := range operations {
		o := &operations[i]
		r := o.Request.(request)
		if r.Kind == follow {
			continue
		}
		o.At -= (o.At - workloadStart) % roundLength * 49 / 50
		o.Timeout = draw.Between(second, 3*second)
		if update, ok := plainUpdate(r); ok {
			o.Request = update
		} else if r.Kind == workload.Write && draw.Below(2) == 0 {
			r.setting = ""
			o.Request = r
		}
	}
	servers := netsim.FirstNodes(s.nodes)
	for round := workloadStart + 2*roundLength; round < end; round += 5 * roundLength {
		at := round + draw.Between(2*milli, 25*milli)
		if draw.Below(4) > 0 {
			at = round + 60*milli
			schedule = append(schedule,
				netsim.Fault{Kind: netsim.Block, Nodes: servers, Peers: netsim.Nodes(s.app()), At: round, For: at - round},
				netsim.Fault{Kind: netsim.Block, Nodes: servers, Peers: servers, At: at, For: draw.Between(second, 3*second)})
		}
		schedule = append(schedule, netsim.Fault{Kind: netsim.Crash, Nodes: servers, At: at, For: draw.Between(20*milli, 400*milli)})
	}
	return schedule
}

// aimQuorumLoss isolates one server, so that it falls behind, and then cuts all links between the servers. From then
// on, reads are strong and come from new clients of the isolated server. That server also gets plain updates with
// w=majority, and some runs destroy its disk in the end.
func (s Scenario) aimQuorumLoss(draw *netsim.Stream, operations []lab.Operation, end netsim.Time) netsim.Schedule {
	const cut = workloadStart + 5*roundLength
	behind := int(draw.Below(uint64(s.nodes)))
	for i := range operations {
		o := &operations[i]
		r := o.Request.(request)
		if o.Timeout = min(o.Timeout, second); r.Kind == workload.Read && o.At >= cut {
			r.setting, r.Aside = "", true
			o.Node, o.Timeout, o.Request = behind, 3*second, r
		} else if update, ok := plainUpdate(r); ok {
			update.Concern, update.Aside = "majority", true
			o.Node, o.Timeout, o.Request = behind, second/4, update
		}
	}
	servers, isolated, heals := netsim.FirstNodes(s.nodes), netsim.Nodes(netsim.NodeID(behind)), end+second
	schedule := netsim.Schedule{
		{Kind: netsim.Isolate, Nodes: isolated, Peers: servers &^ isolated, At: workloadStart, For: heals - workloadStart},
		{Kind: netsim.Block, Nodes: servers, Peers: servers, At: cut, For: heals - cut},
	}
	if draw.Below(2) == 0 {
		schedule = append(schedule, netsim.Fault{Kind: netsim.Wipe, Nodes: isolated, At: heals - 100*milli, For: 200 * milli})
	}
	return schedule
}

// plainUpdate reduces a write to its first addition or insertion, as a plain write without conditions. It reports
// whether there is one.
func plainUpdate(r request) (request, bool) {
	i := slices.IndexFunc(r.Changes, func(c oracle.Change) bool { return c.Action == oracle.Add || c.Action == oracle.Insert })
	if r.Kind != workload.Write || i < 0 {
		return r, false
	}
	changes := []oracle.Change{{Key: r.Changes[i].Key, Action: r.Changes[i].Action, Value: r.Changes[i].Value}}
	return request{Request: workload.Request{Kind: workload.Write, ID: workload.AutoID, Changes: changes}, setting: client.Available}, true
}
