package main

import (
	"errors"
	"io/fs"
	"os"
)

// tryLockFile takes an exclusive lock on the file at path, and holds it until release is called. heldByOther is true if
// another caller already holds the lock. The file exists only for the lock, and the operating system releases the lock
// when the process exits, so a killed process does not block later ones. If the file cannot be locked at all,
// tryLockFile returns without a lock.
func tryLockFile(path string) (release func(), heldByOther bool) {
	for range 100 { // limit the attempts: on some file systems, isFileStillAtPath is never true
		file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			return func() {}, false
		}
		if err := lockFile(file); err != nil {
			file.Close()
			return func() {}, errors.Is(err, errLocked)
		}
		// The previous holder of the lock may have deleted the file after this process opened it. A lock on a deleted
		// file would not block other processes, so check that the file is still at path.
		if isFileStillAtPath(file, path) {
			return func() {
				_ = os.Remove(path) // a leftover file is empty, and the next run reuses it
				file.Close()
			}, false
		}
		file.Close()
	}
	return func() {}, false
}

// errLocked is returned by lockFile when another process, or another open file in this process, holds the lock.
var errLocked = errors.New("locked")

// isFileStillAtPath reports whether path still refers to the open file.
func isFileStillAtPath(file fs.File, path string) bool {
	opened, err := file.Stat()
	if err != nil {
		return false
	}
	there, err := os.Stat(path)
	return err == nil && os.SameFile(opened, there)
}
