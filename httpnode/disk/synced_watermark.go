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

// durableMark describes the data known to be durable: all records up to a position, and a prefix of Pebble's manifest
// with the given size and checksum.
type durableMark struct {
	position core.Position
	manifest string // file name of the manifest; "" if none is recorded
	size     int
	sum      uint64 // xxhash
}

// watermarkFile stores a durableMark in a file outside Pebble's directory. If the database or its manifest ends before
// the mark, synced data has been lost. Pebble alone would not notice, since it treats corruption at the end of a file
// as a torn write and continues without that data.
//
// The file is written after each sync but is not synced itself, so it costs almost nothing. It survives a process
// crash, and after a power failure it can only be too low.
type watermarkFile struct {
	file vfs.File

	mu   sync.Mutex
	mark durableMark
}

// openWatermark opens the watermark and also returns the stored mark, which is zero if it is missing or unreadable.
func openWatermark(fs vfs.FS, path string) (*watermarkFile, durableMark, error) {
	text, err := readFile(fs, path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, durableMark{}, err
	}
	file, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, durableMark{}, err
	}
	found := decodeMark(text)
	return &watermarkFile{file: file, mark: found}, found, nil
}

// update calls change to modify the mark, and writes the result to the file without syncing it.
func (w *watermarkFile) update(change func(*durableMark)) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.mark)
	_, err := w.file.WriteAt(w.mark.encode(), 0)
	return err
}

func (w *watermarkFile) setPosition(position core.Position) error {
	return w.update(func(m *durableMark) { m.position = position })
}

// clear resets the mark for an empty store. It syncs, because the old mark could otherwise reappear after a power
// failure and make the new store look corrupt.
func (w *watermarkFile) clear() error {
	if err := w.update(func(m *durableMark) { *m = durableMark{} }); err != nil {
		return err
	}
	return w.file.Sync()
}

// forgetManifest removes the named manifest from the mark before Pebble creates a new file with the same name. That
// happens if a process crashed between creating a manifest and activating it. The change is synced, because after a
// power failure the new file could otherwise be checked against the old checksum.
func (w *watermarkFile) forgetManifest(manifest string) error {
	w.mu.Lock()
	named := w.mark.manifest == manifest
	w.mu.Unlock()
	if !named {
		return nil
	}
	if err := w.update(func(m *durableMark) { m.manifest, m.size, m.sum = "", 0, 0 }); err != nil {
		return err
	}
	return w.file.Sync()
}

func (w *watermarkFile) close() error { return w.file.Close() }

// markSize is the size of an encoded mark in bytes: checksum, position, size, sum and a zero-padded name. It fits
// into one sector, so a write cannot be torn.
const markSize = 4*8 + 32

func (m *durableMark) encode() []byte {
	text := make([]byte, markSize)
	binary.BigEndian.PutUint64(text[8:], uint64(m.position))
	binary.BigEndian.PutUint64(text[16:], uint64(m.size))
	binary.BigEndian.PutUint64(text[24:], m.sum)
	copy(text[32:], m.manifest)
	binary.BigEndian.PutUint64(text, xxhash.Sum64(text[8:]))
	return text
}

func decodeMark(text []byte) (m durableMark) {
	if len(text) != markSize || binary.BigEndian.Uint64(text) != xxhash.Sum64(text[8:]) {
		return durableMark{}
	}
	name := text[32:]
	for len(name) > 0 && name[len(name)-1] == 0 {
		name = name[:len(name)-1]
	}
	return durableMark{
		position: core.Position(binary.BigEndian.Uint64(text[8:])), size: int(binary.BigEndian.Uint64(text[16:])),
		sum: binary.BigEndian.Uint64(text[24:]), manifest: string(name),
	}
}

// isManifestIntact reports whether Pebble's manifest file still begins with the bytes whose size and checksum the mark
// records. It also returns true if that file no longer exists.
func (m *durableMark) isManifestIntact(fs vfs.FS, store string) (bool, error) {
	if m.manifest == "" {
		return true, nil
	}
	text, err := readFile(fs, fs.PathJoin(store, m.manifest))
	if errors.Is(err, os.ErrNotExist) {
		return true, nil // Pebble has switched to a new manifest
	}
	return len(text) >= m.size && xxhash.Sum64(text[:m.size]) == m.sum, err
}
