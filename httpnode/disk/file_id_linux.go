package disk

import "golang.org/x/sys/unix"

// quickIDOf returns the id of the file at path, or zero on an error. Unlike os.Stat, it does not request the file's
// times. Once those have been read, Linux 6.13 and later update the inode at the next write, which slows down its sync.
func quickIDOf(path string) fileID {
	var stat unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO, &stat); err != nil || stat.Mask&unix.STATX_INO == 0 {
		return fileID{}
	}
	return fileID{unix.Mkdev(stat.Dev_major, stat.Dev_minor), stat.Ino}
}
