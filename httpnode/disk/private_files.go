package disk

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// privateFS is the operating system's file system, in which only the owner can access new files and directories. They
// are private from the start, because another user could keep a file open while its mode changes.
type privateFS struct{ vfs.FS }

// isSystemFS reports whether the paths of files are those of package os.
func isSystemFS(files vfs.FS) bool {
	_, ok := files.(privateFS)
	return ok
}

// Create replaces any existing file instead of truncating it, as vfs.FS requires.
func (p privateFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	err := createPrivateFile(name)
	if errors.Is(err, fs.ErrExist) {
		if err = p.Remove(name); err == nil || errors.Is(err, fs.ErrNotExist) {
			err = createPrivateFile(name)
		}
	}
	if err != nil {
		return nil, err
	}
	return p.FS.OpenReadWrite(name, category)
}

// OpenReadWrite opens a file, and creates it if necessary.
func (p privateFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, options ...vfs.OpenOption) (vfs.File, error) {
	if err := createPrivateFile(name); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	return p.FS.OpenReadWrite(name, category, options...)
}

// MkdirAll creates a directory and its parents.
func (p privateFS) MkdirAll(dir string, _ os.FileMode) error { return p.FS.MkdirAll(dir, 0o700) }

// Unwrap returns the underlying file system, as vfs.FS requires.
func (p privateFS) Unwrap() vfs.FS { return p.FS }

func createPrivateFile(name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}

// makeFilesPrivate removes the permissions of other users from the log's files, which earlier releases did not restrict.
// The data directory itself may be a mount point with other files, so it keeps its mode. Some file systems have no
// modes, and the data must open there too, so a failure is only logged.
func (l *Log) makeFilesPrivate() {
	if !isSystemFS(l.fs) {
		return
	}
	var failure error
	_ = fs.WalkDir(os.DirFS(l.dir), ".", func(path string, entry fs.DirEntry, err error) error { // it returns no error of its own
		switch top, _, _ := strings.Cut(path, "/"); {
		case path == ".":
		case !isOwnName(top) && entry.IsDir():
			return fs.SkipDir
		case !isOwnName(top):
		case err == nil:
			err = removeOthersPermissions(l.path(path))
		}
		if failure == nil {
			failure = err
		}
		return nil
	})
	if failure != nil {
		l.logger.Warn("cannot make the data files private; restrict the access to their directory", "directory", l.dir, "error", failure)
	}
}

// isOwnName reports whether an entry of the data directory belongs to the log.
func isOwnName(name string) bool {
	name = strings.TrimSuffix(name, tmpSuffix)
	own := []string{markerName, lockName, storeName, replacedName, watermarkName, membershipName, protectionsName}
	return slices.Contains(own, name) || name+tmpSuffix == scratchName || strings.HasPrefix(name, asidePrefix)
}

func removeOthersPermissions(path string) error {
	const others = 0o077
	info, err := os.Stat(path)
	if err != nil || info.Mode()&others == 0 {
		return err
	}
	return os.Chmod(path, info.Mode()&^others)
}
