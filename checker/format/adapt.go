package format

import (
	"slices"
	"strconv"

	"github.com/sequitur-kv/sequitur/checker"
)

// formatCapabilities describes the features that a format can represent.
type formatCapabilities struct {
	details  bool // tokens, separate values, stamps, nodes, notes and per-operation times
	kinds    bool // all kinds and outcomes of operations, and times
	failures bool

	session      func(number int) string // a session's fixed name; nil if names are free
	key, version func(name string) bool  // which names are possible; nil for all
}

func capabilitiesOf(f Format) formatCapabilities {
	byPlace := func(number int) string { return strconv.Itoa(number + 1) }
	switch f {
	case Text:
		return formatCapabilities{details: true, kinds: true, failures: true, version: isVersionValidInTextFormat}
	case EDN, JepsenJSON, JepsenLog:
		return formatCapabilities{kinds: true, failures: true}
	case Plume:
		return formatCapabilities{failures: true, key: isCanonicalNumber, version: isPositiveNumber}
	case AWDIT:
		return formatCapabilities{session: byPlace, key: isCanonicalNumber, version: isPositiveNumber}
	case DBCop, DBCopJSON:
		return formatCapabilities{failures: true, session: byPlace, key: isCanonicalNumber, version: isPositiveNumber}
	case DBCopText:
		return formatCapabilities{failures: true, session: byPlace, key: isIdentifier, version: isPositiveNumber}
	case Cobra:
		file := func(number int) string { return "T" + byPlace(number) }
		return formatCapabilities{session: file, key: isCanonicalNumber, version: isCobraVersion}
	case JSONLines, Viper, Auto:
	}
	return formatCapabilities{details: true, kinds: true, failures: true}
}

// isCanonicalNumber reports whether name is a non-negative decimal integer without leading zeros that fits in a Java
// long.
func isCanonicalNumber(name string) bool {
	_, err := strconv.ParseInt(name, 10, 64)
	return isDigits(name) && err == nil && (name[0] != '0' || name == "0")
}

func isPositiveNumber(name string) bool { return name != "0" && isCanonicalNumber(name) }

func isCobraVersion(name string) bool {
	special := []uint64{cobraInitial, cobraNull, cobraUnknown, cobraFence, cobraNoFence}
	return isPositiveNumber(name) && !slices.Contains(special, parseUintOrZero(name))
}

// Adapt returns a copy of a history without the details that the format cannot represent, such as times and notes,
// and with names replaced by numbers where the format requires that. The remarks describe the changes. Write may
// still reject the result, because Adapt changes no operation kind and no token. To convert a history, call Adapt,
// show its remarks, and call Write.
func Adapt(f Format, h checker.History) (adapted checker.History, remarks []string) {
	f, _ = Parse(string(f)) // Write rejects an unknown format
	h.Operations, h.Sessions = slices.Clone(h.Operations), slices.Clone(h.Sessions)
	a := newHistoryAdapter(f, h, true)
	a.adaptToFormat()
	return a.h, a.warnings
}

// historyAdapter changes a history so that a format can represent it. If change is false, it only finds out whether a
// change is needed.
type historyAdapter struct {
	format Format
	formatCapabilities
	h        checker.History
	change   bool
	lost     string // the first thing that does not fit
	warnings []string
}

func newHistoryAdapter(f Format, h checker.History, change bool) *historyAdapter {
	return &historyAdapter{format: f, formatCapabilities: capabilitiesOf(f), h: h, change: change}
}

// adaptToFormat adapts every aspect of the history to the format, and reports whether the format cannot represent
// something.
func (a *historyAdapter) adaptToFormat() bool {
	a.adaptFailedOperations()
	a.adaptOptionalFields()
	a.adaptTimes()
	a.adaptSessionNames()
	a.adaptKeys()
	a.adaptVersions()
	return a.lost != ""
}

