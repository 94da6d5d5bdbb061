package kvsim

import (
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// removedScenario is the lab.Swarm for the name of a scenario that only earlier releases have. Its seeds run the mixed
// scenarios, which have replaced it. Its capsules run on its own cluster.
type removedScenario struct {
	lab.System // for its capsules
}

// String describes the scenario in one line.
func (s removedScenario) String() string {
	return s.Name() + ": removed; each seed runs one of the mixed scenarios instead, and a capsule is checked only by the node rules and the write rules"
}

// Of implements lab.Swarm.
func (removedScenario) Of(seed uint64) lab.System {
	return pickMixed(seed, harness.DrawTier(netsim.Seed(seed)))
}

// Toward implements lab.Swarm.
func (s removedScenario) Toward(lab.Tally) lab.System { return s }

// Cast implements lab.System. It requires no coverage probes, since the seeds run other scenarios.
func (s removedScenario) Cast() lab.Cast {
	c := s.System.Cast()
	c.Sometimes = nil
	return c
}

// Runner implements lab.System.
func (s removedScenario) Runner() lab.Runner { return s }

// Run implements lab.Runner.
func (s removedScenario) Run(seed uint64) lab.Result { return s.Of(seed).Runner().Run(seed) }

// Replay implements lab.Runner.
func (s removedScenario) Replay(c *lab.Case, o lab.Options) lab.Result {
	return s.System.Runner().Replay(c, o)
}

// Draw implements lab.System.
func (s removedScenario) Draw(seed uint64) lab.Case { return s.Of(seed).Draw(seed) }

// HasRemoved implements lab.RuleRemover.
func (removedScenario) HasRemoved(rule string) bool { return invariants.IsRemovedRule(rule) }
