package kvsim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/kvsim/bystander"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/internal/kvsim/mixed"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/scaling"
	"github.com/sequitur-kv/sequitur/internal/kvsim/volume"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Rows returns the scenario table.
func Rows() []invariants.Row {
	all := invariants.Rows()
	for _, row := range mixedRows {
		all = append(all, invariants.Row{Name: row.ID, Seeds: row.seeds, Purpose: row.purpose})
	}
	for _, row := range volumeRows {
		all = append(all, invariants.Row{Name: row.ID, Seeds: row.seeds, Purpose: row.purpose})
	}
	return all
}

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

// Find returns the system with the given name: a scenario or the swarm, optionally followed by modifiers, a
// mixed scenario, optionally followed by parameters and modifiers, or a volume scenario.
func Find(name string) (lab.System, error) {
	if invariants.IsRemovedScenario(name) {
		s, err := invariants.RemovedScenario(name)
		return removedScenario{s.System()}, err
	}
	parts := strings.Split(name, "+")
	switch system := findMixed(parts[0]); {
	case findVolume(name) != nil:
		return findVolume(name), nil
	case findVolume(parts[0]) != nil && name == parts[0]+"+"+harness.ColdValues:
		return findVolume(parts[0]).(volume.Scenario).WithColdValues(), nil
	case findVolume(parts[0]) != nil:
		return nil, fmt.Errorf("kvsim: the scenario %s takes only the modifier %s, got %q", parts[0], harness.ColdValues, name)
	case system != nil:
		return system.(mixed.Scenario).WithParameters(parts[1:])
	case strings.Contains(name, "="):
		return nil, fmt.Errorf("kvsim: only the mixed scenarios take parameters such as nodes=N, got %q", parts[0])
	case parts[0] == invariants.SwarmName:
		return invariants.Swarm(parts[1:], pickOtherWorkload)
	}
	s, err := invariants.ScenarioNamed(name)
	if errors.Is(err, invariants.ErrUnknownScenario) {
		var known []string
		for _, row := range Rows() {
			known = append(known, row.Name)
		}
		return nil, fmt.Errorf("%w (known: %s, %s)", err, strings.Join(known, ", "), invariants.SwarmName)
	}
	if err != nil {
		return nil, err
	}
	return s.System(), nil
}

// Modifiers describes the modifiers of the plain workload, and then those that only the mixed scenarios take.
func Modifiers() []invariants.Modifier {
	all := invariants.Modifiers()
	for _, m := range harness.Modifiers {
		if m.Name == harness.Service.String() {
			all = append(all, invariants.Modifier{Name: m.Name, Says: m.Description})
		}
	}
	return append(all, invariants.Modifier{
		Name: mixed.RareRequests,
		Says: "authenticated clients, exhausted budgets of idempotency records, and decisions that expire; only for the mixed scenarios",
	}, invariants.Modifier{
		Name: mixed.MissingVolumes,
		Says: "one node, the owners of a shard or all nodes start without their volumes, which return later; only for the mixed scenarios",
	}, invariants.Modifier{
		Name: mixed.Deadlines,
		Says: "short-lived clients with deadlines, released idempotency records, and late copies; only for the mixed scenarios",
	}, invariants.Modifier{
		Name: mixed.Revisions,
		Says: "conditions on revisions, previous values, bytes and directory listings; only for the mixed scenarios",
	})
}

// ParseCapsule parses the capsule of a scenario. docs/simulator/reference.md describes the format.
func ParseCapsule(text string) (lab.Capsule, error) { return lab.ParseCapsule(text, Find) }

// Swarm returns the swarm with no fixed modifiers. Two thirds of its seeds run a mixed scenario, and a few a volume
// scenario.
func Swarm() lab.System {
	system, _ := Find(invariants.SwarmName) // fails only for an invalid name
	return system
}

// Rules describes all rules, sorted by group.
func Rules() []invariants.Rule {
	all := invariants.Rules()
	for _, r := range mixed.Rules() {
		all = append(all, invariants.Rule{Name: r.Name, Promise: "oracle", Says: r.Description, Scenario: "mixed"})
	}
	for _, r := range scaling.Rules() {
		all = append(all, invariants.Rule{Name: r.Name, Promise: "scaling", Spec: r.Spec, Says: r.Description, Scenario: scalingName})
	}
	for _, r := range volume.Rules() {
		all = append(all, invariants.Rule{Name: r.Name, Promise: "volume", Says: r.Description, Scenario: "volume-outage"})
	}
	for _, r := range bystander.Rules() {
		all = append(all, invariants.Rule{Name: r.Name, Promise: "bystander", Says: r.Description, Scenario: "volume-outage"})
	}
	slices.SortStableFunc(all, func(a, b invariants.Rule) int { return strings.Compare(a.Promise, b.Promise) })
	return all
}

// Exemptions describes all exemptions: those of the invariants, and then those of the oracle.
func Exemptions() []harness.ExemptionInfo {
	all := harness.Exemptions()
	for _, e := range oracle.Exemptions() {
		all = append(all, harness.ExemptionInfo{
			Name: e.Name, Description: e.Description, Faults: []string{},
			Conditions: []string{"the oracle of the mixed scenarios; it covers single writes or responses"},
		})
	}
	return all
}
