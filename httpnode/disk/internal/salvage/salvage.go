// Package salvage reads the files of a node's Pebble database without Pebble, which stops at the first damage. It returns
// every record whose block or batch has a valid checksum, and describes the gaps. It knows only the file formats of
// pebble.FormatWALSyncChunks, and only the operations that package disk uses.
//
// Pebble gives each write a sequence number, and the highest one of a key wins. A compaction into the lowest level
// resets the numbers to zero.
//
// # Reading order
//
//	salvage.go   DB: choosing the files
//	manifest.go  the list of live tables
//	table.go     the blocks of a table, and the gaps between them
//	block.go     finding and decoding blocks, also without an index
//	wal.go       the batches of the write-ahead log, and the gaps between them
//	chunks.go    the framing of that log and of the manifest
//	merge.go     the records of all files in order
//	history.go   which records a gap may hide
//	lookup.go    single records of one table, for the repair of a running node
package salvage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"math/bits"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/errno"
	"github.com/sequitur-kv/sequitur/internal/recovery"
)

// The keys of package disk.
const (
	positionKey = "\x00" // every batch sets it to its log position
	firstRecord = "\x01"
	recordsEnd  = "\xff"
)

const (
	tableSuffix = ".sst"
	logSuffix   = ".log"
)

// Known holds the facts about a database that are recorded outside it.
type Known struct {
	Position        core.Position // the log was synced up to here; zero if unknown
	ManifestCorrupt bool
	Corrupt         bool // its node has refused to use it
}

// DB is an open database. It keeps the write-ahead log in memory, and one key for each block of a table.
type DB struct {
	Faults []string       // describes each damaged place, even if no record is lost there
	Gaps   []recovery.Gap // where records may be lost

	dir       string
	tables    []*table // those with any entries, by their first key
	logged    []entry  // of the write-ahead log, in the order of compareEntries
	deletions []rangeDeletion
	flushed   uint64 // the highest sequence number in any table
}

// Open checks all files of the database in dir, which need not exist. Damage is not an error.
func Open(dir string, known Known) (*DB, error) {
	files, err := os.ReadDir(dir)
	if err != nil && !isLost(err) {
		return nil, err
	}
	db := &DB{dir: dir}
	if err := db.load(fileNumbers(files, tableSuffix), fileNumbers(files, logSuffix), known); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

func (db *DB) load(tables, logs []uint64, known Known) error {
	m, err := readManifest(db.dir)
	if err != nil {
		return err
	}
	if m == nil || known.ManifestCorrupt {
		m = guessManifest(tables)
	}
	log, err := readLog(db.dir, logs, m)
	if err != nil {
		return err
	}
	if m.isOutdated(tables, log) {
		m = guessManifest(tables)
	}
	for _, number := range slices.Sorted(maps.Keys(m.tables)) {
		if err := db.addTable(m.tables[number], m); err != nil {
			return err
		}
	}
	slices.SortStableFunc(db.tables, func(a, b *table) int { return strings.Compare(a.firstKey, b.firstKey) })
	if err := db.addLog(log, known); err != nil {
		return err
	}
	if m.isGuess && !db.IsEmpty() {
		db.addFault("the manifest is unreadable, so tables may be missing or obsolete")
		db.Gaps = append(db.Gaps, recovery.Gap{File: unknownFile, End: recordsEnd, Last: db.lastBeforeLog()})
	}
	return nil
}

// IsEmpty reports whether there is no sign that anything was ever written.
func (db *DB) IsEmpty() bool { return len(db.tables)+len(db.logged)+len(db.Faults) == 0 }

// Close closes the files.
func (db *DB) Close() (err error) {
	for _, t := range db.tables {
		err = errors.Join(err, t.file.Close())
	}
	return err
}

func (db *DB) addFault(format string, args ...any) {
	db.Faults = append(db.Faults, fmt.Sprintf(format, args...))
}

func fileName(number uint64, suffix string) string { return fmt.Sprintf("%06d%s", number, suffix) }

// fileNumbers returns the sorted numbers of the files with a suffix.
func fileNumbers(files []os.DirEntry, suffix string) (numbers []uint64) {
	for _, f := range files {
		number, err := strconv.ParseUint(strings.TrimSuffix(f.Name(), suffix), 10, 64)
		if err == nil && f.Name() == fileName(number, suffix) {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers
}

// isLost reports whether err means that data is gone, so that other permissions or limits would not help.
func isLost(err error) bool { return errors.Is(err, os.ErrNotExist) || errno.Is(err, errno.BadDevice) }

// readFile returns the contents of a file, which are empty if it is lost.
func readFile(dir, name string) ([]byte, error) {
	file, err := os.Open(filepath.Join(dir, name))
	if isLost(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	return readSectors(file, int(info.Size()))
}

const sectorSize = 4096

// readSectors reads size bytes, with zeros in place of the sectors that the device cannot read.
func readSectors(file io.ReaderAt, size int) ([]byte, error) {
	data := make([]byte, size)
	for at := 0; at < size; at += sectorSize {
		if _, err := file.ReadAt(data[at:min(at+sectorSize, size)], int64(at)); err != nil && !isLost(err) {
			return nil, err
		}
	}
	return data, nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// masked returns the form in which Pebble stores a CRC.
func masked(crc uint32) uint32 { return bits.RotateLeft32(crc, 17) + 0xa282ead8 }
