package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func newRulesCommand() *cobra.Command {
	var exemptions, cost bool
	var scenario, seeds string
	command := &cobra.Command{
		Use:   "rules [WORD…]",
		Short: "List the rules that are checked in every run",
		Long: `rules lists the properties that the simulator checks, by group. Each entry shows the rule's section
of SPEC.md, its description, and the scenario that targets it. A scenario checks every rule that
applies to it. The rules are defined in internal/kvsim: those in noderules and writerules apply to
the mixed scenarios too, and the group oracle takes the place of those in invariants. In the
volume scenarios, the group volume does.

Arguments filter the list: a rule must contain every WORD, and a number selects a section of SPEC.md.

--exemptions lists the exemptions from rules instead, with the faults that justify each.
--cost runs some seeds on one core and lists the share of the time spent in each rule.`,
		Example: "  simulate rules have.is_applied\n  simulate rules tombstone\n  simulate rules §22\n  simulate rules --exemptions wipe\n" +
			"  simulate rules --cost --scenario membership",
		RunE: func(c *cobra.Command, wanted []string) error {
			switch {
			case cost && exemptions:
				return errors.New("--cost and --exemptions cannot be used together")
			case !cost && (c.Flags().Changed("scenario") || c.Flags().Changed("seeds")):
				return errors.New("--scenario and --seeds require --cost; to filter the rules by scenario, pass its name as an argument")
			case exemptions:
				return listExemptions(c, wanted)
			}
			found := slices.DeleteFunc(kvsim.Rules(), func(r invariants.Rule) bool {
				text := strings.ToLower(strings.Join([]string{r.Name, r.Promise, r.Scenario, r.Says, formatRuleNotes(r)}, " "))
				return slices.ContainsFunc(wanted, func(word string) bool {
					if section, err := strconv.Atoi(strings.TrimPrefix(word, "§")); err == nil {
						return section != r.Spec
					}
					return !strings.Contains(text, strings.ToLower(word))
				})
			})
			if at := slices.IndexFunc(wanted, invariants.IsRemovedRule); at >= 0 {
				return fmt.Errorf("the rule %s has been removed; docs/internals/oracle.md describes the checks that replace it", wanted[at])
			}
			if len(found) == 0 {
				return fmt.Errorf("no rule matches %q", strings.Join(wanted, " "))
			}
			if cost {
				return profileRuleChecks(c, found, scenario, seeds)
			}
			return printJSONOrText(c, found, func(w io.Writer) {
				for i, r := range found {
					if i == 0 || r.Promise != found[i-1].Promise {
						fmt.Fprintf(w, "%s\n", r.Promise)
					}
					section := ""
					if r.Spec != 0 {
						section = "§" + strconv.Itoa(r.Spec)
					}
					printWithHangingIndent(w, fmt.Sprintf("  %-38s %-4s", r.Name, section), r.Says+" ("+formatRuleNotes(r)+")")
				}
			})
		},
	}
	command.Flags().BoolVar(&exemptions, "exemptions", false, "list the exemptions from rules and their causes")
	command.Flags().BoolVar(&cost, "cost", false, "measure the time spent in each rule, most expensive first")
	command.Flags().StringVar(&scenario, "scenario", "standard", "with --cost, the `NAME` of the scenario to run")
	command.Flags().StringVar(&seeds, "seeds", "1..20", "with --cost, the range `A..B` of seeds to run")
	return command
}

