//go:build !js && !wasip1

package stack

import (
	"slices"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Draw implements lab.System.
//
// Without a procedure, a run has the phases of the mixed scenarios: random faults, then a minority that stays broken
// for longer than a patient call takes. A procedure would only wait for that minority, so its runs have a longer
// workload instead, and half of them have only the faults of drawExtraFaults and drawLeaderChanges.
func (s Scenario) Draw(number uint64) lab.Case {
	switch s.name {
	case outagesName:
		return s.drawOutages(number)
	case patternsName:
		return s.drawPatterns(number)
	case cancelName:
		return s.drawCancel(number)
	case jobsName:
		return s.drawJobs(number)
	}
	seed := netsim.Seed(number)
	draw := seed.Stream("stack")
	faultsEnd := s.faultsEnd()
	probe := faultsEnd + recoveryTime + second/2
	heals := probe + patience + second
	cluster := faults.Shape{
		Nodes: s.nodes, Unshared: s.nodes, ShardSizes: slices.Repeat([]int{s.nodes / s.shards}, s.shards),
		From: workloadStart, To: faultsEnd, Round: roundLength, Heals: heals, CutsLinks: draw.Below(8) == 0, SuspectAfter: 2 * second,
	}
	schedule, minority := faults.Generate(seed, cluster)
	shape := workload.Shape{
		Nodes: s.nodes, From: workloadStart, To: faultsEnd, Round: roundLength, Probe: probe, Heals: probe + 3*roundLength,
		Failing: minority, Transactional: draw.Below(6) == 0 || faults.IsAimed(seed), Consistency: workload.AllSettings,
		Revisions: seed.Draw("revisions")%2 == 0,
	}
	switch {
	case s.procedure == "" && draw.Below(3) == 0, s.name == balancerName && draw.Below(3) == 0:
		// Only the minority fails, so most calls have to succeed.
		schedule = slices.DeleteFunc(schedule, func(f netsim.Fault) bool { return f.At+f.For < heals })
		at := workloadStart + draw.Between(0, 3*second)
		schedule = append(schedule, s.breakMinority(seed, minority, at, faultsEnd))
	case s.procedure != "":
		undisturbed := draw.Below(2) == 0
		schedule = slices.DeleteFunc(schedule, func(f netsim.Fault) bool {
			return undisturbed || f.At+f.For >= heals || f.Kind == netsim.Wipe && s.procedure == replace // one lost disk is the limit
		})
		heals = faultsEnd
		shape.Probe = faultsEnd
		shape.Heals = faultsEnd
		shape.Failing = 0
	}
	if draw.Below(6) == 0 {
		shape.Consistency = workload.Strong
	}
	if !faults.IsAimed(seed) && draw.Below(2) == 0 {
		aimAtDiskWrites(&draw, schedule)
	}
	c := lab.Case{
		Seed: number, Phases: lab.Phases{ChaosEnd: heals, Settled: heals + settleTime, End: heals + overtime},
		Faults:     slices.Concat(schedule, s.drawExtraFaults(seed, &draw, faultsEnd), s.drawLeaderChanges(seed, cluster)),
		Operations: s.adaptOperations(&draw, workload.Generate(seed, shape), shape.Probe),
	}
	if s.procedure == reuse {
		s.adaptToReuse(&c)
	}
	cancelImpatientCalls(&c)
	return c
}

// faultsEnd returns the end of the random faults.
func (s Scenario) faultsEnd() netsim.Time {
	if s.procedure != "" {
		return workloadStart + 15*second
	}
	return workloadStart + 10*second
}

// aimAtDiskWrites makes the faults that wait for a probe wait for a stage of one of Pebble's writes instead.
func aimAtDiskWrites(draw *netsim.Stream, schedule netsim.Schedule) {
	const bootRecords, laterRecords = 60, 600 // roughly, for each node
	stages := netsim.DiskWriteStages()
	for i := range schedule {
		if when := &schedule[i].When; when.Probe != "" {
			when.Probe, when.Skip = stages[draw.Below(uint64(len(stages)))], uint32(6*bootRecords+draw.Below(laterRecords))
		}
	}
}

// drawLeaderChanges returns, for a third of the seeds, shortages of disk space or memory that move the leader, and often
// a fault that is aimed at that moment. The swarm has too few of either for runs that are this expensive.
func (s Scenario) drawLeaderChanges(seed netsim.Seed, cluster faults.Shape) (schedule netsim.Schedule) {
	draw := seed.Stream("leader changes")
	if draw.Below(3) > 0 {
		return nil
	}
	for range 1 + draw.Below(3) {
		f := netsim.Fault{Kind: []netsim.FaultKind{netsim.FillDisk, netsim.FillDisk, netsim.ShortMemory, netsim.FillMemory}[draw.Below(4)]}
		first, other := netsim.Nodes(0), netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.nodes)))) // the first is the most likely to lead
		f.Nodes = []netsim.NodeSet{first, first, first, other, other, netsim.FirstNodes(s.nodes)}[draw.Below(6)]
		f.For = draw.Between(second/2, 8*second)
		f.At = draw.Between(cluster.From, cluster.To-f.For)
		schedule = append(schedule, f)
	}
	if draw.Below(3) > 0 {
		schedule = append(schedule, faults.AtLeaderChange(&draw, cluster)...)
	}
	return schedule
}

