package disk

import (
	"errors"
	"os"

	"github.com/sequitur-kv/sequitur/internal/base/errno"
)

// A process can keep writing and syncing a file that has been unlinked or moved, but a restart does not find it. So the
// log checks after each sync that Pebble's write-ahead log is still at its path. It also checks that before Pebble
// creates or removes a file, which would damage a directory that has taken the place of this one.

// removedError is the fatal error of a log whose data directory was removed, moved or replaced.
type removedError struct{ dir string }

func (e *removedError) Error() string {
	return "disk: the data directory " + e.dir + " was removed or replaced while it was in use"
}

// RemovedDirectory returns the path of the directory. Package httpnode recognizes the error by this method.
func (e *removedError) RemovedDirectory() string { return e.dir }

// openFile identifies an open file, and the path at which it was opened.
type openFile struct {
	path string
	id   fileID
}

// fileID distinguishes the files that exist at the same time. It is zero if the file system has no such numbers.
type fileID struct{ device, inode uint64 }

// trackWAL makes the file that was just opened at path the one that checkDirectory looks for. It returns the
// size of the file.
func (s *pebbleStore) trackWAL(path string) (size int64) {
	wal := &openFile{path: path}
	if info, err := s.room.fs.Stat(path); err == nil {
		wal.id, size = idOf(info), info.Size()
	}
	s.wal.Store(wal)
	return size
}

// checkDirectory returns a *removedError if the current write-ahead log is no longer at its path. Other errors of the
// file system prove nothing, and are left to the writes.
func (s *pebbleStore) checkDirectory() error {
	wal := s.wal.Load()
	if wal == nil || isSystemFS(s.room.fs) && wal.id != (fileID{}) && quickIDOf(wal.path) == wal.id {
		return nil
	}
	info, err := s.room.fs.Stat(wal.path)
	isGone := errors.Is(err, os.ErrNotExist) || errno.Is(err, errno.NotDirectory) || err == nil && wal.id != fileID{} && idOf(info) != wal.id
	if isGone && s.wal.Load() == wal { // Pebble may have moved on to another file, and removed this one
		return &removedError{s.room.dir}
	}
	return nil
}

// blockIfRemoved records a fatal error and blocks forever if checkDirectory fails. It also stops an abandoned
// replacement, whose path the next repair uses again.
func (s *pebbleStore) blockIfRemoved() {
	if s.isReplacement && s.stuck.Load() {
		s.failAndBlockForever(ErrClosed)
	}
	if err := s.checkDirectory(); err != nil {
		s.failAndBlockForever(err)
	}
}
