package salvage

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core/codec"
)

// manifest lists the files that hold the database. Any others are obsolete or unfinished.
type manifest struct {
	tables   map[uint64]tableInfo // by their numbers
	sizes    map[uint64]uint64    // of the files, by their numbers
	lastSeqs []uint64             // the last sequence number at the time of each edit
	firstLog uint64               // earlier logs have been flushed to tables
	isGuess  bool                 // it lists all files that exist
}

// tableInfo describes a table.
type tableInfo struct {
	file             uint64
	isVirtual        bool   // it is only a part of its file, from which a repair has cut a range
	from, end        string // its keys are in [from, end)
	first, last      uint64 // sequence numbers
	hasRangeDeletion bool
}

func guessManifest(tables []uint64) *manifest {
	m := &manifest{tables: map[uint64]tableInfo{}, isGuess: true}
	for _, number := range tables {
		m.tables[number] = tableInfo{file: number, end: recordsEnd}
	}
	return m
}

// readManifest returns nil if the manifest is missing or damaged. Damage at its end looks like an unfinished write.
func readManifest(dir string) (*manifest, error) {
	found, err := pebble.Peek(dir, vfs.Default)
	if errors.As(err, new(*os.PathError)) && !isLost(err) {
		return nil, err
	}
	if err != nil || !found.Exists {
		return nil, nil
	}
	data, err := readFile(dir, filepath.Base(found.ManifestFilename))
	if err != nil {
		return nil, err
	}
	m := &manifest{tables: map[uint64]tableInfo{}, sizes: map[uint64]uint64{}}
	end := 0
	for edit := range logRecords(data, manifestNumber) {
		if edit.start-end >= manifestHeaderSize || !m.apply(edit.payload) {
			return nil, nil
		}
		end = edit.end
	}
	if end == 0 {
		return nil, nil
	}
	return m, nil
}

// The fields of an edit of the manifest.
const (
	fieldComparer          = 1
	fieldFirstLog          = 2
	fieldNextFile          = 3
	fieldLastSequence      = 4
	fieldRemovedTable      = 6
	fieldTable             = 100
	fieldExtendedTable     = 103
	fieldSharedFile        = 105
	fieldRemovedSharedFile = 106

	extensionsEnd          = 1
	firstRequiredExtension = 64
	extensionVirtual       = 66
)

// apply applies an edit, and reports whether it is valid.
func (m *manifest) apply(edit []byte) bool {
	r := codec.NewReader(edit)
	for r.Remaining() > 0 && r.Err() == nil {
		switch field := r.Uint(); field {
		case fieldComparer:
			r.Bytes()
		case fieldFirstLog:
			m.firstLog = r.Uint()
		case fieldLastSequence:
			m.lastSeqs = append(m.lastSeqs, r.Uint())
		case fieldSharedFile:
			number := r.Uint()
			m.sizes[number] = r.Uint()
		case fieldNextFile, fieldRemovedSharedFile:
			r.Uint()
		case fieldRemovedTable:
			r.Uint() // the level
			delete(m.tables, r.Uint())
		case fieldTable, fieldExtendedTable:
			r.Uint() // the level
			number := r.Uint()
			m.sizes[number] = r.Uint()
			t := readTableInfo(&r, number)
			if field == fieldExtendedTable {
				t.readExtensions(&r)
			}
			m.tables[number] = t
		default:
			r.Fail()
		}
	}
	return r.Close() == nil
}

func readTableInfo(r *codec.Reader, number uint64) tableInfo {
	smallest := readKey(r)
	largest := readKey(r)
	t := tableInfo{file: number, from: string(smallest.UserKey), end: string(largest.UserKey), first: r.Uint(), last: r.Uint()}
	if !largest.IsExclusiveSentinel() {
		t.end += "\x00"
	}
	// A node only deletes the range of all records, so such a deletion reaches a bound of its table.
	t.hasRangeDeletion = smallest.Kind() == pebble.InternalKeyKindRangeDelete || largest.Kind() == pebble.InternalKeyKindRangeDelete
	return t
}

func readKey(r *codec.Reader) pebble.InternalKey {
	key := r.Bytes()
	end := len(key) - 8
	if end < 0 {
		r.Fail()
		return pebble.InternalKey{}
	}
	return pebble.InternalKey{UserKey: key[:end], Trailer: pebble.InternalKeyTrailer(binary.LittleEndian.Uint64(key[end:]))}
}

func (t *tableInfo) readExtensions(r *codec.Reader) {
	for kind := r.Uint(); kind != extensionsEnd && r.Err() == nil; kind = r.Uint() {
		switch {
		case kind == extensionVirtual:
			t.isVirtual = true
			t.file = r.Uint()
		case kind < firstRequiredExtension:
			r.Bytes()
		default:
			r.Fail()
		}
	}
}

// isOutdated reports whether m may have lost its last edits: something that it needs is gone, and a later table exists.
func (m *manifest) isOutdated(tables []uint64, log *writeAheadLog) bool {
	isIncomplete := !log.hasStart || len(m.tables)+len(log.stretches) == 0
	newest := uint64(0)
	for _, t := range m.tables {
		isIncomplete = isIncomplete || !slices.Contains(tables, t.file)
		newest = max(newest, t.file)
	}
	return isIncomplete && len(tables) > 0 && slices.Max(tables) > newest
}
