package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/internal/base/errno"
)

// Names of the files and subdirectories in a data directory.
const (
	markerName    = "SEQUITUR"   // identifies a data directory and its format
	lockName      = "LOCK"       // locked by the process that uses the directory
	storeName     = "store"      // Pebble's directory
	watermarkName = "POSITION"   // records the synced position; see watermarkFile
	tmpSuffix     = ".new"       // for a file that is still being written
	asidePrefix   = "set-aside-" // followed by a timestamp; holds corrupt data that was set aside

	replacementName = storeName + tmpSuffix // the database that a repair is building
	replacedName    = storeName + ".old"    // the damaged one, until it is removed

	incarnationPrefix = asidePrefix + "incarnation-" // followed by a number; holds the records of an earlier incarnation
	scratchName       = "set-aside" + tmpSuffix      // such a directory while it is being created or removed
	uniqueKeysName    = "UNIQUE-KEYS"                // in such a directory: the keys for which it is kept
	membershipName    = "MEMBERSHIP"                 // the last configuration in which a deleted node was a member
	protectionsName   = "PROTECTIONS"                // see Log.SetProtections
)

// directoryFormat is the version of the directory layout. Records are versioned separately.
const directoryFormat = 1

// Contents of the marker file, which identifies a usable data directory and its format version.
const (
	markerText     = "Data directory of a Sequitur node, format "
	completeMarker = markerText + "1\n"
)

// Errors for a directory that cannot be used. They are wrapped with the directory's name and a remedy.
var (
	ErrForeign  = errors.New("disk: not the data directory of a node")
	ErrNewer    = errors.New("disk: the data directory was written by a newer release")
	ErrInUse    = errors.New("disk: the data directory is in use by another process")
	ErrPartial  = errors.New("disk: the data directory holds an incomplete restore")
	ErrOccupied = errors.New("disk: directory not empty")
	ErrCorrupt  = errors.New("disk: corrupt data")
)

// lockDirectory creates the directory if necessary, locks it, and checks that it is a data directory or empty.
func (l *Log) lockDirectory() (err error) {
	if err := l.fs.MkdirAll(l.dir, 0o700); err != nil {
		return l.dirError("cannot be created", err)
	}
	names, err := l.fs.List(l.dir)
	if err != nil {
		return l.dirError("cannot be read", err)
	}
	begun := slices.Contains(names, markerName)
	if l.filling {
		if err := CheckRestoreTarget(l.fs, l.dir); err != nil {
			return err
		}
	} else if !begun {
		if other := firstUnexpectedFile(names); other != "" {
			return fmt.Errorf("%w: %s contains %s; specify a new or empty directory", ErrForeign, l.dir, other)
		}
	}
	if l.lock, err = l.fs.Lock(l.path(lockName)); err != nil {
		// If this process holds the lock, the error need not be a syscall.Errno.
		if errors.As(err, new(syscall.Errno)) && !errno.Is(err, errno.Locked) {
			return l.dirError("cannot be written", err)
		}
		return fmt.Errorf("%w: %s; each node needs a directory of its own (%w)", ErrInUse, l.dir, err)
	}
	if !begun {
		err = syncAncestors(l.fs, l.dir)
	}
	switch {
	case err != nil:
		err = l.dirError("cannot be written", err)
	case l.filling:
		err = l.prepareDirectoryForRestore()
	case !begun:
		err = l.writeMarkerFile(completeMarker)
	default:
		err = l.checkMarkerFile()
	}
	if err != nil {
		return errors.Join(err, l.lock.Close())
	}
	return nil
}

// syncAncestors syncs all ancestors of dir up to the root, so that dir survives a power failure. It syncs existing
// ones too, since an earlier process may have been killed between creating and syncing them. It skips ancestors that
// are unreadable or cannot be synced, because no node created those.
func syncAncestors(fs vfs.FS, dir string) error {
	for {
		parent := fs.PathDir(dir)
		if parent == dir {
			return nil
		}
		switch err := syncDirectory(fs, parent); {
		case err == nil, errors.Is(err, os.ErrPermission), errno.Is(err, errno.CannotSync):
		default:
			return err
		}
		dir = parent
	}
}

func syncDirectory(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func (l *Log) path(name string) string { return l.fs.PathJoin(l.dir, name) }

func (l *Log) dirError(problem string, err error) error {
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("disk: the data directory %s %s by user %d: change its owner, or specify another directory (%w)", l.dir, problem, os.Getuid(), err)
	}
	return fmt.Errorf("disk: the data directory %s %s: %w", l.dir, problem, err)
}

// firstUnexpectedFile returns the quoted name of a file that does not belong in a new data directory, or "". An
// interrupted start may leave the lock and a temporary marker, and some file systems have a lost+found.
func firstUnexpectedFile(names []string) string {
	for _, name := range names {
		if name != lockName && name != markerName+tmpSuffix && name != "lost+found" {
			return strconv.Quote(name)
		}
	}
	return ""
}

// writeMarkerFile writes the marker file, which identifies the directory as a node's data directory. It is always
// written before any data.
func (l *Log) writeMarkerFile(text string) error {
	return l.writeSmallFile(markerName, text)
}

// writeFileAtomically atomically and durably replaces the contents of a file.
func writeFileAtomically(fs vfs.FS, path string, text []byte) error {
	f, err := fs.Create(path+tmpSuffix, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := fs.Rename(path+tmpSuffix, path); err != nil {
		return err
	}
	return syncDirectory(fs, fs.PathDir(path))
}

func (l *Log) checkMarkerFile() error {
	text, err := readFile(l.fs, l.path(markerName))
	if err != nil {
		return l.dirError("cannot be read", err)
	}
	if string(text) == partialMarker {
		return fmt.Errorf("%w: the restore into %s is still running or was interrupted; run kvnode restore again to start over, or specify an empty directory", ErrPartial, l.dir)
	}
	number, found := bytes.CutPrefix(text, []byte(markerText))
	version, err := strconv.Atoi(strings.TrimSpace(string(number)))
	switch {
	case !found || err != nil || version < 1:
		if _, err := l.fs.Stat(l.path(storeName)); err == nil {
			const format = "disk: %s is damaged: it contains %q instead of a format marker; start with an empty directory " +
				"to copy the data from other replicas; " + recoverAdvice
			return rewordedError{fmt.Sprintf(format, l.path(markerName), truncateForError(text)), ErrForeign}
		}
		return fmt.Errorf("%w: %s contains %q instead of a format marker; if this is not a data directory, specify another one", ErrForeign, l.path(markerName), truncateForError(text))
	case version > directoryFormat:
		return fmt.Errorf("%w: %s has format %d, this release reads format %d; start the newer release again", ErrNewer, l.dir, version, directoryFormat)
	}
	return nil
}

func readFile(fs vfs.FS, path string) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(f)
	return text, errors.Join(err, f.Close())
}

func truncateForError(text []byte) []byte { return text[:min(len(text), 64)] }

// moveStoreAside renames the directory of the Pebble database and returns its new path. The old data stays available
// for inspection, and an empty database can be created in its place.
func (l *Log) moveStoreAside() (path string, err error) {
	path = l.path(asidePrefix + time.Now().UTC().Format("20060102T150405.000"))
	if err := l.fs.Rename(l.path(storeName), path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", l.dirError("cannot be cleaned up", err)
	}
	if err := syncDirectory(l.fs, l.dir); err != nil {
		return "", l.dirError("cannot be cleaned up", err)
	}
	return path, nil
}
