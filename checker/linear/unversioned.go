package linear

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/checker"
)

// keyVersionOrValue is a version or a value of a key.
type keyVersionOrValue struct{ key, text string }

// unversionedWrites tracks the writes whose version the client never learned, so that a read of an otherwise unknown
// version can be matched with them. See checker.Operation.Version for the rule. It is empty if the history is Exact.
type unversionedWrites struct {
	writes   map[keyVersionOrValue][]int32  // by key and value; "" has all
	blank    map[string]int32               // by key: the first of them without a value
	named    map[keyVersionOrValue]bool     // the versions of the other writes of those keys
	values   map[keyVersionOrValue][]string // by version: the values that acknowledged reads had with it, at most two
	versions map[keyVersionOrValue]int      // by key and value: how many were definitely read; "" has all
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
	u := &unversionedWrites{
		writes: map[keyVersionOrValue][]int32{}, blank: map[string]int32{}, named: map[keyVersionOrValue]bool{},
		values: map[keyVersionOrValue][]string{}, versions: map[keyVersionOrValue]int{},
	}
	for i := range h.Operations {
		op := &h.Operations[i]
		if h.Exact || op.Outcome != checker.Indeterminate || !op.Kind.Writes() || op.Kind == checker.Delete ||
			op.Version != "" {
			continue
		}
		all, same := keyVersionOrValue{key: op.Key}, keyVersionOrValue{op.Key, op.Value}
		u.writes[all] = append(u.writes[all], int32(i))
		if op.Value != "" {
			u.writes[same] = append(u.writes[same], int32(i))
		} else if _, known := u.blank[op.Key]; !known {
			u.blank[op.Key] = int32(i)
		}
	}
	if len(u.writes) > 0 {
		u.collectReads(h.Operations)
	}
	return u
}

// collectReads records which versions have a write, and the values that reads returned for the others.
func (u *unversionedWrites) collectReads(all []checker.Operation) {
	for i := range all {
		op := &all[i]
		if op.Kind.Writes() && op.Outcome <= checker.Indeterminate && u.writes[keyVersionOrValue{key: op.Key}] != nil {
			u.named[keyVersionOrValue{op.Key, op.Version}] = true
		}
	}
	seen := make(map[[3]string]bool)
	for i := range all {
		op := &all[i]
		if op.Outcome != checker.Acknowledged || !u.readsUnknownVersion(op) {
			continue
		}
		version, own := versionAndValueRead(op)
		for _, value := range []string{"", own} {
			if sighting := [3]string{op.Key, version, value}; !seen[sighting] {
				seen[sighting] = true
				u.versions[keyVersionOrValue{op.Key, value}]++
				if id := (keyVersionOrValue{op.Key, version}); value != "" && len(u.values[id]) < 2 {
					u.values[id] = append(u.values[id], value)
				}
			}
		}
	}
}

// readsUnknownVersion reports whether op read a version that no write has, from a key that has writes whose version was
// not recorded.
func (u *unversionedWrites) readsUnknownVersion(op *checker.Operation) bool {
	version, _ := versionAndValueRead(op)
	return version != "" && u.writes[keyVersionOrValue{key: op.Key}] != nil &&
		!u.named[keyVersionOrValue{op.Key, version}]
}

// unversionedMatch is the result of matching a version that was read against the unversioned writes.
type unversionedMatch struct {
	value        string // the value of the matching unversioned writes, if any
	unattributed bool   // none matches, but the read cannot be refuted
	suspect      int32  // if unattributed, a write that may have created the version
	tooFew       bool   // none fits, since more versions were read than the writes can have created
}

func (u *unversionedWrites) matchRead(op *checker.Operation) unversionedMatch {
	if !u.readsUnknownVersion(op) {
		return unversionedMatch{}
	}
	version, value := versionAndValueRead(op)
	if values := u.values[keyVersionOrValue{op.Key, version}]; value == "" && len(values) == 1 {
		value = values[0]
	}
	all, same := keyVersionOrValue{key: op.Key}, keyVersionOrValue{op.Key, value}
	blank, someBlank := u.blank[op.Key]
	switch {
	case value != "" && len(u.writes[same]) >= max(1, u.versions[same]):
		return unversionedMatch{value: value}
	case len(u.writes[all]) < u.versions[all]:
		return unversionedMatch{tooFew: true}
	case someBlank:
		return unversionedMatch{unattributed: true, suspect: blank}
	case value == "":
		return unversionedMatch{unattributed: true, suspect: u.writes[all][0]}
	}
	return unversionedMatch{tooFew: u.writes[same] != nil}
}

// adjustForReadsWithUnknownSource adjusts a verdict that was reached while ignoring the reads whose write cannot be
// determined. If there is such a read, a verdict that holds becomes undecided.
func (t *timeline) adjustForReadsWithUnknownSource(v checker.Verdict) checker.Verdict {
	for _, i := range v.Witness {
		if op := &t.history.Operations[i]; op.Outcome == checker.Acknowledged && t.unversioned.matchRead(op).tooFew {
			v.Story += "\n  There are too few writes of unknown outcome for the versions of " + quoteTruncated(op.Key) +
				" that were read and that no write has."
			break
		}
	}
	for i := 0; v.OK() && i < len(t.history.Operations); i++ {
		op := &t.history.Operations[i]
		if m := t.unversioned.matchRead(op); m.unattributed && observesOrChangesData(op) &&
			op.Outcome != checker.Unmet {
			version, _ := versionAndValueRead(op)
			return undecidedVerdict(fmt.Sprintf("cannot determine whether version %s of %s (%s) was created by the write of "+
				"unknown outcome (%s); record the value of writes and reads",
				quoteTruncated(version), quoteTruncated(op.Key), t.operationLocation(int32(i)),
				t.operationLocation(m.suspect)))
		}
	}
	return v
}
