package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

// scenarioSweep is a scenario, with the number of seeds that "make seeds" runs for it.
type scenarioSweep struct {
	Name  string
	Seeds int

	bugs      []*planted.Bug // bugs that this scenario must find, unless another one does
	uniqueBug string         // a bug that no other scenario finds
}

// detectsBugFunc reports whether running the seeds of a scenario detects a bug.
type detectsBugFunc func(r *scenarioSweep, bug *planted.Bug) (bool, error)

// reportRedundantScenarios prints, for each scenario of "make seeds", whether it finds a planted bug that no other
// scenario finds.
func reportRedundantScenarios(ctx context.Context, out io.Writer, builder *planted.Builder, bugs []planted.Bug) error {
	var table struct{ Scenarios []*scenarioSweep }
	if err := runSimulatorJSON(ctx, builder, nil, &table, "scenarios"); err != nil {
		return err
	}
	rows := slices.DeleteFunc(table.Scenarios, func(r *scenarioSweep) bool { return r.Seeds == 0 })
	return pruneRedundantScenarios(out, rows, bugs, func(r *scenarioSweep, bug *planted.Bug) (bool, error) {
		var sweep struct{ Failures []struct{ Seed uint64 } }
		err := runSimulatorJSON(ctx, builder, bug, &sweep, "sweep", "--scenario", r.Name, "--first-failure", "--capsules", "", "--seeds", fmt.Sprintf("1..%d", r.Seeds))
		return len(sweep.Failures) > 0, err
	})
}

// pruneRedundantScenarios examines the scenarios from the last to the second; the first is the base of all others and
// always stays. Each scenario is initially responsible for the bugs whose files name it. If other scenarios find all of
// those bugs, it is reported as redundant, and they become responsible for its bugs.
func pruneRedundantScenarios(out io.Writer, sweeps []*scenarioSweep, bugs []planted.Bug, finds detectsBugFunc) error {
	for i := range bugs {
		_, hasDedicatedTest := bugs[i].DedicatedTest()
		if at := slices.IndexFunc(sweeps, func(r *scenarioSweep) bool { return r.Name == bugs[i].Scenario }); at >= 0 && !hasDedicatedTest {
			sweeps[at].bugs = append(sweeps[at].bugs, &bugs[i])
		}
	}
	for i := len(sweeps) - 1; i > 0; i-- {
		r := sweeps[i]
		others := slices.Concat(sweeps[:1], sweeps[i+1:], sweeps[1:i]) // first try the scenarios that are known to be needed
		heirs, err := r.findOtherDetectors(others, finds)
		if err != nil {
			return err
		}
		if r.uniqueBug != "" {
			fmt.Fprintf(out, "%-23s is needed: no other scenario finds %s\n", r.Name, r.uniqueBug)
			continue
		}
		text := ""
		for bug, heir := range heirs {
			if heir != nil {
				heir.bugs = append(heir.bugs, r.bugs[bug])
				text += fmt.Sprintf("; %s finds %s", heir.Name, r.bugs[bug].Name)
			}
		}
		fmt.Fprintf(out, "%-23s is redundant%s\n", r.Name, text)
		sweeps = slices.Delete(sweeps, i, i+1)
	}
	return nil
}

// findOtherDetectors returns, for each of r's bugs, another scenario that finds it, or nil if r itself does not find
// it. If only r finds a bug, it sets r.uniqueBug and stops.
func (r *scenarioSweep) findOtherDetectors(others []*scenarioSweep, finds detectsBugFunc) (detectors []*scenarioSweep, err error) {
	detectors = make([]*scenarioSweep, len(r.bugs))
	for i, bug := range r.bugs {
		found, err := finds(r, bug)
		for k := 0; found && err == nil && detectors[i] == nil && k < len(others); k++ {
			var also bool
			if also, err = finds(others[k], bug); also {
				detectors[i] = others[k]
			}
		}
		if err != nil {
			return nil, err
		}
		if found && detectors[i] == nil {
			r.uniqueBug = bug.Name
			break
		}
	}
	return detectors, nil
}
