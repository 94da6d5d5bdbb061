package checker

import (
	"slices"
	"strings"
)

// transactionExplainer explains a witness that involves transactions, swaps, lists or tokens. It lists the
// transactions as T1, T2, … and then the edges between them.
type transactionExplainer struct {
	operationFormatter
	names map[int]string // by operation: the name of its transaction
}

// hasOnlyStandaloneOperations reports whether the witness has only standalone reads, writes and deletions.
func (v Verdict) hasOnlyStandaloneOperations(h History) bool {
	var plain func(e Edge) bool
	plain = func(e Edge) bool {
		return e.Kind <= Initial && !slices.ContainsFunc(e.Past, func(p Edge) bool { return !plain(p) })
	}
	return v.Rule <= CyclicCF && plain(Edge{Past: v.Edges}) &&
		!slices.ContainsFunc(v.mentionedOperations(), func(i int) bool {
			return h.Operations[i].Kind > Delete || len(h.transactionOf(i)) > 1
		})
}

// transactionOf returns the operations of the transaction that an operation belongs to.
func (h History) transactionOf(operation int) []int {
	all, op := []int{operation}, &h.Operations[operation]
	for _, step := range []int{-1, 1} {
		for i := operation + step; op.Transaction != 0 && i >= 0 && i < len(h.Operations); i += step {
			if other := &h.Operations[i]; other.Session == op.Session {
				if other.Transaction != op.Transaction {
					break
				}
				all = append(all, i)
			}
		}
	}
	return sortedUniqueOperations(all)
}

func (v Verdict) shownOperations() []int {
	if v.Guessed {
		v.Witness = nil // the witness also covers the other possible writes, which are not shown
	}
	return v.mentionedOperations()
}

// LabeledTransactions returns the operations of the transactions that Explain calls T1, T2, and so on. h must be the
// history that was checked.
func (v Verdict) LabeledTransactions(h History) (groups [][]int) {
	if v.Status != Violated || v.Story != "" || v.Rule == ThinAirRead || v.isForOtherHistory(h) ||
		v.hasOnlyStandaloneOperations(h) {
		return v.labeled
	}
	grouped := make(map[int]bool)
	for _, i := range v.shownOperations() {
		if !grouped[i] {
			groups = append(groups, h.transactionOf(i))
			for _, member := range groups[len(groups)-1] {
				grouped[member] = true
			}
		}
	}
	return groups
}

func (v Verdict) explainTransactions(b *strings.Builder, h History) {
	t := transactionExplainer{operationFormatter: newOperationFormatter(h, nil), names: make(map[int]string)}
	mentioned, groups := v.shownOperations(), v.LabeledTransactions(h)
	for n, group := range groups {
		for _, member := range group {
			t.names[member] = "T" + formatInt(int64(n+1))
		}
	}
	b.WriteString("  " + t.violationSummary(v) + ":\n")
	for _, group := range groups {
		b.WriteString("    " + t.names[group[0]] + "  " + t.describeTransaction(group, mentioned) + "\n")
	}
	b.WriteString("\n")
	writeExplanationArrows(b, t.explainEdges(v.Edges, 0))
}

func (t transactionExplainer) violationSummary(v Verdict) string {
	switch {
	case v.Rule == CyclicCO && len(v.Edges) == 1:
		return t.names[v.Edges[0].To] + " read one of its own later writes"
	case v.Rule == CyclicCO:
		return "each of these must precede the next, and the last must precede the first"
	case v.Guarantee == FracturedRead && v.Rule == CyclicCF:
		return t.names[v.Edges[len(v.Edges)-1].Read] + " saw only part of another transaction, in any order of the writes"
	case v.Guarantee == NonRepeatableRead && v.Rule == CyclicCF:
		return t.names[v.Edges[len(v.Edges)-1].Read] + " read one key twice, and got two versions"
	case v.Rule == CyclicCF:
		return "no order of the writes satisfies all reads"
	case v.Rule == CyclicHB:
		return "no order of the writes satisfies the reads of session " + t.sessionName(v.Edges[len(v.Edges)-1].Read)
	}
	return t.names[v.Read] + " " + t.describeOperation(v.Read) + ", although it had to see that " + t.names[v.Newer] +
		" " + t.describeOperation(v.Newer)
}

// describeTransaction describes a transaction: in full if it is short, otherwise only the mentioned operations.
func (t transactionExplainer) describeTransaction(group, mentioned []int) string {
	var parts []string
	for _, i := range group {
		if _, found := slices.BinarySearch(mentioned, i); found || len(group) <= 4 {
			if op := t.history.Operations[i]; op.Kind.Writes() || op.Outcome == Acknowledged {
				parts = append(parts, t.describeOperation(i))
			}
		} else if len(parts) == 0 || parts[len(parts)-1] != "…" {
			parts = append(parts, "…")
		}
	}
	text := "session " + t.sessionName(group[0]) + t.locationSuffix(group[0]) + " " + strings.Join(parts, ", ")
	if t.history.Operations[group[0]].Outcome == Indeterminate {
		text += ", without learning the outcome"
	}
	return text
}

func (t transactionExplainer) explainEdges(edges []Edge, indent int) (arrows []explanationArrow) {
	for _, e := range edges {
		from := t.names[e.From]
		if e.From == None {
			from = "nothing"
		}
		arrows = append(arrows, explanationArrow{from: from, to: t.names[e.To], why: t.edgeReason(e), indent: indent})
		arrows = append(arrows, t.explainEdges(e.Past, indent+2)...)
	}
	return arrows
}

func (t transactionExplainer) edgeReason(e Edge) string {
	from, to := t.names[e.From], t.names[e.To]
	switch e.Kind {
	case Initial:
		return "every key is initially absent; " + to + " " + t.describeOperation(e.To)
	case SessionOrder:
		return "session " + t.sessionName(e.To) + " ran them in this order"
	case Handed:
		return to + " was sent with the token that " + from + " got"
	case ListOrder:
		order := "shows " + t.writtenContent(e.From) + " before "
		if !slices.Contains(slices.Collect(t.history.Operations[e.Read].List.All()), t.history.Operations[e.To].Version) {
			order = "has " + t.writtenContent(e.From) + ", and not yet "
		}
		return "the list " + truncateText(t.history.Operations[e.To].Key) + " that " + t.names[e.Read] + " read " +
			order + t.writtenContent(e.To)
	case Conflict:
		return "both wrote " + truncateText(e.Key) + "; " + t.names[e.Read] + " read it from " + to +
			" when it had to see " + from + ":"
	case ReadsFrom, Missed, RealTime:
	}
	return to + " saw that " + from + " " + t.describeOperation(e.From) + t.locationPhrase(e.To, "from")
}
