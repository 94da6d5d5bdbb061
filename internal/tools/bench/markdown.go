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

// markdown prints the table, and reports whether any goal was missed or could not be checked.
func (t *table) markdown(w io.Writer, all []measuredRow) (missed bool) {
	fmt.Fprintf(w, "| workload | this tree | %s | etcd | Redis | goal | result |\n|---|---|---|---|---|---|---|\n", t.title(colBase))
	for _, m := range all {
		for i, l := range m.lines {
			texts := []string{l.work}
			for col := colTree; col < numColumns; col++ {
				texts = append(texts, m.show(i, col))
			}
			result, met := t.checkGoal(m, i)
			missed = missed || !met
			fmt.Fprintf(w, "| %s |\n", strings.Join(append(texts, t.showGoal(l), result), " | "))
		}
	}
	return missed
}

// values returns result i of each round of a system, or nil if the system was not measured.
func (m measuredRow) values(i int, col column) (figures []float64) {
	if c := m.cells[col]; c != nil && c.err == nil {
		for _, out := range c.rounds {
			figures = append(figures, out.values[i])
		}
	}
	return figures
}

// show formats one cell.
func (m measuredRow) show(i int, col column) string {
	switch c := m.cells[col]; {
	case c == nil:
		return "–"
	case c.missing:
		return "not installed"
	case c.err != nil:
		return "failed"
	}
	l, figures := m.lines[i], m.values(i, col)
	text := number(median(figures)) + l.unit
	if ceiling := m.values(i, colCeiling); ceiling != nil {
		shares := ratios(figures, ceiling)
		return fmt.Sprintf("%.2f%s (%s)", median(shares), spread(shares), text)
	}
	return text + spread(figures)
}

// spread formats half the range of the values, relative to their median.
func spread(figures []float64) string {
	if len(figures) < 2 || median(figures) == 0 {
		return ""
	}
	return fmt.Sprintf(" ±%.0f %%", 50*(slices.Max(figures)-slices.Min(figures))/median(figures))
}

// number formats a value with two or three significant digits.
func number(figure float64) string {
	switch {
	case figure >= 1000:
		unit := math.Pow(10, math.Floor(math.Log10(figure))-2)
		return words.Grouped(uint64(math.Round(figure/unit) * unit))
	case figure >= 100:
		return strconv.FormatFloat(figure, 'f', 0, 64)
	case figure >= 10:
		return strconv.FormatFloat(figure, 'f', 1, 64)
	}
	return strconv.FormatFloat(figure, 'f', 2, 64)
}

func (t *table) showGoal(l line) string {
	switch g := l.goal; {
	case g == goal{}:
		return "–"
	case g.never:
		return fmt.Sprintf("> %g in each round", g.bound)
	case g.of == colCeiling:
		return fmt.Sprintf("≥ %.2f of the ceiling", g.bound)
	case g.of != colNone:
		return fmt.Sprintf("≥ %g × %s", g.bound, t.title(g.of))
	case g.atMost:
		return fmt.Sprintf("≤ %g%s", g.bound, l.unit)
	default:
		return fmt.Sprintf("≥ %g%s", g.bound, l.unit)
	}
}

// checkGoal compares this tree's result for line i with its goal and with the base release.
func (t *table) checkGoal(m measuredRow, i int) (result string, met bool) {
	g, own := m.lines[i].goal, m.values(i, colTree)
	if own == nil {
		return "not measured", false
	}
	if g == (goal{}) {
		return "–", true
	}
	figure := median(own)
	if g.of != colNone {
		other := m.values(i, g.of)
		if other == nil {
			return "unknown without " + t.title(g.of), false
		}
		figure = medianRatio(own, other)
	}
	switch {
	case g.never:
		met = slices.Min(own) > g.bound
	case g.atMost:
		met = figure <= g.bound
	default:
		met = figure >= g.bound
	}
	if result = verdict(!met); g.of > colCeiling {
		result += ": " + number(figure) + " ×"
	}
	if base := m.values(i, colBase); base != nil {
		better, worse := own, base
		if g.atMost {
			better, worse = base, own
		}
		if medianRatio(worse, better) > 1 {
			result += "; worse than " + t.title(colBase)
		}
	}
	return result, met
}

// footnotes prints how and where the table was measured.
func (t *table) footnotes(w io.Writer, all []measuredRow, took time.Duration) {
	fmt.Fprintf(w, "\nMeasured in %.0f s on %d cores of %s (%s/%s), which servers and clients share.\n",
		took.Seconds(), runtime.NumCPU(), processor(), runtime.GOOS, runtime.GOARCH)
	fmt.Fprintf(w, "Versions: %s.\n", strings.Join(t.versions(all), ", "))
	fmt.Fprintf(w, "Each result is the median of %d rounds of %v, or of %d longer ones; ± is half their range.\n", t.rounds, t.roundTime, (t.rounds+1)/2)
	if slices.ContainsFunc(all, func(m measuredRow) bool { return m.pace == paceSingle }) {
		fmt.Fprintln(w, "A result without ± comes from a single round.")
	}
	var ceilings []string
	for _, m := range all {
		if figures := m.values(0, colCeiling); figures != nil {
			ceilings = append(ceilings, fmt.Sprintf("%s/s (%s)", number(median(figures)), m.name))
		}
	}
	if ceilings != nil {
		fmt.Fprintf(w, "The ceiling, a net/http handler that returns a constant, served %s.\n", strings.Join(ceilings, ", "))
	}
	for col := colTree; col < numColumns; col++ {
		missing := false
		for _, m := range all {
			if c := m.cells[col]; c != nil {
				missing = missing || c.missing
				if n := c.rejected(); n > 0 {
					fmt.Fprintf(w, "Not counted: %d requests that %s rejected (%s).\n", n, t.title(col), m.name)
				}
			}
		}
		if missing {
			fmt.Fprintf(w, "%s is not installed; on Debian: `apt-get install %s`.\n", t.title(col), competitorOf(col).debian)
		}
	}
}

func (c *cell) rejected() (n int) {
	for _, out := range c.rounds {
		n += out.rejected
	}
	return n
}

// versions returns the versions of Go and of the measured systems.
func (t *table) versions(all []measuredRow) []string {
	versions := []string{runtime.Version()}
	for col := colTree; col < numColumns; col++ {
		if !slices.ContainsFunc(all, func(m measuredRow) bool { return m.values(0, col) != nil }) {
			continue
		}
		version := "of an unknown commit"
		if col >= colEtcd {
			version = competitorOf(col).version(t.ctx)
		} else if text, err := output(command(t.ctx, "git", "-C", t.trees[col], "describe", "--always", "--dirty", "--exclude=*")); err == nil {
			version = "at " + strings.TrimSpace(string(text))
		}
		versions = append(versions, t.title(col)+" "+version)
	}
	return versions
}

// processor returns the CPU model from /proc/cpuinfo (Linux).
func processor() string {
	text, _ := os.ReadFile("/proc/cpuinfo") // absent on other systems
	for line := range strings.Lines(string(text)) {
		if name, model, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(model)
		}
	}
	return "an unknown processor"
}
