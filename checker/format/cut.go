package format

import (
	"errors"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// These are found only if cuts are accepted, since a whole file may end in the same way.
var (
	errUnterminated = fmt.Errorf("%w, or the last line lacks its line end", ErrCut)
	errLast         = fmt.Errorf("%w, or the last transaction ends here", ErrCut)
)

// tolerateTruncation turns the error for a cut into a remark, if cuts are accepted.
func (o *output) tolerateTruncation(err error) bool {
	if !o.acceptCut || !errors.Is(err, ErrCut) {
		return false
	}
	o.cut = true
	o.warn(err.Error() + "; only what is surely whole is read")
	if !o.whole {
		o.warn("a read of a write that the cut took looks like a read out of thin air")
	}
	return true
}

// warnUnterminated remarks on a last line without a line end that would also make sense if it were cut.
func (o *output) warnUnterminated(line int) {
	o.warn(fmt.Sprintf("line %d has no line end; if the file was cut off, that line may be half there", line))
}

// dropHeld forgets the transaction that has not ended.
func (o *output) dropHeld() { o.ops, o.held = o.ops[:len(o.ops)-o.held], 0 }

// dropOrphans leaves out the reads whose writes the cut may have taken: they would look like reads
// out of thin air.
func (o *output) dropOrphans() {
	written := make(map[[2]string]bool) // by key and version, or by key and value
	for i := range o.ops {
		if op := &o.ops[i]; op.Kind.Writes() {
			written[[2]string{op.Key, op.Version}] = true
			if op.Version == "" {
				written[[2]string{op.Key, op.Value}] = true
			}
		}
	}
	lost := func(key, version string) bool { return version != "" && !written[[2]string{key, version}] }
	const remark = "left out, for the cut may have taken the write"
	for i := range o.ops {
		if op := &o.ops[i]; op.Kind == checker.Swap && op.Outcome != checker.Unmet && lost(op.Key, op.Expected) {
			op.Kind, op.Expected = checker.Write, ""
			o.count("read", remark)
		}
	}
	o.ops = slices.DeleteFunc(o.ops, func(op checker.Operation) bool {
		orphan := op.Kind == checker.Read && lost(op.Key, op.Version) && (op.Value == "" || lost(op.Key, op.Value))
		for element := range op.List.All() {
			orphan = orphan || lost(op.Key, element)
		}
		if orphan {
			o.count("read", remark)
		}
		return orphan
	})
}
