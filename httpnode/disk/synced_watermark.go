package disk

import (
	"encoding/binary"
	"errors"
	"os"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/core"
)

// syncWatermark describes the data known to be durable: all records up to a position, and a prefix of Pebble's manifest
// with the given size and checksum.
type syncWatermark struct {
	position core.Position
	manifest string // file name of the manifest; "" if none is recorded
	size     int
	sum      uint64 // xxhash
}

// watermarkFile records how much data has been synced (a syncWatermark), in a file outside Pebble's directory. If the
// database or its manifest is later found to be shorter, synced data has been lost. Pebble alone would not notice,
// since it treats corruption at the end of a file as a torn write and continues without that data.
//
// The file is written after each sync but is not synced itself, so it costs almost nothing. It survives a process
// crash, and after a power failure it can only understate the synced data.
type watermarkFile struct {
	mu   sync.Mutex
	file vfs.File
	mark syncWatermark
}

// openWatermark opens the file that records how much data has been synced. It also returns the recorded watermark,
// which is zero if the file is missing or unreadable.
func openWatermark(fs vfs.FS, path string) (*watermarkFile, syncWatermark, error) {
	text, err := readFile(fs, path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, syncWatermark{}, err
	}
	file, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, syncWatermark{}, err
	}
	found := decodeWatermark(text)
	return &watermarkFile{file: file, mark: found}, found, nil
}

// update calls change to modify the watermark, and writes the result to the file without syncing it.
func (w *watermarkFile) update(change func(*syncWatermark)) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.mark)
	_, err := w.file.WriteAt(w.mark.encode(), 0)
	return err
}

func (w *watermarkFile) setPosition(position core.Position) error {
	return w.update(func(m *syncWatermark) { m.position = position })
}

// clear resets the watermark to that of an empty database. It syncs the file, because the old watermark could otherwise
// reappear after a power failure and make the new database look corrupt.
func (w *watermarkFile) clear() error {
	return w.updateAndSync(func(m *syncWatermark) { *m = syncWatermark{} })
}

func (w *watermarkFile) updateAndSync(change func(*syncWatermark)) error {
	if err := w.update(change); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.file.Sync()
}

// clearManifestChecksum removes the size and checksum of the named Pebble manifest from the watermark, before Pebble
// creates a new file with the same name. Pebble reuses a name if a process crashed between creating a manifest and
// activating it. The change is synced, because after a power failure the new file could otherwise be checked against
// the old checksum.
func (w *watermarkFile) clearManifestChecksum(manifest string) error {
	w.mu.Lock()
	named := w.mark.manifest == manifest
	w.mu.Unlock()
	if !named {
		return nil
	}
	return w.clearManifest()
}

// clearManifest durably removes the name, size and checksum of the manifest from the watermark.
func (w *watermarkFile) clearManifest() error {
	return w.updateAndSync(func(m *syncWatermark) { *m = syncWatermark{position: m.position} })
}

// check returns an error unless the file at path holds the watermark.
func (w *watermarkFile) check(fs vfs.FS, path string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return compareFile(fs, path, w.mark.encode())
}

// rewrite replaces the file at path with a new one. A crash meanwhile does no harm, since the old one is unusable too.
func (w *watermarkFile) rewrite(fs vfs.FS, path string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	file, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if _, err := file.WriteAt(w.mark.encode(), 0); err != nil {
		return errors.Join(err, file.Close())
	}
	_ = w.file.Close() // its contents no longer matter
	w.file = file
	return errors.Join(file.Sync(), syncDirectory(fs, fs.PathDir(path)))
}

func (w *watermarkFile) close() error { return w.file.Close() }

// encodedWatermarkSize is the size in bytes of an encoded syncWatermark: its own checksum, the log position, and the
// manifest's size, checksum and zero-padded name. It fits into one disk sector, so a write cannot be torn.
const encodedWatermarkSize = 4*8 + 32

func (m *syncWatermark) encode() []byte {
	text := make([]byte, encodedWatermarkSize)
	binary.BigEndian.PutUint64(text[8:], uint64(m.position))
	binary.BigEndian.PutUint64(text[16:], uint64(m.size))
	binary.BigEndian.PutUint64(text[24:], m.sum)
	copy(text[32:], m.manifest)
	binary.BigEndian.PutUint64(text, xxhash.Sum64(text[8:]))
	return text
}

func decodeWatermark(text []byte) (m syncWatermark) {
	if len(text) != encodedWatermarkSize || binary.BigEndian.Uint64(text) != xxhash.Sum64(text[8:]) {
		return syncWatermark{}
	}
	name := text[32:]
	for len(name) > 0 && name[len(name)-1] == 0 {
		name = name[:len(name)-1]
	}
	return syncWatermark{
		position: core.Position(binary.BigEndian.Uint64(text[8:])), size: int(binary.BigEndian.Uint64(text[16:])),
		sum: binary.BigEndian.Uint64(text[24:]), manifest: string(name),
	}
}

// isManifestIntact reports whether Pebble's manifest file still begins with the synced bytes whose size and checksum m
// records. It also returns true if that file no longer exists.
func (m *syncWatermark) isManifestIntact(fs vfs.FS, store string) (bool, error) {
	if m.manifest == "" {
		return true, nil
	}
	text, err := readFile(fs, fs.PathJoin(store, m.manifest))
	if errors.Is(err, os.ErrNotExist) {
		return true, nil // Pebble has switched to a new manifest
	}
	return len(text) >= m.size && xxhash.Sum64(text[:m.size]) == m.sum, err
}
