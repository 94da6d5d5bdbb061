package checker

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
	"github.com/sequitur-kv/sequitur/checker/internal/timetext"
)

// maxShownItems is how many elements of a list, or operations of a transaction, are shown in full.
const maxShownItems = 6

// anomalyExplainer builds the explanation of one anomaly: a summary sentence, the transactions involved, and the
// evidence.
type anomalyExplainer struct {
	*anomalyFinder
	sentence string
	involved []int32       // the transactions, which are called T1, T2, …
	numbers  map[int32]int // by transaction
	cited    map[int]bool  // by operation
	witness  []int
	marked   map[string]bool // elements to show even in an abridged list
	proof    strings.Builder
	edges    []Edge
	scale    *timetext.Scale // nil until timeScale is called
}

func (x *anomalyFinder) newExplainer() *anomalyExplainer {
	return &anomalyExplainer{
		anomalyFinder: x,
		numbers:       make(map[int32]int), cited: make(map[int]bool), marked: make(map[string]bool),
	}
}

// setSummary sets the first sentence of the explanation, and assigns labels (T1, T2, …) to the transactions of ops.
func (s *anomalyExplainer) setSummary(sentence string, ops ...int) {
	s.sentence = sentence
	for _, i := range ops {
		s.addToWitness(i)
		if s.numbers[s.transaction[i]] == 0 {
			s.involved = append(s.involved, s.transaction[i])
			s.numbers[s.transaction[i]] = len(s.involved)
		}
	}
}

// timeScale returns the format for the times of the involved transactions. Call it only after setSummary has labeled
// all of them.
func (s *anomalyExplainer) timeScale() timetext.Scale {
	if s.scale == nil {
		var times []int64
		for _, t := range s.involved {
			sent, returnedAt := s.transactionTimes(t)
			times = append(times, sent, returnedAt)
		}
		s.scale = new(timetext.NewScale(len(s.ops), times...))
	}
	return *s.scale
}

// addToWitness adds an operation to the witness.
func (s *anomalyExplainer) addToWitness(i int) {
	if !s.cited[i] {
		s.cited[i], s.witness = true, append(s.witness, i)
	}
	if s.ops[i].Kind == Append {
		s.marked[s.ops[i].Version] = true
	}
}

// addLine adds a line of evidence below the list of transactions.
func (s *anomalyExplainer) addLine(parts ...string) {
	s.proof.WriteString(strings.Join(parts, "") + "\n")
}

// buildAnomaly returns the finished Anomaly, without its Count.
func (s *anomalyExplainer) buildAnomaly(name string) Anomaly {
	var b strings.Builder
	var labeled [][]int
	b.WriteString(name + ": " + s.sentence + "\n")
	for _, t := range s.involved {
		var ops []int
		for i := range s.operationsOf(t) {
			ops = append(ops, int(i))
		}
		labeled = append(labeled, ops)
		b.WriteString("  " + s.transactionLabel(ops[0]) + "  " + s.transactionHeading(ops) + ": " +
			s.describeOperations(ops) +
			"\n")
		if read, seen := s.seenBy[t]; seen {
			s.addToWitness(read)
			b.WriteString("      it happened: " + s.transactionLabel(read) + " saw its write of " + s.formatKey(read) +
				"\n")
		}
	}
	slices.Sort(s.witness)
	return Anomaly{Name: name, Story: b.String() + s.proof.String(), Edges: s.edges, Witness: s.witness, labeled: labeled}
}

// quoteIfNeeded formats user data as a single word, quoting it if it is empty or contains a space.
func quoteIfNeeded(text string) string {
	if text = truncateText(text); text == "" || strings.Contains(text, " ") {
		return `"` + text + `"`
	}
	return text
}

// transactionLabel returns the name of operation i's transaction, such as T1, or its session if the transaction has no
// label.
func (s *anomalyExplainer) transactionLabel(i int) string {
	if number := s.numbers[s.transaction[i]]; number != 0 {
		return "T" + formatInt(int64(number))
	}
	if details := s.locationDetails([]int{i}); len(details) > 0 {
		return s.sessionLabel(i) + " (" + strings.Join(details, ", ") + ")"
	}
	return s.sessionLabel(i)
}

