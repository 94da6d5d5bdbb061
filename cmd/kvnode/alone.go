package main

import (
	"errors"
	"io/fs"
	"os"
)

// tryLockFile keeps others from doing what this process does, until it calls release: whoever asks for the same path meanwhile is
// told that it is taken. The lock is on a file that is there only for it, and the system frees it with the process: a run that
// was killed blocks nobody. Where files cannot be locked, nobody is kept away.
func tryLockFile(path string) (release func(), taken bool) {
	for range 100 { // some file systems never say twice that a file is the same one
		file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			return func() {}, false
		}
		if err := lockFile(file); err != nil {
			file.Close()
			return func() {}, errors.Is(err, errLocked)
		}
		// Whoever had the lock may have removed the file while this one waited to open it: then it locks out nobody.
		if isAt(file, path) {
			return func() {
				_ = os.Remove(path) // what stays is empty, and the next run takes it over
				file.Close()
			}, false
		}
		file.Close()
	}
	return func() {}, false
}

// errLocked is the error of lock when another process, or another file of this one, has the lock.
var errLocked = errors.New("locked")

// isAt tells whether a file that is open is still the one at a path.
func isAt(file fs.File, path string) bool {
	opened, err := file.Stat()
	if err != nil {
		return false
	}
	there, err := os.Stat(path)
	return err == nil && os.SameFile(opened, there)
}
