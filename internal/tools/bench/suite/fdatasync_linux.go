package suite

import (
	"os"
	"syscall"
)

// fdatasync flushes a file's data to disk, and only the metadata needed to read it.
func fdatasync(f *os.File) error { return syscall.Fdatasync(int(f.Fd())) }
