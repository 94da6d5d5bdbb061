package disk

import (
	"maps"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// writtenFiles holds the checksums of a database's files other than tables. Pebble rewrites them whenever it opens
// the database. Their own checksums, if they have any, cannot tell damage at the end from an unfinished write.
type writtenFiles struct {
	mu    sync.Mutex
	files map[string]*summedFile // by path
}

// add tracks a file that was just opened for writing.
func (w *writtenFiles) add(path string, f vfs.File) *summedFile {
	summed := &summedFile{File: f, digest: xxhash.New(), sum: xxhash.Sum64(nil)}
	w.put(path, summed)
	return summed
}

func (w *writtenFiles) put(path string, f *summedFile) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.files == nil {
		w.files = make(map[string]*summedFile)
	}
	w.files[path] = f
}

func (w *writtenFiles) get(path string) *summedFile {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.files[path]
}

// remove must be called before a file is removed or renamed, or a concurrent check would report it as missing.
func (w *writtenFiles) remove(path string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.files, path)
}

func (w *writtenFiles) paths() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Sorted(maps.Keys(w.files))
}

// summedFile is a file that is written sequentially, by one goroutine at a time.
type summedFile struct {
	vfs.File
	digest *xxhash.Digest

	mu   sync.Mutex
	size int64
	sum  uint64
}

func (f *summedFile) Write(p []byte) (int, error) {
	_, _ = f.digest.Write(p) // never fails; the file may modify p
	n, err := f.File.Write(p)
	if err == nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.size += int64(n)
		f.sum = f.digest.Sum64()
	}
	return n, err
}

// written returns the size and checksum of the completed writes.
func (f *summedFile) written() (size int64, sum uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.size, f.sum
}
