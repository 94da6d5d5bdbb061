package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
)

// Sizes of Pebble, in bytes. A node reads its records only when it starts, so there is no use for a cache.
const (
	memTableSize = 16 << 20
	cacheSize    = 1 << 20
)

// store is Pebble, opened once.
type store struct {
	db        *pebble.DB
	logger    *slog.Logger
	watermark *watermark
	health    io.Closer     // ends looking for a slow disk
	failed    chan struct{} // closed when Pebble cannot go on
	ending    chan struct{} // closed when it is about to be closed

	once  sync.Once
	fault error       // why; set before failed is closed
	stuck atomic.Bool // a goroutine of Pebble was left behind: it cannot be closed any more
	open  atomic.Bool // Pebble has opened it
	ready atomic.Bool // it can be written to

	background backgroundStatus
	slow       logLimiter // log lines
}

// What a store is opened for. Reading changes nothing in the directory.
const (
	forReading = true
	forWriting = false
)

// openStore opens the database of a log, and makes it if it is opened for writing.
func openStore(l *Log, readOnly bool) (*store, error) {
	s := &store{logger: l.logger, watermark: l.watermark, failed: make(chan struct{}), ending: make(chan struct{})}
	s.background.noSpaceIsFatal = l.filling
	// Pebble looks for a slow disk only if it is left to choose the file system.
	var fs vfs.FS
	fs, s.health = vfs.WithDiskHealthChecks(l.fs, slowAfter, nil, s.onDiskSlow)
	err := s.guard(func() (err error) {
		if s.db, err = pebble.Open(l.path(storeName), s.options(fs, readOnly, l.maxMemory)); err != nil {
			return err // Pebble has closed what it had opened
		}
		s.open.Store(true)
		if readOnly || l.end > 0 {
			return nil
		}
		// Pebble begins the log of a new store in its oldest format, in which damage in the middle may pass for the
		// end. This begins another one, before anything is written.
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

// guard calls f. If Pebble finds meanwhile that it cannot go on, f may never return: then it is left behind, and
// the database with it.
func (s *store) guard(f func() error) error {
	result := make(chan error, 1)
	go func() { result <- f() }()
	select {
	case err := <-result:
		return err
	case <-s.failed:
	}
	select {
	case err := <-result: // of damage, say, which f saw as well
		return errors.Join(s.fault, err)
	case <-time.After(time.Second):
		s.stuck.Store(true)
		return s.fault
	}
}

// slabSize is how much memory for records is made at a time: a call for each takes longer than reading it.
const slabSize = 256 << 10

// read returns all records, and the position up to which they are there. It calls found with every one.
func (s *store) read(found func()) (records []core.Record, position core.Position, err error) {
	err = s.guard(func() error {
		var slab []byte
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
				if size := len(key) + len(value); size > cap(slab)-len(slab) {
					slab = make([]byte, 0, max(size, slabSize))
				}
				begin, middle := len(slab), len(slab)+len(key)
				slab = append(append(slab, key...), value...)
				records = append(records, core.Record{Key: slab[begin:middle:middle], Value: slab[middle:len(slab):len(slab)]})
				found()
			case len(key) == 1 && len(value) == 8:
				position = core.Position(binary.BigEndian.Uint64(value))
			default:
				err = fmt.Errorf("no node writes a record with the key %x", key)
			}
		}
		return errors.Join(err, iterator.Close())
	})
	if err != nil {
		return nil, 0, err // what was read may still be written to
	}
	return records, position, nil
}

func (s *store) options(fs vfs.FS, readOnly bool, memory uint64) *pebble.Options {
	tableSize := uint64(memTableSize)
	if memory > 0 {
		tableSize = min(tableSize, max(memory/64, memTableSize/16))
	}
	return &pebble.Options{
		FS: fileSystem{fs, s}, ReadOnly: readOnly, Logger: s, CacheSize: cacheSize, MemTableSize: tableSize,
		// WAL chunks that tell a torn end from damage, so that damage is never taken for the end.
		FormatMajorVersion: pebble.FormatWALSyncChunks,
		EventListener: &pebble.EventListener{
			BackgroundError: s.onBackgroundError,
			FlushEnd:        func(info pebble.FlushInfo) { s.onBackgroundDone(info.Err) },
			CompactionEnd:   func(info pebble.CompactionInfo) { s.onBackgroundDone(info.Err) },
			DataCorruption: func(info pebble.DataCorruptionInfo) {
				s.fail(fmt.Errorf("%s: %w", info.Path, info.Details))
			},
		},
	}
}

// fail notes that nothing can be written any more. The first one says why.
func (s *store) fail(err error) {
	s.once.Do(func() {
		s.fault = err
		close(s.failed)
	})
}

// err is why nothing can be written any more; nil if it can.
func (s *store) err() error {
	select {
	case <-s.failed:
		return s.fault
	default:
		return nil
	}
}

// close closes the database, if it can be closed.
func (s *store) close() error {
	close(s.ending)
	if s.stuck.Load() {
		return s.health.Close()
	}
	return errors.Join(s.guard(s.db.Close), s.health.Close())
}

// Infof, Errorf and Fatalf are Pebble's way to talk.
func (s *store) Infof(format string, args ...any) {
	s.logger.Debug("pebble: " + fmt.Sprintf(format, args...))
}

func (s *store) Errorf(format string, args ...any) {
	s.logger.Warn("pebble: " + fmt.Sprintf(format, args...))
}

// Fatalf must not return. Who waits for the goroutine learns why from failed.
func (s *store) Fatalf(format string, args ...any) {
	err := fmt.Errorf(format, args...)
	for _, arg := range args { // the text alone would not tell what kind it is
		if cause, ok := arg.(error); ok {
			err = cause
		}
	}
	s.abandonGoroutine(err)
}

// abandonGoroutine leaves a goroutine of Pebble behind, which cannot go on. It must not even end: what it defers would unlock
// what is not locked, and that ends the process.
func (s *store) abandonGoroutine(err error) {
	s.stuck.Store(true)
	s.fail(err)
	select {}
}

// explain says what an error of Pebble means to who runs the node.
func (l *Log) explain(err error) error {
	switch {
	case err == nil, errors.Is(err, ErrCorrupt):
		return err
	case errors.Is(err, syscall.ENOSPC) && l.filling:
		return fmt.Errorf("disk: no space left for the data directory %s: make room (%w)", l.dir, err)
	case errors.Is(err, syscall.ENOSPC):
		return fmt.Errorf("disk: no space left for the data directory %s: make room and start the node again, nothing that was acknowledged is lost (%w)", l.dir, err)
	case errors.Is(err, os.ErrPermission):
		return l.dirError("cannot be written", err)
	case l.filling, errors.As(err, new(syscall.Errno)) && !errors.Is(err, syscall.ENOENT):
		return fmt.Errorf("disk: the data directory %s: %w", l.dir, err)
	default: // what is no trouble of the operating system is one of the content
		return fmt.Errorf("%w: the data in %s cannot be trusted any more; the other nodes have copies: start with --replace-corrupt to set it aside and return without memory (%w)", ErrCorrupt, l.dir, err)
	}
}
