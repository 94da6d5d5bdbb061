package oracle

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

func isUnversioned(write *checker.Operation) bool {
	return write.Kind.Writes() && write.Version == "" && write.Kind != checker.Delete
}

// isUnknownDeletion reports whether op is a deletion that may have created a version that its client never learned.
func isUnknownDeletion(op *checker.Operation) bool {
	return op.Kind == checker.Delete && op.Version == "" && op.Outcome == checker.Indeterminate
}

// readsUnknownVersion reports whether op read a version that may have been created by a write whose version was not
// recorded.
func (h *indexedHistory) readsUnknownVersion(op *checker.Operation) bool {
	version, _ := versionAndValueRead(op)
	return !h.exact && (op.Kind == checker.Read || op.Kind == checker.Swap) && version != "" &&
		h.writers(op.Key, func(write *checker.Operation) bool { return write.Version == version }) == 0
}

// matchUnversionedWrites matches the version that a Read or a Swap observed against the writes that have no version. It
// returns the value of the matching writes, or "" if none matches. In that case, unattributed is true if one of those
// writes may still have created the version.
func (h *indexedHistory) matchUnversionedWrites(op *checker.Operation) (value string, unattributed bool) {
	if !h.readsUnknownVersion(op) {
		return "", false
	}
	version, value := versionAndValueRead(op)
	var written []string                 // a value for each write
	read := map[string]map[string]bool{} // by value the versions; "" has all
	var values []string                  // that were read with the version
	deletions := 0
	for _, n := range h.nodes {
		for _, other := range n.operations {
			if other.Key == op.Key && isUnknownDeletion(other) {
				deletions++
			}
			if other.Key == op.Key && isUnversioned(other) {
				written = append(written, other.Value)
			}
			if other.Key == op.Key && other.Outcome == checker.Acknowledged && h.readsUnknownVersion(other) {
				itsVersion, itsValue := versionAndValueRead(other)
				if itsVersion == version && itsValue != "" && !slices.Contains(values, itsValue) {
					values = append(values, itsValue)
				}
				for _, v := range []string{"", itsValue} {
					if read[v] == nil {
						read[v] = map[string]bool{}
					}
					read[v][itsVersion] = true
				}
			}
		}
	}
	if len(values) == 1 {
		value = values[0]
	}
	same := len(slices.DeleteFunc(slices.Clone(written), func(v string) bool { return v != value }))
	if value != "" && same >= len(read[value]) {
		return value, false
	}
	return "", len(written)+deletions >= max(1, len(read[""])) && (value == "" || slices.Contains(written, ""))
}

// HasReadWithUnknownSource reports whether a history has a read whose write cannot be determined. Decide ignores such
// reads, so a level that it accepts is really undecided.
func HasReadWithUnknownSource(h checker.History) bool { return newIndexedHistory(h).unattributed != 0 }

// DecideAllStrictly is like DecideAll, but treats each read whose write cannot be determined as a violation instead of
// ignoring it.
func DecideAllStrictly(h checker.History) LevelSet {
	strict := newIndexedHistory(h)
	strict.faulty |= strict.unattributed
	return decide(strict, Levels())
}

// withAllWritesVersioned returns a history with the same verdicts in which all writes except acknowledged deletions
// have a version. The writes that match a read then do not depend on the other reads.
func withAllWritesVersioned(h checker.History) checker.History {
	whole, operations := newIndexedHistory(h), slices.Clone(h.Operations)
	for i := range operations {
		op, original := &operations[i], &h.Operations[i]
		if h.Exact || isIgnoredOperation(op) {
			continue
		}
		if isUnversioned(op) || isUnknownDeletion(op) {
			op.Version = "=" + op.Value
		}
		switch value, unattributed := whole.matchUnversionedWrites(original); {
		case value != "" && op.Kind == checker.Swap:
			op.Expected = "=" + value
		case value != "":
			op.Version = "=" + value
		case !unattributed || whole.contradictsOwnWrite(original):
		case op.Kind == checker.Swap:
			op.Kind, op.Expected = checker.Write, ""
		default:
			op.Key, op.Version, op.Value = "unwritten", "", ""
		}
	}
	h.Operations = operations
	return h
}

// contradictsOwnWrite reports whether op, which read a version that no write has, follows a write of its own
// transaction that cannot have created that version.
func (h *indexedHistory) contradictsOwnWrite(op *checker.Operation) bool {
	for n := range h.nodeOf(op).all() {
		all := h.nodes[n].operations
		if own := writesOf(all[:slices.Index(all, op)], op.Key); len(own) > 0 {
			return !isUnversioned(own[len(own)-1]) && !isUnknownDeletion(own[len(own)-1])
		}
	}
	return false
}
