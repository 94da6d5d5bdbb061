package format

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

// transactionEvent is the invocation or the completion of a transaction.
type transactionEvent struct {
	transaction []int
	completion  bool

	// time is the key by which events are sorted: the time of the event, but no earlier than the previous events of its
	// session.
	time int64
	rank int
}

// The order of events with equal times. Operations whose intervals share an endpoint count as overlapping, so
// invocations come before completions, except within a session.
const (
	rankInvocation    = iota // invocations
	rankWithinSession        // a session's completions, and its invocations that follow them
	rankCompletion           // the other completions
)

// orderedEvents returns the invocations and completions of the transactions in time order. A transaction without times
// gets an invocation only if all is true.
func orderedEvents(h checker.History, transactions [][]int, all bool) []transactionEvent {
	var events []transactionEvent
	last := make(map[int]transactionEvent) // by session
	add := func(op *checker.Operation, m transactionEvent) {
		if before, known := last[op.Session]; known && compareEvents(m, before) < 0 {
			m.time, m.rank = before.time, before.rank
		}
		events, last[op.Session] = append(events, m), m
	}
	for _, transaction := range transactions {
		op := &h.Operations[transaction[0]]
		invocation := transactionEvent{transaction, false, op.Invoked, rankInvocation}
		completion := transactionEvent{transaction, true, op.Returned, rankCompletion}
		if !hasTimes(op) {
			invocation.time, completion.time, completion.rank = math.MinInt64, math.MinInt64, rankInvocation
		}
		if all || hasTimes(op) {
			add(op, invocation)
		}
		add(op, completion)
	}
	next := make(map[int]transactionEvent) // by session
	for i := range slices.Backward(events) {
		m := &events[i]
		session := h.Operations[m.transaction[0]].Session
		if after := next[session]; m.rank == rankCompletion &&
			(!m.completion || after.rank == rankWithinSession && after.time == m.time) {
			m.rank = rankWithinSession
		}
		next[session] = *m
	}
	slices.SortStableFunc(events, compareEvents)
	return events
}

func compareEvents(a, b transactionEvent) int {
	return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.rank, b.rank))
}

// imposesOrderOnSimultaneousEvents reports whether events order a response before a request that another session sent
// at the same time. This is unavoidable if two sessions each get a response and send a request at one time.
func imposesOrderOnSimultaneousEvents(h checker.History, events []transactionEvent) bool {
	var first *checker.Operation // the first to return at the latest time so far
	several := false             // other sessions returned then, too
	for _, m := range events {
		switch op := &h.Operations[m.transaction[0]]; {
		case !hasTimes(op):
		case !m.completion:
			if first != nil && first.Returned == op.Invoked && (several || first.Session != op.Session) {
				return true
			}
		case op.Outcome == checker.Indeterminate || op.Outcome == checker.Failed:
		case first == nil || first.Returned != op.Returned:
			first, several = op, false
		default:
			several = several || first.Session != op.Session
		}
	}
	return false
}

func hasTimes(op *checker.Operation) bool { return op.Invoked != 0 || op.Returned != 0 }

// jepsenNotation formats the values of Jepsen events as EDN or JSON.
type jepsenNotation struct {
	json      bool
	registers bool // no transactions and no lists: the functions are read, write and cas
	keyless   bool // and there is only one register
}

func writeJepsen(w bufferedPrinter, f Format, h checker.History, transactions [][]int) {
	n := jepsenNotation{json: f == JepsenJSON, registers: len(transactions) == len(h.Operations), keyless: true}
	for i := range h.Operations {
		op := &h.Operations[i]
		n.registers = n.registers && op.Kind != checker.Append && op.Kind != checker.ReadList
		n.keyless = n.keyless && op.Key == defaultRegisterKey
	}
	for index, m := range orderedEvents(h, transactions, f != JepsenLog) {
		op := &h.Operations[m.transaction[0]]
		kind, time := "invoke", op.Invoked
		if m.completion {
			kind, time = [...]string{"ok", "info", "fail", "fail"}[op.Outcome-checker.Acknowledged], op.Returned
		}
		function, content := n.functionAndValue(h, m)
		process, problem := sessionNumber(h, op.Session), ""
		switch unmet := m.completion && op.Outcome == checker.Unmet; f {
		case JepsenLog:
			if unmet {
				problem = "\t:unmet"
			} else if kind == "fail" && op.Kind == checker.Swap { // release 0.4.0 reads it as unmet without an error
				problem = "\t:failed"
			}
			w.printf("%s\t:%s\t:%s\t%s%s\n", process, kind, function, content, problem)
		case JepsenJSON:
			if unmet {
				problem = `,"error":"unmet"`
			}
			w.printf(`%s{"index":%d,"time":%d,"type":%q,"process":%s,"f":%q,"value":%s%s}`,
				cmp.Or(separatorUnlessFirst(index, ",\n"), "["), index, time, kind, process, function, content, problem)
		default:
			if unmet {
				problem = ", :error :unmet"
			}
			w.printf("{:index %d, :time %d, :type :%s, :process %s, :f :%s, :value %s%s}\n",
				index, time, kind, process, function, content, problem)
		}
	}
	if n.json {
		w.print("]\n")
	}
}

// functionAndValue returns the function and the value of an event.
func (n jepsenNotation) functionAndValue(h checker.History, m transactionEvent) (function, content string) {
	if op := &h.Operations[m.transaction[0]]; n.registers || op.Kind == checker.Swap {
		switch content = n.formatResult(op, m); op.Kind {
		case checker.Read:
			function = "read"
		case checker.Swap:
			function, content = "cas", n.formatVector(n.formatVersion(op.Expected), content)
		default:
			function = "write"
		}
		if !n.keyless {
			content = n.formatVector(n.formatScalar(op.Key), content)
		}
		return function, content
	}
	var steps []string
	for _, i := range m.transaction {
		op, verb := &h.Operations[i], "r"
		if op.Kind == checker.Append {
			verb = "append"
		} else if op.Kind.Writes() {
			verb = "w"
		}
		if n.json {
			verb = quoteJSON(verb)
		} else {
			verb = ":" + verb
		}
		steps = append(steps, n.formatVector(verb, n.formatScalar(op.Key), n.formatResult(op, m)))
	}
	return "txn", n.formatVector(steps...)
}

// formatResult returns the value that an operation wrote, or the value that it read as event m shows it: nil in an
// invocation.
func (n jepsenNotation) formatResult(op *checker.Operation, m transactionEvent) string {
	switch {
	case !op.Kind.Writes() && !m.completion:
		return n.formatVersion("")
	case op.Kind == checker.ReadList:
		var elements []string
		for element := range op.List.All() {
			elements = append(elements, n.formatScalar(element))
		}
		return n.formatVector(elements...)
	}
	return n.formatVersion(op.Version)
}

func (n jepsenNotation) formatVersion(name string) string {
	switch {
	case name != "":
		return n.formatScalar(name)
	case n.json:
		return "null"
	}
	return "nil"
}

func (jepsenNotation) formatScalar(name string) string {
	if spellsInteger(name) {
		return name
	}
	return quoteJSON(name)
}

func (n jepsenNotation) formatVector(items ...string) string {
	if n.json {
		return "[" + strings.Join(items, ",") + "]"
	}
	return "[" + strings.Join(items, " ") + "]"
}
