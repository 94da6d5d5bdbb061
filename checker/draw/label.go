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

// reason returns the label of an arrow, and whether the edge is inferred rather than observed.
func reason(kind checker.EdgeKind) (text string, concluded bool) {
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

// label returns the point of an operation with its texts.
func label(h checker.History, i int) picture.Point {
	if i == checker.None {
		return picture.Point{Verb: "every key", Text: "is absent"}
	}
	op := &h.Operations[i]
	p := picture.Point{Verb: op.Kind.String(), Text: effect(op), Unsure: op.Outcome == checker.Indeterminate}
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
	fact("Key", op.Key, clip(op.Key) != op.Key)
	fact("Version", op.Version, op.Version != "" && (op.Value != "" || clip(op.Version) != op.Version))
	fact("List", op.List.String(), op.Kind == checker.ReadList)
	fact("Outcome", op.Outcome.String(), true)
	fact("Sent", instant(op.Invoked), op.Invoked != 0 || op.Returned != 0)
	fact("Returned", instant(op.Returned), op.Returned != 0 && !p.Unsure)
	fact("Node", op.Node, op.Node != "")
	fact("After token", op.After, op.After != "")
	fact("Token", op.Token, op.Token != "")
	fact("Note", op.Note, op.Note != "")
	return p
}

// sessionName returns the name of a line. It prefixes a bare number, which would look like a step number.
func sessionName(h checker.History, session int) string {
	name := clip(h.SessionName(session))
	if _, err := strconv.Atoi(name); err == nil {
		return "session " + name
	}
	return name
}

// effect returns the key of an operation and the value written or read.
func effect(op *checker.Operation) string {
	content := func(text string) string {
		if text == "" {
			return "nothing"
		}
		return clip(text)
	}
	key, value := clip(op.Key), op.Value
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
		return key + " = [" + clip(strings.Join(elements, " ")) + "]"
	}
	return key + " = " + content(value)
}

func clip(text string) string { return truncate(text, 40) }

// truncate shortens text to the given number of characters, plus an ellipsis.
func truncate(text string, most int) string {
	for i := range text {
		if most--; most < 0 {
			return text[:i] + "…"
		}
	}
	return text
}

// instant formats a time to the microsecond, or exactly if it is less than a millisecond.
func instant(ns int64) string {
	if d := time.Duration(ns); d.Abs() < time.Millisecond {
		return words.Seconds(d)
	}
	return strings.TrimSuffix(strconv.FormatFloat(float64(ns)/1e9, 'f', 6, 64), "000") + " s"
}
