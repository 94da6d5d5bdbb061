package oracle

import (
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

func isUnversioned(write *checker.Operation) bool {
	return write.Kind.Writes() && write.Version == "" && write.Kind != checker.Delete
}

// readsUnknownVersion reports whether an operation found a version that a write without one might have created.
func (h *history) readsUnknownVersion(op *checker.Operation) bool {
	version, _ := found(op)
	return !h.exact && (op.Kind == checker.Read || op.Kind == checker.Swap) && version != "" &&
		h.writers(op.Key, func(write *checker.Operation) bool { return write.Version == version }) == 0
}

// match returns the value of the unversioned writes that match a Read or a Swap, or "" if none does. In that case,
// untold reports that it cannot be determined whether one of them created the version.
func (h *history) match(op *checker.Operation) (value string, untold bool) {
	if !h.readsUnknownVersion(op) {
		return "", false
	}
	version, value := found(op)
	var written []string                 // a value for each write
	read := map[string]map[string]bool{} // by value the versions; "" has all
	var values []string                  // that were read with the version
	for _, n := range h.nodes {
		for _, other := range n.operations {
			if other.Key == op.Key && isUnversioned(other) {
				written = append(written, other.Value)
			}
			if other.Key == op.Key && other.Outcome == checker.Acknowledged && h.readsUnknownVersion(other) {
				itsVersion, itsValue := found(other)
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
	return "", len(written) >= max(1, len(read[""])) && (value == "" || slices.Contains(written, ""))
}

// Untold reports whether a history has a read whose write cannot be determined. Decide ignores such reads, so a level
// that it accepts is really undecided.
func Untold(h checker.History) bool { return newHistory(h).unattributed != 0 }

// DecideSurely is DecideAll for the case that no write explains the reads of Untold.
func DecideSurely(h checker.History) Held {
	strict := newHistory(h)
	strict.faulty |= strict.unattributed
	return decide(strict, Levels())
}

// named returns a history with the same verdicts in which all writes except deletions have a version. The writes that
// match a read then do not depend on the other reads.
func named(h checker.History) checker.History {
	whole, operations := newHistory(h), slices.Clone(h.Operations)
	for i := range operations {
		op, original := &operations[i], &h.Operations[i]
		if h.Exact || ignored(op) {
			continue
		}
		if isUnversioned(op) {
			op.Version = "=" + op.Value
		}
		switch value, untold := whole.match(original); {
		case value != "" && op.Kind == checker.Swap:
			op.Expected = "=" + value
		case value != "":
			op.Version = "=" + value
		case !untold || whole.contradictsOwn(original):
		case op.Kind == checker.Swap:
			op.Kind, op.Expected = checker.Write, ""
		default:
			op.Key, op.Version, op.Value = "unwritten", "", ""
		}
	}
	h.Operations = operations
	return h
}

// contradictsOwn reports whether a read of an unnamed version follows a write of its own node that
// cannot have created it.
func (h *history) contradictsOwn(op *checker.Operation) bool {
	for n := range h.nodeOf(op).all() {
		all := h.nodes[n].operations
		if own := writesOf(all[:slices.Index(all, op)], op.Key); len(own) > 0 {
			return !isUnversioned(own[len(own)-1])
		}
	}
	return false
}
