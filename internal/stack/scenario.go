//go:build !js && !wasip1

package stack

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// The phases of a run, and the times that the checks allow.
const (
	second = netsim.Second
	milli  = netsim.Millisecond

	formedBy      = 2 * second     // without faults, the cluster has bootstrapped by then
	workloadStart = formedBy       // the random operations and faults begin
	roundLength   = 5 * second / 7 // the time between two bursts of operations

	recoveryTime = 5 * second  // how long nodes must have been up and connected before calls have to succeed
	patience     = 10 * second // the timeout of those calls
	settleTime   = 8 * second  // from the last fault, call or procedure to the final reads
	overtime     = 90 * second // how much later than planned a procedure may end
)

// The clients that follow the ordinary ones.
const (
	backupClient   = workload.Clients
	followerClient = backupClient + 1
	operatorClient = followerClient + 1
)

// Scenario is a cluster with a procedure for its operator. It implements lab.System and lab.Runner.
type Scenario struct {
	name          string
	nodes, shards int           // at the start
	procedure     workload.Kind // or ""
	programs      *Programs
}

// Scenarios returns all scenarios.
func Scenarios(p *Programs) []Scenario {
	return []Scenario{
		{"stack-basic", 3, 1, "", p},
		{"stack-shards", 6, 2, "", p},
		{"stack-secure", 3, 1, secure, p},
		{"stack-replace", 3, 1, replace, p},
		{"stack-upgrade", 3, 1, upgrade, p},
		{jobsName, 3, 1, "", p},
		{outagesName, 3, 1, "", p},
		{patternsName, 3, 1, rejoin, p},
		{"stack-reuse", 3, 1, reuse, p},
		{"stack-rollout", 3, 1, rollout, p},
		{balancerName, 3, 1, "", p},
		{cancelName, 3, 1, "", p},
	}
}

// Find returns the scenario with the given name, or the Swarm.
func Find(p *Programs, name string) (lab.System, error) {
	names := []string{SwarmName}
	if name == SwarmName {
		return Swarm(p), nil
	}
	for _, s := range Scenarios(p) {
		if names = append(names, s.name); s.name == name {
			return s, nil
		}
	}
	return nil, fmt.Errorf("unknown scenario %q (known: %s)", name, strings.Join(names, ", "))
}

// Name implements lab.System.
func (s Scenario) Name() string { return s.name }

// String describes the scenario in one line.
func (s Scenario) String() string {
	if s.runsPatterns() {
		return fmt.Sprintf("%s: %d kvnode processes, and concurrent uses of the Go client", s.name, s.nodes)
	}
	text := fmt.Sprintf("%s: %d kvnode processes, %d per shard, and %d Go clients", s.name, s.nodes, s.nodes/s.shards, workload.Clients)
	if s.procedure != "" {
		text += fmt.Sprintf("; the operator runs the procedure %q", s.procedure)
	}
	if s.procedure == upgrade {
		text += fmt.Sprintf(" from release %v", release.Last().Number)
	}
	return text
}

// servers returns the number of servers, including the spare one that replaces another.
func (s Scenario) servers() int {
	if s.procedure == replace {
		return s.nodes + 1
	}
	return s.nodes
}

// app returns the node of the application.
func (s Scenario) app() netsim.NodeID { return netsim.NodeID(s.servers()) }

// Cast implements lab.System.
func (s Scenario) Cast() lab.Cast {
	// The application counts as a node, so that faults can cut its links.
	c := lab.Cast{
		Nodes:   s.servers() + 1,
		Again:   `Run it with "go run ./internal/tools/stack replay FILE"; "shrink FILE" minimizes it`,
		Release: release.Current.String(),
	}
	for i := range s.servers() {
		c.Names = append(c.Names, fmt.Sprintf("n%d", i+1)) // shards form in the order of the names
	}
	c.Names = append(c.Names, "app")
	for i := range operatorClient + 1 {
		c.Names = append(c.Names, fmt.Sprintf("c%d", i+1))
		c.Clients = append(c.Clients, workload.ClientName(i))
	}
	return c
}

// Runner implements lab.System.
func (s Scenario) Runner() lab.Runner { return s }

// Run implements lab.Runner.
func (s Scenario) Run(seed uint64) lab.Result {
	c := s.Draw(seed)
	return s.Replay(&c, lab.Options{})
}

// SwarmName is the name of the Swarm.
const SwarmName = "stack"

// swarm runs the scenarios in turn. It implements lab.Swarm.
type swarm struct {
	Scenario // supplies the methods that do not depend on a seed
	all      []Scenario
}

// Swarm returns the system whose seeds run the scenarios in turn. The cheapest ones have more turns.
func Swarm(p *Programs) lab.System {
	all := Scenarios(p)
	named := func(name string) Scenario {
		return all[slices.IndexFunc(all, func(s Scenario) bool { return s.name == name })]
	}
	basic := all[0]
	outages := named(outagesName)
	patterns := named(patternsName)
	return swarm{basic, append(all, basic, outages, outages, outages, patterns, patterns)}
}

func (s swarm) Name() string                { return SwarmName }
func (s swarm) String() string              { return SwarmName + ": kvnode and the Go client in all scenarios" }
func (s swarm) Of(seed uint64) lab.System   { return s.all[seed%uint64(len(s.all))] }
func (s swarm) Toward(lab.Tally) lab.System { return s }
func (s swarm) Draw(seed uint64) lab.Case   { return s.Of(seed).Draw(seed) }
func (s swarm) Runner() lab.Runner          { return s }
func (s swarm) Run(seed uint64) lab.Result  { return s.Of(seed).Runner().Run(seed) }

func (s swarm) Replay(c *lab.Case, o lab.Options) lab.Result {
	return s.Of(c.Seed).Runner().Replay(c, o)
}
