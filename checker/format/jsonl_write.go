package format

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

func writeJSONLines(w bufferedPrinter, h checker.History, transactions [][]int) {
	w.print(`{"sessions":[`)
	for s := range sessionCount(h) {
		w.print(separatorUnlessFirst(s, ",") + quoteJSON(h.SessionName(s)))
	}
	w.printf(`],"exact":%t}`+"\n", h.Exact)
	for _, transaction := range transactions {
		first := &h.Operations[transaction[0]]
		w.print(`{"session":` + quoteJSON(h.SessionName(first.Session)) + ",")
		if first.Transaction == 0 {
			writeJSONFields(w, first)
		} else {
			w.printf(`"txn":%d,"ops":[`, first.Transaction)
			for n, i := range transaction {
				w.print(separatorUnlessFirst(n, ",") + "{")
				writeJSONFields(w, &h.Operations[i])
				w.print("}")
			}
			w.print("]")
		}
		if first.Outcome != checker.Acknowledged {
			w.printf(`,"outcome":%q`, outcomeName(first.Outcome))
		}
		w.print("}\n")
	}
}

func writeJSONFields(w bufferedPrinter, op *checker.Operation) {
	orNull := func(version string) string {
		if version == "" {
			return "null"
		}
		return quoteJSON(version)
	}
	w.printf(`"op":%q,"key":%s`, kindName(op.Kind), quoteJSON(op.Key))
	if op.Kind == checker.Swap {
		w.print(`,"expected":` + orNull(op.Expected))
	}
	if op.Kind == checker.ReadList {
		w.print(`,"list":[`)
		for i, element := range slices.Collect(op.List.All()) {
			w.print(separatorUnlessFirst(i, ",") + quoteJSON(element))
		}
		w.print("]")
	}
	if op.Kind != checker.ReadList || op.Value != "" {
		w.print(`,"version":` + orNull(op.Version))
	}
	for name, text := range operationAttributes(op) {
		if name != "start" && name != "end" {
			text = quoteJSON(text)
		}
		w.printf(",%q:%s", name, text)
	}
}
