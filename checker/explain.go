package checker

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

// ErrForeign is returned by Explain if the history is not the one that the verdict was computed for.
var ErrForeign = errors.New("checker: the verdict belongs to a different history; pass the one that was checked")

// Explain writes a description of the verdict: the violated guarantee, the operations involved, and the reason for
// each edge. h must be the history that was checked. The error is ErrForeign or the writer's error.
func (v Verdict) Explain(w io.Writer, h History) error {
	if v.isForOtherHistory(h) {
		return ErrForeign
	}
	var b strings.Builder
	subject := v.Level.nameInSentence(h)
	switch v.Status {
	case Holds:
		b.WriteString(subject + " holds: " + h.formatOperationCount() + "\n")
	case Violated:
		b.WriteString(subject + " is violated")
		name := ""
		if v.Guarantee != 0 && v.Guarantee.String() != subject {
			name = v.Guarantee.String()
		}
		b.WriteString(v.nameSuffix(name, h) + "\n\n")
		v.explainViolation(&b, h)
	case Undecided:
		b.WriteString(subject + " is undecided: " + cmp.Or(v.Reason, "nothing was checked") + "\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// nameInSentence returns the name of the consistency level as a noun, such as "serializability", for use in a sentence
// about history h.
func (l Level) nameInSentence(h History) string {
	switch {
	case l == CausalConvergence && slices.ContainsFunc(h.Operations, func(op Operation) bool { return op.Transaction != 0 }):
		return "transactional causal consistency"
	case l == CausalConvergence:
		return "causal consistency"
	case l == Causal:
		return "weak causal consistency"
	}
	return strings.Replace(l.String(), "izable", "izability", 1)
}

// explainViolation writes the witness of a violation.
func (v Verdict) explainViolation(b *strings.Builder, h History) {
	switch {
	case v.Story != "":
		b.WriteString(indentLines(v.Story))
	case v.Rule == ThinAirRead || v.hasOnlyStandaloneOperations(h):
		v.explainStandaloneOperations(b, newOperationFormatter(h, v.mentionedOperations()))
	default:
		v.explainTransactions(b, h)
	}
	if v.Guessed {
		b.WriteString("  Other writes also match these reads, and each of them leads to a violation too.\n")
	}
}

// isForOtherHistory reports whether the verdict cannot belong to h.
func (v Verdict) isForOtherHistory(h History) bool {
	if v.Status != Violated {
		return false
	}
	outside := func(i int) bool { return i < 0 || i >= len(h.Operations) }
	switch {
	case v.Story != "":
		return slices.ContainsFunc(v.Witness, outside)
	case v.Rule == ThinAirRead:
		return outside(v.Read)
	case v.Rule == WriteCOInitRead || v.Rule == WriteCORead || v.Rule == WriteHBInitRead:
		if len(v.Edges) < 2 || outside(v.Read) || outside(v.Newer) {
			return true
		}
	}
	unfounded := func(e Edge) bool { return (e.Kind == Conflict || e.Kind == ListOrder) && outside(e.Read) }
	return len(v.Edges) == 0 || slices.ContainsFunc(v.Edges, unfounded) ||
		slices.ContainsFunc(v.mentionedOperations(), outside)
}

// explanationArrow is one line in the explanation of a violation. It is printed as an arrow between the operations
// named in the fields from and to, followed by the reason why the first precedes the second.
type explanationArrow struct {
	from, to, why string
	indent        int
}

func (v Verdict) explainStandaloneOperations(b *strings.Builder, s operationFormatter) {
	switch v.Rule {
	case ThinAirRead:
		explainThinAirRead(b, s, v.Read)
		return
	case CyclicCO:
		b.WriteString("  an operation precedes itself; each arrow follows from session order or from a read:\n")
	case CyclicCF:
		b.WriteString("  no order of the writes satisfies every session: each must precede the next, which forms a cycle:\n")
	default:
		b.WriteString("  " + v.staleReadSummary(s) + ":\n")
	}
	writeExplanationArrows(b, s.explainEdges(v.Edges, v.Read, 0))
}

// staleReadSummary returns a one-sentence description of a stale read.
func (v Verdict) staleReadSummary(s operationFormatter) string {
	op := s.history.Operations[v.Read]
	read := s.formatKeyValue(op.Key, v.Stale) + s.nodeSuffix(v.Read, "from")
	replaced := s.formatWriteAsNoun(v.Newer) + " replaced " + s.formatWriteAsNoun(v.Stale)
	if v.Stale == None {
		replaced = s.formatWriteAsNoun(v.Newer) + " had been written before"
		if s.history.Operations[v.Newer].Kind == Delete {
			replaced = "it had been written and deleted before"
		}
	}
	session := "session " + s.sessionName(v.Read)
	switch v.Guarantee {
	case ReadYourWrites:
		did := "wrote " + s.formatKeyValue(op.Key, v.Newer)
		if s.history.Operations[v.Newer].Kind == Delete {
			did = "deleted " + truncateText(op.Key)
		}
		return session + " " + did + s.nodeSuffix(v.Newer, "at") + " and later read " + read + ", although " + replaced
	case MonotonicReads:
		first := v.Edges[len(v.Edges)-1].From
		return session + " read " + s.formatKeyValue(op.Key, v.Newer) + s.nodeSuffix(first, "from") + " and later " + read +
			", although " + replaced
	case MonotonicWrites:
		later := v.Edges[len(v.Edges)-2].From
		return session + " read " + read + ", although it had seen " + s.formatWriteAsNoun(later) + ", which session " +
			s.sessionName(later) + " wrote after " + s.formatWriteAsNoun(v.Newer) + ", and " + replaced
	default:
	}
	later := v.Edges[len(v.Edges)-2].From
	return session + " read " + read + ", although it had seen " + s.formatWriteAsNoun(later) +
		", which causally depends on " +
		s.formatWriteAsNoun(v.Newer) + ", and " + replaced
}

func explainThinAirRead(b *strings.Builder, s operationFormatter, r int) {
	op := s.history.Operations[r]
	value := ""
	if op.Value != "" {
		value = " = \"" + truncateText(op.Value) + "\""
	}
	b.WriteString("  session " + s.sessionName(r) + " read " + truncateText(op.Key) + value + " (version " +
		truncateText(op.Version) + ")" +
		s.locationPhrase(r, "from") + ", but no write of the history created this version\n")
	for i, other := range s.history.Operations {
		if other.Kind == Read || other.Key != op.Key {
			continue
		}
		switch {
		case other.Outcome == Failed && other.Version == op.Version:
			b.WriteString("    session " + s.sessionName(i) + " sent it" + s.locationPhrase(i, "to") +
				", but that write failed (G1a, aborted read)\n")
		case other.Outcome == Indeterminate && other.Version == "":
			b.WriteString("    session " + s.sessionName(i) + " sent a " + other.Kind.String() + " of " +
				truncateText(op.Key) + s.locationPhrase(i, "to") +
				" whose outcome and version it never learned; if that is the one, record the version\n")
		}
	}
	if op.Note != "" {
		b.WriteString("    " + escapeUnprintable(op.Note) + "\n")
	}
}

// explainEdges converts the edges of a witness to lines of the explanation. A read and the write that follows it become
// one line. last is the read at which the path ends, or None.
func (s operationFormatter) explainEdges(edges []Edge, last, indent int) []explanationArrow {
	var arrows []explanationArrow
	add := func(from, to, why string) {
		arrows = append(arrows, explanationArrow{from: from, to: to, why: why, indent: indent})
	}
	for i := 0; i < len(edges); i++ {
		e := edges[i]
		switch {
		case e.Kind == Initial:
			add(s.shortLabelOfWrite(None), s.shortLabelOfWrite(e.To),
				"every key is initially absent; session "+s.sessionName(e.To)+
					" "+s.describeWrite(e.To)+s.locationSuffix(e.To))
		case e.Kind == ReadsFrom && i+1 < len(edges) && edges[i+1].To != last:
			write := edges[i+1].To
			add(s.shortLabelOfWrite(e.From), s.shortLabelOfWrite(write),
				"session "+s.sessionName(write)+" had read "+s.formatWriteAsNoun(e.From)+s.locationSuffix(e.To)+
					" when it "+s.describeWrite(write)+s.locationSuffix(write))
			i++
		case e.Kind == ReadsFrom:
			add(s.shortLabelOfWrite(e.From), s.sessionName(e.To), s.sessionName(e.To)+
				" read it"+s.locationPhrase(e.To, "from"))
		case e.Kind == Conflict:
			add(s.shortLabelOfWrite(e.From), s.shortLabelOfWrite(e.To),
				"session "+s.sessionName(e.Read)+" read "+s.formatWriteAsNoun(e.To)+s.locationSuffix(e.Read)+
					" when it had seen "+s.formatWriteAsNoun(e.From)+":")
			arrows = append(arrows, s.explainEdges(e.Past, e.Read, indent+2)...)
		case e.To == last:
			if s.history.Operations[e.From].Kind != Read {
				add(s.shortLabelOfWrite(e.From), s.sessionName(e.To),
					s.sessionName(e.To)+" "+s.describeWriteWithPronoun(e.From)+" itself"+s.locationPhrase(e.From, "at"))
			}
			add(s.sessionName(e.To), s.sessionName(e.To), s.describeResponse(last))
		default:
			add(s.shortLabelOfWrite(e.From), s.shortLabelOfWrite(e.To),
				"session "+s.sessionName(e.From)+" "+s.describeWrite(e.From)+s.locationSuffix(e.From)+
					" before it "+s.describeWrite(e.To)+s.locationSuffix(e.To))
		}
	}
	return arrows
}

// describeResponse describes what read r, the last operation on the path of a witness, returned.
func (s operationFormatter) describeResponse(r int) string {
	op := s.history.Operations[r]
	who := "the read"
	if op.Node != "" {
		who = escapeUnprintable(op.Node)
	}
	what := "nothing"
	if op.Version != "" {
		what = "version " + truncateText(op.Version)
		if op.Value != "" {
			what = truncateText(op.Value)
		}
	}
	text := who + " returned " + what
	if instant := s.formatOperationTime(r); instant != "" {
		text += " at " + instant
	}
	for _, remark := range []string{s.formatSourceLine(r), escapeUnprintable(op.Note)} {
		if remark != "" {
			text += ": " + remark
		}
	}
	return text
}

// describeWriteWithPronoun returns the verb phrase for a write that the same line has already named, such as "wrote
// it".
func (s operationFormatter) describeWriteWithPronoun(i int) string {
	if op := s.history.Operations[i]; op.Kind == Delete {
		return "deleted " + truncateText(op.Key)
	}
	return "wrote it"
}

// writeExplanationArrows writes one line for each edge, in aligned columns.
func writeExplanationArrows(b *strings.Builder, arrows []explanationArrow) {
	left, right := 0, 0
	for _, a := range arrows {
		left = max(left, a.indent+utf8.RuneCountInString(a.from))
		right = max(right, utf8.RuneCountInString(a.to))
	}
	for _, a := range arrows {
		fmt.Fprintf(b, "    %-*s → %-*s   %s\n", left, strings.Repeat(" ", a.indent)+a.from, right, a.to, a.why)
	}
}