func (s *anomalyExplainer) sessionLabel(i int) string {
	return "session " + quoteIfNeeded(s.history.SessionName(s.ops[i].Session))
}

// locationDetails returns the source line, node and time of some operations, where known.
func (s *anomalyExplainer) locationDetails(ops []int) []string {
	var known []string
	first := &s.ops[ops[0]]
	if first.Line != 0 {
		known = append(known, "line "+formatInt(int64(first.Line)))
	}
	if first.Node != "" {
		known = append(known, quoteIfNeeded(first.Node))
	}
	sent, returnedAt := s.transactionTimes(s.transaction[ops[0]])
	scale := timetext.NewScale(len(s.ops), sent, returnedAt)
	if s.numbers[s.transaction[ops[0]]] != 0 {
		scale = s.timeScale()
	}
	switch {
	case scale.Counts:
	case returnedAt > sent && first.Outcome != Indeterminate:
		known = append(known, scale.Format(sent)+" to "+scale.Format(returnedAt))
	case sent != 0:
		known = append(known, scale.Format(sent))
	}
	return known
}

// transactionHeading identifies a transaction, and gives its outcome unless it was acknowledged.
func (s *anomalyExplainer) transactionHeading(ops []int) string {
	parts := append([]string{s.sessionLabel(ops[0])}, s.locationDetails(ops)...)
	if s.hasFailed(ops[0]) {
		parts = append(parts, "failed")
	} else if s.ops[ops[0]].Outcome == Indeterminate {
		parts = append(parts, "outcome unknown")
	}
	return strings.Join(parts, ", ")
}

// abridgeItems formats n items. If there are more than maxShownItems, it replaces each run of items for which
// isImportant is false with an ellipsis.
func abridgeItems(n int, isImportant func(int) bool, format func(int) string) []string {
	var shown []string
	for i := range n {
		if n <= maxShownItems || isImportant(i) {
			shown = append(shown, format(i))
		} else if i == 0 || isImportant(i-1) {
			shown = append(shown, "…")
		}
	}
	return shown
}

// describeOperations describes the operations of a transaction.
func (s *anomalyExplainer) describeOperations(ops []int) string {
	return strings.Join(abridgeItems(len(ops), func(i int) bool { return s.cited[ops[i]] }, func(at int) string {
		i := ops[at]
		switch s.ops[i].Kind {
		case Append:
			return "append " + s.formatWrittenValue(i) + " to " + s.formatKey(i)
		case Write:
			return "write " + s.formatKey(i) + " = " + s.formatWrittenValue(i)
		case Delete:
			return "delete " + s.formatKey(i)
		case Swap:
			return "swap " + s.formatReadResult(i) + " for " + s.formatWrittenValue(i)
		case Read, ReadList:
		}
		if s.ops[i].Outcome != Acknowledged {
			return "read " + s.formatKey(i)
		}
		return "read " + s.formatReadResult(i)
	}), ", ")
}

func (s *anomalyExplainer) formatKey(i int) string { return quoteIfNeeded(s.ops[i].Key) }

// formatWrittenValue returns the element or version that operation i wrote.
func (s *anomalyExplainer) formatWrittenValue(i int) string {
	switch op := &s.ops[i]; {
	case op.Kind == Delete:
		return "nothing"
	case op.Version == "" && op.Kind != Append:
		return quoteIfNeeded(op.Value)
	default:
		return quoteIfNeeded(op.Version)
	}
}

// describeWrite describes a write as a verb phrase: "appended 3 to x".
func (s *anomalyExplainer) describeWrite(i int) string {
	switch s.ops[i].Kind {
	case Append:
		return "appended " + s.formatWrittenValue(i) + " to " + s.formatKey(i)
	case Delete:
		return "deleted " + s.formatKey(i)
	case Read, ReadList, Write, Swap:
	}
	return "wrote " + s.formatKey(i) + " = " + s.formatWrittenValue(i)
}

