package checker

import (
	"strings"

	"github.com/sequitur-kv/sequitur/checker/internal/unversioned"
)

// collectReadsOfUnknownVersions completes x.unversioned, after all writes were added.
func (x *historyIndex) collectReadsOfUnknownVersions() {
	for i := int32(0); x.unversioned != nil && int(i) < len(x.key); i++ {
		if op := &x.history.Operations[i]; x.hasFlag(i, flagAcknowledged) && x.readsUnknownVersion(i) {
			x.unversioned[x.key[i]].AddRead(i, op.readVersion(), op.readValue())
		}
	}
}

// readsUnknownVersion reports whether operation i read a version that no write has, of a key that has unversioned
// writes.
func (x *historyIndex) readsUnknownVersion(i int32) bool {
	if !x.hasFlag(i, flagRead) || x.source[i] != None || x.unversioned[x.key[i]] == nil {
		return false
	}
	version := x.history.Operations[i].readVersion()
	return version != "" && x.versions.firstWriteOf(x, x.key[i], version) == None
}

// matchUnversioned matches a read against the writes without a version. None matches if another write has its version.
func (x *historyIndex) matchUnversioned(read int32) unversioned.Match {
	op := &x.history.Operations[read]
	if !x.readsUnknownVersion(read) {
		return unversioned.Match{Value: op.readValue()}
	}
	return x.unversioned[x.key[read]].Match(op.readVersion(), op.readValue())
}

// unknownSourceWriteReason returns the reason for an undecided verdict in the case that the level holds only after
// ignoring the reads whose write cannot be determined.
func (x *historyIndex) unknownSourceWriteReason() string {
	read := x.unattributed[0]
	write := x.matchUnversioned(read).Suspects[0]
	op := &x.history.Operations[read]
	return "cannot determine whether version " + truncateText(op.readVersion()) + " of " + truncateText(op.Key) + " (" +
		x.operationLocation(int(read)) +
		") was created by the write of unknown outcome (" + x.operationLocation(int(write)) +
		"); " + unversioned.Advice(x.history.Operations[write].Kind == Delete)
}

// explainMoreVersionsReadThanWritten reports whether read is invalid because more unknown versions of its key were read
// than the writes without a version can have created. If so, it adds that explanation to v.
func (x *historyIndex) explainMoreVersionsReadThanWritten(v *Verdict, read int32, description string) bool {
	short := x.matchUnversioned(read).Shortage
	if short == nil {
		return false
	}
	list := func(operations []int32) string {
		var places []string
		for n, i := range operations {
			if v.Witness = append(v.Witness, int(i)); n < 4 {
				places = append(places, x.operationLocation(int(i)))
			} else if n == 4 {
				places = append(places, "…")
			}
		}
		return " (" + strings.Join(places, ", ") + ")"
	}
	with := ""
	if short.Value != "" {
		with = " with the value \"" + truncateText(short.Value) + "\""
	}
	v.Story = description + ", but there are too few writes to have created version " +
		truncateText(x.history.Operations[read].readVersion()) + ":\n  " +
		formatCount(len(short.Reads), "version") + with + " were read that no write has" + list(short.Reads) +
		",\n  and only " + formatCount(len(short.Writes), "write") + " of unknown outcome can have created one" + list(short.Writes)
	return true
}
