package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/base/errno"
)

// ReadOnlyDirectory is the data directory of a stopped node. Create one with OpenReadOnly.
type ReadOnlyDirectory struct {
	// Databases holds the node's current records, if it has any, followed by those that were set aside, newest first.
	Databases []*Database

	lock io.Closer
}

// Database is one set of records in a ReadOnlyDirectory.
type Database struct {
	Path   string // of the data directory, or of the subdirectory that was set aside
	Damage error  // if not nil, any of the records may be missing or outdated

	store *pebbleStore // nil if it cannot be opened
}

// OpenReadOnly opens a data directory, or a subdirectory that a node has set aside, and never modifies it. No node can
// start in a data directory until it is closed. Corrupt data is not an error, but is reported in Database.Damage.
// OpenReadOnly returns ErrForeign, ErrPartial, ErrNewer, ErrInUse or an operating system error.
func OpenReadOnly(dir string) (_ *ReadOnlyDirectory, err error) {
	l, d := newLog(dir, Options{}), &ReadOnlyDirectory{lock: io.NopCloser(nil)}
	names, err := l.fs.List(dir)
	switch name := l.fs.PathBase(dir); {
	case errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf("%w: %s does not exist", ErrForeign, dir)
	case err != nil:
		return nil, l.dirError("cannot be read", err)
	case slices.Contains(names, markerName):
		if err := l.checkMarkerFile(); err != nil {
			return nil, err
		}
		if d.lock, err = lockForReading(l.path(lockName)); errno.Is(err, errno.Locked) {
			return nil, fmt.Errorf("%w: %s; stop its node first", ErrInUse, dir)
		} else if err != nil {
			return nil, l.dirError("cannot be read", err)
		}
		names, err = l.fs.List(dir) // a node may have changed it before the lock was taken
		err = cmp.Or(err, d.addStore(l))
	case strings.HasPrefix(name, asidePrefix):
		l.dir, names = l.fs.PathDir(dir), []string{name}
	default:
		return nil, fmt.Errorf("%w: %s has no file %s", ErrForeign, dir, markerName)
	}
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(incarnationNumber(b), incarnationNumber(a)), strings.Compare(b, a))
	})
	for _, name := range names {
		if err == nil && strings.HasPrefix(name, asidePrefix) {
			err = d.addSetAside(l, name)
		}
	}
	if err != nil {
		return nil, errors.Join(l.dirError("cannot be read", err), d.Close())
	}
	return d, nil
}

// addStore adds the node's current records, and checks them against the watermark file as a starting node does.
func (d *ReadOnlyDirectory) addStore(l *Log) error {
	text, err := readFile(l.fs, l.path(watermarkName))
	if err != nil && !isDamage(err) {
		return err
	}
	known, db := decodeWatermark(text), &Database{Path: l.dir}
	if db.store, err = openPebbleStore(l, storeName, forReading); err != nil {
		if known.position == 0 && errors.Is(err, pebble.ErrDBDoesNotExist) {
			return nil
		}
		return d.add(db, err)
	}
	if whole, err := known.isManifestIntact(l.fs, l.path(storeName)); err != nil || !whole {
		return d.add(db, cmp.Or(err, fmt.Errorf("the manifest %s does not match its recorded length or checksum", known.manifest)))
	}
	position, err := readPosition(db.store.db)
	if err == nil && position < known.position {
		err = fmt.Errorf("the log ends at position %d, but was synced up to position %d", position, known.position)
	}
	return d.add(db, err)
}

func (d *ReadOnlyDirectory) addSetAside(l *Log, name string) (err error) {
	db := &Database{Path: l.path(name)}
	if db.store, err = openPebbleStore(l, name, forReading); err == nil && incarnationNumber(name) == 0 {
		err = errors.New("its node found it corrupt")
	}
	return d.add(db, err)
}

// add adds db, with the error that occurred while it was opened. It returns that error unless it means damage.
func (d *ReadOnlyDirectory) add(db *Database, err error) error {
	d.Databases = append(d.Databases, db)
	if err != nil && isDamage(err) {
		db.Damage, err = err, nil
	}
	return err
}

// isDamage reports whether err comes from the stored data, so that trying again with other permissions or limits would
// not help.
func isDamage(err error) bool {
	return !errors.As(err, new(syscall.Errno)) || errors.Is(err, os.ErrNotExist) || errno.Is(err, errno.BadDevice)
}

// Records returns the records whose keys are at least from, in the order of their keys. Each is valid until the next.
// An error ends the sequence, and wraps core.ErrDamaged if the data is corrupt.
func (db *Database) Records(from []byte) iter.Seq2[core.Record, error] {
	return func(yield func(core.Record, error) bool) {
		if db.store == nil {
			return
		}
		for record, err := range recordsFrom(db.store.db, from) {
			if err != nil && isDamage(err) {
				err = fmt.Errorf("%w: %w", core.ErrDamaged, err)
			}
			if !yield(record, err) {
				return
			}
		}
	}
}

// Close releases the directory.
func (d *ReadOnlyDirectory) Close() (err error) {
	for _, db := range d.Databases {
		if db.store != nil {
			err = errors.Join(err, db.store.close())
		}
	}
	if d.lock != nil {
		err = errors.Join(err, d.lock.Close())
	}
	return err
}

// recordsFrom is like Database.Records, but returns Pebble's errors.
func recordsFrom(r pebble.Reader, from []byte) iter.Seq2[core.Record, error] {
	return func(yield func(core.Record, error) bool) {
		if len(from) == 0 {
			from = firstRecord
		}
		iterator, err := r.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: recordsEnd})
		if err != nil {
			yield(core.Record{}, err)
			return
		}
		defer iterator.Close() //nolint:errcheck // it repeats iterator.Error
		for valid := iterator.First(); valid; valid = iterator.Next() {
			value, err := iterator.ValueAndErr()
			if !yield(core.Record{Key: iterator.Key(), Value: value}, err) || err != nil {
				return
			}
		}
		if err := iterator.Error(); err != nil {
			yield(core.Record{}, err)
		}
	}
}

// lockForReading takes a shared lock on a directory's lock file, if that exists. Unlike a node's lock, it neither
// creates nor truncates the file, so it works on a read-only mount.
func lockForReading(path string) (io.Closer, error) {
	file, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return io.NopCloser(nil), nil
	}
	if err != nil {
		return nil, err
	}
	if err := lockShared(file); errno.Is(err, errno.Locked) { // other errors: the file system has no locks
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
