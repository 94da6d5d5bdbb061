package kvsim

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// removedRows are the scenarios of earlier releases that had their own workload for transactions, as did the modifier
// "changes". The mixed scenarios have replaced them.
var removedRows = []string{"changes", "transfers", "changes-membership", "changes-disks", "changes-rolling", "changes-clocks", "changes-limited"}

// isRemovedScenario reports whether a name includes a scenario or modifier that has been removed.
func isRemovedScenario(name string) bool {
	parts := strings.Split(name, "+")
	return slices.Contains(removedRows, parts[0]) || slices.Contains(parts, "changes")
}

// removedScenario is the lab.Swarm for the name of a removed scenario. Its seeds run the mixed scenarios. Its capsules
// load, but cannot be run.
type removedScenario string

// Name implements lab.System.
func (s removedScenario) Name() string { return string(s) }

// String describes the scenario in one line.
func (s removedScenario) String() string {
	return string(s) + ": removed; each seed runs one of the mixed scenarios instead"
}

// Cast implements lab.System. It has as many nodes and clients as the largest of the removed scenarios.
func (removedScenario) Cast() lab.Cast {
	return invariants.Scenario{Servers: 9, Workload: invariants.Workload{Clients: 22}}.System().Cast()
}

// Of implements lab.Swarm.
func (removedScenario) Of(seed uint64) lab.System { return pickMixed(seed, 1) }

// Toward implements lab.Swarm.
func (s removedScenario) Toward(lab.Tally) lab.System { return s }

// Draw implements lab.System.
func (s removedScenario) Draw(seed uint64) lab.Case { return s.Of(seed).Draw(seed) }

// Runner implements lab.System.
func (s removedScenario) Runner() lab.Runner { return s }

// Run implements lab.Runner.
func (s removedScenario) Run(seed uint64) lab.Result { return s.Of(seed).Runner().Run(seed) }

// Replay implements lab.Runner.
func (s removedScenario) Replay(c *lab.Case, _ lab.Options) lab.Result {
	return lab.Result{Seed: c.Seed, Scenario: string(s), Verdict: lab.Undecided, Operations: len(c.Operations), Failure: &lab.Failure{
		Kind: lab.KindUndecided, Name: "removed scenario",
		Explanation: "the scenario " + string(s) + " has been removed; replay this capsule with the release that wrote it",
	}}
}

// HasRemoved implements lab.RuleRemover.
func (removedScenario) HasRemoved(rule string) bool { return invariants.IsRemovedRule(rule) }

// ParseRequest implements lab.System.
func (removedScenario) ParseRequest(_ *lab.Operation, words, flags []string) (lab.Request, error) {
	return unparsedRequest{strings.Join(words, " "), strings.Join(flags, " ")}, nil
}

// unparsedRequest is a request in a capsule of a removed scenario.
type unparsedRequest struct{ request, flags string }

// Text implements lab.Request.
func (r unparsedRequest) Text() (request, flags string) { return r.request, r.flags }
