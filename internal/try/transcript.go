package try

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// A transcript receives the lines of the report as they become known, and collects the warnings for its end.
type transcript struct {
	out      io.Writer
	warnings []string
}

// warn adds warnings to the report, except those that it already has.
func (t *transcript) warn(texts ...string) {
	for _, text := range texts {
		if !slices.Contains(t.warnings, text) {
			t.warnings = append(t.warnings, text)
		}
	}
}

// printLine prints a labeled line of the report.
func (t *transcript) printLine(label, format string, args ...any) {
	t.print(fmt.Sprintf("  %-10s %s\n", label, fmt.Sprintf(format, args...)))
}

// print prints text that is already formatted.
func (t *transcript) print(text string) { _, _ = io.WriteString(t.out, text) }

// printWarnings prints the warnings that have been collected.
func (t *transcript) printWarnings() {
	for _, w := range t.warnings {
		t.printLine("warning", "%s", oneLine(w))
	}
}

// oneLine replaces each run of white space in a text with one space.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
