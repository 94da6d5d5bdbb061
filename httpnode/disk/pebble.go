package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/errno"
)

// Sizes of Pebble's in-memory structures, in bytes. Without a memory limit, a node serves all reads from its own
// memory, and hardly needs a block cache.
const (
	memTableSize = 16 << 20
	cacheSize    = 1 << 20
)

// pebbleStore is an open Pebble database.
type pebbleStore struct {
	// A repair replaces db. Only the commit loop and the scrubber may use it without calling beginRead.
	db      *pebble.DB
	readers sync.RWMutex
	reads   readGate // takes the place of readers for Log.Read
	options *pebble.Options
	written writtenFiles

	onDamage      func(path string, cause error) // nil if a damaged table is a fatal error
	isReplacement bool                           // a repair is building the database; see repair_rebuild.go

	logger    *slog.Logger
	watermark *watermarkFile
	dir       string
	health    io.Closer     // stops the slow-disk checks
	failed    chan struct{} // closed on a fatal error
	ending    chan struct{} // closed when close is called

	once  sync.Once
	fault error       // the fatal error; set before failed is closed
	stuck atomic.Bool // a Pebble goroutine was abandoned, so the database cannot be closed
	open  atomic.Bool // pebble.Open has returned
	ready atomic.Bool // openStore has succeeded

	wal atomic.Pointer[openFile] // the current write-ahead log; nil if the database is read-only

	room       compactionRoom
	background compactionErrorState
	slow       logLimiter // for slow-disk warnings
}

// Values for the readOnly argument of openStore. Opening for reading does not modify the directory.
const (
	forReading = true
	forWriting = false
)

// openPebbleStore opens the database in the named subdirectory. When it opens for writing, it creates the database if
// necessary.
func openPebbleStore(l *Log, name string, readOnly bool) (*pebbleStore, error) {
	s := &pebbleStore{logger: l.logger, watermark: l.watermark, dir: l.path(name), failed: make(chan struct{}), ending: make(chan struct{})}
	switch {
	case readOnly:
	case name == replacementName:
		s.isReplacement = true
		s.room.aborts.Store(true) // commits are waiting
		defer s.room.aborts.Store(false)
		s.onDamage = func(string, error) {} // the repair removes the table, or else the next check finds it
	case l.scrub.source != nil:
		s.onDamage = l.onTableDamage
	}
	s.background.noSpaceIsFatal = l.filling
	s.room.fs = l.fs
	s.room.dir = l.dir
	s.room.tableSize = l.diskTableSize()
	// Pebble adds slow-disk checks only to its default file system.
	var fs vfs.FS
	fs, s.health = vfs.WithDiskHealthChecks(l.fs, slowDiskThreshold, nil, s.onDiskSlow)
	s.options = s.pebbleOptions(fs, readOnly, l.maxMemory)
	err := s.runUntilFatalError(func() (err error) {
		if err = s.openDatabase(); err != nil {
			return err // Pebble has cleaned up
		}
		if readOnly || s.isReplacement || l.end > 0 {
			return nil
		}
		// Flush to make Pebble start a new write-ahead log file before any data is written. It writes the first such
		// file of a new database in its oldest format, in which corruption can be mistaken for the end of the file.
		if err = s.db.Flush(); err != nil {
			err = errors.Join(err, s.db.Close())
		}
		return err
	})
	if err != nil {
		return nil, errors.Join(err, s.health.Close())
	}
	s.ready.Store(true)
	return s, nil
}

func (s *pebbleStore) openDatabase() (err error) {
	s.db, err = pebble.Open(s.dir, s.options)
	s.open.Store(err == nil)
	return err
}

// beginRead keeps a repair from replacing s.db until endRead is called, unless it returns the store's fatal error.
func (s *pebbleStore) beginRead() error {
	s.readers.RLock()
	err := s.err()
	if err != nil {
		s.endRead()
	}
	return err
}

func (s *pebbleStore) endRead() { s.readers.RUnlock() }

// runUntilFatalError runs f in a new goroutine and returns its result. If Pebble hits a fatal error meanwhile, f may
// block forever. In that case runUntilFatalError returns the fatal error after a second, and abandons both f and the
// database.
func (s *pebbleStore) runUntilFatalError(f func() error) error {
	result := make(chan error, 1)
	go func() { result <- f() }()
	select {
	case err := <-result:
		return err
	case <-s.failed:
	}
	select {
	case err := <-result: // f may have seen the same error, such as corruption
		return errors.Join(s.fault, err)
	case <-time.After(time.Second):
		s.stuck.Store(true)
		return s.fault
	}
}

