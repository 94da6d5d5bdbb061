package judgecmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
)

const (
	// absentVersion stands for the absence of a key that has an initial value.
	absentVersion = "(absent)"

	initialValuesRemark = `with --initial, explanations call the initial value "nothing", and a write of it a deletion`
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
	case named:
		f.byKey[key] = value
	default:
		f.all = text
	}
	return nil
}

// apply rewrites a history for the checker, in which every key starts absent. It exchanges the names of two states of
// each register, its initial value and its absence, which does not affect any verdict.
func (f *initialFlag) apply(h checker.History) error {
	for i := 0; f.byKey != nil && i < len(h.Operations); i++ {
		op := &h.Operations[i]
		initial := cmp.Or(f.byKey[op.Key], f.all)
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
		case op.Kind == checker.Swap && op.Version == initial && op.Outcome < checker.Failed:
			problem = "a swap back to the initial value"
		case op.Kind == checker.Swap:
			op.Expected = exchange(op.Expected)
		case op.Kind == checker.Write && op.Version == initial:
			op.Kind, op.Version = checker.Delete, ""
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
	return nil
}
