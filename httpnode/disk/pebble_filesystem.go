package disk

import (
	"io"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// fileSystem wraps the file system that Pebble uses, to intercept errors and manifest writes.
type fileSystem struct {
	vfs.FS
	store *store
}

// Lock does nothing. Log has already locked the parent directory, and a database that cannot be closed would never
// release its own lock.
func (fileSystem) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

// OpenDir opens a directory, in order to sync it.
func (fs fileSystem) OpenDir(name string) (vfs.File, error) {
	d, err := fs.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return directory{d, fs.store}, nil
}

// Create creates a file. It tracks manifests and write-ahead log files, and throttles retries for tables.
func (fs fileSystem) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if base := fs.PathBase(name); strings.HasPrefix(base, "MANIFEST-") {
		return fs.createManifest(name, base, category)
	}
	if strings.HasSuffix(name, ".sst") {
		fs.store.throttleRetry()
	}
	f, err := fs.FS.Create(name, category)
	return fs.wrapWAL(name, f, err)
}

func (fs fileSystem) createManifest(name, base string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := fs.store.watermark.forget(base); err != nil {
		return nil, err
	}
	f, err := fs.FS.Create(name, category)
	if err != nil {
		return nil, err
	}
	return &manifest{File: f, watermark: fs.store.watermark, name: base, sum: xxhash.New()}, nil
}

// ReuseForWrite recycles an obsolete file.
func (fs fileSystem) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.ReuseForWrite(old, name, category)
	return fs.wrapWAL(name, f, err)
}

// wrapWAL wraps f in a walFile if it belongs to the write-ahead log. It also checks the error from creating such a
// file.
func (fs fileSystem) wrapWAL(name string, f vfs.File, err error) (vfs.File, error) {
	if !strings.HasSuffix(name, ".log") {
		return f, err
	}
	if err = fs.store.checkWAL(err); err != nil {
		return nil, err
	}
	return walFile{f, fs.store}, nil
}

// checkWAL returns err, except that it never returns from a write-ahead log error once the database is open. Given
// such an error while it rotates the log, Pebble would panic in a way that no recover can keep from ending the
// process.
func (s *store) checkWAL(err error) error {
	if err != nil && s.open.Load() {
		s.abandonGoroutine(err)
	}
	return err
}

// walFile is a file of the write-ahead log. Errors from Preallocate are not checked: some file systems do not support
// it, and Pebble writes anyway.
type walFile struct {
	vfs.File
	store *store
}

func (w walFile) Write(p []byte) (int, error) {
	n, err := w.File.Write(p)
	return n, w.store.checkWAL(err)
}

func (w walFile) Sync() error { return w.store.checkWAL(w.File.Sync()) }

func (w walFile) SyncData() error { return w.store.checkWAL(w.File.SyncData()) }

func (w walFile) SyncTo(length int64) (bool, error) {
	full, err := w.File.SyncTo(length)
	return full, w.store.checkWAL(err)
}

// Unwrap returns the underlying file system, as vfs.FS requires.
func (fs fileSystem) Unwrap() vfs.FS { return fs.FS }

// directory is an open directory. It intercepts sync errors, on which Pebble would panic.
type directory struct {
	vfs.File
	store *store
}

func (d directory) Sync() error {
	err := d.File.Sync()
	if err != nil {
		d.store.abandonGoroutine(err)
	}
	return nil
}

// manifest is the file in which Pebble lists its tables. Each sync records its size and checksum in the watermark.
// Pebble uses it from one goroutine at a time.
type manifest struct {
	vfs.File
	watermark *watermark
	name      string
	size      int
	sum       *xxhash.Digest
}

func (m *manifest) Write(p []byte) (int, error) {
	_, _ = m.sum.Write(p) // never fails
	m.size += len(p)
	return m.File.Write(p)
}

func (m *manifest) Sync() error {
	if err := m.File.Sync(); err != nil {
		return err
	}
	return m.watermark.update(func(to *mark) { to.manifest, to.size, to.sum = m.name, m.size, m.sum.Sum64() })
}
