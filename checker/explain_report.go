package checker

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Explain writes a description of the report. With several levels, it begins with a line for each and the strongest
// levels that hold. Then it explains the violations of the weakest levels, and the anomalies. h must be the history
// that was checked. The error is ErrForeign or the writer's error.
func (r Report) Explain(w io.Writer, h History) error {
	var b strings.Builder
	if len(r.Verdicts) != 1 {
		r.writeLevelTable(&b, h)
	}
	var told []Verdict
	for _, v := range r.Verdicts {
		if len(r.Verdicts) > 1 && (v.Status != Violated || slices.ContainsFunc(told, v.isExplainedBy)) {
			continue
		}
		if v.Level == RepeatableRead && r.Verdict(Serializable).Status == Violated {
			continue // they are equal, and many databases mean a weaker level by this name
		}
		if b.Len() > 0 {
			b.WriteString("\n")
		}
		if err := v.Explain(&b, h); err != nil {
			return err
		}
		told = append(told, v)
	}
	r.explainAnomalies(&b, h, told)
	_, err := io.WriteString(w, b.String())
	return err
}

// isExplainedBy reports whether the violation v needs no explanation of its own, because other violates a weaker level
// or its witness contains that of v.
func (v Verdict) isExplainedBy(other Verdict) bool {
	return v.Level.Implies(other.Level) || other.showsAll(v.Witness)
}

// showsAll reports whether the witness contains all of the operations.
func (v Verdict) showsAll(operations []int) bool {
	return !slices.ContainsFunc(operations, func(i int) bool {
		_, found := slices.BinarySearch(v.Witness, i)
		return !found
	})
}

func (r Report) writeLevelTable(b *strings.Builder, h History) {
	width := len(LevelWritesFollowReads.String())
	for _, v := range slices.Concat(r.Verdicts, r.Skipped) {
		width = max(width, len(v.Level.String()))
	}
	for _, v := range r.Verdicts {
		status, name := v.Status.String(), ""
		switch {
		case v.Status == Undecided:
			status += ": " + v.Reason
		case v.Rule == NotLinearizable:
			name = "no real-time order"
		case v.Rule == Anomalous:
			name, _, _ = strings.Cut(v.Story, ":")
		case v.Status == Violated && v.Guarantee != 0 && v.Guarantee.String() != v.Level.String():
			name = v.Guarantee.String()
		}
		fmt.Fprintf(b, "%-*s  %s%s\n", width, v.Level, status, v.nameSuffix(name, h))
	}
	for _, v := range r.Skipped {
		fmt.Fprintf(b, "%-*s  skipped: %s\n", width, v.Level, v.Reason)
	}
	var names []string
	for _, level := range r.Strongest() {
		names = append(names, level.String())
	}
	switch operations := h.formatOperationCount(); len(names) {
	case 0:
		b.WriteString("\n" + operations + "; none of these levels is known to hold\n")
	case 1:
		b.WriteString("\n" + operations + "; the strongest level that holds: " + names[0] + "\n")
	default:
		b.WriteString("\n" + operations + "; the strongest levels that hold: " + strings.Join(names, ", ") + "\n")
	}
}

// explainAnomalies explains the further anomalies that violate the levels in told, which have been explained. It only
// names the others.
func (r Report) explainAnomalies(b *strings.Builder, h History, told []Verdict) {
	var others []string
	for _, a := range r.Anomalies {
		switch {
		case slices.ContainsFunc(told, func(v Verdict) bool { return v.Story == a.Story }):
		case slices.ContainsFunc(told, func(v Verdict) bool { return v.Rule == Anomalous && v.Level.Implies(a.weakest) }):
			b.WriteString("\n" + strings.TrimRight(a.Story, "\n") + "\n")
			if a.Count > 1 {
				b.WriteString("  The history has " + formatInt(int64(a.Count-1)) + " more of this kind.\n")
			}
		case a.Name == "internal" && h.hasNonRepeatableRead(a.Witness, 2):
			others = append(others, a.Name+" ("+formatInt(int64(a.Count))+", including "+NonRepeatableRead.String()+")")
		default:
			others = append(others, a.Name+" ("+formatInt(int64(a.Count))+")")
		}
	}
	heading := "other anomalies"
	if r.Status() == Holds {
		heading = "anomalies that only other levels forbid"
	}
	if others != nil {
		b.WriteString("\n" + heading + ": " + strings.Join(others, ", ") + "\n")
	}
}

// indentLines indents each non-empty line by two spaces.
func indentLines(text string) string {
	var b strings.Builder
	for line := range strings.Lines(strings.TrimRight(text, "\n") + "\n") {
		if line != "\n" {
			b.WriteString("  ")
		}
		b.WriteString(line)
	}
	return b.String()
}
