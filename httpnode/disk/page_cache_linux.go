package disk

import (
	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// dropCachedPages evicts the clean pages of f from the page cache, so that the next read reaches the disk.
func dropCachedPages(f vfs.File) {
	if f.Fd() != vfs.InvalidFd {
		_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // a cached read is better than none
	}
}
