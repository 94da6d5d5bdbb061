package checker

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
)

func (s *anomalyExplainer) explainReadOfUnwrittenValue(read int, text string) {
	s.setSummary("a transaction read a value that was never written", read)
	s.marked[text] = true
	s.addLine(s.describeRead(read), ", but no transaction wrote ", quoteIfNeeded(text), " to ", s.formatKey(read))
}

func (s *anomalyExplainer) explainAbortedRead(read, write int) {
	s.setSummary("a transaction read a write of a failed transaction (aborted read)", write, read)
	s.addLine(s.describeRead(read), ", but only ", s.transactionLabel(write), " ", s.describeWrite(write),
		", and that transaction failed")
}

// explainDirtyUpdate explains a list in which a committed append follows an element of a failed transaction.
func (s *anomalyExplainer) explainDirtyUpdate(read, aborted, write int) {
	s.setSummary("a transaction appended to a write of a failed transaction", aborted, write, read)
	s.addLine(s.describeRead(read), ": ", s.transactionLabel(write), " appended ", s.formatWrittenValue(write),
		" to a list with the ", s.formatWrittenValue(aborted), " of ", s.transactionLabel(aborted), ", which failed")
}

func (s *anomalyExplainer) explainDuplicateElement(read int, e *listElement) {
	const sentence = "a list contains an element more often than it was appended"
	if e.op != None {
		s.setSummary(sentence, e.op)
	}
	s.setSummary(sentence, read)
	s.marked[e.text] = true
	s.addLine(s.describeRead(read), ", but the history has ", formatCount(e.appends, "append"), " of ",
		quoteIfNeeded(e.text), " to ", s.formatKey(read), " that did not fail")
}

func (s *anomalyExplainer) explainFutureRead(read, write int) {
	s.setSummary("a transaction read one of its own later writes", read, write)
	s.addLine(s.describeRead(read), " before it ", s.describeWrite(write))
}

func (s *anomalyExplainer) explainIntermediateRead(read, write, next int) {
	s.setSummary("a transaction read an intermediate state of another transaction", write, next, read)
	s.addLine(s.describeRead(read), ", as it was after ", s.transactionLabel(write), " ", s.describeWrite(write),
		" and before it ", s.describeWrite(next))
}

// explainMissedOwnWrites explains a read that does not reflect the earlier writes of its own transaction.
func (s *anomalyExplainer) explainMissedOwnWrites(read int, own []int) {
	s.setSummary("a transaction's read does not reflect its own earlier writes", append(slices.Clone(own), read)...)
	if s.ops[read].Kind != ReadList {
		s.addLine(s.describeRead(read), " after it ", s.describeWrite(own[0]))
		return
	}
	appended := ""
	for _, i := range own {
		appended += " " + s.formatWrittenValue(i)
	}
	s.addLine(s.describeRead(read), ", which does not end with its own appends:", appended)
}

func (s *anomalyExplainer) explainNonRepeatableRead(first, second int) {
	s.setSummary("a key changed between two reads of one transaction (non-repeatable read)", first, second)
	s.markFirstListDifference(first, second)
	s.addLine(s.describeRead(first), " and then ", s.formatReadResult(second), ", which its own writes do not explain")
}

// explainDivergentLists explains two reads of a list of which neither is a prefix of the other.
func (s *anomalyExplainer) explainDivergentLists(first, second int) {
	s.setSummary("two reads of a list disagree about the order of its appends", first, second)
	at, a, b := s.markFirstListDifference(first, second)
	s.addLine("element ", formatInt(int64(at+1)), " of ", s.formatKey(first), " is ", quoteIfNeeded(a), " for ",
		s.transactionLabel(first), " and ", quoteIfNeeded(b), " for ", s.transactionLabel(second))
}

// markFirstListDifference finds the first index at which two lists differ. It marks the two elements for display and
// returns them with the index.
func (s *anomalyExplainer) markFirstListDifference(first, second int) (at int, a, b string) {
	one, other := slices.Collect(s.ops[first].List.All()), slices.Collect(s.ops[second].List.All())
	for at := range min(len(one), len(other)) {
		if one[at] != other[at] {
			s.marked[one[at]], s.marked[other[at]] = true, true
			return at, one[at], other[at]
		}
	}
	return None, "", ""
}

func (s *anomalyExplainer) explainReorderedAppends(read, first, second int) {
	s.setSummary("a list has the appends of a transaction out of order", first, second, read)
	s.addLine(s.describeRead(read), ", with no ", s.formatWrittenValue(first), " before ", s.formatWrittenValue(second),
		", but ", s.transactionLabel(first), " appended ", s.formatWrittenValue(first), " first")
}

func (s *anomalyExplainer) explainLostUpdate(read, write, otherRead, otherWrite int) {
	s.setSummary("two transactions read the same version of a key and both changed it", read, write, otherRead, otherWrite)
	s.addLine(s.transactionLabel(read), " and ", s.transactionLabel(otherRead), " both read ", s.formatReadResult(read),
		", so the one that wrote later had not seen the write of the other")
}

