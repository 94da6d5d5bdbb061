package checker

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/checker/internal/timetext"
)

// maxShown is the maximum number of characters of a value, and of listed keys, in an explanation.
const maxShown = 32

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

// plural formats a count with its noun.
func plural(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return decimal(int64(n)) + " " + thing + "s"
}

// seconds formats nanoseconds with three decimals: as seconds, or as the time of day if they are a date.
func seconds(ns int64) string { return timetext.For(0, ns).Text(ns) }

// clip truncates text to maxShown characters and makes it printable.
func clip(text string) string {
	if utf8.RuneCountInString(text) <= maxShown {
		return printable(text)
	}
	runes := []rune(text)
	return printable(string(runes[:maxShown-1])) + "…"
}

// printable escapes the characters that a terminal would not display.
func printable(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsGraphic(r) }) {
		return text
	}
	quoted := strconv.QuoteToGraphic(text)
	return quoted[1 : len(quoted)-1]
}

// describer formats the operations of one witness.
type describer struct {
	history History
	keyed   bool // the witness writes several keys: labels name the key
	exact   bool // values do not distinguish the writes of the witness: labels use versions
}

// newDescriber returns a describer whose labels distinguish the operations of witness.
func newDescriber(h History, witness []int) describer {
	s := describer{history: h}
	for i, a := range witness {
		for _, b := range witness[:i] {
			x, y := h.Operations[a], h.Operations[b]
			if a == b || x.Kind == Read || y.Kind == Read {
				continue
			}
			s.keyed = s.keyed || x.Key != y.Key
			s.exact = s.exact || x.Key == y.Key && s.content(a) == s.content(b)
		}
	}
	return s
}

// content returns the value of a write, its version if it has no value, or "delete".
func (s describer) content(i int) string {
	op := s.history.Operations[i]
	switch {
	case op.Kind == Delete && s.exact && op.Version != "":
		return "delete " + clip(op.Version)
	case op.Kind == Delete:
		return "delete"
	case op.Value == "" || s.exact:
		return clip(cmp.Or(op.Version, op.Value))
	}
	return clip(op.Value)
}

// label returns the short name of a write, for arrows and sentences.
func (s describer) label(i int) string {
	switch {
	case i == None:
		return "nothing"
	case s.keyed:
		return clip(s.history.Operations[i].Key) + "=" + s.content(i)
	}
	return s.content(i)
}

// noun describes a write as the object of a sentence.
func (s describer) noun(i int) string {
	if i != None && s.history.Operations[i].Kind == Delete {
		op := s.history.Operations[i]
		if s.exact && op.Version != "" {
			return "the delete of " + clip(op.Key) + " (version " + clip(op.Version) + ")"
		}
		return "the delete of " + clip(op.Key)
	}
	return s.label(i)
}

// assignment formats a write, or the result of a read, as key = content.
func (s describer) assignment(key string, write int) string {
	switch {
	case write == None:
		return clip(key) + " = nothing"
	case s.history.Operations[write].Kind == Delete:
		return clip(key) + " = nothing (deleted)"
	case s.exact && s.history.Operations[write].Value != "":
		return clip(key) + " = " + strconv.Quote(s.content(write)) + " (version " + clip(s.history.Operations[write].Version) + ")"
	}
	return clip(key) + " = " + strconv.Quote(s.content(write))
}

// name returns the name of an operation's session.
func (s describer) name(i int) string {
	return printable(s.history.SessionName(s.history.Operations[i].Session))
}

// wrote describes a write as a verb phrase.
func (s describer) wrote(i int) string {
	op := s.history.Operations[i]
	switch {
	case op.Kind == Delete && op.Outcome == Indeterminate:
		return "sent " + s.noun(i) + " without learning its outcome"
	case op.Kind == Delete:
		return "deleted " + clip(op.Key)
	case op.Outcome == Indeterminate:
		return "sent " + s.label(i) + " without learning its outcome"
	}
	return "wrote " + s.label(i)
}

// instant returns the time of an operation's response, or of its request if there was no response. It returns "" if
// the time is unknown.
func (s describer) instant(i int) string {
	op := s.history.Operations[i]
	at := op.Invoked
	if op.Returned != 0 && op.Outcome != Indeterminate {
		at = op.Returned
	}
	if 0 <= at && at < 1_000_000 { // would print as 0.000 s, and may be just an event number
		return ""
	}
	return seconds(at)
}

// line returns the source line of an operation, or "" if unknown.
func (s describer) line(i int) string {
	if line := s.history.Operations[i].Line; line > 0 {
		return "line " + decimal(int64(line))
	}
	return ""
}

// place returns the line, node and time of an operation in parentheses, after a space. It returns "" if all are
// unknown.
func (s describer) place(i int) string {
	parts := []string{s.line(i), printable(s.history.Operations[i].Node), s.instant(i)}
	if parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" }); len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// source returns the node, time and line of an operation as a phrase: " from n2 at 4.001 s".
func (s describer) source(i int, preposition string) string {
	phrase := ""
	if node := s.history.Operations[i].Node; node != "" {
		phrase = " " + preposition + " " + printable(node)
	}
	if instant := s.instant(i); instant != "" {
		phrase += " at " + instant
	}
	if line := s.line(i); line != "" {
		phrase += " (" + line + ")"
	}
	return phrase
}

// performed describes an operation in the past tense: "read x=1".
func (s describer) performed(i int) string {
	op := s.history.Operations[i]
	key, content := clip(op.Key), "nothing"
	if op.Version != "" || op.Kind.Writes() {
		content = clip(cmp.Or(op.Value, op.Version, "something"))
	}
	switch op.Kind {
	case Write:
		return "wrote " + key + "=" + content
	case Delete:
		return "deleted " + key
	case Swap:
		return "swapped " + key + " from " + clip(cmp.Or(op.Expected, "nothing")) + " to " + clip(cmp.Or(op.Version, op.Value))
	case Append:
		return "appended " + content + " to " + key
	case ReadList:
		elements := slices.Collect(op.List.All())
		if len(elements) > 8 {
			elements = append([]string{"…"}, elements[len(elements)-7:]...)
		}
		for i := range elements {
			elements[i] = clip(elements[i])
		}
		content = "[" + strings.Join(elements, " ") + "]"
	case Read:
	}
	return "read " + key + "=" + content
}

// from returns " from " and the node that served a read, or "" if the node is unknown.
func (s describer) from(i int) string {
	if node := s.history.Operations[i].Node; node != "" {
		return " from " + printable(node)
	}
	return ""
}
