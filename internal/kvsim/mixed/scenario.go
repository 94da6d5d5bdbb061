// Package mixed defines the scenarios of the mixed workload. Clients mix every kind of write on a few
// keys (package workload) while faults are injected (package faults), and the history is checked against the store's
// guarantees (package oracle). The runs take place in package harness, under its node rules and write rules. The oracle
// learns only facts about the faults from there, such as which writes were lost.
//
// # Reading order
//
//	scenario.go      the scenarios
//	settings.go      the settings of the nodes
//	cluster.go       the size, regions and hosts of the cluster
//	modifiers.go     the operators and the further faults of package harness
//	rare_requests.go authenticated clients, exhausted budgets and short windows
//	deadlines.go     the modifier for short-lived clients
//	revisions.go     the modifier for revisions, previous values, bytes and directories
//	missing_volumes.go nodes that start without their volumes
//	scaling.go       clusters with a replica count
//	backups.go       the imports from backups, and how the oracle sees them
//	run.go           running a case
//	check.go         the verdict of the history, and the facts for it
//	durability.go    which writes the guarantees allow to be lost
//	tiers.go         the phases of each tier, and the contract of a service run
//	quorum.go        the owners of a key, and whether a quorum of them was up
//	known_time.go    whether a shard leader could know which keys had expired
//	liveness.go      the operations that must succeed
//	bystander.go     the client of package bystander in a service run
package mixed

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/bystander"
	"github.com/sequitur-kv/sequitur/internal/kvsim/faults"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Scenario is a cluster under the mixed workload. It implements lab.System and lab.Runner.
type Scenario struct {
	ID            string
	Nodes, Shards int
	// Regions, if not zero, divides the nodes into that many groups, with slow links between them.
	Regions int
	// Limited lowers the limits of the shards' logs and of replication further.
	Limited bool
	// CutsLinks replaces the random faults with failures of single links.
	CutsLinks bool
	// Securing gives the nodes different settings for authentication; see workload.Securing.
	Securing bool
	// Proxies makes some requests plain while the modifier MissingVolumes is in effect.
	Proxies bool
	// Scaling gives the cluster a replica count, and adds the operators and the rules of package scaling. Nodes and Shards
	// are then the most that a seed starts with.
	Scaling bool
	// omitsReplicaCount leaves only the setting out of such a scenario, so that tests can see its rules fail.
	omitsReplicaCount bool
	// Consistency gives the clients consistency settings.
	Consistency workload.Consistency
	// Modifiers names the modifiers of package harness that apply.
	Modifiers []string
	// Observe, if not nil, is called with each request that a machine receives.
	Observe func(r *core.Request)
	// ObserveHistory, if not nil, is called after a run with its requests and responses.
	ObserveHistory func(h *oracle.History)
}

// The phases of a run.
const (
	second = netsim.Second

	allStarted     = second / 2     // all nodes have started
	workloadStart  = second         // the random operations and faults begin
	faultsEnd      = 11 * second    // they end, and a minority stays broken
	roundLength    = 5 * second / 7 // the time between two bursts of operations
	briefOutageEnd = faultsEnd + 3*second/2
	recoveryTime   = 5 * second // for the core of a service run; several times as long as any timeout of the nodes
	livenessProbes = faultsEnd + recoveryTime + second/2
	outageEnd      = livenessProbes + workload.LongTimeout + second/2
	settleTime     = 8 * second // from the end of the outage to the final reads
	maxEvents      = 200_000    // about ten times as many as a run of up to nine nodes needs
)

// Name implements lab.System.
func (s Scenario) Name() string { return s.ID }

// String describes the scenario in one line.
func (s Scenario) String() string {
	cluster := fmt.Sprintf("%d nodes, %s", s.Nodes, words.Counted(s.Shards, "shard"))
	if s.Scaling {
		cluster = fmt.Sprintf("up to %d nodes with a replica count", s.Nodes)
	}
	if s.Regions > 0 {
		cluster += fmt.Sprintf(", %d regions %v apart", s.Regions, regionLatency)
	}
	return fmt.Sprintf("%s: %s; %d clients mix all kinds of writes on %d keys", s.ID, cluster, workload.Clients, len(workload.Keys()))
}

// Cast implements lab.System.
func (s Scenario) Cast() lab.Cast {
	c := lab.Cast{
		Nodes:   s.Nodes,
		Again:   harness.ReplayHint,
		Release: release.Current.String(),
	}
	for i := range s.Nodes {
		c.Names = append(c.Names, fmt.Sprintf("n%0*d", len(fmt.Sprint(s.Nodes)), i+1)) // shards form in the order of the names
	}
	for i := range firstOperator + s.operators() {
		c.Names = append(c.Names, fmt.Sprintf("c%d", i+1))
		c.Clients = append(c.Clients, workload.ClientName(i))
	}
	if s.admitsBystander() {
		c.Names = append(c.Names, bystander.Name)
		c.Clients = append(c.Clients, bystander.Name)
	}
	return c
}

