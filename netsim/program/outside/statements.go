//go:build !js && !wasip1

package outside

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// RecordStatements makes the links of the session fill in ServerOutput.Statements.
func (s *runSession) RecordStatements() { s.recording = true }

// resultSummary collects the first rows of a statement's result.
type resultSummary struct {
	rows  []string
	count int
}

// addRow counts a row. It calls decode only if the row is kept.
func (r *resultSummary) addRow(l *link, decode func() []string) {
	const kept = 2
	if r.count++; r.count <= kept && l.session.recording {
		r.rows = append(r.rows, strings.Join(decode(), ", "))
	}
}

// finish reports a completed statement. The collected rows, if any, replace its result.
func (r *resultSummary) finish(l *link, s program.Statement) {
	if r.count > len(r.rows) {
		r.rows = append(r.rows, fmt.Sprintf("%d more", r.count-len(r.rows)))
	}
	if r.count > 0 && !s.Failed {
		s.Result = strings.Join(r.rows, "; ")
	}
	if *r = (resultSummary{}); l.session.recording && s.Text != "" {
		l.reply.Statements = append(l.reply.Statements, s)
	}
}

// formatValue formats a value from the wire, in which nil is NULL.
func formatValue(value []byte) string {
	switch {
	case value == nil:
		return "NULL"
	case !utf8.Valid(value) || len(value) > 0 && value[0] < '\t':
		return fmt.Sprintf("%#x", value)
	}
	return string(value)
}