// readAllRecords calls add with each record in the database, and returns the log position after them. add must not
// retain the record. After an error, an abandoned goroutine may still call it.
func (s *pebbleStore) readAllRecords(add func(core.Record)) (core.Position, error) {
	var position core.Position
	err := s.runUntilFatalError(func() error {
		iterator, err := s.db.NewIter(nil)
		if err != nil {
			return err
		}
		for valid := iterator.First(); valid && err == nil; valid = iterator.Next() {
			var value []byte
			if value, err = iterator.ValueAndErr(); err != nil {
				break
			}
			switch key := iterator.Key(); {
			case len(key) > 0 && key[0] != positionKey[0]:
				add(core.Record{Key: key, Value: value})
			case len(key) == 1 && len(value) == 8:
				position = core.Position(binary.BigEndian.Uint64(value))
			default:
				err = fmt.Errorf("a stored record has the invalid key %x", key)
			}
		}
		return errors.Join(err, iterator.Close())
	})
	if err != nil {
		return 0, err
	}
	return position, nil
}

// diskTableSize returns the largest size of a table that suits the minimum free space.
func (l *Log) diskTableSize() uint64 {
	usage, err := l.fs.GetDiskUsage(l.dir)
	if err != nil || usage.TotalBytes == 0 {
		return memTableSize
	}
	return min(memTableSize, max(l.minFreeOf(usage)/tablesInMinFree, memTableSize/16))
}

// memTableSize returns the size of memtables and tables under the given memory limit, which is 0 for none.
func (s *pebbleStore) memTableSize(memory uint64) uint64 {
	if memory == 0 {
		return s.room.tableSize
	}
	return min(s.room.tableSize, max(memory/64, memTableSize/16))
}

func (s *pebbleStore) pebbleOptions(fs vfs.FS, readOnly bool, memory uint64) *pebble.Options {
	tableSize := s.memTableSize(memory)
	options := &pebble.Options{
		FS: monitoredFS{fs, s}, ReadOnly: readOnly, Logger: s, CacheSize: cacheSize, MemTableSize: tableSize,
		L0StopWritesThreshold: maxSublevels,
		LBaseMaxBytes:         4 * int64(s.room.tableSize), // as by default; one compaction may rewrite that whole level
		// This format distinguishes a torn final write from corruption, so corruption is never mistaken for the end
		// of the log. Package salvage reads only this format, with the default compression.
		FormatMajorVersion: pebble.FormatWALSyncChunks,
		EventListener: &pebble.EventListener{
			BackgroundError: s.onBackgroundError,
			FlushEnd:        func(info pebble.FlushInfo) { s.onBackgroundDone(info.Err) },
			CompactionEnd: func(info pebble.CompactionInfo) {
				s.room.borrowed.Store(0)
				s.onBackgroundDone(info.Err)
			},
			DataCorruption: s.onCorruption,
		},
	}
	if s.isReplacement { // it need not survive a crash, and must not stall the commit loop
		options.DisableWAL = true
		options.MemTableStopWritesThreshold = math.MaxInt32
	}
	if s.onDamage != nil { // damage can block compactions until its repair, which would wait forever for a stopped commit
		options.L0StopWritesThreshold = math.MaxInt32
	}
	// Writes wait for a flush that falls behind, and a flush syncs each of its files, so it should write few.
	for level := range options.TargetFileSizes {
		options.TargetFileSizes[level] = int64(tableSize)
	}
	if memory > 0 {
		s.tuneForColdValues(options, memory)
	}
	return options
}

// filterBitsPerKey gives Bloom filters a false positive rate of 1%.
const filterBitsPerKey = 10

