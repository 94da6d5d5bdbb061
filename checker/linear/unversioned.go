package linear

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/checker"
)

// keyed is a version or a value of a key.
type keyed struct{ key, text string }

// unversionedWrites matches the versions that no write has with the writes whose version the client never learned.
// See checker.Operation.Version for the rule. It is empty if the history is Exact.
type unversionedWrites struct {
	writes   map[keyed][]int32  // by key and value; "" has all
	blank    map[string]int32   // by key: the first of them without a value
	named    map[keyed]bool     // the versions of the other writes of those keys
	values   map[keyed][]string // by version: the values that acknowledged reads had with it, at most two
	versions map[keyed]int      // by key and value: how many were definitely read; "" has all
}

// found returns the version that a read or swap found, and its value if known.
func found(op *checker.Operation) (version, value string) {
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
		writes: map[keyed][]int32{}, blank: map[string]int32{}, named: map[keyed]bool{},
		values: map[keyed][]string{}, versions: map[keyed]int{},
	}
	for i := range h.Operations {
		op := &h.Operations[i]
		if h.Exact || op.Outcome != checker.Indeterminate || !op.Kind.Writes() || op.Kind == checker.Delete ||
			op.Version != "" {
			continue
		}
		all, same := keyed{key: op.Key}, keyed{op.Key, op.Value}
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
		if op.Kind.Writes() && op.Outcome <= checker.Indeterminate && u.writes[keyed{key: op.Key}] != nil {
			u.named[keyed{op.Key, op.Version}] = true
		}
	}
	seen := make(map[[3]string]bool)
	for i := range all {
		op := &all[i]
		if op.Outcome != checker.Acknowledged || !u.concerns(op) {
			continue
		}
		version, own := found(op)
		for _, value := range []string{"", own} {
			if sighting := [3]string{op.Key, version, value}; !seen[sighting] {
				seen[sighting] = true
				u.versions[keyed{op.Key, value}]++
				if id := (keyed{op.Key, version}); value != "" && len(u.values[id]) < 2 {
					u.values[id] = append(u.values[id], value)
				}
			}
		}
	}
}

// concerns reports whether an operation found a version that no write names, of a key that has writes
// without a version.
func (u *unversionedWrites) concerns(op *checker.Operation) bool {
	version, _ := found(op)
	return version != "" && u.writes[keyed{key: op.Key}] != nil && !u.named[keyed{op.Key, version}]
}

// match is the result of matching a version that was read against the unversioned writes.
type match struct {
	value        string // of the writes without a version that fit, if any do
	unattributed bool   // none matches, but the read cannot be refuted
	suspect      int32  // then a write that may have created it
	tooFew       bool   // none fits, since more versions were read than the writes can have created
}

func (u *unversionedWrites) match(op *checker.Operation) match {
	if !u.concerns(op) {
		return match{}
	}
	version, value := found(op)
	if values := u.values[keyed{op.Key, version}]; value == "" && len(values) == 1 {
		value = values[0]
	}
	all, same := keyed{key: op.Key}, keyed{op.Key, value}
	blank, someBlank := u.blank[op.Key]
	switch {
	case value != "" && len(u.writes[same]) >= max(1, u.versions[same]):
		return match{value: value}
	case len(u.writes[all]) < u.versions[all]:
		return match{tooFew: true}
	case someBlank:
		return match{unattributed: true, suspect: blank}
	case value == "":
		return match{unattributed: true, suspect: u.writes[all][0]}
	}
	return match{tooFew: u.writes[same] != nil}
}

// qualify adjusts a verdict that was reached without the unattributed reads.
func (t *timeline) qualify(v checker.Verdict) checker.Verdict {
	for _, i := range v.Witness {
		if op := &t.history.Operations[i]; op.Outcome == checker.Acknowledged && t.unversioned.match(op).tooFew {
			v.Story += "\n  There are too few writes of unknown outcome for the versions of " + quote(op.Key) +
				" that were read and that no write has."
			break
		}
	}
	for i := 0; v.OK() && i < len(t.history.Operations); i++ {
		op := &t.history.Operations[i]
		if m := t.unversioned.match(op); m.unattributed && counts(op) && op.Outcome != checker.Unmet {
			version, _ := found(op)
			return undecided(fmt.Sprintf("cannot determine whether version %s of %s (%s) was created by the write of "+
				"unknown outcome (%s); record the value of writes and reads",
				quote(version), quote(op.Key), t.place(int32(i)), t.place(m.suspect)))
		}
	}
	return v
}
