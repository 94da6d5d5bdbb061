package linear

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/internal/timetext"
)

// Limits on the length of an explanation.
const (
	maxShownTransactions = 16 // of the witness
	maxShownOperations   = 8  // operations of a transaction
	maxShownElements     = 8  // of a list
)

// explainViolation returns the text that explains a violation: the first response that no order explains, the
// operations that show this, and the values that the key could have held.
func (in *violationDiagnoser) explainViolation(f violationDiagnosis) string {
	culprit := in.transactionAtResponseIndex(f.last)
	blamed := culprit.effects[max(f.demand, 0)]
	lines := []string{fmt.Sprintf("no real-time order explains that session %s %s (%s):",
		in.sessionName(blamed.operation), describeOperation(in.operationOf(blamed)),
		in.operationLocation(blamed.operation))}
	shown := f.shown
	if len(shown) > maxShownTransactions {
		lines = append(lines, fmt.Sprintf("… %d earlier requests", len(shown)-maxShownTransactions))
		shown = shown[len(shown)-maxShownTransactions:]
	}
	var times []int64
	for _, id := range shown {
		if times = append(times, in.txns[id].call); in.txns[id].mode != unknown {
			times = append(times, in.txns[id].ret)
		}
	}
	scale := in.timeScale(times...)
	for _, id := range shown {
		line := in.describeTransaction(&in.txns[id], scale)
		if id == culprit.id {
			line += "  <- this response"
		}
		lines = append(lines, line)
	}
	if conclusion := in.describePossibleValues(f); conclusion != "" {
		lines = append(lines, conclusion)
	}
	return strings.Join(lines, "\n")
}

// describeTransaction describes a transaction, with its source location and times.
func (in *violationDiagnoser) describeTransaction(t *searchTransaction, scale timetext.Scale) string {
	var descriptions []string
	for i, e := range t.effects {
		if i == 0 || e.operation != t.effects[i-1].operation {
			descriptions = append(descriptions, describeOperation(in.operationOf(e)))
		}
	}
	first, what := t.effects[0].operation, descriptions[0]
	if len(descriptions) > maxShownOperations {
		descriptions = append(descriptions[:maxShownOperations], fmt.Sprintf("and %d more", len(descriptions)-maxShownOperations))
	}
	if len(descriptions) > 1 {
		what = "in one transaction " + strings.Join(descriptions, ", ")
	}
	where, when := in.operationLocation(first), "from "+scale.Format(t.call)+" to "+scale.Format(t.ret)
	if node := in.history.Operations[first].Node; node != "" {
		where += ", " + quoteIfNeeded(node)
	}
	if t.mode == unknown {
		when = "sent at " + scale.Format(t.call) + ", outcome unknown"
	}
	for _, e := range t.effects {
		if token := in.operationOf(e).After; token != "" && len(t.after) > 0 {
			when += ", with token " + quoteTruncated(token)
			break
		}
	}
	return fmt.Sprintf("%s %s (%s, %s)", in.sessionName(first), what, where, when)
}

// describeOperation describes an operation as a verb phrase.
func describeOperation(op *checker.Operation) string {
	key, value := quoteIfNeeded(op.Key), formatValue(op)
	did, tried := "", ""
	switch op.Kind {
	case checker.Read:
		return "read " + key + " = " + value
	case checker.ReadList:
		return "read " + key + " = " + formatListTail(slices.Collect(op.List.All()))
	case checker.Write:
		did, tried = "wrote "+key+" = "+value, "write "+key+" = "+value
	case checker.Delete:
		if op.Version != "" {
			key += " (version " + quoteTruncated(op.Version) + ")"
		}
		did, tried = "deleted "+key, "delete "+key
	case checker.Append:
		did, tried = "appended "+value+" to "+key, "append "+value+" to "+key
	case checker.Swap:
		change := key + " from " + formatValue(&checker.Operation{Version: op.Expected}) + " to " + value
		if op.Outcome == checker.Unmet {
			return "failed to swap " + change
		}
		did, tried = "swapped "+change, "swap "+change
	}
	if op.Outcome != checker.Acknowledged {
		return "tried to " + tried
	}
	return did
}

// formatValue formats the value that an operation wrote or read.
func formatValue(op *checker.Operation) string {
	switch {
	case op.Version == "" && (op.Value == "" || op.Kind == checker.Read):
		return "nothing"
	case op.Value == "" || op.Value == op.Version:
		return quoteTruncated(op.Version)
	case op.Version == "":
		return quoteTruncated(op.Value)
	}
	return quoteTruncated(op.Value) + " (version " + quoteTruncated(op.Version) + ")"
}

// formatListTail formats the last elements of a list in brackets.
func formatListTail(elements []string) string {
	var shown []string
	if len(elements) > maxShownElements {
		shown, elements = []string{"…"}, elements[len(elements)-maxShownElements:]
	}
	for _, element := range elements {
		shown = append(shown, quoteIfNeeded(element))
	}
	return "[" + strings.Join(shown, " ") + "]"
}

// describePossibleValues describes the values that the key could have held at the time of the failing read, or returns
// "" if none was found.
func (in *violationDiagnoser) describePossibleValues(f violationDiagnosis) string {
	if f.demand < 0 {
		if f.last > 0 && in.checkRelaxedHistory(relaxedHistory{last: f.last - 1, kept: f.kept}) != checker.Holds {
			return "an earlier response may be the cause; raise the limits to find it"
		}
		return "session order and tokens require this operation to precede itself"
	}
	culprit := in.transactionAtResponseIndex(f.last)
	demand := culprit.effects[f.demand]
	op := in.operationOf(demand)
	key := quoteIfNeeded(op.Key)
	if culprit.mode == unmet {
		if len(culprit.effects) > 2 {
			return "at that time each of its swaps would have found the expected version"
		}
		return "at that time " + key + " could only have held " + formatValue(&checker.Operation{Version: op.Expected})
	}
	writers := make(map[keyState]*checker.Operation) // by element
	contents, complete := in.validReadResults(f)
	for _, c := range append(contents, demand.content) {
		for c = c.version(); !in.isInitial(c); c = in.front[c] {
			writers[in.last[c]] = nil
		}
	}
	for _, e := range in.possibleWrites() {
		if _, wanted := writers[e.content.version()]; wanted {
			writers[e.content.version()] = in.operationOf(e)
		}
	}
	var sentences, names []string
	if !in.isInitial(demand.content) && writers[in.last[demand.content]] == nil {
		sentences = append(sentences, "no write that can have taken effect created that version")
	}
	for _, c := range contents {
		names = append(names, in.formatKeyState(c, writers, op.Kind == checker.ReadList))
	}
	switch held := strings.Join(names, " or "); {
	case len(names) == 0:
	case complete:
		sentences = append(sentences, "at that time "+key+" could only have held "+held)
	default:
		sentences = append(sentences, "at that time "+key+" could have held, for example, "+held)
	}
	return strings.Join(sentences, "; ")
}

// formatKeyState formats the value or list c that a key holds, for the explanation of a violation.
func (in *violationDiagnoser) formatKeyState(c keyState, writers map[keyState]*checker.Operation, asList bool) string {
	switch {
	case c < 0:
		return "nothing (deleted, version " + quoteTruncated(writers[^c].Version) + ")"
	case asList || in.last[c] != c:
		var elements []string
		for ; !in.isInitial(c); c = in.front[c] {
			elements = append(elements, writers[in.last[c]].Version)
		}
		slices.Reverse(elements)
		return formatListTail(elements)
	case in.isInitial(c):
		return "nothing"
	}
	return formatValue(writers[c])
}
