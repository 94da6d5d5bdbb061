package kvsim

import (
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// scenarioSystem adapts a Scenario to lab.System.
type scenarioSystem struct {
	Scenario
}

// System returns s as a lab.System, which can be swept, recorded, shrunk and replayed.
func (s Scenario) System() lab.System { return scenarioSystem{s} }

// Systems returns a lab.System for each row of the scenario table.
func Systems() (all []lab.System) {
	for _, row := range Rows() {
		system, err := Find(row.Name)
		if err != nil {
			panic(err) // the row names an unknown base or modifier
		}
		all = append(all, system)
	}
	return all
}

// Find returns the system with the given name: a scenario or the swarm, optionally followed by modifiers.
func Find(name string) (lab.System, error) {
	if isRemovedScenario(name) {
		return removedScenario(name), nil
	}
	if parts := strings.Split(name, "+"); parts[0] == SwarmName {
		return newSwarm(parts[1:])
	}
	if system := findMixed(name); system != nil {
		return system, nil
	}
	s, err := ScenarioNamed(name)
	if err != nil {
		return nil, err
	}
	return s.System(), nil
}

// ChecksInvariants reports whether a system that Find returned checks the rules of this package, and not only those of
// the oracle.
func ChecksInvariants(system lab.System) bool {
	switch system.(type) {
	case scenarioSystem, swarmSystem:
		return true
	}
	return false
}

// ParseCapsule parses the capsule of a scenario. docs/simulator/reference.md describes the format.
func ParseCapsule(text string) (lab.Capsule, error) { return lab.ParseCapsule(text, Find) }

// Name implements lab.System.
func (s scenarioSystem) Name() string { return s.Scenario.Name }

// String describes the scenario in one line.
func (s scenarioSystem) String() string {
	text := fmt.Sprintf("%s: %s, %s, %s, %s, %d s of virtual time", s.Scenario.Name, words.Counted(s.Servers, "node"),
		words.Counted(s.Shards, "shard"), words.Counted(s.Workload.Clients, "session"), words.Counted(s.Workload.Operations, "operation"), s.End/netsim.Second)
	if names := s.UncheckedRules(); len(names) > 0 {
		text += "; not checked with these modifiers: " + words.List(names)
	}
	return text
}

// Cast implements lab.System.
func (s scenarioSystem) Cast() lab.Cast {
	c := lab.Cast{
		Names: s.nodeNames(), Nodes: s.Servers, Sometimes: probeNames(s.RequiredProbes...),
		Again: `run it with "simulate replay FILE", or minimize it with "simulate shrink FILE"`,
	}
	for i := range s.Workload.Clients + s.Administration.Clients {
		c.Clients = append(c.Clients, clientName(i))
	}
	return c
}

// Draw implements lab.System.
func (s scenarioSystem) Draw(seed uint64) lab.Case {
	c := lab.Case{Seed: seed, Phases: s.Phases, Faults: s.Schedule(netsim.Seed(seed))}
	for _, o := range s.Plan(netsim.Seed(seed), nil) {
		c.Operations = append(c.Operations, o.toLabOperation())
	}
	return c
}

// Runner implements lab.System.
func (s scenarioSystem) Runner() lab.Runner { return NewRunner(s.Scenario) }

// Linearizability names the optional check that a capsule can request. It goes beyond the store's guarantees.
const Linearizability = "linearizability"

// With implements lab.OptionalChecker.
func (s scenarioSystem) With(judge string) (lab.System, error) {
	if judge != Linearizability {
		return nil, fmt.Errorf("unknown check %q (known: linearizability)", judge)
	}
	s.Linearizable = true
	return s, nil
}

// Judge implements lab.OptionalChecker.
func (s scenarioSystem) Judge() string {
	if named, err := ScenarioNamed(s.Scenario.Name); err == nil && s.Linearizable && !named.Linearizable {
		return Linearizability
	}
	return ""
}
