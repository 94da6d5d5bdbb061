package main

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/netsim/lab/command"
)

// profileRuleChecks simulates a scenario for the given seeds, and prints the time spent checking each of the wanted
// rules (invariants).
func profileRuleChecks(c *cobra.Command, wanted []invariants.Rule, scenario, seeds string) error {
	system, err := kvsim.Find(scenario)
	if err != nil {
		return err
	}
	if !invariants.ChecksInvariants(system) {
		return fmt.Errorf("--cost does not apply to the scenario %s, which checks its history once, at the end of a run", scenario)
	}
	first, last, err := command.ParseSeeds(seeds)
	if err != nil {
		return err
	}
	begin := time.Now()
	costs := invariants.MeasureRules(c.Context(), system, first, last, func() time.Duration { return time.Since(begin) })
	costs.Rules = slices.DeleteFunc(costs.Rules, func(cost invariants.Cost) bool {
		return !slices.ContainsFunc(wanted, func(r invariants.Rule) bool { return r.Name == cost.Name })
	})
	return printJSONOrText(c, costs, func(w io.Writer) { printRuleCheckTimes(w, &costs, len(wanted)) })
}

// printRuleCheckTimes prints the time spent checking each rule (invariant), and how many of the selected rules were
// never checked. wanted is the number of selected rules.
func printRuleCheckTimes(w io.Writer, costs *invariants.Costs, wanted int) {
	seeds := float64(costs.Seeds)
	fmt.Fprintf(w, "%s, %s: %.1f ms per seed\n", costs.Scenario, words.Counted(costs.Seeds, "seed"), costs.Time.Seconds()*1e3/seeds)
	if costs.Failed > 0 {
		fmt.Fprintf(w, "%s did not pass and may have ended early; run \"simulate sweep\" for details\n", words.Counted(costs.Failed, "seed"))
	}
	fmt.Fprintf(w, "\n%7s %10s %13s %10s  rule\n", "share", "µs/seed", "calls/seed", "ns/call")
	line := func(c invariants.Cost) {
		ns := float64(c.Time)
		fmt.Fprintf(w, "%5.1f %% %10.1f %13.1f %10.0f  %s\n",
			100*ns/float64(max(1, costs.Time)), ns/1e3/seeds, float64(c.Calls)/seeds, ns/float64(c.Calls), c.Name)
	}
	sum := invariants.Cost{Name: "these " + words.Counted(len(costs.Rules), "rule") + " together"}
	for _, c := range costs.Rules {
		line(c)
		sum.Calls, sum.Time = sum.Calls+c.Calls, sum.Time+c.Time
	}
	if len(costs.Rules) > 1 {
		line(sum)
	}
	if idle := wanted - len(costs.Rules); idle > 0 {
		fmt.Fprintf(w, "\nThe table omits %s that these seeds never checked.\n", words.Counted(idle, "rule"))
	}
}
