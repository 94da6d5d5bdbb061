package main

import (
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// printMarkdown prints the table, and reports whether any goal was missed or could not be checked.
func (t *comparisonTable) printMarkdown(w io.Writer, all []benchmarkRowResults) (missed bool) {
	fmt.Fprintf(w, "| workload | this tree | %s | etcd | Redis | goal | result |\n|---|---|---|---|---|---|---|\n", t.columnTitle(colBase))
	for _, m := range all {
		for i, l := range m.lines {
			texts := []string{l.label}
			for col := colTree; col < numColumns; col++ {
				texts = append(texts, m.formatCell(i, col))
			}
			result, met := t.checkGoal(m, i)
			missed = missed || !met
			fmt.Fprintf(w, "| %s |\n", strings.Join(append(texts, t.formatGoal(l), result), " | "))
		}
	}
	return missed
}

// valuesPerRound returns the values of one metric for one system, one value per round. lineIndex selects the metric
// from m.lines. It returns nil if that system was not measured.
func (m benchmarkRowResults) valuesPerRound(lineIndex int, col systemColumn) (values []float64) {
	if c := m.cells[col]; c != nil && c.err == nil {
		for _, out := range c.rounds {
			values = append(values, out.values[lineIndex])
		}
	}
	return values
}

// formatCell returns the text of the table cell that shows one metric, m.lines[lineIndex], for one system.
func (m benchmarkRowResults) formatCell(lineIndex int, col systemColumn) string {
	switch c := m.cells[col]; {
	case c == nil:
		return "–"
	case c.missing:
		return "not installed"
	case c.err != nil:
		return "failed"
	}
	l, figures := m.lines[lineIndex], m.valuesPerRound(lineIndex, col)
	text := formatNumber(median(figures)) + l.unit
	if ceiling := m.valuesPerRound(lineIndex, colCeiling); ceiling != nil {
		shares := elementwiseRatios(figures, ceiling)
		return fmt.Sprintf("%.2f%s (%s)", median(shares), formatRelativeSpread(shares), text)
	}
	return text + formatRelativeSpread(figures)
}

// formatRelativeSpread formats the variation of values as " ±N %", where N is half their range as a percentage of their
// median.
func formatRelativeSpread(values []float64) string {
	if len(values) < 2 || median(values) == 0 {
		return ""
	}
	return fmt.Sprintf(" ±%.0f %%", 50*(slices.Max(values)-slices.Min(values))/median(values))
}

// formatNumber formats a value with two or three significant digits.
func formatNumber(value float64) string {
	switch {
	case value >= 1000:
		unit := math.Pow(10, math.Floor(math.Log10(value))-2)
		return words.Grouped(uint64(math.Round(value/unit) * unit))
	case value >= 100:
		return strconv.FormatFloat(value, 'f', 0, 64)
	case value >= 10:
		return strconv.FormatFloat(value, 'f', 1, 64)
	}
	return strconv.FormatFloat(value, 'f', 2, 64)
}

func (t *comparisonTable) formatGoal(l reportedMetric) string {
	switch g := l.goal; {
	case g == performanceGoal{}:
		return "–"
	case g.everyRound:
		return fmt.Sprintf("> %g in each round", g.bound)
	case g.relativeTo == colCeiling:
		return fmt.Sprintf("≥ %.2f of the ceiling", g.bound)
	case g.relativeTo != colNone:
		return fmt.Sprintf("≥ %g × %s", g.bound, t.columnTitle(g.relativeTo))
	case g.atMost:
		return fmt.Sprintf("≤ %g%s", g.bound, l.unit)
	default:
		return fmt.Sprintf("≥ %g%s", g.bound, l.unit)
	}
}

// checkGoal compares the metric m.lines[i], as measured for the current source code, with its performance goal and with
// the earlier release. It returns the text for the "result" column, and whether the goal was met.
func (t *comparisonTable) checkGoal(m benchmarkRowResults, i int) (result string, met bool) {
	g, own := m.lines[i].goal, m.valuesPerRound(i, colTree)
	if own == nil {
		return "not measured", false
	}
	if g == (performanceGoal{}) {
		return "–", true
	}
	figure := median(own)
	if g.relativeTo != colNone {
		other := m.valuesPerRound(i, g.relativeTo)
		if other == nil {
			return "unknown without " + t.columnTitle(g.relativeTo), false
		}
		figure = medianRatio(own, other)
	}
	switch {
	case g.everyRound:
		met = slices.Min(own) > g.bound
	case g.atMost:
		met = figure <= g.bound
	default:
		met = figure >= g.bound
	}
	if result = formatMetOrMissed(!met); g.relativeTo > colCeiling {
		result += ": " + formatNumber(figure) + " ×"
	}
	if base := m.valuesPerRound(i, colBase); base != nil {
		better, worse := own, base
		if g.atMost {
			better, worse = base, own
		}
		if medianRatio(worse, better) > 1 {
			result += "; worse than " + t.columnTitle(colBase)
		}
	}
	return result, met
}

// printFootnotes prints the notes below the results table: the hardware, the versions and the method of measurement.
func (t *comparisonTable) printFootnotes(w io.Writer, all []benchmarkRowResults, took time.Duration) {
	fmt.Fprintf(w, "\nMeasured in %.0f s on %d cores of %s (%s/%s), which servers and clients share.\n",
		took.Seconds(), runtime.NumCPU(), cpuModelName(), runtime.GOOS, runtime.GOARCH)
	fmt.Fprintf(w, "Versions: %s.\n", strings.Join(t.systemVersions(all), ", "))
	fmt.Fprintf(w, "Each result is the median of %d rounds of %v, or of %d longer rounds; ± is half the range between the lowest and the highest round.\n", t.rounds, t.roundTime, (t.rounds+1)/2)
	if slices.ContainsFunc(all, func(m benchmarkRowResults) bool { return m.schedule == singleRound }) {
		fmt.Fprintln(w, "A result without ± comes from a single round.")
	}
	if t.scale != 1 {
		fmt.Fprintf(w, "The rows about state transfer ran with %g times the data and outages that their names state.\n", t.scale)
	}
	var ceilings []string
	for _, m := range all {
		if figures := m.valuesPerRound(0, colCeiling); figures != nil {
			ceilings = append(ceilings, fmt.Sprintf("%s/s (%s)", formatNumber(median(figures)), m.name))
		}
	}
	if ceilings != nil {
		fmt.Fprintf(w, "Throughput ratios are relative to a net/http handler that returns a constant (the ceiling), which served %s.\n", strings.Join(ceilings, ", "))
	}
	for col := colTree; col < numColumns; col++ {
		missing := false
		for _, m := range all {
			if c := m.cells[col]; c != nil {
				missing = missing || c.missing
				if n := c.totalRejected(); n > 0 {
					fmt.Fprintf(w, "The results exclude %d requests that %s rejected in the benchmark %s.\n", n, t.columnTitle(col), m.name)
				}
			}
		}
		if missing {
			fmt.Fprintf(w, "%s is not installed; on Debian: `apt-get install %s`.\n", t.columnTitle(col), competitorForColumn(col).debian)
		}
	}
}

func (c *tableCell) totalRejected() (n int) {
	for _, out := range c.rounds {
		n += out.rejected
	}
	return n
}

// systemVersions returns the versions of Go and of the measured systems.
func (t *comparisonTable) systemVersions(all []benchmarkRowResults) []string {
	versions := []string{runtime.Version()}
	for col := colTree; col < numColumns; col++ {
		if !slices.ContainsFunc(all, func(m benchmarkRowResults) bool { return m.valuesPerRound(0, col) != nil }) {
			continue
		}
		version := "of an unknown commit"
		if col >= colEtcd {
			version = competitorForColumn(col).version(t.ctx)
		} else if text, err := commandOutput(newInterruptibleCommand(t.ctx, "git", "-C", t.trees[col], "describe", "--always", "--dirty", "--exclude=*")); err == nil {
			version = "at " + strings.TrimSpace(string(text))
		}
		versions = append(versions, t.columnTitle(col)+" "+version)
	}
	return versions
}

// cpuModelName returns the CPU model from /proc/cpuinfo (Linux).
func cpuModelName() string {
	text, _ := os.ReadFile("/proc/cpuinfo") // absent on other systems
	for line := range strings.Lines(string(text)) {
		if name, model, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(model)
		}
	}
	return "an unknown processor"
}