// recordUnsupportedFeature records a warning that the format cannot represent the feature named by what. It reports
// whether the caller should change the history to remove that feature.
func (a *historyAdapter) recordUnsupportedFeature(what, remedy string) bool {
	if a.lost == "" {
		a.lost = what
	}
	a.warnings = append(a.warnings, "the format "+string(a.format)+" cannot represent "+what+"; "+remedy)
	return a.change
}

// anyOperation reports whether some operation has a property.
func (a *historyAdapter) anyOperation(property func(*checker.Operation) bool) bool {
	for i := range a.h.Operations {
		if property(&a.h.Operations[i]) {
			return true
		}
	}
	return false
}

func (a *historyAdapter) eachOperation(change func(*checker.Operation)) {
	a.anyOperation(func(op *checker.Operation) bool { change(op); return false })
}

// renumberTransactions gives each transaction a unique number, so that two do not merge when the operations between
// them are removed.
func (a *historyAdapter) renumberTransactions() {
	for n, transaction := range a.h.Transactions() {
		for _, i := range transaction {
			if op := &a.h.Operations[i]; op.Transaction != 0 {
				op.Transaction = n + 1
			}
		}
	}
}

func (a *historyAdapter) adaptFailedOperations() {
	failed := func(op *checker.Operation) bool { return op.Outcome == checker.Failed }
	if !a.failures && a.anyOperation(failed) && a.recordUnsupportedFeature("failed operations", "they are dropped") {
		a.renumberTransactions()
		a.h.Operations = slices.DeleteFunc(a.h.Operations, func(op checker.Operation) bool { return failed(&op) })
	}
	joined := func(op *checker.Operation) bool { return failed(op) && op.Transaction != 0 }
	if a.format == Plume && a.anyOperation(joined) &&
		a.recordUnsupportedFeature("failed transactions", "their operations are written separately") {
		a.eachOperation(func(op *checker.Operation) {
			if failed(op) {
				op.Transaction = 0
			}
		})
	}
}

func (a *historyAdapter) adaptOptionalFields() {
	deletes := func(op *checker.Operation) bool { return op.Kind == checker.Delete }
	if a.format != JSONLines && a.h.Exact && a.anyOperation(deletes) &&
		a.recordUnsupportedFeature("that an empty read saw the initial state", "it may now match any deletion") {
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
		if a.anyOperation(func(op *checker.Operation) bool { return *detail.field(op) != "" }) &&
			a.recordUnsupportedFeature(detail.name, "they are dropped") {
			a.eachOperation(func(op *checker.Operation) { *detail.field(op) = "" })
		}
	}
	if a.anyOperation(func(op *checker.Operation) bool { return !op.Stamp.IsZero() }) &&
		a.recordUnsupportedFeature("stamps", "they are dropped") {
		a.eachOperation(func(op *checker.Operation) { op.Stamp = checker.Stamp{} })
	}
}

func (a *historyAdapter) adaptTimes() {
	if a.details || !a.anyOperation(hasTimes) {
		return
	}
	if !a.kinds {
		if a.recordUnsupportedFeature("times", "they are dropped") {
			a.eachOperation(func(op *checker.Operation) { op.Invoked, op.Returned = 0, 0 })
		}
		return
	}
	transactions := a.h.Transactions()
	spans := make([][2]int64, len(a.h.Operations)) // by the first operation of a transaction
	for _, transaction := range transactions {
		spans[transaction[0]] = a.transactionSpan(transaction)
	}
	a.setTimes(transactions, spans, "times within a transaction, or a start without an end",
		"the earliest and the latest time are used")
	if a.format != JepsenLog {
		return
	}
	events := orderedEvents(a.h, transactions, false)
	if imposesOrderOnSimultaneousEvents(a.h, events) {
		a.recordUnsupportedFeature("several sessions that each get a response and send a request at the same time",
			"they are put in an order, so a real-time level that held may now be violated")
	}
	var n int64
	for _, m := range events {
		if span := &spans[m.transaction[0]]; !m.completion {
			n++
			span[0] = n
		} else if *span != [2]int64{} {
			n++
			span[1] = n
		}
	}
	a.setTimes(transactions, spans, "times", "the order of the events replaces them")
}

