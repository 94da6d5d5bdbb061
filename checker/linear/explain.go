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
	maxShownTasks      = 16 // tasks
	maxShownOperations = 8  // operations of a transaction
	maxShownElements   = 8  // of a list
)

// explanation describes a finding: the culprit, the tasks that show the violation, and the values that the key could
// have held.
func (in *diagnoser) explanation(f finding) string {
	culprit := in.responseAt(f.last)
	blamed := culprit.effects[max(f.demand, 0)]
	lines := []string{fmt.Sprintf("no real-time order explains that session %s %s (%s):",
		in.session(blamed.operation), describeOperation(in.operation(blamed)), in.place(blamed.operation))}
	shown := f.shown
	if len(shown) > maxShownTasks {
		lines = append(lines, fmt.Sprintf("… %d earlier requests", len(shown)-maxShownTasks))
		shown = shown[len(shown)-maxShownTasks:]
	}
	var times []int64
	for _, id := range shown {
		if times = append(times, in.tasks[id].call); in.tasks[id].mode != unknown {
			times = append(times, in.tasks[id].ret)
		}
	}
	scale := in.scale(times...)
	for _, id := range shown {
		line := in.line(&in.tasks[id], scale)
		if id == culprit.id {
			line += "  <- this response"
		}
		lines = append(lines, line)
	}
	if conclusion := in.conclusion(f); conclusion != "" {
		lines = append(lines, conclusion)
	}
	return strings.Join(lines, "\n")
}

// line describes a task, with its source location and times.
func (in *diagnoser) line(t *task, scale timetext.Scale) string {
	var descriptions []string
	for i, e := range t.effects {
		if i == 0 || e.operation != t.effects[i-1].operation {
			descriptions = append(descriptions, describeOperation(in.operation(e)))
		}
	}
	first, what := t.effects[0].operation, descriptions[0]
	if len(descriptions) > maxShownOperations {
		descriptions = append(descriptions[:maxShownOperations], fmt.Sprintf("and %d more", len(descriptions)-maxShownOperations))
	}
	if len(descriptions) > 1 {
		what = "in one transaction " + strings.Join(descriptions, ", ")
	}
	where, when := in.place(first), "from "+scale.Text(t.call)+" to "+scale.Text(t.ret)
	if node := in.history.Operations[first].Node; node != "" {
		where += ", " + bare(node)
	}
	if t.mode == unknown {
		when = "sent at " + scale.Text(t.call) + ", outcome unknown"
	}
	for _, e := range t.effects {
		if token := in.operation(e).After; token != "" && len(t.after) > 0 {
			when += ", with token " + quote(token)
			break
		}
	}
	return fmt.Sprintf("%s %s (%s, %s)", in.session(first), what, where, when)
}

// describeOperation describes an operation as a verb phrase.
func describeOperation(op *checker.Operation) string {
	key, value := bare(op.Key), label(op)
	did, tried := "", ""
	switch op.Kind {
	case checker.Read:
		return "read " + key + " = " + value
	case checker.ReadList:
		return "read " + key + " = " + brackets(slices.Collect(op.List.All()))
	case checker.Write:
		did, tried = "wrote "+key+" = "+value, "write "+key+" = "+value
	case checker.Delete:
		if op.Version != "" {
			key += " (version " + quote(op.Version) + ")"
		}
		did, tried = "deleted "+key, "delete "+key
	case checker.Append:
		did, tried = "appended "+value+" to "+key, "append "+value+" to "+key
	case checker.Swap:
		change := key + " from " + label(&checker.Operation{Version: op.Expected}) + " to " + value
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

// label formats the value that an operation wrote or read.
func label(op *checker.Operation) string {
	switch {
	case op.Version == "" && (op.Value == "" || op.Kind == checker.Read):
		return "nothing"
	case op.Value == "" || op.Value == op.Version:
		return quote(op.Version)
	case op.Version == "":
		return quote(op.Value)
	}
	return quote(op.Value) + " (version " + quote(op.Version) + ")"
}

// brackets shows the end of a list.
func brackets(elements []string) string {
	var shown []string
	if len(elements) > maxShownElements {
		shown, elements = []string{"…"}, elements[len(elements)-maxShownElements:]
	}
	for _, element := range elements {
		shown = append(shown, bare(element))
	}
	return "[" + strings.Join(shown, " ") + "]"
}

// conclusion describes the values that the key could have held for the culprit, or returns "" if none was found.
func (in *diagnoser) conclusion(f finding) string {
	if f.demand < 0 {
		return "session order and tokens put it before itself"
	}
	culprit := in.responseAt(f.last)
	demand := culprit.effects[f.demand]
	op := in.operation(demand)
	key := bare(op.Key)
	if culprit.mode == unmet {
		if len(culprit.effects) > 2 {
			return "at that time each of its swaps would have found the expected version"
		}
		return "at that time " + key + " could only have held " + label(&checker.Operation{Version: op.Expected})
	}
	writers := make(map[content]*checker.Operation) // by element
	contents, complete := in.alternatives(f)
	for _, c := range append(contents, demand.content) {
		for c = c.version(); !in.isInitial(c); c = in.front[c] {
			writers[in.last[c]] = nil
		}
	}
	for _, e := range in.writes() {
		if _, wanted := writers[e.content.version()]; wanted {
			writers[e.content.version()] = in.operation(e)
		}
	}
	var sentences, names []string
	if !in.isInitial(demand.content) && writers[in.last[demand.content]] == nil {
		sentences = append(sentences, "no write that can have taken effect created that version")
	}
	for _, c := range contents {
		names = append(names, in.name(c, writers, op.Kind == checker.ReadList))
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

// name formats a content.
func (in *diagnoser) name(c content, writers map[content]*checker.Operation, asList bool) string {
	switch {
	case c < 0:
		return "nothing (deleted, version " + quote(writers[^c].Version) + ")"
	case asList || in.last[c] != c:
		var elements []string
		for ; !in.isInitial(c); c = in.front[c] {
			elements = append(elements, writers[in.last[c]].Version)
		}
		slices.Reverse(elements)
		return brackets(elements)
	case in.isInitial(c):
		return "nothing"
	}
	return label(writers[c])
}