// listExemptions prints the exemptions, the conditions under which the simulator does not enforce a rule. It prints
// only those whose text contains all of the wanted words.
func listExemptions(c *cobra.Command, wanted []string) error {
	found := slices.DeleteFunc(kvsim.Exemptions(), func(e harness.ExemptionInfo) bool {
		text := strings.ToLower(e.Name + " " + e.Description + " " + formatExemptionConditions(&e) + " " + strings.Join(e.Faults, " "))
		return slices.ContainsFunc(wanted, func(word string) bool { return !strings.Contains(text, strings.ToLower(word)) })
	})
	if len(found) == 0 {
		return fmt.Errorf("no exemption matches %q", strings.Join(wanted, " "))
	}
	return printJSONOrText(c, found, func(w io.Writer) {
		for i := range found {
			printWithHangingIndent(w, fmt.Sprintf("%-25s", found[i].Name), found[i].Description)
			printWithHangingIndent(w, fmt.Sprintf("%25s", "requires:"), formatExemptionConditions(&found[i]))
		}
		fmt.Fprintln(w)
		printWithHangingIndent(w, "Disruptions:", strings.Join(harness.Disruptions(), ", ")+". Slight slowness does not count, nor does a link, disk or clock fault that had no effect.")
	})
}

func formatExemptionConditions(e *harness.ExemptionInfo) string {
	causes := e.Conditions
	if len(e.Faults) > 0 {
		when := "a recent"
		if e.Permanent {
			when = "an earlier"
		}
		kinds, disruptions := e.Faults, harness.Disruptions()
		if rest := slices.DeleteFunc(slices.Clone(kinds), func(k string) bool { return slices.Contains(disruptions, k) }); len(kinds)-len(rest) == len(disruptions) {
			kinds = append([]string{"any disruption"}, rest...)
		}
		causes = append([]string{when + " fault in the run (" + strings.Join(kinds, ", ") + ")"}, causes...)
	}
	return strings.Join(causes, "; or ")
}

// formatRuleNotes returns the notes printed next to a rule: the name of the scenario that tests it, and any conditions
// under which it is not checked or not reported.
func formatRuleNotes(r invariants.Rule) string {
	text := r.Scenario
	if r.Lesser {
		text += "; reported only if no worse violation follows"
	}
	if r.Trusting {
		text += "; not checked after a false sync"
	}
	return text
}

func newScenariosCommand() *cobra.Command {
	var seeds bool
	command := &cobra.Command{
		Use:   "scenarios [NAME]",
		Short: "List the scenarios and modifiers, or describe one scenario",
		Long: `scenarios lists each scenario with the number of seeds that "make seeds" runs, its purpose, and the
base scenario and modifiers that it is built from. It then lists the modifiers. To add modifiers to
any scenario, join the names with "+". The modifiers safety, service and disaster select the tier
of a run: the faults that it may have, and what the store owes under them.

Given a NAME, it prints that scenario's phases, its fault kinds, and the coverage probes that a
sweep must reach.`,
		Example: "  simulate scenarios contended\n  simulate sweep --scenario membership+conditions+lying-disk",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 1 {
				return describeScenario(c, args[0])
			}
			rows := kvsim.Rows()
			modifiers := kvsim.Modifiers()
			return printJSONOrText(c, map[string]any{"scenarios": rows, "additions": modifiers}, func(w io.Writer) {
				if seeds {
					fmt.Fprintln(w, invariants.SwarmName, invariants.SwarmSeeds)
					for _, row := range slices.DeleteFunc(rows, func(row invariants.Row) bool { return row.Seeds == 0 }) {
						fmt.Fprintln(w, row.Name, row.Seeds)
					}
					return
				}
				fmt.Fprintf(w, "%-23s %5s  purpose (base scenario and the modifiers applied to it)\n", "scenario", "seeds")
				for _, row := range rows {
					count := cmp.Or(strings.TrimLeft(strconv.Itoa(row.Seeds), "0"), "-")
					printWithHangingIndent(w, fmt.Sprintf("%-23s %5s ", row.Name, count), row.Purpose+" ("+cmp.Or(row.Of, "no base")+")")
				}
				printWithHangingIndent(w, fmt.Sprintf("%-23s %5d ", invariants.SwarmName, invariants.SwarmSeeds), "feature interactions: each seed picks a random scenario and random modifiers")
				fmt.Fprintf(w, "\n%-15s effect\n", "modifier")
				for _, a := range modifiers {
					printWithHangingIndent(w, fmt.Sprintf("%-15s", a.Name), a.Says)
				}
			})
		},
	}
	command.Flags().BoolVar(&seeds, "seeds", false, `print only the scenarios that "make seeds" runs, with their numbers of seeds`)
	return command
}

