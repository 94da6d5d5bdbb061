package disk

import (
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// onCorruption is called by any goroutine that reads a damaged table. Pebble repeats a failed compaction of level 0 at
// once, before it creates a file, so throttleRetry does not slow it down.
func (s *pebbleStore) onCorruption(info pebble.DataCorruptionInfo) {
	if s.onDamage == nil {
		s.fail(fmt.Errorf("%s: %w", info.Path, info.Details))
		return
	}
	s.onDamage(info.Path, info.Details)
	end := time.Now().Add(retryInterval)
	for time.Now().Before(end) && !s.room.aborts.Load() {
		time.Sleep(rebuildPollInterval)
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

// tableFile is a table that Pebble reads. It makes Pebble treat an unreadable sector or a missing end as corruption.
type tableFile struct{ vfs.File }

func (f tableFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	if n < len(p) {
		err = markCorruption(err)
	}
	return n, err
}

func markCorruption(err error) error {
	if isDamage(err) {
		return fmt.Errorf("%w: %w", pebble.ErrCorruption, err)
	}
	return err
}
