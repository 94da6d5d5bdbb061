//go:build !linux

package suite

import "os"

// fdatasync falls back to a full sync on this platform.
func fdatasync(f *os.File) error { return f.Sync() }
