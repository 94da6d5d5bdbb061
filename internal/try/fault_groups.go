package try

import (
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/sequitur-kv/sequitur/internal/try/survey"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// faultGroup is a set of related fault kinds that --faults selects by name.
type faultGroup struct {
	name         string
	description  string // for the report
	kinds        []netsim.FaultKind
	targets      faultTarget
	killsProcess bool // the faults kill the process, so its restart shows which data was persisted
}

// faultTarget selects the machines that faults affect.
type faultTarget int

const (
	programNodes faultTarget = iota
	serverNodes
	realServerNodes
	allNodes
)

// racesGroup is the name of the search for races. It injects no faults, so "--faults none" includes it.
const racesGroup = "races"

// faultGroups lists the groups of faults in the order in which they are injected. The order matters because a failure
// under an earlier group often has the same cause as failures under later groups.
var faultGroups = []faultGroup{
	{name: racesGroup, description: "concurrent requests", targets: realServerNodes},
	{name: "none", description: "no faults", kinds: []netsim.FaultKind{}},
	{name: "connections", description: "broken connections", kinds: []netsim.FaultKind{netsim.Break}, targets: realServerNodes},
	{name: "servers", description: "server outages", kinds: []netsim.FaultKind{netsim.Stop, netsim.Crash, netsim.Pause}, targets: serverNodes},
	{name: "network", description: "network faults", targets: allNodes, kinds: []netsim.FaultKind{
		netsim.Partition, netsim.Block, netsim.Isolate, netsim.Loss, netsim.Duplicate, netsim.Reorder, netsim.Delay, netsim.Clog,
	}},
	{name: "time", description: "pauses and wrong clocks", kinds: []netsim.FaultKind{netsim.Pause, netsim.Slow, netsim.Skew, netsim.Jump, netsim.Freeze}},
	{name: "restart", description: "process restarts", kinds: []netsim.FaultKind{netsim.Stop}, killsProcess: true},
	{name: "power", description: "power failures", kinds: []netsim.FaultKind{netsim.Crash, netsim.Tear}, killsProcess: true},
	{name: "disk", description: "slow and full disks", kinds: []netsim.FaultKind{netsim.SlowSync, netsim.FillDisk}},
	{name: "goroutines", description: "interrupted goroutines", kinds: []netsim.FaultKind{netsim.Interrupt}},
}

// faultGroupNamed returns the group with the given name, which must exist.
func faultGroupNamed(name string) faultGroup {
	return faultGroups[slices.Index(faultGroupNames(), name)]
}

func faultGroupNames() (names []string) {
	for _, g := range faultGroups {
		names = append(names, g.name)
	}
	return names
}

const clientCount = 3

// A planner builds the simulation plans for a workload in a deployment. It changes neither.
type planner struct {
	deployment *deployment
	workload   *workload
	checks     []string // the queries that must return no rows
}

// newPlan returns the simulation plan for runs with the given number of clients and the faults of g.
func (p planner) newPlan(g faultGroup, numClients int) lab.Plan[program.Message] {
	d := p.deployment
	starts := d.startsWithin + d.service().Warms
	plan := lab.Plan[program.Message]{Name: g.name, Nodes: d.simulatedMachines(), Faults: netsim.Swarm{Kinds: g.kinds}, Hit: d.targetNodes(g.targets), Heals: 4*netsim.Second + 2*starts}
	plan.Liveness.MayStall = true // the workload has its own check for recovery
	if len(p.checks) > 0 {
		plan.Eventually = outside.NoRows(p.checks...)
	}
	if d.noHTTP { // without clients, a run can fail only through a nonzero exit status
		plan.Ends = plan.Heals + 2*netsim.Second
		return plan
	}
	if p.workload.Limited { // spread the same requests over more time
		plan.Heals *= 6
	}
	workload := p.workload.forFaultGroup(g)
	plan.Describe, plan.Always = d.describeMessage, program.NoCrashes
	plan.Clients, plan.History, plan.Ends = workload.Clients(numClients), workload.Judge, 2*plan.Heals+4*starts
	if len(d.servers.all) > 0 || slices.ContainsFunc(workload, func(r web.Request) bool { return r.Late > 0 || r.Absent >= http.StatusInternalServerError }) {
		audit := web.Audit{Requests: workload, Rest: survey.Late + 5*netsim.Second} // clients wait this long after the faults before their final reads
		plan.Clients, plan.History = audit.Clients(numClients), audit.Judge
		plan.Ends += 2 * audit.Rest
	}
	check := plan.History
	plan.History = func(h *lab.History) *lab.Failure {
		failure := check(h)
		if failure != nil { // the failure quotes requests
			d.collectHistorySecrets(h)
		}
		return failure
	}
	if len(d.servers.all) > 0 { // use the latency of a local network
		plan.Network = netsim.Network{Latency: netsim.Range{Min: netsim.Millisecond / 4, Max: netsim.Millisecond}}
	}
	if len(d.servers.all)+len(preparations(d.machines)) > 0 { // delay faults until migrations have run
		plan.Begins = starts + netsim.Second/10
	}
	plan.Clients.Ask, plan.Clients.Patience = d.options.nodeCount, max(netsim.Second/2, 3*p.workload.Slowest)
	return plan
}

// newScriptPlan is like newPlan, but the clients send all requests of the script. These may overwrite each other's
// values, so only crashes and checks can fail a run. It adds the number of successful writes to acknowledged.
func (p planner) newScriptPlan(g faultGroup, acknowledged *atomic.Int64) lab.Plan[program.Message] {
	plan, clients := p.newPlan(g, clientCount), p.workload.Script.Clients(clientCount)
	plan.Clients.Next, plan.Clients.Fill = clients.Next, clients.Fill
	plan.History = func(h *lab.History) *lab.Failure {
		for _, c := range h.Calls {
			response, _ := c.Answer.(program.Message)
			if r := p.workload.Script.Of(c.Request.(program.Message)); r != nil && !r.Opens && !r.Reads() && web.Status(response)/100 == 2 {
				acknowledged.Add(1)
			}
		}
		return nil
	}
	return plan
}

func mustNewSystem(plan lab.Plan[program.Message]) lab.System {
	s, err := lab.New(plan)
	if err != nil {
		panic(err) // a bug: this package builds the plan
	}
	return s
}