// transactionSpan returns the first and the last time of a transaction.
func (a *historyAdapter) transactionSpan(transaction []int) (span [2]int64) {
	for _, i := range transaction {
		if op := &a.h.Operations[i]; hasTimes(op) && span == [2]int64{} {
			span = [2]int64{op.Invoked, max(op.Invoked, op.Returned)}
		} else if hasTimes(op) {
			span = [2]int64{min(span[0], op.Invoked), max(span[1], op.Invoked, op.Returned)}
		}
	}
	return span
}

// setTimes sets the start and end time of each operation to those of its transaction in spans. If that changes a time,
// it passes what and remedy to recordUnsupportedFeature, which records a warning.
func (a *historyAdapter) setTimes(transactions [][]int, spans [][2]int64, what, remedy string) {
	told := false
	for _, transaction := range transactions {
		for _, i := range transaction {
			op, span := &a.h.Operations[i], spans[transaction[0]]
			if span == [2]int64{op.Invoked, op.Returned} {
				continue
			}
			if !told && !a.recordUnsupportedFeature(what, remedy) {
				return
			}
			op.Invoked, op.Returned, told = span[0], span[1], true
		}
	}
}

func (a *historyAdapter) adaptSessionNames() {
	seen := make(map[string]bool)
	for s := range sessionCount(a.h) {
		name, fits := a.h.SessionName(s), true
		switch {
		case a.session != nil:
			fits = s >= len(a.h.Sessions) || a.h.Sessions[s] == "" || name == a.session(s)
		case !a.details:
			name = sessionNumber(a.h, s)
			fits = isCanonicalNumber(name)
		}
		if !fits || a.session == nil && seen[name] {
			if a.recordUnsupportedFeature("the session name "+strconv.Quote(name),
				"the sessions are named by their order") {
				a.h.Sessions = nil
			}
			return
		}
		seen[name] = true
	}
}

func (a *historyAdapter) adaptKeys() {
	var odd string
	if a.key == nil || !a.anyOperation(func(op *checker.Operation) bool { odd = op.Key; return !a.key(odd) }) ||
		!a.recordUnsupportedFeature("the key "+strconv.Quote(odd),
			"the keys are numbered in the order of their first use") {
		return
	}
	numbers := nameNumbering{}
	a.eachOperation(func(op *checker.Operation) {
		if op.Key = numbers.numberFor(op.Key); a.format == DBCopText {
			op.Key = "k" + op.Key
		}
	})
}

func (a *historyAdapter) adaptVersions() {
	var odd string
	isOdd := func(version string) bool { odd = version; return version != "" && !a.version(version) }
	hasOdd := func(op *checker.Operation) bool {
		// In the text format, the version of a deletion is optional, so a version that looks like an outcome or a
		// NAME=TEXT attribute would be misread.
		return isOdd(op.Expected) || isOdd(op.Version) || op.Kind == checker.Delete && isOutcomeOrAttribute(op.Version)
	}
	if a.version == nil || !a.anyOperation(hasOdd) ||
		!a.recordUnsupportedFeature("the version "+strconv.Quote(odd),
			"the versions are numbered in the order of their first use") {
		return
	}
	numbers := nameNumbering{}
	version := func(name string) string {
		if name == "" {
			return ""
		}
		return numbers.numberFor(name)
	}
	a.eachOperation(func(op *checker.Operation) {
		var elements []string
		for element := range op.List.All() {
			elements = append(elements, version(element))
		}
		op.Expected, op.Version, op.List = version(op.Expected), version(op.Version), checker.NewList(elements...)
	})
}

// nameNumbering assigns consecutive numbers from 1 to names.
type nameNumbering map[string]string

func (n nameNumbering) numberFor(name string) string {
	if n[name] == "" {
		n[name] = strconv.Itoa(len(n) + 1)
	}
	return n[name]
}
