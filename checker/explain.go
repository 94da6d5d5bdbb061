package checker

import (
	"cmp"
	"errors"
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
	if v.foreign(h) {
		return ErrForeign
	}
	var b strings.Builder
	subject := v.Level.subject(h)
	switch v.Status {
	case Holds:
		b.WriteString(subject + " holds: " + h.size() + "\n")
	case Violated:
		b.WriteString(subject + " is violated")
		if v.Guarantee != 0 && v.Guarantee.String() != subject {
			b.WriteString(": " + v.Guarantee.String())
		}
		b.WriteString("\n\n")
		v.explainViolation(&b, h)
	case Undecided:
		b.WriteString(subject + " is undecided: " + cmp.Or(v.Reason, "nothing was checked") + "\n")
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// subject returns the name of the level as the subject of a sentence about h.
func (l Level) subject(h History) string {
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
		b.WriteString(indented(v.Story))
	case v.Rule == ThinAirRead || v.isPlain(h):
		v.explainPlain(b, newDescriber(h, v.mentioned()))
	default:
		v.explainTransactions(b, h)
	}
	if v.Guessed {
		b.WriteString("  Other writes also match these reads, and each of them leads to a violation too.\n")
	}
}

// foreign reports whether the verdict cannot belong to h.
func (v Verdict) foreign(h History) bool {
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
	return len(v.Edges) == 0 || slices.ContainsFunc(v.Edges, unfounded) || slices.ContainsFunc(v.mentioned(), outside)
}

// arrow is one line of an explanation: from precedes to, for the reason why.
type arrow struct {
	from, to, why string
	indent        int
}

func (v Verdict) explainPlain(b *strings.Builder, s describer) {
	switch v.Rule {
	case ThinAirRead:
		explainThinAir(b, s, v.Read)
		return
	case CyclicCO:
		b.WriteString("  an operation precedes itself; each arrow follows from session order or from a read:\n")
	case CyclicCF:
		b.WriteString("  no order of the writes satisfies every session: each must precede the next, which forms a cycle:\n")
	default:
		b.WriteString("  " + v.summary(s) + ":\n")
	}
	writeArrows(b, s.arrows(v.Edges, v.Read, 0))
}

// summary returns a one-sentence description of a stale read.
func (v Verdict) summary(s describer) string {
	op := s.history.Operations[v.Read]
	read := s.assignment(op.Key, v.Stale) + s.from(v.Read)
	replaced := s.noun(v.Newer) + " replaced " + s.noun(v.Stale)
	if v.Stale == None {
		replaced = s.noun(v.Newer) + " had been written before"
		if s.history.Operations[v.Newer].Kind == Delete {
			replaced = "it had been written and deleted before"
		}
	}
	session := "session " + s.name(v.Read)
	switch v.Guarantee {
	case ReadYourWrites:
		did := "wrote " + s.assignment(op.Key, v.Newer)
		if s.history.Operations[v.Newer].Kind == Delete {
			did = "deleted " + clip(op.Key)
		}
		return session + " " + did + s.at(v.Newer) + " and later read " + read + ", although " + replaced
	case MonotonicReads:
		first := v.Edges[len(v.Edges)-1].From
		return session + " read " + s.assignment(op.Key, v.Newer) + s.from(first) + " and later " + read + ", although " + replaced
	case MonotonicWrites:
		later := v.Edges[len(v.Edges)-2].From
		return session + " read " + read + ", although it had seen " + s.noun(later) + ", which session " + s.name(later) +
			" wrote after " + s.noun(v.Newer) + ", and " + replaced
	default:
	}
	later := v.Edges[len(v.Edges)-2].From
	return session + " read " + read + ", although it had seen " + s.noun(later) + ", which causally depends on " +
		s.noun(v.Newer) + ", and " + replaced
}

func explainThinAir(b *strings.Builder, s describer, r int) {
	op := s.history.Operations[r]
	value := ""
	if op.Value != "" {
		value = " = \"" + clip(op.Value) + "\""
	}
	b.WriteString("  session " + s.name(r) + " read " + clip(op.Key) + value + " (version " + clip(op.Version) + ")" +
		s.source(r, "from") + ", but no write of the history created this version\n")
	for i, other := range s.history.Operations {
		if other.Kind == Read || other.Key != op.Key {
			continue
		}
		switch {
		case other.Outcome == Failed && other.Version == op.Version:
			b.WriteString("    session " + s.name(i) + " sent it" + s.source(i, "to") + ", but that write failed\n")
		case other.Outcome == Indeterminate && other.Version == "":
			b.WriteString("    session " + s.name(i) + " sent a " + other.Kind.String() + " of " + clip(op.Key) + s.source(i, "to") +
				" whose outcome and version it never learned; if that is the one, record the version\n")
		}
	}
	if op.Note != "" {
		b.WriteString("    " + printable(op.Note) + "\n")
	}
}

// arrows converts edges to arrows. A read and the write that follows it become one arrow. last is the read at which
// the path ends, or None.
func (s describer) arrows(edges []Edge, last, indent int) []arrow {
	var arrows []arrow
	add := func(from, to, why string) {
		arrows = append(arrows, arrow{from: from, to: to, why: why, indent: indent})
	}
	for i := 0; i < len(edges); i++ {
		e := edges[i]
		switch {
		case e.Kind == Initial:
			add(s.label(None), s.label(e.To), "every key is initially absent; session "+s.name(e.To)+" "+s.wrote(e.To)+s.place(e.To))
		case e.Kind == ReadsFrom && i+1 < len(edges) && edges[i+1].To != last:
			write := edges[i+1].To
			add(s.label(e.From), s.label(write), "session "+s.name(write)+" had read "+s.noun(e.From)+s.place(e.To)+
				" when it "+s.wrote(write)+s.place(write))
			i++
		case e.Kind == ReadsFrom:
			add(s.label(e.From), s.name(e.To), s.name(e.To)+" read it"+s.source(e.To, "from"))
		case e.Kind == Conflict:
			add(s.label(e.From), s.label(e.To), "session "+s.name(e.Read)+" read "+s.noun(e.To)+s.place(e.Read)+
				" when it had seen "+s.noun(e.From)+":")
			arrows = append(arrows, s.arrows(e.Past, e.Read, indent+2)...)
		case e.To == last:
			if s.history.Operations[e.From].Kind != Read {
				add(s.label(e.From), s.name(e.To), s.name(e.To)+" "+s.did(e.From)+" itself"+s.source(e.From, "at"))
			}
			add(s.name(e.To), s.name(e.To), s.response(last))
		default:
			add(s.label(e.From), s.label(e.To), "session "+s.name(e.From)+" "+s.wrote(e.From)+s.place(e.From)+
				" before it "+s.wrote(e.To)+s.place(e.To))
		}
	}
	return arrows
}

// response describes the response to the final read r.
func (s describer) response(r int) string {
	op := s.history.Operations[r]
	who := "the read"
	if op.Node != "" {
		who = printable(op.Node)
	}
	what := "nothing"
	if op.Version != "" {
		what = "version " + clip(op.Version)
		if op.Value != "" {
			what = clip(op.Value)
		}
	}
	text := who + " returned " + what
	if instant := s.instant(r); instant != "" {
		text += " at " + instant
	}
	for _, remark := range []string{s.line(r), printable(op.Note)} {
		if remark != "" {
			text += ": " + remark
		}
	}
	return text
}

// did returns the verb phrase for a session's own write, which the arrow already names.
func (s describer) did(i int) string {
	if op := s.history.Operations[i]; op.Kind == Delete {
		return "deleted " + clip(op.Key)
	}
	return "wrote it"
}

// at returns " at " and the node of a write, or "" if the node is unknown.
func (s describer) at(i int) string {
	if node := s.history.Operations[i].Node; node != "" {
		return " at " + printable(node)
	}
	return ""
}

// writeArrows writes the arrows in aligned columns.
func writeArrows(b *strings.Builder, arrows []arrow) {
	left, right := 0, 0
	for _, a := range arrows {
		left = max(left, a.indent+utf8.RuneCountInString(a.from))
		right = max(right, utf8.RuneCountInString(a.to))
	}
	for _, a := range arrows {
		b.WriteString("    " + strings.Repeat(" ", a.indent) + a.from)
		pad(b, left-a.indent-utf8.RuneCountInString(a.from))
		b.WriteString(" → " + a.to)
		pad(b, right-utf8.RuneCountInString(a.to))
		b.WriteString("   " + a.why + "\n")
	}
}

func pad(b *strings.Builder, n int) {
	for range n {
		b.WriteByte(' ')
	}
}
