package main

import (
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"text/tabwriter"

	"github.com/sequitur-kv/sequitur/internal/tools/planted"
)

// printMutant prints the place and name of a mutant, its change of a condition, and a note.
func printMutant(out io.Writer, label string, m mutant, note string) {
	fmt.Fprintf(out, "%s%s:%d\n    %s\n", label, m.file, m.line, m.name)
	if m.original != "" {
		fmt.Fprintf(out, "    - %s\n    + %s\n", m.original, m.mutated)
	}
	if note != "" {
		fmt.Fprintf(out, "    %s\n", note)
	}
}

// printList prints the selected mutants without any results. It numbers those that are not harmless.
func printList(out io.Writer, selected []mutant) {
	position := 0
	for _, m := range selected {
		if m.harmless != "" {
			printMutant(out, "-. ", m, "harmless: "+m.harmless)
			continue
		}
		position++
		printMutant(out, fmt.Sprintf("%d. ", position), m, "")
	}
}

// detectionCounts counts the outcomes of mutants.
type detectionCounts struct{ tested, byRuns, byTests int }

func (c detectionCounts) plus(result detectionResult) detectionCounts {
	c.tested++
	switch result.by {
	case byRuns:
		c.byRuns++
	case byTests:
		c.byTests++
	}
	return c
}

// printReport prints each tested mutant that nothing has detected, the counts by package and for recently changed
// code, and the share that simulation has found. Harmless mutants do not count.
func printReport(out io.Writer, selected []mutant, recent planted.LineRanges, outcomes map[string]detectionResult) {
	var (
		all, changed       detectionCounts
		harmless, untested int
		seconds            []float64
	)
	packages := make(map[string]detectionCounts)
	for _, m := range selected {
		result, isTested := outcomes[m.name]
		if m.harmless != "" {
			harmless++
			if isTested {
				printMutant(out, "", m, fmt.Sprintf("harmless: %s (%s)", m.harmless, result.how))
			}
			continue
		}
		if !isTested {
			untested++
			continue
		}
		all = all.plus(result)
		packages[path.Dir(m.file)] = packages[path.Dir(m.file)].plus(result)
		if recent.Has(m.file, m.line) {
			changed = changed.plus(result)
		}
		if result.by == byRuns {
			seconds = append(seconds, result.seconds)
		} else if result.by != byTests {
			printMutant(out, "", m, result.how)
		}
	}

	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "\nmutants\tfound by simulation\tfound by tests\tsurvived\t")
	row := func(name string, c detectionCounts) {
		if c.tested > 0 {
			fmt.Fprintf(table, "%d\t%d\t%d\t%d\t  %s\n", c.tested, c.byRuns, c.byTests, c.tested-c.byRuns-c.byTests, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(packages)) {
		row(name, packages[name])
	}
	row("all", all)
	row("recently changed", changed)
	_ = table.Flush()

	fmt.Fprintf(out, "\nSimulation found %d of %d mutants", all.byRuns, all.tested)
	if len(seconds) > 0 {
		fmt.Fprintf(out, " (%d %%), after a median of %.2f processor seconds", 100*all.byRuns/all.tested, median(seconds))
	}
	fmt.Fprintf(out, ".\nNot counted: %d listed as harmless, %d not yet tested.\n", harmless, untested)
}

func median(values []float64) float64 {
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}
