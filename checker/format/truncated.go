package format

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// These errors describe an input that may or may not be truncated. They are returned only if Reader.AllowTruncated was
// called, since a complete file may end in the same way.
var (
	errUnterminated              = fmt.Errorf("%w, apparently: its last line has no newline", ErrTruncated)
	errMaybeTruncatedTransaction = fmt.Errorf("%w, apparently: nothing marks the end of its last transaction",
		ErrTruncated)
)

// tolerateTruncation turns a truncation error into a warning if AllowTruncated was called, and reports whether it did.
func (o *parserOutput) tolerateTruncation(err error) bool {
	if !o.allowTruncated || !errors.Is(err, ErrTruncated) {
		return false
	}
	o.cut = true
	o.warn(err.Error() + "; only complete records are read")
	if !o.whole {
		o.warn("a read whose write was truncated will look like a read of a value that was never written")
	}
	return true
}

// warnMissingFinalNewline warns that the last line has no newline and may have been truncated, even though it parsed
// successfully.
func (o *parserOutput) warnMissingFinalNewline(line int) {
	o.warn(fmt.Sprintf("line %d has no newline; if the file was truncated, that line may be incomplete", line))
}

// dropUnfinishedTransaction discards the unfinished transaction.
func (o *parserOutput) dropUnfinishedTransaction() { o.ops, o.held = o.ops[:len(o.ops)-o.held], 0 }

// dropReadsWithoutWrites removes the reads whose writes may have been lost to truncation, since they would look like
// reads of values that were never written. A read with a token still orders other operations, so it becomes a read of
// an unused key instead. So does a read that may separate two transactions with the same number.
func (o *parserOutput) dropReadsWithoutWrites() {
	written := make(map[[2]string]bool) // by key and version, or by key and value
	unusedKey := "(ignored)"
	for slices.ContainsFunc(o.ops, func(op checker.Operation) bool { return op.Key == unusedKey }) {
		unusedKey += "'"
	}
	for i := range o.ops {
		if op := &o.ops[i]; op.Kind.Writes() {
			written[[2]string{op.Key, op.Version}] = true
			if op.Version == "" {
				written[[2]string{op.Key, op.Value}] = true
			}
		}
	}
	lost := func(key, version string) bool {
		return version != "" && !written[[2]string{key, version}] && (o.isInitial == nil || !o.isInitial(key, version))
	}
	const remark = "ignored, since the matching write may have been truncated"
	for i := range o.ops {
		if op := &o.ops[i]; op.Kind == checker.Swap && op.Outcome != checker.Unmet && lost(op.Key, op.Expected) {
			op.Kind, op.Expected = checker.Write, ""
			o.addCountedWarning("read", remark)
		}
	}
	kept, mayMerge := o.ops[:0], reusesTransactionNumbers(o.ops)
	for _, op := range o.ops {
		orphan := op.Kind == checker.Read && lost(op.Key, op.Version) && (op.Value == "" || !written[[2]string{op.Key, op.Value}])
		for element := range op.List.All() {
			orphan = orphan || lost(op.Key, element)
		}
		if orphan {
			o.addCountedWarning("read", remark)
			if op.Token == "" && op.After == "" && !mayMerge {
				continue
			}
			op.Kind, op.Key, op.Version, op.Value = checker.Read, unusedKey, "", ""
			op.List, op.Stamp = checker.List{}, checker.Stamp{}
		}
		kept = append(kept, op)
	}
	o.ops = kept
}

// reusesTransactionNumbers reports whether a session has two transactions with the same number, as JSON lines allow.
func reusesTransactionNumbers(ops []checker.Operation) bool {
	latest, seen := make(map[int]int), make(map[[2]int]bool)
	for i := range ops {
		op := &ops[i]
		if id := [2]int{op.Session, op.Transaction}; op.Transaction != 0 && op.Transaction != latest[op.Session] {
			if seen[id] {
				return true
			}
			seen[id] = true
		}
		latest[op.Session] = op.Transaction
	}
	return false
}
