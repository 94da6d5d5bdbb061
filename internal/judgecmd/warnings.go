package judgecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/format"
)

const appendsNotRepeatedWarning = "--attempts does not repeat appends: a list that contains an element twice is still a violation"

// historyFeatures records which kinds of operations and fields occur in a history. It is computed in a single pass, and
// lets the command skip the checks for warnings that cannot apply.
type historyFeatures struct {
	acknowledged, appends, lists bool
	values, tokens               bool // a read has both a value and a version; a request has a token
	unknownReads                 bool // a transaction of unknown outcome has a read
}

func featuresOf(h checker.History) (t historyFeatures) {
	for i := range h.Operations {
		op := &h.Operations[i]
		t.acknowledged = t.acknowledged || op.Outcome == checker.Acknowledged
		t.appends = t.appends || op.Kind == checker.Append
		t.lists = t.lists || t.appends || op.Kind == checker.ReadList
		t.values = t.values || op.Value != "" && op.Kind == checker.Read
		t.tokens = t.tokens || op.After != ""
		t.unknownReads = t.unknownReads || op.Outcome == checker.Indeterminate && op.Transaction != 0 && !op.Kind.Writes()
	}
	return t
}

// warnings returns warnings about oddities in h that violate no consistency level, but suggest that the history was
// recorded incorrectly.
func (t historyFeatures) warnings(h checker.History) (remarks []string) {
	if !t.acknowledged {
		remarks = append(remarks, nothingAcknowledged)
	}
	if t.values {
		remarks = append(remarks, valueMismatchWarnings(h.Operations)...)
	}
	if t.tokens {
		remarks = append(remarks, unknownTokenWarnings(h.Operations)...)
	}
	return remarks
}

// valueMismatchWarnings warns about reads that return the same version as a write, but a different value.
func valueMismatchWarnings(ops []checker.Operation) []string {
	writes := make(map[[2]string]*checker.Operation) // nil if the writes of a version differ in their values
	for i := range ops {
		if op := &ops[i]; op.Kind.Writes() && op.Version != "" && op.Outcome < checker.Failed {
			id := [2]string{op.Key, op.Version}
			if other, known := writes[id]; !known {
				writes[id] = op
			} else if other != nil && other.Value != op.Value {
				writes[id] = nil
			}
		}
	}
	written := func(read *checker.Operation) *checker.Operation { return writes[[2]string{read.Key, read.Version}] }
	return warnAboutFirstMatch(ops, func(op *checker.Operation) bool {
		if op.Kind != checker.Read || op.Outcome != checker.Acknowledged || op.Value == "" {
			return false
		}
		w := written(op)
		return w != nil && w.Value != "" && w.Value != op.Value
	}, func(op *checker.Operation) string {
		w := written(op)
		return fmt.Sprintf("line %d reads version %.40q of %.40q with the value %.40q, "+
			"but line %d wrote it with %.40q; the verdict compares only versions",
			op.Line, op.Version, op.Key, op.Value, w.Line, w.Value)
	})
}

// unknownTokenWarnings warns about requests that carry a causal token that no response in the history returned.
func unknownTokenWarnings(ops []checker.Operation) []string {
	got := make(map[string]bool)
	for i := range ops {
		if ops[i].Outcome == checker.Acknowledged {
			got[ops[i].Token] = true
		}
	}
	return warnAboutFirstMatch(ops, func(op *checker.Operation) bool { return op.After != "" && !got[op.After] },
		func(op *checker.Operation) string {
			return fmt.Sprintf("line %d comes after the token %.40q, which no acknowledged operation got, "+
				"so the token is ignored", op.Line, op.After)
		})
}

// warnAboutFirstMatch returns one warning that describes the first operation for which matches is true, and says how
// many more there are. It returns nil if no operation matches.
func warnAboutFirstMatch(
	ops []checker.Operation, matches func(*checker.Operation) bool, describe func(*checker.Operation) string,
) []string {
	var remarks []string
	others := 0
	for i := range ops {
		switch {
		case !matches(&ops[i]):
		case remarks == nil:
			remarks = []string{describe(&ops[i])}
		default:
			others++
		}
	}
	if others > 0 {
		remarks[0] += fmt.Sprintf(" (and %d more of this kind)", others)
	}
	return remarks
}

// spellingOfAbsence returns how a format records a read of an absent key, or "" if it has initial values instead.
func spellingOfAbsence(f format.Format) string {
	return map[format.Format]string{
		format.Text: "-", format.JSONLines: "null without quotes", format.JepsenJSON: "null without quotes",
		format.EDN: "nil", format.JepsenLog: "nil",
	}[f]
}

// initialStateHint detects a violation caused by a read of a version that no operation wrote. That may be the key's
// initial state, so it returns a warning that shows how to declare it.
func (r *checkResult) initialStateHint() []string {
	nothing := spellingOfAbsence(r.format)
	for _, v := range r.report.Verdicts {
		unwritten := v.Rule == checker.ThinAirRead || strings.HasPrefix(v.Story, "garbage-read") ||
			v.Rule == checker.NotLinearizable
		if v.Read == checker.None && len(v.Witness) == 1 {
			v.Read = v.Witness[0]
		}
		if !unwritten || v.Read == checker.None {
			continue
		}
		op := &r.history.Operations[v.Read]
		found := op.Version
		if op.Kind == checker.Swap {
			found = op.Expected
		}
		written := func(version string) bool {
			return version != "" && anyOperation(r.history, func(w *checker.Operation) bool {
				return w.Kind.Writes() && w.Key == op.Key && w.Version == version
			})
		}
		switch {
		case nothing == "" || found == "" || written(found):
		case written(`"`+found+`"`) || written(strings.Trim(found, `"`)):
			return []string{fmt.Sprintf(`line %d reads a value of another type than was written; 4 and "4" differ`, op.Line)}
		case !slices.Contains([]string{"null", "nil", "none"}, strings.ToLower(found)):
			return []string{fmt.Sprintf("no operation writes %.40q to %.40q; if that is the key's initial value, "+
				"declare it with --initial", found, op.Key)}
		default:
			return []string{fmt.Sprintf("line %d reads %q, which is an ordinary version; "+
				"if it means the initial state, write %s instead", op.Line, found, nothing)}
		}
	}
	return nil
}
