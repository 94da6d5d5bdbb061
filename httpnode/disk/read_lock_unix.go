//go:build unix

package disk

import (
	"os"
	"syscall"
)

// lockShared locks file against the exclusive lock that Pebble's file system takes. It does not block.
func lockShared(file *os.File) error {
	return syscall.FcntlFlock(file.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_RDLCK})
}
