package suite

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

// printMarkdownHeader starts a table. The columns after the labels hold figures, and are aligned to the right.
func printMarkdownHeader(w io.Writer, labels int, titles []string) {
	printMarkdownRow(w, titles)
	fmt.Fprintf(w, "|%s%s\n", strings.Repeat("---|", labels), strings.Repeat("---:|", len(titles)-labels))
}

func printMarkdownRow(w io.Writer, cells []string) {
	fmt.Fprintln(w, strings.ReplaceAll("| "+strings.Join(cells, " | ")+" |", "  ", " "))
}

// formatMedian formats the median of the rounds, or returns "" if there are none.
func formatMedian(figures []float64) string {
	if len(figures) == 0 {
		return ""
	}
	return formatNumber(median(figures))
}

// ratioFootnote explains the results of formatRatio.
const ratioFootnote = "A ratio is the median of the rounds' ratios; ± is half the range between the lowest and the highest."

// formatRatio formats the median and the spread of the ratios in each round. It returns "" if either side has no
// figures, or a divisor is zero.
func formatRatio(figures, others []float64) string {
	if len(figures) == 0 || len(others) == 0 || slices.Contains(others, 0) {
		return ""
	}
	ratios := elementwiseRatios(figures, others)
	if len(ratios) == 1 {
		return formatNumber(ratios[0])
	}
	return fmt.Sprintf("%s ±%.2f", formatMedian(ratios), (slices.Max(ratios)-slices.Min(ratios))/2)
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

// describeMachine returns a sentence about the hardware and the duration of a run.
func describeMachine(took time.Duration) string {
	return fmt.Sprintf("Measured in %.0f s on %d cores of %s (%s/%s, %s), which servers and clients share.",
		took.Seconds(), runtime.NumCPU(), cpuModelName(), runtime.GOOS, runtime.GOARCH, runtime.Version())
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
