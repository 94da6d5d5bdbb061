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
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

func newRules() *cobra.Command {
	var excuses, cost bool
	var scenario, seeds string
	command := &cobra.Command{
		Use:   "rules [WORD…]",
		Short: "List what must hold in every run",
		Long: `rules lists the rules by promise: each with its section of SPEC.md, the scenario that aims at it,
and what must hold. Every scenario judges all rules that it can meet. With words, only rules are
listed that have all of them; a number is a section. The rules of a promise stand in
internal/kvsim/rules_PROMISE.go.
--excuses lists what rules let pass instead, and which fault of the run each excuse needs.
--cost runs some seeds on one core, and lists the share of their time that each rule takes.`,
		Example: "  simulate rules have.never_falls\n  simulate rules tombstone\n  simulate rules §34\n  simulate rules --excuses wipe\n" +
			"  simulate rules --cost --scenario membership",
		RunE: func(c *cobra.Command, wanted []string) error {
			switch {
			case cost && excuses:
				return errors.New("--cost is about rules, not about --excuses; choose one of them")
			case !cost && (c.Flags().Changed("scenario") || c.Flags().Changed("seeds")):
				return errors.New("--scenario and --seeds say what --cost runs; without it, name a scenario as a word")
			case excuses:
				return listExemptions(c, wanted)
			}
			found := slices.DeleteFunc(kvsim.Rules(), func(r kvsim.Rule) bool {
				text := strings.ToLower(strings.Join([]string{r.Name, r.Promise, r.Scenario, r.Says, remarks(r)}, " "))
				return slices.ContainsFunc(wanted, func(word string) bool {
					if section, err := strconv.Atoi(strings.TrimPrefix(word, "§")); err == nil {
						return section != r.Spec
					}
					return !strings.Contains(text, strings.ToLower(word))
				})
			})
			if len(found) == 0 {
				return fmt.Errorf("no rule has %q in its name or its sentence", strings.Join(wanted, " "))
			}
			if cost {
				return listCosts(c, found, scenario, seeds)
			}
			return show(c, found, func(w io.Writer) {
				for i, r := range found {
					if i == 0 || r.Promise != found[i-1].Promise {
						fmt.Fprintf(w, "%s\n", r.Promise)
					}
					printHanging(w, fmt.Sprintf("  %-38s §%-3d", r.Name, r.Spec), r.Says+" ("+remarks(r)+")")
				}
			})
		},
	}
	command.Flags().BoolVar(&excuses, "excuses", false, "list what rules let pass, and what that rests on")
	command.Flags().BoolVar(&cost, "cost", false, "measure what each rule costs, the most expensive first")
	command.Flags().StringVar(&scenario, "scenario", "standard", "the scenario or mix that --cost runs")
	command.Flags().StringVar(&seeds, "seeds", "1..20", "the range `A..B` that --cost runs")
	return command
}

// listExemptions prints the exemptions that match all of the wanted words.
func listExemptions(c *cobra.Command, wanted []string) error {
	found := slices.DeleteFunc(kvsim.Excuses(), func(e kvsim.Excuse) bool {
		text := strings.ToLower(e.Name + " " + e.Says + " " + exemptionCauses(&e) + " " + strings.Join(e.Faults, " "))
		return slices.ContainsFunc(wanted, func(word string) bool { return !strings.Contains(text, strings.ToLower(word)) })
	})
	if len(found) == 0 {
		return fmt.Errorf("no excuse has %q in its name, its sentence or its causes", strings.Join(wanted, " "))
	}
	return show(c, found, func(w io.Writer) {
		for i := range found {
			printHanging(w, fmt.Sprintf("%-25s", found[i].Name), found[i].Says)
			printHanging(w, fmt.Sprintf("%25s", "rests on:"), exemptionCauses(&found[i]))
		}
		fmt.Fprintln(w)
		printHanging(w, "Accidents:", strings.Join(kvsim.Accidents(), ", ")+". Slight slowness is none, nor a fault of links, disks or clocks that touches nothing.")
	})
}

func exemptionCauses(e *kvsim.Excuse) string {
	causes := e.Grounds
	if len(e.Faults) > 0 {
		when := "a recent"
		if e.ForGood {
			when = "an earlier"
		}
		kinds, accidents := e.Faults, kvsim.Accidents()
		if rest := slices.DeleteFunc(slices.Clone(kinds), func(k string) bool { return slices.Contains(accidents, k) }); len(kinds)-len(rest) == len(accidents) {
			kinds = append([]string{"any accident"}, rest...)
		}
		causes = append([]string{when + " fault of this run (" + strings.Join(kinds, ", ") + ")"}, causes...)
	}
	return strings.Join(causes, "; or ")
}

// remarks returns the scenario that targets a rule, and the rule's special properties.
func remarks(r kvsim.Rule) string {
	text := r.Scenario
	if r.Lesser {
		text += "; named only if nothing worse follows"
	}
	if r.Trusting {
		text += "; not judged after a disk has lied"
	}
	return text
}