// sampledSeeds is the number of seeds used to estimate which faults a scenario generates.
const sampledSeeds = 500

// describeScenario prints the phases of a simulation scenario, the faults that it injects, and the coverage probes
// (rare events) that its runs must reach.
func describeScenario(c *cobra.Command, name string) error {
	system, err := kvsim.Find(name)
	if err != nil {
		return err
	}
	if _, ok := system.(lab.Swarm); ok && invariants.ChecksInvariants(system) {
		return describeSwarmScenario(c, system)
	}
	drawn, faults := map[string]uint64{}, 0
	for seed := range uint64(sampledSeeds) {
		var kinds []string
		for _, f := range system.Draw(seed).Faults {
			kinds = append(kinds, f.Kind.String())
		}
		faults += len(kinds)
		slices.Sort(kinds)
		for _, kind := range slices.Compact(kinds) {
			drawn[kind]++
		}
	}
	p, probes := system.Draw(0).Phases, system.Cast().Sometimes
	heals, settles, ends := words.FormatDuration(p.ChaosEnd.Duration()), words.FormatDuration(p.Settled.Duration()), words.FormatDuration(p.End.Duration())
	about := map[string]any{"name": name, "heals": heals, "settles": settles, "ends": ends, "sampled": sampledSeeds, "faults": drawn, "situations": probes}
	return printJSONOrText(c, about, func(w io.Writer) {
		var kinds []string
		for kind, seeds := range drawn {
			kinds = append(kinds, kind+" "+strings.ReplaceAll(formatPercent(seeds, sampledSeeds), " ", ""))
		}
		slices.Sort(kinds)
		fmt.Fprintln(w, system)
		printWithHangingIndent(w, "  phases    ", fmt.Sprintf("faults end at %s, the cluster must have settled by %s, the run ends at %s", heals, settles, ends))
		printWithHangingIndent(w, "  faults    ", fmt.Sprintf("about %d per run; share of runs with each kind: %s", faults/sampledSeeds, strings.Join(kinds, ", ")))
		printWithHangingIndent(w, "  probes    ", strings.Join(probes, ", "))
	})
}

// describeSwarmScenario prints the store features that the swarm scenario combines at random. Its runs must cover every
// pair of them.
func describeSwarmScenario(c *cobra.Command, system lab.System) error {
	features := invariants.Features()
	return printJSONOrText(c, map[string]any{"name": system.Name(), "features": features}, func(w io.Writer) {
		fmt.Fprintf(w, "%s\nEach feature below must be tested together with every other feature and every kind of fault.\nRun \"simulate sweep --show pairs\" to see which pairs are covered.\n", system)
		fmt.Fprintf(w, "\n%-11s %-15s active while\n", "feature", "modifier")
		for _, f := range features {
			printWithHangingIndent(w, fmt.Sprintf("%-11s %-15s", f.Name, cmp.Or(f.Modifier, "(always)")), f.Says)
		}
	})
}

// printJSONOrText prints data as JSON if --json is set, and otherwise calls text.
func printJSONOrText(c *cobra.Command, data any, text func(w io.Writer)) error {
	if asJSON, _ := c.Flags().GetBool("json"); asJSON {
		return json.NewEncoder(c.OutOrStdout()).Encode(data)
	}
	var b strings.Builder
	text(&b)
	_, err := io.WriteString(c.OutOrStdout(), b.String())
	return err
}

// printWithHangingIndent prints text after head, with a hanging indent, in lines of about 120 columns.
func printWithHangingIndent(w io.Writer, head, text string) {
	line, indent := head, len([]rune(head))
	for word := range strings.FieldsSeq(text) {
		if length := len([]rune(line)); length > indent && length+len(word) >= 120 {
			fmt.Fprintln(w, line)
			line = strings.Repeat(" ", indent)
		}
		line += " " + word
	}
	fmt.Fprintln(w, line)
}
