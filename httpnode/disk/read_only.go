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
	"github.com/sequitur-kv/sequitur/httpnode/disk/internal/salvage"
	"github.com/sequitur-kv/sequitur/internal/base/errno"
	"github.com/sequitur-kv/sequitur/internal/recovery"
)

// ReadOnlyDirectory is the data directory of a stopped node. Create one with OpenReadOnly.
type ReadOnlyDirectory struct {
	// Databases holds the node's current records, if it has any, followed by those that were set aside, newest first.
	Databases []*Database

	// Protections holds the names that Log.SetProtections has stored, unless their file is damaged.
	Protections []string

	lock io.Closer
}

// Database is one set of records in a ReadOnlyDirectory.
type Database struct {
	Path   string // of the data directory, or of the subdirectory that was set aside
	Damage error  // if not nil, any of the records may be missing or outdated

	files *salvage.DB
}

// OpenReadOnly opens a data directory, or a subdirectory that a node has set aside, and never modifies it. No node can
// start in a data directory until it is closed. It reads all files, and reports corrupt data in Database.Damage.
// OpenReadOnly returns ErrForeign, ErrPartial, ErrNewer, ErrInUse or an operating system error.
func OpenReadOnly(dir string) (_ *ReadOnlyDirectory, err error) {
	l := newLog(dir, Options{})
	d := &ReadOnlyDirectory{lock: io.NopCloser(nil)}
	names, err := l.fs.List(dir)
	hasStore := slices.Contains(names, storeName) && slices.Contains(names, watermarkName)
	switch name := l.fs.PathBase(dir); {
	case errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf("%w: %s does not exist", ErrForeign, dir)
	case err != nil:
		return nil, l.dirError("cannot be read", err)
	case hasStore || slices.Contains(names, markerName):
		var faults []string
		if err := l.checkMarkerFile(); err != nil {
			if !hasStore || !isDamage(err) || errors.Is(err, ErrPartial) || errors.Is(err, ErrNewer) {
				return nil, err
			}
			faults = append(faults, "the file "+markerName+" is unreadable")
		}
		if d.lock, err = lockForReading(l.path(lockName)); errno.Is(err, errno.Locked) {
			return nil, fmt.Errorf("%w: %s; stop its node first", ErrInUse, dir)
		} else if err != nil {
			return nil, l.dirError("cannot be read", err)
		}
		names, err = l.fs.List(dir) // a node may have changed it before the lock was taken
		err = cmp.Or(err, d.addStore(l, faults))
	case strings.HasPrefix(name, asidePrefix):
		l.dir = l.fs.PathDir(dir)
		names = []string{name}
	default:
		return nil, fmt.Errorf("%w: %s has no file %s", ErrForeign, dir, markerName)
	}
	if err == nil {
		if d.Protections, err = l.Protections(); isDamage(err) {
			err = nil
		}
	}
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(incarnationNumber(b), incarnationNumber(a)), strings.Compare(b, a))
	})
	for _, name := range names {
		if err == nil && strings.HasPrefix(name, asidePrefix) {
			err = d.add(l.path(name), l.path(name), salvage.Known{Corrupt: incarnationNumber(name) == 0}, nil)
		}
	}
	if err != nil {
		return nil, errors.Join(l.dirError("cannot be read", err), d.Close())
	}
	return d, nil
}

// addStore adds the node's current records, and checks them against the watermark file as a starting node does.
func (d *ReadOnlyDirectory) addStore(l *Log, faults []string) error {
	text, err := readFile(l.fs, l.path(watermarkName))
	if err != nil && !isDamage(err) {
		return err
	}
	synced := decodeWatermark(text)
	if l.isBetweenRenames() {
		return d.add(l.dir, l.path(replacementName), salvage.Known{Position: synced.position}, faults)
	}
	isIntact, err := synced.isManifestIntact(l.fs, l.path(storeName))
	if err != nil && !isDamage(err) {
		return err
	}
	return d.add(l.dir, l.path(storeName), salvage.Known{Position: synced.position, ManifestCorrupt: !isIntact}, faults)
}

// maxNamedFaults is the number of damaged places that Database.Damage names.
const maxNamedFaults = 10

// add adds the database whose files are in dir. faults describes any damage outside these files.
func (d *ReadOnlyDirectory) add(path, dir string, known salvage.Known, faults []string) error {
	files, err := salvage.Open(dir, known)
	if err != nil {
		return err
	}
	if files.IsEmpty() {
		if path != dir { // the node has yet to store anything
			return nil
		}
		faults = append(faults, "it has no records")
	}
	faults = append(faults, files.Faults...)
	if len(faults) > maxNamedFaults {
		faults = append(faults[:maxNamedFaults], fmt.Sprintf("and %d more", len(faults)-maxNamedFaults))
	}
	db := &Database{Path: path, files: files}
	if len(faults) > 0 {
		db.Damage = errors.New(strings.Join(faults, "; "))
	}
	d.Databases = append(d.Databases, db)
	return nil
}

// isDamage reports whether err comes from the stored data, so that trying again with other permissions or limits would
// not help.
func isDamage(err error) bool {
	return !errors.As(err, new(syscall.Errno)) || errors.Is(err, os.ErrNotExist) || errno.Is(err, errno.BadDevice)
}

// Records returns the readable records whose keys are at least from, in the order of their keys. Each is valid until the
// next. An error ends the sequence, and wraps core.ErrDamaged if data has become corrupt since it was opened.
func (db *Database) Records(from []byte) iter.Seq2[core.Record, error] { return db.files.Records(from) }

// ForRecovery returns db with the details of its damage. It is only for the commands of kvnode.
func (db *Database) ForRecovery() recovery.Database {
	return recovery.Database{Path: db.Path, Damage: db.Damage, Gaps: db.files.Gaps, History: db.files, Records: db.Records}
}

// Close releases the directory.
func (d *ReadOnlyDirectory) Close() (err error) {
	for _, db := range d.Databases {
		err = errors.Join(err, db.files.Close())
	}
	if d.lock != nil {
		err = errors.Join(err, d.lock.Close())
	}
	return err
}

// recordsFrom is like Database.Records, but reads through Pebble, and returns its errors.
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