// drawExtraFaults returns faults that the mixed scenarios do not have: delayed goroutines, a loss of all quorums for some
// seconds, and bad links between the application and a server. Those begin in a burst of operations, so that responses
// are lost.
func (s Scenario) drawExtraFaults(seed netsim.Seed, draw *netsim.Stream, end netsim.Time) (schedule netsim.Schedule) {
	if draw.Below(6) == 0 {
		interrupts := netsim.Swarm{Targets: netsim.FirstNodes(s.nodes), Kinds: []netsim.FaultKind{netsim.Interrupt}, Begin: workloadStart, End: end - recoveryTime, Longest: second}
		schedule = interrupts.Draw(seed.Key("interrupts"))
	}
	if draw.Below(6) == 0 {
		all, length := netsim.FirstNodes(s.nodes), draw.Between(3*second, 6*second)
		schedule = append(schedule, netsim.Fault{Kind: netsim.Block, Nodes: all, Peers: all, At: draw.Between(workloadStart, end-length), For: length})
	}
	for range draw.Below(2) * (1 + draw.Below(4)) {
		server, app := netsim.Nodes(netsim.NodeID(draw.Below(uint64(s.nodes)))), netsim.Nodes(s.app())
		f := []netsim.Fault{
			{Kind: netsim.Block, Nodes: server, Peers: app}, {Kind: netsim.Clog, Nodes: app, Peers: server}, {Kind: netsim.Isolate, Nodes: server, Peers: app},
		}[draw.Below(3)]
		f.At = workloadStart + roundLength*netsim.Time(draw.Below(uint64((end-workloadStart)/roundLength-1))) + draw.Between(0, 30*milli)
		f.For = min(draw.Between(second/2, 5*second), end-f.At)
		schedule = append(schedule, f)
	}
	return schedule
}

// adaptOperations expresses the workload's operations with the settings of the Go client, and adds the follower and
// the procedure.
func (s Scenario) adaptOperations(draw *netsim.Stream, planned []lab.Operation, probe netsim.Time) (all []lab.Operation) {
	// A session that has seen a plain write may have to wait for a broken node, so some runs avoid plain writes.
	onlyCommands := draw.Below(2) == 0
	var operator []lab.Operation
	waits := false // the previous operation was a Wait
	for _, o := range planned {
		r := request{Request: o.Request.(workload.Request)}
		r.waits = waits && acquisition(r.Changes) != nil
		waits = r.Kind == workload.Wait
		switch {
		case r.Kind == workload.Wait, r.Kind == workload.Resend && r.Stream:
			continue
		case r.Quorum && (r.Kind != workload.Write || draw.Below(4) > 0):
			r.Quorum = false
		case r.Kind == workload.Read, r.Kind == workload.List, !onlyCommands && r.Kind != workload.Snapshot && r.Kind != workload.Reshard:
			r.setting = client.Available
		}
		if r.Kind == workload.Write && (r.ID == "" && onlyCommands || r.ID != "" && acquisition(r.Changes) != nil) {
			r.ID = workload.AutoID
		}
		if r.Concern == "1" {
			r.Concern = ""
		}
		r.Plain = false
		r.Garbled = false
		r.Stream = false
		r.Shared = false
		// The workload gives up early at a broken node, but the Go client has to leave it.
		failsOver := o.At >= probe && r.Kind != workload.Watch && r.Kind != workload.Snapshot && r.Concern != "all" && !r.Aside
		o.Request = r
		if failsOver || o.Timeout == workload.LongTimeout && !r.Once {
			o.Timeout = patience
		}
		if r.waits && draw.Below(2) == 0 { // long enough for the lease to expire
			o.Timeout = max(o.Timeout, workload.LongTimeout/2)
		}
		if r.isForOperator() {
			o.Client = operatorClient
			o.Number = len(operator)
			operator = append(operator, o)
			continue
		}
		all = append(all, o)
		// Another process repeats some writes, while the procedure has given the nodes different settings or releases.
		if s.procedure != "" && r.Kind == workload.Write && r.ID != "" && r.ID != workload.AutoID && draw.Below(2) == 0 {
			o.Number = repeatNumber + o.Number
			o.Node = int(draw.Below(uint64(s.nodes)))
			o.Request = request{Request: workload.Request{Kind: workload.Resend, ID: r.ID}}
			all = append(all, o)
		}
	}
	if draw.Below(2) == 0 {
		all = append(all, lab.Operation{
			Client:  followerClient,
			At:      workloadStart,
			Timeout: second,
			Request: request{Request: workload.Request{Kind: follow}},
		})
	}
	if s.procedure != "" {
		operator = append(operator, lab.Operation{
			Client:  operatorClient,
			At:      workloadStart + draw.Between(0, 3*second),
			Node:    int(draw.Below(uint64(s.nodes))),
			Timeout: patience,
			Request: request{Request: workload.Request{Kind: s.procedure}},
		})
	}
	return append(all, operator...)
}

// The numbers of operations that are not from package workload start at these.
const (
	repeatNumber = 500
	finalNumber  = 1000
)
