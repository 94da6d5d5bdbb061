package draw

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/picture"
)

// arrowLabel returns the label of an arrow, and whether the edge is inferred rather than observed.
func arrowLabel(kind checker.EdgeKind) (text string, inferred bool) {
	switch kind {
	case checker.SessionOrder:
		return "then", false
	case checker.ReadsFrom:
		return "is read by", false
	case checker.Conflict:
		return "must be older than", true
	case checker.Initial:
		return "comes before", false
	case checker.Handed:
		return "passes its token to", false
	case checker.ListOrder:
		return "is appended before", true
	case checker.Missed:
		return "misses", true
	case checker.RealTime:
		return "ends before", false
	}
	return kind.String(), true
}

// labeledPoint returns the diagram point for operation i, with its label and details.
func labeledPoint(h checker.History, i int) picture.Point {
	if i == checker.None {
		return picture.Point{Verb: "every key", Text: "is absent"}
	}
	op := &h.Operations[i]
	p := picture.Point{Verb: op.Kind.String(), Text: formatKeyAndValue(op), Unsure: op.Outcome == checker.Indeterminate}
	if op.Outcome == checker.Failed || op.Outcome == checker.Unmet {
		p.Verb = op.Outcome.String() + " " + p.Verb
	}
	fact := func(term, text string, known bool) {
		if known {
			p.Facts = append(p.Facts, [2]string{term, truncate(text, 400)})
		}
	}
	fact("Line", strconv.Itoa(op.Line), op.Line > 0)
	fact("Index", strconv.Itoa(i), op.Line <= 0)
	fact("Key", op.Key, truncateLabel(op.Key) != op.Key)
	fact("Version", op.Version, op.Version != "" && (op.Value != "" || truncateLabel(op.Version) != op.Version))
	fact("List", op.List.String(), op.Kind == checker.ReadList)
	fact("Outcome", op.Outcome.String(), true)
	fact("Sent", formatTime(op.Invoked), op.Invoked != 0 || op.Returned != 0)
	fact("Returned", formatTime(op.Returned), op.Returned != 0 && !p.Unsure)
	fact("Node", op.Node, op.Node != "")
	fact("After token", op.After, op.After != "")
	fact("Token", op.Token, op.Token != "")
	fact("Note", op.Note, op.Note != "")
	return p
}

// sessionName returns the label of a session's line in the diagram. If the name is only a number, it adds a prefix, so
// that the name is not mistaken for a step number.
func sessionName(h checker.History, session int) string {
	name := truncateLabel(h.SessionName(session))
	if _, err := strconv.Atoi(name); err == nil {
		return "session " + name
	}
	return name
}

// formatKeyAndValue returns the key of an operation and the value written or read.
func formatKeyAndValue(op *checker.Operation) string {
	content := func(text string) string {
		if text == "" {
			return "nothing"
		}
		return truncateLabel(text)
	}
	key, value := truncateLabel(op.Key), op.Value
	if value == "" {
		value = op.Version
	}
	switch {
	case op.Kind == checker.Delete, !op.Kind.Writes() && op.Outcome != checker.Acknowledged:
		return key
	case op.Kind == checker.Swap:
		return key + ": " + content(op.Expected) + " → " + content(value)
	case op.Kind == checker.Append:
		return content(value) + " to " + key
	case op.Kind == checker.ReadList:
		const most = 3 // the end of a list is the most informative part
		elements := slices.Collect(op.List.All())
		if len(elements) > most+1 {
			elements = append([]string{"…"}, elements[len(elements)-most:]...)
		}
		return key + " = [" + truncateLabel(strings.Join(elements, " ")) + "]"
	}
	return key + " = " + content(value)
}

func truncateLabel(text string) string { return truncate(text, 40) }

// truncate shortens text to the given number of characters, plus an ellipsis.
func truncate(text string, most int) string {
	for i := range text {
		if most--; most < 0 {
			return text[:i] + "…"
		}
	}
	return text
}

// formatTime formats a time to the microsecond, or exactly if it is less than a millisecond.
func formatTime(ns int64) string {
	if d := time.Duration(ns); d.Abs() < time.Millisecond {
		return words.FormatDuration(d)
	}
	return strings.TrimSuffix(strconv.FormatFloat(float64(ns)/1e9, 'f', 6, 64), "000") + " s"
}
