package linear

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/checker/internal/unversioned"
)

// unversionedWrites tracks the writes whose version the client never learned. It is empty if the history is Exact.
type unversionedWrites struct {
	tables map[string]*unversioned.Table // by key
	named  map[[2]string]bool            // by key and version: the other writes of those keys
}

// versionAndValueRead returns the version that a read or swap found, and its value if known.
func versionAndValueRead(op *checker.Operation) (version, value string) {
	switch op.Kind {
	case checker.Read:
		return op.Version, op.Value
	case checker.Swap:
		return op.Expected, ""
	default:
		return "", ""
	}
}

func newUnversionedWrites(h checker.History) *unversionedWrites {
	u := &unversionedWrites{tables: make(map[string]*unversioned.Table), named: make(map[[2]string]bool)}
	for i := range h.Operations {
		op := &h.Operations[i]
		if !h.Exact && op.Outcome == checker.Indeterminate && op.Kind.Writes() && op.Version == "" {
			u.tables[op.Key] = u.tables[op.Key].WithWrite(int32(i), op.Value, op.Kind == checker.Delete)
		}
	}
	if len(u.tables) == 0 {
		return u
	}
	for i := range h.Operations {
		if op := &h.Operations[i]; op.Kind.Writes() && op.Outcome <= checker.Indeterminate && u.tables[op.Key] != nil {
			u.named[[2]string{op.Key, op.Version}] = true
		}
	}
	for i := range h.Operations {
		if op := &h.Operations[i]; op.Outcome == checker.Acknowledged && u.readsUnknownVersion(op) {
			version, value := versionAndValueRead(op)
			u.tables[op.Key].AddRead(int32(i), version, value)
		}
	}
	return u
}

// readsUnknownVersion reports whether op read a version that no write has, from a key that has writes whose version was
// not recorded.
func (u *unversionedWrites) readsUnknownVersion(op *checker.Operation) bool {
	version, _ := versionAndValueRead(op)
	return version != "" && u.tables[op.Key] != nil && !u.named[[2]string{op.Key, version}]
}

// matchRead matches an operation against the writes without a version. Value is set only if some of them match.
func (u *unversionedWrites) matchRead(op *checker.Operation) (m unversioned.Match) {
	if u.readsUnknownVersion(op) {
		if m = u.tables[op.Key].Match(versionAndValueRead(op)); m.Writes == nil {
			m.Value = ""
		}
	}
	return m
}

// adjustForReadsWithUnknownSource adjusts a verdict that was reached while ignoring the reads whose write cannot be
// determined. If there is such a read, a verdict that holds becomes undecided.
func (t *timeline) adjustForReadsWithUnknownSource(v checker.Verdict) checker.Verdict {
	for _, i := range v.Witness {
		if op := &t.history.Operations[i]; op.Outcome == checker.Acknowledged && t.unversioned.matchRead(op).Shortage != nil {
			v.Story += "\n  There are too few writes of unknown outcome for the versions of " + quoteTruncated(op.Key) +
				" that were read and that no write has."
			break
		}
	}
	for i := 0; v.OK() && i < len(t.history.Operations); i++ {
		op := &t.history.Operations[i]
		if m := t.unversioned.matchRead(op); m.Suspects != nil && observesOrChangesData(op) &&
			op.Outcome != checker.Unmet {
			version, _ := versionAndValueRead(op)
			return undecidedVerdict(fmt.Sprintf("cannot determine whether version %s of %s (%s) was created by the write of "+
				"unknown outcome (%s); %s",
				quoteTruncated(version), quoteTruncated(op.Key), t.operationLocation(int32(i)),
				t.operationLocation(m.Suspects[0]), unversioned.Advice(t.history.Operations[m.Suspects[0]].Kind == checker.Delete)))
		}
	}
	return v
}
