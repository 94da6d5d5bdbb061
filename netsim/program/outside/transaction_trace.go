//go:build !js && !wasip1

package outside

import (
	"regexp"
	"strings"
)

// writeStatement matches statements that change rows.
var writeStatement = regexp.MustCompile(`(?is)^\s*(?:(?:--[^\n]*\n|/\*.*?\*/)\s*)*((?:insert|update|delete|merge|replace|call)\b.*|with\b.*\b(?:insert\s+into|update\s+\S+\s+set|delete\s+from)\b.*)`)

// transactionTracer tracks the statements of a connection, and adds those that change rows to the trace.
type transactionTracer struct {
	link    *link
	changed bool // there are uncommitted changes
}

// recordStatement records a statement that the server has executed.
func (t *transactionTracer) recordStatement(sql string) {
	if m := writeStatement.FindStringSubmatch(sql); m != nil {
		t.changed = true
		t.link.addTraceEntry(m[1])
	} else if t.changed && strings.EqualFold(strings.Trim(sql, " \t\r\n;"), "rollback") {
		t.recordRollback()
	}
}

// recordError adds an error response of the server to the failure trace.
func (t *transactionTracer) recordError(why string) { t.link.addTraceEntry("error: " + why) }

// recordRollback records that the uncommitted changes were discarded.
func (t *transactionTracer) recordRollback() {
	if t.changed {
		t.link.addTraceEntry("rolled back")
	}
	t.changed = false
}

// recordNoOpenTransaction records that no transaction is open, so any pending changes have been committed.
func (t *transactionTracer) recordNoOpenTransaction() {
	if t.changed {
		t.link.addTraceEntry("committed")
		t.link.reply.Committed = true
	}
	t.changed = false
}

// addTraceEntry records an operation of the server for the failure trace, truncated to one short line.
func (l *link) addTraceEntry(step string) {
	const longest = 70
	cut := len(step) > 8*longest
	if step = strings.Join(strings.Fields(step[:min(len(step), 8*longest)]), " "); cut || len(step) > longest {
		step = strings.ToValidUTF8(step[:min(len(step), longest)], "") + "…" // the ellipsis lets a cut secret be masked
	}
	l.reply.Steps = append(l.reply.Steps, step)
}
