package record

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/checker"
)

// minRememberedVersions is the minimum number of recent versions whose values a Recorder with a Sink remembers.
const minRememberedVersions = 10_000

type keyedVersion struct{ key, version string }

// writtenValues holds the values written under each version. The checker compares only versions, so the recorder
// compares the values.
type writtenValues struct{ newer, older map[keyedVersion][]string }

// markValueMismatches records the writes among operations. It gives each read that has a known version but another
// value a version that was never written, which violates every level.
func (v *writtenValues) markValueMismatches(operations []checker.Operation) {
	if v.newer == nil {
		v.newer = make(map[keyedVersion][]string)
	}
	for i := range operations {
		op := &operations[i]
		possible := op.Outcome == checker.Acknowledged || op.Outcome == checker.Indeterminate
		if id := (keyedVersion{op.Key, op.Version}); possible && op.Kind.Writes() && op.Version != "" &&
			!slices.Contains(v.newer[id], op.Value) {
			v.newer[id] = append(v.newer[id], op.Value)
		}
	}
	for i := range operations {
		op := &operations[i]
		if op.Kind != checker.Read || op.Outcome != checker.Acknowledged {
			continue
		}
		id := keyedVersion{op.Key, op.Version}
		if written := slices.Concat(v.newer[id], v.older[id]); len(written) > 0 && !slices.Contains(written, op.Value) {
			op.Note = fmt.Sprintf("version %s was written with the value %q", op.Version, written[0])
			op.Version = op.Version + " with the value " + op.Value
			op.Value = op.Version // so that it matches no unversioned write either
		}
	}
	if len(v.newer) >= minRememberedVersions {
		v.newer, v.older = nil, v.newer
	}
}