// explainCycle explains a dependency cycle between transactions.
func (s *anomalyExplainer) explainCycle(class adya.CycleClass, cycle []adya.Dependency) {
	sentence := [...]string{
		adya.G0:           "the order of the transactions' writes has a cycle",
		adya.G1c:          "a transaction read from one that comes after it",
		adya.GSingle:      "a transaction missed a write of one that comes before it",
		adya.GNonadjacent: "transactions saw other transactions' writes in contradictory orders",
		adya.G2:           "transactions missed writes of others, so none of them can be first",
	}[class.Shape] + [...]string{
		adya.Process: ", given session order and tokens",
		adya.Time:    ", given real-time order",
	}[class.Scope]
	cycle = s.mergeWriteWriteEdges(cycle)
	sentence += s.commonName(cycle)
	for _, step := range cycle {
		s.setSummary(sentence, step.From, step.To)
		kind := [...]EdgeKind{
			adya.WW: ListOrder, adya.WR: ReadsFrom, adya.RW: Missed,
			adya.Session: SessionOrder, adya.Token: Handed, adya.RealTime: RealTime,
		}[step.Kind]
		s.edges = append(s.edges, Edge{From: step.From, To: step.To, Kind: kind, Read: None})
	}
	s.addLine("each must precede the next, which forms a cycle:")
	s.writeCycleEdges(cycle)
}

// mergeWriteWriteEdges merges consecutive write-write edges along one list into a single edge.
func (s *anomalyExplainer) mergeWriteWriteEdges(cycle []adya.Dependency) []adya.Dependency {
	joins := func(a, b adya.Dependency) bool {
		return a.Kind == adya.WW && b.Kind == adya.WW && s.ops[a.To].Key == s.ops[b.From].Key &&
			s.position[a.To] != 0 && s.position[a.To] <= s.position[b.From] && !s.sameTransaction(a.From, b.To)
	}
	short := []adya.Dependency{cycle[0]}
	for _, step := range cycle[1:] {
		if last := &short[len(short)-1]; joins(*last, step) {
			last.To = step.To
		} else {
			short = append(short, step)
		}
	}
	if last := short[len(short)-1]; joins(last, short[0]) {
		short[0].From, short = last.From, short[:len(short)-1]
	}
	return short
}

// explainRefutation explains a violation in which every order of the writes closes one of several cycles. The anomaly
// has no Edges, because no single cycle is certain.
func (s *anomalyExplainer) explainRefutation(r *adya.Refutation) {
	const sentence = "no order of the writes explains the reads"
	shown := r.Cycles[:min(len(r.Cycles), maxShownItems)]
	for _, step := range slices.Concat(shown...) {
		s.setSummary(sentence, step.From, step.To)
	}
	reads := r.Reads[:min(len(r.Reads), maxShownItems)]
	s.setSummary(sentence, reads...)
	for _, read := range reads {
		s.addLine(s.describeRead(read), ", and each write that it may have read from leads to a contradiction")
	}
	heading := "each possible order closes a cycle; either"
	for _, cycle := range shown {
		s.addLine(heading)
		s.writeCycleEdges(cycle)
		heading = "or"
	}
	if rest := len(r.Cycles) - len(shown); rest > 0 {
		s.addLine("or one of ", formatCount(rest, "more cycle"))
	}
	for _, i := range s.operationsOfRefutation(r) {
		s.addToWitness(i)
	}
}

// commonName returns the usual term for a cycle in parentheses, or "" if it has none.
func (s *anomalyExplainer) commonName(cycle []adya.Dependency) string {
	is := func(kinds ...adya.DependencyKind) bool {
		return slices.EqualFunc(cycle, kinds, func(d adya.Dependency, k adya.DependencyKind) bool { return d.Kind == k })
	}
	switch {
	case is(adya.WW, adya.WW):
		return " (dirty write)"
	case is(adya.RW, adya.WR) && s.key[cycle[0].To] != s.key[cycle[1].To]:
		return " (read skew)"
	case is(adya.RW, adya.RW) && s.key[cycle[0].To] != s.key[cycle[1].To]:
		return " (write skew)"
	case is(adya.RW, adya.WR, adya.RW) && s.isReadOnly(cycle[1].To), is(adya.RW, adya.RW, adya.WR) && s.isReadOnly(cycle[2].To):
		return " (read-only anomaly)"
	case is(adya.RW, adya.WR, adya.RW, adya.WR):
		return " (long fork)"
	case is(adya.RW, adya.Session), is(adya.RW, adya.Token), is(adya.RW, adya.RealTime):
		return " (stale read)"
	}
	return ""
}

// isReadOnly reports whether the transaction of an operation writes nothing.
func (s *anomalyExplainer) isReadOnly(operation int) bool {
	return !slices.ContainsFunc(s.history.transactionOf(operation), func(i int) bool { return s.ops[i].Kind.Writes() })
}
