package disk

import (
	"bytes"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/disk/internal/salvage"
	"github.com/sequitur-kv/sequitur/internal/base/errno"
)

// valueFinder reads cold values from a damaged database. Pebble fails at the first damaged block on the way to a key,
// which may be an index, or belong to another table. The finder then searches the intact blocks of all tables. Their
// order does not matter, because the cold form identifies the record.
type valueFinder struct {
	log     *Log
	tables  []pebble.SSTableInfo // as of the last call of listTables
	indexes map[pebble.TableNum]*salvage.TableIndex

	sawDeviceError bool
}

func newValueFinder(l *Log) *valueFinder {
	return &valueFinder{log: l, indexes: make(map[pebble.TableNum]*salvage.TableIndex)}
}

// find returns the whole record of a cold form, or nil if no intact block has it. An error proves nothing about the data.
func (f *valueFinder) find(cold core.Record) ([]byte, error) {
	value, err := f.log.store.readValue(cold.Key)
	if err == nil && cold.Matches(value) {
		return value, nil
	}
	for {
		searched := f.tablesWith(cold.Key)
		for _, table := range searched {
			value, err := f.lookUp(table, cold.Key)
			f.noteError(err)
			if err != nil && !isDamage(err) {
				return nil, err
			}
			if err == nil && cold.Matches(value) {
				return value, nil
			}
		}
		// A compaction may have moved the record.
		if err := f.listTables(); err != nil {
			return nil, err
		}
		if slices.EqualFunc(searched, f.tablesWith(cold.Key), func(a, b *pebble.SSTableInfo) bool { return a.FileNum == b.FileNum }) {
			return nil, nil
		}
	}
}

func (f *valueFinder) listTables() error {
	levels, err := f.log.store.db.SSTables()
	f.tables = slices.Concat(levels...)
	return err
}

// tablesWith returns the tables whose ranges include key.
func (f *valueFinder) tablesWith(key []byte) (tables []*pebble.SSTableInfo) {
	for i := range f.tables {
		table := &f.tables[i]
		if bytes.Compare(table.Smallest.UserKey, key) <= 0 && bytes.Compare(key, table.Largest.UserKey) <= 0 {
			tables = append(tables, table)
		}
	}
	return tables
}

func (f *valueFinder) lookUp(table *pebble.SSTableInfo, key []byte) (value []byte, err error) {
	file, err := f.log.fs.Open(f.log.path(f.log.nameOfTable(table)))
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // nothing was written
	reader := searchedFile{file, f}
	index := f.indexes[table.FileNum]
	if index == nil {
		dropCachedPages(file)
		info, err := file.Stat()
		if err != nil {
			return nil, err
		}
		index, err = salvage.IndexTable(reader, int(info.Size()), table.Smallest.UserKey, table.Largest.UserKey)
		if err != nil {
			return nil, err
		}
		f.indexes[table.FileNum] = index
	}
	return index.Lookup(reader, string(key))
}

func (f *valueFinder) noteError(err error) {
	f.sawDeviceError = f.sawDeviceError || errno.Is(err, errno.BadDevice)
}

// searchedFile reports progress, and the errors of the device, which package salvage skips.
type searchedFile struct {
	io.ReaderAt
	finder *valueFinder
}

func (f searchedFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.ReaderAt.ReadAt(p, offset)
	f.finder.log.scrub.addProgress(len(p))
	f.finder.noteError(err)
	return n, err
}
