//go:build !js && !wasip1

package outside

import (
	"regexp"
	"strings"
)

// writeStatement matches statements that change rows.
var writeStatement = regexp.MustCompile(`(?is)^\s*(?:(?:--[^\n]*\n|/\*.*?\*/)\s*)*((?:insert|update|delete|merge|replace|call)\b.*|with\b.*\b(?:insert\s+into|update\s+\S+\s+set|delete\s+from)\b.*)`)

// transaction tracks the statements of a connection, and adds those that change rows to the trace.
type transaction struct {
	link    *link
	changed bool // there are uncommitted changes
}

// ran records a statement that the server has executed.
func (t *transaction) ran(sql string) {
	if m := writeStatement.FindStringSubmatch(sql); m != nil {
		t.changed = true
		t.link.addStep(m[1])
	} else if t.changed && strings.EqualFold(strings.Trim(sql, " \t\r\n;"), "rollback") {
		t.rolledBack()
	}
}

// failed records an error.
func (t *transaction) failed(why string) { t.link.addStep("error: " + why) }

// rolledBack records that the uncommitted changes were discarded.
func (t *transaction) rolledBack() {
	if t.changed {
		t.link.addStep("rolled back")
	}
	t.changed = false
}

// idle records that no transaction is open, so any pending changes have been committed.
func (t *transaction) idle() {
	if t.changed {
		t.link.addStep("committed")
		t.link.reply.Committed = true
	}
	t.changed = false
}

// addStep adds a step to the reply, truncated to one short line.
func (l *link) addStep(step string) {
	const longest = 70
	if step = strings.Join(strings.Fields(step[:min(len(step), 8*longest)]), " "); len(step) > longest {
		step = strings.ToValidUTF8(step[:longest], "") + "…"
	}
	l.reply.Steps = append(l.reply.Steps, step)
}
