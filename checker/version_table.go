package checker

// versionTable finds the writes that a read may have returned. It has its own hash table, because a Go map with a
// million strings takes longer than the rest of the check, and four times the memory.
type versionTable struct {
	table   []uint64 // open addressing: a hash in the upper half, the first such write plus one in the lower
	fetched uint64   // only keeps the compiler from eliminating prefetch

	duplicates map[int32][]int32 // by the first write of a version that has several: all of them
	deletions  map[int32][]int32 // by key: None for the initial state, and then all deletions
}

func newVersionTable(operations int) versionTable {
	return versionTable{table: make([]uint64, operations+operations/4+1)}
}

// hashKeyVersion returns a 32-bit hash. It consumes four bytes at a time; the last word may overlap the one before.
func hashKeyVersion(key int32, version string) uint64 {
	const odd = 0x9e3779b97f4a7c15
	word := func(s string) uint64 { return uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<24 }
	h := (uint64(key)<<16 + uint64(len(version))) * odd
	if len(version) < 4 {
		for i := range len(version) {
			h = (h ^ uint64(version[i])) * odd
		}
	} else {
		ends := word(version) | word(version[len(version)-4:])<<32
		for rest := version[4:]; len(rest) > 4; rest = rest[4:] {
			h = (h ^ h>>32 ^ word(rest)) * odd
		}
		h = (h ^ h>>32 ^ ends) * odd
	}
	return (h ^ h>>29) * 0xbf58476d1ce4e5b9 >> 32
}

func (v *versionTable) firstBucket(hash uint64) int { return int(hash * uint64(len(v.table)) >> 32) }

// prefetch loads the table entries for some hashes into the CPU cache, so that their cache misses overlap.
func (v *versionTable) prefetch(hashes []uint64) {
	for _, h := range hashes {
		v.fetched |= v.table[v.firstBucket(h)]
	}
}

// findEntry returns the table entry of a version, or the empty entry where it belongs, and the hash of the version.
func (v *versionTable) findEntry(x *historyIndex, key int32, version string) (*uint64, uint64) {
	h := hashKeyVersion(key, version)
	for at := v.firstBucket(h); ; at++ {
		if at == len(v.table) {
			at = 0
		}
		entry := &v.table[at]
		if *entry == 0 {
			return entry, h
		}
		if w := uint32(*entry) - 1; *entry>>32 == h && x.key[w] == key && x.history.Operations[w].Version == version {
			return entry, h
		}
	}
}

// firstWriteOf returns the first write of a version so far, or None.
func (v *versionTable) firstWriteOf(x *historyIndex, key int32, version string) int32 {
	if version == "" {
		return None
	}
	entry, _ := v.findEntry(x, key, version)
	return int32(uint32(*entry)) - 1
}

// addWrite adds to the table a write that may have taken effect.
func (v *versionTable) addWrite(x *historyIndex, write int32) error {
	op, key, exact := &x.history.Operations[write], x.key[write], x.history.Exact
	if op.Kind == Delete && !exact {
		if v.deletions[key] == nil {
			v.deletions = setInMap(v.deletions, key, []int32{None})
		}
		v.deletions[key] = append(v.deletions[key], write)
	}
	if op.Version == "" {
		if op.Outcome == Indeterminate && !exact {
			x.unversioned = setInMap(x.unversioned, key, x.unversioned[key].WithWrite(write, op.Value, op.Kind == Delete))
		}
		return nil
	}
	entry, h := v.findEntry(x, key, op.Version)
	first := int32(uint32(*entry)) - 1
	switch {
	case first == None:
		*entry = h<<32 | uint64(write+1)
	case exact:
		return x.malformedError(int(write), "it creates version %q of %q, as %s does; give every write a unique version",
			truncateText(op.Version), truncateText(op.Key), x.operationLocation(int(first)))
	case v.duplicates[first] == nil:
		v.duplicates = setInMap(v.duplicates, first, []int32{first, write})
	default:
		v.duplicates[first] = append(v.duplicates[first], write)
	}
	return nil
}

// matchingWrites returns the writes that a read may have returned: the first one, and all of them in ascending order.
// None stands for the initial state. all may be nil if only one write matches. It is shared and must not be modified.
func (v *versionTable) matchingWrites(x *historyIndex, read int32) (first int32, all []int32, found bool) {
	if first = x.source[read]; first != None {
		return first, v.duplicates[first], true
	}
	op, key := &x.history.Operations[read], x.key[read]
	if op.readVersion() == "" {
		return None, v.deletions[key], true
	}
	if first = v.firstWriteOf(x, key, op.readVersion()); first != None {
		return first, v.duplicates[first], true
	}
	if all = x.matchUnversioned(read).Writes; all != nil {
		return all[0], all, true
	}
	return None, nil, false
}

// writeMatchesRead reports whether a read may have returned a given write of its key.
func (v *versionTable) writeMatchesRead(x *historyIndex, write, read int32) bool {
	w, r := &x.history.Operations[write], &x.history.Operations[read]
	switch {
	case r.readVersion() == "":
		return w.Kind == Delete && !x.history.Exact
	case w.Version == "":
		m := x.matchUnversioned(read)
		return w.Kind != Delete && m.Writes != nil && m.Value == w.Value
	}
	return w.Version == r.readVersion()
}
