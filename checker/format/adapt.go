package format

import (
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
)

// capabilities describes the features that a format can represent.
type capabilities struct {
	details  bool // tokens, separate values, stamps, nodes, notes and per-operation times
	kinds    bool // all kinds and outcomes of operations, and times
	failures bool

	session      func(number int) string // a session's fixed name; nil if names are free
	key, version func(name string) bool  // which names are possible; nil for all
}

func capabilitiesOf(f Format) capabilities {
	byPlace := func(number int) string { return strconv.Itoa(number + 1) }
	switch f {
	case Text:
		return capabilities{details: true, kinds: true, failures: true, version: isTextVersion}
	case EDN, JepsenJSON, JepsenLog:
		return capabilities{kinds: true, failures: true}
	case Plume:
		return capabilities{failures: true, key: isNumber, version: isPositive}
	case AWDIT:
		return capabilities{session: byPlace, key: isNumber, version: isPositive}
	case DBCop, DBCopJSON:
		return capabilities{failures: true, session: byPlace, key: isNumber, version: isPositive}
	case DBCopText:
		return capabilities{failures: true, session: byPlace, key: isIdentifier, version: isPositive}
	case Cobra:
		file := func(number int) string { return "T" + byPlace(number) }
		return capabilities{session: file, key: isNumber, version: isCobraVersion}
	case JSONLines, Viper, Auto:
	}
	return capabilities{details: true, kinds: true, failures: true}
}

// isNumber reports whether a name is the usual way to write a number from 0 that Java can read.
func isNumber(name string) bool {
	_, err := strconv.ParseInt(name, 10, 64)
	return isDigits(name) && err == nil && (name[0] != '0' || name == "0")
}

func isPositive(name string) bool { return name != "0" && isNumber(name) }

func isCobraVersion(name string) bool {
	special := []uint64{cobraInitial, cobraNull, cobraUnknown, cobraFence, cobraNoFence}
	return isPositive(name) && !slices.Contains(special, numberOf(name))
}

// Adapt returns a copy of a history without the details that the format cannot represent, such as times and notes,
// and with names replaced by numbers where the format requires that. The remarks describe the changes. Write may
// still reject the result, because Adapt changes no operation kind and no token. To convert a history, call Adapt,
// show its remarks, and call Write.
func Adapt(f Format, h checker.History) (adapted checker.History, remarks []string) {
	f, _ = Parse(string(f)) // Write rejects an unknown format
	h.Operations, h.Sessions = slices.Clone(h.Operations), slices.Clone(h.Sessions)
	a := newAdapter(f, h, true)
	a.run()
	return a.h, a.remarks
}

// adapter makes a history fit a format, or only finds out whether it does.
type adapter struct {
	format Format
	capabilities
	h       checker.History
	change  bool
	lost    string // the first thing that does not fit
	remarks []string
}

func newAdapter(f Format, h checker.History, change bool) *adapter {
	return &adapter{format: f, capabilities: capabilitiesOf(f), h: h, change: change}
}

// run reports whether something does not fit.
func (a *adapter) run() bool {
	a.fitFailures()
	a.fitDetails()
	a.fitTimes()
	a.fitSessions()
	a.fitKeys()
	a.fitVersions()
	return a.lost != ""
}

// lose records that the format cannot represent something, and reports whether to change the history.
func (a *adapter) lose(what, remedy string) bool {
	if a.lost == "" {
		a.lost = what
	}
	a.remarks = append(a.remarks, "the format "+string(a.format)+" cannot represent "+what+"; "+remedy)
	return a.change
}

// has reports whether some operation has a property.
func (a *adapter) has(property func(*checker.Operation) bool) bool {
	for i := range a.h.Operations {
		if property(&a.h.Operations[i]) {
			return true
		}
	}
	return false
}

func (a *adapter) each(change func(*checker.Operation)) {
	a.has(func(op *checker.Operation) bool { change(op); return false })
}

// renumber gives each transaction a unique number, so that two do not merge when the operations between them are
// removed.
func (a *adapter) renumber() {
	for n, node := range a.h.Transactions() {
		for _, i := range node {
			if op := &a.h.Operations[i]; op.Transaction != 0 {
				op.Transaction = n + 1
			}
		}
	}
}

func (a *adapter) fitFailures() {
	failed := func(op *checker.Operation) bool { return op.Outcome == checker.Failed }
	if !a.failures && a.has(failed) && a.lose("failed operations", "they are dropped") {
		a.renumber()
		a.h.Operations = slices.DeleteFunc(a.h.Operations, func(op checker.Operation) bool { return failed(&op) })
	}
	joined := func(op *checker.Operation) bool { return failed(op) && op.Transaction != 0 }
	if a.format == Plume && a.has(joined) && a.lose("failed transactions", "their operations are written separately") {
		a.each(func(op *checker.Operation) {
			if failed(op) {
				op.Transaction = 0
			}
		})
	}
}

