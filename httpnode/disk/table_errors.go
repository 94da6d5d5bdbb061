package disk

import (
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/sequitur-kv/sequitur/httpnode/disk/internal/salvage"
)

// onCorruption is called by any goroutine that reads a damaged table. Pebble repeats a failed compaction of level 0 at
// once, before it creates a file, so throttleRetry does not slow it down. This pause does, but it must not delay a load.
func (s *pebbleStore) onCorruption(info pebble.DataCorruptionInfo) {
	if s.onDamage == nil {
		s.fail(fmt.Errorf("%s: %w", info.Path, info.Details))
		return
	}
	if s.checkDirectory() == nil { // otherwise every table is missing, and nothing can be repaired
		s.onDamage(info.Path, info.Details)
	}
	if isInReadValue() {
		return
	}
	end := time.Now().Add(retryInterval)
	for time.Now().Before(end) && !s.room.aborts.Load() {
		time.Sleep(rebuildPollInterval)
	}
}

// isInReadValue reports whether readValue is on the stack. Pebble's event does not identify the reader.
func isInReadValue() bool {
	var callers [64]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers[:])])
	for {
		frame, more := frames.Next()
		found := strings.HasSuffix(frame.Function, ".(*pebbleStore).readValue")
		if found || !more {
			return found
		}
	}
}

// reportDamage reports whether err is caused by damage that will be repaired.
func (s *pebbleStore) reportDamage(err error) bool {
	if s.onDamage == nil || !pebble.IsCorruptionError(err) {
		return false
	}
	if pebble.ExtractDataCorruptionInfo(err) == nil { // otherwise Pebble has called onCorruption
		s.onDamage("", err)
	}
	return true
}

// openTable opens a table for Pebble, unless it has a footer that Pebble would misread; see readTable.
func openTable(fs vfs.FS, path string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.Open(path)
	if err == nil {
		err = readTable(f, func(*sstable.Reader) error { return nil })
	}
	if err == nil {
		f, err = fs.Open(path, options...)
	}
	if err != nil {
		return nil, markCorruption(err)
	}
	return tableFile{f}, nil
}

// tableFile is a table that Pebble reads. It makes Pebble treat an unreadable sector or a missing end as corruption.
type tableFile struct{ vfs.File }

func (f tableFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := checkedBlocks{f.File}.ReadAt(p, offset)
	if n < len(p) {
		err = markCorruption(err)
	}
	return n, err
}

// minCheckedSize exceeds the size of the footer, which has no checksum.
const minCheckedSize = 128

// checkedBlocks is a table that withholds damaged blocks from Pebble, which reads one whole block at a time. After a
// mismatch, Pebble searches for a flipped bit by computing up to 327,680 more checksums of the block. That cannot be
// interrupted, and would delay loads, repairs, and closing the database.
type checkedBlocks struct{ sstable.ReadableFile }

func (f checkedBlocks) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.ReadableFile.ReadAt(p, offset)
	if n == len(p) && n >= minCheckedSize && !salvage.HasValidChecksum(p) {
		return 0, fmt.Errorf("the block at byte %d has a wrong checksum", offset)
	}
	return n, err
}

func markCorruption(err error) error {
	if isDamage(err) {
		return fmt.Errorf("%w: %w", pebble.ErrCorruption, err)
	}
	return err
}
