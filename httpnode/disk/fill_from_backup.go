package disk

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
)

// partialMarker is the content of the marker file while a backup is being restored into the directory. It has no format
// number, so that older releases also refuse to open the directory.
const partialMarker = "Data directory of a Sequitur node, not whole: a restore is under way or was interrupted\n"

// fillBatchBytes is how many bytes of records a restore (see RestoreWriter) collects before it writes and syncs them.
const fillBatchBytes = 1 << 20

// RestoreWriter writes records into a new data directory, for example to restore a backup. Until Complete succeeds,
// Open rejects the directory with ErrPartial, even after a crash or a power failure. A RestoreWriter is not safe for
// concurrent use.
type RestoreWriter struct {
	log       *Log
	limit     loadLimit
	forms     coldForms
	position  core.Position
	batch     []core.Record
	size      int        // bytes of the records in batch
	flushSize int        // batch is written when it reaches this size
	reached   chan error // receives nil for each durable position, or one final error
}

// CheckRestoreTarget checks that a backup can be restored into dir with NewRestoreWriter. It returns nil if dir does
// not exist, is empty, or holds only the files of an interrupted restore. Otherwise it returns ErrOccupied or an
// operating system error. If fs is nil, the operating system's file system is used.
func CheckRestoreTarget(fs vfs.FS, dir string) error {
	if fs == nil {
		fs = vfs.Default
	}
	names, err := fs.List(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("disk: the data directory %s cannot be read: %w", dir, err)
	}
	if isPartialRestore(fs, dir) {
		names = slices.DeleteFunc(names, func(name string) bool {
			return slices.Contains([]string{markerName, storeName, watermarkName, protectionsName, protectionsName + tmpSuffix}, name)
		})
	}
	if other := firstUnexpectedFile(names); other != "" {
		return fmt.Errorf("%w: %s contains %s; restore into a new or empty directory", ErrOccupied, dir, other)
	}
	return nil
}

// isPartialRestore reports whether the marker file in dir shows that a restore has started but not completed.
func isPartialRestore(fs vfs.FS, dir string) bool {
	text, err := readFile(fs, fs.PathJoin(dir, markerName))
	return err == nil && string(text) == partialMarker
}

// NewRestoreWriter prepares dir as a new data directory, creating it if necessary, and returns a RestoreWriter to which
// the caller adds records, for example from a backup. It returns the same errors as CheckRestoreTarget, or ErrInUse.
// The caller must close the RestoreWriter.
func NewRestoreWriter(dir string, options Options) (*RestoreWriter, error) {
	l := newLog(dir, options)
	l.filling = true
	if err := l.open(); err != nil {
		return nil, err
	}
	f := &RestoreWriter{log: l, limit: loadLimit{maxMemory: options.MaxMemory}, flushSize: fillBatchBytes, reached: make(chan error, 1)}
	if _, _, err := l.Restore(); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	l.Start(func(_ core.Position, err error) { f.reached <- err })
	return f, nil
}

// prepareDirectoryForRestore marks the directory as incomplete before any data is written, and removes the files of an
// interrupted restore. It checks again, now under the directory lock, that the directory is unused (see
// CheckRestoreTarget), because another process may have used it since the first check.
func (l *Log) prepareDirectoryForRestore() error {
	if err := CheckRestoreTarget(l.fs, l.dir); err != nil {
		return err
	}
	err := l.writeMarkerFile(partialMarker)
	if err == nil {
		err = l.fs.RemoveAll(l.path(storeName))
	}
	for _, name := range []string{watermarkName, protectionsName} {
		if err == nil {
			if err = l.fs.Remove(l.path(name)); errors.Is(err, os.ErrNotExist) {
				err = nil
			}
		}
	}
	return l.wrapErrorForOperator(err)
}

// Add adds a record. It may block until earlier records are durable. Each key may be added only once.
func (f *RestoreWriter) Add(r core.Record) error {
	if !f.limit.add(f.forms.smallestOf(r)) {
		return nil // Complete reports the size of all records
	}
	f.batch = append(f.batch, r)
	f.size += len(r.Key) + len(r.Value)
	if f.size < f.flushSize {
		return nil
	}
	return f.flush()
}

// flush writes the collected records and waits until they are durable.
func (f *RestoreWriter) flush() error {
	f.position++
	f.log.Append(false, f.batch, f.position)
	f.batch, f.size = f.batch[:0], 0
	return <-f.reached
}

// Complete makes all records durable and marks the directory as complete, so that Open accepts it. It fails if
// a node with Options.MaxMemory could not load the records.
func (f *RestoreWriter) Complete() error {
	if !f.limit.fits() {
		return f.limit.restoreErr()
	}
	if err := f.flush(); err != nil {
		return err
	}
	// Otherwise the node would replay the write-ahead log, which Pebble then keeps in memory.
	if err := f.log.store.runUntilFatalError(f.log.store.db.Flush); err != nil {
		return f.log.wrapErrorForOperator(err)
	}
	if err := errors.Join(f.log.closeStore(), f.log.store.err()); err != nil {
		return f.log.wrapErrorForOperator(err)
	}
	return f.log.writeMarkerFile(completeMarker)
}

// Close releases the directory and all other resources.
func (f *RestoreWriter) Close() error { return f.log.Close() }
