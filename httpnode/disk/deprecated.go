package disk

import "github.com/cockroachdb/pebble/v2/vfs"

// Filling is the former name of RestoreWriter.
//
// Deprecated: use [RestoreWriter].
type Filling = RestoreWriter

// Fill is the former name of NewRestoreWriter.
//
// Deprecated: use [NewRestoreWriter].
func Fill(dir string, options Options) (*RestoreWriter, error) { return NewRestoreWriter(dir, options) }

// Vacant is the former name of CheckRestoreTarget.
//
// Deprecated: use [CheckRestoreTarget].
func Vacant(fs vfs.FS, dir string) error { return CheckRestoreTarget(fs, dir) }
