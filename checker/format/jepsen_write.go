package format

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

// moment is the invocation or the completion of a transaction.
type moment struct {
	node       []int
	completion bool

	// Its sort key: the time, but no earlier than the previous moments of its session.
	time int64
	turn int
}

// The order of moments with equal times. Operations that touch count as overlapping, so invocations come before
// completions, except within a session.
const (
	early   = iota // invocations
	between        // a session's completions, and its invocations that follow them
	late           // the other completions
)

// moments returns the events of a history in order. A transaction without times gets an invocation only if all is
// true.
func moments(h checker.History, nodes [][]int, all bool) []moment {
	var events []moment
	last := make(map[int]moment) // by session
	add := func(op *checker.Operation, m moment) {
		if before, known := last[op.Session]; known && compareMoments(m, before) < 0 {
			m.time, m.turn = before.time, before.turn
		}
		events, last[op.Session] = append(events, m), m
	}
	for _, node := range nodes {
		op := &h.Operations[node[0]]
		invocation, completion := moment{node, false, op.Invoked, early}, moment{node, true, op.Returned, late}
		if !hasTimes(op) {
			invocation.time, completion.time, completion.turn = math.MinInt64, math.MinInt64, early
		}
		if all || hasTimes(op) {
			add(op, invocation)
		}
		add(op, completion)
	}
	next := make(map[int]moment) // by session
	for i := range slices.Backward(events) {
		m := &events[i]
		session := h.Operations[m.node[0]].Session
		if after := next[session]; m.turn == late && (!m.completion || after.turn == between && after.time == m.time) {
			m.turn = between
		}
		next[session] = *m
	}
	slices.SortStableFunc(events, compareMoments)
	return events
}

func compareMoments(a, b moment) int {
	return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.turn, b.turn))
}

// separates reports whether events order a response before a request that another session sent at the same time. This
// is unavoidable if two sessions each get a response and send a request at one time.
func separates(h checker.History, events []moment) bool {
	var first *checker.Operation // the first to return at the latest time so far
	several := false             // other sessions returned then, too
	for _, m := range events {
		switch op := &h.Operations[m.node[0]]; {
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

// notation is how EDN or JSON write values.
type notation struct {
	json      bool
	registers bool // no transactions and no lists: the functions are read, write and cas
	keyless   bool // and there is only one register
}

func writeJepsen(w printer, f Format, h checker.History, nodes [][]int) {
	n := notation{json: f == JepsenJSON, registers: len(nodes) == len(h.Operations), keyless: true}
	for i := range h.Operations {
		op := &h.Operations[i]
		n.registers = n.registers && op.Kind != checker.Append && op.Kind != checker.ReadList
		n.keyless = n.keyless && op.Key == onlyRegister
	}
	for index, m := range moments(h, nodes, f != JepsenLog) {
		op := &h.Operations[m.node[0]]
		kind, time := "invoke", op.Invoked
		if m.completion {
			kind, time = [...]string{"ok", "info", "fail", "fail"}[op.Outcome-checker.Acknowledged], op.Returned
		}
		function, content := n.content(h, m)
		process, problem := sessionNumber(h, op.Session), ""
		switch unmet := m.completion && op.Outcome == checker.Unmet; f {
		case JepsenLog:
			if kind == "fail" && op.Kind == checker.Swap && !unmet {
				problem = "\t:failed"
			}
			w.printf("%s\t:%s\t:%s\t%s%s\n", process, kind, function, content, problem)
		case JepsenJSON:
			if unmet {
				problem = `,"error":"unmet"`
			}
			w.printf(`%s{"index":%d,"time":%d,"type":%q,"process":%s,"f":%q,"value":%s%s}`,
				cmp.Or(unlessFirst(index, ",\n"), "["), index, time, kind, process, function, content, problem)
		default:
			if unmet {
				problem = ", :error :unmet"
			}
			w.printf("{:index %d, :time %d, :type :%s, :process %s, :f :%s, :value %s%s}\n",
				index, time, kind, process, function, content, problem)
		}
	}
	if n.json {
		w.put("]\n")
	}
}

// content returns the function and the value of an event.
func (n notation) content(h checker.History, m moment) (function, content string) {
	if op := &h.Operations[m.node[0]]; n.registers || op.Kind == checker.Swap {
		switch content = n.result(op, m); op.Kind {
		case checker.Read:
			function = "read"
		case checker.Swap:
			function, content = "cas", n.vector(n.version(op.Expected), content)
		default:
			function = "write"
		}
		if !n.keyless {
			content = n.vector(n.scalar(op.Key), content)
		}
		return function, content
	}
	var steps []string
	for _, i := range m.node {
		op, verb := &h.Operations[i], "r"
		if op.Kind == checker.Append {
			verb = "append"
		} else if op.Kind.Writes() {
			verb = "w"
		}
		if n.json {
			verb = quote(verb)
		} else {
			verb = ":" + verb
		}
		steps = append(steps, n.vector(verb, n.scalar(op.Key), n.result(op, m)))
	}
	return "txn", n.vector(steps...)
}

// result returns the value that an operation wrote, or the value read as of moment m.
func (n notation) result(op *checker.Operation, m moment) string {
	switch {
	case !op.Kind.Writes() && !m.completion:
		return n.version("")
	case op.Kind == checker.ReadList:
		var elements []string
		for element := range op.List.All() {
			elements = append(elements, n.scalar(element))
		}
		return n.vector(elements...)
	}
	return n.version(op.Version)
}

func (n notation) version(name string) string {
	switch {
	case name != "":
		return n.scalar(name)
	case n.json:
		return "null"
	}
	return "nil"
}

func (notation) scalar(name string) string {
	if isNumber(strings.TrimPrefix(name, "-")) && name != "-0" {
		return name
	}
	return quote(name)
}

func (n notation) vector(items ...string) string {
	if n.json {
		return "[" + strings.Join(items, ",") + "]"
	}
	return "[" + strings.Join(items, " ") + "]"
}
