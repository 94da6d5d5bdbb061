package checker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// anomalyParse reads a history with one transaction in a line:
//
//	A? 10-25: a x 1 | r x [1 2] | r y 5 | w y 6 | s y 6 7 | d y | r y - >t1 <t0
//
// A ? after the session makes it indeterminate, a ! failed; the times are milliseconds. The
// operations append, read a list, read, write, swap and delete. > gives a token, < uses one.
func anomalyParse(text string) History {
	var h History
	sessions := make(map[string]int)
	for n, line := range strings.Split(strings.TrimSpace(text), "\n") {
		head, body, _ := strings.Cut(strings.TrimSpace(line), ":")
		name, times, _ := strings.Cut(head, " ")
		base := Operation{Transaction: n + 1, Line: n + 1, Outcome: Acknowledged}
		if outcome, marked := map[byte]Outcome{'?': Indeterminate, '!': Failed}[name[len(name)-1]]; marked {
			name, base.Outcome = name[:len(name)-1], outcome
		}
		if _, known := sessions[name]; !known {
			sessions[name], h.Sessions = len(h.Sessions), append(h.Sessions, name)
		}
		base.Session = sessions[name]
		if _, err := fmt.Sscanf(times, "%d-%d", &base.Invoked, &base.Returned); err == nil {
			base.Invoked, base.Returned = base.Invoked*1e6, base.Returned*1e6
		}
		for _, part := range strings.Split(body, "|") {
			h.Operations = append(h.Operations, anomalyParseOperation(base, part))
		}
	}
	return h
}

func anomalyParseOperation(op Operation, text string) Operation {
	text, op.After, _ = strings.Cut(strings.TrimSpace(text), " <")
	text, op.Token, _ = strings.Cut(text, " >")
	words := append(strings.Fields(strings.ReplaceAll(text, " -", "")), "")
	op.Kind = map[string]Kind{"a": Append, "r": Read, "w": Write, "s": Swap, "d": Delete}[words[0]]
	op.Key, op.Version = words[1], words[2]
	if op.Kind == Swap {
		op.Expected, op.Version = words[2], words[3]
	}
	if _, list, found := strings.Cut(text, "["); found {
		op.Kind, op.Version, op.List = ReadList, "", NewList(strings.Fields(strings.TrimSuffix(list, "]"))...)
	}
	return op
}

// anomalyNotation shows a history in failure messages.
func anomalyNotation(h History) string {
	var b strings.Builder
	for _, op := range h.Operations {
		fmt.Fprintf(&b, "%s #%d %v %d-%d: %v %s %s %s %v >%s <%s\n", h.SessionName(op.Session), op.Transaction,
			op.Outcome, op.Invoked, op.Returned, op.Kind, op.Key, op.Expected, op.Version, op.List, op.Token, op.After)
	}
	return b.String()
}

func anomalyLevels() []Level { return []Level{SnapshotIsolation, Serializable, StrictSerializable} }

// runAnomalies prints the verdicts and explanations. It also confirms the verdicts by exhaustive search.
func runAnomalies(t *testing.T, d *datadriven.TestData) string {
	h := anomalyParse(d.Input)
	var limits Limits
	d.MaybeScanArgs(t, "steps", &limits.Steps)
	d.MaybeScanArgs(t, "bytes", &limits.Bytes)
	d.MaybeScanArgs(t, "operations", &limits.Operations)
	a := findAnomalies(h, limits)
	anomalyConfirm(t, h, a)
	var b strings.Builder
	for _, level := range anomalyLevels() {
		v := a.verdictFor(level)
		name, _, _ := strings.Cut(v.Story, ":")
		fmt.Fprintln(&b, strings.TrimSpace(fmt.Sprintf("%v: %v %s", level, v.Status, name)))
		if d.HasArg("reasons") && v.Reason != "" {
			fmt.Fprintln(&b, "  "+v.Reason)
		}
	}
	for _, found := range a.found {
		fmt.Fprintf(&b, ".\n%s(count %d, witness %v)\n", found.Story, found.Count, found.Witness)
	}
	return b.String()
}

// findAnomalies searches a well-formed history for anomalies, including those that take a search for an order.
func findAnomalies(h History, limits Limits) *anomalyFinder {
	index, err := newHistoryIndex(h)
	if err != nil {
		panic(err)
	}
	index.buildDependencies(limits)
	x := newAnomalyFinder(index, limits)
	x.verdictFor(SnapshotIsolation)
	return x
}
