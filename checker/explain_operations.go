package checker

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/checker/internal/timetext"
)

// maxShown is the maximum number of characters that an explanation shows of a value, and the maximum number of keys
// that it lists.
const maxShown = 32

func formatInt(n int64) string { return strconv.FormatInt(n, 10) }

// formatCount formats a count and a noun in the singular or plural, as in "1 key" or "3 keys".
func formatCount[N int | int64](n N, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return formatInt(int64(n)) + " " + thing + "s"
}

// formatTime formats nanoseconds with three decimals: as seconds, or as the time of day if they are a date.
func formatTime(ns int64) string { return timetext.NewScale(0, ns).Format(ns) }

// truncateText truncates text to maxShown characters and makes it printable.
func truncateText(text string) string {
	if utf8.RuneCountInString(text) <= maxShown {
		return escapeUnprintable(text)
	}
	runes := []rune(text)
	return escapeUnprintable(string(runes[:maxShown-1])) + "…"
}

// escapeUnprintable escapes the characters that a terminal would not display.
func escapeUnprintable(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsGraphic(r) }) {
		return text
	}
	quoted := strconv.QuoteToGraphic(text)
	return quoted[1 : len(quoted)-1]
}

// operationFormatter formats the operations of a violation for its explanation.
type operationFormatter struct {
	history History
	keyed   bool // the witness writes several keys: labels name the key
	exact   bool // values do not distinguish the writes of the witness: labels use versions
}

// newOperationFormatter returns a formatter whose labels are detailed enough to distinguish the operations in witness.
func newOperationFormatter(h History, witness []int) operationFormatter {
	s := operationFormatter{history: h}
	for i, a := range witness {
		for _, b := range witness[:i] {
			x, y := h.Operations[a], h.Operations[b]
			if a == b || x.Kind == Read || y.Kind == Read {
				continue
			}
			s.keyed = s.keyed || x.Key != y.Key
			s.exact = s.exact || x.Key == y.Key && s.writtenContent(a) == s.writtenContent(b)
		}
	}
	return s
}

// writtenContent returns the value of a write, its version if it has no value, or "delete".
func (s operationFormatter) writtenContent(i int) string {
	op := s.history.Operations[i]
	switch {
	case op.Kind == Delete && s.exact && op.Version != "":
		return "delete " + truncateText(op.Version)
	case op.Kind == Delete:
		return "delete"
	case op.Value == "" || s.exact:
		return truncateText(cmp.Or(op.Version, op.Value))
	}
	return truncateText(op.Value)
}

// shortLabelOfWrite returns the short name of a write, for arrows and sentences.
func (s operationFormatter) shortLabelOfWrite(i int) string {
	switch {
	case i == None:
		return "nothing"
	case s.keyed:
		return truncateText(s.history.Operations[i].Key) + "=" + s.writtenContent(i)
	}
	return s.writtenContent(i)
}

// formatWriteAsNoun describes a write as the object of a sentence.
func (s operationFormatter) formatWriteAsNoun(i int) string {
	if i != None && s.history.Operations[i].Kind == Delete {
		op := s.history.Operations[i]
		if s.exact && op.Version != "" {
			return "the delete of " + truncateText(op.Key) + " (version " + truncateText(op.Version) + ")"
		}
		return "the delete of " + truncateText(op.Key)
	}
	return s.shortLabelOfWrite(i)
}

// formatKeyValue formats the data of a write as "key = value". write may be None for the initial state.
func (s operationFormatter) formatKeyValue(key string, write int) string {
	switch {
	case write == None:
		return truncateText(key) + " = nothing"
	case s.history.Operations[write].Kind == Delete:
		return truncateText(key) + " = nothing (deleted)"
	case s.exact && s.history.Operations[write].Value != "":
		return truncateText(key) + " = " + strconv.Quote(s.writtenContent(write)) + " (version " +
			truncateText(s.history.Operations[write].Version) + ")"
	}
	return truncateText(key) + " = " + strconv.Quote(s.writtenContent(write))
}

// sessionName returns the name of an operation's session.
func (s operationFormatter) sessionName(i int) string {
	return escapeUnprintable(s.history.SessionName(s.history.Operations[i].Session))
}

// describeWrite describes a write as a verb phrase.
func (s operationFormatter) describeWrite(i int) string {
	op := s.history.Operations[i]
	switch {
	case op.Kind == Delete && op.Outcome == Indeterminate:
		return "sent " + s.formatWriteAsNoun(i) + " without learning its outcome"
	case op.Kind == Delete:
		return "deleted " + truncateText(op.Key)
	case op.Outcome == Indeterminate:
		return "sent " + s.shortLabelOfWrite(i) + " without learning its outcome"
	}
	return "wrote " + s.shortLabelOfWrite(i)
}

// formatOperationTime returns the time of an operation's response, or of its request if there was no response. It
// returns "" if the time is unknown.
func (s operationFormatter) formatOperationTime(i int) string {
	op := s.history.Operations[i]
	at := op.Invoked
	if op.Returned != 0 && op.Outcome != Indeterminate {
		at = op.Returned
	}
	if 0 <= at && at < 1_000_000 { // would print as 0.000 s, and may be just an event number
		return ""
	}
	return formatTime(at)
}

// formatSourceLine returns the source line of an operation, or "" if unknown.
func (s operationFormatter) formatSourceLine(i int) string {
	if line := s.history.Operations[i].Line; line > 0 {
		return "line " + formatInt(int64(line))
	}
	return ""
}

// locationSuffix returns the line, node and time of an operation in parentheses, after a space. It returns "" if
// all are unknown.
func (s operationFormatter) locationSuffix(i int) string {
	parts := []string{s.formatSourceLine(i), escapeUnprintable(s.history.Operations[i].Node), s.formatOperationTime(i)}
	if parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" }); len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// locationPhrase returns the node, time and line of an operation as a phrase: " from n2 at 4.001 s".
func (s operationFormatter) locationPhrase(i int, preposition string) string {
	phrase := s.nodeSuffix(i, preposition)
	if instant := s.formatOperationTime(i); instant != "" {
		phrase += " at " + instant
	}
	if line := s.formatSourceLine(i); line != "" {
		phrase += " (" + line + ")"
	}
	return phrase
}

// describeOperation describes an operation in the past tense: "read x=1".
func (s operationFormatter) describeOperation(i int) string {
	op := s.history.Operations[i]
	key, content := truncateText(op.Key), "nothing"
	if op.Version != "" || op.Kind.Writes() {
		content = truncateText(cmp.Or(op.Value, op.Version, "something"))
	}
	switch op.Kind {
	case Write:
		return "wrote " + key + "=" + content
	case Delete:
		return "deleted " + key
	case Swap:
		return "swapped " + key + " from " + truncateText(cmp.Or(op.Expected, "nothing")) + " to " +
			truncateText(cmp.Or(op.Version, op.Value))
	case Append:
		return "appended " + content + " to " + key
	case ReadList:
		elements := slices.Collect(op.List.All())
		if len(elements) > 8 {
			elements = append([]string{"…"}, elements[len(elements)-7:]...)
		}
		for i := range elements {
			elements[i] = truncateText(elements[i])
		}
		content = "[" + strings.Join(elements, " ") + "]"
	case Read:
	}
	return "read " + key + "=" + content
}

// nodeSuffix returns the node that served an operation, as in " from n2", or "" if the node is unknown.
func (s operationFormatter) nodeSuffix(i int, preposition string) string {
	if node := s.history.Operations[i].Node; node != "" {
		return " " + preposition + " " + escapeUnprintable(node)
	}
	return ""
}
