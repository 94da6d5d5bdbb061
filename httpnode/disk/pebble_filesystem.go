package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const manifestPrefix = "MANIFEST-"

// monitoredFS wraps the file system that Pebble uses, to intercept errors and to compute checksums.
type monitoredFS struct {
	vfs.FS
	store *pebbleStore
}

// Lock does nothing. Log has already locked the parent directory, and a database that cannot be closed would never
// release its own lock.
func (monitoredFS) Lock(string) (io.Closer, error) { return io.NopCloser(nil), nil }

// Open opens a file for reading.
func (fs monitoredFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	if strings.HasSuffix(name, ".sst") {
		return openTable(fs.FS, name, options...)
	}
	return fs.FS.Open(name, options...)
}

// OpenDir opens a directory, in order to sync it.
func (fs monitoredFS) OpenDir(name string) (vfs.File, error) {
	d, err := fs.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return monitoredDir{d, fs.store}, nil
}

// Create creates a file. It wraps manifests and write-ahead log files to monitor their writes. Before it creates an
// sstable after a failure, it pauses, which slows down Pebble's retries.
func (fs monitoredFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	fs.store.blockIfRemoved()
	if fs.PathDir(name) != fs.store.dir { // a checkpoint's manifest must not reach the watermark, and its errors are not fatal
		return fs.FS.Create(name, category)
	}
	base := fs.PathBase(name)
	if strings.HasPrefix(base, manifestPrefix) && !fs.store.isReplacement {
		return fs.createManifest(name, base, category)
	}
	if strings.HasSuffix(name, ".sst") {
		fs.store.throttleRetry(category)
		fs.store.blockIfRemoved() // the pause may have been long
	}
	f, err := fs.FS.Create(name, category)
	if err == nil && category == compactionCategory && !fs.store.background.noSpaceIsFatal {
		return compactionOutput{f, &fs.store.room}, nil
	}
	return fs.wrapFile(name, f, err)
}

func (fs monitoredFS) createManifest(name, base string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := fs.store.watermark.clearManifestChecksum(base); err != nil {
		return nil, err
	}
	f, err := fs.FS.Create(name, category)
	if err != nil {
		return nil, err
	}
	// Pebble syncs the directory only after it has created the marker that names this file.
	if err := syncDirectory(fs.FS, fs.store.dir); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &manifestFile{summedFile: fs.store.written.add(name, f), watermark: fs.store.watermark, name: base}, nil
}

// Link creates a hard link for a checkpoint. Some file systems without links report a missing permission, after which
// Pebble would give up instead of copying the file. For a repair it must give up, because the copies could fill the disk.
func (fs monitoredFS) Link(old, name string) error {
	err := fs.FS.Link(old, name)
	if err != nil && fs.PathBase(fs.PathDir(name)) == replacementName {
		return fmt.Errorf("%s: %w", err.Error(), os.ErrPermission)
	}
	if errors.Is(err, os.ErrPermission) {
		return vfs.ErrUnsupported
	}
	return err
}

// Remove removes a file.
func (fs monitoredFS) Remove(name string) error {
	fs.store.blockIfRemoved()
	fs.store.written.remove(name)
	return fs.FS.Remove(name)
}

// Rename renames a file.
func (fs monitoredFS) Rename(old, name string) error {
	file := fs.store.written.get(old)
	fs.store.written.remove(old)
	err := fs.FS.Rename(old, name)
	if err == nil && file != nil {
		fs.store.written.put(name, file)
	}
	return err
}

// ReuseForWrite renames an obsolete file and opens it for writing. Pebble uses it to recycle write-ahead log files.
func (fs monitoredFS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	fs.store.blockIfRemoved()
	if fs.store.written.get(old) == nil { // it is damaged; see retireWAL
		_ = fs.FS.Remove(old) // it may be missing
		return fs.Create(name, category)
	}
	fs.store.written.remove(old)
	f, err := fs.FS.ReuseForWrite(old, name, category)
	return fs.wrapFile(name, f, err)
}

// wrapFile adds f to writtenFiles unless it is a table, and wraps it in a walFile if it belongs to the write-ahead log.
// It also checks the error from creating such a file.
func (fs monitoredFS) wrapFile(name string, f vfs.File, err error) (vfs.File, error) {
	if err == nil && !strings.HasSuffix(name, ".sst") {
		f = fs.store.written.add(name, f)
	}
	if !strings.HasSuffix(name, ".log") || fs.store.isReplacement {
		return f, err
	}
	if err = fs.store.blockOnWALError(err); err != nil {
		return nil, err
	}
	size := fs.store.trackWAL(name)
	return &walFile{File: f, store: fs.store, tail: walTail{size: size}}, nil
}

// blockOnWALError handles the result of an operation on Pebble's write-ahead log. If err is not nil and the database is
// open, it records a fatal error and blocks forever. Otherwise it returns err. The error must be hidden from Pebble
// because, during a log rotation, it would cause a panic that cannot be recovered.
func (s *pebbleStore) blockOnWALError(err error) error {
	if err != nil && s.open.Load() {
		s.failAndBlockForever(err)
	}
	return err
}

// walFile is a file of the write-ahead log. Errors from Preallocate are not checked: some file systems do not support
// it, and Pebble writes anyway. Pebble writes and syncs it from one goroutine at a time.
type walFile struct {
	vfs.File
	store *pebbleStore
	tail  walTail
}

func (w *walFile) Write(p []byte) (int, error) {
	n, err := w.File.Write(p)
	w.tail.written += int64(n)
	return n, w.store.blockOnWALError(err)
}

func (w *walFile) Sync() error { return w.store.blockOnWALError(w.File.Sync()) }

func (w *walFile) SyncData() error {
	w.tail.prepareSync(w.File)
	return w.store.blockOnWALError(w.File.SyncData())
}

func (w *walFile) SyncTo(length int64) (bool, error) {
	full, err := w.File.SyncTo(length)
	return full, w.store.blockOnWALError(err)
}

// Unwrap returns the underlying file system, as vfs.FS requires.
func (fs monitoredFS) Unwrap() vfs.FS { return fs.FS }

// monitoredDir is an open directory. It intercepts sync errors, on which Pebble would panic.
type monitoredDir struct {
	vfs.File
	store *pebbleStore
}

func (d monitoredDir) Sync() error {
	err := d.File.Sync()
	if err != nil {
		d.store.failAndBlockForever(err)
	}
	return nil
}

// manifestFile wraps Pebble's manifest, the file that lists its tables. Each Sync records the manifest's size and
// checksum in the watermarkFile, so that later truncation is detected. Pebble uses it from one goroutine at a time.
type manifestFile struct {
	*summedFile
	watermark *watermarkFile
	name      string
}

func (m *manifestFile) Sync() error {
	if err := m.File.Sync(); err != nil {
		return err
	}
	size, sum := m.written()
	return m.watermark.update(func(to *syncWatermark) {
		to.manifest = m.name
		to.size = int(size)
		to.sum = sum
	})
}
