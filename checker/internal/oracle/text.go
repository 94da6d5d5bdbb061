package oracle

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

// Format returns a history as text with one operation per line, in the syntax that Parse reads:
//
//	exact
//	A write x 1 value=a tx=1 token=t
//	B read x - after=t at=10..20
//	B swap x 1 2 indeterminate
//	C list l [1,2]
//
// A swap expects the first version and writes the second. A dash stands for an empty version. Strings are not quoted.
func Format(h checker.History) string {
	var b strings.Builder
	if h.Exact {
		b.WriteString("exact\n")
	}
	for _, op := range h.Operations {
		words := []string{checker.History{}.SessionName(op.Session), kindName(op.Kind), op.Key}
		switch version := cmp.Or(op.Version, "-"); op.Kind {
		case checker.ReadList:
			words = append(words, "["+strings.Join(slices.Collect(op.List.All()), ",")+"]")
		case checker.Swap:
			words = append(words, cmp.Or(op.Expected, "-"), version)
		default:
			words = append(words, version)
		}
		add := func(present bool, word string) {
			if present {
				words = append(words, word)
			}
		}
		add(op.Value != "", "value="+op.Value)
		add(op.Transaction != 0, fmt.Sprint("tx=", op.Transaction))
		add(op.After != "", "after="+op.After)
		add(op.Token != "", "token="+op.Token)
		add(op.Invoked != 0 || op.Returned != 0, fmt.Sprintf("at=%d..%d", op.Invoked, op.Returned))
		add(op.Outcome != checker.Acknowledged, op.Outcome.String())
		b.WriteString(strings.Join(words, " ") + "\n")
	}
	return b.String()
}

func kindName(kind checker.Kind) string { return strings.TrimPrefix(kind.String(), "read ") }

// Parse reads the output of Format; a semicolon also ends a line. The text is a test constant, so Parse panics if it
// is invalid.
func Parse(text string) checker.History {
	var h checker.History
	for line := range strings.Lines(strings.ReplaceAll(text, ";", "\n")) {
		switch words := strings.Fields(line); {
		case len(words) == 0:
		case len(words) == 1 && words[0] == "exact":
			h.Exact = true
		default:
			op, ok := parseOperation(words)
			if !ok {
				panic(fmt.Sprintf("oracle: %q is not a valid operation", strings.TrimSpace(line)))
			}
			h.Operations = append(h.Operations, op)
		}
	}
	return h
}

func parseOperation(words []string) (op checker.Operation, ok bool) {
	if len(words) < 4 {
		return op, false
	}
	op = checker.Operation{Session: int(words[0][0]) - 'A', Key: words[2], Outcome: checker.Acknowledged}
	if len(words[0]) > 1 || op.Session < 0 || op.Session >= 26 {
		var err error
		if op.Session, err = strconv.Atoi(strings.TrimPrefix(words[0], "S")); err != nil {
			return op, false
		}
	}
	for kind := checker.Read; kind <= checker.ReadList; kind++ {
		if kindName(kind) == words[1] {
			op.Kind = kind
		}
	}
	rest := words[4:]
	switch first := strings.TrimSuffix(words[3], "-"); {
	case op.Kind == 0, op.Kind == checker.Swap && len(rest) == 0:
		return op, false
	case op.Kind == checker.ReadList:
		op.List = checker.NewList(strings.Fields(strings.ReplaceAll(strings.Trim(first, "[]"), ",", " "))...)
	case op.Kind == checker.Swap:
		op.Expected, op.Version, rest = first, strings.TrimSuffix(rest[0], "-"), rest[1:]
	default:
		op.Version = first
	}
	for _, word := range rest {
		if !parseAttribute(&op, word) {
			return op, false
		}
	}
	return op, true
}

func parseAttribute(op *checker.Operation, word string) bool {
	var err error
	switch name, text, _ := strings.Cut(word, "="); name {
	case "value":
		op.Value = text
	case "tx":
		op.Transaction, err = strconv.Atoi(text)
	case "after":
		op.After = text
	case "token":
		op.Token = text
	case "at":
		_, err = fmt.Sscanf(text, "%d..%d", &op.Invoked, &op.Returned)
	case "indeterminate":
		op.Outcome = checker.Indeterminate
	case "failed":
		op.Outcome = checker.Failed
	case "unmet":
		op.Outcome = checker.Unmet
	default:
		return false
	}
	return err == nil
}
