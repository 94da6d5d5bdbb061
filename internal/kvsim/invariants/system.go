package invariants

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// scenarioSystem adapts a Scenario to lab.System.
type scenarioSystem struct {
	Scenario
}

// System returns s as a lab.System, which can be swept, recorded, shrunk and replayed.
func (s Scenario) System() lab.System { return scenarioSystem{s} }

// ChecksInvariants reports whether a system runs the workload of this package.
func ChecksInvariants(system lab.System) bool {
	switch system.(type) {
	case scenarioSystem, swarmSystem:
		return true
	}
	return false
}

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
		Names: s.nodeNames(), Nodes: s.Servers, Sometimes: harness.ProbeNames(s.RequiredProbes...),
		Again:   harness.ReplayHint,
		Release: release.Current.String(),
	}
	for i := range s.Workload.Clients + s.Administration.Clients {
		c.Clients = append(c.Clients, clientName(i))
	}
	return c
}

// Draw implements lab.System.
func (s scenarioSystem) Draw(seed uint64) lab.Case {
	c := lab.Case{Seed: seed, Phases: s.ChoosePhases(netsim.Seed(seed)), Faults: s.Schedule(netsim.Seed(seed))}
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
