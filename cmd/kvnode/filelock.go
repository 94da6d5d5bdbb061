package main

import (
	"errors"
	"io/fs"
	"os"
)

// tryLockFile takes an exclusive lock on the file at path and holds it until release is called. taken reports that
// another caller holds the lock. The file exists only for the lock, and the operating system releases the lock when
// the process exits, so a killed run does not block later ones. Where files cannot be locked, it returns without a
// lock.
func tryLockFile(path string) (release func(), taken bool) {
	for range 100 { // bounded: some file systems never report a stable file identity
		file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			return func() {}, false
		}
		if err := lockFile(file); err != nil {
			file.Close()
			return func() {}, errors.Is(err, errLocked)
		}
		// The previous holder may have removed the file after it was opened here. A lock on a removed file excludes
		// no one.
		if isAt(file, path) {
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

// isAt reports whether path still refers to the open file.
func isAt(file fs.File, path string) bool {
	opened, err := file.Stat()
	if err != nil {
		return false
	}
	there, err := os.Stat(path)
	return err == nil && os.SameFile(opened, there)
}