// tuneForColdValues adapts options to single reads, and to data that is many times larger than the memory.
func (s *pebbleStore) tuneForColdValues(options *pebble.Options, memory uint64) {
	if !options.ReadOnly && !s.isReplacement {
		// The cache is for filters and indexes, since the node caches values itself. Pebble subtracts its two memtables.
		options.CacheSize = int64(2*options.MemTableSize + max(cacheSize, memory/64))
	}
	options.Levels[0].FilterPolicy = bloom.FilterPolicy(filterBitsPerKey) // the other levels inherit it
	// Each compaction of level 0 rewrites the level below. So small memtables must not make it more frequent, nor the
	// tables of the lower levels more numerous.
	const defaultThreshold = 4 // in half sublevels
	threshold := defaultThreshold * int(s.room.tableSize/options.MemTableSize)
	options.L0CompactionThreshold = min(threshold, sublevelsThatFit(memory, largeValueBytes))
	for level := 1; level < len(options.TargetFileSizes); level++ {
		options.TargetFileSizes[level] = int64(s.room.tableSize)
	}
}

// fail records a fatal error. Only the first one is kept.
func (s *pebbleStore) fail(err error) {
	s.once.Do(func() {
		s.fault = err
		close(s.failed)
	})
}

// err returns the fatal error, or nil if the store is writable.
func (s *pebbleStore) err() error {
	select {
	case <-s.failed:
		return s.fault
	default:
		return nil
	}
}

// close closes the Pebble database, unless a fatal error has made that impossible.
func (s *pebbleStore) close() error {
	close(s.ending)
	if !s.reads.close() {
		s.stuck.Store(true)
		return errors.Join(errReadHangs, s.health.Close())
	}
	if s.stuck.Load() {
		return s.health.Close()
	}
	s.room.aborts.Store(true)
	return errors.Join(s.runUntilFatalError(s.db.Close), s.health.Close())
}

// Infof, Errorf and Fatalf implement pebble.Logger.
func (s *pebbleStore) Infof(format string, args ...any) {
	s.logger.Debug("pebble: " + fmt.Sprintf(format, args...))
}

func (s *pebbleStore) Errorf(format string, args ...any) {
	s.logger.Warn("pebble: " + fmt.Sprintf(format, args...))
}

// Fatalf records a fatal error and never returns, as Pebble requires. Goroutines that are waiting for the blocked
// Pebble call learn of the error through the channel s.failed.
func (s *pebbleStore) Fatalf(format string, args ...any) {
	err := fmt.Errorf(format, args...)
	for _, arg := range args { // keep the original error for errors.Is
		if cause, ok := arg.(error); ok {
			err = cause
		}
	}
	s.failAndBlockForever(err)
}

// failAndBlockForever records a fatal error and blocks the calling Pebble goroutine forever. The goroutine must not
// even exit: its deferred calls would unlock an unlocked mutex, which crashes the process.
func (s *pebbleStore) failAndBlockForever(err error) {
	s.stuck.Store(true)
	s.fail(err)
	select {}
}

// wrapErrorForOperator turns an error from Pebble into a message for the operator.
func (l *Log) wrapErrorForOperator(err error) error {
	switch {
	case err == nil, errors.Is(err, ErrCorrupt), errors.As(err, new(*removedError)):
		return err
	case errno.Is(err, errno.NoSpace) && l.filling:
		return fmt.Errorf("disk: no space left for the data directory %s: free some space (%w)", l.dir, err)
	case errno.Is(err, errno.NoSpace):
		return fmt.Errorf("disk: no space left for the data directory %s: free some space and restart the node; no acknowledged write is lost (%w)", l.dir, err)
	case errors.Is(err, os.ErrPermission):
		return l.dirError("cannot be written", err)
	case l.filling, errors.As(err, new(syscall.Errno)) && !errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("disk: the data directory %s: %w", l.dir, err)
	default: // any error that is not from the operating system indicates corrupt data
		return fmt.Errorf("%w: %s cannot be used; start with --replace-corrupt to move its data aside, rejoin as an empty node "+
			"and copy the data from other replicas; %s (%w)", ErrCorrupt, l.dir, recoverAdvice, firstDamage(err))
	}
}

const recoverAdvice = "if no other replica is healthy, use kvnode recover instead"

// firstDamage shortens the message of err, to which every call that has met the damage has added a line.
func firstDamage(err error) error {
	text := err.Error()
	info := pebble.ExtractDataCorruptionInfo(err)
	if info != nil {
		text = fmt.Sprintf("%s: %v", info.Path, info.Details)
	}
	text, _, _ = strings.Cut(text, "\n")
	return rewordedError{text, err}
}

// rewordedError replaces the message of an error.
type rewordedError struct {
	text  string
	cause error
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.cause }
