package salvage

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/recovery"
)

// A table has blocks of entries in the order of their keys, then its index, range deletions and properties, and a footer.
const footerSize = 53

// table is a table's file, and the places of its intact entries.
type table struct {
	info     tableInfo
	file     *os.File
	firstKey string
	blocks   []entryBlock
	last     uint64 // the highest sequence number
}

type entryBlock struct {
	offset, size int
	lastKey      string
}

// read returns the entries of b. ok is false if it has become unreadable.
func (b entryBlock) read(file io.ReaderAt) (entries []entry, ok bool, err error) {
	stored := make([]byte, b.size)
	if _, err := file.ReadAt(stored, int64(b.offset)); err != nil && !isLost(err) {
		return nil, false, err
	}
	contents, _ := readBlock(stored, b.size)
	entries, ok = decodeEntries(contents)
	return entries, ok, nil
}

// tableScan is one pass over the bytes of a table.
type tableScan struct {
	table
	db   *DB
	name string
	size uint64 // according to the manifest; zero without one

	nextKey      string // all entries below this key have been passed
	hasSkipped   bool   // entries from nextKey on may have been lost
	pastEntries  bool
	hasDeletions bool
}

func (db *DB) addTable(info tableInfo, m *manifest) error {
	name := fileName(info.file, tableSuffix)
	data, err := readFile(db.dir, name)
	if err != nil {
		return err
	}
	s := &tableScan{table: table{info: info}, db: db, name: name, size: m.sizes[info.file], nextKey: info.from}
	faults, gaps := len(db.Faults), len(db.Gaps)
	s.scan(data)
	if info.isVirtual && len(db.Gaps) == gaps { // any damage is in the part that was cut out
		db.Faults = db.Faults[:faults]
	}
	db.flushed = max(db.flushed, s.last, info.last)
	if len(s.blocks) == 0 {
		return nil
	}
	if s.file, err = os.Open(filepath.Join(db.dir, name)); err != nil {
		return err
	}
	db.tables = append(db.tables, &s.table)
	return nil
}

func (s *tableScan) scan(data []byte) {
	sizes := indexedSizes(data)
	isShort := uint64(len(data)) < s.size
	switch {
	case len(data) == 0:
		s.db.addFault("%s is missing or empty", s.name)
	case isShort:
		s.db.addFault("%s has %d of its %d bytes", s.name, len(data), s.size)
	case sizes == nil:
		s.db.addFault("the index of %s is unreadable", s.name)
	}
	for at := 0; at < len(data)-footerSize; {
		rest := data[at:]
		indexed := sizes[at]
		if indexed > 0 {
			rest = rest[:min(indexed, len(rest))]
		}
		contents, size := readBlock(rest, indexed)
		if size > 0 {
			s.addBlock(contents, at, size)
			at += size
			continue
		}
		size = indexed
		if size == 0 {
			size = findBlock(rest)
		}
		s.db.addFault("%s is unreadable from byte %d to %d", s.name, at, at+size)
		s.hasSkipped = s.hasSkipped || !s.pastEntries
		at += size
	}
	if s.info.hasRangeDeletion && !s.hasDeletions {
		s.addGap(s.info.from, s.info.end)
	} else if s.hasSkipped || !s.pastEntries {
		s.addGap(s.nextKey, s.info.end)
	}
}

func (s *tableScan) addBlock(contents []byte, offset, size int) {
	entries, ok := decodeEntries(contents)
	if !ok || s.pastEntries {
		for _, d := range decodeRangeDeletions(contents) {
			s.db.deletions = append(s.db.deletions, rangeDeletion{from: max(d.from, s.info.from), end: min(d.end, s.info.end), seq: d.seq})
			s.hasDeletions = true
		}
		s.pastEntries = true
		return
	}
	if s.info.isVirtual {
		entries = s.withinBounds(entries)
	}
	if len(entries) == 0 {
		return
	}
	if entries[0].key < s.nextKey || entries[len(entries)-1].key >= s.info.end { // a write has gone to the wrong place
		s.db.addFault("%s has a misplaced block at byte %d", s.name, offset)
		s.hasSkipped = true
		return
	}
	if s.hasSkipped {
		s.addGap(s.nextKey, entries[0].key)
		s.hasSkipped = false
	}
	if len(s.blocks) == 0 {
		s.firstKey = entries[0].key
	}
	for _, e := range entries {
		s.last = max(s.last, e.seq)
	}
	lastKey := entries[len(entries)-1].key
	s.blocks = append(s.blocks, entryBlock{offset: offset, size: size, lastKey: lastKey})
	s.nextKey = lastKey + "\x00"
}

func (s *tableScan) addGap(from, end string) {
	if from < end && s.size > 0 { // without a manifest, one gap covers all tables
		s.db.Gaps = append(s.db.Gaps, recovery.Gap{File: s.name, From: from, End: end, First: s.info.first, Last: s.info.last})
	}
}

// read reads a block again.
func (t *table) read(b entryBlock) ([]entry, error) {
	entries, ok, err := b.read(t.file)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, fmt.Errorf("%w: %s has become unreadable at byte %d; copy the directory to another disk",
			core.ErrDamaged, t.file.Name(), b.offset)
	}
	return t.withinBounds(entries), nil
}

func (t *table) withinBounds(entries []entry) []entry {
	return slices.DeleteFunc(entries, func(e entry) bool { return e.key < t.info.from || e.key >= t.info.end })
}
