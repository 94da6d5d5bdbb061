package format

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

func writeText(w bufferedPrinter, h checker.History, transactions [][]int) {
	for _, transaction := range transactions {
		first := &h.Operations[transaction[0]]
		session, outcome := quoteWordIfNeeded(h.SessionName(first.Session)), ""
		if first.Outcome != checker.Acknowledged {
			outcome = " " + outcomeName(first.Outcome)
		}
		if first.Transaction == 0 {
			writeTextLine(w, session, first, outcome)
			continue
		}
		w.print(session + " begin\n")
		for _, i := range transaction {
			writeTextLine(w, session, &h.Operations[i], "")
		}
		if first.Outcome == checker.Failed {
			w.print(session + " abort\n")
		} else {
			w.print(session + " commit" + outcome + "\n")
		}
	}
}

func writeTextLine(w bufferedPrinter, session string, op *checker.Operation, outcome string) {
	orDash := func(version string) string {
		if version == "" {
			return "-"
		}
		return quoteWordIfNeeded(version)
	}
	w.printf("%s %s %s ", session, kindName(op.Kind), quoteWordIfNeeded(op.Key))
	if op.Kind == checker.Swap {
		w.print(orDash(op.Expected) + " ")
	}
	if op.Kind == checker.ReadList {
		w.print("[")
		for i, element := range slices.Collect(op.List.All()) {
			w.print(separatorUnlessFirst(i, " ") + quoteWordIfNeeded(element))
		}
		w.print("]")
	} else {
		w.print(orDash(op.Version))
	}
	w.print(outcome)
	for name, text := range operationAttributes(op) {
		w.print(" " + quoteWordIfNeeded(name+"="+text))
	}
	w.print("\n")
}

// isVersionValidInTextFormat reports whether the text format can represent version. It reserves "-" and "unknown".
func isVersionValidInTextFormat(version string) bool {
	return version != "-" && !strings.EqualFold(version, "unknown")
}

// operationAttributes yields the name and text of each optional field that is set in op, in the order of
// attributeNames.
func operationAttributes(op *checker.Operation) iter.Seq2[string, string] {
	var start, end, stamp string
	if op.Invoked != 0 || op.Returned != 0 {
		start, end = strconv.FormatInt(op.Invoked, 10), strconv.FormatInt(op.Returned, 10)
	}
	if !op.Stamp.IsZero() {
		stamp = fmt.Sprintf("%d.%d", op.Stamp.Clock, op.Stamp.Tie)
	}
	return func(yield func(string, string) bool) {
		for i, text := range []string{op.Value, op.Token, op.After, start, end, stamp, op.Node, op.Note} {
			if text != "" && !yield(attributeNames[i], text) {
				return
			}
		}
	}
}
