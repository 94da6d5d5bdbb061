package suite

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// A line is worse than the earlier release only if each of at least minRoundsToCompare rounds is worse than all rounds
// of that release, and the medians differ by more than the fraction noise. Two clusters of the same program differ by
// that much, for example in which node leads.
const (
	minRoundsToCompare = 3
	noise              = 0.05
)

// printMarkdown prints the table, and reports whether any line is worse than the earlier release.
func (t *comparisonTable) printMarkdown(w io.Writer, all []benchmarkRowResults) (worse bool) {
	columns := measuredColumns(all)
	titles := []string{"row", "measurement"}
	for _, col := range columns {
		if titles = append(titles, t.columnTitle(col)); col == colBase {
			titles = append(titles, "ratio")
		}
	}
	printMarkdownHeader(w, 2, titles)
	for _, m := range all {
		name := "`" + m.name + "`"
		for i, l := range m.lines {
			cells := []string{name, l.label}
			for _, col := range columns {
				if cells = append(cells, m.formatCell(i, col)); col != colBase {
					continue
				}
				own, base := m.valuesPerRound(i, colTree), m.valuesPerRound(i, colBase)
				ratio := formatRatio(own, base)
				if l.isWorse(own, base) {
					ratio, worse = ratio+", worse", true
				}
				cells = append(cells, ratio)
			}
			printMarkdownRow(w, cells)
			name = ""
		}
	}
	return worse
}

// printProcessorTimes prints a table of the servers' processor time per request, for the rows that count requests.
func (t *comparisonTable) printProcessorTimes(w io.Writer, all []benchmarkRowResults) {
	columns, titles := measuredColumns(all), []string{"servers' µs per request"}
	for _, col := range columns {
		titles = append(titles, t.columnTitle(col))
	}
	for _, m := range all {
		cells := []string{"`" + m.name + "`"}
		for _, col := range columns {
			cells = append(cells, m.cells[col].formatProcessorTime())
		}
		if strings.Join(cells[1:], "") == "" {
			continue
		}
		if titles != nil {
			fmt.Fprintln(w)
			printMarkdownHeader(w, 1, titles)
			titles = nil
		}
		printMarkdownRow(w, cells)
	}
}

// formatProcessorTime returns "" unless the system has run the row, and both requests and time were counted.
func (c *tableCell) formatProcessorTime() string {
	if c == nil || c.err != nil {
		return ""
	}
	requests := 0
	for _, out := range c.rounds {
		requests += out.done
	}
	if requests == 0 || c.serverTime == 0 {
		return ""
	}
	return formatNumber(microsPerRequest(c.serverTime, requests))
}

// measuredColumns returns the systems that take part in any row, except the ceiling.
func measuredColumns(all []benchmarkRowResults) (columns []systemColumn) {
	for col := colTree; col < numColumns; col++ {
		if slices.ContainsFunc(all, func(m benchmarkRowResults) bool { return m.cells[col] != nil }) {
			columns = append(columns, col)
		}
	}
	return columns
}

// isWorse reports whether the rounds in own are worse than those in base by more than their noise.
func (l reportedMetric) isWorse(own, base []float64) bool {
	if min(len(own), len(base)) < minRoundsToCompare {
		return false
	}
	low, high := own, base
	if l.lowerIsBetter {
		low, high = base, own
	}
	return slices.Max(low) < slices.Min(high) && median(low) < (1-noise)*median(high)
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
		return ""
	case c.missing:
		return "not installed"
	case errors.Is(c.err, errNeedsDocker):
		return c.err.Error()
	case c.err != nil:
		return "failed"
	}
	return formatMedian(m.valuesPerRound(lineIndex, col))
}

// printFootnotes prints the notes below the results table: the hardware, the versions and the method of measurement.
func (t *comparisonTable) printFootnotes(w io.Writer, all []benchmarkRowResults, took time.Duration) {
	fmt.Fprintf(w, "\n%s\n", describeMachine(took))
	describe := newInterruptibleCommand(t.ctx, "git", "-C", t.trees[colTree], "describe", "--always", "--dirty", "--exclude=*")
	if commit, err := commandOutput(describe); err == nil {
		fmt.Fprintf(w, "Sequitur is at commit %s.\n", strings.TrimSpace(string(commit)))
	}
	fmt.Fprintf(w, "Each figure is the median of %d rounds of %v, or of %d longer rounds.\n", t.rounds, t.roundTime, (t.rounds+1)/2)
	if slices.Contains(measuredColumns(all), colBase) {
		fmt.Fprintln(w, ratioFootnote)
	}
	var single []string
	for _, m := range all {
		if m.schedule == singleRound {
			single = append(single, "`"+m.name+"`")
		}
		if figures := m.valuesPerRound(0, colCeiling); figures != nil {
			fmt.Fprintf(w, "Beside `%s`, a net/http handler that returns a constant served %s requests per second.\n",
				m.name, formatMedian(figures))
		}
	}
	if single != nil {
		fmt.Fprintf(w, "These rows ran without alternating rounds: %s.\n", strings.Join(single, ", "))
	}
	if t.scale != 1 {
		fmt.Fprintf(w, "The rows about state transfer and cold values ran with %g times the stated data and outages.\n", t.scale)
	}
	for _, col := range measuredColumns(all) {
		for _, m := range all {
			if c := m.cells[col]; c != nil && c.totalRejected() > 0 {
				fmt.Fprintf(w, "The results exclude %d requests that %s rejected in `%s`.\n", c.totalRejected(), t.columnTitle(col), m.name)
			}
		}
		if !isInstalled(col) {
			fmt.Fprintf(w, "Redis is not installed; on Debian: `apt-get install %s`.\n", redisProgram)
		}
	}
}

func (c *tableCell) totalRejected() (n int) {
	for _, out := range c.rounds {
		n += out.rejected
	}
	return n
}
