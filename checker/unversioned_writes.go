package checker

import (
	"slices"
	"strings"
)

// unversionedWrites tracks the writes whose version the client never learned, so that a read of an otherwise unknown
// version can be matched with them. See Operation.Version for the rule. It is empty if the history is Exact.
type unversionedWrites struct {
	writes map[keyVersionOrValue][]int32 // by key and value; "" has all
	blank  map[int32]int32               // by key: the first such write without a value

	values map[keyVersionOrValue][]string // by version: the values that acknowledged reads had with it, at most two
	reads  map[keyVersionOrValue][]int32  // by key and value: an acknowledged read or swap for each version; "" has all
}

// add records a write without a version.
func (u *unversionedWrites) add(write, key int32, value string) {
	for _, text := range slices.Compact([]string{"", value}) {
		id := keyVersionOrValue{key, text}
		u.writes = setInMap(u.writes, id, append(u.writes[id], write))
	}
	if _, known := u.blank[key]; !known && value == "" {
		u.blank = setInMap(u.blank, key, write)
	}
}

// collectReads records the values that reads returned for the unknown versions. Call it after all writes are added.
func (u *unversionedWrites) collectReads(x *historyIndex) {
	if u.writes == nil {
		return
	}
	type sighting struct {
		version keyVersionOrValue
		value   string
	}
	seen := make(map[sighting]bool)
	for i := range int32(len(x.key)) {
		if !x.hasFlag(i, flagAcknowledged) || !x.readsUnknownVersion(i) {
			continue
		}
		op := &x.history.Operations[i]
		version := keyVersionOrValue{x.key[i], op.readVersion()}
		for _, value := range []string{"", op.readValue()} {
			if seen[sighting{version, value}] {
				continue
			}
			id := keyVersionOrValue{version.key, value}
			seen[sighting{version, value}], u.reads = true, setInMap(u.reads, id, append(u.reads[id], i))
			if value != "" && len(u.values[version]) < 2 {
				u.values = setInMap(u.values, version, append(u.values[version], value))
			}
		}
	}
}

// readsUnknownVersion reports whether operation i read a version that no write has, of a key that has unversioned
// writes.
func (x *historyIndex) readsUnknownVersion(i int32) bool {
	if !x.hasFlag(i, flagRead) || x.source[i] != None || x.unversioned.writes[keyVersionOrValue{key: x.key[i]}] == nil {
		return false
	}
	version := x.history.Operations[i].readVersion()
	return version != "" && x.versions.firstWriteOf(x, x.key[i], version) == None
}

// valueOfRead returns the key of a read and the value that it returned. If the read recorded no value, the value is
// taken from other reads of the same version, and is "" if those recorded none or disagree.
func (u *unversionedWrites) valueOfRead(x *historyIndex, read int32) keyVersionOrValue {
	op := &x.history.Operations[read]
	found := keyVersionOrValue{x.key[read], op.readValue()}
	if values := u.values[keyVersionOrValue{found.key, op.readVersion()}]; found.text == "" && len(values) == 1 {
		found.text = values[0]
	}
	return found
}

// matchingWrites returns the writes that match a read of a version that no write has. If none matches but the read
// cannot be refuted either, suspect is a write that may have created the version; otherwise it is None.
func (u *unversionedWrites) matchingWrites(x *historyIndex, read int32) (writes []int32, suspect int32) {
	found := u.valueOfRead(x, read)
	all := keyVersionOrValue{key: found.key}
	blank, someBlank := u.blank[found.key]
	switch {
	case found.text != "" && u.writes[found] != nil && !u.hasMoreVersionsReadThanWritten(found):
		return u.writes[found], None
	case u.writes[all] == nil || u.hasMoreVersionsReadThanWritten(all):
	case someBlank:
		return nil, blank
	case found.text == "":
		return nil, u.writes[all][0]
	}
	return nil, None
}

// hasMoreVersionsReadThanWritten reports whether more unknown versions were read with the key and value id than there
// are writes without a version that could have created them.
func (u *unversionedWrites) hasMoreVersionsReadThanWritten(id keyVersionOrValue) bool {
	return len(u.reads[id]) > len(u.writes[id])
}

// unknownSourceWriteReason returns the reason for an undecided verdict in the case that the level holds only after
// ignoring the reads whose write cannot be determined.
func (x *historyIndex) unknownSourceWriteReason() string {
	read := x.unattributed[0]
	_, write := x.unversioned.matchingWrites(x, read)
	op := &x.history.Operations[read]
	return "cannot determine whether version " + truncateText(op.readVersion()) + " of " + truncateText(op.Key) + " (" +
		x.operationLocation(int(read)) +
		") was created by the write of unknown outcome (" + x.operationLocation(int(write)) +
		"); record the value of writes and reads"
}

// explainMoreVersionsReadThanWritten reports whether read is invalid because more unknown versions of its key were read
// than the writes without a version can have created. If so, it adds that explanation to v.
func (x *historyIndex) explainMoreVersionsReadThanWritten(v *Verdict, read int32, description string) bool {
	if !x.readsUnknownVersion(read) {
		return false
	}
	u := &x.unversioned
	id := u.valueOfRead(x, read)
	if _, someBlank := u.blank[id.key]; someBlank {
		id.text = ""
	}
	writes := u.writes[id]
	if writes == nil || !u.hasMoreVersionsReadThanWritten(id) {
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
	if id.text != "" {
		with = " with the value \"" + truncateText(id.text) + "\""
	}
	v.Story = description + ", but there are too few writes to have created version " +
		truncateText(x.history.Operations[read].readVersion()) + ":\n  " +
		formatCount(len(u.reads[id]), "version") + with + " were read that no write has" + list(u.reads[id]) +
		",\n  and only " + formatCount(len(writes), "write") + " of unknown outcome can have created one" + list(writes)
	return true
}
