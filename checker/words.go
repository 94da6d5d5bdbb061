package checker

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/checker/internal/timetext"
)

// maxShown is how many characters of a value an explanation shows.
const maxShown = 32

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

// plural is a number of things.
func plural(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return decimal(int64(n)) + " " + thing + "s"
}

// seconds formats nanoseconds with three decimals: as seconds, or as the time of day if they are a date.
func seconds(ns int64) string { return timetext.For(0, ns).Text(ns) }

// clip shortens a text to the longest characters that an explanation shows.
func clip(text string) string {
	if utf8.RuneCountInString(text) <= maxShown {
		return printable(text)
	}
	runes := []rune(text)
	return printable(string(runes[:maxShown-1])) + "…"
}

// printable escapes what a terminal would not show as text.
func printable(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsGraphic(r) }) {
		return text
	}
	quoted := strconv.QuoteToGraphic(text)
	return quoted[1 : len(quoted)-1]
}

// describer finds the words for the operations of one witness.
type describer struct {
	history History
	keyed   bool // the witness writes several keys: labels name the key
	exact   bool // values do not tell the writes of the witness apart: labels use versions
}

// newDescriber chooses labels that tell the operations of a witness apart.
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

// content is what a write left: its value, or that it deleted the key. Without a value it is the version.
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

// label is the short name of a write in the arrows and in sentences.
func (s describer) label(i int) string {
	switch {
	case i == None:
		return "nothing"
	case s.keyed:
		return clip(s.history.Operations[i].Key) + "=" + s.content(i)
	}
	return s.content(i)
}

// noun is a write as the object of a sentence.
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

// assignment is a write, or what a read returned, as key and content.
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

// name is the session of an operation.
func (s describer) name(i int) string {
	return printable(s.history.SessionName(s.history.Operations[i].Session))
}

// wrote is the verb for what a write did.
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

// instant is when an operation was answered, or sent when no answer came; empty when unknown.
func (s describer) instant(i int) string {
	op := s.history.Operations[i]
	at := op.Invoked
	if op.Returned != 0 && op.Outcome != Indeterminate {
		at = op.Returned
	}
	if 0 <= at && at < 1_000_000 { // it would read 0.000 s, and may be only the number of an event
		return ""
	}
	return seconds(at)
}

// line is where an operation stands in its file; empty when unknown.
func (s describer) line(i int) string {
	if line := s.history.Operations[i].Line; line > 0 {
		return "line " + decimal(int64(line))
	}
	return ""
}

// place is the line, node and instant of an operation in parentheses with a space before; empty when unknown.
func (s describer) place(i int) string {
	parts := []string{s.line(i), printable(s.history.Operations[i].Node), s.instant(i)}
	if parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" }); len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// source is the node, instant and line of an operation as a phrase with a space before: " from n2 at 4.001 s".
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

// performed is what an operation did, in the past tense: "read x=1".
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

// from is where a read was answered, with a space before; empty when unknown.
func (s describer) from(i int) string {
	if node := s.history.Operations[i].Node; node != "" {
		return " from " + printable(node)
	}
	return ""
}