// formatReadResult returns the key and result of a read: "x = [1 2]".
func (s *anomalyExplainer) formatReadResult(i int) string {
	op := &s.ops[i]
	if op.Kind != ReadList {
		if op.readVersion() == "" {
			return s.formatKey(i) + " = nothing"
		}
		return s.formatKey(i) + " = " + quoteIfNeeded(op.readVersion())
	}
	list := slices.Collect(op.List.All())
	isImportant := func(at int) bool { return at == 0 || at >= len(list)-2 || s.marked[list[at]] }
	shown := abridgeItems(len(list), isImportant, func(at int) string { return quoteIfNeeded(list[at]) })
	return s.formatKey(i) + " = [" + strings.Join(shown, " ") + "]"
}

// describeRead describes a read as a clause: "T1 read x = [1 2]".
func (s *anomalyExplainer) describeRead(i int) string {
	return s.transactionLabel(i) + " read " + s.formatReadResult(i)
}

// writeCycleEdges writes the edges of a cycle, one per line.
func (s *anomalyExplainer) writeCycleEdges(cycle []adya.Dependency) {
	arrows := make([]explanationArrow, len(cycle))
	for i, step := range cycle {
		arrows[i] = explanationArrow{from: s.transactionLabel(step.From), to: s.transactionLabel(step.To),
			why: s.edgeReason(step)}
	}
	var b strings.Builder
	writeExplanationArrows(&b, arrows)
	for line := range strings.Lines(b.String()) {
		s.proof.WriteString("  " + strings.TrimLeft(line, " "))
	}
}

// edgeReason returns the text that explains why one transaction of a cycle must precede the next.
func (s *anomalyExplainer) edgeReason(step adya.Dependency) string {
	from, to := step.From, step.To
	switch step.Kind {
	case adya.WW:
		read := s.longestRead[s.ops[from].Key]
		s.addToWitness(read)
		why := s.transactionLabel(from) + " " + s.describeWrite(from) + " before " + s.transactionLabel(to) +
			" appended " + s.formatWrittenValue(to) + ": " + s.describeRead(read)
		if s.position[to] == 0 {
			return why + ", still without " + s.formatWrittenValue(to)
		}
		return why
	case adya.WR:
		if s.ops[from].Kind == Append {
			return s.describeRead(to) + ", with the " + s.formatWrittenValue(from) + " that " +
				s.transactionLabel(from) + " appended"
		}
		return s.describeRead(to) + ", which " + s.transactionLabel(from) + " wrote"
	case adya.RW:
		switch {
		case s.ops[to].Kind == Append:
			return s.describeRead(from) + ", without the " + s.formatWrittenValue(to) + " that " +
				s.transactionLabel(to) + " appended"
		case s.ops[from].readVersion() == "":
			return s.describeRead(from) + ", as it was before " + s.transactionLabel(to) + " " + s.describeWrite(to)
		}
		return s.describeRead(from) + ", which " + s.transactionLabel(to) + " read too before it " + s.describeWrite(to)
	case adya.Session:
		return s.sessionLabel(from) + " ran " + s.transactionLabel(from) + " before " + s.transactionLabel(to)
	case adya.Token:
		return s.transactionLabel(to) + " was sent with the token " + quoteIfNeeded(s.ops[to].After) +
			", which " + s.transactionLabel(from) + " got"
	case adya.RealTime:
		_, returnedAt := s.transactionTimes(s.transaction[from])
		sent, _ := s.transactionTimes(s.transaction[to])
		scale := s.timeScale()
		if scale.Counts {
			return s.transactionLabel(from) + " returned before " + s.transactionLabel(to) + " was sent"
		}
		return s.transactionLabel(from) + " returned at " + scale.Format(returnedAt) + ", before " +
			s.transactionLabel(to) + " was sent at " + scale.Format(sent)
	case adya.AssumedWR:
		return "suppose that " + s.describeRead(to) + " from " + s.transactionLabel(from)
	case adya.AssumedRW:
		return "suppose that " + s.describeRead(from) + " before " + s.transactionLabel(to) + " " + s.describeWrite(to)
	case adya.AssumedWW:
	}
	return "suppose that " + s.transactionLabel(from) + " " + s.describeWrite(from) + " before " +
		s.transactionLabel(to) + " " + s.describeWrite(to)
}
