package judgecmd

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

const (
	// absentVersion stands for the absence of a key that has an initial value.
	absentVersion = "(absent)"

	initialValuesRemark = `with --initial, explanations call the initial value "nothing", a write of it a deletion, ` +
		`and a missing key "` + absentVersion + `"`
)

// initialFlag is the value of --initial, which may be repeated.
type initialFlag struct {
	all   string
	byKey map[string]string // nil unless the flag is set
}

func (*initialFlag) Type() string   { return "value" }
func (*initialFlag) String() string { return "" }

func (f *initialFlag) Set(text string) error {
	if f.byKey == nil {
		f.byKey = make(map[string]string)
	}
	switch key, value, named := strings.Cut(text, "="); {
	case text == "" || named && value == "":
		return errors.New("the value must not be empty; use a value such as 0 for all keys, or x=10 for one")
	case strings.Contains(value, ",") && strings.Contains(value, "="):
		return errors.New("it takes one key; repeat the flag, as in --initial x=0 --initial y=0")
	case named:
		f.byKey[key] = value
	default:
		f.all = text
	}
	return nil
}

// spellings returns the forms that text may have in a history: the readers drop the colon of a keyword, and trailing
// zeros of a JSON number.
func spellings(text string) []string {
	number := regexp.MustCompile(`^(-?\d+)(?:\.0+|(\.\d*[1-9])0+)$`).ReplaceAllString(text, "$1$2")
	return []string{text, strings.TrimPrefix(text, ":"), number}
}

// matcher returns a function that reports whether a nonempty version is the initial value of a key, in any spelling.
func (f *initialFlag) matcher() func(key, version string) bool {
	all, byKey := spellings(f.all), make(map[string][]string)
	for key, value := range f.byKey {
		for _, s := range spellings(key) {
			byKey[s] = append(byKey[s], spellings(value)...)
		}
	}
	return func(key, version string) bool {
		return slices.Contains(byKey[key], version) || byKey[key] == nil && slices.Contains(all, version)
	}
}

// resolve returns the initial values as a history spells them. It adds a warning for each key and value that the
// history lacks.
func (f *initialFlag) resolve(l *loadedHistory) initialFlag {
	var unused []string
	spell := func(what, text string, has func(*checker.Operation, string) bool) string {
		for _, s := range spellings(text) {
			if text == "" || s != "" && anyOperation(l.history, func(op *checker.Operation) bool { return has(op, s) }) {
				return s
			}
		}
		unused = append(unused, fmt.Sprintf("no operation has the %s %.40q of --initial", what, text))
		return text
	}
	hasKey := func(op *checker.Operation, s string) bool { return op.Key == s }
	hasValue := func(op *checker.Operation, s string) bool { return op.Version == s || op.Expected == s }
	resolved := initialFlag{all: spell("value", f.all, hasValue), byKey: make(map[string]string)}
	for key, value := range f.byKey {
		resolved.byKey[spell("key", key, hasKey)] = spell("value", value, hasValue)
	}
	slices.Sort(unused)
	l.remarks = append(l.remarks, slices.Compact(unused)...)
	return resolved
}

// apply rewrites a history for the checker, in which every key starts absent. It exchanges the names of two states of
// each register, its initial value and its absence, which does not affect any verdict.
func (f *initialFlag) apply(l *loadedHistory) error {
	if f.byKey == nil {
		return nil
	}
	if spellingOfAbsence(l.format) == "" {
		return fmt.Errorf("the format %s defines its own initial values; remove --initial", l.format)
	}
	h, values := &l.history, f.resolve(l)
	var resets []int // the swaps back to the initial value
	for i := range h.Operations {
		op := &h.Operations[i]
		initial := cmp.Or(values.byKey[op.Key], values.all)
		exchange := func(version string) string {
			if version == initial {
				return ""
			}
			return cmp.Or(version, absentVersion)
		}
		problem := ""
		switch {
		case initial == "":
		case op.Kind == checker.Append || op.Kind == checker.ReadList:
			problem = "lists"
		case op.Kind == checker.Read:
			op.Version = exchange(op.Version)
		case h.Exact && op.Version == initial && op.Outcome < checker.Failed:
			problem = "a write of the initial version with --exact"
		case op.Kind == checker.Swap:
			if op.Expected = exchange(op.Expected); op.Version == initial && op.Outcome < checker.Failed {
				resets = append(resets, i)
			}
		case op.Kind == checker.Write && op.Version == initial:
			convertToDeletion(op)
		case op.Kind == checker.Delete && op.Version == "":
			op.Kind, op.Version = checker.Write, absentVersion
		case op.Kind == checker.Delete && !h.Exact:
			problem = "a deletion with a version, except with --exact"
		}
		if problem != "" {
			return fmt.Errorf("line %d: --initial does not support %s; record the initial write of %.40q in the history",
				op.Line, problem, op.Key)
		}
	}
	if resets != nil {
		h.Operations = withDeletionsAfter(h.Operations, resets)
		l.remarks = append(l.remarks, "each swap to the initial value is checked as two operations: the swap and a deletion")
	}
	return nil
}

// convertToDeletion turns a write of the initial value into a deletion. One of unknown outcome keeps its version, since
// it could otherwise have created any version.
func convertToDeletion(op *checker.Operation) {
	if op.Kind = checker.Delete; op.Outcome != checker.Indeterminate {
		op.Version = ""
	}
}

// withDeletionsAfter returns ops with a deletion after each of the given swaps, in the same transaction. A swap alone
// cannot make its key absent.
func withDeletionsAfter(ops []checker.Operation, swaps []int) []checker.Operation {
	used := map[int]bool{0: true}
	for i := range ops {
		used[ops[i].Transaction] = true
	}
	all, number := make([]checker.Operation, 0, len(ops)+len(swaps)), 0
	for i, op := range ops {
		if len(swaps) > 0 && swaps[0] == i {
			for used[number] {
				number++
			}
			op.Transaction, used[number] = cmp.Or(op.Transaction, number), true
			all, swaps = append(all, op), swaps[1:]
			op.Expected, op.Value = "", ""
			convertToDeletion(&op)
		}
		all = append(all, op)
	}
	return all
}
