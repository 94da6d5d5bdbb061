package try

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/sequitur-kv/sequitur/internal/base/words"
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

// validateFaultFlags rejects values of --faults and --seeds that would test nothing.
func (t *serviceCommand) validateFaultFlags() error {
	for _, name := range t.faultNames {
		if !slices.Contains(faultGroupNames(), name) {
			return fmt.Errorf("--faults: unknown kind %q; the kinds are %s", name, words.List(faultGroupNames()))
		}
	}
	if t.seeds < 1 {
		return fmt.Errorf("--seeds must be at least 1, got %d", t.seeds)
	}
	return nil
}

// selectedFaultGroups returns the groups that --faults selects or, by default, all that can affect this program.
func (t *serviceCommand) selectedFaultGroups() (all []faultGroup) {
	for _, g := range faultGroups {
		idle := g.name == "network" && t.targetNodes(allNodes).Len() < 2 || g.name == "disk" && len(t.servers) > 0 && !t.hasWrittenFiles()
		switch selected := slices.Contains(t.faultNames, g.name); {
		case selected && t.targetNodes(g.targets) == 0:
			t.warn("--faults " + g.name + " was skipped: the program has no such server")
		case g.name == racesGroup && !selected:
			if t.seed == 0 && t.targetNodes(g.targets) != 0 && t.selectsRaces() {
				all = append(all, g)
			}
		case selected, len(t.faultNames) == 0 && !idle && t.targetNodes(g.targets) != 0:
			all = append(all, g)
		}
	}
	return all
}

// selectsRaces reports whether --faults includes the search for races.
func (t *serviceCommand) selectsRaces() bool {
	return len(t.faultNames) == 0 || slices.Contains(t.faultNames, "none") || slices.Contains(t.faultNames, racesGroup)
}

// targetNodes returns the set of simulated machines into which faults with the given target are injected.
func (t *serviceCommand) targetNodes(which faultTarget) (set netsim.NodeSet) {
	first := t.nodeCount + len(t.machines) - len(t.preparations()) - 1 // the ID of the first server
	if which == programNodes || which == allNodes {
		set = netsim.FirstNodes(first)
	}
	for i, s := range t.servers {
		if which != programNodes && (which != realServerNodes || s.real != nil) {
			set |= netsim.Nodes(netsim.NodeID(first + i))
		}
	}
	return set
}

const clientCount = 3

// newPlan returns the simulation plan for runs with the given number of clients and the faults of g.
func (t *serviceCommand) newPlan(g faultGroup, numClients int) lab.Plan[program.Message] {
	starts := t.report.StartsWithin + t.machines[0].program.Warms
	plan := lab.Plan[program.Message]{Name: g.name, Nodes: t.simulatedMachines(), Faults: netsim.Swarm{Kinds: g.kinds}, Hit: t.targetNodes(g.targets), Heals: 4*netsim.Second + 2*starts}
	plan.Liveness.MayStall = true // the workload has its own check for recovery
	if len(t.checks()) > 0 {
		plan.Eventually = outside.NoRows(t.checks()...)
	}
	if t.noHTTP { // without clients, a run can fail only through a nonzero exit status
		plan.Ends = plan.Heals + 2*netsim.Second
		return plan
	}
	if t.survey.Limited { // spread the same requests over more time
		plan.Heals *= 6
	}
	workload := t.workloadForFaultGroup(g)
	plan.Describe, plan.Always = t.describeMessage, program.NoCrashes
	plan.Clients, plan.History, plan.Ends = workload.Clients(numClients), workload.Judge, 2*plan.Heals+4*starts
	if len(t.servers) > 0 || slices.ContainsFunc(workload, func(r web.Request) bool { return r.Late > 0 || r.Absent >= http.StatusInternalServerError }) {
		audit := web.Audit{Requests: workload, Rest: survey.Late + 5*netsim.Second} // clients wait this long after the faults before their final reads
		plan.Clients, plan.History = audit.Clients(numClients), audit.Judge
		plan.Ends += 2 * audit.Rest
	}
	check := plan.History
	plan.History = func(h *lab.History) *lab.Failure {
		failure := check(h)
		if failure != nil { // the failure quotes requests
			t.collectHistorySecrets(h)
		}
		return failure
	}
	if len(t.servers) > 0 { // use the latency of a local network
		plan.Network = netsim.Network{Latency: netsim.Range{Min: netsim.Millisecond / 4, Max: netsim.Millisecond}}
	}
	if len(t.servers)+len(t.preparations()) > 0 { // delay faults until migrations have run
		plan.Begins = starts + netsim.Second/10
	}
	plan.Clients.Ask, plan.Clients.Patience = t.nodeCount, max(netsim.Second/2, 3*t.survey.Slowest)
	return plan
}

// newScriptPlan is like newPlan, but the clients send all requests of the script. These may overwrite each other's
// values, so only crashes and checks can fail a run. It adds the number of successful writes to acknowledged.
func (t *serviceCommand) newScriptPlan(g faultGroup, acknowledged *atomic.Int64) lab.Plan[program.Message] {
	plan, clients := t.newPlan(g, clientCount), t.script.Clients(clientCount)
	plan.Clients.Next, plan.Clients.Fill = clients.Next, clients.Fill
	plan.History = func(h *lab.History) *lab.Failure {
		for _, c := range h.Calls {
			response, _ := c.Answer.(program.Message)
			if r := t.script.Of(c.Request.(program.Message)); r != nil && !r.Opens && !r.Reads() && web.Status(response)/100 == 2 {
				acknowledged.Add(1)
			}
		}
		return nil
	}
	return plan
}

// workloadForFaultGroup returns the requests for runs with the faults of g. If those faults make clocks jump, it
// shortens the time for which each written value must remain readable, because the value may expire early.
func (t *serviceCommand) workloadForFaultGroup(g faultGroup) web.Requests {
	const jump = 30 * netsim.Second // several jumps can add up
	workload := slices.Clone(t.workload)
	for i := range workload {
		if r := &workload[i]; r.Lasts > 0 && slices.Contains(g.kinds, netsim.Jump) {
			r.Lasts = max(1, r.Lasts-jump)
		}
	}
	return workload
}

func mustNewSystem(plan lab.Plan[program.Message]) lab.System {
	s, err := lab.New(plan)
	if err != nil {
		panic(err) // a bug: this package builds the plan
	}
	return s
}