func newScenarios() *cobra.Command {
	var seeds bool
	command := &cobra.Command{
		Use:   "scenarios [NAME]",
		Short: "List the scenarios and the additions, or describe one scenario",
		Long: `scenarios lists each scenario with the seeds that "make seeds" runs, its purpose, and its base and
additions. A mix is a scenario too: a name, and additions joined by "+". With a name or a mix, the
command prints the phases, the kinds of faults, and the situations that sweeps have to reach.`,
		Example: "  simulate scenarios contended\n  simulate sweep --scenario membership+conditions+lying-disk",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 1 {
				return describe(c, args[0])
			}
			rows, additions := kvsim.Rows(), kvsim.Additions()
			return show(c, map[string]any{"scenarios": rows, "additions": additions}, func(w io.Writer) {
				if seeds {
					fmt.Fprintln(w, kvsim.SwarmName, kvsim.SwarmSeeds)
					for _, row := range slices.DeleteFunc(rows, func(row kvsim.Row) bool { return row.Seeds == 0 }) {
						fmt.Fprintln(w, row.Name, row.Seeds)
					}
					return
				}
				fmt.Fprintf(w, "%-23s %5s  purpose (base and additions)\n", "scenario", "seeds")
				for _, row := range rows {
					count := cmp.Or(strings.TrimLeft(strconv.Itoa(row.Seeds), "0"), "hunts")
					printHanging(w, fmt.Sprintf("%-23s %5s ", row.Name, count), row.Purpose+" ("+cmp.Or(row.Of, "the base")+")")
				}
				printHanging(w, fmt.Sprintf("%-23s %5d ", kvsim.SwarmName, kvsim.SwarmSeeds), "features meet: each seed draws one of these scenarios, and additions")
				fmt.Fprintf(w, "\n%-15s what it adds\n", "addition")
				for _, a := range additions {
					printHanging(w, fmt.Sprintf("%-15s", a.Name), a.Says)
				}
			})
		},
	}
	command.Flags().BoolVar(&seeds, "seeds", false, `print only the names and the seeds that "make seeds" runs`)
	return command
}

// sampledSeeds is the number of seeds used to estimate which faults a scenario generates.
const sampledSeeds = 500

// describe prints the phases, faults and required probes of a scenario.
func describe(c *cobra.Command, name string) error {
	system, err := kvsim.Find(name)
	if err != nil {
		return err
	}
	if _, ok := system.(lab.Swarm); ok {
		return describeSwarm(c, system)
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
	p, situations := system.Draw(0).Phases, system.Cast().Sometimes
	heals, settles, ends := words.Seconds(p.ChaosEnd.Duration()), words.Seconds(p.Settled.Duration()), words.Seconds(p.End.Duration())
	about := map[string]any{"name": name, "heals": heals, "settles": settles, "ends": ends, "sampled": sampledSeeds, "faults": drawn, "situations": situations}
	return show(c, about, func(w io.Writer) {
		var kinds []string
		for kind, seeds := range drawn {
			kinds = append(kinds, kind+" "+strings.ReplaceAll(percent(seeds, sampledSeeds), " ", ""))
		}
		slices.Sort(kinds)
		fmt.Fprintln(w, system)
		printHanging(w, "  phases    ", fmt.Sprintf("heals at %s, is settled at %s, ends at %s", heals, settles, ends))
		printHanging(w, "  faults    ", fmt.Sprintf("about %d in a run; share of the runs with each kind: %s", faults/sampledSeeds, strings.Join(kinds, ", ")))
		printHanging(w, "  situations", strings.Join(situations, ", "))
	})
}

// describeSwarm prints the features that a swarm must cover in pairs.
func describeSwarm(c *cobra.Command, system lab.System) error {
	features := kvsim.Features()
	return show(c, map[string]any{"name": system.Name(), "features": features}, func(w io.Writer) {
		fmt.Fprintf(w, "%s\nEach feature is to meet each other one, and each kind of faults: sweep --show pairs says which have.\n", system)
		fmt.Fprintf(w, "\n%-11s %-15s is at work while\n", "feature", "addition")
		for _, f := range features {
			printHanging(w, fmt.Sprintf("%-11s %-15s", f.Name, cmp.Or(f.Addition, "(always)")), f.Says)
		}
	})
}

// show prints data as JSON if --json is set, and otherwise calls text.
func show(c *cobra.Command, data any, text func(w io.Writer)) error {
	if asked, _ := c.Flags().GetBool("json"); asked {
		return json.NewEncoder(c.OutOrStdout()).Encode(data)
	}
	var b strings.Builder
	text(&b)
	_, err := io.WriteString(c.OutOrStdout(), b.String())
	return err
}

// printHanging prints text after head, with a hanging indent, in lines of about 120 columns.
func printHanging(w io.Writer, head, text string) {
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