func (a *adapter) fitDetails() {
	deletes := func(op *checker.Operation) bool { return op.Kind == checker.Delete }
	if a.format != JSONLines && a.h.Exact && a.has(deletes) &&
		a.lose("that an empty read saw the initial state", "it may now match any deletion") {
		a.h.Exact = false
	}
	if a.details {
		return
	}
	for _, detail := range []struct {
		name  string
		field func(*checker.Operation) *string
	}{
		{"values in addition to versions", func(op *checker.Operation) *string { return &op.Value }},
		{"node names", func(op *checker.Operation) *string { return &op.Node }},
		{"notes", func(op *checker.Operation) *string { return &op.Note }},
	} {
		if a.has(func(op *checker.Operation) bool { return *detail.field(op) != "" }) &&
			a.lose(detail.name, "they are dropped") {
			a.each(func(op *checker.Operation) { *detail.field(op) = "" })
		}
	}
	if a.has(func(op *checker.Operation) bool { return !op.Stamp.IsZero() }) && a.lose("stamps", "they are dropped") {
		a.each(func(op *checker.Operation) { op.Stamp = checker.Stamp{} })
	}
}

func (a *adapter) fitTimes() {
	if a.details || !a.has(hasTimes) {
		return
	}
	if !a.kinds {
		if a.lose("times", "they are dropped") {
			a.each(func(op *checker.Operation) { op.Invoked, op.Returned = 0, 0 })
		}
		return
	}
	nodes := a.h.Transactions()
	spans := make([][2]int64, len(a.h.Operations)) // by the first operation of a transaction
	for _, node := range nodes {
		spans[node[0]] = a.span(node)
	}
	a.setTimes(nodes, spans, "times within a transaction, or a start without an end",
		"the earliest and the latest time are used")
	if a.format != JepsenLog {
		return
	}
	events := moments(a.h, nodes, false)
	if separates(a.h, events) {
		a.lose("several sessions that each get a response and send a request at the same time",
			"they are put in an order, so a real-time level that held may now be violated")
	}
	var n int64
	for _, m := range events {
		if span := &spans[m.node[0]]; !m.completion {
			n++
			span[0] = n
		} else if *span != [2]int64{} {
			n++
			span[1] = n
		}
	}
	a.setTimes(nodes, spans, "times", "the order of the events replaces them")
}

// span returns the first and the last time of a transaction.
func (a *adapter) span(node []int) (span [2]int64) {
	for _, i := range node {
		if op := &a.h.Operations[i]; hasTimes(op) && span == [2]int64{} {
			span = [2]int64{op.Invoked, max(op.Invoked, op.Returned)}
		} else if hasTimes(op) {
			span = [2]int64{min(span[0], op.Invoked), max(span[1], op.Invoked, op.Returned)}
		}
	}
	return span
}

// setTimes gives each operation the span of its transaction.
func (a *adapter) setTimes(nodes [][]int, spans [][2]int64, what, remedy string) {
	told := false
	for _, node := range nodes {
		for _, i := range node {
			op, span := &a.h.Operations[i], spans[node[0]]
			if span == [2]int64{op.Invoked, op.Returned} {
				continue
			}
			if !told && !a.lose(what, remedy) {
				return
			}
			op.Invoked, op.Returned, told = span[0], span[1], true
		}
	}
}

func (a *adapter) fitSessions() {
	seen := make(map[string]bool)
	for s := range sessionCount(a.h) {
		name, fits := a.h.SessionName(s), true
		switch {
		case a.session != nil:
			fits = s >= len(a.h.Sessions) || a.h.Sessions[s] == "" || name == a.session(s)
		case !a.details:
			name = sessionNumber(a.h, s)
			fits = isNumber(name)
		}
		if !fits || a.session == nil && seen[name] {
			if a.lose("the session name "+strconv.Quote(name), "the sessions are named by their order") {
				a.h.Sessions = nil
			}
			return
		}
		seen[name] = true
	}
}

func (a *adapter) fitKeys() {
	var odd string
	if a.key == nil || !a.has(func(op *checker.Operation) bool { odd = op.Key; return !a.key(odd) }) ||
		!a.lose("the key "+strconv.Quote(odd), "the keys are numbered in the order of their first use") {
		return
	}
	numbers := numbering{}
	a.each(func(op *checker.Operation) {
		if op.Key = numbers.of(op.Key); a.format == DBCopText {
			op.Key = "k" + op.Key
		}
	})
}

func (a *adapter) fitVersions() {
	var odd string
	isOdd := func(version string) bool { odd = version; return version != "" && !a.version(version) }
	hasOdd := func(op *checker.Operation) bool {
		// In Text, an outcome or a detail may follow the key of a deletion at once.
		return isOdd(op.Expected) || isOdd(op.Version) || op.Kind == checker.Delete && isDetail(op.Version)
	}
	if a.version == nil || !a.has(hasOdd) ||
		!a.lose("the version "+strconv.Quote(odd), "the versions are numbered in the order of their first use") {
		return
	}
	numbers := numbering{}
	version := func(name string) string {
		if name == "" {
			return ""
		}
		return numbers.of(name)
	}
	a.each(func(op *checker.Operation) {
		var elements []string
		for element := range op.List.All() {
			elements = append(elements, version(element))
		}
		op.Expected, op.Version, op.List = version(op.Expected), version(op.Version), checker.NewList(elements...)
	})
}

// numbering gives names the numbers from 1.
type numbering map[string]string

func (n numbering) of(name string) string {
	if n[name] == "" {
		n[name] = strconv.Itoa(len(n) + 1)
	}
	return n[name]
}
