package checker

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
)

func (s *anomalyExplainer) garbage(read int, text string) {
	s.begin("a transaction read a value that was never written", read)
	s.marked[text] = true
	s.addLine(s.read(read), ", but no transaction wrote ", anomalyText(text), " to ", s.key(read))
}

func (s *anomalyExplainer) aborted(read, write int) {
	s.begin("a transaction read a write of a failed transaction", write, read)
	s.addLine(s.read(read), ", but only ", s.label(write), " ", s.wrote(write), ", and that transaction failed")
}

func (s *anomalyExplainer) dirty(read, aborted, write int) {
	s.begin("a transaction appended to a write of a failed transaction", aborted, write, read)
	s.addLine(s.read(read), ": ", s.label(write), " appended ", s.written(write), " to a list with the ",
		s.written(aborted), " of ", s.label(aborted), ", which failed")
}

func (s *anomalyExplainer) duplicate(read int, e *anomalyElement) {
	const sentence = "a list contains an element more often than it was appended"
	if e.op != None {
		s.begin(sentence, e.op)
	}
	s.begin(sentence, read)
	s.marked[e.text] = true
	s.addLine(s.read(read), ", but the history has ", plural(e.appends, "append"), " of ", anomalyText(e.text),
		" to ", s.key(read), " that did not fail")
}

func (s *anomalyExplainer) future(read, write int) {
	s.begin("a transaction read one of its own later writes", read, write)
	s.addLine(s.read(read), " before it ", s.wrote(write))
}

func (s *anomalyExplainer) intermediate(read, write, next int) {
	s.begin("a transaction read an intermediate state of another transaction", write, next, read)
	s.addLine(s.read(read), ", as it was after ", s.label(write), " ", s.wrote(write), " and before it ", s.wrote(next))
}

// missedOwnWrites explains a read that does not reflect the earlier writes of its own transaction.
func (s *anomalyExplainer) missedOwnWrites(read int, own []int) {
	s.begin("a transaction's read does not reflect its own earlier writes", append(slices.Clone(own), read)...)
	if s.ops[read].Kind != ReadList {
		s.addLine(s.read(read), " after it ", s.wrote(own[0]))
		return
	}
	appended := ""
	for _, i := range own {
		appended += " " + s.written(i)
	}
	s.addLine(s.read(read), ", which does not end with its own appends:", appended)
}

func (s *anomalyExplainer) unrepeatable(first, second int) {
	s.begin("a key changed between two reads of one transaction", first, second)
	s.markDifference(first, second)
	s.addLine(s.read(first), " and then ", s.found(second), ", which its own writes do not explain")
}

func (s *anomalyExplainer) forked(first, second int) {
	s.begin("two reads of a list disagree about the order of its appends", first, second)
	at, a, b := s.markDifference(first, second)
	s.addLine("element ", decimal(int64(at+1)), " of ", s.key(first), " is ", anomalyText(a), " for ", s.label(first),
		" and ", anomalyText(b), " for ", s.label(second))
}

// markDifference finds the first index at which two lists differ. It marks the two elements for display and returns
// them with the index.
func (s *anomalyExplainer) markDifference(first, second int) (at int, a, b string) {
	one, other := slices.Collect(s.ops[first].List.All()), slices.Collect(s.ops[second].List.All())
	for at := range min(len(one), len(other)) {
		if one[at] != other[at] {
			s.marked[one[at]], s.marked[other[at]] = true, true
			return at, one[at], other[at]
		}
	}
	return None, "", ""
}

func (s *anomalyExplainer) reordered(read, first, second int) {
	s.begin("a list has the appends of a transaction out of order", first, second, read)
	s.addLine(s.read(read), ", with no ", s.written(first), " before ", s.written(second), ", but ",
		s.label(first), " appended ", s.written(first), " first")
}

func (s *anomalyExplainer) lost(read, write, otherRead, otherWrite int) {
	s.begin("two transactions read the same list and both appended to it", read, write, otherRead, otherWrite)
	s.addLine(s.label(read), " and ", s.label(otherRead), " both read ", s.found(read),
		", so the one that appended later had not seen the append of the other")
}

// cycle explains a dependency cycle between transactions.
func (s *anomalyExplainer) cycle(class adya.Class, cycle []adya.Step) {
	sentence := [...]string{
		adya.G0:           "the order of the transactions' writes has a cycle",
		adya.G1c:          "a transaction read from one that comes after it",
		adya.GSingle:      "a transaction missed a write of one that comes before it",
		adya.GNonadjacent: "transactions saw other transactions' writes in contradictory orders",
		adya.G2:           "transactions missed each other's writes, so none of them can be first",
	}[class.Shape] + [...]string{
		adya.Process: ", given session order and tokens",
		adya.Time:    ", given real-time order",
	}[class.Reach]
	cycle = s.shorten(cycle)
	for _, step := range cycle {
		s.begin(sentence, step.From, step.To)
		kind := [...]EdgeKind{
			adya.WW: ListOrder, adya.WR: ReadsFrom, adya.RW: Missed,
			adya.Session: SessionOrder, adya.Token: Handed, adya.RealTime: RealTime,
		}[step.Kind]
		s.edges = append(s.edges, Edge{From: step.From, To: step.To, Kind: kind, Read: None})
	}
	s.addLine("each must precede the next, which forms a cycle:")
	s.arrows(cycle)
}

// shorten merges consecutive write-write edges along one list into a single edge.
func (s *anomalyExplainer) shorten(cycle []adya.Step) []adya.Step {
	joins := func(a, b adya.Step) bool {
		return a.Kind == adya.WW && b.Kind == adya.WW && s.ops[a.To].Key == s.ops[b.From].Key &&
			s.position[a.To] != 0 && s.position[a.To] <= s.position[b.From] && !s.sameTransaction(a.From, b.To)
	}
	short := []adya.Step{cycle[0]}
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

// alternatives explains writes whose order is unknown, where every order closes one of the given cycles. The anomaly
// has no Edges, because no single cycle is certain.
func (s *anomalyExplainer) alternatives(cases [][]adya.Step) {
	const sentence = "in every order of some writes to a key, a transaction missed a write that precedes it"
	told := cases[:min(len(cases), anomalyShown)]
	for _, step := range slices.Concat(told...) {
		s.begin(sentence, step.From, step.To)
	}
	for i, cycle := range told {
		if i == 0 {
			s.addLine("no read reveals that order, and every order closes a cycle; either")
		} else {
			s.addLine("or")
		}
		s.arrows(cycle)
	}
	if rest := cases[len(told):]; len(rest) > 0 {
		s.addLine("or one of ", plural(len(rest), "more cycle"))
		for _, step := range slices.Concat(rest...) {
			s.cite(step.From)
			s.cite(step.To)
		}
	}
}