// Draw implements lab.System.
func (s Scenario) Draw(seed uint64) lab.Case {
	cluster := s.cluster(netsim.Seed(seed))
	operations := workload.Generate(netsim.Seed(seed), s.workloadShape(netsim.Seed(seed)))
	for _, o := range cluster.Administration.Plan(netsim.Seed(seed), firstOperator, s.Nodes) {
		operations = append(operations, o.LabOperation())
	}
	phases := cluster.ChoosePhases(netsim.Seed(seed))
	if s.admitsBystander() {
		operations = append(operations, s.drawBystander(netsim.Seed(seed), phases)...)
	}
	if !slices.Contains(s.Modifiers, "stalls") { // they are longer than that
		cluster.ChaosEnd = faultsEnd // later faults would leave few operations that must succeed
	}
	c := lab.Case{Seed: seed, Phases: phases, Faults: scaleClockJumps(cluster.Schedule(netsim.Seed(seed))), Operations: operations}
	if s.Scaling {
		s.addScaling(&c)
	}
	return s.withWritesAroundRollback(s.withPlainRequestsWithoutVolumes(c))
}

// workloadShape describes the run of a seed to the workload.
func (s Scenario) workloadShape(seed netsim.Seed) workload.Shape {
	_, minority := s.drawFaults(seed)
	shape := workload.Shape{
		Nodes: s.Nodes, From: workloadStart, To: faultsEnd, Round: roundLength, Heals: s.phases().ChaosEnd,
		Failing: minority, Local: s.Regions > 0 || s.founders() > 6, Transactional: faults.IsAimed(seed), Consistency: s.Consistency,
		Distant: s.Regions > 0, OnlyProbes: s.sendsOnlyProbes(seed), LateCopies: slices.Contains(s.Modifiers, Deadlines),
		Revisions: slices.Contains(s.Modifiers, Revisions),
		Strings:   slices.Contains(s.Modifiers, harness.ColdValues) || slices.Contains(s.Modifiers, harness.ReadFaults),
	}
	for node := netsim.MaxNodes; node < s.Nodes; node++ {
		shape.Hosts = append(shape.Hosts, s.hostOf(node))
	}
	if s.hasServicePhase() {
		shape.Probe = livenessProbes
	}
	return shape
}

// scaleClockJumps shortens the jumps of clocks that could outlast an idempotency record, since the windows of these runs
// are a small fraction of the default.
func scaleClockJumps(schedule netsim.Schedule) netsim.Schedule {
	for i := range schedule {
		if f := &schedule[i]; f.Kind == netsim.Jump && max(f.Amount, -f.Amount) > workload.LongTimeout/2 {
			f.Amount /= 10
		}
	}
	return schedule
}

// drawFaults returns the faults of a seed, apart from those of modifiers, and the minority that stays broken.
func (s Scenario) drawFaults(seed netsim.Seed) (netsim.Schedule, netsim.NodeSet) {
	unshared := s.founders()
	if s.Nodes > netsim.MaxNodes {
		unshared = unsharedHosts
	}
	settings := s.settings(seed)
	preferred := netsim.NodeSet(0)
	for i, region := range s.regions() {
		if fmt.Sprint(i) == settings.LeaderRegion {
			preferred = region
		}
	}
	var probes netsim.Time
	if s.tier() == harness.Service {
		probes = livenessProbes
	}
	return faults.Generate(seed, faults.Shape{
		Nodes: min(s.Nodes, netsim.MaxNodes), Unshared: unshared, ShardSizes: s.shardSizes(unshared), Regions: s.regions(),
		From: workloadStart, To: faultsEnd, Round: roundLength, Heals: s.phases().ChaosEnd, CutsLinks: s.CutsLinks,
		Preferred: preferred, SuspectAfter: netsim.Time(settings.SuspectAfter),
		HasStorm: slices.Contains(s.Modifiers, harness.Storm), Probes: probes,
	})
}

// ParseRequest implements lab.System.
func (s Scenario) ParseRequest(o *lab.Operation, request, flags []string) (lab.Request, error) {
	if o.Client < firstOperator {
		return workload.Parse(request, flags)
	}
	if s.admitsBystander() {
		return bystander.Parse(request, flags)
	}
	cluster := s.cluster(0)
	return cluster.ParseOperatorRequest(request, flags)
}

// Runner implements lab.System.
func (s Scenario) Runner() lab.Runner { return s }

// Run implements lab.Runner.
func (s Scenario) Run(seed uint64) lab.Result {
	c := s.Draw(seed)
	return s.Replay(&c, lab.Options{})
}
