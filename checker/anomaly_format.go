package checker

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker/internal/adya"
	"github.com/sequitur-kv/sequitur/checker/internal/timetext"
)

// anomalyShown is how many elements of a list, or operations of a transaction, are shown in full.
const anomalyShown = 6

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

// begin sets the first sentence, and introduces the transactions of some operations.
func (s *anomalyExplainer) begin(sentence string, ops ...int) {
	s.sentence = sentence
	for _, i := range ops {
		s.cite(i)
		if s.numbers[s.owner[i]] == 0 {
			s.involved = append(s.involved, s.owner[i])
			s.numbers[s.owner[i]] = len(s.involved)
		}
	}
}

// timeScale returns the format for the times of the involved transactions. Call it only after all of them have been
// introduced.
func (s *anomalyExplainer) timeScale() timetext.Scale {
	if s.scale == nil {
		var times []int64
		for _, t := range s.involved {
			sent, returnedAt := s.times(s.transactions[t])
			times = append(times, sent, returnedAt)
		}
		s.scale = new(timetext.For(len(s.ops), times...))
	}
	return *s.scale
}

// cite adds an operation to the witness.
func (s *anomalyExplainer) cite(i int) {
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

// anomaly returns the finished Anomaly, without its Count.
func (s *anomalyExplainer) anomaly(name string) Anomaly {
	var b strings.Builder
	b.WriteString(name + ": " + s.sentence + "\n")
	for _, t := range s.involved {
		ops := s.transactions[t]
		b.WriteString("  " + s.label(ops[0]) + "  " + s.heading(ops) + ": " + s.describeOps(ops) + "\n")
		if read := s.seenBy[t]; s.ops[ops[0]].Outcome == Indeterminate && read != None {
			s.cite(read)
			b.WriteString("      it happened: " + s.label(read) + " saw its write of " + s.key(read) + "\n")
		}
	}
	slices.Sort(s.witness)
	return Anomaly{Name: name, Story: b.String() + s.proof.String(), Edges: s.edges, Witness: s.witness}
}

// anomalyText formats user data as a single word, quoting it if it is empty or contains a space.
func anomalyText(text string) string {
	if text = clip(text); text == "" || strings.Contains(text, " ") {
		return `"` + text + `"`
	}
	return text
}

// label returns the name of operation i's transaction, such as T1, or its session if the transaction was not
// introduced.
func (s *anomalyExplainer) label(i int) string {
	if number := s.numbers[s.owner[i]]; number != 0 {
		return "T" + decimal(int64(number))
	}
	if details := s.details([]int{i}); len(details) > 0 {
		return s.session(i) + " (" + strings.Join(details, ", ") + ")"
	}
	return s.session(i)
}

func (s *anomalyExplainer) session(i int) string {
	return "session " + anomalyText(s.history.SessionName(s.ops[i].Session))
}

// details returns the source line, node and time of some operations, where known.
func (s *anomalyExplainer) details(ops []int) []string {
	var known []string
	first := &s.ops[ops[0]]
	if first.Line != 0 {
		known = append(known, "line "+decimal(int64(first.Line)))
	}
	if first.Node != "" {
		known = append(known, anomalyText(first.Node))
	}
	sent, returnedAt := s.times(ops)
	scale := timetext.For(len(s.ops), sent, returnedAt)
	if s.numbers[s.owner[ops[0]]] != 0 {
		scale = s.timeScale()
	}
	switch {
	case scale.Counts:
	case returnedAt > sent && first.Outcome != Indeterminate:
		known = append(known, scale.Text(sent)+" to "+scale.Text(returnedAt))
	case sent != 0:
		known = append(known, scale.Text(sent))
	}
	return known
}

// heading identifies a transaction, and gives its outcome unless it was acknowledged.
func (s *anomalyExplainer) heading(ops []int) string {
	parts := append([]string{s.session(ops[0])}, s.details(ops)...)
	if s.failed(ops[0]) {
		parts = append(parts, "failed")
	} else if s.ops[ops[0]].Outcome == Indeterminate {
		parts = append(parts, "outcome unknown")
	}
	return strings.Join(parts, ", ")
}

// anomalyAbridge formats n items. If there are more than anomalyShown, it replaces each run of items that do not
// matter with an ellipsis.
func anomalyAbridge(n int, matters func(int) bool, tell func(int) string) []string {
	var told []string
	for i := range n {
		if n <= anomalyShown || matters(i) {
			told = append(told, tell(i))
		} else if i == 0 || matters(i-1) {
			told = append(told, "…")
		}
	}
	return told
}

// describeOps describes the operations of a transaction.
func (s *anomalyExplainer) describeOps(ops []int) string {
	return strings.Join(anomalyAbridge(len(ops), func(i int) bool { return s.cited[ops[i]] }, func(at int) string {
		i := ops[at]
		switch s.ops[i].Kind {
		case Append:
			return "append " + s.written(i) + " to " + s.key(i)
		case Write:
			return "write " + s.key(i) + " = " + s.written(i)
		case Delete:
			return "delete " + s.key(i)
		case Swap:
			return "swap " + s.found(i) + " for " + s.written(i)
		case Read, ReadList:
		}
		if s.ops[i].Outcome != Acknowledged {
			return "read " + s.key(i)
		}
		return "read " + s.found(i)
	}), ", ")
}

func (s *anomalyExplainer) key(i int) string { return anomalyText(s.ops[i].Key) }

// written returns the element or version that operation i wrote.
func (s *anomalyExplainer) written(i int) string {
	switch op := &s.ops[i]; {
	case op.Kind == Delete:
		return "nothing"
	case op.Version == "" && op.Kind != Append:
		return anomalyText(op.Value)
	default:
		return anomalyText(op.Version)
	}
}

// wrote describes a write as a verb phrase: "appended 3 to x".
func (s *anomalyExplainer) wrote(i int) string {
	switch s.ops[i].Kind {
	case Append:
		return "appended " + s.written(i) + " to " + s.key(i)
	case Delete:
		return "deleted " + s.key(i)
	case Read, ReadList, Write, Swap:
	}
	return "wrote " + s.key(i) + " = " + s.written(i)
}

// found returns the key and result of a read: "x = [1 2]".
func (s *anomalyExplainer) found(i int) string {
	op := &s.ops[i]
	if op.Kind != ReadList {
		if observedVersion(op) == "" {
			return s.key(i) + " = nothing"
		}
		return s.key(i) + " = " + anomalyText(observedVersion(op))
	}
	list := slices.Collect(op.List.All())
	matters := func(at int) bool { return at == 0 || at >= len(list)-2 || s.marked[list[at]] }
	told := anomalyAbridge(len(list), matters, func(at int) string { return anomalyText(list[at]) })
	return s.key(i) + " = [" + strings.Join(told, " ") + "]"
}

// read describes a read as a clause: "T1 read x = [1 2]".
func (s *anomalyExplainer) read(i int) string { return s.label(i) + " read " + s.found(i) }

// arrows writes the edges of a cycle, one per line.
func (s *anomalyExplainer) arrows(cycle []adya.Step) {
	arrows := make([]arrow, len(cycle))
	for i, step := range cycle {
		arrows[i] = arrow{from: s.label(step.From), to: s.label(step.To), why: s.why(step)}
	}
	var b strings.Builder
	writeArrows(&b, arrows)
	for line := range strings.Lines(b.String()) {
		s.proof.WriteString("  " + strings.TrimLeft(line, " "))
	}
}

// why returns the justification of an edge.
func (s *anomalyExplainer) why(step adya.Step) string {
	from, to := step.From, step.To
	switch step.Kind {
	case adya.WW:
		read := s.longest[s.ops[from].Key]
		s.cite(read)
		why := s.label(from) + " " + s.wrote(from) + " before " + s.label(to) + " appended " + s.written(to) +
			": " + s.read(read)
		if s.position[to] == 0 {
			return why + ", still without " + s.written(to)
		}
		return why
	case adya.WR:
		if s.ops[from].Kind == Append {
			return s.read(to) + ", with the " + s.written(from) + " that " + s.label(from) + " appended"
		}
		return s.read(to) + ", which " + s.label(from) + " wrote"
	case adya.RW:
		switch {
		case s.ops[to].Kind == Append:
			return s.read(from) + ", without the " + s.written(to) + " that " + s.label(to) + " appended"
		case observedVersion(&s.ops[from]) == "":
			return s.read(from) + ", as it was before " + s.label(to) + " " + s.wrote(to)
		}
		return s.read(from) + ", which " + s.label(to) + " read too before it " + s.wrote(to)
	case adya.Session:
		return s.session(from) + " ran " + s.label(from) + " before " + s.label(to)
	case adya.Token:
		return s.label(to) + " was sent with the token " + anomalyText(s.ops[to].After) +
			", which " + s.label(from) + " got"
	case adya.RealTime:
		_, returnedAt := s.times(s.transactions[s.owner[from]])
		sent, _ := s.times(s.transactions[s.owner[to]])
		scale := s.timeScale()
		if scale.Counts {
			return s.label(from) + " returned before " + s.label(to) + " was sent"
		}
		return s.label(from) + " returned at " + scale.Text(returnedAt) + ", before " + s.label(to) +
			" was sent at " + scale.Text(sent)
	case adya.Supposed:
	}
	return "suppose that " + s.label(from) + " " + s.wrote(from) + " before " + s.label(to) + " " + s.wrote(to)
}
