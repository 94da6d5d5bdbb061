package kvsim

import (
	"github.com/sequitur-kv/sequitur/internal/kvsim/mixed"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// The scenarios of package mixed have their own workload and checks, so they take no modifiers.
var mixedRows = []struct {
	name          string
	nodes, shards int
	purpose       string
}{
	{"mixed", 6, 2, "every kind of write on the same few keys, checked only by what clients observe; two shards of three nodes"},
	{"mixed-three", 3, 1, "the same on one shard of three nodes, where every failover matters"},
	{"mixed-four", 4, 2, "the same on two shards of two nodes, where a quorum is both nodes"},
	{"mixed-five", 5, 1, "the same on one shard of five nodes, where the leader and one follower are not a quorum"},
}

// mixedRunsCounter is the row of a tally that counts the runs of these scenarios.
const mixedRunsCounter = "mixed runs"

// findMixed returns the mixed scenario with a name, or nil.
func findMixed(name string) lab.System {
	for _, row := range mixedRows {
		if row.name == name {
			return mixed.Scenario{ID: name, Nodes: row.nodes, Shards: row.shards, Describe: describeMessage}
		}
	}
	return nil
}

// pickMixed returns a mixed scenario for a third of the seeds, and otherwise nil.
func pickMixed(seed uint64) lab.System {
	names := []string{"mixed", "mixed-three", "mixed-three", "mixed-four", "mixed-five"}
	draw := netsim.Seed(seed).Stream("mixed")
	if i := int(draw.Below(3 * uint64(len(names)))); i < len(names) {
		return findMixed(names[i])
	}
	return nil
}

// oracleRules describes the rules of the mixed scenarios.
func oracleRules() (all []Rule) {
	for _, r := range mixed.Rules() {
		all = append(all, Rule{Name: r.Name, Promise: "oracle", Says: r.Description, Scenario: "mixed"})
	}
	return all
}

// oracleExemptions describes the exemptions of the mixed scenarios.
func oracleExemptions() (all []Exemption) {
	for _, e := range mixed.Exemptions() {
		all = append(all, Exemption{Name: e.Name, Description: e.Description, Faults: []string{}, Conditions: []string{"the oracle of the mixed scenarios; it covers single writes or responses"}})
	}
	return all
}

// mixedStats converts the statistics of a mixed run.
func mixedStats(m mixed.Stats) Stats {
	return Stats{
		Operations: m.Calls, AtOnce: m.Succeeded, Refused: m.Rejected, Unknown: m.Unknown, Unanswered: m.Unanswered,
		Writes: m.Writes, Lost: m.MayBeLost, Faults: m.Faults, Idle: m.IdleFaults, Overlapping: m.Overlapping,
	}
}
